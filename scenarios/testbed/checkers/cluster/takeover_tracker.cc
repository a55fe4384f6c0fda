#include "scenarios/testbed/checkers/cluster/takeover_tracker.h"

#include <algorithm>
#include <string>

#include <utility>
#include "engine/base/number.h"
#include "scenarios/testbed/checkers/cluster/cache_shard.h"

namespace norn::scenarios {
namespace {

constexpr Duration kFollowingPeriod = Duration::Millis(100);

}  // namespace

TakeoverTracker::TakeoverTracker(const SeenCluster& seen, const Disruptions& disruptions,
                                 WriteChecker& checker)
    : seen_(seen), disruptions_(disruptions), checker_(checker), records_(seen.size()) {}

void TakeoverTracker::See(const Sighting& sighting) {
  const cluster::ClusterNode& self = sighting.view->self();
  NoteSlots(sighting.node, *sighting.view);
  NodeRecord& record = records_[sighting.node];
  record.has_served = true;
  const bool stays_in_shard = self.owns_slots() || record.shard == self.shard;
  if (self.is_primary() && (sighting.first || !record.is_primary)) {
    if (stays_in_shard) Open(sighting.node, sighting.first);
    record.leads = true;
  }
  record.followed = self.is_primary() ? std::nullopt : seen_.LastNumberOf(self.primary);
  // A primary that got TAKEOVER may win the tie with a rival that has led meanwhile. It then takes over without a change of its role.
  if (record.leads && record.followed && stays_in_shard && seen_.Runs(*record.followed)) {
    const NodeRecord& winner = records_[*record.followed];
    if (winner.is_primary && !winner.leads && winner.open == nullptr &&
        HappenedAt(disruptions_, *record.followed, cost::kOverrules, Instant{0}))
      Open(*record.followed, /*restarted=*/false);
  }
  record.is_primary = self.is_primary();
  record.is_empty_replica = !self.is_primary() && !self.history.has_data;
  record.leads &= self.is_primary();
  record.shard = self.shard;
}

void TakeoverTracker::NoteSlots(NodeNumber node, const NodeView& view) {
  const cluster::ClusterNode& self = view.self();
  cluster::SlotSet slots;
  for (const auto& [id, known] : view.nodes()) {
    if (known.shard != self.shard && id != self.primary) continue;
    for (const cluster::SlotRange& range : known.slots) slots.SetRange(range);
  }
  for (const auto& [slot, source] : view.importing()) slots.Set(slot);
  checker_.members().Set(node, slots, Now(), self.shard);
}

void TakeoverTracker::Open(NodeNumber node, bool restarted) {
  NodeRecord& record = records_[node];
  Takeover takeover{.node = node,
                    .began = Now(),
                    .in_cache = IsInCache(seen_, disruptions_, node),
                    .was_empty = !restarted && record.is_empty_replica};
  NoteHeld(node);
  for (NodeNumber other = 0; other < records_.size(); ++other) {
    const bool member = other != node && records_[other].shard == seen_[node].shard;
    if (other == node ? restarted : record.followed == other || (member && records_[other].leads)) {
      takeover.former_primaries.push_back(other);
    }
    if (!member) continue;
    takeover.members.push_back(other);
    NoteHeld(other);
  }
  takeover.counts = !restarted || takeover.is_restart();
  record.open = &checker_.Add(std::move(takeover));
  record.elected = false;
}

void TakeoverTracker::Look() {
  checker_.stored().SetTime(Now());
  for (NodeNumber node = 0; node < records_.size(); ++node) {
    NoteLife(node);
    NodeRecord& record = records_[node];
    if (record.open != nullptr) Continue(node);
    if (record.is_empty_replica && seen_.view(node) != nullptr)
      record.is_empty_replica = !seen_.view(node)->self().history.has_data;
  }
  if (Now() < following_due_at_) return;
  following_due_at_ = Now() + kFollowingPeriod;
  for (NodeNumber node = 0; node < records_.size(); ++node) NoteFollowing(node);
}

void TakeoverTracker::Hear(NodeNumber node, std::string_view line) {
  StoredWrites& stored = checker_.stored();
  stored.SetTime(Now());
  const auto has_aof = [&] { return seen_.host(node).Option("appendonly") == "yes"; };
  const bool saves =
      line == "Background saving started" || line.starts_with("Saving the final RDB snapshot");
  const bool rewrites = line == "Background append only file rewriting started";
  const bool saved = line.starts_with("DB saved on disk");
  const bool rewritten = line == "Background AOF rewrite finished successfully";
  if ((saves || rewrites) && rewrites == has_aof()) {
    NoteHeld(node);
    stored.BeginSave(node);
  }
  if ((saved || rewritten) && rewritten == has_aof()) stored.CompleteSave(node);
  if (line.starts_with("Full resync from primary") ||
      line.starts_with("The primary sends the snapshot over a separate connection"))
    stored.BeginFullSync(node);
  const bool loaded = line.starts_with("Done loading RDB") || line.starts_with("DB loaded from");
  if (loaded && HappenedAt(disruptions_, node, cost::kRuin, Instant::Past()))
    checker_.NoteLoad(Now());
}

void TakeoverTracker::NoteLife(NodeNumber node) {
  NodeRecord& record = records_[node];
  const ServerHost& host = seen_.host(node);
  const bool is_down = host.node()->state() == sim::NodeState::kDown;
  const bool has_died = std::exchange(record.deaths, host.deaths()) != host.deaths();
  if (std::exchange(record.is_down, is_down) == is_down && !has_died) return;
  if (has_died) {
    checker_.stored().NoteEnd(node, host.died_at(), AofPromiseOf(host), host.machine_died());
    record.has_served = false;
  }
  if (host.Unreliable() || host.disk().UsedBytes() == 0) checker_.stored().Restore(node, {});
}

void TakeoverTracker::NoteFollowing(NodeNumber node) {
  constexpr Duration kTransferTimeMax = Duration::Millis(500);
  std::optional<NodeNumber> primary = seen_.ReplicatedPrimaryOf(node);
  const auto is_disturbed = [this](NodeNumber one) {
    return checker_.allowances().ForNode(~cost::kHandOver, one, Now());
  };
  if (primary &&
      (is_disturbed(node) || is_disturbed(*primary) || seen_.HasHalfOpen(node, *primary) ||
       !seen_.Reaches(node, *primary, kFollowingPeriod) ||
       seen_.LacksBandwidth(node, *primary, kTransferTimeMax)))
    primary.reset();
  NodeRecord& record = records_[node];
  if (std::exchange(record.undisturbed_primary, primary) != primary)
    record.undisturbed_since = Now();
  if (primary) checker_.NoteFollowing(node, *primary, record.undisturbed_since, Now());
}

void TakeoverTracker::Continue(NodeNumber node) {
  NodeRecord& record = records_[node];
  Takeover& takeover = *record.open;
  if (seen_.view(node) != nullptr && record.is_primary) {
    // A member may have crashed before it saved its promotion. This node then answers reads, also before it has its lease.
    takeover.counts |= std::ranges::none_of(
        takeover.members, [this](NodeNumber member) { return records_[member].leads; });
    // A crash loop gets its cost at the first death, so only a look before the election tells whether the node had to wait.
    const bool may_skip_waits = !record.elected && (!takeover.was_empty || takeover.in_cache);
    for (const NodeNumber member : takeover.members) {
      if (!may_skip_waits || std::ranges::count(takeover.outranked, member) > 0) continue;
      const ServerHost& host = seen_.host(member);
      if (HappenedAt(disruptions_, member, cost::kLoadDeath, Now()) ||
          (!records_[member].has_served && !KeepsFiles(host)))
        takeover.outranked.push_back(member);
    }
    if (!seen_.HoldsLease(node)) return;
    if (!std::exchange(record.elected, true)) {
      takeover.counts = true;
      for (const NodeNumber member : takeover.members) {
        // A restart undoes CONFIG SET, so earlier steps do not decide whether the member's snapshot is a leftover.
        if (takeover.is_restart() && HasLeftoverSnapshot(seen_, Disruptions(), member))
          takeover.outranked.push_back(member);
      }
      takeover.legacy_rules = !seen_.view(node)->electorate().norn_rules;
    }
    const auto is_rival = [this](NodeNumber member) {
      return seen_[member].primary_with_slots && seen_.HoldsLease(member);
    };
    if (std::ranges::any_of(takeover.members, is_rival)) return;
    for (const NodeNumber member : takeover.members) records_[member].leads = false;
    record.leads = true;
  }
  takeover.ended = Now();
  record.open = nullptr;
}

// ---- what the nodes hold ----

void TakeoverTracker::BeforeDisruption() {
  const Disruption& disruption = disruptions_.back();
  const bool changes_roles = disruption.Has(cost::kKeys) && disruption.costs != cost::kKeys;
  const bool of_own_copy =
      disruption.Has(cost::kDeath | cost::kOlderCopy | cost::kCopy | cost::kWarned);
  for (NodeNumber node = 0; node < records_.size(); ++node) {
    if (changes_roles || (of_own_copy && node == disruption.node)) NoteHeld(node);
  }
  if (!IsOnlyFault(disruptions_, disruptions_.size() - 1, checker_.settings().recovery)) return;
  for (NodeNumber node = 0; node < records_.size(); ++node) {
    if (const std::optional<NodeNumber> primary = seen_.ReplicatedPrimaryOf(node)) {
      NoteReplicated(*primary, node);
    }
  }
}

std::vector<WriteId> TakeoverTracker::Peek(NodeNumber node, const ListKey& key) const {
  if (!key.is_list || !checker_.members().Is(node, key.slot)) return {};
  const std::vector<std::string> elements = seen_.host(node).PeekList(key.name);
  if (!key.has_elements && !elements.empty()) {
    return ParseList(elements[0], checker_.history().writes.size())
        .value_or(std::vector<WriteId>());
  }
  std::vector<WriteId> list;
  list.reserve(elements.size());
  for (const std::string& element : elements) {
    list.push_back(static_cast<WriteId>(ParseUint64(element).value_or(0)));
  }
  return list;
}

void TakeoverTracker::NoteHeld(NodeNumber node) {
  for (const ListKey& key : checker_.history().keys)
    checker_.NoteHeld(node, Peek(node, key), Now());
}

void TakeoverTracker::NoteReplicated(NodeNumber primary, NodeNumber replica) {
  for (const ListKey& key : checker_.history().keys) {
    std::vector<WriteId> at_primary = Peek(primary, key);
    std::ranges::sort(at_primary);
    for (const WriteId id : Peek(replica, key)) {
      if (std::ranges::binary_search(at_primary, id)) checker_.NoteReplicated(id);
    }
  }
}

}  // namespace norn::scenarios
