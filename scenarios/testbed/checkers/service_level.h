#pragma once
// What share of a cluster's requests was answered well and in time, whatever went wrong meanwhile (service_level): a service level
// objective as operators state it. A request is what an application asked for, with all redirects and repetitions of its client.
//
// Pure.

#include <fmt/format.h>

#include <cstdint>

#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

class ServiceLevel {
 public:
  explicit ServiceLevel(const EndingSection& goal) : goal_(goal) {}

  void Note(bool answered, int64_t took_ns) {
    ++requests_;
    if (answered && took_ns <= goal_.answered_within_ns) ++good_;
  }
  // Once, at the end. Of no requests nothing is said.
  void Judge(CheckTallies& tallies) const {
    CheckTally& tally = At(tallies, CheckId::kServiceLevel);
    tally.examined += requests_;
    const auto of_1000 = static_cast<uint64_t>(goal_.answered_of_1000);
    if (good_ * 1000 >= requests_ * of_1000) return;
    tally.Fail(fmt::format("{:.2f}% of {} requests were answered within {} ms, not {:.1f}%",
                           100.0 * static_cast<double>(good_) / static_cast<double>(requests_),
                           requests_, goal_.answered_within_ns / 1'000'000,
                           static_cast<double>(of_1000) / 10));
  }

 private:
  const EndingSection& goal_;
  uint64_t requests_ = 0;
  uint64_t good_ = 0;
};

}  // namespace norn::scenarios
