#include "engine/families/timeseries/frame.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <numeric>
#include <optional>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/base/varint.h"

namespace norn::timeseries {
namespace {

constexpr size_t kFrameHeaderBytes = 11;
constexpr uint8_t kDeltaColumn = 0x80;
constexpr uint8_t kNoDecimals = 0xff;
// A wider residual could straddle nine bytes, and is stored in 64 bits.
constexpr unsigned kPackedWidthMax = 56;
constexpr double kPowersOfTen[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10};
constexpr size_t kProbes = 12;

uint64_t LoadWord(const char* at) {
  uint64_t word;
  std::memcpy(&word, at, sizeof(word));
  return word;
}

void StoreWord(char* at, uint64_t word) { std::memcpy(at, &word, sizeof(word)); }

char* PutSigned(char* out, uint64_t number) { return PutVarint(ZigZag(number), out); }
uint64_t TakeSigned(const char*& in) { return UnZigZag(TakeVarint(in)); }

// ---- columns; their arithmetic is modulo 2^64 ----

struct SignedExtent {
  int64_t min = INT64_MAX;
  int64_t max = INT64_MIN;

  void Add(uint64_t number) {
    min = std::min(min, static_cast<int64_t>(number));
    max = std::max(max, static_cast<int64_t>(number));
  }
  uint64_t base() const { return static_cast<uint64_t>(min); }
  uint64_t span() const { return static_cast<uint64_t>(max) - base(); }
};

// Divides the residuals by their greatest common divisor, and returns it. Requires one that is not 0.
uint64_t FactorOut(std::span<uint64_t> residuals) {
  uint64_t step = 0;
  for (const uint64_t residual : residuals) {
    if (residual != 0 && residual != step) step = std::gcd(step, residual);
    if (step == 1) return 1;
  }
  for (uint64_t& residual : residuals) {
    if (residual != 0) residual /= step;
  }
  return step;
}

char* PutResiduals(char* out, std::span<const uint64_t> residuals, unsigned width) {
  if (width == 64) {
    std::memcpy(out, residuals.data(), residuals.size_bytes());
    return out + residuals.size_bytes();
  }
  uint64_t pending = 0;
  unsigned bits = 0;
  for (const uint64_t residual : residuals) {
    pending |= residual << bits;
    bits += width;
    if (bits < 64) continue;
    StoreWord(out, pending);
    out += sizeof(pending);
    bits -= 64;
    pending = residual >> (width - bits);
  }
  StoreWord(out, pending);
  return out + (bits + 7) / 8;
}

char* PutPlainColumn(char* out, std::span<const uint64_t> numbers) {
  *out++ = 64;
  return PutResiduals(PutSigned(PutSigned(out, 0), 1), numbers, 64);
}

// Overwrites `numbers`.
char* PutColumn(char* out, std::span<uint64_t> numbers) {
  SignedExtent direct, deltas;
  direct.Add(numbers[0]);
  for (size_t i = 1; i < numbers.size(); ++i) {
    direct.Add(numbers[i]);
    deltas.Add(numbers[i] - numbers[i - 1]);
  }
  const bool delta = numbers.size() > 1 && deltas.span() < direct.span();
  const SignedExtent& extent = delta ? deltas : direct;
  char* const kind = out++;
  *kind = static_cast<char>(delta ? kDeltaColumn : 0);
  if (delta) out = PutSigned(out, numbers[0]);
  const uint64_t base = extent.base();
  out = PutSigned(out, base);
  if (extent.span() == 0) return out;

  const std::span<uint64_t> residuals = numbers.first(numbers.size() - (delta ? 1 : 0));
  for (size_t i = 0; i < residuals.size(); ++i) {
    residuals[i] = (delta ? numbers[i + 1] - numbers[i] : numbers[i]) - base;
  }
  const uint64_t step = FactorOut(residuals);
  auto width = static_cast<unsigned>(std::bit_width(extent.span() / step));
  if (width > kPackedWidthMax) width = 64;
  *kind = static_cast<char>(static_cast<uint8_t>(*kind) | width);
  return PutResiduals(PutSigned(out, step), residuals, width);
}

// Calls put(sample, number) for each sample, and returns the end of the column.
template <typename Put>
const char* TakeColumn(const char* in, std::span<Sample> samples, Put put) {
  const auto kind = static_cast<uint8_t>(*in++);
  const unsigned width = kind & (kDeltaColumn - 1u);
  const bool delta = (kind & kDeltaColumn) != 0;
  uint64_t number = 0;
  if (delta) {
    number = TakeSigned(in);
    put(samples[0], number);
    samples = samples.subspan(1);
  }
  const uint64_t base = TakeSigned(in);
  if (width == 0) {
    for (Sample& sample : samples) put(sample, delta ? number += base : base);
    return in;
  }
  const uint64_t step = TakeSigned(in);
  const uint64_t mask = UINT64_MAX >> (64 - width);
  size_t bit = 0;
  const auto next = [&] {
    const uint64_t residual = LoadWord(in + bit / 8) >> bit % 8 & mask;
    bit += width;
    return base + residual * step;
  };
  if (delta) {
    for (Sample& sample : samples) put(sample, number += next());
  } else {
    for (Sample& sample : samples) put(sample, next());
  }
  return in + (bit + 7) / 8;
}

// ---- values ----

// Returns value * power as the nearest integer; nullopt if that is too large, or NaN.
std::optional<int64_t> MantissaOf(double value, double power) {
  constexpr double kDropsFraction = 0x1.8p52;
  const double scaled = value * power;
  if (!(std::abs(scaled) < 0x1p51)) return std::nullopt;
  return static_cast<int64_t>(scaled + kDropsFraction - kDropsFraction);
}

uint64_t CorrectionOf(double value, int64_t mantissa, double power) {
  return std::bit_cast<uint64_t>(value) -
         std::bit_cast<uint64_t>(static_cast<double>(mantissa) / power);
}

// Returns whether the value has so many decimals, apart from a rounding error.
bool HasDecimals(double value, size_t decimals) {
  constexpr uint64_t kUlpsMax = 8;
  const std::optional<int64_t> mantissa = MantissaOf(value, kPowersOfTen[decimals]);
  if (!mantissa) return false;
  const uint64_t correction = CorrectionOf(value, *mantissa, kPowersOfTen[decimals]);
  // Any value is within a few ulps of a long mantissa.
  const bool is_short = std::abs(*mantissa) < int64_t{1} << 40;
  return correction == 0 || (is_short && correction + kUlpsMax <= 2 * kUlpsMax);
}

// Returns the decimals that most of a few probes fit.
std::optional<size_t> ChooseDecimals(std::span<const Sample> samples) {
  const size_t probes = std::min(kProbes, samples.size());
  size_t chosen = 0, fitting = 0;
  for (size_t probe = 0; probe < probes; ++probe) {
    const double value = samples[probe * samples.size() / probes].value;
    size_t decimals = chosen;
    while (decimals < std::size(kPowersOfTen) && !HasDecimals(value, decimals)) ++decimals;
    if (decimals == std::size(kPowersOfTen)) continue;
    chosen = decimals;
    ++fitting;
  }
  return 2 * fitting > probes ? std::optional(chosen) : std::nullopt;
}

char* PutDecimalValues(char* out, std::span<const Sample> samples, size_t decimals,
                       std::span<uint64_t> numbers) {
  const double power = kPowersOfTen[decimals];
  uint8_t corrected[kFrameSamplesMax];
  uint64_t corrections[kFrameSamplesMax];
  size_t count = 0;
  int64_t mantissa = 0;
  for (size_t i = 0; i < samples.size(); ++i) {
    mantissa = MantissaOf(samples[i].value, power).value_or(mantissa);
    numbers[i] = static_cast<uint64_t>(mantissa);
    const uint64_t correction = CorrectionOf(samples[i].value, mantissa, power);
    if (correction == 0 || NORN_PLANTED("series-rounded")) continue;
    corrected[count] = static_cast<uint8_t>(i);
    corrections[count++] = correction;
  }
  *out++ = static_cast<char>(decimals);
  out = PutColumn(out, numbers);
  *out++ = static_cast<char>(count);
  for (size_t i = 0; i < count; ++i) {
    *out++ = static_cast<char>(corrected[i]);
    out = PutSigned(out, corrections[i]);
  }
  return out;
}

char* PutValues(char* out, std::span<const Sample> samples, bool compress,
                std::span<uint64_t> numbers) {
  if (const auto decimals = compress ? ChooseDecimals(samples) : std::nullopt) {
    char* const end = PutDecimalValues(out, samples, *decimals, numbers);
    if (static_cast<size_t>(end - out) <= numbers.size_bytes()) return end;
  }
  *out++ = static_cast<char>(kNoDecimals);
  for (size_t i = 0; i < samples.size(); ++i) {
    numbers[i] = std::bit_cast<uint64_t>(samples[i].value);
  }
  return compress ? PutColumn(out, numbers) : PutPlainColumn(out, numbers);
}

void TakeValues(const char* in, std::span<Sample> samples) {
  const auto decimals = static_cast<uint8_t>(*in++);
  if (decimals == kNoDecimals) {
    TakeColumn(in, samples,
               [](Sample& sample, uint64_t bits) { sample.value = std::bit_cast<double>(bits); });
    return;
  }
  in = TakeColumn(in, samples, [power = kPowersOfTen[decimals]](Sample& sample, uint64_t mantissa) {
    sample.value = static_cast<double>(static_cast<int64_t>(mantissa)) / power;
  });
  for (auto left = static_cast<uint8_t>(*in++); left > 0; --left) {
    double& value = samples[static_cast<uint8_t>(*in++)].value;
    value = std::bit_cast<double>(std::bit_cast<uint64_t>(value) + TakeSigned(in));
  }
}

}  // namespace

FrameHeader HeaderOfFrame(const char* frame) {
  uint16_t bytes;
  std::memcpy(&bytes, frame + 8, sizeof(bytes));
  return {static_cast<int64_t>(LoadWord(frame)), bytes, static_cast<uint8_t>(frame[10])};
}

size_t EncodeFrame(std::span<const Sample> samples, bool compress, char* out) {
  CHECK(!samples.empty() && samples.size() <= kFrameSamplesMax);
  uint64_t room[kFrameSamplesMax];
  const std::span<uint64_t> numbers(room, samples.size());
  const auto first = static_cast<uint64_t>(samples[0].time_ms);
  const uint64_t steps = std::max<uint64_t>(samples.size() - 1, 1);
  const uint64_t interval =
      (static_cast<uint64_t>(samples.back().time_ms) - first + steps / 2) / steps;
  for (size_t i = 0; i < samples.size(); ++i) {
    numbers[i] = static_cast<uint64_t>(samples[i].time_ms) - first - i * interval;
  }
  char* end = PutSigned(out + kFrameHeaderBytes, interval);
  end = compress ? PutColumn(end, numbers) : PutPlainColumn(end, numbers);
  end = PutValues(end, samples, compress, numbers);

  const auto bytes = static_cast<uint16_t>(end - out);
  StoreWord(out, first);
  std::memcpy(out + 8, &bytes, sizeof(bytes));
  out[10] = static_cast<char>(samples.size());
  return bytes;
}

std::span<Sample> DecodeFrame(const char* frame, Sample* out) {
  const FrameHeader header = HeaderOfFrame(frame);
  const std::span<Sample> samples(out, header.count);
  const char* in = frame + kFrameHeaderBytes;
  const uint64_t interval = TakeSigned(in);
  auto expected = static_cast<uint64_t>(header.first_ms);
  in = TakeColumn(in, samples, [expected, interval](Sample& sample, uint64_t jitter) mutable {
    sample.time_ms = static_cast<int64_t>(expected + jitter);
    expected += interval;
  });
  TakeValues(in, samples);
  return samples;
}

}  // namespace norn::timeseries
