// The exclusive workload `status`: each claim of norn-server --status and /ready is put to the test. A round draws faults that last: cuts
// of a link or of one port, crashes and full disks. The status is taken at drawn moments, once the nodes have had time to notice them.
//
//   C1  HEALTHY means that every endpoint takes writes for every shard. DOWN is reported exactly if a shard takes none.
//   C2  While /ready is 200, the node's endpoint reaches every primary that takes writes, and at least one primary.
//   C3  After the loss of a node that the status calls survivable, every shard takes writes again.
//   C4  An operator who only follows the advice gets back to HEALTHY. While all nodes can return, no step with a risk is needed.
//   C5  No acknowledged write is lost, except what the status or a step that was followed has announced.
//
// In the last round some nodes are lost for good, and the advised commands must end the outage.

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "net/status/tool/status_text.h"
#include "scenarios/testbed/operations/steps/caller.h"
#include "scenarios/testbed/workloads/cluster/advised_operator.h"
#include "scenarios/testbed/workloads/models/remote_storage.h"
#include "scenarios/testbed/workloads/models/status_probes.h"

namespace norn::scenarios::workloads {
namespace {

using net::status::ClusterStatus;
using net::status::Verdict;

constexpr Duration kProbeTimeout = Duration::Millis(300);
// A probe and the status see different moments, so a contradiction must last this long.
constexpr Duration kFalseClaimMax = Duration::Seconds(5);
constexpr Duration kAdviceHelpsWithin = Duration::Seconds(90);

class StatusClaims {
 public:
  explicit StatusClaims(Site& site) : site_(site), faults_(site) {
    for (size_t shard = 0; shard < site.settings().layout.shards; ++shard)
      lists_.push_back({.key = site.TagOf(shard) + "status"});
  }

  void Run() {
    if (site_.settings().layout.replicas == 2 && !site_.prng().OneIn(3)) MakeLastNodeWitness(site_);
    Recover();
    for (int64_t round = 0; round < site_.settings().rounds; ++round) {
      WriteToAllCopies();
      for (int64_t left = site_.Pick({1, 1, 1, 2, 3}); left > 0; --left) Strike();
      SleepUpTo(settled_, Duration::Seconds(2));
      CheckPresentClaims();
      TestSurvival(Ask());
      Recover();
      CheckWrites();
    }
    WriteToAllCopies();
    LoseNodesForGood();
    ForceRecovery();
    CheckWrites();
  }

 private:
  // The values that were pushed to one shard's list.
  struct List {
    std::string key;
    std::set<std::string> kept = {};  // these must survive
  };

  // ---- faults ----

  void SleepUpTo(Duration least, Duration more) {
    site_.Sleep(least + Duration::Millis(site_.prng().Between(0, more.millis())));
  }

  size_t DrawRunningNode() {
    const std::vector<size_t> nodes = faults_.RunningNodes();
    return nodes[site_.prng().Below(nodes.size())];
  }

  // Only a primary's client port has links from other nodes.
  void DrawCut() {
    const int port = site_.Pick({0, kBusPort, kServerPort});
    size_t one = site_.DrawNode();
    for (size_t tries = site_.nodes(); port == kServerPort && tries > 0 && !OwnsSlots(one); --tries)
      one = (one + 1) % site_.nodes();
    const size_t other = (one + 1 + site_.prng().Below(site_.nodes() - 1)) % site_.nodes();
    faults_.Cut(one, other, static_cast<uint16_t>(port));
  }

  void Strike() {
    const uint64_t kind = site_.prng().Below(8);
    if (kind == 0) {
      faults_.FillDisk(DrawRunningNode());
    } else if (kind < 3 && faults_.RunningNodes().size() > 1) {
      faults_.Crash(DrawRunningNode());
    } else {
      DrawCut();
    }
    SleepUpTo(Duration(), site_.prng().OneIn(2) ? Duration::Millis(50) : settled_ / 2);
    WriteToEachShard();
  }

  // One node with data is left. A cut before the loss may leave it without the last writes.
  void LoseNodesForGood() {
    if (site_.prng().OneIn(2)) {
      DrawCut();
      site_.Sleep(settled_);
    }
    WriteToEachShard();
    size_t survivor = DrawRunningNode();
    while (site_.host(survivor).Option("cluster-witness") == "yes") survivor = DrawRunningNode();
    for (const size_t node : faults_.RunningNodes()) {
      if (node != survivor && !site_.prng().OneIn(3)) faults_.Crash(node, true);
    }
  }

  // ---- the truth ----

  bool OwnsSlots(size_t node) const {
    const NodeView* const view = site_.host(node).view();
    return view != nullptr && view->self().owns_slots();
  }

