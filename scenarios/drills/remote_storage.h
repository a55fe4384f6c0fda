#pragma once
// A client of Prometheus' remote write and remote read at node 0, which needs `metrics-port`. Each series has the labels `__name__` and
// `job`. A request that is refused for good fails replies_true.

#include <cstdint>
#include <map>
#include <string>

#include "scenarios/drills/series_answers.h"
#include "scenarios/drills/site.h"

namespace norn::scenarios::drills {

using SamplesByJob = std::map<std::string, SamplesByTime>;

// `prefix`: of the keys. Returns false where Prometheus would send the samples again: without an answer, and with status 503.
bool RemoteWrite(Site& site, const std::string& prefix, const SamplesByJob& series);
// Reads the series whose job matches the pattern.
SamplesByJob RemoteRead(Site& site, const std::string& prefix, const std::string& pattern,
                        int64_t from_ms, int64_t to_ms);

}  // namespace norn::scenarios::drills
