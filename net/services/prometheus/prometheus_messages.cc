#include "net/services/prometheus/prometheus_messages.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/base/number.h"
#include "engine/base/plain_text.h"
#include "engine/base/varint_codec.h"

namespace norn::net {
namespace {

enum ProtoType : uint64_t {
  kProtoVarint = 0,
  kProtoFixed64 = 1,
  kProtoBytes = 2,
  kProtoFixed32 = 5
};

constexpr uint64_t ProtoTag(uint64_t field, ProtoType type) { return field << 3 | type; }

struct ProtoField {
  uint64_t tag;
  uint64_t number = 0;
  std::string_view bytes = {};
};

// Calls `take` for each field of a message. Returns false if the message is malformed, or `take` has returned false.
bool ForEachField(std::string_view message, absl::FunctionRef<bool(const ProtoField&)> take) {
  VarintDecoder in(message);
  while (!in.done()) {
    ProtoField field{in.Uint()};
    switch (field.tag & 7) {
      case kProtoVarint:
        field.number = in.Uint();
        break;
      case kProtoFixed64:
        field.number = std::bit_cast<uint64_t>(in.Double());
        break;
      case kProtoBytes:
        field.bytes = in.Text();
        break;
      case kProtoFixed32:
        in.Bytes(4);
        break;
      default:
        return false;
    }
    if (!in.ok() || !take(field)) return false;
  }
  return true;
}

bool ParseProtoLabel(std::string_view message, Label& label) {
  return ForEachField(message, [&](const ProtoField& field) {
    if (field.tag == ProtoTag(1, kProtoBytes)) label.name = field.bytes;
    if (field.tag == ProtoTag(2, kProtoBytes)) label.value = field.bytes;
    return true;
  });
}

bool ParseProtoSample(std::string_view message, timeseries::Sample* sample) {
  return ForEachField(message, [&](const ProtoField& field) {
    if (field.tag == ProtoTag(1, kProtoFixed64))
      sample->value = std::bit_cast<double>(field.number);
    if (field.tag == ProtoTag(2, kProtoVarint))
      sample->time_ms = static_cast<int64_t>(field.number);
    return true;
  });
}

// Drops a label without a value, which Prometheus treats as absent.
template <typename TakeLabel, typename TakeSample>
bool WalkProtoSeries(std::string_view message, TakeLabel take_label, TakeSample take_sample,
                     bool* has_histograms) {
  return ForEachField(message, [&](const ProtoField& field) {
    *has_histograms |= field.tag == ProtoTag(4, kProtoBytes);
    if (field.tag == ProtoTag(1, kProtoBytes)) {
      Label label;
      if (!ParseProtoLabel(field.bytes, label)) return false;
      if (!label.value.empty()) take_label(label);
    } else if (field.tag == ProtoTag(2, kProtoBytes)) {
      timeseries::Sample sample{};
      if (!ParseProtoSample(field.bytes, &sample)) return false;
      take_sample(sample);
    }
    return true;
  });
}

std::string InDoubleQuotes(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

// Quotes a name unless it has only the classic characters.
std::string PrometheusName(std::string_view name) {
  const bool plain = std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= ':') || c == '_';
  });
  return plain ? std::string(name) : InDoubleQuotes(name);
}

bool ParseProtoMatcher(std::string_view message, std::string* matcher) {
  constexpr std::string_view kOperators[] = {"=", "!=", "=~", "!~"};
  uint64_t type = 0;
  Label label;
  const bool ok = ForEachField(message, [&](const ProtoField& field) {
    if (field.tag == ProtoTag(1, kProtoVarint)) type = field.number;
    if (field.tag == ProtoTag(2, kProtoBytes)) label.name = field.bytes;
    if (field.tag == ProtoTag(3, kProtoBytes)) label.value = field.bytes;
    return type < std::size(kOperators);
  });
  if (!ok) return false;
  *matcher =
      PrometheusName(label.name).append(kOperators[type]).append(InDoubleQuotes(label.value));
  return true;
}

