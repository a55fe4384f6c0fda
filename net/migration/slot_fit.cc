#include "net/migration/slot_fit.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/compression/value_codec.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/tier/capacity.h"
#include "net/peer/key_report_replies.h"
#include "net/wire/info_fields.h"

namespace norn::net {
namespace {

constexpr size_t kFitKeysAtOnce = 1024;
constexpr Duration kFitReplyTime = Duration::Seconds(1);

struct MovedBytes {
  uint64_t stored = 0;
  uint64_t plain = 0;
};

// Adds an estimate from `sample` keys of each database, and returns the number of keys that it has visited.
size_t AddMovedSlot(const Keyspace& keyspace, SlotId slot, size_t sample, MovedBytes& sum) {
  size_t visited = 0;
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    const Db* const db = keyspace.FindDb(DbIndex{i});
    const size_t count = db == nullptr ? 0 : db->CountInSlot(slot);
    if (count == 0) continue;
    const size_t sampled = std::min(count, sample);
    db->VisitSlot(slot, sampled, [&](const Entry& entry) {
      // A large value counts once, so that it cannot have a move refused that fits.
      const bool is_large =
          !entry.IsCompressed() && entry.OutsideBytes() > compression::kPlainBytesMax;
      const size_t weight = is_large ? sampled : count;
      sum.stored += db->UsedBytesOf(entry) * weight / sampled;
      sum.plain += db->PlainBytesOf(entry) * weight / sampled;
    });
    visited += sampled;
  }
  return visited;
}

// Parks.
MovedBytes EstimateMovedBytes(ExecutorState& state, const cluster::SlotSet& slots) {
  constexpr size_t kSampleKeys = 32'768;
  const size_t sample = std::min(kSampleKeys / std::max<size_t>(slots.count(), 1), kFitKeysAtOnce);
  MovedBytes sum;
  size_t work = 0;
  for (const SlotId slot : slots) {
    Partition& shard = *state.partitions[state.key_map.ShardOfSlot(slot)];
    shard.lock().Visit(state.env.executor(),
                       [&] { work += 1 + AddMovedSlot(shard.keyspace(), slot, sample, sum); });
    if (work < kFitKeysAtOnce) continue;
    work = 0;
    state.env.executor().Yield();
  }
  return sum;
}

// Returns the bytes that eviction could free at the target, which uses `used_bytes`. Parks.
uint64_t EvictableAtTarget(ExportLink& link, bool node_evicts, uint64_t used_bytes) {
  const std::string_view args[] = {"MEMORY", "GROUPS"};
  const std::optional<Reply> reply = link.RequestTarget(args, kFitReplyTime);
  const auto groups = reply ? ParseGroupsReply(*reply) : std::nullopt;
  if (groups && !groups->empty()) return EvictableGroupBytes(*groups, node_evicts);
  return node_evicts ? used_bytes : 0;
}

}  // namespace

std::string WhySlotsDoNotFit(MigrationContext& context, const cluster::MigrationRow& row,
                             ExportLink& link) {
  ExecutorState& state = context.node.state(0);
  if (!state.compressor->WasUsed() && state.tier == nullptr) return {};
  const cluster::ClusterNode* const target = context.view().Find(row.target);
  // A successor in this shard must get the slots in any case.
  if (target == nullptr || target->shard == context.view().self().shard) return {};
  const std::string_view args[] = {"INFO", "memory"};
  const std::optional<Reply> reply = link.Request(target, args, kFitReplyTime);
  if (!reply || reply->IsError()) return {};
  const std::string_view info = reply->text;
  const uint64_t maxmemory = NumberOfInfo(info, "maxmemory");
  const uint64_t limit = maxmemory != 0
                             ? tier::DataCapacity(maxmemory, NumberOfInfo(info, "tier_size"))
                             : NumberOfInfo(info, "memory_limit");
  if (limit == 0 || NumberOfInfo(info, "value_compression") != 0) return {};
  const uint64_t used = SaturatingSub(NumberOfInfo(info, "used_memory"),
                                      NumberOfInfo(info, "mem_not_counted_for_evict")) +
                        NumberOfInfo(info, "tier_cold_bytes");
  const uint64_t free_bytes = SaturatingSub(limit, used);
  const MovedBytes bytes = EstimateMovedBytes(state, row.slots);
  if (bytes.plain <= std::max(bytes.stored, free_bytes)) return {};
  const std::string sizes = fmt::format(
      "they take about {} bytes here and {} at the target, where value-compression is off and {} "
      "of {} bytes are free",
      bytes.stored, bytes.plain, free_bytes, limit);
  const bool node_evicts = FieldOfInfo(info, "maxmemory_policy") != "noeviction";
  const uint64_t evictable = maxmemory == 0 ? 0 : EvictableAtTarget(link, node_evicts, used);
  if (bytes.plain > SaturatingSub(limit, SaturatingSub(used, evictable)))
    return "the slots do not fit: " + sizes;
  context.log().Warning("Slot migration {}: the slots will cause evictions: {}", row.name, sizes);
  return {};
}

}  // namespace norn::net
