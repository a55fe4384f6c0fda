#pragma once
// Compares what explain says of a simulated run with what happened in it. "Not known" is always allowed; a false statement never is.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/tools/explain/check/run_logs.h"
#include "scenarios/tools/explain/check/true_run.h"
#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/log_incident.h"

namespace norn::scenarios {

// Of a rule, in how many explanations: it found something; the answer differs without it; a false statement is made without it.
struct RuleCount {
  size_t holds = 0, decides = 0, prevents = 0;
};
using RuleCounts = std::map<std::string_view, RuleCount>;

// Explains the incident again without each rule that finds something. `is_false` judges an answer; it may be empty.
void CountRules(const Incident& incident,
                const std::function<bool(const std::vector<Failover>&)>& is_false,
                RuleCounts& counts);

struct TruthVerdict {
  std::string variant;
  std::vector<LogFile> files = {};  // that were explained
  size_t told = 0;                  // failovers
  size_t not_known = 0;             // of these: "not known" or "most likely"
  std::vector<std::string> false_statements = {};
  std::optional<WriteLoss> loss = {};  // that was said, if it was judged
  bool wrong_loss = false;
};

// Compares the verdict on data with the simulator's count, if the run has one.
void JudgeLoss(const TrueRun& run, WriteLoss said, TruthVerdict& verdict);

// Judges the failovers of an incident. `whole`: nothing is missing in its sources, so each promotion must be told.
void JudgeFailovers(const TrueRun& run, const Incident& incident,
                    const std::vector<Failover>& failovers, bool whole, TruthVerdict& verdict);

// Explains the run's logs in each variant (run_logs.h), and its recordings. The seed and the cut decide what is missing. Cuts after
// the first, 0, are only of incomplete logs.
std::vector<TruthVerdict> JudgeExplanations(const TrueRun& run, const RunLogs& logs, uint64_t seed,
                                            uint32_t cut, RuleCounts* rules = nullptr);

}  // namespace norn::scenarios
