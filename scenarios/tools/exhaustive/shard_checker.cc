#include "scenarios/tools/exhaustive/shard_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace norn::scenarios::exhaustive {
namespace {

// An attempt to connect that began during the fault has timed out, and the next has succeeded.
constexpr Duration kReconnectedWithin = Duration::Millis(1500);
// A node that has just joined the bus has been heard by then, and an election that began before has ended.
constexpr Duration kAnswerHeardWithin = Duration::Millis(500);
constexpr StreamOffset kUnreportedBytesMax = 15 * kWriteBytes;  // three seconds
// By then a shard that has no fault has its usual voters, and none of them still waits because it has restarted.
constexpr Duration kSettledAfter = Duration::Seconds(7);
// From the moment at which a fault can be noticed until the next acknowledged write.
constexpr Duration kFailoverMax = Duration::Seconds(1);
constexpr Duration kDiskPatience = Duration::Seconds(3);  // Y5 of shard_recovery.h

bool IsPlanned(Fault fault) {
  return fault == Fault::kFailover || fault == Fault::kStop || fault == Fault::kStart ||
         fault == Fault::kSave;
}

}  // namespace

ShardChecker::ShardChecker(const ShardConfig& config, const MemberBus& bus, const ModelNodes& hosts,
                           const WriteTree& tree, NodeLog log)
    : config_(config), bus_(bus), hosts_(hosts), tree_(tree), log_(std::move(log)) {}

void ShardChecker::Fail(std::string_view check, size_t node, std::string_view detail) {
  if (violation_) return;
  violation_ = {check, fmt::format("n{} {}", node, detail)};
  log_(node, fmt::format("*** {}: {}", check, violation_->detail));
}

void ShardChecker::OnSetAgreed(const cluster::SyncSet& set) {
  if (set.IsAfter(agreed_set_)) agreed_set_ = set;
}

void ShardChecker::OnFault(Fault fault, size_t node) {
  const bool is_settled = healthy_since_ && bus_.now() - *healthy_since_ >= kSettledAfter;
  healthy_since_.reset();
  outage_began_ = bus_.now();
  outage_max_ = is_settled ? std::optional(OutageMax(fault, node)) : std::nullopt;
  const bool keeps_data = fault != Fault::kStop || config_.keeps_files() || HasCopyInStep(node);
  only_planned_ = (only_planned_ || is_settled) && IsPlanned(fault) && keeps_data;
}

void ShardChecker::OnAcknowledged(WriteId write) {
  acknowledged_ = write;
  outage_began_ = bus_.now();
}

void ShardChecker::CheckCommit(size_t node, WriteId write) {
  if (tree_.Holds(committed_, write)) return;
  if (!tree_.Holds(write, committed_)) Fail("committed_kept", node, "commits a second history");
  committed_ = write;
}

void ShardChecker::CheckWriter(size_t node) {
  if (const std::optional<size_t> other = std::exchange(writer_, node)) {
    Fail("single_writer", node, fmt::format("and n{} both take writes", *other));
  }
  if (!tree_.Holds(process(node).data, committed_))
    Fail("committed_kept", node, "serves without a committed write");
  if (only_planned_ && !tree_.Holds(process(node).data, acknowledged_))
    Fail("planned_loses_nothing", node, "serves without an acknowledged write");
}

void ShardChecker::CheckPosition(size_t node, std::string_view verb,
                                 const cluster::History& position) {
  const WriteId data = process(node).data;
  if (!position.has_data || tree_.IsAt(data, position.reign, position.offset)) return;
  Fail("position_true", node,
       fmt::format("{} term {}, offset {}, but its last write is of term {}, offset {}", verb,
                   position.reign, position.offset, tree_[data].term, tree_[data].offset));
}

