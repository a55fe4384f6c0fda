#include "scenarios/testbed/operations/steps/stage.h"

#include <algorithm>

#include <fmt/format.h>
#include "engine/base/key_slot.h"
#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/fleet.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios::workloads {
namespace {

std::string TagOfShard(const Site& site, size_t shard, const std::vector<std::string>& taken) {
  for (int i = 0;; ++i) {
    std::string tag = fmt::format("{{t{}}}", i);
    if (std::ranges::find(taken, tag) != taken.end()) continue;
    if (!site.is_cluster()) return tag;
    const cluster::SlotRange slots = site.settings().layout.SlotsOf(shard);
    const uint16_t slot = KeySlot(tag).value;
    if (slot >= slots.first.value && slot <= slots.last.value) return tag;
  }
}

bool IsOnlyCopy(const Stage& stage, size_t node) {
  const Site& site = stage.site;
  const NodeView* const view = site.host(node).view();
  if (view == nullptr || !view->self().is_primary()) return false;
  // MIGRATE waits for the target's replicas only with synchronous replication.
  if (!stage.promised && !view->importing().empty()) return true;
  return std::ranges::none_of(site.PresentNodes(), [&](size_t other) {
    const NodeView* const replica = RunningView(site, other);
    return replica != nullptr && replica->self().primary == view->self().id &&
           replica->self().history.has_data;
  });
}

// The engine of an earlier release does not show its data, so the probe tells which writes two nodes have.
void NoteProbedAsReplicated(Stage& stage) {
  const Site& site = stage.site;
  if (site.Option(kReleaseOption, kThisRelease).find(kThisRelease) != std::string::npos) return;
  if (!IsOnlyFault(stage.disruptions, stage.disruptions.size() - 1, stage.recovery)) return;
  for (const ReplicationPair& pair : ReplicationPairs(site)) {
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      if (stage.open_moves.contains(tag)) continue;
      for (const size_t number : stage.probed[{pair.replica, tag}]) {
        stage.writes.NoteReplicated(static_cast<WriteId>(number));
      }
    }
  }
}

}  // namespace

Stage::Stage(Site& on)
    : site(on),
      promised(on.run().observer().writes().settings().synchronous),
      recovery(on.run().observer().writes().settings().recovery),
      ids(on.nodes()),
      was_replica(on.nodes()),
      served_at(kScriptTags, on.Now()),
      secret(on.Option("cluster-secret", "")),
      record(on.run().lists()),
      observer(on.run().observer()),
      disruptions(observer.disruptions()),
      writes(observer.writes()),
      outages(observer.outages()),
      lists(on, record.history, writes) {
  CHECK(site.Now() == site.world().now());

  for (size_t tag = 0; tag < kScriptTags; ++tag) {
    const size_t shard = site.is_cluster() ? tag % site.settings().layout.shards : 0;
    tags.push_back(TagOfShard(site, shard, tags));
    record.history.keys[record.AddKey(ListOf(tag))].has_elements = true;
  }
  for (NodeNumber node = 0; !site.is_cluster() && node < site.nodes(); ++node) {
    writes.members().Set(node, cluster::SlotSet::All(), site.Now());
  }
  tags.push_back(TagOfShard(site, 0, tags));
}

Disruption& Stage::Begin(size_t node, Costs costs) {
  // The others need no proxy, for anything.
  if (site.is_proxy(node) && (costs & cost::kFault) != 0)
    costs = cost::kAway | (costs & cost::kStop);
  if (fleet != nullptr && (costs & cost::kFault) != 0) fleet->NoteReplicatedValues();
  Disruption& disruption = observer.Begin(node, costs);
  if (!site.is_cluster()) disruption.led = node == 0 || Awaits(cost::kRoles);
  if (site.is_cluster() && (costs & cost::kFault) != 0) {
    struck_only_copy |= IsOnlyCopy(*this, node);
    NoteProbedAsReplicated(*this);
  }
  return disruption;
}

void Stage::Tell(const std::string& line) const {
  site.env().Log(env::LogLevel::kNotice, line);
  site.script_counts().performed.push_back(
      fmt::format("{:.6f} s {}", (site.Now() - Instant{0}).seconds(), line));
}

Answer Stage::Order(Caller& caller, size_t node, const Words& command) {
  const OperatorCommands::Id id = observer.commands().Sent(static_cast<NodeNumber>(node), command);
  Answer answer = caller.Ask(node, Commands{command});
  if (answer.ok()) {
    observer.commands().Accepted(id);
  } else if (answer.answered() || !answer.sent) {
    observer.commands().Refused(id);
  }
  return answer;
}

void Stage::Meet(Caller& caller, size_t node, size_t other) {
  Order(caller, node, Args("CLUSTER MEET {} {}", site.host(other).node()->ip(), kServerPort));
}

std::optional<Duration> Stage::NextStepWithin(Duration span) const {
  const auto next = steps_due.upper_bound(site.Now());
  if (next == steps_due.end() || *next - site.Now() > span) return std::nullopt;
  return *next - site.Now();
}

bool Stage::HappenedAt(size_t node, Costs costs, Instant since) const {
  return scenarios::HappenedAt(disruptions, node, costs, since);
}

uint16_t Stage::SlotOf(size_t tag) const { return KeySlot(tags[tag]).value; }

Words Stage::Expand(Words words) const {
  for (std::string& word : words) {
    std::ranges::replace(word, '~', ' ');
    const size_t open = word.find('(');
    const size_t close = word.find(')');
    if (!word.starts_with('$') || open == std::string::npos || close == std::string::npos) continue;
    const std::optional<uint64_t> number = ParseUint64(word.substr(open + 1, close - open - 1));
    if (!number) continue;
    const std::string name = word.substr(1, open - 1);
    const std::string rest = word.substr(close + 1);
    if (name == "id") word = ids[*number % ids.size()] + rest;
    if (name == "ip") word = site.host(*number % ids.size()).node()->ip() + rest;
    if (name == "slot") word = std::to_string(SlotOf(*number % kScriptTags)) + rest;
    if (name == "tag") word = tags[*number % kScriptTags] + rest;
    if ((name != "first" && name != "last") || !site.is_cluster()) continue;
    const ClusterLayout& layout = site.settings().layout;
    const cluster::SlotRange slots = layout.SlotsOf(*number % layout.shards);
    word = std::to_string((name == "first" ? slots.first : slots.last).value) + rest;
  }
  return words;
}

Words Stage::NextChatter() {
  Words words = Expand(DrawChatter(site.prng(), site.nodes()));
  // On the normal port a flush overrides the shared libraries and scripts of one node.
  const bool flushes = words.size() > 1 && words[1] == "FLUSH";
  if (flushes && HasWatcher(site, "shared")) words[1] = "HELP";
  if (words.size() > 1 && words[1] == "UNBLOCK") unblocked_at = site.Now();
  return words;
}

void Stage::LearnId(Caller& caller, size_t node) {
  if (!site.is_cluster()) return;
  const Answer answer = caller.Ask(node, "CLUSTER MYID");
  if (answer.ok()) ids[node] = answer.text();
}

}  // namespace norn::scenarios::workloads
