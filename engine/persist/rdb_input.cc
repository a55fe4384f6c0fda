#include "engine/persist/rdb_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/lzf.h"
#include "engine/base/number.h"
#include "engine/persist/crc64.h"
#include "engine/persist/rdb_format.h"

namespace norn::persist {
namespace {

constexpr size_t kNeedBytesMax = 64;
// A string's memory when its length is all that is known of it.
constexpr size_t kTrustedBytes = 64 * 1024;
// The system may refuse a block for a damaged length beyond this.
constexpr uint64_t kPlacedBytesMax = uint64_t{1} << 30;
// Most lengths stand before an element, and storing that costs as much as copying so many bytes.
constexpr size_t kLengthWorkBytes = 64;

}  // namespace

RdbInput::RdbInput(ByteSource& source, std::string name)
    : source_(&source),
      name_(std::move(name)),
      buffer_(std::make_unique_for_overwrite<char[]>(kBufferBytes)),
      data_(buffer_.get()) {}

RdbInput::RdbInput(std::string_view bytes, std::string name)
    : source_(nullptr), name_(std::move(name)), data_(bytes.data()), end_(bytes.size()) {}

// ---- failures ----

void RdbInput::FailAt(uint64_t offset, std::string_view what) {
  if (ok()) status_ = absl::DataLossError(fmt::format("{}: {} at offset {}", name_, what, offset));
}

void RdbInput::Unsupported(uint64_t offset, std::string_view what) {
  if (!ok()) return;
  status_ = absl::UnimplementedError(fmt::format("{}: {} at offset {}", name_, what, offset));
}

// ---- bytes ----

bool RdbInput::Need(size_t count) {
  CHECK(count <= kNeedBytesMax);
  if (!ok()) return false;
  if (end_ - begin_ >= count) return true;
  if (source_ != nullptr) {
    CatchUpChecksum();
    std::memmove(buffer_.get(), data_ + begin_, end_ - begin_);
    buffer_offset_ += begin_;
    end_ -= begin_;
    begin_ = checksummed_ = 0;
  }
  while (end_ < begin_ + count) {
    const absl::StatusOr<size_t> read =
        source_ == nullptr ? 0 : source_->Read({buffer_.get() + end_, kBufferBytes - end_});
    if (!read.ok()) {
      status_ = read.status();
      return false;
    }
    if (*read == 0) {
      FailAt(buffer_offset_ + end_, "unexpected end");
      return false;
    }
    end_ += *read;
  }
  return true;
}

std::string_view RdbInput::Small(size_t count) {
  if (!Need(count)) return {};
  const std::string_view bytes(data_ + begin_, count);
  begin_ += count;
  return bytes;
}

void RdbInput::Append(uint64_t count, std::string* out) {
  while (count > 0 && Need(1)) {
    const size_t piece = static_cast<size_t>(std::min<uint64_t>(count, end_ - begin_));
    if (out->size() + piece > out->capacity()) {
      const size_t trusted = std::max({piece, out->size(), kTrustedBytes});
      Reserve(out->size() + std::min<uint64_t>(count, trusted), out);
    }
    pace_.InParts({data_ + begin_, piece}, [out](std::string_view part) { out->append(part); });
    begin_ += piece;
    count -= piece;
  }
}

// As std::string::reserve, which would copy at once.
void RdbInput::Reserve(size_t bytes, std::string* out) {
  std::string grown;
  grown.reserve(bytes);
  pace_.InParts(*out, [&grown](std::string_view part) { grown.append(part); });
  out->swap(grown);
}

uint64_t RdbInput::Checksum() {
  CatchUpChecksum();
  return checksum_;
}

void RdbInput::CatchUpChecksum() {
  if (checksum_on_) checksum_ = Crc64(checksum_, {data_ + checksummed_, begin_ - checksummed_});
  checksummed_ = begin_;
}

// ---- numbers ----

uint8_t RdbInput::Byte() {
  const std::string_view bytes = Small(1);
  return bytes.empty() ? 0 : static_cast<uint8_t>(bytes[0]);
}

uint64_t RdbInput::LittleEndian(int bytes) {
  uint64_t value = 0;
  int shift = 0;
  for (const char byte : Small(static_cast<size_t>(bytes))) {
    value |= uint64_t{static_cast<uint8_t>(byte)} << shift;
    shift += 8;
  }
  return value;
}

uint64_t RdbInput::BigEndian(int bytes) {
  uint64_t value = 0;
  for (const char byte : Small(static_cast<size_t>(bytes))) {
    value = value << 8 | static_cast<uint8_t>(byte);
  }
  return value;
}

RdbInput::LengthOrEncoding RdbInput::ReadLength() {
  pace_.NoteWork(kLengthWorkBytes);
  const uint64_t at = offset();
  const uint8_t first = Byte();
  switch (first >> 6) {
    case 0:
      return {first};
    case 1:
      return {uint64_t{first & 0x3fu} << 8 | Byte()};
    case 3:
      return {first & 0x3fu, true};
    default:
      break;
  }
  if (first == kRdbLength32) return {BigEndian(4)};
  if (first == kRdbLength64) return {BigEndian(8)};
  FailAt(at, fmt::format("unknown length form 0x{:02x}", first));
  return {};
}

uint64_t RdbInput::Length() {
  const uint64_t at = offset();
  const LengthOrEncoding length = ReadLength();
  if (!length.special) return length.value;
  FailAt(at, "an encoded string where a length must stand");
  return 0;
}

// ---- strings ----

std::string_view RdbInput::ReadString(const Place* place) {
  text_.clear();
  const uint64_t at = offset();
  const LengthOrEncoding length = ReadLength();
  if (!length.special) {
    const bool is_long = length.value > kTrustedBytes && length.value <= end_ - begin_;
    if (is_long && source_ == nullptr && ok()) {  // it need not be copied
      const std::string_view text(data_ + begin_, length.value);
      begin_ += text.size();
      pace_.NoteWork(text.size());
      return text;
    }
    const bool is_placed = length.value > kTrustedBytes && length.value <= kPlacedBytesMax;
    if (place != nullptr && is_placed) return ReadPlaced(length.value, *place);
    Append(length.value, &text_);
  } else if (length.value <= kRdbInt32) {
    ReadSpecial(static_cast<uint8_t>(length.value));
  } else if (length.value == kRdbLzf) {
    return ReadCompressed(place);
  } else {
    FailAt(at, fmt::format("unknown string encoding {}", length.value));
  }
  if (!ok()) text_.clear();
  return text_;
}

void RdbInput::ReadSpecial(uint8_t encoding) {
  const int bytes = 1 << encoding;
  const int unused_bits = 64 - 8 * bytes;
  // Shifted up and down again: the sign of the short form becomes the sign of the long one.
  const int64_t value = static_cast<int64_t>(LittleEndian(bytes) << unused_bits) >> unused_bits;
  char digits[kInt64CharsMax];
  text_.assign(digits, FormatInt64(value, digits));
}

char* RdbInput::Allocate(uint64_t count, Place place) {
  if (!ok()) return nullptr;
  char* const to = place(count);
  if (to == nullptr) Fail(fmt::format("no memory for a string of {} bytes", count));
  return to;
}

std::string_view RdbInput::ReadPlaced(uint64_t count, Place place) {
  // The length is believed once such a part of the string has arrived.
  constexpr uint64_t kArrivedPart = 256;
  Append(count / kArrivedPart, &text_);
  char* const to = Allocate(count, place);
  if (to == nullptr) return {};
  for (size_t done = text_.copy(to, text_.size()); done < count;) {
    if (!Need(1)) return {};
    const size_t piece = std::min<size_t>(count - done, end_ - begin_);
    pace_.Copy({data_ + begin_, piece}, to + done);
    begin_ += piece;
    done += piece;
  }
  return {to, count};
}

std::string_view RdbInput::ReadCompressed(const Place* place) {
  const uint64_t at = offset();
  const uint64_t compressed_bytes = Length();
  const uint64_t bytes = Length();
  compressed_.clear();
  Append(compressed_bytes, &compressed_);
  if (!ok()) return {};
  if (bytes / kLzfExpansionMax > compressed_.size()) {
    FailAt(at, fmt::format("{} compressed bytes cannot make {}", compressed_.size(), bytes));
    return {};
  }
  // A payload's pace may end the decoding for lack of memory, so it learns of all bytes before they are allocated.
  const uint64_t announced_bytes = source_ == nullptr ? bytes : 0;
  const uint64_t piece_bytes = kDecodePieceBytes.value();
  pace_.Announce(announced_bytes);
  for (uint64_t done = 0; done < announced_bytes; done += piece_bytes) {
    pace_.NoteWork(std::min(piece_bytes, announced_bytes - done));
  }
  const bool is_placed = place != nullptr && bytes > kTrustedBytes;
  if (source_ != nullptr && bytes > kBufferBytes) status_ = source_->Expands(bytes);
  if (!is_placed && ok()) text_.resize(bytes);
  char* const to = is_placed ? Allocate(bytes, *place) : text_.data();
  if (ok() && !LzfDecompress(compressed_, {to, bytes})) FailAt(at, "damaged compressed string");
  if (compressed_.size() > kBufferBytes) {
    compressed_.clear();
    compressed_.shrink_to_fit();
  }
  pace_.NoteWork(bytes - announced_bytes);
  return ok() ? std::string_view(to, bytes) : std::string_view();
}

std::vector<std::string> RdbInput::Strings() {
  std::vector<std::string> strings;
  for (uint64_t left = Length(); left > 0 && ok(); --left) strings.emplace_back(String());
  return strings;
}

}  // namespace norn::persist
