#pragma once
// The figures that INFO shows of cold values.

#include <cstdint>

namespace norn::tier {

struct TierStats {
  uint64_t size_bytes = 0;  // 0: the node has no tier-dir
  uint64_t cold_values = 0;
  uint64_t cold_bytes = 0;
  uint64_t movable_bytes = 0;
  uint64_t resident_only_bytes = 0;
  uint64_t values_read = 0;
  uint64_t late_reads = 0;
  uint64_t reads = 0;
  uint64_t read_bytes = 0;
  uint64_t read_errors = 0;
  uint64_t moved_bytes = 0;
  uint64_t written_bytes = 0;
  uint64_t write_errors = 0;
  uint64_t room_waits = 0;
  uint64_t fill_percent = 0;  // at 100, maxmemory-policy applies
  bool is_full = false;
  bool is_write_failing = false;
};

}  // namespace norn::tier
