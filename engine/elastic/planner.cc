#include "engine/elastic/planner.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/elastic/demand.h"
#include "engine/elastic/fleet.h"
#include "engine/elastic/moves.h"
#include "engine/elastic/roles.h"
#include "engine/elastic/round.h"

namespace norn::elastic {
namespace {

void DescribeNodes(Round& round) {
  Figures& figures = round.plan.figures;
  for (const NodeFacts& node : round.survey.nodes) {
    const bool fixed = node.report ? node.report->duty == Duty::kFixed : node.endpoint_only;
    figures.nodes += !node.away && !fixed;
    // A drained node is among `nodes`, but another has to do its work.
    figures.nodes_wanted += !node.away && !fixed && round.IsDrained(node);
    const bool has_role = round.IsInShard(node) || (node.witness && !fixed);
    if (round.IsDrained(node) && has_role) figures.draining.push_back(node.name);
  }
  for (const NodeFacts* node : round.idle) {
    if (node->away || (node->report && node->report->duty == Duty::kFixed)) continue;
    const std::optional<FleetFacts>& fleet = round.survey.fleet;
    const bool retired = !node->report || node->report->duty == Duty::kRetired;
    if (retired && fleet && node->number && *node->number >= fleet->size) {
      round.Say(State::kWaiting, fmt::format("the provider is ending {}", node->name));
      continue;
    }
    const std::string_view flaw = !node->report            ? std::string_view(node->silence)
                                  : !node->report->enabled ? "lacks the option elastic-shards"
                                  : node->report->has_keys ? "has keys but no slots"
                                                           : "";
    if (!flaw.empty()) round.Say(State::kWaiting, fmt::format("{} {}", node->name, flaw));
  }
}

void DescribeVoters(Round& round) {
  for (const Shard& shard : round.shards) {
    if (shard.slot_count == 0) continue;
    for (const NodeFacts* node : shard.nodes()) {
      if (!node->report || node->votes) continue;
      round.Say(shard.primary->votes ? State::kHealing : State::kGrowing,
                fmt::format("{} has yet to get its vote", node->name));
    }
  }
}

// Primaries first: their clients get the errors.
void DescribeRefusals(Round& round) {
  for (const bool primaries : {true, false}) {
    for (const Shard& shard : round.shards) {
      for (const NodeFacts* node : primaries ? Nodes{shard.primary} : shard.followers()) {
        if (!node->report || node->report->write_refusal.empty()) continue;
        round.Say(State::kWaiting, fmt::format("{} {}", node->name, node->report->write_refusal));
      }
    }
  }
}

void DescribeMoves(Round& round, const Demand& demand) {
  const Figures& figures = round.plan.figures;
  if (std::ranges::none_of(round.shards, &Shard::moving)) return;
  // The load of a shard is not known for a moment after it has got its slots.
  const auto is_new = [](const Shard& shard) {
    return shard.slot_count == 0 || (shard.primary->report && !shard.report().load_known);
  };
  const auto empties = [](const Shard& shard) {
    return shard.primary->report && shard.slot_count > 0 &&
           shard.report().slots_leaving == shard.slot_count;
  };
  const bool shrinks =
      demand.shrink_to < round.shards.size() || std::ranges::any_of(round.shards, empties);
  const State state = shrinks                                     ? State::kShrinking
                      : std::ranges::any_of(round.shards, is_new) ? State::kGrowing
                                                                  : State::kBalancing;
  if (figures.slots_moving == 0) return round.Say(state, "slots are changing hands");
  round.Say(state, fmt::format("moving {}, of which {} are copied",
                               Counted(figures.slots_moving, "slot"), figures.slots_copied));
}

// P3.
void Halt(Plan& plan, State state, std::string reason) {
  plan.steps.clear();
  plan.forget.clear();
  plan.resize.reset();
  plan.state = state;
  plan.reason = std::move(reason);
}

}  // namespace

Plan MakePlan(const Survey& survey, Timers& timers) {
  Round round(survey, timers);
  const Demand demand = AssessDemand(round);
  DescribeMoves(round, demand);
  SizeFleet(round, demand, CountExtraNodes(round, demand));
  Roles roles(round, demand);
  roles.Heal();
  if (round.led) Grow(round, demand, roles.FormShards());  // P1
  roles.AppointWitness();
  Shrink(round, demand);
  roles.Tidy();
  ReleaseNodes(round);
  ForgetNodes(round);
  roles.SpreadPrimaries();
  DescribeNodes(round);
  DescribeVoters(round);
  DescribeRefusals(round);
  if (round.plan.resize) round.Say(State::kWaiting, round.plan.resize->text);
  if (!round.may_tidy) {
    round.Say(State::kWaiting, "an operator has changed roles or slots: only healing and growing");
  }
  if (const uint32_t missing = round.plan.figures.replicas_missing; missing > 0) {
    round.Say(State::kWaiting, fmt::format("the shards lack {}", Counted(missing, "replica")));
  }
  round.Say(State::kSteady, "every shard has its replicas and room to spare");

  Plan plan = std::move(round.plan);
  const auto outdated = std::ranges::find_if(survey.nodes, &NodeFacts::outdated);
  if (survey.goals.paused) {
    const bool wants = plan.state != State::kSteady;
    Halt(plan, State::kPaused,
         wants ? "paused by an operator; otherwise: " + plan.reason : "paused by an operator");
  } else if (outdated != survey.nodes.end()) {
    Halt(plan, State::kWaiting,
         fmt::format("{} runs a release without the controller: upgrade or forget it",
                     outdated->name));
  }
  return plan;
}

}  // namespace norn::elastic
