// Prometheus writes samples to any node, reads them from any, and scrapes /metrics. A request is served or put off, never refused for
// good. A read has no sample that was not sent, and every acknowledged one that nothing can have lost.

#include <absl/strings/str_split.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/models/remote_storage.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kPrometheusPause = Duration::Millis(50);

// Returns what a scraper would refuse, or "".
std::string FlawOfScrape(const HttpAnswer& answer) {
  if (answer.status != 200) return fmt::format("status {}", answer.status);
  std::set<std::string> series;
  const std::vector<std::string> lines = absl::StrSplit(answer.body, '\n', absl::SkipEmpty());
  for (const std::string& line : lines) {
    if (line.starts_with('#')) continue;
    const size_t blank = line.rfind(' ');
    if (blank == std::string::npos || blank + 1 == line.size()) return "no value in " + line;
    if (!series.insert(line.substr(0, blank)).second) return "twice " + line;
  }
  return series.empty() ? "no series" : "";
}

class PrometheusWatch {
 public:
  explicit PrometheusWatch(Stage& stage) : stage_(stage), site_(stage.site) {}

  void Round() {
    const size_t tag = site_.prng().Below(kScriptTags);
    const uint64_t request = site_.prng().Below(8);
    if (request == 0) return Scrape();
    request < 3 ? Read(tag) : Write(tag);
  }

 private:
  // Outside a cluster only the primary takes writes, and has them at once.
  size_t DrawNode() { return site_.is_cluster() ? site_.prng().Below(site_.nodes()) : 0; }
  std::string Prefix(size_t tag) const { return stage_.tags[tag] + "prom:"; }
  // A query looks at the labels of all keys, whatever their prefix.
  static std::string Job(size_t tag) { return fmt::format("job{}", tag); }

  void Write(size_t tag) {
    const int64_t time_ms = ++clock_ms_;
    const auto value = static_cast<double>(site_.prng().Below(1000));
    sent_[tag][time_ms] = value;
    LossWindow window(stage_, tag);
    if (!RemoteWrite(site_, DrawNode(), Prefix(tag), {{Job(tag), {{time_ms, value}}}})) return;
    window.EndWrites();
    acknowledged_[tag].emplace(time_ms, window);
  }

  void Read(size_t tag) {
    const size_t node = DrawNode();
    std::optional<SamplesByJob> all =
        TryRemoteRead(site_, node, Prefix(tag), Job(tag), 0, INT32_MAX);
    if (!all) return;
    const SamplesByTime& read = (*all)[Job(tag)];
    std::string wrong;
    const auto is_lacking = [&read](const auto& sample) {
      return !read.contains(sample.first) && !sample.second.MayHaveLostWrites();
    };
    const bool may_be_replica = !site_.is_cluster() && stage_.Awaits(cost::kRoles);
    if (!may_be_replica && std::ranges::any_of(acknowledged_[tag], is_lacking))
      wrong = "lacks samples that were acknowledged";
    if (!std::ranges::includes(sent_[tag], read)) wrong = "has samples that were not sent";
    site_.Judge(
        CheckId::kRepliesTrue,
        wrong.empty() ? "" : fmt::format("samples: a remote read at node{} {}", node, wrong));
  }

  void Scrape() {
    const size_t node = site_.prng().Below(site_.nodes());
    const HttpAnswer answer = HttpGet(site_, node, "/metrics", kOrderTimeout);
    if (answer.status == 0 || answer.status == 503) return;
    const std::string flaw = FlawOfScrape(answer);
    site_.Judge(CheckId::kRepliesTrue,
                flaw.empty() ? "" : fmt::format("metrics: node{} gives {}", node, flaw));
  }

  Stage& stage_;
  Site& site_;
  int64_t clock_ms_ = 0;
  SamplesByTime sent_[kScriptTags];
  std::map<int64_t, LossWindow> acknowledged_[kScriptTags];  // by the sample's time
};

}  // namespace

void WatchPrometheus(Stage& stage) {
  if (stage.site.Option("metrics-port", "").empty()) return;
  for (PrometheusWatch watch(stage); !stage.calm; stage.site.Sleep(kPrometheusPause)) watch.Round();
}

}  // namespace norn::scenarios::workloads
