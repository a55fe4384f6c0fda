// The workload `convergence`: after the faults, a cluster serves every slot, agrees, and has equal copies. With the ending `heal_quorum`,
// a minority of the nodes is lost for good first.

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>
#include "scenarios/testbed/operations/closing.h"
#include "scenarios/testbed/operations/node_roles.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios {
namespace {

constexpr Duration kClosingMax = Duration::Seconds(120);
constexpr Duration kPoll = Duration::Millis(50);
// Full copies that a node may need once all is healed.
constexpr uint64_t kHealedCopiesMax = 4;

class ConvergenceWorkload final : public Workload {
 public:
  explicit ConvergenceWorkload(Run& run) : run_(run), record_(run.lists()) {}

  void Stop() override {
    if (run_.scenario().ending.kind == Ending::kHealQuorum) KillMinority();
    copies_before_ = run_.observer().full_copies();
  }

  void OnNodeStopped(size_t node, bool /*in_order*/) override {
    if (run_.scenario().ending.kind != Ending::kHealQuorum) return;
    int64_t& offset = offset_at_stop_[node] = 0;
    for (size_t other = 0; other < run_.hosts().size(); ++other) {
      const ServerHost& host = *run_.hosts()[other];
      if (host.serving() && run_.layout().ShardOf(other) == run_.layout().ShardOf(node))
        offset = std::max(offset, host.data().offset);
    }
  }

  void Check() override {
    Close();
    CountFullSyncs();
  }

 private:
  // For good: as many as leave a quorum, and a node of each shard that has its data.
  void KillMinority() {
    Prng prng = run_.world().PrngOf("ending");
    const size_t most = (run_.layout().nodes() - 1) / 2;
    const size_t count =
        static_cast<size_t>(prng.Between(1, static_cast<int64_t>(std::max<size_t>(most, 1))));
    std::vector<bool> shard_hit(run_.layout().shards, false);
    for (size_t attempt = 0, lost = 0; attempt < run_.layout().nodes() * 4 && lost < count;
         ++attempt) {
      const NodeNumber node = static_cast<NodeNumber>(prng.Below(run_.layout().nodes()));
      const size_t shard = run_.layout().ShardOf(node);
      if (!IsDataHost(*run_.hosts()[node]) || shard_hit[shard] || run_.IsLost(node) || !MayGo(node))
        continue;
      shard_hit[shard] = true;
      ++lost;
      run_.Lose(node);
      if (run_.hosts()[node]->node()->state() != sim::NodeState::kDown) {
        run_.Kill(node, {.host_alive = prng.OneIn(2), .unsynced = sim::UnsyncedFate::kAll});
      }
    }
  }

  // Another node of its shard lives and has the data. A replica that has only its files waits for its primary, as in Valkey.
  bool MayGo(NodeNumber node) const {
    for (NodeNumber other = 0; other < run_.hosts().size(); ++other) {
      const NodeView* const view = run_.hosts()[other]->view();
      if (other == node || view == nullptr ||
          run_.layout().ShardOf(other) != run_.layout().ShardOf(node))
        continue;
      const std::optional<size_t> follows = run_.PrimaryOf(other);
      const bool has_only_files = offset_at_stop_.contains(other) &&
                                  view->self().history.offset <= offset_at_stop_.at(other);
      const bool has_data = view->self().history.has_data && !has_only_files;
      if (run_.observer().IsPrimary(other) || (follows && *follows == node && has_data)) {
        return true;
      }
    }
    return false;
  }

  void Close() {
    ClosingSettings settings;
    for (NodeNumber i = 0; i < run_.hosts().size(); ++i) {
      if (!run_.IsLost(i) && IsDataHost(*run_.hosts()[i]))
        settings.nodes.push_back(run_.AddressOf(i));
    }
    for (size_t shard = 0; shard < run_.layout().shards; ++shard) {
      const cluster::SlotRange slots = run_.layout().SlotsOf(shard);
      const auto middle = static_cast<uint16_t>((slots.first.value + slots.last.value) / 2);
      settings.slots.insert(settings.slots.end(), {slots.first, SlotId{middle}, slots.last});
    }
    settings.moved = record_.moved;
    settings.healed_at = run_.healed_at();
    settings.serve_within = Duration::Nanos(run_.scenario().ending.serve_within_ns);
    closing_ = std::make_unique<Closing>(std::move(settings), run_.world(), record_);
    run_.StartClient("closing", [this](env::Env& env) { closing_->Run(env); });
    if (!ClosingDone(&Closing::tried)) return;
    AwaitAgreement();
    if (!run_.passed()) return;
    closing_->MayRead();
    ClosingDone(&Closing::read);
  }

  bool ClosingDone(bool (Closing::*part)() const) {
    // Keys are read one after another, each in a round trip or two.
    const Duration reading = Duration::Nanos(run_.scenario().network.latency_ns.high * 5) *
                             std::ssize(record_.history.keys);
    const Duration limit =
        std::max(kClosingMax, Duration::Nanos(run_.scenario().ending.serve_within_ns));
    if (run_.RunUntil([&] { return (closing_.get()->*part)(); },
                      run_.world().now() + limit + reading))
      return true;
    if (run_.passed()) run_.Fail("finish", "the last reading hangs");
    return false;
  }

  void AwaitAgreement() {
    const Instant deadline =
        run_.healed_at() + Duration::Nanos(run_.scenario().ending.converge_within_ns);
    std::string why;
    while (!(why = run_.ViewsDiffer()).empty() && run_.world().now() < deadline && run_.passed()) {
      run_.RunUntil([] { return false; }, run_.world().now() + kPoll);
    }
    CheckTally& tally = At(run_.tallies(), CheckId::kViewsConverge);
    ++tally.examined;
    if (why.empty()) return;
    tally.Fail(fmt::format("{:.1f} s after the last fault: {}",
                           (run_.world().now() - run_.healed_at()).seconds(), why));
  }

  void CountFullSyncs() {
    CheckTally& tally = At(run_.tallies(), CheckId::kBoundedFullSyncs);
    ++tally.examined;
    const uint64_t healed = run_.observer().full_copies() - copies_before_;
    if (healed <= kHealedCopiesMax * run_.layout().nodes()) return;
    tally.Fail(fmt::format("{} full copies of {} nodes after all was healed", healed,
                           run_.layout().nodes()));
  }

  Run& run_;
  ClusterRecord& record_;
  std::unique_ptr<Closing> closing_;
  std::map<size_t, int64_t> offset_at_stop_;  // by node: how far its shard was then
  uint64_t copies_before_ = 0;                // the end of the faults
};

}  // namespace

std::unique_ptr<Workload> MakeConvergenceWorkload(Run& run) {
  return std::make_unique<ConvergenceWorkload>(run);
}

}  // namespace norn::scenarios
