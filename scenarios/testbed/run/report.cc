#include "scenarios/testbed/run/report.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/number.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/names.h"

namespace norn::scenarios {
namespace {

struct DiskRow {
  uint64_t sim::DiskCounters::*counter;
  std::string_view name;
};
constexpr DiskRow kDiskRows[] = {
    {&sim::DiskCounters::operations, "operations"},
    {&sim::DiskCounters::crash_points, "crash points reached"},
    {&sim::DiskCounters::sectors_lost, "sectors lost"},
    {&sim::DiskCounters::names_lost, "names lost"},
    {&sim::DiskCounters::writes_torn, "writes torn"},
    {&sim::DiskCounters::writes_reordered, "reordered"},
    {&sim::DiskCounters::sectors_reordered, "sectors reordered"},
    {&sim::DiskCounters::errors, "errors"},
    {&sim::DiskCounters::failed_syncs, "failed syncs"},
    {&sim::DiskCounters::lies, "lies"},
    {&sim::DiskCounters::full, "writes without room"},
    {&sim::DiskCounters::slowed, "slowed"},
    {&sim::DiskCounters::bits_flipped, "bits flipped"},
    {&sim::DiskCounters::short_reads, "short reads"},
};

}  // namespace

std::string ResultLine(const RunResult& result, double wall_s) {
  std::string line =
      fmt::format("seed={} hash={:016x} virtual_s={:.1f} wall_s={:.2f} events={}{} ", result.seed,
                  result.hash, result.virtual_s, wall_s, result.events, result.script.figures);
  if (result.outages_measured > 0) line += fmt::format("outage_s={:.3f} ", OutageSeconds(result));
  uint64_t idle_steps = 0;
  for (const auto& [verb, count] : result.script.idle_steps) idle_steps += count;
  if (idle_steps > 0) line += fmt::format("idle_steps={} ", idle_steps);
  if (CountsLosses(result)) line += fmt::format("lost={} ", result.writes_lost);
  return line + "result=" + (result.passed() ? "pass" : "FAIL check=" + result.failed_check);
}

double OutageSeconds(const RunCounts& run) { return static_cast<double>(run.outage_us) / 1e6; }

bool CountsLosses(const RunCounts& run) { return run.writes_survived + run.writes_lost > 0; }

std::string FiguresText(const RunCounts& run) {
  std::string text = "It never took writes.";
  if (run.outages_measured > 0) {
    text = fmt::format("Longest outage of writes: {:.3f} s{}.", OutageSeconds(run),
                       run.outages_unended > 0 ? "; one lasted until the scenario's end" : "");
  }
  if (!CountsLosses(run)) return text + " Lost writes are not counted in this scenario.";
  return text + fmt::format(" Acknowledged writes lost: {} of {}.", run.writes_lost,
                            run.writes_lost + run.writes_survived);
}

std::string FailureText(const RunResult& result, std::string_view program, std::string_view file) {
  std::string message = result.message;
  if (!message.empty() && message.back() == '\n') message.pop_back();
  return fmt::format("seed {} fails {}:\n  {}\n  drawn: {}\n  again: {} run {} --seed {}\n",
                     result.seed, result.failed_check, message, result.drawn, program, file,
                     result.seed);
}

Totals Totals::Of(const RunResult& result, double wall_s) {
  Totals totals;
  totals.runs = 1;
  totals.passes = result.passed() ? 1 : 0;
  static_cast<RunCounts&>(totals) = result;
  totals.wall_us = static_cast<uint64_t>(wall_s * 1e6);
  for (size_t i = 0; i < kCheckCount; ++i) {
    totals.examined[i] = result.checks[i].examined;
    totals.failures[i] = result.checks[i].failures;
  }
  for (size_t i = 0; i < kFaultKinds; ++i) totals.faults[i] = result.faults[i];
  totals.covers = result.covers;
  totals.interruptions = result.interruptions;
  return totals;
}

std::vector<uint64_t*> Totals::Fields() {
  std::vector<uint64_t*> fields = {&runs, &passes, &wall_us};
  for (uint64_t RunCounts::*const counter : kRunCounters) fields.push_back(&(this->*counter));
  for (const DiskRow& row : kDiskRows) fields.push_back(&(disk.*row.counter));
  for (uint64_t& count : examined) fields.push_back(&count);
  for (uint64_t& count : failures) fields.push_back(&count);
  for (FaultCount& fault : faults) {
    fields.insert(fields.end(), {&fault.armed, &fault.fired, &fault.effect});
  }
  for (uint64_t& count : covers) fields.push_back(&count);
  for (InterruptionCount& count : interruptions) {
    fields.insert(fields.end(), {&count.seen, &count.hit, &count.torn});
  }
  return fields;
}

void Totals::Add(const Totals& other) {
  Totals copy = other;
  const std::vector<uint64_t*> from = copy.Fields();
  const std::vector<uint64_t*> to = Fields();
  for (size_t i = 0; i < to.size(); ++i) *to[i] += *from[i];
}

std::string Totals::Encode() const {
  Totals copy = *this;
  std::string line = "#";
  for (const uint64_t* field : copy.Fields()) line += ' ' + std::to_string(*field);
  return line;
}

bool Totals::Decode(std::string_view line) {
  if (!line.starts_with('#')) return false;
  line.remove_prefix(1);
  for (uint64_t* field : Fields()) {
    if (!line.starts_with(' ')) return false;
    line.remove_prefix(1);
    const size_t end = std::min(line.find(' '), line.size());
    const std::optional<uint64_t> value = ParseUint64(line.substr(0, end));
    if (!value) return false;
    *field = *value;
    line.remove_prefix(end);
  }
  return line.empty();
}

std::string Summary(const Scenario& scenario, const Totals& totals, double elapsed_s) {
  const double busy_s = static_cast<double>(totals.wall_us) / 1e6;
  std::string text =
      fmt::format("{}: {} runs, {} passed, {} failed; {:.1f} s, {:.1f} seeds/s\n", scenario.name,
                  totals.runs, totals.passes, totals.runs - totals.passes, elapsed_s,
                  static_cast<double>(totals.runs) / std::max(elapsed_s, 1e-6));
  text += fmt::format("  {} commands answered ({:.0f} a second of a core), {} events\n",
                      totals.commands,
                      static_cast<double>(totals.commands) / std::max(busy_s, 1e-6), totals.events);
  text += fmt::format(
      "  {} operations, {} of unknown outcome; {} connections, {} lost; EXEC done {}, refused {}\n",
      totals.operations, totals.operations_unknown, totals.connections, totals.connections_lost,
      totals.exec_done, totals.exec_refused);
  text += fmt::format("  {} restarts, {} refused; acknowledged writes found again {}, lost {}\n",
                      totals.restarts, totals.refusals, totals.writes_survived, totals.writes_lost);
  if (totals.release_changes > 0) {
    text +=
        fmt::format("  {} nodes started as another release than before\n", totals.release_changes);
  }
  if (totals.disk.operations > 0) {
    text += "  disk:";
    const char* separator = " ";
    for (const DiskRow& row : kDiskRows) {
      if (totals.disk.*row.counter == 0) continue;
      text += fmt::format("{}{} {}", separator, totals.disk.*row.counter, row.name);
      separator = ", ";
    }
    text += "\n";
  }
  for (const CheckRow& check : kChecks) {
    if (!scenario.Checks(std::string(check.name))) continue;
    const size_t i = static_cast<size_t>(check.id);
    text += fmt::format("  check {:<16} examined {}, failures {}\n", check.name, totals.examined[i],
                        totals.failures[i]);
  }
  for (const FaultRow& row : kFaultRows) {
    const size_t i = static_cast<size_t>(row.kind);
    if (!scenario.HasFault(row.kind)) continue;
    const FaultCount& count = totals.faults[i];
    text += fmt::format("  fault {:<16} armed in {} runs, fired {}, effect {}\n", row.name,
                        count.armed, count.fired, count.effect);
  }
  return text;
}

namespace {

// In the course of a run, by its upgrade or with each life.
bool ChangesReleases(const Scenario& scenario) {
  const auto takes_turns = [](const OptionChoice& choice) {
    return choice.name == kReleaseOption && choice.values[0].find(' ') != std::string::npos;
  };
  const UpgradeSection& upgrade = scenario.upgrade;
  return (upgrade.enabled() && upgrade.every_ns.high > 0 && upgrade.from != upgrade.to) ||
         std::ranges::any_of(scenario.node.options, takes_turns);
}

}  // namespace

std::vector<std::string> MissedFaults(const Scenario& scenario, const Totals& totals) {
  std::vector<std::string> missed;
  for (const FaultRow& row : kFaultRows) {
    if (!scenario.plan || !scenario.HasFault(row.kind)) continue;
    if (totals.faults[static_cast<size_t>(row.kind)].fired > 0 || totals.runs == 0) continue;
    missed.push_back(fmt::format("planned fault {} never happened", row.name));
  }
  return missed;
}

std::vector<std::string> Idlers(const Scenario& scenario, const Totals& totals) {
  std::vector<std::string> idlers;
  for (const FaultRow& row : kFaultRows) {
    const size_t i = static_cast<size_t>(row.kind);
    if (scenario.HasFault(row.kind) && totals.faults[i].effect == 0) {
      idlers.push_back(fmt::format("fault {} never had an effect", row.name));
    }
  }
  for (const CheckRow& check : kChecks) {
    const bool must = !scenario.judges_all || HasOccasion(check.id, scenario);
    if (must && scenario.Checks(std::string(check.name)) &&
        totals.examined[static_cast<size_t>(check.id)] == 0) {
      idlers.push_back(fmt::format("check {} never examined anything", check.name));
    }
  }
  if (ChangesReleases(scenario) && totals.release_changes == 0) {
    idlers.emplace_back("no node changed its release");
  }
  return idlers;
}

}  // namespace norn::scenarios
