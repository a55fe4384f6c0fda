#include "net/services/prometheus/xor_chunks.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/varint_codec.h"
#include "net/services/prometheus/prometheus_messages.h"

namespace norn::net {
namespace {

constexpr std::array<uint32_t, 256> kCastagnoliTable = [] {
  std::array<uint32_t, 256> table = {};
  for (uint32_t byte = 0; byte < table.size(); ++byte) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ ((crc & 1) != 0 ? 0x82f63b78 : 0);
    table[byte] = crc;
  }
  return table;
}();

// Writes the highest bit first.
class XorChunkWriter {
 public:
  // Writes the lowest `count` bits; 1 to 64.
  void Bits(uint64_t bits, int count) {
    if (count > 32) {
      Bits(bits >> 32, count - 32);
      count = 32;
    }
    pending_ = pending_ << count | (bits & ((uint64_t{1} << count) - 1));
    for (pending_count_ += count; pending_count_ >= 8; pending_count_ -= 8) {
      bytes_ += static_cast<char>(pending_ >> (pending_count_ - 8));
    }
  }

  void Varint(uint64_t number) {
    for (; number >= 0x80; number >>= 7) Bits(number | 0x80, 8);
    Bits(number, 8);
  }

  // Writes by how much an interval differs from the one before.
  void IntervalChange(int64_t change_ms) {
    if (change_ms == 0) return Bits(0, 1);
    int ones = 1;
    for (const int width : {14, 17, 20}) {
      const int64_t half = int64_t{1} << (width - 1);
      if (change_ms > -half && change_ms <= half) {
        Bits(~uint64_t{1}, ones + 1);
        return Bits(static_cast<uint64_t>(change_ms), width);
      }
      ++ones;
    }
    Bits(0b1111, 4);
    Bits(static_cast<uint64_t>(change_ms), 64);
  }

  // Writes the bits in which a value differs from the one before.
  void ValueChange(uint64_t changed) {
    if (changed == 0) return Bits(0, 1);
    const int leading = std::min(std::countl_zero(changed), 31);
    const int trailing = std::countr_zero(changed);
    const bool fits_window = leading >= leading_ && trailing >= trailing_;
    Bits(fits_window ? 0b10 : 0b11, 2);
    if (!fits_window) {
      leading_ = leading;
      trailing_ = trailing;
      Bits(static_cast<uint64_t>(leading), 5);
      Bits(static_cast<uint64_t>(64 - leading - trailing), 6);  // 64 becomes 0
    }
    Bits(changed >> trailing_, 64 - leading_ - trailing_);
  }

  std::string Take() {
    if (pending_count_ > 0) Bits(0, 8 - pending_count_);
    return std::move(bytes_);
  }

 private:
  std::string bytes_;
  uint64_t pending_ = 0;
  int pending_count_ = 0;
  // The zeros around the last window; at first none fits.
  int leading_ = 64;
  int trailing_ = 64;
};

}  // namespace

std::string EncodeXorChunk(std::span<const timeseries::Sample> samples) {
  CHECK(!samples.empty());
  CHECK(samples.size() <= kXorChunkSamplesMax);
  XorChunkWriter out;
  out.Bits(samples.size(), 16);
  out.Varint(static_cast<uint64_t>(samples[0].time_ms) << 1);  // signed, in zigzag form
  out.Bits(std::bit_cast<uint64_t>(samples[0].value), 64);
  int64_t last_interval_ms = 0;
  for (size_t i = 1; i < samples.size(); ++i) {
    const int64_t interval_ms = samples[i].time_ms - samples[i - 1].time_ms;
    if (i == 1) {
      out.Varint(static_cast<uint64_t>(interval_ms));
    } else {
      out.IntervalChange(interval_ms - last_interval_ms);
    }
    last_interval_ms = interval_ms;
    out.ValueChange(std::bit_cast<uint64_t>(samples[i].value) ^
                    std::bit_cast<uint64_t>(samples[i - 1].value));
  }
  return out.Take();
}

void AppendXorChunk(std::span<const timeseries::Sample> samples, std::string* series) {
  constexpr uint64_t kXorEncoding = 1;
  const std::string data = EncodeXorChunk(samples);
  VarintEncoder fields;
  uint64_t field = 0;
  for (const uint64_t number : {static_cast<uint64_t>(samples.front().time_ms),
                                static_cast<uint64_t>(samples.back().time_ms), kXorEncoding}) {
    fields.Uint(++field << 3);
    fields.Uint(number);
  }
  const std::string head = fields.Take() + ProtoFieldHead(4, data.size());
  series->append(ProtoFieldHead(2, head.size() + data.size())).append(head).append(data);
}

// The index comes before the series, which Protocol Buffers allow.
std::string FrameHeadOf(std::string_view series, uint64_t query_index) {
  VarintEncoder index, length;
  index.Uint(2 << 3);
  index.Uint(query_index);
  const std::string fields = index.Take() + ProtoFieldHead(1, series.size());
  length.Uint(fields.size() + series.size());
  std::string head = length.Take();
  const uint32_t crc = Crc32c(Crc32c(0, fields), series);
  for (int shift = 24; shift >= 0; shift -= 8) head += static_cast<char>(crc >> shift);
  return head + fields;
}

uint32_t Crc32c(uint32_t crc, std::string_view bytes) {
  crc = ~crc;
  for (const char c : bytes)
    crc = crc >> 8 ^ kCastagnoliTable[(crc ^ static_cast<uint8_t>(c)) & 0xff];
  return ~crc;
}

}  // namespace norn::net
