#include "engine/tier/capacity.h"

#include <algorithm>

#include "engine/base/check.h"

namespace norn::tier {
namespace {

// What cannot leave may fill so many tenths of maxmemory. The rest is for hot values.
constexpr uint64_t kResidentOnlyTenths = 7;

double PartOf(uint64_t bytes, uint64_t bytes_max) {
  return static_cast<double>(bytes) / static_cast<double>(std::max<uint64_t>(bytes_max, 1));
}

}  // namespace

double FillOf(const Usage& usage) {
  if (usage.maxmemory == 0) return 0;
  // A dataset with few movable values may use as much memory as it would without a tier.
  const uint64_t hot_bytes = std::min(usage.maxmemory / 10 * (10 - kResidentOnlyTenths),
                                      usage.movable_bytes + usage.cold_bytes);
  const double of_keys = PartOf(usage.ResidentOnlyBytes(), usage.maxmemory - hot_bytes);
  uint64_t cold_bytes_max = ColdBytesMax(usage.size_bytes);
  if (usage.out_of_pages_bytes != 0)
    cold_bytes_max = std::min(cold_bytes_max, usage.out_of_pages_bytes);
  const double of_cold = std::min(PartOf(usage.cold_bytes, cold_bytes_max),
                                  PartOf(usage.memory_bytes, usage.memory_bytes_max / 10 * 9));
  // V10. Data that fits the memory needs no file.
  const double of_all = std::min(PartOf(usage.AllRecordBytes(), RecordBytesMax(usage.size_bytes)),
                                 PartOf(usage.memory_bytes + usage.cold_bytes, usage.maxmemory));
  return std::max({of_keys, of_cold, of_all});
}

uint64_t DataCapacity(uint64_t maxmemory, uint64_t size_bytes) {
  return std::max(maxmemory, std::min(maxmemory / 20 * 19 + ColdBytesMax(size_bytes),
                                      RecordBytesMax(size_bytes)));
}

uint64_t DataCapacity(const Usage& usage) {
  CHECK(usage.maxmemory != 0);
  const uint64_t of_long_values = DataCapacity(usage.maxmemory, usage.size_bytes);
  // The tables of a nearly empty node tell nothing about its keys.
  if (usage.ResidentOnlyBytes() <= usage.maxmemory / 8 &&
      usage.AllRecordBytes() <= usage.size_bytes / 8) {
    return of_long_values;
  }
  const auto data_bytes = static_cast<double>(usage.memory_bytes + usage.cold_bytes);
  return std::clamp(static_cast<uint64_t>(data_bytes / FillOf(usage)), usage.maxmemory,
                    of_long_values + usage.ResidentOnlyBytes());
}

uint64_t SizeBytesFor(uint64_t all_record_bytes) { return all_record_bytes / 2 * 3; }

uint64_t MaxmemoryFor(uint64_t resident_only_bytes) { return resident_only_bytes / 2 * 3; }

}  // namespace norn::tier
