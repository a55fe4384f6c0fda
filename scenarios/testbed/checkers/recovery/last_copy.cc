// `last_copy_kept`: no election erases the last durable copy of an acknowledged write. A node that has such writes when a
// full sync begins has set files aside by the time when the writes are gone. A lost node that returns after a forced recovery and
// syncs from a survivor must do so for all its writes, if it keeps files, and whatever the other lost nodes have on their disks.

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/cluster/cache_shard.h"
#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"

namespace norn::scenarios {
namespace {

class LastCopyChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    if (!IsDue(RecoveryTracker::kPeriod)) return;
    tracker_.Look();
    const SeenCluster& seen = context_.observer.seen();
    for (NodeNumber node = 0; node < seen.size(); ++node) {
      if (!seen.Runs(node)) continue;
      Copy& copy = CopyOf(node);
      if (IsOverruled(node) && seen.ReplicatedPrimaryOf(node)) rejoined_.insert(node);
      if (copy.only_here.empty() || !seen.ReplicatedPrimaryOf(node)) continue;
      const bool kept = FilesAside(node) > copy.files_aside ||
                        std::ranges::includes(context_.observer.HeldWrites(node), copy.only_here);
      context_.Examine(CheckId::kLastCopyKept,
                       kept ? ""
                            : fmt::format("a full sync after an election has erased {} "
                                          "acknowledged writes that only the files of node{} had",
                                          copy.only_here.size(), node));
      copy.only_here.clear();
      copy.files_aside = FilesAside(node);
    }
  }

  void OnLogLine(size_t number, std::string_view line) override {
    const SeenCluster& seen = context_.observer.seen();
    const auto node = static_cast<NodeNumber>(number);
    const bool syncs =
        line.starts_with("Full resync from primary") ||
        line.starts_with("The primary sends the snapshot over a separate connection");
    if (!syncs || node >= seen.size()) return;
    // A node can sync before it serves, and the first poll would then take that data for loaded.
    Copy& copy = CopyOf(node);
    const RecoveryTracker::Win* const win = tracker_.LastWinOfShard(node);
    const bool overruled = IsOverruled(node);
    // 0.7.0 sets nothing aside after a clean election, and a cache gives up the last writes.
    const bool keeps_tail = context_.has_log && seen.host(node).release() == kThisRelease;
    if (win == nullptr || !(win->unclean || overruled || keeps_tail)) return;
    const bool keeps_all = context_.has_log || (overruled && KeepsFiles(seen.host(node)));
    copy.only_here = context_.observer.HeldWrites(node);
    const std::vector<WriteId>& at_winner = copies_[win->node].loaded;
    std::erase_if(copy.only_here, [&](WriteId id) {
      const bool is_durable = keeps_all || std::ranges::binary_search(copy.loaded, id);
      // A winner that has loaded the write has deleted it itself, which the loss model judges.
      return !is_durable || std::ranges::binary_search(at_winner, id) || MayBeDeleted(id) ||
             MayBeAtAbsentTarget(win->node, id);
    });
    for (NodeNumber other = 0; other < seen.size(); ++other) {
      if (other == node) continue;
      // The files of a member that is down may have them too.
      if (!overruled && seen.view(other) == nullptr && seen[other].shard == seen[node].shard)
        copy.only_here.clear();
      const std::vector<WriteId> held = context_.observer.HeldWrites(other);
      std::erase_if(copy.only_here,
                    [&held](WriteId id) { return std::ranges::binary_search(held, id); });
    }
  }

 private:
  struct Copy {
    uint32_t life = 0;
    std::vector<WriteId> loaded;  // from its files, when this life began
    std::vector<WriteId> only_here;
    std::ptrdiff_t files_aside = 0;
  };

  // The first call in each life of the node notes what it has loaded.
  Copy& CopyOf(NodeNumber node) {
    Copy& copy = copies_[node];
    const uint32_t life = context_.observer.seen().host(node).deaths();
    if (std::exchange(copy.life, life) != life) copy.loaded = context_.observer.HeldWrites(node);
    return copy;
  }

  // Tells whether the node was lost in a forced recovery, and follows a survivor for the first time since.
  bool IsOverruled(NodeNumber node) const {
    const SeenCluster& seen = context_.observer.seen();
    const ReturnedNodes& returned = context_.observer.returned_nodes();
    if (!returned.WasLost(node) || seen.view(node) == nullptr || rejoined_.contains(node))
      return false;
    const std::optional<NodeNumber> primary = seen.NumberOf(seen.view(node)->self().primary);
    return primary && returned.IsSurvivor(*primary);
  }

  bool MayBeDeleted(WriteId id) const {
    const ClusterHistory& history = context_.observer.writes().history();
    const ListWrite& write = history.Write(id);
    return context_.observer.allowances().ForSlot(cost::kKeys | cost::kRuin | cost::kFiles,
                                                  history.keys[write.key].slot,
                                                  Instant{write.invoke_ns});
  }

  // The files of an open slot's target cannot be looked at while it is down.
  bool MayBeAtAbsentTarget(NodeNumber primary, WriteId id) const {
    const SeenCluster& seen = context_.observer.seen();
    const ClusterHistory& history = context_.observer.writes().history();
    const NodeView* const view = seen.view(primary);
    if (view == nullptr) return false;
    const auto open = view->migrating().find(history.keys[history.Write(id).key].slot);
    if (open == view->migrating().end()) return false;
    const std::optional<NodeNumber> target = seen.LastNumberOf(open->second);
    return target && seen.view(*target) == nullptr;
  }

  std::ptrdiff_t FilesAside(NodeNumber node) const {
    const sim::SimDisk& disk = context_.hosts[node]->disk();
    const auto is_aside = [](const std::string& path) {
      return path.find(".aside-") != std::string::npos;
    };
    return std::ranges::count_if(disk.FilesIn("."), is_aside) +
           std::ranges::count_if(disk.FilesIn("appendonlydir"), is_aside);
  }

  RecoveryTracker tracker_{context_.observer};
  std::map<NodeNumber, Copy> copies_;
  std::set<NodeNumber> rejoined_;  // lost nodes that have had a survivor's data since
};

}  // namespace

std::unique_ptr<Checker> MakeLastCopyChecker(const CheckerContext& context) {
  return std::make_unique<LastCopyChecker>(context);
}

}  // namespace norn::scenarios
