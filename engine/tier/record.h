#pragma once
// A record: one cold value in the file, with its key.
//
//     0          4             7      8           12
//     | checksum | value bytes | form | key bytes | key | value | zeros up to a multiple of 8
//
// A form is never 0, so eight zero bytes mark the padding at the end of a write. The file does not
// outlive its process, so the layout has no version and uses the machine's byte order.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/check.h"

namespace norn::tier {

inline constexpr size_t kRecordAlignment = 8;
inline constexpr size_t kPageBytesMax = size_t{2} << 20;
inline constexpr uint64_t kFileBytesMin = uint64_t{1} << 20;
inline constexpr uint64_t kFileBytesMax = uint64_t{8} << 40;
// Even the smallest file takes a record of this length.
inline constexpr size_t kRecordBytesInEveryFile = size_t{12} * 1024;

// The place of a record, in the one word that a cold entry has for it.
class ColdAddress {
 public:
  static constexpr uint8_t kTagMax = 63;

  ColdAddress() = default;
  explicit ColdAddress(uint64_t word) : word_(word) {}
  static ColdAddress Of(uint64_t offset, size_t size_bytes) {
    CHECK(offset < kFileBytesMax && offset % kRecordAlignment == 0);
    CHECK(size_bytes < kPageBytesMax && size_bytes % kRecordAlignment == 0);
    return ColdAddress(offset / kRecordAlignment << 24 | size_bytes / kRecordAlignment << 6);
  }

  uint64_t word() const { return word_; }
  uint64_t offset() const { return (word_ >> 24) * kRecordAlignment; }
  size_t size_bytes() const { return (word_ >> 6 & 0x3ffff) * kRecordAlignment; }
  uint64_t end() const { return offset() + size_bytes(); }
  // Six bits for the owner of the address.
  uint8_t tag() const { return word_ & kTagMax; }
  ColdAddress WithTag(uint8_t tag) const {
    CHECK(tag <= kTagMax);
    return ColdAddress((word_ & ~uint64_t{kTagMax}) | tag);
  }

 private:
  uint64_t word_ = 0;
};

enum class RecordForm : uint8_t {
  kBytes = 1,    // a string or a packed value
  kPayload = 2,  // an encoded object
};

// The parts of a record. The views point into the bytes that were parsed.
struct Record {
  RecordForm form = RecordForm::kBytes;
  std::string_view key;
  std::string_view value;
  std::string_view whole;
};

size_t RecordBytes(size_t key_bytes, size_t value_bytes);
// Appends a record without its checksum. Requires RecordBytes() < kPageBytesMax.
void AppendRecord(RecordForm form, std::string_view key, std::string_view value, std::string* out);
// Returns the record at the start of `bytes`, or nullopt if its lengths do not fit. Ignores the
// checksum.
std::optional<Record> ParseRecord(std::string_view bytes);
// Tells whether `bytes` starts with padding instead of a record.
bool StartsWithPadding(std::string_view bytes);

// Where and when a record is written. The checksum covers both, so an older record that a lost
// write has left at the same offset does not pass.
struct RecordPlace {
  uint64_t offset = 0;
  uint32_t generation = 0;  // of its page
};
void SealRecord(std::span<char> record, RecordPlace place);
// As ParseRecord, but also returns nullopt for a wrong checksum.
std::optional<Record> CheckRecord(std::string_view bytes, RecordPlace place);

}  // namespace norn::tier
