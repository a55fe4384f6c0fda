#include "scenarios/testbed/run/resume_checks.h"

#include <string>

#include "scenarios/testbed/spec/check_choice.h"

namespace norn::scenarios {
namespace {

void ReportFailure(CheckId check, const std::string& message, const Scenario& scenario,
                   RunResult& result) {
  if (message.empty()) return;
  At(result.checks, check).Fail(message);
  if (!result.passed() || (HasSteps(scenario) && !IsEnforced(check, scenario))) return;
  result.failed_check = kChecks[static_cast<size_t>(check)].name;
  result.message = message;
}

}  // namespace

std::unique_ptr<ResumeChecker> MakeResumeChecker(const Scenario& scenario) {
  const ResumeSection& section = scenario.resume;
  const bool wanted = section.samples || section.forbids_full_syncs ||
                      scenario.drill.kind == "script" || scenario.Checks("same_history_same_data");
  if (!wanted) return nullptr;
  return std::make_unique<ResumeChecker>(ResumeChecker::Options{
      .samples = section.samples, .forbids_full_syncs = section.forbids_full_syncs});
}

void ReportResumes(const ResumeChecker& checker, const Scenario& scenario, RunResult& result) {
  At(result.checks, CheckId::kContinueAlongHistory).examined += checker.compared();
  ReportFailure(CheckId::kContinueAlongHistory, checker.wrong_resume(), scenario, result);
  ReportFailure(CheckId::kBoundedFullSyncs, checker.NeedlessFullSync(), scenario, result);
}

}  // namespace norn::scenarios