void ShardChecker::CheckWinner(size_t node) {
  const ModelNode& winner = hosts_[node];
  const WriteId data = process(node).data;
  // Only a member that answers can show that a data id was restored with older files.
  if (winner.restored) committed_ = tree_.Common(committed_, data);
  if (agreed_set_.live() && !IsInSet(node)) committed_ = CommittedAndKept(node);
  if (only_planned_ && !tree_.Holds(data, acknowledged_))
    Fail("planned_loses_nothing", node, "wins without an acknowledged write");
  if (!process(node).recovering) return;
  for (size_t i = 0; i < bus_.size(); ++i) {
    const ModelNode& other = hosts_[i];
    if (i == node || !hosts_.IsDataNode(i) || !Works(i) || !hosts_.Reaches(node, i)) continue;
    if (config_.sync && !IsInSet(i)) continue;
    if (HasLeftoverSnapshot(i) && process(i).primary == node) continue;
    const Instant answers_since =
        std::max({other.joined_at, other.repaired_at, winner.repaired_at});
    if (bus_.now() - answers_since < kReconnectedWithin) continue;
    const Duration yielded = bus_.now() - std::max(answers_since, winner.joined_at);
    const bool has_yielded = yielded > bus_.member(node).options().election.old_data_wait();
    if (hosts_.IsLoaded(i) && has_yielded && !IsEmpty(node)) continue;
    const WriteId theirs = hosts_.IsLoaded(i) ? process(i).data : other.written.image->data;
    if (std::pair(tree_[theirs].term, tree_[theirs].offset) >
        std::pair(process(node).Position().term, tree_[data].offset)) {
      Fail("best_recovers", node,
           fmt::format("wins while it recovers, though n{} answers and has term {}, offset {}", i,
                       tree_[theirs].term, tree_[theirs].offset));
    }
  }
}

// Y8 of shard_recovery.h loses only what no member of the set has, in memory or in its files. A cache gives up an absent one.
WriteId ShardChecker::CommittedAndKept(size_t winner) const {
  WriteId kept = tree_.Common(committed_, process(winner).data);
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (!hosts_.IsDataNode(i) || !agreed_set_.HasNode(bus_.IdOf(i))) continue;
    const bool is_given_up = !config_.keeps_files() && !(Works(i) && hosts_.Reaches(winner, i));
    const std::optional<DataImage>& files = hosts_[i].written.image;
    if (is_given_up || (!hosts_.IsLoaded(i) && !files)) continue;
    kept = std::max(kept,
                    tree_.Common(committed_, hosts_.IsLoaded(i) ? process(i).data : files->data));
  }
  return kept;
}

// The members of every set that may be the last one work.
bool ShardChecker::IsSetPresent() const {
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (!hosts_.IsDataNode(i) || Works(i)) continue;
    if (agreed_set_.HasNode(bus_.IdOf(i))) return false;
    for (size_t voter = 0; voter < bus_.size(); ++voter) {
      const cluster::SyncSet& stored = bus_.member(voter).election().record().SetOf(hosts_.shard());
      if (bus_.IsUp(voter) && stored.IsAfter(agreed_set_) && stored.HasNode(bus_.IdOf(i)))
        return false;
    }
  }
  return true;
}

// Y3 of shard_recovery.h. The voters may not have heard of the primary's last moments.
void ShardChecker::CheckReplacement(size_t node, size_t primary) {
  const std::optional<DataImage>& files = hosts_[primary].written.image;
  if (HasLeftoverSnapshot(node) && hosts_.IsLoaded(primary) && Works(primary) &&
      process(primary).recovering && !process(primary).primary && hosts_.Reaches(node, primary) &&
      bus_.now() - hosts_[primary].joined_at >= kAnswerHeardWithin &&
      bus_.now() - std::max(hosts_[primary].repaired_at, hosts_[node].repaired_at) >=
          kReconnectedWithin) {
    return Fail(
        "best_recovers", node,
        fmt::format("replaces its restarted primary n{} with a leftover snapshot", primary));
  }
  // A cache's primary may have saved a snapshot of which no other node has heard.
  if (!config_.keeps_files()) return;
  if (config_.sync || process(node).was_current || IsUp(primary) || !files) return;
  for (size_t i = 0; i < bus_.size() && config_.keeps_log(); ++i) {
    // A log need only reach what the voters heard, and this one was cut off.
    if (i != node && i != primary && hosts_[i].repaired_at > tree_[process(node).data].at) return;
  }
  if (tree_[files->data].term < process(node).Position().term ||
      tree_[files->data].offset - tree_[process(node).data].offset <= kUnreportedBytesMax)
    return;
  Fail("best_recovers", node,
       fmt::format("has not synced since its start, and replaces n{}, whose files are far ahead",
                   primary));
}

// The files of other nodes do not count as copies, since they will be replaced too.
void ShardChecker::CheckErasure(size_t node, WriteId new_data, const TermHistory& new_terms) {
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

void ShardChecker::AfterTick() {
  healthy_since_ = IsHealthy() ? std::optional(healthy_since_.value_or(bus_.now())) : std::nullopt;
  if (!outage_max_ || bus_.now() - outage_began_ <= *outage_max_) return;
  Fail("bounded_outage", tree_.terms().back().primary,
       fmt::format("has led last, and a single fault has stopped writes for more than {} ms",
                   outage_max_->millis()));
}

// The peers of a process that ends notice that at once. They notice silence after a node timeout.
Duration ShardChecker::OutageMax(Fault fault, size_t node) const {
  const bool writes_need_node = node == writer_ || (config_.sync && IsInSet(node));
  if (!writes_need_node || IsPlanned(fault) || fault == Fault::kKill) return kFailoverMax;
  // A primary whose disk stalls gives way first, and its lease then has to end.
  return kFailoverMax + kNodeTimeout + (fault == Fault::kStall ? kDiskPatience : Duration());
}

bool ShardChecker::IsHealthy() const {
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (!Works(i) || bus_.IsIsolated(i)) return false;
  }
  return IsConverged();
}