  bool TakesWrite(List& list) {
    Caller caller(site_, kProbeTimeout);
    return std::ranges::any_of(faults_.RunningNodes(), [&](size_t node) {
      const std::string value = std::to_string(++writes_);
      const bool is_acknowledged = caller.Ask(node, Commands{{"RPUSH", list.key, value}}).ok();
      if (is_acknowledged && !failover_may_lose_) list.kept.insert(value);
      return is_acknowledged;
    });
  }

  // Returns the first shard that takes no write, as a clause; "": all take one.
  std::string WriteToEachShard() {
    std::string stopped;
    for (List& list : lists_) {
      if (!TakesWrite(list) && stopped.empty()) stopped = "no node takes a write to " + list.key;
    }
    return stopped;
  }

  // No failover may lose a write that every copy has.
  void WriteToAllCopies() {
    site_.Await(CheckId::kSlotsServed, settled_, [this] { return WriteToEachShard(); });
    site_.Sleep(Duration::Millis(200));
    for (List& list : lists_) {
      std::vector<std::set<std::string>> copies;
      for (const size_t node : faults_.RunningNodes()) {
        if (std::set<std::string> copy = ValuesAt({node}, list); !copy.empty())
          copies.push_back(copy);
      }
      for (const std::string& value : ValuesAt(faults_.RunningNodes(), list)) {
        const auto has = [&value](const auto& copy) { return copy.contains(value); };
        if (std::ranges::all_of(copies, has)) list.kept.insert(value);
      }
    }
  }

  std::set<std::string> ValuesAt(const std::vector<size_t>& nodes, const List& list) const {
    std::set<std::string> values;
    for (const size_t node : nodes) values.insert_range(site_.host(node).PeekList(list.key));
    return values;
  }

  bool EndpointTakes(size_t node, const Words& command) {
    const std::optional<Reply> reply = AskEndpoint(site_, node, command, kProbeTimeout);
    return reply && !reply->IsError();
  }

  // ---- the claims ----

  ClusterStatus Ask() { return AskStatus(site_, DrawRunningNode()); }

  std::string Failure(const std::string& what, const ClusterStatus& status) const {
    return fmt::format("status: {}. What happened:\n{}It says:\n{}", what, faults_.account(),
                       StatusText(status));
  }

  // C1 and C2
  std::string FalseClaim(const ClusterStatus& status) {
    std::vector<bool> serves;
    for (List& list : lists_) serves.push_back(TakesWrite(list));
    if (std::ranges::contains(serves, false) != (status.verdict == Verdict::kDown))
      return status.verdict == Verdict::kDown ? "every shard takes writes"
                                              : "a shard takes no write";
    for (const size_t node : faults_.RunningNodes()) {
      const bool is_ready = HttpGet(site_, node, "/ready", kProbeTimeout).status == 200;
      if (!is_ready && status.verdict != Verdict::kHealthy) continue;
      const std::string claim = is_ready ? "/ready is 200" : "the verdict is HEALTHY";
      for (size_t shard = 0; shard < lists_.size(); ++shard) {
        const std::string key = lists_[shard].key + "probe";
        if (serves[shard] && !EndpointTakes(node, {"INCR", key})) {
          return fmt::format("{}, but the endpoint of {} takes no write to {}", claim,
                             site_.AddressOf(node), key);
        }
      }
      const auto reads = [&](const List& list) { return EndpointTakes(node, {"LLEN", list.key}); };
      if (std::ranges::none_of(lists_, reads))
        return fmt::format("{}, but the endpoint of {} serves no shard", claim,
                           site_.AddressOf(node));
    }
    return "";
  }

  void CheckPresentClaims() {
    site_.Await(CheckId::kRepliesTrue, kFalseClaimMax, [this] {
      const ClusterStatus status = Ask();
      const std::string wrong = FalseClaim(status);
      return wrong.empty() ? wrong : Failure(wrong, status);
    });
  }

  // C3
  void TestSurvival(const ClusterStatus& status) {
    if (status.verdict >= Verdict::kDown) return;
    std::vector<size_t> spare;
    for (const net::status::Loss& loss : status.losses) {
      if (loss.kind != net::status::LossKind::kNode || loss.is_fatal()) continue;
      const size_t node = NodeAtAddress(site_, status.nodes[loss.nodes[0]].name).value();
      // The loss of a primary is the harder one.
      const size_t chances = status.layout.nodes[loss.nodes[0]].line.slots.empty() ? 1 : 3;
      if (faults_.Runs(node)) spare.insert(spare.end(), chances, node);
    }
    if (spare.empty()) return;
    faults_.Note("the status has called the next loss survivable");
    faults_.Crash(spare[site_.prng().Below(spare.size())]);
    site_.Sleep(site_.settings().node_timeout * 2);  // a lease may outlast the loss
    site_.Await(CheckId::kRepliesTrue, settled_ * 2, [&] {
      const std::string stopped = WriteToEachShard();
      return stopped.empty() ? stopped : Failure("it promised survival, but " + stopped, status);
    });
  }