bool ParseProtoQuery(std::string_view message, PrometheusQuery* query) {
  const bool ok = ForEachField(message, [&](const ProtoField& field) {
    if (field.tag == ProtoTag(1, kProtoVarint)) query->from_ms = static_cast<int64_t>(field.number);
    if (field.tag == ProtoTag(2, kProtoVarint)) query->to_ms = static_cast<int64_t>(field.number);
    return field.tag != ProtoTag(3, kProtoBytes) ||
           (query->matchers.size() < kReadMatchersMax &&
            ParseProtoMatcher(field.bytes, &query->matchers.emplace_back()));
  });
  return ok && !query->matchers.empty();
}

void PutProtoBytes(VarintEncoder& out, uint64_t field, std::string_view bytes) {
  out.Uint(ProtoTag(field, kProtoBytes));
  out.Text(bytes);
}

// Of a Sample, without its own tag and length.
size_t ProtoSampleBytes(const timeseries::Sample& sample) {
  const auto time_bits =
      static_cast<size_t>(std::bit_width(static_cast<uint64_t>(sample.time_ms) | 1));
  return 1 + sizeof(double) + 1 + (time_bits + 6) / 7;
}

}  // namespace

bool ForEachWrittenSeries(std::string_view request,
                          absl::FunctionRef<bool(std::string_view)> take) {
  return ForEachField(request, [&](const ProtoField& field) {
    return field.tag != ProtoTag(1, kProtoBytes) || take(field.bytes);
  });
}

std::optional<SeriesCounts> CountSeries(std::string_view message) {
  SeriesCounts counts;
  bool has_histograms = false;
  const bool ok = WalkProtoSeries(
      message, [&](const Label&) { ++counts.labels; },
      [&](const timeseries::Sample&) { ++counts.samples; }, &has_histograms);
  return ok ? std::optional(counts) : std::nullopt;
}

bool ParseSeries(std::string_view message, PrometheusSeries* series) {
  std::vector<Label>& labels = series->labels;
  labels.clear();
  series->samples.clear();
  series->has_histograms = false;
  const bool ok = WalkProtoSeries(
      message, [&](const Label& label) { labels.push_back(label); },
      [&](const timeseries::Sample& sample) { series->samples.push_back(sample); },
      &series->has_histograms);
  const auto by_name = [](const Label& a, const Label& b) { return a.name < b.name; };
  if (!std::is_sorted(labels.begin(), labels.end(), by_name)) {
    std::stable_sort(labels.begin(), labels.end(), by_name);
  }
  return ok;
}

std::string_view FaultOfLabels(std::span<const Label> labels) {
  if (labels.empty()) return "a series has no labels";
  if (labels[0].name.empty()) return "a label has no name";
  for (size_t i = 0; i < labels.size(); ++i) {
    if (!IsUtf8(labels[i].name) || !IsUtf8(labels[i].value)) return "a label is not valid UTF-8";
    if (i > 0 && labels[i].name == labels[i - 1].name) return "a series has one label name twice";
  }
  return "";
}

