#include "net/cluster/told_slots.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/number.h"
#include "engine/cluster/slots/slot_migration.h"

namespace norn::net {
namespace {

// A primary tells within a tenth of a second, unless an order waits for its replicas: that takes at most two by default.
constexpr Duration kOpenSlotsToldWithin = Duration::Seconds(3);

std::optional<SlotId> SlotOfText(std::string_view text) {
  const std::optional<uint64_t> number = ParseUint64(text);
  if (!number || *number >= kSlotCount) return std::nullopt;
  return SlotId{static_cast<uint16_t>(*number)};
}

}  // namespace

std::vector<cluster::OpenSlot> ParseSlotStates(std::string_view text) {
  using Way = cluster::OpenSlot::Way;
  std::vector<cluster::OpenSlot> slots;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find(','));
    text.remove_prefix(std::min(item.size() + 1, text.size()));
    const size_t arrow = item.find_first_of("<>");
    if (arrow == std::string_view::npos) continue;
    const std::optional<SlotId> slot = SlotOfText(item.substr(0, arrow));
    const std::optional<cluster::NodeId> other = cluster::NodeId::Parse(item.substr(arrow + 1));
    if (!slot || !other) continue;
    slots.push_back({*slot, item[arrow] == '>' ? Way::kMigratingTo : Way::kImportingFrom, *other});
  }
  return slots;
}

// ---- at a primary ----

cluster::SlotSet ToldSlots::OpenByKey() const {
  cluster::SlotSet open;
  for (const auto& [slot, to] : member_->slots().migrating()) {
    if (member_->view().OwnShardHas(slot)) open.Set(slot);
  }
  for (const auto& [slot, from] : member_->slots().importing()) open.Set(slot);
  return open;
}

void ToldSlots::TellOpen(bool as_sets) {
  const cluster::Topology& view = member_->view();
  std::map<cluster::NodeId, cluster::SlotSet> by_target;
  std::map<cluster::NodeId, cluster::SlotSet> by_source;
  for (const auto& [slot, to] : member_->slots().migrating()) {
    if (view.OwnerOf(slot) == &view.self()) by_target[to].Set(slot);
  }
  for (const auto& [slot, from] : member_->slots().importing()) by_source[from].Set(slot);
  for (const auto& [to, slots] : by_target) Tell(slots, "MIGRATING", to.view(), as_sets);
  for (const auto& [from, slots] : by_source) Tell(slots, "IMPORTING", from.view(), as_sets);
}

void ToldSlots::TellClosed(cluster::SlotSet slots, bool as_sets) {
  for (const auto& [slot, to] : member_->slots().migrating()) slots.Clear(slot);
  Tell(slots, "STABLE", "", as_sets);
}

void ToldSlots::Tell(const cluster::SlotSet& slots, std::string_view state, std::string_view other,
                     bool as_set) {
  std::vector<std::string> ranges;
  if (as_set && slots.count() > 1) {
    for (const cluster::SlotRange range : slots.Ranges()) {
      ranges.push_back(fmt::format("{}-{}", range.first.value, range.last.value));
    }
  }
  for (const SlotId slot : slots) {
    const std::string number = fmt::format("{}", slot.value);
    std::vector<std::string_view> args = {"CLUSTER", "SETSLOT", number, state};
    if (!other.empty()) args.push_back(other);
    if (!ranges.empty()) args.emplace_back("SLOTS");
    args.insert(args.end(), ranges.begin(), ranges.end());
    replication_.AppendOrder(args);
    if (!ranges.empty()) return;
  }
}

// ---- at a replica ----

bool ToldSlots::RunOrderForSet(std::span<const std::string_view> args, Instant now) {
  const bool migrates = WordIs(args[3], "migrating");
  const bool opens = migrates || WordIs(args[3], "importing");
  const size_t ranges_at = opens ? 6 : 5;
  if (args.size() <= ranges_at || !WordIs(args[ranges_at - 1], "slots")) return false;
  const std::optional<cluster::NodeId> named = cluster::NodeId::Parse(args[4]);
  if (opens ? !named : !WordIs(args[3], "stable")) return false;
  cluster::SlotSet slots;
  for (const std::string_view range : args.subspan(ranges_at)) {
    if (!cluster::AddRange(range, slots)) return false;
  }
  TakeUpCopy(now);
  NoteStream(now);
  const cluster::Topology& view = member_->view();
  const cluster::NodeId other = view.LeaderOfShardOf(named.value_or(cluster::NodeId()));
  for (const SlotId slot : slots) {
    NoteTold(slot, args[3]);
    // This node may have been elected a moment ago.
    const bool owned = view.OwnerOf(slot) == &view.self();
    if (!opens) {
      member_.Do(cluster::input::SetStable{.slot = slot});
    } else if (migrates && (owned || !view.self().is_primary())) {
      member_.Do(cluster::input::SetMigrating{.slot = slot, .to = other});
    } else if (!migrates && !owned) {
      member_.Do(cluster::input::SetImporting{.slot = slot, .from = other});
    }
  }
  return true;
}

