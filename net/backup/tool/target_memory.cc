#include "net/backup/tool/target_memory.h"
#include "engine/tier/capacity.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>

namespace norn::net::backup {
namespace {

// Above the highest elastic-grow-memory, and two steps below full.
constexpr uint64_t kNearlyFullPercent = 92;
constexpr uint64_t kStepsInMemory = 64;

// For keys that were refused.
std::string_view CompressionAdvice(const NeededMemory& needed, uint64_t max_bytes) {
  return needed.incompressible_bytes <= max_bytes
             ? "; value-compression is off there, and they may fit with it"
             : "";
}

}  // namespace

absl::StatusOr<std::vector<TargetMemory::Usage>> TargetMemory::AskUsage() {
  const auto infos = primaries_.AskEach(primaries_.Addresses(), {"INFO", "memory"});
  if (!infos.ok()) return infos.status();
  std::vector<Usage> usage;
  for (const Reply& info : *infos) {
    // What the node compares with maxmemory, which includes its overhead.
    const uint64_t used = NumberOfInfo(info.text, "used_memory");
    const uint64_t exempt = NumberOfInfo(info.text, "mem_not_counted_for_evict");
    const uint64_t maxmemory = NumberOfInfo(info.text, "maxmemory");
    const uint64_t capacity_bytes =
        maxmemory == 0 ? 0 : tier::DataCapacity(maxmemory, NumberOfInfo(info.text, "tier_size"));
    usage.push_back({used - std::min(used, exempt) + NumberOfInfo(info.text, "tier_cold_bytes"),
                     capacity_bytes, NumberOfInfo(info.text, "value_compression") != 0});
  }
  return usage;
}

absl::StatusOr<TargetMemory::Growth> TargetMemory::AskGrowth() {
  const Primary& first = primaries_.list().front();
  if (first.id.empty()) return Growth{};
  const auto status = primaries_.Ask(first.address, {"CLUSTER", "ELASTIC", "STATUS"});
  if (absl::IsUnavailable(status.status())) return status.status();
  if (!status.ok()) return Growth{};
  if (FieldOfInfo("\n" + status->text, "state") == "unknown") {
    return absl::UnavailableError("the target's controller does not answer");
  }
  const uint64_t shards_max = NumberOfInfo(status->text, "shards_most");
  return Growth{shards_max, NumberOfInfo(status->text, "shards") < shards_max ||
                                NumberOfInfo(status->text, "slots_moving") > 0};
}

uint64_t TargetMemory::BytesAtTarget(const NeededMemory& needed, uint64_t max_bytes,
                                     bool compresses) {
  if (!compresses) return needed.plain_bytes;
  const bool depends = needed.incompressible_bytes <= max_bytes && needed.plain_bytes > max_bytes;
  if (depends && !std::exchange(needs_compression_, true)) {
    tell_(fmt::format("The keys fit only if value-compression shrinks {} bytes to less than {}",
                      needed.plain_bytes, max_bytes));
  }
  return needed.incompressible_bytes;
}

absl::Status TargetMemory::CheckFit(const std::vector<NeededMemory>& bytes_by_slot,
                                    bool will_compress) {
  if (bytes_by_slot.empty()) return absl::OkStatus();
  const absl::StatusOr<std::vector<Usage>> usage = AskUsage();
  if (!usage.ok()) return usage.status();
  const uint64_t largest_bytes = std::ranges::max(*usage, {}, &Usage::max_bytes).max_bytes;
  if (largest_bytes == 0) return absl::OkStatus();
  const absl::StatusOr<Growth> growth = AskGrowth();
  if (!growth.ok()) return growth.status();
  if (const uint64_t shards_max = growth->shards_max; shards_max > 0) {
    step_bytes_ = largest_bytes / kStepsInMemory;
    const NeededMemory sum =
        std::accumulate(bytes_by_slot.begin(), bytes_by_slot.end(), NeededMemory{});
    const uint64_t total_bytes = std::min(largest_bytes, UINT64_MAX / shards_max) * shards_max;
    const uint64_t needed = BytesAtTarget(
        sum, total_bytes, will_compress || std::ranges::any_of(*usage, &Usage::compresses));
    if (needed <= total_bytes) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("the keys need at least {} bytes, and {} shards have {} each: raise maxmemory "
                    "or elastic-shards{}",
                    needed, shards_max, largest_bytes, CompressionAdvice(sum, total_bytes)));
  }
  for (size_t i = 0; i < usage->size(); ++i) {
    const Primary& primary = primaries_.list()[i];
    NeededMemory sum;
    for (const SlotId slot : primary.slots) sum = sum + bytes_by_slot[slot.value];
    const uint64_t max_bytes = (*usage)[i].max_bytes;
    if (max_bytes == 0) continue;
    const uint64_t needed = BytesAtTarget(sum, max_bytes, will_compress || (*usage)[i].compresses);
    if (needed + (*usage)[i].used_bytes <= max_bytes) continue;
    if (needed <= max_bytes) {  // the target may have some of them already
      tell_(
          fmt::format("Warning: {} may have to evict or refuse keys: it uses {} of {} bytes, and "
                      "the keys need at least {}",
                      primary.address, (*usage)[i].used_bytes, max_bytes, needed));
      continue;
    }
    return absl::FailedPreconditionError(
        fmt::format("the keys of {} need at least {} bytes, and its maxmemory is {}{}",
                    primary.address, needed, max_bytes, CompressionAdvice(sum, max_bytes)));
  }
  return absl::OkStatus();
}

uint64_t TargetMemory::AskEvictedKeys() {
  const auto infos = primaries_.AskEach(primaries_.Addresses(), {"INFO", "stats"});
  uint64_t keys = 0;
  for (const Reply& info : infos.value_or(std::vector<Reply>()))
    keys += NumberOfInfo(info.text, "evicted_keys");
  return keys;
}

bool TargetMemory::IsDueAfter(size_t bytes) {
  constexpr uint64_t kKeyOverheadBytes = 64;
  unchecked_bytes_ += bytes + kKeyOverheadBytes;
  return unchecked_bytes_ >= step_bytes_;
}

absl::Status TargetMemory::CheckRoom() {
  if (absl::Status status = primaries_.Refresh(); !status.ok()) return status;
  const absl::StatusOr<std::vector<Usage>> usage = AskUsage();
  if (!usage.ok()) return usage.status();
  const bool is_nearly_full = std::ranges::any_of(*usage, [](const Usage& shard) {
    return shard.max_bytes > 0 && shard.used_bytes > shard.max_bytes / 100 * kNearlyFullPercent;
  });
  if (!is_nearly_full) return absl::OkStatus();
  const absl::StatusOr<Growth> growth = AskGrowth();
  if (!growth.ok()) return growth.status();
  if (growth->shards_max > 0 && !growth->can_make_room) return absl::OkStatus();
  return absl::ResourceExhaustedError("a shard is nearly full, and the cluster has not grown yet");
}

absl::Status TargetMemory::AwaitRoom() {
  unchecked_bytes_ = 0;
  Patience patience(env_, primaries_, tell_);
  absl::Status status = CheckRoom();
  while (!status.ok() && patience.TriesAgain(status)) status = CheckRoom();
  return status;
}

}  // namespace norn::net::backup
