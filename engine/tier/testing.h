#pragma once
// For tests: a BlockFile in memory that never parks, with faults on request.

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "engine/base/check.h"
#include "engine/env/block_file.h"

namespace norn::tier {

class MemoryBlockFile final : public env::BlockFile {
 public:
  absl::Status Read(std::span<const Extent> extents) override { return ReadBlocking(extents); }

  absl::Status ReadBlocking(std::span<const Extent> extents) override {
    if (Take(failing_reads)) return absl::DataLossError("Input/output error");
    const bool damages = Take(damaged_reads);
    for (const Extent& extent : extents) {
      CHECK(extent.offset % kSectorBytes == 0 && extent.bytes.size() % kSectorBytes == 0);
      for (size_t at = 0; at < extent.bytes.size(); at += kSectorBytes) {
        std::string& sector = sectors_[extent.offset + at];
        sector.resize(kSectorBytes);
        std::ranges::copy(sector, &extent.bytes[at]);
        if (damages) extent.bytes[at + kDamagedByte] ^= 1;
      }
    }
    return absl::OkStatus();
  }

  absl::Status Write(uint64_t offset, std::span<const char> bytes) override {
    CHECK(offset % kSectorBytes == 0 && bytes.size() % kSectorBytes == 0);
    if (Take(failing_writes)) return absl::DataLossError("Input/output error");
    if (Take(lost_writes)) return absl::OkStatus();
    for (size_t at = 0; at < bytes.size(); at += kSectorBytes)
      sectors_[offset + at].assign(&bytes[at], kSectorBytes);
    return absl::OkStatus();
  }

  std::string Drawback() const override { return {}; }

  // The numbers of the next calls that have each fault.
  int failing_reads = 0;
  int damaged_reads = 0;
  int failing_writes = 0;
  int lost_writes = 0;

 private:
  static constexpr size_t kDamagedByte = 20;  // of each sector

  static bool Take(int& count) { return count > 0 && count-- > 0; }

  std::map<uint64_t, std::string> sectors_;
};

}  // namespace norn::tier
