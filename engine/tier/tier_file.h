#pragma once
// TierFile: the file of cold values, as its readers see it. The file consists of pages. Each page
// counts the bytes of its records that entries and ColdRefs refer to (V2 of rules.md).
//
// All calls may be made on any executor, unless they say otherwise.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/base/time.h"
#include "engine/env/block_file.h"
#include "engine/env/env.h"
#include "engine/tier/record.h"

namespace norn::tier {

inline constexpr size_t kSectorBytes = env::BlockFile::kSectorBytes;
// One batch of reads ends with the record that reaches this many bytes.
inline constexpr size_t kReadBatchBytes = size_t{128} * 1024;
constexpr uint64_t RoundUpToSector(uint64_t bytes) {
  return (bytes + kSectorBytes - 1) / kSectorBytes * kSectorBytes;
}

// Memory that a BlockFile can read into or write from. The bytes are not initialized.
class SectorBuffer {
 public:
  explicit SectorBuffer(size_t bytes)
      : bytes_(static_cast<char*>(operator new (bytes, std::align_val_t{kSectorBytes})), bytes) {}
  ~SectorBuffer() { operator delete (bytes_.data(), std::align_val_t{kSectorBytes}); }
  SectorBuffer(const SectorBuffer&) = delete;
  SectorBuffer& operator=(const SectorBuffer&) = delete;

  std::span<char> bytes() const { return bytes_; }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::span<char> bytes_;
};

enum class Counter : uint8_t {
  kValues,      // cold entries
  kValueBytes,  // the records of those entries
  kRefBytes,    // the records of ColdRefs
  kValuesRead,
  kLateReads,  // values that were read while their thread waited
  kReads,      // requests to the disk
  kReadBytes,
  kReadErrors,
  kMovedBytes,    // records that were written for values which leave
  kWrittenBytes,  // also counts the cleaner's writes, and padding
  kWriteErrors,
};
inline constexpr size_t kCounters = static_cast<size_t>(Counter::kWriteErrors) + 1;

enum class Reading : uint8_t { kParks, kBlocks };

class TierFile {
 public:
  // Receives the reason why a record cannot be read, and must not return (V3).
  using OnUnreadable = std::function<void(std::string_view why)>;

  // `env` is null where only one thread uses the file, and otherwise outlives it. Requires
  // `size_bytes` from kFileBytesMin to kFileBytesMax.
  TierFile(env::Env* env, uint64_t size_bytes, OnUnreadable on_unreadable);

  // Required before the first write. `file` has size_bytes().
  void Attach(std::unique_ptr<env::BlockFile> file) { file_ = std::move(file); }

  uint64_t size_bytes() const { return uint64_t{page_bytes_} * pages_.size(); }
  size_t page_bytes() const { return page_bytes_; }
  size_t record_bytes_max() const { return page_bytes_ / 4 * 3; }
  size_t page_count() const { return pages_.size(); }

  // Count an entry's reference to a record. Neither call parks.
  void AddValue(ColdAddress address);
  void RemoveValue(ColdAddress address);

  // Calls visit(index, record) for each address, in their order. Requires that `addresses` ascend
  // by offset, and that the caller keeps references to them. `visit` may park if `reading` allows.
  using Visit = absl::FunctionRef<void(size_t index, const Record& record)>;
  void Read(std::span<const ColdAddress> addresses, Reading reading, Visit visit);

  uint64_t Load(Counter counter) { return LoadBits(&counters_[Index(counter)].word) - kBias; }
  void Add(Counter counter, int64_t change) { AddBits(&counters_[Index(counter)].word, change); }
  // Returns the time since which some executor has waited for the disk without any answer, or
  // Never.
  Instant WaitingSince();

  // ---- for the one PageWriter ----
  uint64_t ReferencedBytes(size_t page) { return LoadBits(&pages_[page]) % kBias; }
  // Returns the part of ReferencedBytes that ColdRefs count. The two are not read at one instant.
  uint64_t RefBytes(size_t page) { return LoadBits(&page_refs_[page]) - kBias; }
  RecordPlace PlaceOf(uint64_t offset);
  // Makes all earlier records of the page invalid.
  void NextGeneration(size_t page);
  // Both park.
  absl::Status Write(uint64_t offset, std::span<const char> bytes);
  absl::Status ReadRaw(uint64_t offset, std::span<char> bytes);

 private:
  friend class ColdRef;
  class Request;

  // No shared word is ever 0, so Executor::CompareAndSwap lets no other fiber run. A page's word
  // has its generation in units of this bias, and its referenced bytes below.
  static constexpr uint64_t kBias = uint64_t{1} << 40;

  struct alignas(64) Line {
    env::SharedWord word{kBias};
    uint64_t requests = 0;  // of waiting_since_: the executor's requests that are under way
  };

  static size_t Index(Counter counter) { return static_cast<size_t>(counter); }
  uint64_t LoadBits(env::SharedWord* word);
  void AddBits(env::SharedWord* word, int64_t change);
  void CountReference(ColdAddress address, Counter sum, int64_t sign);
  absl::Status ReadExtents(std::span<const env::BlockFile::Extent> extents, Reading reading);
  // Reads one record once more, after a failure or a wrong checksum.
  void ReadAgain(ColdAddress address, Reading reading,
                 absl::FunctionRef<void(const Record&)> visit);

  env::Env* const env_;
  const OnUnreadable on_unreadable_;
  const size_t page_bytes_;
  std::unique_ptr<env::BlockFile> file_;
  std::vector<env::SharedWord> pages_;
  std::vector<env::SharedWord> page_refs_;
  std::array<Line, kCounters> counters_;
  std::vector<Line> waiting_since_;  // by executor; in nanoseconds above kBias
};

// Keeps a record readable, whatever happens to its key. The file outlives it.
class ColdRef {
 public:
  // Requires another reference to the record, such as an entry whose lock is held.
  ColdRef(TierFile& file, ColdAddress address) : file_(&file), address_(address) {
    file.CountReference(address, Counter::kRefBytes, 1);
  }
  ColdRef(ColdRef&& other) noexcept
      : file_(std::exchange(other.file_, nullptr)), address_(other.address_) {}
  ColdRef& operator=(ColdRef&& other) noexcept {
    std::swap(file_, other.file_);
    std::swap(address_, other.address_);
    return *this;
  }
  ~ColdRef() {
    if (file_ != nullptr) file_->CountReference(address_, Counter::kRefBytes, -1);
  }

  ColdAddress address() const { return address_; }

 private:
  TierFile* file_;
  ColdAddress address_;
};

}  // namespace norn::tier
