#pragma once
// The env::BlockFile of a simulated disk. Its reads and writes take the disk's time, and fail or
// hang as the disk's hooks say. Each file also returns one drawn read with a flipped bit.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "engine/env/block_file.h"
#include "sim/sim_disk.h"

namespace norn::sim {

class SimBlockFile final : public env::BlockFile {
 public:
  SimBlockFile(SimDisk& disk, std::string path, uint64_t size_bytes);

  absl::Status Read(std::span<const Extent> extents) override;
  // Takes no time. A checker may call it from outside of the node, and then meets no fault.
  absl::Status ReadBlocking(std::span<const Extent> extents) override;
  absl::Status Write(uint64_t offset, std::span<const char> bytes) override;
  std::string Drawback() const override { return {}; }

 private:
  void CheckRange(uint64_t offset, std::span<const char> bytes) const;
  void Fill(std::span<const Extent> extents);
  void MaybeDamage(std::span<const Extent> extents);

  SimDisk& disk_;
  const std::string path_;
  const uint64_t size_bytes_;
  uint64_t reads_until_damage_;
  std::map<uint64_t, std::string> sectors_;  // by offset; others read as zeros
};

}  // namespace norn::sim
