// The primary's side of the in-sync set.

#include "engine/cluster/vote/sync_keeper.h"

#include "engine/base/plant.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>
#include <utility>

namespace norn::cluster {
namespace {

// A removal that only a minority stored does not bind, so a primary waits this long for a quorum without those voters.
constexpr Duration kObjectionPatience = Duration::Seconds(1);

// S10. A lost segment is sent again after this time at the earliest.
constexpr Duration kGrantLateMax = Duration::Millis(200);
constexpr Duration kProbeAfter = Duration::Millis(150);
// S11. Replicas in one data centre differ by less.
constexpr Duration kRoundTripGapMin = Duration::Millis(2);

SyncKeeper::Standing StandingIn(const SyncKeeper::Inputs& in, const NodeId& node) {
  const auto found = in.standings.find(node);
  return found == in.standings.end() ? SyncKeeper::Standing() : found->second;
}

// S11. The lowest is preferred.
auto RankIn(const SyncKeeper::Inputs& in, const NodeId& node) {
  const SyncKeeper::Standing standing = StandingIn(in, node);
  return std::tuple(standing.never_stands, standing.shares_zone, standing.round_trip);
}

bool IsClearlyBetter(const SyncKeeper::Inputs& in, const NodeId& node, const NodeId& other) {
  auto rank = RankIn(in, node);
  std::get<Duration>(rank) = std::get<Duration>(rank) * 2 + kRoundTripGapMin;
  return rank < RankIn(in, other);
}

bool IsAmong(const std::vector<SyncMember>& members, const SyncMember& member) {
  return std::find(members.begin(), members.end(), member) != members.end();
}

}  // namespace

void SyncKeeper::Begin(const SyncMember& self, uint64_t term, bool accepts_loss, Instant now) {
  SyncKeeper fresh;
  fresh.phase_ = Phase::kReading;
  fresh.self_ = self;
  fresh.term_ = term;
  fresh.accepts_loss_ = accepts_loss;
  fresh.began_at_ = now;
  *this = std::move(fresh);
}

bool SyncKeeper::asks() const {
  if (phase_ == Phase::kReading || phase_ == Phase::kOpening) return true;
  return phase_ == Phase::kServing && proposal_ != agreed_;
}

// ---- voters ----

bool SyncKeeper::OnGrant(const NodeId& voter, const SyncSet& stored, SyncSet& known) {
  if (!asks()) return false;
  if (phase_ != Phase::kReading) {
    if (stored == proposal_) heard_.insert(voter);  // S3
    return false;
  }
  const bool later = stored.IsAfter(known);
  if (later && !stored.Admits(self_) && !accepts_loss_) {  // S2
    if (stored.IsAfter(objection_)) objection_ = stored;
    return false;
  }
  heard_.insert(voter);
  if (later) known = stored;
  return later;
}

void SyncKeeper::OnQuorum() {
  if (!asks()) return;
  heard_.clear();
  if (phase_ == Phase::kReading) {
    phase_ = Phase::kRead;
    return;
  }
  phase_ = Phase::kServing;
  agreed_ = proposal_;
  rule_.counted = Replicas();  // S4
  rule_.commits = std::ssize(rule_.counted) >= minimum_;
  std::erase_if(progress_, [this](const auto& entry) { return !agreed_.Has(entry.first); });
}

// ---- steps ----

bool SyncKeeper::Step(const Inputs& in, SyncSet& known, Instant now) {
  minimum_ = in.options.on() ? in.options.minimum : 0;
  ForgivePause(now);
  if (phase_ == Phase::kReading) {
    if (!objection_.IsAfter(known) || now - began_at_ < kObjectionPatience) return false;
    known = objection_;
    GiveUp();
    return true;
  }
  if (phase_ == Phase::kRead) return Open(in, known, now);
  if (phase_ != Phase::kOpening && phase_ != Phase::kServing) return false;
  if (known != proposal_) {  // another primary has proposed
    Begin(self_, term_, false, now);
    return false;
  }
  Watch(in, now);
  if (asks() || in.facts.ends) return false;
  rule_.commits = std::ssize(Replicas()) >= minimum_;
  std::vector<SyncMember> wanted = Wanted(in, now);
  offset_before_ = in.facts.offset;
  if (wanted == proposal_.members) return false;
  Propose(std::move(wanted), known);
  Watch(in, now);
  return true;
}

// Proposes the first set of the term: the inherited one, so that no member loses its right to follow this node.
bool SyncKeeper::Open(const Inputs& in, SyncSet& known, Instant now) {
  if (!known.Admits(self_) && !accepts_loss_) {  // S2
    GiveUp();
    return false;
  }
  if (!in.facts.leads || known.term > term_) return false;
  phase_ = Phase::kOpening;
  inherited_end_ = offset_before_ = in.facts.offset;
  if (known.Has(self_)) proposal_ = known;
  for (const SyncMember& member : Replicas()) Count(member);
  Watch(in, now);
  std::vector<SyncMember> wanted = Wanted(in, now);
  // S3: what was inherited and is not proposed never counts.
  rule_.counted.clear();
  Propose(std::move(wanted), known);
  if (NORN_PLANTED("sync-unagreed-first")) OnQuorum();
  Watch(in, now);
  return true;
}

void SyncKeeper::Propose(std::vector<SyncMember> members, SyncSet& known) {
  known = {.term = term_, .version = known.version + 1, .members = std::move(members)};
  proposal_ = known;
  heard_.clear();
  if (NORN_PLANTED("sync-early-removal")) rule_.counted.clear();
  if (NORN_PLANTED("sync-late-addition")) return;
  for (const SyncMember& member : Replicas()) Count(member);  // S4
}

void SyncKeeper::Count(const SyncMember& member) {
  if (!IsAmong(rule_.counted, member)) rule_.counted.push_back(member);
}

// ---- replicas ----

std::vector<SyncMember> SyncKeeper::Replicas() const {
  std::vector<SyncMember> replicas = proposal_.members;
  std::erase(replicas, self_);
  return replicas;
}

// A primary that stood still has sent nothing and has read no acknowledgement, so that time is no member's stall.
void SyncKeeper::ForgivePause(Instant now) {
  const Instant before = std::exchange(stepped_at_, now);
  if (before == Instant::Never() || now - before < kStall / 2) return;
  for (auto& [member, progress] : progress_)
    progress.at = std::min(now, progress.at + (now - before));
}

void SyncKeeper::Watch(const Inputs& in, Instant now) {
  for (const SyncMember& member : rule_.counted) {
    Progress& progress = progress_.try_emplace(member, Progress{.at = now}).first->second;
    const SyncAck* ack = FindAck(in.facts.acks, member);
    progress.lost = ack == nullptr && (progress.linked || in.down.contains(member.node));
    if (ack != nullptr) {
      const bool keeps_up = ack->offset > progress.acked || ack->offset >= in.facts.offset;
      if (keeps_up || in.facts.is_busy) progress.at = now;
      progress.acked = ack->offset;
      progress.linked = true;
    }
    if (in.busy.contains(member.node)) progress.busy_at = now;
    const Duration patience = IsKeptAsLast(in, member) ? kLastStall + kStall * 2 : kStall;
    const bool stalled = now - std::max(progress.at, progress.busy_at) > patience;
    progress.stalled_since = stalled ? std::min(progress.stalled_since, now) : Instant::Never();
    progress.blocks = stalled && now - progress.stalled_since >= kRemovalPatience;
  }
  WatchOwnNetwork(in, now);
  const auto answers = [&](const SyncMember& member) {
    if (Answers(member, in.patience, now)) return true;
    const Progress& progress = progress_.at(member);
    return !progress.lost && now <= progress.busy_at + kStall;
  };
  // Replicas that are connected when a term begins, or when a member leaves, are about to join: writes wait for them.
  const auto answered_lately = [&](const SyncMember& member) {
    const auto found = progress_.find(member);
    return found == progress_.end() || now - found->second.at <= kStall;
  };
  const bool had_enough = std::ranges::count_if(Replicas(), answered_lately) >= minimum_;
  const bool expected =
      (now - began_at_ <= kStall || had_enough) && std::ssize(in.facts.acks) >= minimum_;
  too_few_ = !expected && std::ranges::count_if(Replicas(), answers) < minimum_;
}

// Tells whether S10 may keep this member for longer than kStall.
bool SyncKeeper::IsKeptAsLast(const Inputs& in, const SyncMember& member) const {
  const auto is_other = [&](const SyncMember& one) { return one != self_ && one != member; };
  return minimum_ == 0 && !in.is_decisive && !StandingIn(in, member.node).is_at_fault &&
         std::ranges::none_of(proposal_.members, is_other);
}

// S10. Only the variation counts, so distant voters are prompt too.
void SyncKeeper::WatchOwnNetwork(const Inputs& in, Instant now) {
  const auto is_probed = [&](const SyncMember& member) {
    return IsKeptAsLast(in, member) && !Answers(member, kProbeAfter, now);
  };
  if (std::ranges::none_of(Replicas(), is_probed)) return probe_.reset();
  const bool has_grant = in.granted_at != Instant::Past();
  const Duration age = has_grant ? now - in.granted_at : Duration();
  if (probe_) {
    probe_->youngest = std::min(probe_->youngest, age);
    probe_->oldest = std::max(probe_->oldest, age);
  }
  if (!probe_ || !has_grant || probe_->oldest - probe_->youngest >= kGrantLateMax)
    probe_ = {.since = now, .youngest = age, .oldest = age};
}

// S11. Returns the replica that may join beyond the target, or an empty id.
NodeId SyncKeeper::Challenger(const Inputs& in, Instant now) {
  NodeId best;
  for (const SyncAck& ack : in.facts.acks) {
    const NodeId& node = ack.member.node;
    const auto is_worse = [&](const SyncMember& member) {
      return member != self_ && IsClearlyBetter(in, node, member.node);
    };
    if (proposal_.HasNode(node) || std::ranges::none_of(proposal_.members, is_worse)) continue;
    if (best.empty() || node == challenger_) best = node;
  }
  if (std::exchange(challenger_, best) != best) challenges_since_ = now;
  return now - challenges_since_ >= kPreferencePatience ? best : NodeId();
}

bool SyncKeeper::blocked() const {
  return std::ranges::any_of(progress_, [this](const auto& entry) {
    return entry.second.blocks && IsAmong(rule_.counted, entry.first);
  });
}

bool SyncKeeper::Answers(const SyncMember& member, Duration patience, Instant now) const {
  const auto found = progress_.find(member);
  if (found == progress_.end()) return true;  // added at this step
  const Progress& progress = found->second;
  return !progress.lost && now - progress.at <= (progress.linked ? patience : kStall);
}

// Returns the members that fit the options now. The set does not shrink below the minimum: nothing is committed then, so a member
// that is away still holds every committed write, and may be elected when it returns.
std::vector<SyncMember> SyncKeeper::Wanted(const Inputs& in, Instant now) {
  if (!in.options.on()) return {};
  std::vector<SyncMember> replicas = Replicas();
  AddCaughtUp(in, Challenger(in, now), replicas, now);
  // The least useful member is the first to go.
  std::vector<SyncMember> members = Replicas();
  std::ranges::stable_sort(members, std::greater<>(), [&](const SyncMember& member) {
    return std::tuple(StandingIn(in, member.node).is_at_fault, RankIn(in, member.node));
  });
  const bool has_good_network = in.is_decisive || (probe_ && now - probe_->since >= kLastStall);
  for (const SyncMember& member : members) {
    const bool may_leave =  // S10
        replicas.size() > 1 || has_good_network || StandingIn(in, member.node).is_at_fault;
    if (may_leave && std::ssize(replicas) > minimum_ && !Answers(member, kStall, now)) {
      std::erase(replicas, member);
    }
  }
  for (const SyncMember& member : members) {
    // After a failover the old primary needs a moment to connect: until then it is not clear which member to spare.
    const bool surplus = in.options.target > 0 && std::ssize(replicas) > in.options.target &&
                         in.successor.empty() && now - began_at_ > kStall * 2;
    if (surplus) std::erase(replicas, member);
  }
  replicas.push_back(self_);
  std::sort(replicas.begin(), replicas.end());
  return replicas;
}

// Adds the replicas that S5 allows. Under load a replica never reaches a commit point that moves without it, so one that is close
// is counted first, and added at a later step.
void SyncKeeper::AddCaughtUp(const Inputs& in, const NodeId& challenger,
                             std::vector<SyncMember>& replicas, Instant now) {
  const auto answers = [&](const SyncMember& member) { return Answers(member, kStall, now); };
  int64_t healthy = std::ranges::count_if(replicas, answers);
  const StreamOffset needed = std::max({in.facts.committed, inherited_end_, StreamOffset{0}});
  std::vector<SyncMember> counted = replicas;
  std::vector<SyncAck> acks = in.facts.acks;
  // One that is counted already keeps its turn.
  std::ranges::stable_sort(acks, {}, [&](const SyncAck& ack) {
    return std::tuple(!IsAmong(rule_.counted, ack.member), RankIn(in, ack.member.node));
  });
  for (const SyncAck& ack : acks) {
    const bool room =
        in.options.target < 0 || healthy < in.options.target || ack.member.node == challenger;
    if (IsAmong(replicas, ack.member) || (!room && ack.member.node != in.successor)) continue;
    // A silent replica holds all that is committed for as long as another silent one keeps the commit point still.
    const bool keeps_up =
        IsAmong(rule_.counted, ack.member) ? answers(ack.member) : ack.offset >= offset_before_;
    if (!keeps_up) continue;
    if (ack.offset >= needed) {  // S5
      std::erase_if(replicas, [&](const SyncMember& old) { return old.node == ack.member.node; });
      replicas.push_back(ack.member);
    } else {
      counted.push_back(ack.member);
    }
    ++healthy;
  }
  // S4: no proposal is under way, so only the agreed members must stay counted.
  rule_.counted = std::move(counted);
  std::erase_if(progress_,
                [this](const auto& entry) { return !IsAmong(rule_.counted, entry.first); });
}

}  // namespace norn::cluster
