// Fuzzes the parsers of HTTP heads, chunked bodies and both Prometheus requests. Parsed series must survive a round trip through their
// encoding.

#include <cstddef>
#include <cstdint>

#include "engine/base/check.h"
#include "engine/base/varint_codec.h"
#include "net/services/prometheus/prometheus_messages.h"
#include "net/wire/http.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace net = norn::net;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto request = net::HttpRequest::Parse(bytes)) {
    CHECK(request->Parameter("prefix").size() <= size);
    CHECK(!request->BasicLogin() || !request->Header("authorization").empty());
    CHECK(!request->IsFromBrowserByName() || !request->Header("host").empty());
  }
  std::string body;
  net::ChunkDecoder().Feed(bytes, &body);
  CHECK(body.size() <= size);
  net::PrometheusSeries one;
  CHECK(net::CountSeries(bytes).has_value() == net::ParseSeries(bytes, &one));
  net::FaultOfLabels(one.labels);
  CHECK(net::ParsePrometheusDuration(bytes).value_or(0) >= 0);
  net::ParseReadRequest(bytes);
  const auto series = net::ParseWriteRequest(bytes);
  if (!series) return 0;
  std::string response;
  net::AppendQueryResult(*series, &response);
  norn::VarintDecoder in(response);
  in.Uint();
  const auto again = net::ParseWriteRequest(in.Text());  // a result has the fields of a request
  CHECK(again && again->size() == series->size());
  for (size_t i = 0; i < series->size(); ++i) {
    CHECK(net::SeriesNameOf((*again)[i].labels) == net::SeriesNameOf((*series)[i].labels));
    CHECK(norn::timeseries::BytesOfSamples((*again)[i].samples) ==
          norn::timeseries::BytesOfSamples((*series)[i].samples));
  }
  return 0;
}
