#include "scenarios/testbed/workloads/models/remote_storage.h"

#include <snappy.h>

#include "engine/base/number.h"
#include "engine/search/codec.h"
#include "net/services/prometheus/prometheus_messages.h"
#include "net/wire/write_all.h"

namespace norn::scenarios::workloads {
namespace {

HttpAnswer HttpExchange(Site& site, size_t node, std::string_view request, Duration timeout) {
  const Instant deadline = site.Now() + timeout;
  auto stream = site.env().network().Connect(
      fmt::format("{}:{}", site.host(node).node()->ip(), site.Option("metrics-port", "")),
      deadline);
  if (!stream.ok()) return {};
  net::WriteAll(**stream, request, deadline);
  std::string response;
  for (char bytes[1024];;) {
    const env::IoResult read = (*stream)->Read(bytes, deadline);
    if (!read.ok()) break;
    response.append(bytes, read.bytes);
  }
  constexpr std::string_view kVersion = "HTTP/1.1 ";
  const size_t head_bytes = response.find("\r\n\r\n");
  if (head_bytes == std::string::npos) return {};
  if (!response.starts_with(kVersion)) site.Abort(CheckId::kRepliesTrue, "no HTTP: " + response);
  HttpAnswer answer{.status = ParseUint64(response.substr(kVersion.size(), 3)).value_or(0),
                    .body = response.substr(head_bytes + 4)};
  // A node may die in the middle of a response.
  const std::string length = InfoField(response.substr(0, head_bytes + 2), "Content-Length");
  const bool whole = length.empty() || length == fmt::format(" {}", answer.body.size());
  return whole ? answer : HttpAnswer();
}

// Returns the body of the response. nullopt: the node is down, or asks for the request again later.
std::optional<std::string> PostToNode(Site& site, size_t node, const std::string& target,
                                      const std::string& message) {
  std::string body;
  snappy::Compress(message.data(), message.size(), &body);
  constexpr std::string_view kAsAdmin = "Authorization: Basic YWRtaW46YWRtaW4tcGFzc3dvcmQ=\r\n";
  const std::string request = fmt::format(
      "POST /api/v1/{} HTTP/1.1\r\nContent-Type: application/x-protobuf\r\n"
      "{}Content-Length: {}\r\n\r\n{}",
      target, site.settings().users ? kAsAdmin : "", body.size(), body);
  HttpAnswer answer = HttpExchange(site, node, request, Duration::Seconds(10));
  if (answer.status == 0 || answer.status == 503) return std::nullopt;
  if (answer.status != 200) {
    site.Abort(CheckId::kRepliesTrue, fmt::format("prometheus: {} at node{} got {} {}", target,
                                                  node, answer.status, answer.body));
  }
  return std::move(answer.body);
}

// Returns a protobuf field of bytes.
std::string BytesField(uint64_t number, std::string_view bytes) {
  search::Encoder out;
  out.Uint(number << 3 | 2);
  out.Text(bytes);
  return out.Take();
}

std::string NumberField(uint64_t number, int64_t value) {
  search::Encoder out;
  out.Uint(number << 3);
  out.Uint(static_cast<uint64_t>(value));
  return out.Take();
}

// Returns the first QueryResult of a ReadResponse. It has the fields of a WriteRequest.
std::string FirstQueryResult(std::string_view response) {
  search::Decoder in(response);
  in.Uint();
  return std::string(in.Text());
}

}  // namespace

HttpAnswer HttpGet(Site& site, size_t node, std::string_view path, Duration timeout) {
  return HttpExchange(site, node, fmt::format("GET {} HTTP/1.1\r\nConnection: close\r\n\r\n", path),
                      timeout);
}

bool RemoteWrite(Site& site, size_t node, const std::string& prefix, const SamplesByJob& series) {
  std::vector<net::PrometheusSeries> all;
  for (const auto& [job, samples] : series) {
    all.push_back({{{"__name__", "load"}, {"job", job}}, {}});
    for (const auto& [time_ms, value] : samples) all.back().samples.push_back({time_ms, value});
  }
  std::string response;
  net::AppendQueryResult(all, &response);
  // No sample is as old, so all stay, and their series get the deadline that replicas and logs must keep.
  return PostToNode(site, node, "write?retention=32000000000000&prefix=" + prefix,
                    FirstQueryResult(response))
      .has_value();
}

std::optional<SamplesByJob> TryRemoteRead(Site& site, size_t node, const std::string& prefix,
                                          const std::string& pattern, int64_t from_ms,
                                          int64_t to_ms) {
  constexpr int64_t kMatchesPattern = 2;
  const std::string by_name = BytesField(2, "__name__") + BytesField(3, "load");
  const std::string by_job =
      NumberField(1, kMatchesPattern) + BytesField(2, "job") + BytesField(3, pattern);
  const std::string query = NumberField(1, from_ms) + NumberField(2, to_ms) +
                            BytesField(3, by_name) + BytesField(3, by_job);
  const auto body = PostToNode(site, node, "read?prefix=" + prefix, BytesField(1, query));
  if (!body) return std::nullopt;
  std::string response;
  const bool whole = snappy::Uncompress(body->data(), body->size(), &response);
  const std::string result = FirstQueryResult(response);
  const auto all = net::ParseWriteRequest(result);
  if (!whole || !all) site.Abort(CheckId::kRepliesTrue, "the response of a remote read is damaged");
  SamplesByJob series;
  for (const net::PrometheusSeries& one : *all) {
    SamplesByTime& samples = series[std::string(one.labels.back().value)];
    for (const timeseries::Sample& sample : one.samples) samples[sample.time_ms] = sample.value;
  }
  return series;
}

SamplesByJob RemoteRead(Site& site, const std::string& prefix, const std::string& pattern,
                        int64_t from_ms, int64_t to_ms) {
  std::optional<SamplesByJob> series = TryRemoteRead(site, 0, prefix, pattern, from_ms, to_ms);
  if (!series) site.Abort(CheckId::kConnection, "a remote read is not served");
  return *std::move(series);
}

}  // namespace norn::scenarios::workloads
