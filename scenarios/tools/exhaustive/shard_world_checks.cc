// ShardWorld: the checks. They judge by the write tree and the faults, and never ask ShardRecovery why it waits. Voter tables and
// in-sync sets are read from the members. scenarios/tools/explore/exhaustive.md states each check.

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "scenarios/tools/exhaustive/shard_world.h"

namespace norn::scenarios::exhaustive {
namespace {

// An attempt to connect that began during the fault has timed out, and the next has succeeded.
constexpr Duration kReconnectedWithin = Duration::Millis(1500);
constexpr StreamOffset kUnreportedBytesMax = 15 * kWriteBytes;  // three seconds
// The bounded waits of a candidate and of its voters may follow each other.
constexpr Duration kServesWithin = Duration::Seconds(30);
// A shard that may stay down is watched until a bounded wait would have ended. An in-sync set has only short ones.
constexpr Duration kWatchedWhileDown = Duration::Seconds(14);
constexpr Duration kWatchedWithSet = Duration::Seconds(5);

}  // namespace

void ShardWorld::Fail(std::string_view check, size_t node, std::string_view detail) {
  if (violation_) return;
  violation_ = {check, fmt::format("n{} {}", node, detail)};
  Log(node, fmt::format("*** {}: {}", check, violation_->detail));
}

void ShardWorld::CheckWriter(size_t node) {
  if (const std::optional<size_t> other = std::exchange(writer_, node)) {
    Fail("single_writer", node, fmt::format("and n{} both take writes", *other));
  }
  if (!tree_.Holds(process(node).data, committed_))
    Fail("committed_kept", node, "serves without a committed write");
}

void ShardWorld::CheckPosition(size_t node, std::string_view verb,
                               const cluster::History& position) {
  const WriteId data = process(node).data;
  if (!position.has_data || tree_.IsAt(data, position.reign, position.offset)) return;
  Fail("position_true", node,
       fmt::format("{} term {}, offset {}, but its last write is of term {}, offset {}", verb,
                   position.reign, position.offset, tree_[data].term, tree_[data].offset));
}

void ShardWorld::CheckWinner(size_t node) {
  const ModelNode& winner = hosts_[node];
  const WriteId data = process(node).data;
  // Only a member that answers can show that a data id was restored with older files.
  if (winner.restored) committed_ = tree_.Common(committed_, data);
  if (!process(node).recovering) return;
  for (size_t i = 0; i < size(); ++i) {
    const ModelNode& other = hosts_[i];
    if (i == node || !IsDataNode(i) || !Works(i) || !Reaches(node, i)) continue;
    if (config_.sync && !IsInSet(i)) continue;
    const Instant answers_since =
        std::max({other.joined_at, other.repaired_at, winner.repaired_at});
    if (now() - answers_since < kReconnectedWithin) continue;
    const Duration yielded = now() - std::max(answers_since, winner.joined_at);
    if (IsLoaded(i) && yielded > member(node).options().election.old_data_wait()) continue;
    const WriteId theirs = IsLoaded(i) ? process(i).data : other.written.image->data;
    if (std::pair(tree_[theirs].term, tree_[theirs].offset) >
        std::pair(PositionOf(node).term, tree_[data].offset)) {
      Fail("best_recovers", node,
           fmt::format("wins while it recovers, though n{} answers and has term {}, offset {}", i,
                       tree_[theirs].term, tree_[theirs].offset));
    }
  }
}

// Y3 of shard_recovery.h. The voters may not have heard of the primary's last moments.
void ShardWorld::CheckReplacement(size_t node, size_t primary) {
  const std::optional<DataImage>& files = hosts_[primary].written.image;
  if (config_.sync || process(node).current_at || IsUp(primary) || !files) return;
  for (size_t i = 0; i < size() && config_.keeps_log(); ++i) {
    // A log need only reach what the voters heard, and this one was cut off.
    if (i != node && i != primary && hosts_[i].repaired_at > tree_[process(node).data].at) return;
  }
  if (tree_[files->data].term < PositionOf(node).term ||
      tree_[files->data].offset - tree_[process(node).data].offset <= kUnreportedBytesMax)
    return;
  Fail("best_recovers", node,
       fmt::format("has not synced since its start, and replaces n{}, whose files are far ahead",
                   primary));
}

// The files of other nodes do not count as copies, since they will be replaced too.
void ShardWorld::CheckErasure(size_t node, WriteId new_data, const TermHistory& new_terms) {
  const WriteId data = process(node).data;
  WriteId kept = tree_.Common(data, new_data);
  for (const WriteId aside : saved_aside_) kept = std::max(kept, tree_.Common(data, aside));
  for (WriteId write = data; write != kept; write = tree_[write].parent) {
    if (!tree_[write].acknowledged || !tree_.WasDroppedUncleanly(write, new_terms)) continue;
    return Fail(
        "last_copy_kept", node,
        fmt::format("erases the acknowledged write of term {}, offset {} after an unclean election",
                    tree_[write].term, tree_[write].offset));
  }
}

bool ShardWorld::AwaitService() {
  const WriteId newest = tree_.newest();
  // A lease may outlast the node that has granted it.
  Duration stable_for = kTick * 4;
  for (size_t i = 0; i < size(); ++i) {
    if (hosts_[i].lost || IsDiskStalled(i)) stable_for = kNodeTimeout;
  }
  Instant ready_at = now();
  Instant diverged_at = now();
  while (!violation_) {
    for (size_t i = 0; i < size(); ++i) {
      if (CanHappen(Fault::kStart, i)) Inject(Fault::kStart, i);
      if (!hosts_[i].lost && process(i).phase != Phase::kRunning) ready_at = now();
    }
    Advance(kTick);
    if (!IsConverged()) diverged_at = now();
    if (acknowledged_ > newest && now() - diverged_at >= stable_for) return true;
    if (now() - ready_at >= (config_.sync ? kWatchedWithSet : kWatchedWhileDown) && !MustServe())
      return false;
    if (now() - ready_at < kServesWithin) continue;
    Fail("shard_recovers", writer_.value_or(tree_.terms().back().primary),
         writer_ ? "leads, but acknowledges no write or is not followed by all replicas"
                 : "has led last, and the shard stays down with a quorum and an eligible member");
  }
  return false;
}

bool ShardWorld::IsConverged() const {
  if (!writer_ || now() - tree_[acknowledged_].at > Duration::Millis(300)) return false;
  for (size_t i = 0; i < size(); ++i) {
    if (hosts_[i].lost) continue;
    if (!IsLoaded(i) || IsPaused(i) || process(i).phase != Phase::kRunning) return false;
    if (!IsDataNode(i) || i == writer_ || IsDiskStalled(i)) continue;
    if (process(i).primary != writer_ || !process(i).link.up ||
        member(i).election().manual_running())
      return false;
  }
  return true;
}

bool ShardWorld::MustServe() const {
  std::set<cluster::NodeId> working;
  for (size_t i = 0; i < size(); ++i) {
    if (Works(i)) working.insert(IdOf(i));
  }
  bool has_candidate = false;
  for (size_t i = 0; i < size(); ++i) {
    if (!Works(i)) continue;
    const auto& voters = member(i).view().voters();
    if (voters.VotesOf(working) < voters.electorate().quorum()) return false;
    has_candidate |= IsDataNode(i) && MayLead(i);
  }
  return has_candidate;
}

// A voter cannot tell whether a later set that it has stored was agreed, so each of them counts.
bool ShardWorld::IsInSet(size_t node) const {
  const cluster::SyncMember self{IdOf(node), process(node).data_id};
  for (size_t i = 0; i < size(); ++i) {
    const cluster::SyncSet& stored = member(i).election().record().SetOf(shard_);
    if (IsUp(i) && stored.IsAfter(agreed_set_) && !stored.Has(self)) return false;
  }
  return agreed_set_.Has(self);
}

bool ShardWorld::MayLead(size_t node) const {
  if (config_.sync) return IsInSet(node);
  const ModelProcess& self = process(node);
  if (!self.primary || Works(*self.primary))
    return Works(tree_.terms().back().primary) || !self.primary;
  if (self.recovering) return false;  // Y3 of shard_recovery.h
  const ModelNode& primary = hosts_[*self.primary];
  if (self.data == tree_.newest() &&
      PositionOf(node).term == member(*self.primary).election().record().reign)
    return true;
  // Y4: data that is behind has aged for as long as its primary was heard.
  return (primary.lost ? primary.heard_until : now()) - tree_[self.data].at <=
         kNodeTimeout * kValidityFactor;
}

}  // namespace norn::scenarios::exhaustive
