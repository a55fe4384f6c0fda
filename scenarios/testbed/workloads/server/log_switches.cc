// An operator switches the append-only log off and on, starts and cancels saves and rewrites, and lets disks run nearly full, while
// clients append to lists. Then one node loses power. Its files must hold every write that WAITAOF, or SAVE without a log, has
// confirmed, and none that was refused.

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kAppenders = 2;

class LogSwitchesDrill {
 public:
  explicit LogSwitchesDrill(Site& site)
      : site_(site), logs_(site.nodes(), site.Option("appendonly", "no") == "yes") {
    // A save of so many bytes takes several steps.
    Link(site, 0).Call(Args("SETRANGE ballast {} x", site.Pick({100, 300'000})));
  }

  void Round() {
    bool over = false;
    site_.Together(1 + kAppenders, [&](size_t fiber) {
      if (fiber < kAppenders) return AppendUntil(over, fiber);
      for (int i = 0; i < 5; ++i) Operate();
      over = true;
    });
    const size_t node = site_.prng().Below(site_.nodes());
    MakeDurable(node);
    // A replica would fetch what its files lack.
    if (node != 0) site_.Kill(0);
    site_.CutPower(node);
    site_.host(node).SetOption("appendonly", logs_[node] ? "yes" : "no");
    site_.Start(node);
    JudgeLists(node);
    if (node == 0) return CompareReplicas(site_);
    site_.host(0).SetOption("appendonly", logs_[0] ? "yes" : "no");
    site_.Start(0);
    JudgeLists(0);
    CompareReplicas(site_);
  }

 private:
  static std::string ListOf(size_t appender) { return fmt::format("list{}", appender); }

  void AppendUntil(const bool& over, size_t appender) {
    Link link(site_, 0);
    while (!over) {
      Append(link, appender);
      // Dense right after an act of the operator.
      site_.Sleep(Duration::Nanos((site_.Now() - acted_at_).ns / 3));
    }
  }

  void Append(Link& link, size_t appender) {
    const std::string element = std::to_string(++elements_);
    if (link.Call(Words{"RPUSH", ListOf(appender), element}).IsError()) return;
    std::string& list = lists_[ListOf(appender)];
    list += (list.empty() ? "" : " ") + element;
  }

  void Operate() {
    const size_t node = site_.prng().OneIn(3) ? 1 : 0;
    const bool fills = site_.prng().OneIn(4);
    sim::SimDisk& disk = site_.host(node).disk();
    if (fills) {
      const auto room = site_.Pick<uint64_t>({0, 30, 200, 2'000});
      site_.SetCause(node, "MISCONF", true);
      site_.Outside([&] { disk.SetCapacity(disk.UsedBytes() + room); });
    }
    acted_at_ = site_.Now();
    // Saves and rewrites refuse each other.
    Link admin(site_, node, Link::Errors::kOfDataPass);
    if (site_.prng().OneIn(2)) {
      const bool on = !logs_[node];
      if (!admin.Call(Args("CONFIG SET appendonly {}", on ? "yes" : "no")).IsError())
        logs_[node] = on;
    } else {
      admin.Call(site_.Pick<std::string_view>(
          {"BGREWRITEAOF", "BGSAVE", "BGSAVE SCHEDULE", "BGSAVE CANCEL", "SAVE"}));
    }
    site_.Sleep(Duration::Micros(site_.Pick<int64_t>({0, 100, 2'000, 50'000})));
    if (!fills) return;
    site_.Sleep(Duration::Millis(site_.Pick<int64_t>({0, 1'200})));
    site_.SetDiskFull(node, false);
    site_.Sleep(Duration::Millis(2'500));  // the log is tried again once a second
    if (HasFaults(site_)) {                // a paused node has not tried yet
      site_.Await(CheckId::kOptionsHold, Duration(), [&] {
        return admin.Call("PING").IsError() ? "MISCONF outlasts the full disk" : "";
      });
    }
    site_.SetCause(node, "MISCONF", false);
  }

  // Appends once more, and waits until the files of `node` have that write for good. Those of the primary get it anyway.
  void MakeDurable(size_t node) {
    AwaitReplica(site_, 0, 1);
    std::vector<Link> links;
    for (size_t each = 0; each <= node; ++each) {
      Link& link = links.emplace_back(site_, each);
      // After three failures a node waits a minute before it tries again.
      if (logs_[each] && link.Info("persistence", "aof_last_bgrewrite_status") != "ok") {
        Link(site_, each, Link::Errors::kOfDataPass).Call("BGREWRITEAOF");
      }
      AwaitFiles(link, site_);
    }
    Append(links[0], 0);
    const bool local = logs_[0] && node == 0;
    const bool remote = logs_[1] && node == 1;
    const Duration timeout = Duration::Seconds(5) + FaultDelayMax(site_);
    const Reply counts =
        links[0].Call(Args("WAITAOF {:d} {:d} {}", local, remote, timeout.millis()));
    const bool confirmed =
        (!local || counts.elements[0].text == "1") && (!remote || counts.elements[1].text == "1");
    site_.Judge(CheckId::kOptionsHold, confirmed ? "" : "WAITAOF replies " + FlatText(counts));
    if (node == 1 && !logs_[1]) AwaitReplica(site_, 0, 1);
    for (Link& link : links) {
      if (logs_[link.node()]) continue;
      AwaitFiles(link, site_);
      link.Call("SAVE");
    }
  }

  void JudgeLists(size_t node) {
    Link link(site_, node);
    Contents found;
    for (size_t appender = 0; appender < kAppenders; ++appender) {
      const std::string list = FlatText(link.Call(Args("LRANGE {} 0 -1", ListOf(appender))));
      if (!list.empty()) found[ListOf(appender)] = list;
    }
    const std::string difference = Difference(lists_, found);
    site_.Judge(
        CheckId::kCopiesEqual,
        difference.empty() ? "" : fmt::format("after a restart of node{} {}", node, difference));
  }

  Site& site_;
  std::vector<bool> logs_;  // by node
  Contents lists_;
  uint64_t elements_ = 0;
  Instant acted_at_ = site_.Now();
};

}  // namespace

void LogSwitches(Site& site) {
  AwaitReplica(site, 0, 1);
  LogSwitchesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
