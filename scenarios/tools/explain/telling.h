#pragma once
// The answer to an incident, as text for people and as JSON. The text begins with at most ten lines that say what is worst, its cause
// and what to do; then come all episodes, and what happened in order.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

struct TellingOptions {
  size_t width = 100;  // columns
  // What ended before or began after is left out.
  int64_t from_ns = INT64_MIN;
  int64_t to_ns = INT64_MAX;
};

class Telling {
 public:
  static constexpr size_t kSummaryLines = 10;

  // The incident outlives it.
  Telling(const Incident& incident, const TellingOptions& options);
  Telling(const Telling&) = delete;

  // The worst of all episodes; kPast if there is none.
  Episode::State state() const;
  WriteLoss loss() const;
  std::string Text() const;
  std::string Json() const;

 private:
  const Incident& incident_;
  const TellingOptions options_;
  const RoleBook roles_;
  const std::vector<Failover> failovers_;
  Episodes episodes_;  // in the order of their times
};

// "23:12", "23:12:30", "2026-12-21 23:12" as times of the incident; without a date, of the day on which it ends. nullopt: it is none.
std::optional<int64_t> ShownTime(const Incident& incident, std::string_view text);

}  // namespace norn::scenarios
