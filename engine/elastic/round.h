#pragma once
// One round of the planner: the survey arranged by shards, and the plan while its parts add to it.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/elastic/plan.h"
#include "engine/elastic/survey.h"
#include "engine/elastic/timers.h"

namespace norn::elastic {

using Nodes = std::vector<const NodeFacts*>;

// A primary with its replicas. A node's own report says which role it has; without one, the controller's view does.
struct Shard {
  const NodeFacts* primary = nullptr;
  Nodes replicas = {};
  // Replicas that may not take over. They vote, but fill no place, and leave only if they are drained or lost, or the shard is empty.
  Nodes readers = {};
  uint32_t slot_count = 0;
  bool moving = false;  // slots are on their way from or to it
  // The primary and every replica that has not failed have reported, they agree with the view, and no failover is under way.
  bool sure = true;

  // The primary and `replicas`.
  Nodes members() const;
  // `replicas` and `readers`.
  Nodes followers() const;
  // The primary and its followers.
  Nodes nodes() const;
  // Requires: the primary has reported.
  const Report& report() const { return *primary->report; }
  const std::string& name() const { return primary->name; }
  // Tells whether it may give or take slots: nothing else changes in it, and its replicas have their copies.
  bool IsCalm() const;
};

class Round {
 public:
  // Both outlive it.
  Round(const Survey& survey, Timers& timers);

  const Goals& goals() const { return survey.goals; }
  uint32_t shard_size() const { return 1 + goals().replicas; }

  // Tells whether the node's options keep it from taking over. False where that holds for all: the operator then promotes replicas.
  bool IsReadOnly(const NodeFacts& node) const {
    return any_may_lead_ && node.report && !node.report->may_lead;
  }
  bool IsLost(const NodeFacts& node) const;
  bool IsDrained(const NodeFacts& node) const;
  // Tells whether the provider is to end the node, once its roles are handed on.
  bool IsExcess(const NodeFacts& node) const;
  bool IsLeaving(const NodeFacts& node) const { return IsDrained(node) || IsExcess(node); }
  // Tells whether slots, a primary or replicas tie the node to a shard.
  bool IsInShard(const NodeFacts& node) const { return in_shards_.contains(&node); }
  bool HasStep(const NodeFacts& node) const { return stepped_.contains(&node); }

  // Counts the replicas that have their copies and may take over, up to the number that a shard is to have.
  uint32_t CopiesOf(const Shard& shard) const;

  // Returns the use above which a primary is to give slots away, and the most that it may be given. Requires: it has reported.
  Use MarkOf(const NodeFacts& node) const;
  Use BrimOf(const NodeFacts& node) const;
  // Returns its use as a share of its mark. Requires: its primary has reported.
  double PressureOf(const Shard& shard) const;

  // Orders the step, unless the node has one already. `text` continues a sentence that begins with the node's name.
  void Order(const NodeFacts& node, Step step, State state, const std::string& text);
  // The plan shows the first reason of the most urgent state.
  void Say(State state, std::string reason);
  // Asks for the weights of a shard's slots, and tells whether they are there.
  bool Weigh(const Shard& shard);

  const Survey& survey;
  Timers& timers;
  Plan plan;

  std::vector<Shard> shards;  // that have slots or are getting their first
  std::vector<Shard> empty;   // primaries without slots that have replicas
  Nodes loose;                // replicas of a node that is unknown or no primary
  Nodes idle;                 // all others, also those that have failed; by number
  uint32_t zone_count = 0;
  uint32_t host_count = 0;
  // Every shard has a primary that has not failed, and that has its data as far as is known.
  bool led = true;
  // Moreover every slot has one owner, and all members of shards that have not failed have reported.
  bool whole = true;
  // No operator has changed roles or slots lately, so what is only untidy may be changed.
  bool may_tidy = true;
  // Set by the fleet's part: the lowest number that is to go, one above the highest whose node is still to come, and whether any that
  // is needed is.
  std::optional<uint32_t> excess_from;
  uint32_t coming_below = 0;
  bool expects_nodes = false;

 private:
  void Arrange();
  void Judge(Shard& shard, bool serves);

  bool any_may_lead_ = false;
  std::set<const NodeFacts*> in_shards_;
  std::set<const NodeFacts*> stepped_;
};

// Nodes outside the provider's set come first, as they are never released.
inline int64_t RankOf(const NodeFacts& node) { return node.number ? int64_t{*node.number} : -1; }

// Returns "1 node" or "2 nodes".
std::string Counted(uint64_t count, std::string_view noun);
// Returns the whole seconds until a timer that shows `held` reaches `due`.
int64_t SecondsLeft(Duration held, Duration due);

}  // namespace norn::elastic