void ToldSlots::OnCopy(std::string_view slot_states, Instant now) {
  copied_ = slot_states;
  TakeUpCopy(now);
}

void ToldSlots::OnNewHistory(Instant now) {
  new_history_ = true;
  TakeUpCopy(now);
}

void ToldSlots::TakeUpCopy(Instant now) {
  if ((!copied_ && !new_history_) || member_ == nullptr) return;
  new_history_ = false;
  const std::optional<std::string> copied = std::exchange(copied_, std::nullopt);
  const std::string slot_states = copied.value_or("");
  const cluster::ClusterNode* const primary = Primary();
  if (primary != nullptr && primary->told.norn_level == 0 && copied) CloseAllBut({});
  if (primary != nullptr && primary->told.norn_level > 0) UnbindUnclaimed(*primary, now);
  for (const cluster::OpenSlot& open : ParseSlotStates(slot_states)) {
    const cluster::NodeId other = member_->view().LeaderOfShardOf(open.other);
    if (open.way == cluster::OpenSlot::Way::kMigratingTo) {
      member_.Do(cluster::input::SetMigrating{.slot = open.slot, .to = other});
    } else {
      member_.Do(cluster::input::SetImporting{.slot = open.slot, .from = other});
    }
  }
}

// The primary may have ended between its CLAIM order and its own claim. It then drops the keys of those slots, so this node
// must not be elected with them.
void ToldSlots::UnbindUnclaimed(const cluster::ClusterNode& primary, Instant now) {
  cluster::SlotSet unclaimed;
  for (const SlotId slot : cluster::ToSet(primary.slots)) {
    if (!member_->view().ClaimedWith(slot)) unclaimed.Set(slot);
  }
  if (unclaimed.empty()) return;
  member_.Do(cluster::input::SetOwner{.slots = unclaimed, .owner = {}, .now = now});
}

void ToldSlots::OnOrder(std::span<const std::string_view> args, Instant now) {
  TakeUpCopy(now);
  NoteStream(now);
  const std::optional<SlotId> slot = SlotOfText(args[2]);
  if (slot && args.size() > 4 && WordIs(args[3], "node")) {
    // The order fails here if this node has forgotten the new owner, but the move is over.
    const std::optional<cluster::NodeId> owner = cluster::NodeId::Parse(args[4]);
    const bool known = owner && member_->view().Find(*owner) != nullptr;
    if (!known) member_.Do(cluster::input::SetStable{.slot = *slot});
  }
  if (slot) NoteTold(*slot, args[3]);
}

void ToldSlots::NoteTold(SlotId slot, std::string_view state) {
  if (!told_.Set(slot)) return;
  const bool turned = (WordIs(state, "migrating") && member_->slots().importing().contains(slot)) ||
                      (WordIs(state, "importing") && member_->slots().migrating().contains(slot));
  if (turned) member_.Do(cluster::input::SetStable{.slot = slot});
}

void ToldSlots::Tick(Instant now) {
  TakeUpCopy(now);
  NoteStream(now);
  const cluster::ClusterNode* const primary = Primary();
  if (primary == nullptr || primary->told.norn_level == 0 || primary->offset_at < told_by_) return;
  const Replication::DataPosition position = replication_.Position();
  if (!position.link_up || position.offset < primary->offset) return;
  told_by_ = Instant::Never();
  CloseAllBut(told_);
}

void ToldSlots::NoteStream(Instant now) {
  if (stream_ == replication_.streams_followed()) return;
  stream_ = replication_.streams_followed();
  told_.ClearAll();
  told_by_ = now + kOpenSlotsToldWithin;
}

void ToldSlots::CloseAllBut(const cluster::SlotSet& kept) {
  const cluster::Topology& view = member_->view();
  for (const cluster::OpenSlot& open : member_->slots().OpenLines()) {
    const cluster::ClusterNode* const owner = view.OwnerOf(open.slot);
    // The outcome is known once another shard has claimed it.
    const bool given_up = open.way == cluster::OpenSlot::Way::kMigratingTo &&
                          !view.OwnShardHas(open.slot) &&
                          (owner == nullptr || !view.SlotsToTell(*owner).Contains(open.slot));
    if (!given_up && !kept.Contains(open.slot)) {
      member_.Do(cluster::input::SetStable{.slot = open.slot});
    }
  }
}

// Null: this node is a primary, or does not know its own.
const cluster::ClusterNode* ToldSlots::Primary() {
  const cluster::Topology& view = member_->view();
  return view.self().is_primary() ? nullptr : view.Find(view.self().primary);
}

}  // namespace norn::net