// Tells whether another data node stays that has caught up, and leads or gets the stream.
bool ShardChecker::HasCopyInStep(size_t leaving) const {
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (i == leaving || !hosts_.IsDataNode(i) || !hosts_.IsLoaded(i)) continue;
    const ModelProcess& other = process(i);
    if (other.phase == ModelProcess::Phase::kRunning && !other.recovering &&
        (!other.primary || other.link.up))
      return true;
  }
  return false;
}

void ShardChecker::FailRecovery() {
  Fail("shard_recovers", writer_.value_or(tree_.terms().back().primary),
       writer_ ? "leads, but acknowledges no write or is not followed by all replicas"
               : "has led last, and the shard stays down with a quorum and an eligible member");
}

bool ShardChecker::IsConverged() const {
  if (!writer_ || bus_.now() - tree_[acknowledged_].at > Duration::Millis(300)) return false;
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (hosts_[i].lost) continue;
    if (!hosts_.IsLoaded(i) || bus_.IsPaused(i) ||
        process(i).phase != ModelProcess::Phase::kRunning)
      return false;
    if (!hosts_.IsDataNode(i) || i == writer_ || bus_.IsDiskStalled(i)) continue;
    if (process(i).primary != writer_ || !process(i).link.up ||
        bus_.member(i).election().manual_running())
      return false;
  }
  return true;
}

bool ShardChecker::MustServe() const {
  std::set<cluster::NodeId> working;
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (Works(i)) working.insert(bus_.IdOf(i));
  }
  bool has_candidate = false;
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (!Works(i)) continue;
    const auto& voters = bus_.member(i).view().voters();
    if (voters.VotesOf(working) < voters.electorate().quorum()) return false;
    has_candidate |= hosts_.IsDataNode(i) && MayLead(i);
  }
  return has_candidate;
}

// A voter cannot tell whether a later set that it has stored was agreed, so each of them counts.
bool ShardChecker::IsInSet(size_t node) const {
  const cluster::SyncMember self{bus_.IdOf(node), process(node).data_id};
  for (size_t i = 0; i < bus_.size(); ++i) {
    const cluster::SyncSet& stored = bus_.member(i).election().record().SetOf(hosts_.shard());
    if (bus_.IsUp(i) && stored.IsAfter(agreed_set_) && !stored.Has(self)) return false;
  }
  return agreed_set_.Has(self);
}

// A restarted replica without save points or a log has loaded a snapshot, and has not synced since.
bool ShardChecker::HasLeftoverSnapshot(size_t node) const {
  if (config_.sync || config_.keeps_files() || !hosts_[node].written.image) return false;
  return hosts_[node].process && process(node).primary && !process(node).was_current;
}

// No absent member has files, and those that are up are empty or have a leftover snapshot.
bool ShardChecker::IsCacheWithoutData() const {
  for (size_t i = 0; i < bus_.size(); ++i) {
    if (!hosts_.IsDataNode(i)) continue;
    if (IsUp(i) ? !IsEmpty(i) && !HasLeftoverSnapshot(i) : hosts_[i].has_files) return false;
  }
  return !config_.keeps_files();
}

bool ShardChecker::MayLead(size_t node) const {
  if (config_.sync) return IsInSet(node) || IsSetPresent();
  if (IsCacheWithoutData()) return true;
  const ModelProcess& self = process(node);
  if (!self.primary || Works(*self.primary))
    return Works(tree_.terms().back().primary) || !self.primary;
  if (self.recovering) return false;  // Y3 of shard_recovery.h
  const ModelNode& primary = hosts_[*self.primary];
  if (self.data == tree_.newest() &&
      process(node).Position().term == bus_.member(*self.primary).election().record().reign)
    return true;
  // Y4: data that is behind has aged for as long as its primary was heard.
  return (primary.lost ? primary.heard_until : bus_.now()) - tree_[self.data].at <=
         kNodeTimeout * kValidityFactor;
}

}  // namespace norn::scenarios::exhaustive
