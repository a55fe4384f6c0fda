#include "scenarios/tools/whatif/study.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "scenarios/testbed/run/report.h"
#include "scenarios/testbed/run/run.h"
#include "scenarios/testbed/spec/story_options.h"
#include "scenarios/tools/processes/percentile.h"

namespace norn::scenarios {
namespace {

// A remedy is tried with so many of the worst seeds, and is named if it takes a fifth off.
constexpr size_t kSeedsOfRemedy = 3;
// An outage this much above its baseline is no change, however short that was: the tick of the cluster's timers.
constexpr int64_t kNoiseMs = 100;
// A shorter node timeout is not advised, though it may be named as the cause of an outage.
constexpr int64_t kAdvisedTimeoutMsMin = 2000;
constexpr int64_t kTriedTimeoutMsMin = 500;

struct Remedy {
  std::vector<std::pair<std::string, std::string>> options;
  Measure helps;
  std::string_view price;
};

// Those that would change something.
std::vector<Remedy> RemediesOf(const Setting& setting, int64_t timeout_ms_min) {
  const SiteOptions& options = setting.options;
  const std::string timeout(kNodeTimeoutOption);
  const int64_t timeout_ms = ParseInt64(options.ValueOf(timeout)).value();
  const int64_t shorter_ms =
      std::min<int64_t>(timeout_ms, std::max<int64_t>(timeout_ms / 3000 * 1000, timeout_ms_min));
  std::vector<Remedy> remedies = {
      {{{timeout, std::to_string(shorter_ms)}},
       Measure::kOutage,
       "a node that stalls for that long is replaced"},
      {{{"cluster-replica-no-failover", "no"}},
       Measure::kOutage,
       "replicas take over by themselves"},
      {{{"min-replicas-to-write", "0"}},
       Measure::kOutage,
       "a primary without replicas takes writes"},
      {{{"min-sync-replicas", "0"}}, Measure::kOutage, "a primary without replicas takes writes"},
      {{{"repl-diskless-sync-delay", "0"}},
       Measure::kOutage,
       "replicas that come together get a copy each"},
      {{{"appendonly", "yes"}, {"appendfsync", "always"}},
       Measure::kLost,
       "each write waits for the disk"},
  };
  if (setting.valkey) {
    remedies.push_back(
        {{{"shutdown-on-sigterm", "failover"}}, Measure::kOutage, "it needs Valkey 9.0"});
    remedies.push_back(
        {{{"shutdown-on-sigterm", "failover"}}, Measure::kLost, "it needs Valkey 9.0"});
    remedies.push_back({remedies[0].options, Measure::kLost, remedies[0].price});
  } else if (options.ValueOf("target-sync-replicas") == "0") {
    remedies.insert(
        remedies.begin(),
        {{{"target-sync-replicas", "1"}}, Measure::kLost, "each write waits for a replica"});
  }
  std::erase_if(remedies, [&options](const Remedy& remedy) {
    return std::ranges::all_of(
        remedy.options, [&](const auto& one) { return options.ValueOf(one.first) == one.second; });
  });
  return remedies;
}

// The trials from the best to the worst; of equal ones the lowest seed is the worst.
std::vector<Trial> Ranked(std::vector<Trial> trials, Measure measure) {
  std::ranges::sort(trials, {}, [measure](const Trial& trial) {
    return std::pair(ValueOf(trial, measure), UINT64_MAX - trial.seed);
  });
  return trials;
}

// The findings worth a remedy: the worst of all, and if its outage has no end, the worst of those that have one.
std::vector<const Finding*> WorstFindings(const Study& study, Measure measure) {
  std::vector<const Finding*> ranked;
  const auto worst = [measure](const Finding* one) {
    return ValueOf(one->At(100, measure), measure);
  };
  for (const Finding& finding : study.findings) {
    if (finding.has_figures() && worst(&finding) > 0) ranked.push_back(&finding);
  }
  std::ranges::stable_sort(ranked, std::greater(), worst);
  const auto ended =
      std::ranges::find_if(ranked, [&](const Finding* one) { return IsFiniteFigure(worst(one)); });
  if (ended != ranked.end() && ended != ranked.begin()) return {ranked[0], *ended};
  ranked.resize(std::min<size_t>(ranked.size(), 1));
  return ranked;
}

// Appends the stories that try the remedy on the finding's worst seeds; returns the advice without their outcome.
Advice Propose(const Study& study, const Remedy& remedy, const Finding& finding,
               std::vector<Scenario>& stories) {
  Setting setting = study.setting;
  std::vector<std::string> lines;
  for (const auto& [name, value] : remedy.options) {
    setting.options.Set(name, value);
    lines.push_back(name + " " + value);
  }
  const std::vector<Trial> ranked = Ranked(finding.trials, remedy.helps);
  for (size_t i = 0; i < std::min(kSeedsOfRemedy, ranked.size()); ++i) {
    stories.push_back(StoryOf(setting, finding.question, ranked[ranked.size() - 1 - i].seed));
  }
  return {fmt::format("{}", fmt::join(lines, ", ")),
          remedy.price,
          finding.question,
          remedy.helps,
          ranked.back(),
          {}};
}

int64_t GainOf(const Advice& advice) {
  const int64_t before = ValueOf(advice.before, advice.measure),
                after = ValueOf(advice.after, advice.measure);
  const bool ends_service = advice.after.unended && !advice.before.unended;
  return after < before && after <= before - before / 5 && !ends_service ? before - after : 0;
}

// Says which of the remedies took most off the figure; `after` has a trial for each.
std::string CauseText(const Setting& setting, const std::vector<Remedy>& remedies,
                      const Trial& before, const std::vector<Trial>& after, Measure measure) {
  std::string text = "no setting that was tried changes it, so look at the layout";
  int64_t most = 0;
  for (size_t i = 0; i < remedies.size(); ++i) {
    const int64_t gain = GainOf({"", "", {}, measure, before, after[i]});
    if (gain <= most || after[i].problem[0] != 0) continue;
    most = gain;
    std::vector<std::string> now, then;
    for (const auto& [name, value] : remedies[i].options) {
      const std::string present = setting.options.ValueOf(name);
      if (present == value) continue;
      now.push_back(name + " " + present);
      then.push_back(value);
    }
    text = fmt::format("the cause is {}: with {} it is {}", fmt::join(now, ", "),
                       fmt::join(then, ", "), ValueText(ValueOf(after[i], measure), measure));
  }
  return text;
}

void JudgeAgainst(const Baseline::Row& row, int64_t tolerance_percent, Finding& finding) {
  Finding compared = finding;
  for (Trial& trial : compared.trials) {
    if (!row.knows_shard_loss) trial.shard_loss = ShardLoss::kNone;
  }
  for (const Measure measure : kMeasures) {
    const auto at = static_cast<size_t>(measure);
    for (const auto& [percent, then] :
         {std::pair(50, row.p50[at]), std::pair(100, row.worst[at])}) {
      const int64_t slack = !IsFiniteFigure(then)
                                ? 0
                                : std::max(then * tolerance_percent / 100,
                                           measure == Measure::kOutage ? kNoiseMs : 0);
      const Trial trial = compared.At(percent, measure);
      if (ValueOf(trial, measure) <= then + slack) continue;
      finding.fails.push_back(fmt::format(
          "{} {}: {} with seed {}, and {} in the baseline", percent == 50 ? "p50" : "worst",
          measure == Measure::kOutage ? "outage" : "loss",
          ValueText(ValueOf(trial, measure), measure), trial.seed, ValueText(then, measure)));
    }
  }
}

void JudgeFigures(const Bounds& bounds, Finding& finding) {
  for (const Measure measure : kMeasures) {
    const std::optional<int64_t> bound = bounds.worst[static_cast<size_t>(measure)];
    const Trial worst = finding.At(100, measure);
    if (!bound || ValueOf(worst, measure) <= *bound) continue;
    const std::string& cause = finding.causes[static_cast<size_t>(measure)];
    finding.fails.push_back(fmt::format("worst {}: {} with seed {}, and the bound is {}{}{}",
                                        measure == Measure::kOutage ? "outage" : "loss",
                                        ValueText(ValueOf(worst, measure), measure), worst.seed,
                                        ValueText(*bound, measure), cause.empty() ? "" : "; ",
                                        cause));
  }
  const Trial longest = finding.At(100, Measure::kOutage);
  if (longest.unended && bounds.any() && !bounds.worst[static_cast<size_t>(Measure::kOutage)]) {
    finding.fails.push_back(
        fmt::format("worst outage: no end with seed {}, which meets no bound", longest.seed));
  }
  if (!bounds.baseline) return;
  const auto& rows = bounds.baseline->rows;
  const auto row = std::ranges::find(rows, RowOf(finding.question).name, &Baseline::Row::name);
  if (row != rows.end()) return JudgeAgainst(*row, bounds.tolerance_percent, finding);
  if (finding.question == Question::kReturn && !bounds.baseline->knows_return) return;
  finding.fails.emplace_back(
      "the baseline has no figures for it; make a new one, or choose with --faults");
}

// Tells whether some shard has lost even its oldest write, which its replicas had before the fault.
bool LostOldestWrite(Run& run, int64_t replicated_before_ns) {
  const ClusterHistory& history = run.lists().history;
  for (size_t shard = 0; shard < run.layout().shards; ++shard) {
    const cluster::SlotRange slots = run.layout().SlotsOf(shard);
    const auto oldest = std::ranges::find_if(history.writes, [&](const ListWrite& write) {
      const SlotId slot = history.keys[write.key].slot;
      return write.outcome == Outcome::kAcked && slots.first <= slot && slot <= slots.last;
    });
    if (oldest == history.writes.end() || oldest->complete_ns >= replicated_before_ns) continue;
    const auto id = static_cast<WriteId>(oldest - history.writes.begin() + 1);
    const auto last = std::ranges::find(history.reads.rbegin(), history.reads.rend(), oldest->key,
                                        &ListRead::key);
    if (last != history.reads.rend() && std::ranges::count(last->list, id) == 0) return true;
  }
  return false;
}

ShardLoss ShardLossOf(Run& run, const RunResult& result) {
  // The run's writes may all be in the unsynced end of a log.
  if (result.writes_lost == 0 || run.drawn().Option("appendonly") == "yes") return ShardLoss::kNone;
  const faults::FaultPlan& plan = run.drawn().plan;
  const int64_t lag_ns = 2 * run.scenario().network.latency_ns.high + Duration::Millis(10).ns;
  const int64_t before_ns =
      plan.empty() ? INT64_MAX
                   : static_cast<int64_t>(result.begun_s * 1e9) + plan[0].at.ns - lag_ns;
  if (!LostOldestWrite(run, before_ns)) return ShardLoss::kNone;
  return run.drawn().Option("save").empty() ? ShardLoss::kAllData : ShardLoss::kSinceSnapshot;
}

}  // namespace

Trial PlayTrial(const Scenario& story, const ServerFactory& servers) {
  const RunOptions options{.seed = static_cast<uint64_t>(story.seed)};
  Run run(story, servers, options);
  const RunResult result = run.Play();
  Trial trial{.seed = result.seed,
              .outage_ms = static_cast<int64_t>((result.outage_us + 500) / 1000),
              .unended = result.outages_unended > 0,
              .lost = static_cast<int64_t>(result.writes_lost),
              .acknowledged = static_cast<int64_t>(result.writes_lost + result.writes_survived),
              .shard_loss = ShardLossOf(run, result)};
  const std::vector<std::string> missed = MissedFaults(story, Totals::Of(result, 0));
  std::string problem;
  if (!result.passed()) {
    problem = result.failed_check + ": " + result.message.substr(0, result.message.find('\n'));
    if (result.failed_check == "slots_served")
      problem =
          "a shard stayed down after its nodes returned, and may need an operator; " + problem;
  } else if (!missed.empty()) {
    problem = missed[0];
  } else if (trial.acknowledged == 0 || result.outages_measured == 0) {
    problem = "the cluster took no writes even before the fault";
  }
  problem.copy(trial.problem.data(), trial.problem.size() - 1);
  return trial;
}

int64_t ValueOf(const Trial& trial, Measure measure) {
  if (measure == Measure::kOutage) return trial.unended ? kUnended : trial.outage_ms;
  if (trial.shard_loss == ShardLoss::kNone) return trial.lost;
  return trial.shard_loss == ShardLoss::kAllData ? kLostAllData : kLostSinceSnapshot;
}

std::string ValueText(int64_t value, Measure measure) {
  if (measure == Measure::kLost && !IsFiniteFigure(value))
    return value == kLostAllData ? "all data" : "unsaved";
  if (measure == Measure::kLost) return std::to_string(value);
  return value == kUnended ? "no end" : fmt::format("{:.3f} s", static_cast<double>(value) / 1000);
}

std::string Finding::Problem() const {
  for (const Trial& trial : trials) {
    if (trial.problem[0] != 0) return fmt::format("seed {}: {}", trial.seed, trial.problem.data());
  }
  return "";
}

Trial Finding::At(int percent, Measure measure) const {
  return Percentile(Ranked(trials, measure), percent);
}

bool Study::passed() const {
  return std::ranges::all_of(findings,
                             [](const Finding& finding) { return finding.fails.empty(); });
}

bool FindFigures(Study& study, const PlayTrials& play) {
  std::vector<Scenario> stories;
  std::vector<Finding*> of_story;
  for (Finding& finding : study.findings) {
    for (uint64_t i = 0; i < study.seeds() && finding.not_asked.empty(); ++i) {
      stories.push_back(StoryOf(study.setting, finding.question, study.first_seed + i));
      of_story.push_back(&finding);
    }
  }
  const std::optional<std::vector<Trial>> trials = play(stories);
  for (size_t i = 0; trials && i < trials->size(); ++i) of_story[i]->trials.push_back((*trials)[i]);
  return trials.has_value();
}

bool FindAdvice(Study& study, const PlayTrials& play) {
  std::vector<Advice> tried;
  std::vector<Scenario> stories;
  for (const Remedy& remedy : RemediesOf(study.setting, kAdvisedTimeoutMsMin)) {
    for (const Finding* finding : WorstFindings(study, remedy.helps)) {
      tried.push_back(Propose(study, remedy, *finding, stories));
    }
  }
  if (tried.empty()) return true;
  const std::optional<std::vector<Trial>> trials = play(stories);
  if (!trials) return false;
  const auto each = std::ssize(*trials) / std::ssize(tried);
  auto next = trials->begin();
  for (Advice& advice : tried) {
    const Finding again{.trials = {next, next + each}};
    next += each;
    // The first has the seed of `before`, and is chosen among equals.
    const auto value = [&advice](const Trial& trial) { return ValueOf(trial, advice.measure); };
    advice.after =
        again.has_figures() ? *std::ranges::max_element(again.trials, {}, value) : advice.before;
  }
  for (const Measure measure : kMeasures) {
    const auto gain = [measure](const Advice& one) {
      return one.measure == measure ? GainOf(one) : 0;
    };
    const Advice& best = *std::ranges::max_element(tried, {}, gain);
    if (gain(best) > 0) study.advice.push_back(best);
  }
  return true;
}

bool FindCauses(Study& study, const Bounds& bounds, const PlayTrials& play) {
  for (const Measure measure : kMeasures) {
    const std::optional<int64_t> bound = bounds.worst[static_cast<size_t>(measure)];
    std::vector<Remedy> remedies = RemediesOf(study.setting, kTriedTimeoutMsMin);
    std::erase_if(remedies, [measure](const Remedy& remedy) { return remedy.helps != measure; });
    for (Finding& finding : study.findings) {
      if (!bound || !finding.has_figures()) continue;
      const Trial worst = finding.At(100, measure);
      if (ValueOf(worst, measure) <= *bound) continue;
      std::vector<Scenario> stories;
      for (const Remedy& remedy : remedies)
        Propose(study, remedy, {.question = finding.question, .trials = {worst}}, stories);
      const std::optional<std::vector<Trial>> trials = play(stories);
      if (!trials) return false;
      finding.causes[static_cast<size_t>(measure)] =
          CauseText(study.setting, remedies, worst, *trials, measure);
    }
  }
  return true;
}

void JudgeStudy(Study& study, const Bounds& bounds) {
  for (Finding& finding : study.findings) {
    if (finding.has_figures()) {
      JudgeFigures(bounds, finding);
    } else if (!finding.trials.empty()) {
      finding.fails.push_back("no figures: " + finding.Problem());
    } else if (bounds.any()) {
      finding.fails.emplace_back(
          "it could not be asked, so no bound holds for it; --faults leaves it out");
    }
  }
}

}  // namespace norn::scenarios
