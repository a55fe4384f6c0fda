// Any bytes as the fields of a series in a snapshot, as a Gorilla chunk, as the samples of a frame, and as the args of a query.
// A series that loads can be queried and compacted.

#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/varint_codec.h"
#include "engine/base/words.h"
#include "engine/families/timeseries/compaction.h"
#include "engine/families/timeseries/frame.h"
#include "engine/families/timeseries/gorilla.h"
#include "engine/families/timeseries/series_args.h"

namespace norn::timeseries {
namespace {

// Reads fields without marks of their kind, so that mutations reach the loader.
class FuzzedFields final : public ValueReader {
 public:
  explicit FuzzedFields(std::string_view bytes) : in_(bytes) {}

  bool ok() const override { return in_.ok(); }
  void Fail(std::string_view) override { in_.Fail(); }
  uint64_t Unsigned() override { return in_.Uint(); }
  int64_t Signed() override { return static_cast<int64_t>(in_.Uint()); }
  float Float() override { return 0; }
  double Double() override { return in_.Double(); }
  std::string_view String() override { return in_.Text(); }

 private:
  VarintDecoder in_;
};

void FuzzSnapshot(std::string_view bytes) {
  FuzzedFields in(bytes);
  const auto version = static_cast<int>(in.Unsigned() % 11);
  const std::unique_ptr<NamedObject> object = kSeriesType.load(version, in, {});
  if (object == nullptr) return;
  auto& series = static_cast<Series&>(*object);
  series.samples().CheckInvariants();
  if (series.samples().empty()) return;
  const SourceChange change{*series.last_ms() / 2, *series.last_ms() / 2, series.last_ms()};
  series.Write({change.from_ms, 1}, DuplicatePolicy::kLast);
  Series destination({});
  for (const CompactionRule& rule : series.links().rules) {
    OpenBucketOf(series, rule);
    Compact(series, rule, change, destination).ApplyTo(destination);
  }
  destination.samples().CheckInvariants();
}

void FuzzCodecs(std::string_view bytes) {
  const GorillaHeader header{.count = UINT64_MAX, .bits = bytes.size() * 8};
  std::vector<Sample> samples;
  CHECK(!DecodeGorilla(header, bytes, [&](Sample sample) { samples.push_back(sample); }));
  samples.resize(std::min(samples.size(), kFrameSamplesMax));
  std::vector<char> frame(kFrameScratchBytes);
  EncodeFrame(samples, true, frame.data());
  Sample room[kFrameSamplesMax];
  CHECK(BytesOfSamples(DecodeFrame(frame.data(), room)) == BytesOfSamples(samples));
}

void FuzzQuery(std::string_view line) {
  std::vector<std::string> words;
  if (!SplitWords(line, &words)) return;
  const std::vector<std::string_view> args(words.begin(), words.end());
  ParseWriteOptions(args).IgnoreError();
  const absl::StatusOr<SeriesQuery> query = ParseLabelQuery("ts.mrevrange", args);
  if (!query.ok()) return;
  SampleStore store;
  for (const int64_t time_ms : {int64_t{0}, int64_t{7}, kTimeMaxMs}) store.Append({time_ms, 1}, {});
  RangeQuery range = query->range;
  range.rows_max = std::min<size_t>(range.rows_max, 100);
  size_t fills_left = 50;
  const std::optional<SampleTable> table = RunQuery({store, 0}, range, &fills_left);
  CHECK(!table || table->rows() <= range.rows_max);
}

}  // namespace
}  // namespace norn::timeseries

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  norn::timeseries::FuzzSnapshot(bytes);
  norn::timeseries::FuzzCodecs(bytes);
  norn::timeseries::FuzzQuery(bytes);
  return 0;
}
