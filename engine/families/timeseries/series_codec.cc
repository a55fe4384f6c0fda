// Series in snapshots: the module type TSDB-TYPE of RedisTimeSeries. Versions 0 to 9 are read, and version 8 is written, which
// RedisTimeSeries reads since 1.12. U is an unsigned number, D a double, S a string; (n) is the first version that has the field.
//
//   series   S key, U retention, U chunk size, U options (1), U last time, D last value, U samples (2), U duplicate policy (3),
//            U has source, [S source] (2), U ignore time, D ignore value (8), U labels, { S S }, U rules, { rule }, U chunks, { chunk }
//   rule     S destination, U bucket, U alignment (6), U aggregator, U pending from, U has samples (9), the aggregator's state
//   chunk    U size, the nine numbers of GorillaHeader, S data; or uncompressed: U first time, U samples, U size, S samples
//
// Before version 2 there are no chunks, but U samples, { U time, D value }. An aggregator's state is written for other servers, and
// skipped when read. A rule with a percentile or a calendar is norn's own: it has the aggregator kOwnRule, and names as its state.

#include <algorithm>
#include <cmath>
#include <limits>

#include "engine/families/timeseries/gorilla.h"
#include "engine/families/timeseries/series.h"
#include "engine/families/timeseries/time_zone.h"

namespace norn::timeseries {
namespace {

constexpr int kWrittenVersion = 8;
constexpr int kNewestVersion = 9;
constexpr uint64_t kUncompressedOption = 1;
constexpr uint64_t kCompressedOption = 2;
constexpr uint64_t kOwnRule = 1000;

constexpr uint64_t GorillaHeader::*kGorillaFields[] = {
    &GorillaHeader::count,      &GorillaHeader::bits,    &GorillaHeader::first_value,
    &GorillaHeader::first_ms,   &GorillaHeader::last_ms, &GorillaHeader::last_interval_ms,
    &GorillaHeader::last_value, &GorillaHeader::leading, &GorillaHeader::trailing};

// ---- writing ----

// The running aggregate of a rule's first pending bucket.
struct RunningState {
  RunningState(const Series& series, const CompactionRule& rule) : own(rule.aggregator) {
    if (!rule.pending_from_ms) return;
    bucket = rule.buckets.Of(*rule.pending_from_ms);
    series.samples().Scan(*rule.pending_from_ms, bucket.last_ms, Direction::kForward,
                          [this](std::span<const Sample> run) {
                            own.Add(run);
                            for (const Sample& sample : run) Add(sample.value);
                            return true;
                          });
  }
  void Add(double value) {
    if (std::isnan(value)) return;
    sum += value;
    squares += value * value;
    min = std::min(min, value);
    max = std::max(max, value);
  }

