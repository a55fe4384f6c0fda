#include "engine/command/command_budget.h"

#include <algorithm>

#include "engine/command/node_control.h"

namespace norn {

uint64_t CommandBudget::Reserve(uint64_t needed, std::string* error) {
  if (c_.session.from_primary) return UINT64_MAX;
  const uint64_t uncounted = free_bytes_ + kSmallRequestBytes.value();
  if (needed <= uncounted) return uncounted;
  if (of_node_ == nullptr) of_node_ = c_.node.NewBudget();
  if (of_node_->Take(needed - free_bytes_ - of_node_->used())) return needed;
  *error = of_node_->error();
  return 0;
}

bool AffordsGrowth(const CommandContext& c, uint64_t bytes) {
  if (!c.session.from_primary) return c.node.AllowsGrowth(bytes);
  return !c.may_await_room || c.node.AllowsReplicatedGrowth(bytes);
}

bool RefusesGrowth(CommandContext& c, uint64_t bytes) {
  if (bytes <= kSmallRequestBytes.value() || AffordsGrowth(c, bytes)) return false;
  c.reply.Error(kNoRoomInProcess);
  return true;
}

bool RefusesStringLength(CommandContext& c, const Key& key, uint64_t length_bytes) {
  if (length_bytes <= kSmallRequestBytes.value()) return false;
  const EntryRef found = c.DbFor(key).FindAny(key);
  const uint64_t has_bytes =
      found && found->IsString() && !found->IsCompressed() ? found->StringLength() : 0;
  return length_bytes > has_bytes && RefusesGrowth(c, length_bytes - has_bytes);
}

bool RefusesCopyOf(CommandContext& c, size_t first, size_t end) {
  uint64_t bytes = 0;
  for (size_t at = first; at < end; ++at) {
    const Key key = c.KeyAt(at);
    const EntryRef found = c.DbFor(key).FindAny(key);
    if (found) bytes = std::max<uint64_t>(bytes, found->PlainOutsideBytes());
  }
  return RefusesGrowth(c, 2 * bytes);  // the result is built first, and the key gets a copy
}

void FinishChangeInPlace(CommandContext& c, const Key& key) {
  Db& db = c.DbFor(key);
  if (db.TakeExpanded() && !c.node.AllowsExpansion(c.session.from_primary)) db.CompressAgain(key);
}

EntryRef KeepPlain(CommandContext& c, const Key& key, EntryRef found) {
  if (!found || !found->IsCompressed() || found->StringLength() <= kEmbeddedBytesMax) return found;
  // A dataset that is being loaded is none of the node's partitions.
  if (c.session.from_primary)
    return c.node.AllowsExpansion(/*from_primary=*/true) ? c.DbFor(key).Expand(key, found) : found;
  if (!c.node.AllowsExpansionByRead()) return found;
  const EntryRef plain = c.DbFor(key).Expand(key, found);
  c.node.CountGrowthByRead(c.keys.ShardOf(key));
  return plain;
}

}  // namespace norn
