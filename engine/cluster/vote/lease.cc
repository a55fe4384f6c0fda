// The holder's side of leases.

#include "engine/cluster/vote/lease.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn::cluster {

namespace {

constexpr int64_t kAsksPerLease = 4;
// Of many voters: as long as a quorum grants what is asked, and while it does not.
constexpr int64_t kAsksPerLeaseOfMany = 2;
constexpr int64_t kAsksPerLeaseAgain = 8;
// While there is none, clients wait.
constexpr int64_t kAsksPerLeaseWithout = 16;
constexpr Duration kAsksAgainMax = Duration::Seconds(1);
// The voters are free as soon as the former primary has told them that it follows (V2 of voter.h).
constexpr Duration kAsksAgainAfterTakeover = Duration::Millis(20);
// Many voters may come back within a moment, and each request goes to all.
constexpr Duration kAsksAgainMin = Duration::Millis(10);
// Up to so many voters all are asked each time.
constexpr uint32_t kAsksAll = 64;
// More requests than can be under way within one lease; older answers are worth nothing.
constexpr size_t kSentKept = 256;
// A round of messages and a sync, on a busy machine.
constexpr Duration kFirstGrantPatience = Duration::Millis(500);
// Several rounds, each with a sync on slow disks.
constexpr Duration kTableChangePatience = Duration::Millis(1500);

// A replica that has moved keeps the data of its former shard until its first sync. If it is moved back, it can be elected without the
// primary knowing, so L4 counts it as a member. It does not report which shard that was. While it loads, or if that data
// is empty, it reports the same as a new replica.
bool MayHaveDataOfFormerShard(const ClusterNode& node) {
  return !node.is_primary() && !node.history.has_data && node.offset_at != Instant::Past();
}

}  // namespace

void Lease::SetOptions(const ElectionOptions& options, Instant now) {
  const Duration before = std::exchange(options_, options).lease();
  if (before == options_.lease()) return;
  const bool is_first = length_changed_at_ == Instant::Past();
  length_before_ = is_first ? before : std::min(before, length_before_);
  length_changed_at_ = now;
  stale_ = true;
  AskSoon(now);
}

void Lease::AskSoon(Instant now) {
  if (last_asked_)
    ask_at_ = std::min(ask_at_, std::max(now + Duration::Nanos(1), *last_asked_ + kAsksAgainMin));
}

void Lease::EndStep(Instant now) {
  if (now >= ask_at_) ask_at_ = Instant::Never();
}

bool Lease::AsksAll() const { return view_.voters().electorate().size <= kAsksAll; }

bool Lease::IsDue(Instant now) const {
  if (released_) return false;
  if (!last_asked_ || now >= ask_at_) return true;
  const Duration waited = now - *last_asked_;
  const bool many = !AsksAll();
  const int64_t asks = !many            ? kAsksPerLease
                       : SparesVoters() ? kAsksPerLeaseOfMany
                                        : kAsksPerLeaseAgain;
  if (waited >= options_.lease() / asks) return true;
  // A voter that has come back has lost its grant (L3). Until it gives another, the lease may not survive the next failure.
  const auto lacks_grant = [this](const auto& node) {
    return view_.voters().IsVoter(node.second) && !granted_.contains(node.first) &&
           detector_.AnswersOnLink(node.first);
  };
  if (IsHeld(now))
    return !many && waited >= kAsksAgainMax && std::ranges::any_of(view_.nodes(), lacks_grant);
  if (overruled_ && now < awaited_until_ && waited >= kAsksAgainAfterTakeover) return true;
  return waited >= std::min(options_.lease() / kAsksPerLeaseWithout, kAsksAgainMax) ||
         view_.voters().electorate().size != electorate_asked_;
}

LeaseRequest Lease::Ask(uint64_t reign, Instant now) {
  CHECK(!released_);  // L2
  if (reign != reign_) overtaken_by_ = 0;
  reign_ = reign;
  ++stamp_.number;
  sent_[stamp_.number] = now;
  while (sent_.size() > kSentKept) sent_.erase(sent_.begin());
  if (!last_asked_) {
    const bool new_table = kept_until_ != Instant::Past();  // other voters may still be storing it
    awaited_until_ = now + (new_table ? kTableChangePatience : kFirstGrantPatience);
  }
  last_asked_ = now;
  const Electorate& electorate = view_.voters().electorate();
  electorate_asked_ = electorate.size;
  return {.primary = view_.self().id,
          .shard = view_.self().shard,
          .reign = reign,
          .stamp = stamp_,
          .table = electorate.table,
          .length = options_.lease()};
}

bool Lease::SparesVoters() const {
  return view_.voters().electorate().norn_rules && !AsksAll() && last_asked_ &&
         HeldUntil() == EndOf(*last_asked_);
}

bool Lease::OnGrant(const LeaseGrant& grant) {
  if (grant.stamp.boot != stamp_.boot || grant.shard != view_.self().shard) return false;
  const auto sent = sent_.find(grant.stamp.number);
  if (sent == sent_.end()) return false;  // older than a release, a reset, or the last kSentKept
  if (!grant.granted) {
    if (grant.seen > reign_) overtaken_by_ = std::max(overtaken_by_, grant.seen);
    return false;
  }
  const auto voided = voided_.find(grant.voter);
  if (voided != voided_.end() && grant.stamp.number <= voided->second) return true;  // L3
  Instant& latest = granted_.try_emplace(grant.voter, Instant::Past()).first->second;
  if (sent->second <= latest) return true;
  latest = sent->second;
  const ClusterNode* voter = view_.Find(grant.voter);
  if (latest > counts_from_ && voter != nullptr) newer_ += view_.voters().VotesOf(*voter);
  return true;
}

