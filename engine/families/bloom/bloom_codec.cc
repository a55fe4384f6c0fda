// A filter as bytes, twice as valkey-bloom writes it: in snapshots and DUMP, and in the word of BF.LOAD, of which the log is made.
//
//     snapshot   bitmaps, expansion, error rate, tightening, whether the seed is random; of each bitmap its capacity, of the last one
//                how many items it has, and the image (bloom_bitmap.h)
//     BF.LOAD    version u8 = 1, expansion u32, error rate f64, tightening f64, random seed u8, bitmaps u64; of each bitmap the
//                size of the image u64, the image, items i64, capacity i64; little-endian

#include <cstring>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/families/bloom/bloom_filter.h"

namespace norn {
namespace {

constexpr int kSnapshotVersion = 1;
constexpr uint8_t kLoadVersion = 1;

bool IsRate(double value) { return value > 0 && value < 1; }

bool HasRandomSeed(const BloomFilter& filter) { return filter.settings().seed != kFixedBloomSeed; }

std::unique_ptr<NamedObject> Load(int version, ValueReader& in, const TypeRules&) {
  const auto fail = [&](std::string_view what) {
    if (in.ok()) in.Fail(what);
    return nullptr;
  };
  if (version != kSnapshotVersion) return fail("a version that this build does not read");
  const uint64_t count = in.Unsigned();
  const uint64_t expansion = in.Unsigned();
  const double error_rate = in.Double();
  const double tightening = in.Double();
  const bool is_random = in.Unsigned() != 0;
  if (!IsRate(error_rate) || !IsRate(tightening) || expansion > UINT32_MAX) {
    return fail("settings out of range");
  }
  std::vector<BloomBitmap> bitmaps;
  for (uint64_t i = 0; i < count; ++i) {
    const auto capacity = static_cast<int64_t>(in.Unsigned());
    const int64_t items = i + 1 == count ? static_cast<int64_t>(in.Unsigned()) : capacity;
    std::optional<BloomBitmap> bitmap = BloomBitmap::Read(in.Block(), capacity, items);
    if (!bitmap) return fail("a bitmap");
    bitmaps.push_back(*std::move(bitmap));
  }
  std::unique_ptr<BloomFilter> filter =
      BloomFilter::Of({.error_rate = error_rate,
                       .tightening = tightening,
                       .expansion = static_cast<uint32_t>(expansion)},
                      std::move(bitmaps));
  if (filter == nullptr) return fail("bitmaps of different filters");
  if (!is_random && HasRandomSeed(*filter)) return fail("another seed than the fixed one");
  return filter;
}

template <typename Number>
void Put(Number number, std::string* out) {
  out->append(reinterpret_cast<const char*>(&number), sizeof(number));
}

// Takes numbers and bytes from the front. After the first that is not there ok() is false, and all are 0.
class Unpacker {
 public:
  explicit Unpacker(std::string_view bytes) : bytes_(bytes) {}

  bool ok() const { return ok_; }
  template <typename Number>
  Number Take() {
    Number number = {};
    const std::string_view taken = Bytes(sizeof(number));
    if (ok_) std::memcpy(&number, taken.data(), sizeof(number));
    return number;
  }
  std::string_view Bytes(uint64_t count) {
    ok_ &= count <= bytes_.size();
    if (!ok_) return {};
    const std::string_view taken = bytes_.substr(0, count);
    bytes_.remove_prefix(count);
    return taken;
  }

