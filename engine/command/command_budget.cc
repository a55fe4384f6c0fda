#include "engine/command/command_budget.h"

#include <algorithm>

#include "engine/command/node_control.h"

namespace norn {

uint64_t CommandBudget::Reserve(uint64_t needed, std::string* error) {
  if (c_.session.from_primary) return UINT64_MAX;
  const uint64_t small_bytes = kSmallRequestBytes.value();
  if (needed <= small_bytes) return small_bytes;
  // The free bytes need room in the process all the same.
  const uint64_t ample = needed + std::min(small_bytes, UINT64_MAX - needed);
  if (!c_.memory.Reach(std::min(ample, free_bytes_))) {
    *error = c_.memory.error();
    return 0;
  }
  if (needed <= free_bytes_ + small_bytes) return std::min(ample, free_bytes_ + small_bytes);
  if (of_node_ == nullptr) of_node_ = c_.node.NewBudget();
  if (of_node_->Take(needed - free_bytes_ - of_node_->used())) return needed;
  *error = of_node_->error();
  return 0;
}

bool AskForData(CommandContext& c, uint64_t bytes, uint64_t temporary_bytes) {
  c.data_bytes = std::max<uint64_t>(bytes, 1);
  if (!c.memory.Reach(bytes + temporary_bytes)) return false;
  c.data_bytes = 0;
  return true;
}

bool TakeForData(CommandContext& c, uint64_t bytes, uint64_t temporary_bytes) {
  if (AskForData(c, bytes, temporary_bytes)) return true;
  c.reply.Error(c.memory.error());
  return false;
}

bool TakeForString(CommandContext& c, const Key& key, uint64_t length_bytes,
                   uint64_t appended_bytes) {
  constexpr uint64_t kPageBytes = 4096;
  if (length_bytes != 0 && length_bytes <= kPageBytes) return true;
  const EntryRef found = c.DbFor(key).FindAny(key);
  if (found && !found->IsString()) return true;
  const uint64_t old_bytes = found ? found->StringLength() : 0;
  const uint64_t new_bytes = std::max(old_bytes, length_bytes) + appended_bytes;
  if (new_bytes <= kPageBytes) return true;
  if (!found || found->encoding() != Encoding::kOutside || found->IsCompressed())
    return TakeForData(c, new_bytes);
  // A string that outgrows its block, or that a reply has borrowed, exists twice while it is copied.
  const StringBlock& block = *found->value().block();
  const bool stays = new_bytes <= block.capacity_bytes() && !block.IsLent();
  return stays || TakeForData(c, new_bytes - old_bytes, old_bytes);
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