  Accumulator own;
  Bucket bucket = {0, -1};
  double sum = 0;
  double squares = 0;
  double min = std::numeric_limits<double>::max();
  double max = std::numeric_limits<double>::lowest();
};

void SaveTwaState(const RunningState& state, ValueWriter& out) {
  const Polyline line = state.own.count() == 0 ? Polyline{} : state.own.polyline();
  out.Double(line.area);
  out.Signed(line.last.time_ms);
  out.Double(line.last.value);
  out.Signed(state.bucket.first_ms());
  out.Unsigned(static_cast<uint64_t>(state.bucket.last_ms) + 1);
  out.Signed(line.first.time_ms);
  out.Signed(line.last.time_ms);
  out.Unsigned(1);  // no sample precedes the bucket
  out.Unsigned(state.own.count());
  out.Unsigned(0);  // forward
}

void SaveState(const Series& series, const CompactionRule& rule, ValueWriter& out) {
  using Function = Aggregator::Function;
  RunningState state(series, rule);
  const size_t count = state.own.count();
  switch (rule.aggregator.function) {
    case Function::kMin:
    case Function::kMax:
    case Function::kRange:
      out.Double(state.max);
      return out.Double(state.min);
    case Function::kAvg: {
      const bool overflowed = !std::isfinite(state.sum);  // then it is the average
      out.Double(overflowed ? state.own.Result() : state.sum);
      out.Double(static_cast<double>(count));
      return out.Unsigned(overflowed ? 1 : 0);
    }
    case Function::kStdP:
    case Function::kStdS:
    case Function::kVarP:
    case Function::kVarS:
      out.Double(state.sum);
      out.Double(state.squares);
      return out.Unsigned(count);
    case Function::kTwa:
      return SaveTwaState(state, out);
    default:
      out.Double(count == 0 ? 0 : state.own.Result());
      if (rule.aggregator.function == Function::kFirst) out.Unsigned(count == 0 ? 1 : 0);
  }
}

void SaveRule(const Series& series, const CompactionRule& rule, ValueWriter& out) {
  const Buckets& buckets = rule.buckets;
  const bool own =
      buckets.by_calendar() || rule.aggregator.function == Aggregator::Function::kPercentile;
  out.String(rule.destination);
  out.Signed(buckets.NominalMs());
  out.Signed(buckets.align_ms);
  out.Unsigned(own ? kOwnRule : static_cast<uint64_t>(rule.aggregator.function));
  out.Signed(rule.pending_from_ms.value_or(-1));
  if (!own) return SaveState(series, rule, out);
  out.String(rule.aggregator.Name());
  out.String(buckets.Text());
  out.String(buckets.zone == nullptr ? "" : buckets.zone->name);
}

void SaveChunk(std::span<const Sample> samples, bool compressed, ValueWriter& out) {
  constexpr auto kBytesMin = static_cast<size_t>(kChunkSizeMin);
  std::string data;
  if (compressed) {
    const GorillaHeader header = EncodeGorilla(samples, &data);
    data.resize(std::max(data.size(), kBytesMin));
    out.Unsigned(data.size());
    for (const auto field : kGorillaFields) out.Unsigned(header.*field);
  } else {
    if (!samples.empty()) data = BytesOfSamples(samples);
    data.resize(std::max(data.size(), kBytesMin));
    out.Signed(samples.empty() ? 0 : samples[0].time_ms);
    out.Unsigned(samples.size());
    out.Unsigned(data.size());
  }
  out.String(data);
}

// Cuts by count, so that equal series give equal bytes. An empty series has one empty chunk.
void SaveChunks(const Series& series, size_t count, ValueWriter& out) {
  constexpr size_t kTypicalGorillaBytes = 4;
  const StoreLayout layout = series.settings().layout;
  const size_t per_chunk =
      layout.chunk_bytes / (layout.compressed ? kTypicalGorillaBytes : sizeof(Sample));
  out.Unsigned(std::max<size_t>((count + per_chunk - 1) / per_chunk, 1));
  std::vector<Sample> chunk;
  series.samples().Scan(series.kept_from_ms(), kTimeMaxMs, Direction::kForward,
                        [&](std::span<const Sample> run) {
                          for (const Sample& sample : run) {
                            if (chunk.size() == per_chunk) {
                              SaveChunk(chunk, layout.compressed, out);
                              chunk.clear();
                            }
                            chunk.push_back(sample);
                          }
                          return true;
                        });
  SaveChunk(chunk, layout.compressed, out);
}

// ---- reading ----

class SeriesLoader {
 public:
  SeriesLoader(int version, ValueReader& in) : version_(version), in_(in), pace_(in.pace()) {}