std::optional<int64_t> ParsePrometheusDuration(std::string_view text) {
  constexpr int64_t kDayMs = 86'400'000;
  constexpr std::pair<std::string_view, int64_t> kUnits[] = {
      {"y", 365 * kDayMs}, {"w", 7 * kDayMs}, {"d", kDayMs}, {"h", 3'600'000},
      {"m", 60'000},       {"s", 1000},       {"ms", 1}};
  if (const std::optional<int64_t> plain_ms = ParseInt64(text)) {
    return *plain_ms >= 0 ? plain_ms : std::nullopt;
  }
  if (text.empty()) return std::nullopt;
  int64_t sum_ms = 0;
  for (const auto& [unit, unit_ms] : kUnits) {
    const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
    const size_t end = std::min(text.find_first_of("0123456789", digits), text.size());
    if (text.substr(digits, end - digits) != unit) continue;
    const std::optional<int64_t> count = ParseInt64(text.substr(0, digits));
    if (!count || *count > (INT64_MAX - sum_ms) / unit_ms) return std::nullopt;
    sum_ms += *count * unit_ms;
    text.remove_prefix(end);
  }
  return text.empty() ? std::optional(sum_ms) : std::nullopt;
}

std::optional<std::vector<PrometheusSeries>> ParseWriteRequest(std::string_view bytes) {
  std::vector<PrometheusSeries> all;
  const bool ok = ForEachWrittenSeries(
      bytes, [&](std::string_view series) { return ParseSeries(series, &all.emplace_back()); });
  return ok ? std::optional(std::move(all)) : std::nullopt;
}

std::optional<PrometheusRead> ParseReadRequest(std::string_view bytes) {
  constexpr uint64_t kStreamedXorChunks = 1;
  PrometheusRead read;
  size_t matchers = 0;
  std::optional<uint64_t> preferred;  // the first of the accepted types that is known
  const auto accept = [&](uint64_t type) {
    if (!preferred && type <= kStreamedXorChunks) preferred = type;
  };
  const bool ok = ForEachField(bytes, [&](const ProtoField& field) {
    if (field.tag == ProtoTag(2, kProtoVarint)) accept(field.number);
    if (field.tag == ProtoTag(2, kProtoBytes)) {
      for (VarintDecoder packed(field.bytes); !packed.done();) accept(packed.Uint());
    }
    if (field.tag != ProtoTag(1, kProtoBytes)) return true;
    if (!ParseProtoQuery(field.bytes, &read.queries.emplace_back())) return false;
    matchers += read.queries.back().matchers.size();
    return matchers <= kReadMatchersMax;
  });
  read.streams = preferred == kStreamedXorChunks;
  return ok ? std::optional(std::move(read)) : std::nullopt;
}

std::string ProtoFieldHead(uint64_t field, uint64_t bytes) {
  VarintEncoder out;
  out.Uint(ProtoTag(field, kProtoBytes));
  out.Uint(bytes);
  return out.Take();
}

std::string EncodeLabels(std::span<const Label> labels) {
  VarintEncoder out;
  for (const Label& label : labels) {
    VarintEncoder pair;
    PutProtoBytes(pair, 1, label.name);
    PutProtoBytes(pair, 2, label.value);
    PutProtoBytes(out, 1, pair.Take());
  }
  return out.Take();
}

void AppendSamples(std::span<const timeseries::Sample> samples, std::string* series) {
  const size_t begin = series->size();
  series->resize(begin + EncodedBytesOf(samples));
  char* out = series->data() + begin;
  for (const timeseries::Sample& sample : samples) {
    *out++ = static_cast<char>(ProtoTag(2, kProtoBytes));
    *out++ = static_cast<char>(ProtoSampleBytes(sample));
    *out++ = static_cast<char>(ProtoTag(1, kProtoFixed64));
    std::memcpy(out, &sample.value, sizeof(double));
    out += sizeof(double);
    *out++ = static_cast<char>(ProtoTag(2, kProtoVarint));
    auto time_ms = static_cast<uint64_t>(sample.time_ms);
    for (; time_ms >= 0x80; time_ms >>= 7) *out++ = static_cast<char>(time_ms | 0x80);
    *out++ = static_cast<char>(time_ms);
  }
}

uint64_t EncodedBytesOf(std::span<const timeseries::Sample> samples) {
  uint64_t bytes = 0;
  for (const timeseries::Sample& sample : samples) bytes += 2 + ProtoSampleBytes(sample);
  return bytes;
}

void AppendQueryResult(std::span<const PrometheusSeries> result, std::string* response) {
  VarintEncoder all, out;
  for (const PrometheusSeries& series : result) {
    std::string encoded = EncodeLabels(series.labels);
    AppendSamples(series.samples, &encoded);
    PutProtoBytes(all, 1, encoded);
  }
  PutProtoBytes(out, 1, all.Take());
  response->append(out.Take());
}

std::string SeriesNameOf(std::span<const Label> labels) {
  std::string name, others;
  for (const Label& label : labels) {
    if (label.name == "__name__" && name.empty()) {
      name = PrometheusName(label.value);
      continue;
    }
    others.append(others.empty() ? "" : ",").append(PrometheusName(label.name)).append("=");
    others.append(InDoubleQuotes(label.value));
  }
  return name.append("{").append(others).append("}");
}

}  // namespace norn::net