void Lease::OnLinkDown(const NodeId& voter) {
  stale_ |= granted_.erase(voter) > 0;
  if (!sent_.empty()) voided_[voter] = stamp_.number;
  const ClusterNode* const node = view_.Find(voter);
  if (node != nullptr && view_.voters().IsVoter(*node)) kept_until_ = Instant::Past();  // L5
}

Instant Lease::VotedUntil() const {
  if (released_) return Instant::Past();
  const uint64_t voters = view_.voters().version();
  const bool others_vote = voters_seen_ != voters;
  if (stale_ || others_vote || newer_ >= VotesNeeded()) {
    voters_seen_ = voters;
    Recount(others_vote);
  }
  return std::max(kept_until_, held_until_);
}

Instant Lease::HeldUntil() const {
  const Instant voted = VotedUntil();
  // Votes that come in as usual need no help of the shard.
  const Duration margin = options_.lease() / (AsksAll() ? 2 : 4);
  const bool suffices = last_asked_ && voted >= *last_asked_ + margin;
  return released_ || suffices ? voted : std::max(voted, HeldByShardUntil());
}

// L7
Instant Lease::EndOf(Instant sent) const {
  if (sent == Instant::Past()) return sent;
  const bool is_current = sent > length_changed_at_;
  return sent + (is_current ? options_.lease() : std::min(options_.lease(), length_before_));
}

Instant Lease::SentTo(const NodeId& voter) const {
  const auto granted = granted_.find(voter);
  return granted == granted_.end() ? Instant::Past() : granted->second;
}

// L4. Without a gap: a member that granted it before it ended cannot have led in between.
Instant Lease::HeldByShardUntil() const {
  if (NORN_PLANTED("replicas-outvote")) return Instant::Past();
  if (member_forgotten_at_ != Instant::Past() && !overruled_) return Instant::Past();
  if (overruled_) safe_until_ = std::max(safe_until_, HeldByShardUntil(Instant::Never()));
  // What it says may make more count. To the end at once: how often others ask is not to matter (flight/recorded_member.h).
  for (Instant before = Instant::Past();;) {
    const Instant until = HeldByShardUntil(safe_until_);
    safe_until_ = std::max(safe_until_, until);
    if (until <= before) return until;
    before = until;
  }
}

Instant Lease::HeldByShardUntil(Instant safe_until) const {
  const ClusterNode& self = view_.self();
  const auto lent_by = [&](const ClusterNode& node) {
    if (node.told.norn_level == 0) return Instant::Past();
    const Instant sent = SentTo(node.id);
    return sent <= safe_until ? EndOf(sent) : Instant::Past();
  };
  Instant until = EndOf(SentTo(self.id));
  for (const ClusterNode* member : view_.MembersOf(self.shard)) {
    if (member != &self) until = std::min(until, lent_by(*member));
  }
  // The voters lend as much, or an operator has accepted the risk.
  if (until <= held_until_ || overruled_) return until;
  for (const auto& [id, node] : view_.nodes()) {
    if (MayHaveDataOfFormerShard(node)) until = std::min(until, lent_by(node));
  }
  return until;
}

Instant Lease::AwaitedUntil() const {
  HeldUntil();
  return awaited_until_;
}

Instant Lease::NextAwaitedUntil() const {
  HeldUntil();
  if (released_ || safe_until_ == Instant::Past()) return Instant::Past();
  return safe_until_ + BusyTimeMax(options_.node_timeout);
}

// L6
uint32_t Lease::VotesNeeded() const {
  return view_.voters().IsDecisive() ? 1 : view_.voters().electorate().quorum();
}

void Lease::Recount(bool others_vote) const {
  stale_ = false;
  const Instant former = held_until_;
  TimedVotes sent;
  newer_ = 0;
  for (const auto& [voter, at] : granted_) {
    const ClusterNode* node = view_.Find(voter);
    if (node == nullptr || !view_.voters().IsVoter(*node)) continue;
    sent.emplace_back(at, view_.voters().VotesOf(*node));
    newer_ += sent.back().second;
  }
  held_until_ = counts_from_ = Instant::Past();
  Instant since = VotedSince(sent, view_.voters().electorate().quorum());
  const Instant own = SentTo(view_.self().id);  // L4
  if (view_.voters().IsDecisive() && own != Instant::Past()) since = own;
  if (since == Instant::Past() || own == Instant::Past()) {
    // As long as the former electorate had lent it.
    if (others_vote && former != Instant::Past()) awaited_until_ = former;
    return;
  }
  awaited_until_ = Instant::Past();
  held_until_ = EndOf(std::min(own, since));  // L1
  if (NORN_PLANTED("long-lease")) held_until_ = held_until_ + options_.lease();
  safe_until_ = std::max(safe_until_, held_until_);
  if (since > member_forgotten_at_) member_forgotten_at_ = Instant::Past();
  counts_from_ = since;
  newer_ = 0;
  for (const auto& [at, votes] : sent) newer_ += at > since ? votes : 0;
}

LeaseStamp Lease::Release() {
  DropGrants();
  safe_until_ = Instant::Past();
  released_ = true;
  return stamp_;
}

void Lease::Reset() {
  DropGrants();
  released_ = false;
  overtaken_by_ = 0;
  overruled_ = false;
  safe_until_ = Instant::Past();
}

void Lease::OnNewTable(Instant held_until) {
  if (released_) return;
  DropGrants();
  kept_until_ = held_until;
}

void Lease::DropGrants() {
  stale_ = true;
  kept_until_ = Instant::Past();
  sent_.clear();
  granted_.clear();
  voided_.clear();
  last_asked_.reset();
  held_until_ = awaited_until_ = Instant::Past();
}

}  // namespace norn::cluster
