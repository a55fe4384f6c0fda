#pragma once
// A client of `metrics-port`, and of Prometheus' remote write and remote read there. Each series has the labels `__name__` and
// `job`. A request that is refused for good fails replies_true.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/series_answers.h"

namespace norn::scenarios::workloads {

using SamplesByJob = std::map<std::string, SamplesByTime>;

struct HttpAnswer {
  uint64_t status = 0;  // 0: no whole response came
  std::string body = {};
};

HttpAnswer HttpGet(Site& site, size_t node, std::string_view path, Duration timeout);

// `prefix`: of the keys. Returns false where Prometheus would send the samples again: without an answer, and with status 503.
bool RemoteWrite(Site& site, size_t node, const std::string& prefix, const SamplesByJob& series);
// Reads the series whose job matches the pattern. nullopt: without an answer, and with status 503.
std::optional<SamplesByJob> TryRemoteRead(Site& site, size_t node, const std::string& prefix,
                                          const std::string& pattern, int64_t from_ms,
                                          int64_t to_ms);
// The same at node 0, which must serve it.
SamplesByJob RemoteRead(Site& site, const std::string& prefix, const std::string& pattern,
                        int64_t from_ms, int64_t to_ms);

}  // namespace norn::scenarios::workloads