  std::unique_ptr<Series> Load() {
    Need(version_ <= kNewestVersion, "its version is newer than this build");
    ReadSettings();
    LabelSet labels;
    for (uint64_t left = in_.Unsigned(); left > 0 && in_.ok(); --left) {
      const std::string name(in_.String());
      labels.Add({name, in_.String()});
    }
    for (uint64_t left = in_.Unsigned(); left > 0 && in_.ok(); --left) ReadRule();
    for (uint64_t left = in_.Unsigned(); left > 0 && in_.ok(); --left) ReadChunk();
    if (!in_.ok()) return nullptr;
    if (version_ < 2 && links_.rules.empty()) links_.source = "";
    auto series = std::make_unique<Series>(settings_, std::move(samples_));
    for (CompactionRule& rule : links_.rules) {
      if (rule.pending_from_ms > series->last_ms()) rule.pending_from_ms = std::nullopt;
    }
    series->links() = std::move(links_);
    series->set_labels(labels);
    return series;
  }

 private:
  bool Need(bool holds, std::string_view what) {
    if (!holds && in_.ok()) in_.Fail(what);
    return in_.ok();
  }
  int64_t NotNegative() {
    const int64_t number = in_.Signed();
    return Need(number >= 0, "a number is out of range") ? number : 0;
  }
  // Skips fields by their letters.
  void Skip(std::string_view fields) {
    for (const char field : fields) {
      if (field == 'U') in_.Unsigned();
      if (field == 'D') in_.Double();
      if (field == 'S') in_.String();
    }
  }

  void ReadSettings() {
    Skip("S");
    settings_.retention_ms = NotNegative();
    const int64_t size = std::min(NotNegative(), kChunkSizeMax) * (version_ < 2 ? 16 : 1);
    settings_.layout.chunk_bytes =
        static_cast<uint32_t>(std::clamp(size, kChunkSizeMin, kChunkSizeMax) / 8 * 8);
    if (version_ >= 1) settings_.layout.compressed = (in_.Unsigned() & kUncompressedOption) == 0;
    if (version_ < 2) return;
    Skip("UDU");
    const uint64_t policy = version_ >= 3 ? in_.Unsigned() : 0;
    if (!Need(policy <= static_cast<uint64_t>(DuplicatePolicy::kSum), "unknown policy")) return;
    settings_.policy = static_cast<DuplicatePolicy>(policy);
    if (in_.Unsigned() != 0) links_.source = in_.String();
    if (version_ < 8) return;
    settings_.ignore_time_ms = NotNegative();
    settings_.ignore_value = in_.Double();
    Need(settings_.ignore_value >= 0, "a number is out of range");
  }

  void ReadRule() {
    CompactionRule& rule = links_.rules.emplace_back();
    rule.destination = in_.String();
    rule.buckets.length = in_.Signed();
    rule.buckets.align_ms = version_ >= 6 ? NotNegative() : 0;
    const uint64_t function = in_.Unsigned();
    if (const int64_t pending_ms = in_.Signed(); pending_ms >= 0) rule.pending_from_ms = pending_ms;
    if (version_ >= 9) Skip("U");
    constexpr auto kLastShared = static_cast<uint64_t>(Aggregator::Function::kCountAll);
    if (function == kOwnRule) {
      ReadOwnRule(&rule);
    } else if (Need(function >= 1 && function <= kLastShared, "unknown aggregator")) {
      rule.aggregator.function = static_cast<Aggregator::Function>(function);
      Skip(StateFields(rule.aggregator.function));
    }
    Need(rule.buckets.length > 0, "a rule has no bucket length");
  }

  void ReadOwnRule(CompactionRule* rule) {
    const std::optional<Aggregator> aggregator = Aggregator::Parse(in_.String());
    const std::optional<Buckets> buckets = Buckets::Parse(in_.String());
    const std::string_view zone = in_.String();
    if (!Need(aggregator && buckets, "unknown aggregator or bucket")) return;
    rule->aggregator = *aggregator;
    rule->buckets.length = buckets->length;
    rule->buckets.unit = buckets->unit;
    if (zone.empty()) return;
    rule->buckets.zone = FindTimeZone(zone);
    Need(rule->buckets.zone != nullptr, "this build lacks the time zone of a rule");
  }

