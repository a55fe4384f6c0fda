#pragma once
// What `whatif` finds: the figures of each question over its seeds, the settings that would help, and what breaks a bound.

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/tools/whatif/questions.h"

namespace norn::scenarios {

// A loss that is larger than the writes of the run: the data that a real shard had before goes with them.
enum class ShardLoss : uint8_t { kNone, kSinceSnapshot, kAllData };

// One run. Plain bytes: it comes from another process.
struct Trial {
  uint64_t seed = 0;
  int64_t outage_ms = 0;  // the longest time in which some slot took no writes
  bool unended = false;   // it lasted until the fault was healed
  int64_t lost = 0;       // acknowledged writes
  int64_t acknowledged = 0;
  ShardLoss shard_loss = ShardLoss::kNone;
  std::array<char, 400> problem = {};  // why its figures mean nothing; empty: they hold
};

// Plays a story with its own seed. A run whose fault did not strike, or in which no write was acknowledged, has a problem.
Trial PlayTrial(const Scenario& story, const ServerFactory& servers);

enum class Measure : uint8_t { kOutage, kLost };
inline constexpr std::array<Measure, 2> kMeasures = {Measure::kOutage, Measure::kLost};

// Milliseconds or writes. An outage that did not end is longer than any that did.
inline constexpr int64_t kUnended = INT64_MAX;
// Likewise, a ShardLoss is more than any number of writes.
inline constexpr int64_t kLostAllData = INT64_MAX;
inline constexpr int64_t kLostSinceSnapshot = INT64_MAX - 1;
inline bool IsFiniteFigure(int64_t value) { return value < kLostSinceSnapshot; }
int64_t ValueOf(const Trial& trial, Measure measure);
// "5.12 s", "no end", "14", "unsaved", "all data".
std::string ValueText(int64_t value, Measure measure);

struct Finding {
  Question question{};
  std::string not_asked = {};           // why it has no trials
  std::vector<Trial> trials = {};       // by seed
  std::vector<std::string> fails = {};  // why the exit code is 1

  // By Measure: the setting to which a figure above its bound is due, as a sentence; "": none was looked for.
  std::array<std::string, 2> causes = {};

  // The first problem of a trial, with its seed; "": none.
  std::string Problem() const;
  bool has_figures() const { return !trials.empty() && Problem().empty(); }
  // The trial at that percentile; 100: the worst. Requires trials.
  Trial At(int percent, Measure measure) const;
};

// A setting, and what it made of the worst run of one question.
struct Advice {
  std::string setting;  // as lines of a valkey.conf, with ", " between
  std::string_view price;
  Question question{};
  Measure measure{};
  Trial before;
  Trial after;  // the worst of the seeds that were played again
};

// Plays the stories, perhaps side by side. Nullopt: a process died, which was told.
using PlayTrials = std::function<std::optional<std::vector<Trial>>(const std::vector<Scenario>&)>;

struct Study {
  Setting setting;
  uint64_t first_seed = 1;
  uint64_t last_seed = 1;
  std::vector<Finding> findings;
  std::vector<Advice> advice;  // at most one for outages and one for losses

  uint64_t seeds() const { return last_seed - first_seed + 1; }
  bool passed() const;
};

// Fills the trials of the findings that are asked, and the advice. False: `play` failed.
bool FindFigures(Study& study, const PlayTrials& play);
bool FindAdvice(Study& study, const PlayTrials& play);

// The figures of an earlier `whatif --json`.
struct Baseline {
  struct Row {
    std::string name;
    std::array<int64_t, 2> p50;  // by Measure
    std::array<int64_t, 2> worst;
    bool knows_shard_loss = true;  // false: it is of a release that only counted writes
  };
  uint64_t first_seed = 0;
  uint64_t last_seed = 0;
  int64_t writes_per_second = 0;
  std::vector<Row> rows;     // of the questions that had figures
  bool knows_return = true;  // false: it is of a release that lacks the fault `return`
};
// InvalidArgument: it is not that, or has no figures of that server.
absl::StatusOr<Baseline> ReadBaseline(std::string_view bytes, std::string_view server = "norn");

struct Bounds {
  std::array<std::optional<int64_t>, 2> worst;  // by Measure
  std::optional<Baseline> baseline;
  int64_t tolerance_percent = 10;  // above the baseline

  bool any() const { return worst[0] || worst[1] || baseline; }
};
// Fills `causes`: plays the worst run of each finding that is above a bound again, with one setting changed at a time. False: `play` failed.
bool FindCauses(Study& study, const Bounds& bounds, const PlayTrials& play);
// Fills `fails`. A problem always fails; with any bound, so do an outage without end and a question that could not be asked.
void JudgeStudy(Study& study, const Bounds& bounds);

}  // namespace norn::scenarios
