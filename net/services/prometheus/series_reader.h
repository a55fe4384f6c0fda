#pragma once
// Reads the series of a query in the order of their labels, a page at a time.
//
// It asks TS._FETCH for the list of series, sorts it, and then asks for the samples of a few keys at a time. So it holds the list and
// one page, and no command holds the node's keys for more than one of them. A series that is written meanwhile may show the new samples.

#include <span>

#include "engine/families/timeseries/sample.h"
#include "engine/keyspace/label_index.h"
#include "net/services/prometheus/call.h"
#include "net/services/prometheus/local_client.h"
#include "net/services/prometheus/prometheus_messages.h"

namespace norn::net {

// Its functions may park and throw.
class SeriesSink {
 public:
  // `labels` are sorted by name.
  virtual void BeginSeries(std::span<const Label> labels) = 0;
  // Takes the next samples, at least one. Each series gets at least one call.
  virtual void AddSamples(std::span<const timeseries::Sample> samples) = 0;
  virtual void EndSeries() = 0;

 protected:
  ~SeriesSink() = default;
};

// Parks, and throws HttpError.
void ReadSeries(const PrometheusQuery& query, HttpCall& call, LocalClient& client,
                SeriesSink& sink);

}  // namespace norn::net