 private:
  std::string_view bytes_;
  bool ok_ = true;
};

}  // namespace

const NamedType kBloomFilterType = {.name = "bloomfltr", .version = kSnapshotVersion, .load = Load};

void BloomFilter::Save(ValueWriter& out) const {
  out.Unsigned(bitmaps_.size());
  out.Unsigned(settings_.expansion);
  out.Double(settings_.error_rate);
  out.Double(settings_.tightening);
  out.Unsigned(HasRandomSeed(*this) ? 1 : 0);
  for (const BloomBitmap& bitmap : bitmaps_) {
    out.Unsigned(static_cast<uint64_t>(bitmap.capacity()));
    if (&bitmap == &bitmaps_.back()) out.Unsigned(static_cast<uint64_t>(bitmap.items()));
    out.String(bitmap.image());
  }
}

void BloomFilter::MixInto(DatasetDigest& digest) const {
  // Valkey: a module's value is summed up apart, and that sum is added.
  DatasetDigest value;
  const auto mix_integer = [&](int64_t number) { value.Mix(Int64Text(number).view()); };
  const auto mix_double = [&](double number) {
    value.Mix({reinterpret_cast<const char*>(&number), sizeof(number)});
  };
  mix_integer(settings_.expansion);
  mix_double(settings_.error_rate);
  mix_double(settings_.tightening);
  mix_integer(HasRandomSeed(*this) ? 1 : 0);
  for (const BloomBitmap& bitmap : bitmaps_) {
    value.Mix(bitmap.image());
    mix_integer(bitmap.items());
    mix_integer(bitmap.capacity());
  }
  DatasetDigest sum;
  sum.Xor(value.bytes());
  digest.Xor(sum.bytes());
}

void BloomFilter::EmitRebuild(std::string_view key, EmitCommand emit) const {
  // One command: valkey-bloom has none for a part.
  const std::string packed = PackBloomFilter(*this);
  const std::string_view words[] = {"BF.LOAD", key, packed};
  emit(words);
}

std::string PackBloomFilter(const BloomFilter& filter) {
  const BloomSettings& settings = filter.settings();
  std::string packed;
  packed.reserve(64 + filter.UsedBytes());
  Put(kLoadVersion, &packed);
  Put(settings.expansion, &packed);
  Put(settings.error_rate, &packed);
  Put(settings.tightening, &packed);
  Put(static_cast<uint8_t>(HasRandomSeed(filter)), &packed);
  Put(uint64_t{filter.bitmaps().size()}, &packed);
  for (const BloomBitmap& bitmap : filter.bitmaps()) {
    Put(uint64_t{bitmap.image().size()}, &packed);
    packed.append(bitmap.image());
    Put(bitmap.items(), &packed);
    Put(bitmap.capacity(), &packed);
  }
  return packed;
}

std::unique_ptr<BloomFilter> UnpackBloomFilter(std::string_view bytes, uint64_t bytes_max,
                                               ErrorText* error) {
  const auto fail = [&](ErrorText text) {
    *error = text;
    return nullptr;
  };
  Unpacker in(bytes);
  const auto version = in.Take<uint8_t>();
  if (!in.ok()) return fail(kBloomNotDecoded);
  if (version != kLoadVersion) return fail(kBloomBadVersion);
  BloomSettings settings;
  settings.expansion = in.Take<uint32_t>();
  settings.error_rate = in.Take<double>();
  settings.tightening = in.Take<double>();
  const auto is_random = in.Take<uint8_t>();
  const auto count = in.Take<uint64_t>();
  std::vector<BloomBitmap> bitmaps;
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const std::string_view image = in.Bytes(in.Take<uint64_t>());
    const auto items = in.Take<int64_t>();
    const auto capacity = in.Take<int64_t>();
    std::optional<BloomBitmap> bitmap =
        BloomBitmap::Read(ZeroedBlock::CopyOf(image), capacity, items);
    if (!bitmap) return fail(kBloomNotDecoded);
    bitmaps.push_back(*std::move(bitmap));
  }
  if (!in.ok() || is_random > 1) return fail(kBloomNotDecoded);
  // Valkey: a tightening ratio out of range is called an error rate.
  if (!IsRate(settings.error_rate) || !IsRate(settings.tightening)) {
    return fail(kBloomErrorRateRange);
  }
  std::unique_ptr<BloomFilter> filter = BloomFilter::Of(settings, std::move(bitmaps));
  if (filter == nullptr) return fail(kBloomNotDecoded);
  if (filter->ReportedBytes() > bytes_max) return fail(kBloomTooLarge);
  return filter;
}

}  // namespace norn
