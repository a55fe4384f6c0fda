#pragma once
// The messages of Prometheus' remote write 1.0 and remote read, as protocol buffers (prompb/remote.proto and types.proto). Pure.
// The parsers take any bytes, and return views of them.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/families/timeseries/sample.h"
#include "engine/keyspace/label_index.h"

namespace norn::net {

struct PrometheusSeries {
  std::vector<Label> labels;
  std::vector<timeseries::Sample> samples;
  bool has_histograms = false;
};

struct PrometheusQuery {
  int64_t from_ms = 0;
  int64_t to_ms = 0;
  std::vector<std::string> matchers;  // as FILTER takes them
};

struct PrometheusRead {
  std::vector<PrometheusQuery> queries;
  bool streams = false;  // the client prefers STREAMED_XOR_CHUNKS to SAMPLES
};

// Matchers of all queries of a read; more make it malformed.
inline constexpr size_t kReadMatchersMax = 4096;

// ---- a WriteRequest, one series at a time ----

// Calls `take` with each TimeSeries. Returns false if the request is malformed, or `take` has returned false.
bool ForEachWrittenSeries(std::string_view request, absl::FunctionRef<bool(std::string_view)> take);

struct SeriesCounts {
  size_t labels = 0;
  size_t samples = 0;
};
// Returns what ParseSeries would store, and allocates nothing. Returns nullopt where that would fail.
std::optional<SeriesCounts> CountSeries(std::string_view message);
// Replaces `*series`, and sorts its labels by name. Skips exemplars.
bool ParseSeries(std::string_view message, PrometheusSeries* series);

// Returns why Prometheus would refuse a series with these labels, or "". Requires them sorted by name.
std::string_view FaultOfLabels(std::span<const Label> labels);

// Reads milliseconds, or a duration as Prometheus' configuration writes it: "30d", "1h30m".
std::optional<int64_t> ParsePrometheusDuration(std::string_view text);

// ---- whole requests ----

// Skips metadata.
std::optional<std::vector<PrometheusSeries>> ParseWriteRequest(std::string_view bytes);
std::optional<PrometheusRead> ParseReadRequest(std::string_view bytes);

// ---- responses ----

// Returns the tag and length that precede the bytes of a field.
std::string ProtoFieldHead(uint64_t field, uint64_t bytes);
// Returns the labels of a TimeSeries or a ChunkedSeries.
std::string EncodeLabels(std::span<const Label> labels);
// Appends samples to a TimeSeries; the other returns how many bytes that takes.
void AppendSamples(std::span<const timeseries::Sample> samples, std::string* series);
uint64_t EncodedBytesOf(std::span<const timeseries::Sample> samples);

// Appends the result of the next query to a ReadResponse.
void AppendQueryResult(std::span<const PrometheusSeries> result, std::string* response);

// Returns `name{a="1",b="2"}`, which differs for different labels. Requires them sorted by name.
std::string SeriesNameOf(std::span<const Label> labels);

}  // namespace norn::net