  // Files that were set aside stay until an operator removes them.
  static bool IsRecovered(const ClusterStatus& status) {
    return std::ranges::all_of(status.problems, [](const net::status::Problem& problem) {
      return problem.severity == net::status::Problem::Severity::kNote ||
             problem.code == "aside-files";
    });
  }

  ClusterStatus FollowAdviceUntilRecovered() {
    const Instant deadline = site_.Now() + kAdviceHelpsWithin;
    for (;; SleepUpTo(Duration::Millis(20), Duration::Seconds(1))) {
      ClusterStatus status = Ask();
      if (IsRecovered(status) && faults_.RunningNodes().size() == site_.nodes()) return status;
      if (site_.Now() > deadline)
        site_.Abort(CheckId::kRepliesTrue, Failure("its advice does not help", status));
      FollowSafeStep(site_, faults_, status);
    }
  }

  // C4. An operator who restarts nodes in turn stops the next one at the first HEALTHY, so that promise is tested too.
  void Recover() {
    ClusterStatus status = FollowAdviceUntilRecovered();
    // Some faults harm nothing at present, as a cut of the client port between two replicas.
    bool had_more = false;
    for (const size_t node : site_.PresentNodes()) {
      had_more |= faults_.RepairLinks(node);
      had_more |= faults_.FreeDisk(node);
    }
    if (had_more) site_.Sleep(settled_);
    if (had_more) status = FollowAdviceUntilRecovered();
    failover_may_lose_ = std::ranges::any_of(ExposureLines(status), [](const std::string& line) {
      return line.contains("replication is asynchronous");
    });
    if (writes_ > 0 && site_.prng().OneIn(3)) {
      TestSurvival(status);
      FollowAdviceUntilRecovered();
    }
    CheckPresentClaims();
  }

  // C5. A risk covers the writes that the node it names lacks, or else that all running nodes lack. It must say if that is every key.
  void AcceptRisk(const std::string& risk) {
    faults_.Note("the operator accepts the loss of " + (risk.empty() ? "nothing" : risk));
    if (risk.empty()) return;
    for (List& list : lists_) {
      std::set<std::string> left = ValuesAt(NodesNamedIn(site_, risk), list);
      if (left.empty()) left = ValuesAt(faults_.RunningNodes(), list);
      if (left.empty() && !risk.contains("all keys")) continue;
      std::erase_if(list.kept, [&left](const std::string& value) { return !left.contains(value); });
    }
  }

  // C4, with nodes that cannot return
  void ForceRecovery() {
    const Instant deadline = site_.Now() + kAdviceHelpsWithin;
    for (;;) {
      site_.Sleep(settled_);
      const ClusterStatus status = Ask();
      if (FollowSafeStep(site_, faults_, status)) continue;
      if (status.verdict < Verdict::kDown) return CheckPresentClaims();
      if (site_.Now() > deadline)
        site_.Abort(CheckId::kRepliesTrue, Failure("its advice does not end the outage", status));
      if (const net::status::Step* const step = FindForcingStep(status)) {
        AcceptRisk(step->risk);
        RunCommandsOf(site_, faults_, *step);
      }
    }
  }

  // C5
  void CheckWrites() {
    for (List& list : lists_) {
      // The node that takes this write is the primary, and only the nodes that follow it have the value.
      site_.Await(CheckId::kSlotsServed, settled_,
                  [&] { return TakesWrite(list) ? "" : "a shard takes no write"; });
      std::vector<size_t> copies = faults_.RunningNodes();
      std::erase_if(copies, [&](size_t node) {
        return !ValuesAt({node}, list).contains(std::to_string(writes_));
      });
      const std::set<std::string> values = ValuesAt(copies, list);
      const auto lost = std::ranges::count_if(
          list.kept, [&](const std::string& value) { return !values.contains(value); });
      site_.Judge(
          CheckId::kRepliesTrue,
          lost == 0
              ? ""
              : Failure(fmt::format(
                            "{} acknowledged writes to {} are lost, and it announced no such loss",
                            lost, list.key),
                        Ask()));
    }
  }

  Site& site_;
  LastingFaults faults_;
  // By then the failovers of a fault are over, and each probe has noticed its result.
  const Duration settled_ = site_.settings().node_timeout * 3 + ReadyFailsWithin(site_);
  std::vector<List> lists_;  // by shard
  uint64_t writes_ = 0;
  bool failover_may_lose_ = false;  // by the status of the healthy cluster
};

}  // namespace

void StatusAgainstTruth(Site& site) { StatusClaims(site).Run(); }

}  // namespace norn::scenarios::workloads
