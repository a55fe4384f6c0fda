#pragma once
// Which runs have a ResumeChecker, and under which names its failures are reported.

#include <memory>

#include "scenarios/testbed/checkers/resume_checker.h"
#include "scenarios/testbed/run/runner.h"

namespace norn::scenarios {

// Null: the scenario does not compare the data of replicas.
std::unique_ptr<ResumeChecker> MakeResumeChecker(const Scenario& scenario);
// After the run. A failure that the run has already stays.
void ReportResumes(const ResumeChecker& checker, const Scenario& scenario, RunResult& result);

}  // namespace norn::scenarios
