#include "engine/base/lzf.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace norn {
namespace {

constexpr int kTableBits = 13;
constexpr size_t kTableSize = size_t{1} << kTableBits;
constexpr size_t kLiteralsMax = 32;
constexpr size_t kDistanceMax = 8192;
constexpr size_t kCopyMin = 3;
constexpr size_t kCopyMax = 264;
constexpr size_t kShortCopyMax = 8;

// Of three bytes; multiplicative (Knuth).
uint32_t HashThree(const char* at) {
  const uint32_t three = static_cast<uint32_t>(static_cast<uint8_t>(at[0])) |
                         static_cast<uint32_t>(static_cast<uint8_t>(at[1])) << 8 |
                         static_cast<uint32_t>(static_cast<uint8_t>(at[2])) << 16;
  return (three * 2654435761u) >> (32 - kTableBits);
}

// Writes tokens into a block of fixed size; remembers when it did not fit.
class TokenWriter {
 public:
  explicit TokenWriter(std::span<char> out) : out_(out) {}

  void Literals(std::string_view bytes) {
    while (!bytes.empty() && fits_) {
      const std::string_view run = bytes.substr(0, kLiteralsMax);
      if (!Room(1 + run.size())) return;
      out_[size_++] = static_cast<char>(run.size() - 1);
      std::memcpy(out_.data() + size_, run.data(), run.size());
      size_ += run.size();
      bytes.remove_prefix(run.size());
    }
  }

  void Copy(size_t distance, size_t length) {
    const size_t offset = distance - 1;
    const bool is_short = length <= kShortCopyMax;
    if (!Room(is_short ? 2 : 3)) return;
    const size_t marker = is_short ? length - 2 : 7;
    out_[size_++] = static_cast<char>(marker << 5 | offset >> 8);
    if (!is_short) out_[size_++] = static_cast<char>(length - 9);
    out_[size_++] = static_cast<char>(offset & 0xff);
  }

  bool fits() const { return fits_; }
  size_t size() const { return size_; }

 private:
  bool Room(size_t bytes) {
    fits_ = fits_ && out_.size() - size_ >= bytes;
    return fits_;
  }

  std::span<char> out_;
  size_t size_ = 0;
  bool fits_ = true;
};

uint64_t WordAt(const char* at) {
  static_assert(std::endian::native == std::endian::little);
  uint64_t word = 0;
  std::memcpy(&word, at, sizeof(word));
  return word;
}

size_t MatchLength(std::string_view input, size_t at, size_t earlier) {
  const size_t bound = std::min(kCopyMax, input.size() - at);
  size_t length = 0;
  for (; length + sizeof(uint64_t) <= bound; length += sizeof(uint64_t)) {
    const uint64_t differing = WordAt(&input[at + length]) ^ WordAt(&input[earlier + length]);
    if (differing != 0) return length + static_cast<size_t>(std::countr_zero(differing)) / 8;
  }
  while (length < bound && input[at + length] == input[earlier + length]) ++length;
  return length;
}

// Decodes the tokens of a block into a buffer of its exact size.
class TokenReader {
 public:
  TokenReader(std::string_view in, std::span<char> out)
      : in_(in.data()),
        in_end_(in.data() + in.size()),
        out_begin_(out.data()),
        out_(out.data()),
        out_end_(out.data() + out.size()) {}

  // Returns false if the block is damaged.
  bool ReadAll() {
    while (InputLeft() > kLiteralsMax && OutputLeft() >= kCopyMax + kStride) {
      if (!ReadToken</*kIsRoomy=*/true>()) return false;
    }
    while (InputLeft() > 0) {
      if (!ReadToken</*kIsRoomy=*/false>()) return false;
    }
    return OutputLeft() == 0;
  }

 private:
  // Bytes that are moved at once.
  static constexpr size_t kStride = 8;

  size_t InputLeft() const { return static_cast<size_t>(in_end_ - in_); }
  size_t OutputLeft() const { return static_cast<size_t>(out_end_ - out_); }
  size_t TakeByte() { return static_cast<uint8_t>(*in_++); }

  // kIsRoomy: the longest token fits into both buffers. It may then write too much, which the next token overwrites.
  template <bool kIsRoomy>
  bool ReadToken() {
    const size_t token = TakeByte();
    if (token < kLiteralsMax) {
      const size_t count = token + 1;
      if (!kIsRoomy && (InputLeft() < count || OutputLeft() < count)) return false;
      std::memcpy(out_, in_, kIsRoomy ? kLiteralsMax : count);
      in_ += count;
      out_ += count;
      return true;
    }
    const bool is_long = token >> 5 == 7;
    if (!kIsRoomy && InputLeft() < (is_long ? 2 : 1)) return false;
    const size_t length = (token >> 5) + 2 + (is_long ? TakeByte() : 0);
    const size_t distance = ((token & 31) << 8 | TakeByte()) + 1;
    if (distance > static_cast<size_t>(out_ - out_begin_)) return false;
    if (!kIsRoomy && OutputLeft() < length) return false;
    char* const to = std::exchange(out_, out_ + length);
    const char* const from = to - distance;
    if (kIsRoomy && distance >= kStride) {
      for (size_t i = 0; i < length; i += kStride) std::memcpy(to + i, from + i, kStride);
    } else {
      // Byte by byte: a copy may overlap itself, which is how runs are written.
      for (size_t i = 0; i < length; ++i) to[i] = from[i];
    }
    return true;
  }

  const char* in_;
  const char* const in_end_;
  char* const out_begin_;
  char* out_;
  char* const out_end_;
};

}  // namespace

std::string_view LzfCompressor::Compress(std::string_view input, size_t bytes_max) {
  if (input.size() < kCopyMin || input.size() >= kInputBytesMax) return {};
  if (last_seen_ == nullptr || UINT32_MAX - base_ < input.size()) {
    last_seen_ = std::make_unique<uint32_t[]>(kTableSize);
    base_ = 1;
  }
  if (out_.size() < bytes_max) out_.resize(bytes_max);
  TokenWriter tokens({out_.data(), bytes_max});
  size_t at = 0, literals_begin = 0;
  while (at + kCopyMin <= input.size() && tokens.fits()) {
    uint32_t& seen = last_seen_[HashThree(input.data() + at)];
    const bool known = seen >= base_;
    const size_t earlier = known ? seen - base_ : 0;
    seen = base_ + static_cast<uint32_t>(at);
    const bool near = known && at - earlier <= kDistanceMax;
    const size_t length = near ? MatchLength(input, at, earlier) : 0;
    if (length < kCopyMin) {
      ++at;
      continue;
    }
    tokens.Literals(input.substr(literals_begin, at - literals_begin));
    tokens.Copy(at - earlier, length);
    at += length;
    literals_begin = at;
  }
  tokens.Literals(input.substr(literals_begin));
  base_ += static_cast<uint32_t>(input.size());
  return tokens.fits() ? std::string_view(out_.data(), tokens.size()) : std::string_view();
}

bool LzfDecompress(std::string_view compressed, std::span<char> out) {
  return TokenReader(compressed, out).ReadAll();
}

}  // namespace norn
