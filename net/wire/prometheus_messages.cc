#include "net/wire/prometheus_messages.h"

#include <algorithm>
#include <bit>

#include "absl/functional/function_ref.h"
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

// Drops a label without a value, which Prometheus treats as absent.
bool ParseProtoLabel(std::string_view message, std::vector<Label>* labels) {
  Label label;
  const bool ok = ForEachField(message, [&](const ProtoField& field) {
    if (field.tag == ProtoTag(1, kProtoBytes)) label.name = field.bytes;
    if (field.tag == ProtoTag(2, kProtoBytes)) label.value = field.bytes;
    return true;
  });
  if (!label.value.empty()) labels->push_back(label);
  return ok && !label.name.empty();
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

bool ParseProtoSeries(std::string_view message, PrometheusSeries* series) {
  const bool ok = ForEachField(message, [&](const ProtoField& field) {
    series->has_histograms |= field.tag == ProtoTag(4, kProtoBytes);
    if (field.tag == ProtoTag(1, kProtoBytes)) return ParseProtoLabel(field.bytes, &series->labels);
    return field.tag != ProtoTag(2, kProtoBytes) ||
           ParseProtoSample(field.bytes, &series->samples.emplace_back());
  });
  std::stable_sort(series->labels.begin(), series->labels.end(),
                   [](const Label& a, const Label& b) { return a.name < b.name; });
  return ok && !series->labels.empty();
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
           ParseProtoMatcher(field.bytes, &query->matchers.emplace_back());
  });
  return ok && !query->matchers.empty();
}

// Parses a message whose field 1 repeats.
template <typename Item>
std::optional<std::vector<Item>> ParseProtoList(std::string_view bytes,
                                                bool (*parse)(std::string_view, Item*)) {
  std::vector<Item> items;
  const bool ok = ForEachField(bytes, [&](const ProtoField& field) {
    return field.tag != ProtoTag(1, kProtoBytes) || parse(field.bytes, &items.emplace_back());
  });
  return ok ? std::optional(std::move(items)) : std::nullopt;
}

void PutProtoBytes(VarintEncoder& out, uint64_t field, std::string_view bytes) {
  out.Uint(ProtoTag(field, kProtoBytes));
  out.Text(bytes);
}

std::string EncodeProtoSeries(const PrometheusSeries& series) {
  VarintEncoder out;
  for (const Label& label : series.labels) {
    VarintEncoder pair;
    PutProtoBytes(pair, 1, label.name);
    PutProtoBytes(pair, 2, label.value);
    PutProtoBytes(out, 1, pair.Take());
  }
  for (const timeseries::Sample& sample : series.samples) {
    const auto time_ms = static_cast<uint64_t>(sample.time_ms);
    const auto time_bytes = (static_cast<uint64_t>(std::bit_width(time_ms | 1)) + 6) / 7;
    out.Uint(ProtoTag(2, kProtoBytes));
    out.Uint(1 + sizeof(double) + 1 + time_bytes);
    out.Uint(ProtoTag(1, kProtoFixed64));
    out.Double(sample.value);
    out.Uint(ProtoTag(2, kProtoVarint));
    out.Uint(time_ms);
  }
  return out.Take();
}

}  // namespace

std::optional<std::vector<PrometheusSeries>> ParseWriteRequest(std::string_view bytes) {
  return ParseProtoList(bytes, ParseProtoSeries);
}

std::optional<std::vector<PrometheusQuery>> ParseReadRequest(std::string_view bytes) {
  return ParseProtoList(bytes, ParseProtoQuery);
}

void AppendQueryResult(std::span<const PrometheusSeries> result, std::string* response) {
  VarintEncoder all, out;
  for (const PrometheusSeries& series : result) PutProtoBytes(all, 1, EncodeProtoSeries(series));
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
