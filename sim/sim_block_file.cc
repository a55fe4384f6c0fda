#include "sim/sim_block_file.h"

#include <algorithm>

#include "engine/base/check.h"

namespace norn::sim {
namespace {

constexpr uint64_t kReadsUntilDamageMax = 200;

}  // namespace

SimBlockFile::SimBlockFile(SimDisk& disk, std::string path, uint64_t size_bytes)
    : disk_(disk),
      path_(std::move(path)),
      size_bytes_(size_bytes),
      reads_until_damage_(1 + disk.rot_prng_.Below(kReadsUntilDamageMax)) {}

void SimBlockFile::CheckRange(uint64_t offset, std::span<const char> bytes) const {
  CHECK(offset % kSectorBytes == 0 && bytes.size() % kSectorBytes == 0);
  CHECK(reinterpret_cast<uintptr_t>(bytes.data()) % kSectorBytes == 0);
  CHECK(offset + bytes.size() <= size_bytes_);
}

void SimBlockFile::Fill(std::span<const Extent> extents) {
  CHECK(!extents.empty() && extents.size() <= kExtentsMax);
  for (const Extent& extent : extents) {
    CheckRange(extent.offset, extent.bytes);
    std::ranges::fill(extent.bytes, '\0');
    for (size_t at = 0; at < extent.bytes.size(); at += kSectorBytes) {
      const auto sector = sectors_.find(extent.offset + at);
      if (sector != sectors_.end()) std::ranges::copy(sector->second, &extent.bytes[at]);
    }
  }
}

// The bit lies near the start of a sector, where a short write has its records.
void SimBlockFile::MaybeDamage(std::span<const Extent> extents) {
  constexpr uint64_t kDamagedBytesMax = 32;
  if (--reads_until_damage_ != 0) return;
  ++disk_.counters_.bits_flipped;
  extents[0].bytes[disk_.rot_prng_.Below(kDamagedBytesMax)] ^= 1;
}

// The sectors are read at the end of the wait, so a write that overtakes the read shows.
absl::Status SimBlockFile::Read(std::span<const Extent> extents) {
  absl::Status status = disk_.Begin(SimDisk::Op::kRead, path_, extents.size(), extents[0].offset,
                                    disk_.DelayOf({.path = path_, .offset = extents[0].offset}));
  if (!status.ok()) return status;
  Fill(extents);
  MaybeDamage(extents);
  return absl::OkStatus();
}

absl::Status SimBlockFile::ReadBlocking(std::span<const Extent> extents) {
  Fill(extents);
  if (!disk_.executors_.in_step()) return absl::OkStatus();
  if (disk_.fail_next_ > 0) {
    --disk_.fail_next_;
    return disk_.IoError(SimDisk::Op::kRead, path_);
  }
  MaybeDamage(extents);
  return absl::OkStatus();
}

absl::Status SimBlockFile::Write(uint64_t offset, std::span<const char> bytes) {
  CheckRange(offset, bytes);
  absl::Status status =
      disk_.Begin(SimDisk::Op::kWrite, path_, bytes.size(), offset,
                  disk_.DelayOf({.path = path_, .offset = offset, .writes = true}));
  if (!status.ok()) return status;
  if (disk_.lose_next_block_writes_ > 0) {
    --disk_.lose_next_block_writes_;
    ++disk_.counters_.lies;
  } else {
    for (size_t at = 0; at < bytes.size(); at += kSectorBytes)
      sectors_[offset + at].assign(&bytes[at], kSectorBytes);
  }
  disk_.Done();
  return absl::OkStatus();
}

}  // namespace norn::sim
