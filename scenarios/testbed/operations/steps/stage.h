#pragma once
// What the parts of the drill `script` share.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <algorithm>
#include <string_view>
#include "scenarios/testbed/checkers/cluster/allowances.h"
#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/cluster/observer.h"
#include "scenarios/testbed/clients/cluster_client.h"
#include "scenarios/testbed/operations/steps/caller.h"
#include "scenarios/testbed/operations/steps/list_recorder.h"

namespace norn::scenarios::workloads {

// Tag t is of shard t modulo the shards at first.
inline constexpr size_t kScriptTags = 4;
// One more of shard 0, for the watchers; it has no list, and never moves.
inline constexpr size_t kWatchedTag = kScriptTags;
// An operator waits so long for a reply.
inline constexpr Duration kOrderTimeout = Duration::Seconds(4);

inline bool HasWatcher(const Site& site, std::string_view name) {
  return std::ranges::count(site.scenario().drill.watchers, name) > 0;
}

class DrawnKeys;
class Fleet;

struct Stage {
  explicit Stage(Site& on);

  // Notes an action that begins now.
  Disruption& Begin(size_t node, Costs costs);
  // Sends an operator's command, and tells the checkers of it and of its reply.
  Answer Order(Caller& caller, size_t node, const Words& command);
  // Orders `node` to meet `other`.
  void Meet(Caller& caller, size_t node, size_t other);
  // A line for `norn-sim run --log`, and for the report of a failure.
  void Tell(const std::string& line) const;
  // Tells why a step does nothing, and returns false.
  bool Idle(const std::string& why) const {
    Tell(why);
    return false;
  }
  // An action that the manual has no recipe for keeps the cluster from healing, so no client may wait for that.
  bool CannotHeal() const { return Awaits(cost::kRuin); }
  // Tells whether a cost that outlasts its disruption still applies to some node. For an operator's decisions; checks ask `allowances`.
  bool Awaits(Costs costs) const { return AnyAppliesSince(disruptions, costs, site.Now()); }
  bool AllowsForTag(Costs costs, size_t tag, Instant since) const {
    return allowances.ForSlot(costs, SlotId{SlotOf(tag)}, since);
  }
  // At that node, at some moment since then.
  bool HappenedAt(size_t node, Costs costs, Instant since) const;
  // Tells whether the true state has let the cluster serve within the last two seconds.
  bool WasAbleRecently() const { return outages.able_at() >= site.Now() - Duration::Seconds(2); }
  uint16_t SlotOf(size_t tag) const;
  std::string ListOf(size_t tag) const { return tags[tag] + "writes"; }
  // Puts what they stand for in place of $id(N), $ip(N), $slot(T), $tag(T), $first(S), $last(S), and a blank in place of '~'.
  Words Expand(Words words) const;
  // A command that costs nothing, ready to be sent.
  Words NextChatter();
  // Returns the time until the next step is due, if that is within `span`. A client can then have work in progress at that step.
  std::optional<Duration> NextStepWithin(Duration span) const;
  // Asks a node for its id, where it answers.
  void LearnId(Caller& caller, size_t node);

  Site& site;
  const bool promised;  // synchronous replication is on at the start
  const Duration recovery;
  std::vector<std::string> tags;  // and kWatchedTag
  std::vector<std::string> ids;   // by node
  std::vector<bool> was_replica;
  std::vector<Instant> served_at;       // by tag: when the latest acknowledged write was sent
  std::map<size_t, size_t> open_moves;  // by tag: a node of the shard that it goes to
  std::set<size_t> stopped;           // nodes that one step or the provider is stopping or starting
  std::set<std::string> removed_ids;  // by the step `remove`
  std::set<size_t> joining;           // nodes that the step `join` has started
  std::vector<bool> user_changes;     // of the step `user`: whether each was acknowledged
  Fleet* fleet = nullptr;
  DrawnKeys* drawn_keys = nullptr;  // null without `clients.varied`
  std::optional<size_t> witness;
  std::string secret;  // "": there is none, or it is being changed
  size_t steps_begun = 0;
  Instant unblocked_at = Instant::Past();  // when the last CLIENT UNBLOCK was drawn
  bool only_planned = true;  // none of them may disturb a client of an endpoint (IsPlanned)
  ClusterRecord& record;
  Observer& observer;
  Disruptions& disruptions;
  WriteChecker& writes;
  const Allowances& allowances = writes.allowances();
  OutageChecker& outages;
  ListRecorder lists;
  bool calm = false;   // the trouble is over, and so is the work of most clients
  bool ended = false;  // all has healed
  std::set<Instant> steps_due;
  bool struck_only_copy = false;  // a fault has hit a primary whose keys no replica need have
  // By node and tag: the last writes that the probe has seen there.
  std::map<std::pair<size_t, size_t>, std::vector<size_t>> probed;
};

}  // namespace norn::scenarios::workloads