  std::string_view StateFields(Aggregator::Function function) const {
    using Function = Aggregator::Function;
    switch (function) {
      case Function::kMin:
      case Function::kMax:
      case Function::kRange:
        return version_ < 6 ? "DDS" : "DD";
      case Function::kAvg:
        return version_ < 4 ? "DD" : "DDU";
      case Function::kStdP:
      case Function::kStdS:
      case Function::kVarP:
      case Function::kVarS:
        return "DDU";
      case Function::kTwa:
        return "DUDUUUUUUU";
      case Function::kFirst:
        return version_ < 3 ? "D" : "DU";
      default:
        return version_ < 3 || version_ > 6 ? "D" : "DU";
    }
  }

  void ReadChunk() {
    if (version_ < 2) {
      const int64_t time_ms = in_.Signed();
      return Add({time_ms, in_.Double()});
    }
    Skip("U");
    if (!settings_.layout.compressed) return ReadUncompressedChunk();
    GorillaHeader header;
    for (const auto field : kGorillaFields) header.*field = in_.Unsigned();
    const std::string_view data = in_.String();
    Need(in_.ok() && DecodeGorilla(header, data, [this](Sample sample) { Add(sample); }),
         "a chunk does not fit its header");
  }

  void ReadUncompressedChunk() {
    const uint64_t count = in_.Unsigned();
    Skip("U");
    const std::string_view data = in_.String();
    if (!Need(count <= data.size() / sizeof(Sample), "a chunk does not fit its header")) return;
    const auto samples = SamplesOfBytes(data.substr(0, count * sizeof(Sample)));
    for (const Sample& sample : *samples) Add(sample);
  }

  void Add(Sample sample) {
    constexpr size_t kSampleWorkBytes = 4;  // a compressed one may take two bits
    pace_.NoteWork(kSampleWorkBytes);
    if (!Need(sample.time_ms >= 0, "a time is negative")) return;
    if (samples_.empty() || sample.time_ms > samples_.last().time_ms) {
      samples_.Append(sample, settings_.layout);
    } else {  // a repeated or misplaced sample is no reason to lose the series
      samples_.Put(sample, settings_.layout, [&](double) { return std::optional(sample.value); });
    }
  }

  const int version_;
  ValueReader& in_;
  WorkPace& pace_;
  SeriesSettings settings_;
  SeriesLinks links_;
  SampleStore samples_;
};

std::unique_ptr<NamedObject> LoadSeries(int version, ValueReader& in, const TypeRules&) {
  return SeriesLoader(version, in).Load();
}

}  // namespace

constinit const NamedType kSeriesType = {
    .name = "TSDB-TYPE",
    .version = kWrittenVersion,
    .load = LoadSeries,
    .reads_other = [](int version) { return version <= kNewestVersion; }};

void Series::Save(ValueWriter& out) const {
  const size_t count = samples_.CountFrom(kept_from_ms());
  const Sample last = samples_.empty() ? Sample{0, 0} : samples_.last();
  out.String(out.key());
  out.Signed(settings_.retention_ms);
  out.Unsigned(settings_.layout.chunk_bytes);
  out.Unsigned(settings_.layout.compressed ? kCompressedOption : kUncompressedOption);
  out.Signed(last.time_ms);
  out.Double(last.value);
  out.Unsigned(count);
  out.Unsigned(static_cast<uint64_t>(settings_.policy));
  out.Unsigned(links_.source ? 1 : 0);
  if (links_.source) out.String(*links_.source);
  out.Signed(settings_.ignore_time_ms);
  out.Double(settings_.ignore_value);
  out.Unsigned(labels().Count());
  for (const Label label : labels()) {
    out.String(label.name);
    out.String(label.value);
  }
  out.Unsigned(links_.rules.size());
  for (const CompactionRule& rule : links_.rules) SaveRule(*this, rule, out);
  SaveChunks(*this, count, out);
}

}  // namespace norn::timeseries
