#pragma once
// The faults that `whatif` lets happen to a site, each as a scenario that `norn-sim run` can play too.

#include <array>
#include <cstdint>
#include <string_view>

#include "scenarios/testbed/nodes/server_model.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/tools/whatif/site.h"
#include "scenarios/tools/whatif/site_options.h"

namespace norn::scenarios {

enum class Question : uint8_t { kKill, kHost, kReturn, kZone, kPartition, kRestart, kUpgrade };

struct QuestionRow {
  Question question;
  std::string_view name;   // in --faults, JSON and file names
  std::string_view title;  // in the table
  std::string_view doc;
};

inline constexpr std::array<QuestionRow, 7> kQuestions = {{
    {Question::kKill, "kill", "killed process",
     "a primary's process dies and stays away; its host refuses connections"},
    {Question::kHost, "host", "silent host",
     "a primary's host dies with all its nodes, and nothing answers"},
    {Question::kReturn, "return", "returning host",
     "a primary's host dies, and its nodes start again after half a node timeout"},
    {Question::kZone, "zone", "lost zone", "all hosts of one zone fall silent"},
    {Question::kPartition, "partition", "partition",
     "a primary is cut off from all other nodes; clients still reach it"},
    {Question::kRestart, "restart", "rolling restart",
     "each node in any order gets SIGTERM and starts again, once the last is in step"},
    {Question::kUpgrade, "upgrade", "upgrade",
     "from the last release: replicas first, and primaries after CLUSTER FAILOVER"},
}};

inline const QuestionRow& RowOf(Question question) {
  return kQuestions[static_cast<size_t>(question)];
}

// All that a story depends on, beside its question and seed.
struct Setting {
  Site site;
  SiteOptions options;
  int64_t writes_per_second = 200;  // of all clients together
  int64_t latency_ns = 500'000;     // one way, between any two hosts
  DataModel data = {};
  bool valkey = false;  // the nodes follow Valkey's rules (server_model.h)

  std::string_view server() const { return valkey ? "valkey" : "norn"; }
};

// Gives the nodes Valkey's defaults, and leaves out the nodes and options that only norn has.
Setting SettingOfValkey(Setting setting);

// The seed chooses the victim, the most exposed first, and the moment.
Scenario StoryOf(const Setting& setting, Question question, uint64_t seed);

}  // namespace norn::scenarios
