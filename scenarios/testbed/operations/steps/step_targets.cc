#include "scenarios/testbed/operations/steps/step_targets.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kTargetAwaitedMax = Duration::Seconds(2);
constexpr Duration kTargetLook = Duration::Millis(10);

class TargetChooser {
 public:
  TargetChooser(Stage& stage, const ScriptStep& step)
      : stage_(stage),
        site_(stage.site),
        step_(step),
        order_(absl::AsciiStrToLower(absl::StrJoin(step.words, " "))) {}

  std::optional<ScriptStep> Choose(bool keeps_node) const {
    std::optional<ScriptStep> first;
    for (size_t i = 0; MayBegin() && i < site_.nodes(); ++i) {
      std::optional<ScriptStep> fitted = FittedTo((step_.node + i) % site_.nodes());
      if (!fitted) continue;
      if (keeps_node || !IsFault() || HasWorkInProgress(fitted->node)) return fitted;
      if (!first) first = std::move(fitted);
    }
    return first;
  }

 private:
  bool IsFault() const {
    return step_.act != Act::kSend && step_.act != Act::kMove && step_.act != Act::kSwitch &&
           step_.act != Act::kRekey;
  }

  bool MayBegin() const {
    switch (step_.act) {
      case Act::kRekey:
        return !stage_.secret.empty();
      case Act::kSwitch:
        return !ReplicationPairs(site_).empty() && !FirstFrom(0, &TargetChooser::HandsOver);
      default:
        return true;
    }
  }

  bool Runs(size_t node) const {
    const ServerHost& host = site_.host(node);
    // A fault at a protocol step may kill a node that is ending on SIGTERM.
    return site_.is_present(node) && host.serving() &&
           host.node()->state() == sim::NodeState::kRunning &&
           (!stage_.stopped.contains(node) || (step_.at_protocol_step && node == step_.node));
  }
  bool OwnsSlots(size_t node) const {
    const NodeView* const view = RunningView(site_, node);
    return view != nullptr && view->self().owns_slots();
  }
  bool HandsOver(size_t node) const {
    const NodeView* const view = RunningView(site_, node);
    return view != nullptr && view->paused();
  }

  // A slot move, a handover, an election, a full sync, or a change of nodes.conf that is not on disk.
  bool HasWorkInProgress(size_t node) const {
    const NodeView* const view = RunningView(site_, node);
    if (view == nullptr) return false;
    if (!view->migrating().empty() || !view->importing().empty() || !view->held().empty() ||
        view->paused() || view->saved_version() < view->file_version()) {
      return true;
    }
    const cluster::ClusterNode& self = view->self();
    if (self.is_primary()) return self.owns_slots() && view->needs_term();
    return !self.history.has_data || !RunningNodeWithId(site_, self.primary);
  }

  template <typename Test>
  std::optional<size_t> FirstFrom(size_t start, const Test& test) const {
    for (size_t i = 0; i < site_.nodes(); ++i) {
      const size_t node = (start + i) % site_.nodes();
      if (std::invoke(test, this, node)) return node;
    }
    return std::nullopt;
  }

  std::optional<ScriptStep> FittedTo(size_t node) const {
    if (!Runs(node)) return std::nullopt;
    ScriptStep step = step_;
    step.node = node;
    bool fits = true;
    if (step.act == Act::kSend) {
      fits = site_.is_cluster() ? FitClusterOrder(&step) : FitsOrderWithoutCluster(node);
    } else if (step.act == Act::kMove) {
      fits = FitMove(&step);
    } else if (kActRows[static_cast<size_t>(step.act)].other && step.act != Act::kBlockExecutor) {
      const auto other = FirstFrom(step.other, [node](const TargetChooser* self, size_t next) {
        return next != node && self->Runs(next);
      });
      step.other = other.value_or(node);
      fits = other.has_value();
    }
    return fits ? std::optional(step) : std::nullopt;
  }

  bool FitMove(ScriptStep* step) const {
    for (size_t i = 0; OwnsSlots(step->node) && i < kScriptTags; ++i, ++step->other) {
      const size_t tag = step->other % kScriptTags;
      const cluster::ClusterNode* const owner =
          RunningView(site_, step->node)->OwnerOf(SlotId{stage_.SlotOf(tag)});
      if (owner == nullptr || stage_.open_moves.contains(tag)) continue;
      if (RunningNodeWithId(site_, owner->id).value_or(step->node) != step->node) return true;
    }
    return false;
  }

  bool FitsOrderWithoutCluster(size_t node) const {
    if (order_.starts_with("failover")) return site_.host(node).TakesWrites();
    return order_ != "replicaof no one" || !site_.host(node).TakesWrites();
  }

  bool FitClusterOrder(ScriptStep* step) const {
    const NodeView& view = *RunningView(site_, step->node);
    const cluster::ClusterNode& self = view.self();
    const std::optional<size_t> primary = RunningNodeWithId(site_, self.primary);
    const auto other_owner = [&](const TargetChooser*, size_t node) {
      return OwnsSlots(node) && node != step->node && node != primary;
    };
    if (order_ == "cluster failover") return primary && self.history.has_data;
    if (order_.starts_with("cluster failover") || order_.starts_with("cluster reset")) {
      return !self.is_primary();
    }
    if (order_.starts_with("cluster migrateslots") && step->words.size() > 3) {
      const uint64_t slot = ParseUint64(stage_.Expand(step->words).at(3)).value_or(0) % kSlotCount;
      const cluster::ClusterNode* const owner = view.OwnerOf(SlotId{static_cast<uint16_t>(slot)});
      return owner != nullptr && owner->id == self.id && NameNode(other_owner, step);
    }
    if (order_.starts_with("cluster replicate")) {
      return !self.is_primary() && NameNode(other_owner, step);
    }
    if (order_.starts_with("cluster forget")) {
      const auto stranger = [&](const TargetChooser*, size_t node) {
        return site_.is_present(node) && node != step->node && node != primary;
      };
      return NameNode(stranger, step);
    }
    return !order_.starts_with("flush") || self.is_primary();
  }

  // Replaces N in the last argument $id(N) by the next node that passes the test.
  template <typename Test>
  bool NameNode(const Test& test, ScriptStep* step) const {
    std::string& last = step->words.back();
    if (!last.starts_with("$id(")) return true;
    const std::optional<size_t> node =
        FirstFrom(ParseUint64(last.substr(4, last.size() - 5)).value_or(0), test);
    if (node) last = fmt::format("$id({})", *node);
    return node.has_value();
  }

  Stage& stage_;
  Site& site_;
  const ScriptStep step_;
  const std::string order_;  // the step's command, in lower case
};

}  // namespace

bool ChooseLiveTarget(Stage& stage, bool keeps_node, ScriptStep* step) {
  const TargetChooser chooser(stage, *step);
  for (const Instant until = stage.site.Now() + kTargetAwaitedMax; stage.site.Now() < until;
       stage.site.Sleep(kTargetLook)) {
    const std::optional<ScriptStep> chosen = chooser.Choose(keeps_node);
    if (!chosen) continue;
    *step = *chosen;
    return true;
  }
  return false;
}

}  // namespace norn::scenarios::workloads
