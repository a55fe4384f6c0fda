// Each node of a cluster is asked how it is, and is then given a write. A state changes between two questions now and then, so only
// a contradiction that lasts is a failure.

#include <array>
#include <optional>

#include "scenarios/drills/script/watchers.h"

namespace norn::scenarios::drills {
namespace {

constexpr Duration kStatusPause = Duration::Millis(250);
constexpr Duration kStatusTimeout = Duration::Millis(400);
// durability.md: writes that cannot commit are refused within a second, and the state says so.
constexpr Duration kContradictionMax = Duration::Seconds(2);

class StatusWatch {
 public:
  StatusWatch(Stage& stage, size_t node)
      : stage_(stage),
        site_(stage.site),
        node_(node),
        asker_(site_, kStatusTimeout),
        writer_(site_, kStatusTimeout) {}

  void Round() {
    const Instant asked = site_.Now();
    const std::string wrong = Contradiction();
    // A node that is slow is not down.
    if (wrong != wrong_ || stage_.HappenedAt(node_, cost::kSlow, asked)) since_ = site_.Now();
    wrong_ = wrong;
    const bool lasts = !wrong.empty() && asked - since_ > kContradictionMax;
    site_.Judge(CheckId::kOptionsHold, lasts && !stage_.Happened(cost::kRuin)
                                           ? fmt::format("status: node{} {}", node_, wrong)
                                           : "");
  }

 private:
  std::string Contradiction() {
    const Answer answer = asker_.Ask(
        node_, Commands{{"INFO", "clients", "replication", "search"}, {"CLUSTER", "INFO"}});
    if (!answer.answered() || !answer.error().empty()) return "";
    const std::string& info = answer.replies[0].text;
    const bool up = InfoField("\n" + answer.text(), "cluster_state") == "ok";
    const bool linked = InfoField(info, "master_link_status") != "down";
    const std::string rebuilding = InfoField(info, "search_rebuilding_indexes");
    const bool answers = rebuilding.empty() || rebuilding == "0";
    const std::optional<bool> ready = IsReady();
    if (ready && *ready != (up && linked && answers)) {
      return *ready ? "is /ready, and its INFO says otherwise" : "is not /ready without a cause";
    }
    if (InfoField(info, "role") != "master" || InfoField(info, "paused_actions") != "none")
      return "";
    const bool claims = up && InfoField(info, "sync_writes_refused") != "1";
    const Answer write = writer_.Ask(node_, Commands{{"INCR", KeyOfNode()}});
    if (write.ok()) return claims ? "" : "says that it refuses writes, and takes them";
    const std::string_view code = ErrorCode(write.error());
    const bool fails = !write.answered() || code == "CLUSTERDOWN" || code == "UNCOMMITTED";
    return claims && fails ? "says that it is well, and takes no write" : "";
  }

  std::string KeyOfNode() const {
    size_t tag = 0;
    while (tag < kScriptTags && !stage_.book.IsMember(tag, node_)) ++tag;
    return stage_.tags[tag] + "status";
  }

  // nullopt: no answer, or the node is about to stop.
  std::optional<bool> IsReady() {
    const std::string port = site_.Option("metrics-port", "");
    if (port.empty()) return std::nullopt;
    const Instant deadline = site_.Now() + kStatusTimeout;
    auto stream =
        site_.env().network().Connect(site_.host(node_).node()->ip() + ":" + port, deadline);
    constexpr std::string_view kRequest = "GET /ready HTTP/1.1\r\nConnection: close\r\n\r\n";
    if (!stream.ok()) return std::nullopt;
    for (std::string_view left = kRequest; !left.empty();) {
      const env::IoResult sent = (*stream)->Write(left, deadline);
      if (sent.code != env::IoCode::kOk) return std::nullopt;
      left.remove_prefix(sent.bytes);
    }
    std::string response;
    for (std::array<char, 512> piece{};;) {
      const env::IoResult got = (*stream)->Read(piece, deadline);
      if (got.code != env::IoCode::kOk) break;
      response.append(piece.data(), got.bytes);
    }
    if (!response.ends_with('\n') || response.ends_with("shutting down\n")) return std::nullopt;
    return response.starts_with("HTTP/1.1 200");
  }

  Stage& stage_;
  Site& site_;
  const size_t node_;
  Caller asker_;
  Caller writer_;
  std::string wrong_;
  Instant since_;
};

}  // namespace

void WatchStatus(Stage& stage) {
  if (!stage.site.is_cluster()) return;
  stage.site.Together(stage.site.nodes(), [&stage](size_t node) {
    for (StatusWatch watch(stage, node); !stage.ended; stage.site.Sleep(kStatusPause)) {
      watch.Round();
    }
  });
}

}  // namespace norn::scenarios::drills
