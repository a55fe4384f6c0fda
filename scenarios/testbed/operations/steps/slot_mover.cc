#include "scenarios/testbed/operations/steps/slot_mover.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int kBatchesMax = 200;

// Returns `node`; if that stays down, a running member of its shard.
size_t MemberInPlaceOf(const Stage& stage, size_t node) {
  if (stage.site.is_present(node)) return node;
  for (const size_t other : stage.site.PresentNodes()) {
    const NodeView* const view = RunningView(stage.site, other);
    if (view == nullptr) continue;
    for (const auto& [id, known] : view->nodes()) {
      if (id.str() == stage.ids[node] && known.shard == view->self().shard) return other;
    }
  }
  return node;
}

class SlotMover {
 public:
  SlotMover(Stage& stage, size_t tag)
      : stage_(stage), slot_(stage.SlotOf(tag)), caller_(stage.site, kOrderTimeout) {
    for (size_t node = 0; node < stage.site.nodes(); ++node) {
      const std::vector<ListedNode> listed =
          stage.site.host(node).serving() ? ListNodes(caller_, node) : std::vector<ListedNode>();
      selves_.push_back(listed.empty() ? ListedNode() : listed[0]);
    }
  }

  // The primary of that node's shard, if it has slots or has given them all away.
  std::optional<size_t> PrimaryOf(size_t node) const {
    const std::string& id = selves_[node].primary ? selves_[node].id : selves_[node].follows;
    // Otherwise a primary without slots may be a witness, a proxy, a spare node, or outside the cluster.
    const bool of_shard = stage_.fleet == nullptr && stage_.witness != node &&
                          !stage_.site.is_proxy(node) && !stage_.joining.contains(node) &&
                          !stage_.Awaits(cost::kMending | cost::kRuin);
    return Find([&](const ListedNode& self) {
      return self.primary && self.id == id && (of_shard || !self.slots.empty());
    });
  }

  // Unless two claim it.
  std::optional<size_t> Owner() const {
    const auto owns = [this](const ListedNode& self) { return self.primary && self.Owns(slot_); };
    return std::ranges::count_if(selves_, owns) == 1 ? Find(owns) : std::nullopt;
  }

  // A primary that has the slot open, and does not own it.
  std::optional<size_t> Importer() const {
    return Find([this](const ListedNode& self) {
      return self.primary && self.HasOpen(slot_) && !self.Owns(slot_);
    });
  }

  bool Move(size_t from, size_t to, Duration pause) {
    if (from != to) {
      if (!SetSlot(to, "IMPORTING", from) || !SetSlot(from, "MIGRATING", to)) return false;
      if (!MoveKeys(from, to, pause)) return false;
    }
    if (!SetSlot(to, "NODE", to)) return false;
    for (size_t node = 0; node < selves_.size(); ++node) {
      const bool told = node == from || (selves_[node].primary && selves_[node].HasOpen(slot_));
      if (told && node != to && !SetSlot(node, "NODE", to)) return false;
    }
    return true;
  }

 private:
  template <typename Test>
  std::optional<size_t> Find(const Test& test) const {
    const auto found = std::ranges::find_if(selves_, test);
    return found == selves_.end() ? std::nullopt : std::optional<size_t>(found - selves_.begin());
  }

  bool SetSlot(size_t node, std::string_view state, size_t other) {
    const std::string line =
        fmt::format("CLUSTER SETSLOT {} {} {}", slot_, state, selves_[other].id);
    return caller_.Ask(node, line).ok();
  }

  bool MoveKeys(size_t from, size_t to, Duration pause) {
    if (stage_.site.Option("cluster-databases", "1") == "1") return MoveKeys(from, to, "0", &pause);
    // The source makes no new key of the slot, so the list stays complete.
    const Answer info = caller_.Ask(from, "INFO keyspace");
    return info.ok() && std::ranges::all_of(DatabasesInInfo(info.text()), [&](const auto& db) {
             return caller_.Ask(from, "SELECT " + db).ok() && MoveKeys(from, to, db, &pause);
           });
  }

  bool MoveKeys(size_t from, size_t to, const std::string& database, Duration* pause) {
    for (int batch = 0; batch < kBatchesMax; ++batch) {
      const Answer keys = caller_.Ask(from, fmt::format("CLUSTER GETKEYSINSLOT {} 5", slot_));
      if (!keys.ok()) return false;
      if (keys.replies[0].elements.empty()) return true;
      // Two nodes that MIGRATE to each other stop until this timeout, also in Valkey. Two such stops in a row must not be an outage.
      const char* const timeout_ms = stage_.open_moves.size() > 2 ? "300" : "1000";
      Words migrate = {"MIGRATE",
                       stage_.site.host(to).node()->ip(),
                       std::to_string(kServerPort),
                       "",
                       database,
                       timeout_ms,
                       "REPLACE"};
      if (stage_.site.settings().users) {
        migrate.insert(migrate.end(), {"AUTH2", "admin", "admin-password"});
      }
      migrate.emplace_back("KEYS");
      for (const Reply& key : keys.replies[0].elements) migrate.push_back(key.text);
      if (!caller_.Ask(from, Commands{migrate}).ok()) return false;
      stage_.site.Sleep(std::exchange(*pause, Duration()));
    }
    return false;
  }

  Stage& stage_;
  const uint16_t slot_;
  Caller caller_;
  std::vector<ListedNode> selves_;  // what each node says of itself
};

}  // namespace

bool BeginMove(Stage& stage, size_t tag, size_t to, Duration pause) {
  const SlotMover mover(stage, tag);
  const std::optional<size_t> target = mover.PrimaryOf(to);
  if (!target || !mover.Owner() || mover.Owner() == target) {
    return stage.Idle("no slot moves: that takes one owner, and the primary of another shard");
  }
  if (!stage.open_moves.try_emplace(tag, *target).second) return stage.Idle("it moves already");
  ++stage.site.moves_of(tag);
  ContinueMove(stage, tag, pause);
  return true;
}

void ContinueMove(Stage& stage, size_t tag, Duration pause) {
  SlotMover mover(stage, tag);
  const std::optional<size_t> from = mover.Owner();
  const std::optional<size_t> importer = mover.Importer();
  const std::optional<size_t> to =
      importer ? importer : mover.PrimaryOf(MemberInPlaceOf(stage, stage.open_moves.at(tag)));
  if (!from || !to) return;
  const SlotId slot{stage.SlotOf(tag)};
  stage.observer.MoveBegins(slot, true);
  stage.observer.KeyMoveOpens({.slot = slot,
                               .source = static_cast<NodeNumber>(*from),
                               .target = static_cast<NodeNumber>(*to)});
  if (!mover.Move(*from, *to, pause)) return;
  stage.observer.KeyMoveCloses(slot);
  stage.open_moves.erase(tag);
}

std::vector<SlotId> SlotsMovingTo(Stage& stage, size_t node, std::string_view id) {
  if (stage.open_moves.empty()) return {};
  Caller caller(stage.site, kOrderTimeout);
  const std::vector<ListedNode> listed = ListNodes(caller, node);
  if (listed.empty()) return {};
  std::vector<SlotId> slots;
  for (const auto& [tag, target] : stage.open_moves) {
    const SlotId slot{stage.SlotOf(tag)};
    if (std::ranges::count(listed[0].slots, fmt::format("[{}->-{}]", slot.value, id)) > 0)
      slots.push_back(slot);
  }
  return slots;
}

}  // namespace norn::scenarios::workloads
