#include "engine/families/countmin/count_min_sketch.h"

#include <algorithm>
#include <optional>

#include "engine/base/number.h"
#include "engine/structs/murmur_hash.h"

namespace norn {
namespace {

// nullopt: there is no such number.
std::optional<size_t> BytesOf(CountMinSketch::Shape shape) {
  uint64_t counters = 0, bytes = 0;
  if (__builtin_mul_overflow(shape.width, shape.depth, &counters)) return std::nullopt;
  if (__builtin_mul_overflow(counters, sizeof(uint32_t), &bytes)) return std::nullopt;
  return bytes;
}

// The sum of `value(part)` times its weight. nullopt: it is negative, or more than a signed number holds on the way.
template <typename Value>
std::optional<uint64_t> WeightedSum(std::span<const CountMinSketch::Weighted> parts,
                                    const Value& value) {
  int64_t sum = 0;
  for (const CountMinSketch::Weighted& part : parts) {
    int64_t product = 0;
    if (__builtin_mul_overflow(value(*part.sketch), part.weight, &product)) return std::nullopt;
    if (__builtin_add_overflow(sum, product, &sum)) return std::nullopt;
  }
  return sum < 0 ? std::nullopt : std::optional<uint64_t>(static_cast<uint64_t>(sum));
}

}  // namespace

const NamedType kCountMinType = {.name = "CMSk-TYPE", .version = 0, .load = CountMinSketch::Load};

std::unique_ptr<CountMinSketch> CountMinSketch::Make(Shape shape) {
  const std::optional<size_t> bytes = BytesOf(shape);
  if (!bytes) return nullptr;
  std::optional<ZeroedBlock> counters = ZeroedBlock::Make(*bytes);
  if (!counters) return nullptr;
  return std::unique_ptr<CountMinSketch>(new CountMinSketch(shape, *std::move(counters), 0));
}

size_t CountMinSketch::PlaceOf(std::string_view item, uint64_t row) const {
  return MurmurHash32(item, static_cast<uint32_t>(row)) % shape_.width + row * shape_.width;
}

uint32_t CountMinSketch::Add(std::string_view item, uint64_t times) {
  uint32_t lowest = kMax;
  for (uint64_t row = 0; row < shape_.depth; ++row) {
    uint32_t& counter = counters()[PlaceOf(item, row)];
    counter = times > kMax - counter ? kMax : static_cast<uint32_t>(counter + times);
    lowest = std::min(lowest, counter);
  }
  total_ += times;
  return lowest;
}

uint32_t CountMinSketch::CountOf(std::string_view item) const {
  uint32_t lowest = kMax;
  for (uint64_t row = 0; row < shape_.depth; ++row) {
    lowest = std::min(lowest, counters()[PlaceOf(item, row)]);
  }
  return lowest;
}

bool CountMinSketch::BecomeSumOf(std::span<const Weighted> parts) {
  const auto count_at = [&](size_t at) {
    return WeightedSum(parts, [at](const CountMinSketch& part) { return part.counters()[at]; });
  };
  const std::optional<uint64_t> total =
      WeightedSum(parts, [](const CountMinSketch& part) { return part.total_; });
  if (!total) return false;
  // Twice, so that nothing has changed where one does not fit.
  for (size_t at = 0; at < counters().size(); ++at) {
    if (count_at(at).value_or(UINT64_MAX) > kMax) return false;
  }
  for (size_t at = 0; at < counters().size(); ++at) {
    counters()[at] = static_cast<uint32_t>(*count_at(at));
  }
  total_ = *total;
  return true;
}

const NamedType& CountMinSketch::type() const { return kCountMinType; }

void CountMinSketch::Save(ValueWriter& out) const {
  out.Unsigned(shape_.width);
  out.Unsigned(shape_.depth);
  out.Unsigned(total_);
  out.String(counters_.bytes());
}

std::unique_ptr<NamedObject> CountMinSketch::Load(int version, ValueReader& in, const TypeRules&) {
  Shape shape;
  shape.width = in.Unsigned();
  shape.depth = in.Unsigned();
  const uint64_t total = in.Unsigned();
  std::optional<ZeroedBlock> counters = in.Block();
  if (!in.ok()) return nullptr;
  if (version != 0 || !counters || counters->size() == 0 || BytesOf(shape) != counters->size()) {
    return in.Fail("so many counters"), nullptr;
  }
  return std::unique_ptr<CountMinSketch>(new CountMinSketch(shape, *std::move(counters), total));
}

void CountMinSketch::MixInto(DatasetDigest& digest) const {
  digest.Mix(Int64Text(static_cast<int64_t>(shape_.width)).view());
  digest.Mix(Int64Text(static_cast<int64_t>(total_)).view());
  digest.Mix(counters_.bytes());
}

void CountMinSketch::EmitRebuild(std::string_view key, EmitCommand emit) const {
  EmitRestore(*this, key, emit);
}

}  // namespace norn
