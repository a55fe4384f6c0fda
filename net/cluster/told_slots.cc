#include "net/cluster/told_slots.h"

#include <algorithm>
#include <utility>

#include "engine/base/number.h"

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

void ToldSlots::OnCopy(std::string_view slot_states) {
  copied_ = slot_states;
  TakeUpCopy();
}

void ToldSlots::TakeUpCopy() {
  if (!copied_ || member_ == nullptr) return;
  const std::string slot_states = *std::exchange(copied_, std::nullopt);
  const cluster::ClusterNode* const primary = Primary();
  if (primary != nullptr && primary->told.norn_level == 0) CloseAllBut({});
  for (const cluster::OpenSlot& open : ParseSlotStates(slot_states)) {
    const cluster::NodeId other = member_->view().LeaderOfShardOf(open.other);
    if (open.way == cluster::OpenSlot::Way::kMigratingTo) {
      member_.Do(cluster::input::SetMigrating{.slot = open.slot, .to = other});
    } else {
      member_.Do(cluster::input::SetImporting{.slot = open.slot, .from = other});
    }
  }
}

void ToldSlots::OnOrder(std::span<const std::string_view> args, Instant now) {
  TakeUpCopy();
  NoteStream(now);
  const std::optional<SlotId> slot = SlotOfText(args[2]);
  if (slot && args.size() > 4 && WordIs(args[3], "node")) {
    // The order fails here if this node has forgotten the new owner, but the move is over.
    const std::optional<cluster::NodeId> owner = cluster::NodeId::Parse(args[4]);
    const bool known = owner && member_->view().Find(*owner) != nullptr;
    if (!known) member_.Do(cluster::input::SetStable{.slot = *slot});
  }
  if (!slot || !told_.Set(*slot)) return;
  const bool turned =
      (WordIs(args[3], "migrating") && member_->slots().importing().contains(*slot)) ||
      (WordIs(args[3], "importing") && member_->slots().migrating().contains(*slot));
  if (turned) member_.Do(cluster::input::SetStable{.slot = *slot});
}

void ToldSlots::Tick(Instant now) {
  TakeUpCopy();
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
