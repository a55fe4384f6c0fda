// CLUSTER FLUSHSLOT of Valkey 9 and TRIMSLOTS of Redis 8, which their primaries send to replicas as they are.

#include <fmt/format.h>

#include <optional>

#include "engine/base/number.h"
#include "engine/command/arguments.h"
#include "engine/families/cluster/cluster_handlers.h"
#include "engine/families/cluster_links.h"
#include "engine/families/slot_erasure.h"

namespace norn::handlers {
namespace {

// Returns whether the command may run here, or else replies an error.
bool NeedSlots(CommandContext& c) {
  if (c.options.cluster_enabled || c.session.from_primary) return true;
  return c.reply.Error("ERR This instance has cluster support disabled"), false;
}

// nullopt: the error is replied.
std::optional<SlotId> SlotArgAt(CommandContext& c, size_t at) {
  const int64_t slot = ParseInt64(c.word(at)).value_or(-1);
  if (slot >= 0 && slot < kSlotCount) return SlotId{static_cast<uint16_t>(slot)};
  return c.reply.Error("ERR Invalid or out of range slot"), std::nullopt;
}

// RANGES count first last ... nullopt: the error is replied.
std::optional<SlotSet> ReadSlotRanges(CommandContext& c) {
  if (!WordIs(c.word(1), "ranges"))
    return c.reply.Error("ERR missing ranges argument"), std::nullopt;
  const std::optional<int64_t> count = IntegerAt(c, 2);
  if (!count) return std::nullopt;
  if (c.count() % 2 == 0 || *count != static_cast<int64_t>((c.count() - 3) / 2)) {
    return c.reply.Error("ERR invalid number of ranges"), std::nullopt;
  }
  SlotSet slots;
  for (size_t i = 3; i < c.count(); i += 2) {
    const std::optional<SlotId> first = SlotArgAt(c, i);
    const std::optional<SlotId> last = first ? SlotArgAt(c, i + 1) : std::nullopt;
    if (!last) return std::nullopt;
    if (*first > *last) {
      c.reply.Error(fmt::format("ERR start slot number {} is greater than end slot number {}",
                                first->value, last->value));
      return std::nullopt;
    }
    const SlotSet range = SlotSet::OfRange({*first, *last});
    if (const std::optional<SlotId> twice = (slots & range).NextFrom(0)) {
      c.reply.Error(fmt::format("ERR Slot {} specified multiple times", twice->value));
      return std::nullopt;
    }
    slots |= range;
  }
  return slots;
}

// Returns whether this node alone decides about the keys of `slots`, or else replies an error. It does not about a slot that is on its
// way here, nor about its own without a lease.
bool NeedAtRest(CommandContext& c, const SlotSet& slots) {
  PeerLinks* const links = ClusterLinksOf(c);
  if (links == nullptr) return true;
  const SlotSet others = slots - links->Held(PeerLinks::Use::kWrite).owned;
  bool at_rest = !others.Intersects(links->OfOwnShard());
  for (const SlotId slot : others) {
    at_rest = at_rest && !c.keys.shard(c.keys.map().ShardOfSlot(slot)).HidesSlot(slot);
  }
  if (at_rest) return true;
  return c.reply.Error("TRYAGAIN The slot is moving, or the cluster is down"), false;
}

}  // namespace

void ClusterFlushSlot(CommandContext& c) {
  if (!NeedSlots(c)) return;
  const std::optional<SlotId> slot = SlotArgAt(c, 2);
  if (!slot) return;
  const bool names_way =
      c.count() == 4 && (WordIs(c.word(3), "sync") || WordIs(c.word(3), "async"));
  if (c.count() > 3 && !names_way) return c.reply.Error(kSyntaxError);
  const SlotSet slots = SlotSet::OfRange({*slot, *slot});
  if (!NeedAtRest(c, slots)) return;
  EraseSlots(c, slots, {.notifies = true});
  c.reply.Ok();
}

void TrimSlots(CommandContext& c) {
  if (!NeedSlots(c)) return;
  const std::optional<SlotSet> slots = ReadSlotRanges(c);
  if (!slots) return;
  if (PeerLinks* const links = ClusterLinksOf(c)) {
    if (const std::optional<SlotId> served = (links->OfOwnShard() & *slots).NextFrom(0)) {
      return c.reply.Error(fmt::format("ERR the slot {} is served by this node", served->value));
    }
  }
  if (!NeedAtRest(c, *slots)) return;
  EraseSlots(c, *slots, {.notifies = true});
  c.reply.Ok();
}

}  // namespace norn::handlers
