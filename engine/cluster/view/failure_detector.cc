// The failure detector's steps. Times that are compared are all of this node's monotonic clock.

#include "engine/cluster/view/failure_detector.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <set>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/structs/prefetch.h"

namespace norn::cluster {

namespace {

constexpr size_t kWordBits = 64;
// Valkey: CLUSTER_FAIL_UNDO_TIME_MULT.
constexpr int64_t kUndoTimeouts = 2;
// Norn replicas need a second to replace it, if they can at all.
constexpr Duration kNornUndoMax = Duration::Seconds(5);
constexpr Duration kFailedPingInterval = Duration::Millis(250);
// Steps come every 100 ms; a gap well above that is a pause of this node.
constexpr Duration kPauseMin = Duration::Millis(400);
// The spread of suspicions of nodes that died together is one interval.
constexpr int64_t kNornPingsPerTimeout = 10;
constexpr Duration kNornPingMin = Duration::Millis(100);
constexpr Duration kNornPingMax = Duration::Seconds(2);
// All ping all: what a node hears and says for that grows with the cluster, so beyond some size each is asked less often.
constexpr Duration kNornPingPerNode = Duration::Millis(2);
// A part of the timeout: so much earlier than by itself a node believes in the silence that another one suspects.
constexpr int64_t kSecondsBefore = 8;
// So many visits before one is made, its memory is asked for.
constexpr size_t kAhead = 4;

// Both return how many bits more, or less, there are.
uint32_t SetBit(std::vector<uint64_t>& bits, uint32_t at) {
  if (bits.size() <= at / kWordBits) bits.resize(at / kWordBits + 1);
  const uint64_t bit = uint64_t{1} << (at % kWordBits);
  const bool was_set = (bits[at / kWordBits] & bit) != 0;
  bits[at / kWordBits] |= bit;
  return was_set ? 0 : 1;
}

uint32_t ClearBit(std::vector<uint64_t>& bits, uint32_t at) {
  if (bits.size() <= at / kWordBits) return 0;
  const uint64_t bit = uint64_t{1} << (at % kWordBits);
  const bool was_set = (bits[at / kWordBits] & bit) != 0;
  bits[at / kWordBits] &= ~bit;
  return was_set ? 1 : 0;
}

uint32_t CountBits(const std::vector<uint64_t>& bits) {
  uint32_t count = 0;
  for (const uint64_t word : bits) count += static_cast<uint32_t>(std::popcount(word));
  return count;
}

uint64_t WordOf(const std::vector<uint64_t>& bits, size_t at) {
  return at < bits.size() ? bits[at] : 0;
}

}  // namespace

FailureDetector::Facts* FailureDetector::Find(const NodeId& id, Instant now) {
  const ClusterNode* node = view_.Find(id);
  return node == nullptr || node == &view_.self() ? nullptr : &Of(*node, now);
}

FailureDetector::Facts& FailureDetector::Of(const ClusterNode& node, Instant now) {
  if (Facts* known = KnownAt(node.seat)) return *known;
  CHECK(&node != &view_.self());
  if (watched_.size() <= node.seat) watched_.resize(node.seat + 1);
  watched_[node.seat] = std::make_unique<Facts>();
  Facts& facts = *watched_[node.seat];
  facts.node = &node;
  facts.known_since = facts.window_since = now;
  VisitAt(facts, now, now);
  return facts;
}

FailureDetector::Facts* FailureDetector::Known(const NodeId& id) const {
  const ClusterNode* node = view_.Find(id);
  return node == nullptr ? nullptr : KnownAt(node->seat);
}

void FailureDetector::Forget(uint32_t seat) {
  Facts* facts = KnownAt(seat);
  if (facts == nullptr) return;
  NoteReported(seat, false);
  watched_[seat] = nullptr;
}

void FailureDetector::SetBitCount(Facts& facts, uint32_t bits) {
  if ((bits > 0) != (facts.set_bits > 0)) NoteReported(facts.node->seat, bits > 0);
  facts.set_bits = bits;
}

void FailureDetector::NoteReported(uint32_t seat, bool is) {
  is ? SetBit(reported_, seat) : ClearBit(reported_, seat);
}

bool FailureDetector::IsReported(const ClusterNode& node) const {
  return (WordOf(reported_, node.seat / kWordBits) >> (node.seat % kWordBits) & 1) != 0;
}

void FailureDetector::FollowMembership(Instant now) {
  if (membership_version_ == view_.membership_version() && timeout_seen_ == timeout()) return;
  membership_version_ = view_.membership_version();
  timeout_seen_ = timeout();
  quorum_until_ = watch_at_ = Instant::Past();
  std::vector<bool> taken(watched_.size());
  for (const auto& [id, node] : view_.nodes()) {
    if (node.seat < taken.size()) taken[node.seat] = true;
  }
  for (uint32_t seat = 0; seat < taken.size(); ++seat) {
    if (!taken[seat]) Forget(seat);
  }
  for (const auto& [id, node] : view_.nodes()) {
    if (&node != &view_.self()) VisitAt(Of(node, now), now, now);
  }
}

// ---- own eyes ----

void FailureDetector::OnLinkUp(const NodeId& id, Instant now) {
  Facts* facts = Find(id, now);
  if (facts == nullptr) return;
  facts->link_up = true;
  facts->link_since = now;
  facts->refused_since.reset();  // somebody listens
  facts->gone = false;
  VisitAt(*facts, now, now);
}

void FailureDetector::OnLinkDown(const NodeId& id, Instant now) {
  Facts* facts = Find(id, now);
  if (facts == nullptr) return;
  facts->link_up = false;
  // Nothing can be asked now: as if a ping were under way, or the silence would never count.
  if (!facts->ping_sent) facts->ping_sent = now;
  VisitAt(*facts, now, now);
}

void FailureDetector::OnPingSent(const NodeId& id, Instant now) {
  if (Facts* facts = Find(id, now)) OnPingSent(*facts, now);
}

void FailureDetector::OnData(const NodeId& id, Instant now) {
  if (Facts* facts = Find(id, now)) OnData(*facts, now);
}

void FailureDetector::OnData(Facts& facts, Instant now) {
  facts.heard_at = now;
  facts.refused_since.reset();
  facts.gone = false;
}

void FailureDetector::OnBusy(Facts& facts, Duration busy_for, Duration patience, bool on_own_link,
                             Instant now) {
  const Instant counts_as = now - std::max(Duration(), timeout() - patience);
  OnData(facts, std::max(counts_as, facts.heard_at.value_or(counts_as)));
  // The link works, so it is not dropped for an unanswered ping.
  if (on_own_link && facts.ping_sent) facts.ping_sent = std::max(*facts.ping_sent, counts_as);
  facts.busy_at = now;
  facts.busy_for = busy_for;
}

bool FailureDetector::IsBusy(const NodeId& id, Instant now) const {
  const Facts* facts = Known(id);
  return facts != nullptr && facts->busy_at && now - *facts->busy_at <= kSignOfLifeIntervalMax * 2;
}

DetectorActions FailureDetector::OnPong(const NodeId& id, Instant now) {
  Facts* facts = Find(id, now);
  return facts != nullptr ? OnPong(*facts, now) : DetectorActions();
}

DetectorActions FailureDetector::OnPong(Facts& facts, Instant now) {
  DetectorActions actions;
  OnData(facts, now);
  facts.ping_sent.reset();
  facts.pong_at = now;
  VisitAt(facts, PingDueAt(facts), now);
  const ClusterNode& node = *facts.node;
  if (node.loads_in_vain() && view_.HoldsKeys(node) && CouldBeReplaced(node)) {
    Suspect(node, now, actions);
  } else if (node.health == Health::kSuspected) {
    view_.SetHealth(node.id, Health::kUp, now);
    actions.cleared.push_back(node.id);
  } else if (node.health == Health::kFailed) {
    ClearIfAllowed(node, now, actions);
  }
  return actions;
}

DetectorActions FailureDetector::OnLaterTerm(const ClusterNode& node, Instant now) {
  DetectorActions actions;
  CHECK(node.health == Health::kFailed);
  if (!view_.voters().electorate().norn_rules) return actions;
  view_.SetHealth(node.id, Health::kUp, now);
  VisitAt(Of(node, now), now, now);
  actions.cleared.push_back(node.id);
  return actions;
}

DetectorActions FailureDetector::OnRefused(const NodeId& id, Instant now, Duration took) {
  DetectorActions actions;
  Facts* facts = Find(id, now);
  if (facts == nullptr || facts->link_up || view_.Find(id)->told.norn_level == 0) return actions;
  facts->refused_at = now - took;
  if (!facts->heard_at) return actions;  // it may never have been at this address
  if (facts->refused_at >= *facts->heard_at) view_.NoteProcessEnded(id);
  if (!facts->refused_since) facts->refused_since = now - took;
  if (now - *facts->refused_since < kRefusalConfirm) return actions;
  NORN_COVER("detector_refused");
  facts->gone = true;
  Suspect(*view_.Find(id), now, actions);
  return actions;
}

bool FailureDetector::IsGone(const NodeId& id) const {
  const Facts* facts = Known(id);
  return facts != nullptr && facts->gone;
}

bool FailureDetector::Refuses(const NodeId& id) const {
  const Facts* facts = Known(id);
  return facts != nullptr && !facts->link_up &&
         facts->refused_at > facts->heard_at.value_or(facts->known_since);
}

bool FailureDetector::AnswersOnLink(const NodeId& id) const {
  const Facts* facts = Known(id);
  return facts != nullptr && facts->link_up && facts->heard_at &&
         *facts->heard_at >= facts->link_since;
}

Instant FailureDetector::GoneSince(const NodeId& id) const {
  return IsGone(id) ? *Known(id)->refused_since : Instant::Past();
}

bool FailureDetector::Hears(const NodeId& id, Instant now) const {
  const Facts* facts = Known(id);
  return facts != nullptr && Hears(*facts, now);
}

Duration FailureDetector::SilenceOf(const NodeId& id, Instant now) const {
  const Facts* facts = Known(id);
  return facts == nullptr ? Duration{} : now - facts->heard_at.value_or(facts->known_since);
}

MaybeInstant FailureDetector::PingSentAt(const NodeId& id) const {
  const Facts* facts = Known(id);
  return facts == nullptr ? MaybeInstant() : facts->ping_sent;
}

bool FailureDetector::HearsQuorum(Instant now) {
  FollowMembership(now);
  if (now <= quorum_until_ && quorum_voters_ == view_.voters().version()) return true;
  const uint32_t quorum = view_.voters().electorate().quorum();
  const uint32_t own = view_.voters().VotesOf(view_.self());
  TimedVotes heard;
  for (const std::unique_ptr<Facts>& facts : watched_) {
    if (facts == nullptr) continue;
    // An answer, not just a byte: a node that nobody hears must not hold itself for well connected.
    const bool answers = facts->pong_at && now - *facts->pong_at <= timeout();
    if (answers) heard.emplace_back(*facts->pong_at, view_.voters().VotesOf(*facts->node));
  }
  if (own >= quorum) return true;
  const Instant since = VotedSince(heard, quorum - own);
  if (since == Instant::Past()) return false;
  quorum_until_ = since + timeout();
  quorum_voters_ = view_.voters().version();
  return true;
}

// ---- others' words ----

void FailureDetector::RotateReports(Facts& facts, Instant now) {
  const Duration age = now - facts.window_since;
  if (age <= timeout()) return;
  if (age <= timeout() * 2) {
    facts.reports_before.swap(facts.reports);
    facts.window_since = facts.window_since + timeout();
  } else {
    facts.reports_before.clear();
    facts.window_since = now;
  }
  facts.reports.clear();
  SetBitCount(facts, CountBits(facts.reports_before));
}

// May stop once it is clear that with this node's own votes there are less than `wanted`: each of many reports asks, and few have
// the answer.
FailureDetector::Reports FailureDetector::CountReports(Facts& facts, Instant now, uint32_t wanted) {
  FollowMembership(now);  // seats of those who were forgotten are empty
  RotateReports(facts, now);
  Reports reports;
  if ((facts.set_bits + 1) * view_.voters().electorate().most < wanted) return reports;
  const size_t words = std::max(facts.reports.size(), facts.reports_before.size());
  for (size_t i = 0; i < words; ++i) {
    uint64_t word = WordOf(facts.reports, i) | WordOf(facts.reports_before, i);
    for (; word != 0; word &= word - 1) {
      const size_t seat = i * kWordBits + static_cast<size_t>(std::countr_zero(word));
      const Facts* reporter = KnownAt(static_cast<uint32_t>(seat));
      const uint32_t votes = reporter == nullptr ? 0 : view_.voters().VotesOf(*reporter->node);
      if (votes == 0) continue;  // F2
      ++reports.nodes;
      reports.votes += votes;
    }
  }
  return reports;
}

uint32_t FailureDetector::ReportsAbout(const NodeId& id, Instant now) {
  Facts* facts = Known(id);
  return facts == nullptr ? 0 : CountReports(*facts, now, 0).nodes;
}

DetectorActions FailureDetector::OnReports(const NodeId& from, std::span<const NodeId> failing,
                                           std::span<const NodeId> up, Instant now) {
  const ClusterNode* reporter = view_.Find(from);
  if (reporter == nullptr) return {};
  const auto known = [this](std::span<const NodeId> ids) {
    std::vector<const ClusterNode*> nodes;
    for (const NodeId& id : ids) {
      if (const ClusterNode* node = view_.Find(id)) nodes.push_back(node);
    }
    return nodes;
  };
  return OnReports(*reporter, known(failing), known(up), now);
}

DetectorActions FailureDetector::OnReports(const ClusterNode& from, Members failing, Members up,
                                           Instant now) {
  DetectorActions actions;
  if (&from == &view_.self()) return actions;
  for (const ClusterNode* node : up) {
    if (!IsReported(*node)) continue;
    Facts& facts = *KnownAt(node->seat);
    const uint32_t cleared =
        ClearBit(facts.reports, from.seat) + ClearBit(facts.reports_before, from.seat);
    SetBitCount(facts, facts.set_bits - cleared);
  }
  if (!view_.voters().IsVoter(from)) return actions;
  Of(from, now);  // or CountReports would not know who it is
  for (const ClusterNode* node : failing) {
    if (node->health == Health::kFailed || node == &view_.self()) continue;
    Facts& facts = Of(*node, now);
    RotateReports(facts, now);
    SetBitCount(facts, facts.set_bits + SetBit(facts.reports, from.seat));
    if (Seconds(*node, facts, now)) {
      NORN_COVER("detector_seconded");
      Suspect(*node, now, actions);
    } else {
      DeclareIfAgreed(*node, now, actions);
    }
  }
  return actions;
}

DetectorActions FailureDetector::OnFail(const NodeId& from, const NodeId& failed, Instant now) {
  DetectorActions actions;
  const ClusterNode* node = view_.Find(failed);
  if (view_.Find(from) == nullptr || node == nullptr || node == &view_.self()) return actions;
  if (node->health == Health::kFailed) return actions;
  view_.SetHealth(failed, Health::kFailed, now);
  actions.obeyed.push_back(failed);
  return actions;
}

// ---- verdicts ----

void FailureDetector::Suspect(const ClusterNode& node, Instant now, DetectorActions& actions) {
  if (node.health != Health::kUp) return;
  view_.SetHealth(node.id, Health::kSuspected, now);
  actions.suspected.push_back(node.id);
  DeclareIfAgreed(node, now, actions);
}

void FailureDetector::DeclareIfAgreed(const ClusterNode& node, Instant now,
                                      DetectorActions& actions) {
  Facts& facts = Of(node, now);
  if (node.health == Health::kFailed || MayShareBlip(facts, now)) return;
  if (node.health == Health::kUp) {
    // Norn voters need not wait for the last of their judges to notice, if it heard nothing for a while either.
    const Duration unheard = now - facts.heard_at.value_or(facts.known_since);
    if (!view_.voters().electorate().norn_rules || unheard <= timeout() / 2) return;
  }
  const bool suspects = node.health == Health::kSuspected;
  const uint32_t own = suspects ? view_.voters().VotesOf(view_.self()) : 0;
  const uint32_t quorum =
      view_.voters().electorate().quorum() - (NORN_PLANTED("half-verdict") ? 1 : 0);
  if (own + CountReports(facts, now, quorum).votes < quorum) return;  // F1
  if (!suspects) NORN_COVER("detector_half_silence");
  view_.SetHealth(node.id, Health::kFailed, now);
  facts.reports = Bits();
  facts.reports_before = Bits();
  SetBitCount(facts, 0);
  actions.declared.push_back(node.id);
}

bool FailureDetector::CouldBeReplaced(const ClusterNode& node) const {
  for (const ClusterNode* replica : view_.ReplicasOf(node.id)) {
    // No voter elects a replica that has less than its restarted primary (V4 of voter.h).
    const bool is_behind =
        node.data.never_led && !node.data.loading && node.history > replica->history;
    if (replica->health == Health::kUp && !replica->told.no_failover && !is_behind) return true;
  }
  return false;
}

void FailureDetector::ClearIfAllowed(const ClusterNode& node, Instant now,
                                     DetectorActions& actions) {
  const bool owner = node.is_primary() && view_.HoldsKeys(node);
  const bool norn_rules = view_.voters().electorate().norn_rules;
  const bool waits = !norn_rules || CouldBeReplaced(node);
  const Duration undo = timeout() * kUndoTimeouts;
  if (owner && waits &&
      now - node.failed_at <= (norn_rules ? std::min(undo, kNornUndoMax) : undo)) {
    NORN_COVER("detector_fail_kept");
    return;
  }
  view_.SetHealth(node.id, Health::kUp, now);
  actions.cleared.push_back(node.id);
}

// ---- steps ----

Duration FailureDetector::PingInterval(const ClusterNode& node) const {
  // Valkey: as long as one likes. Here who is asked less often could not be told from the dead.
  if (const Duration set = view_.options().ping_interval; set > Duration{}) {
    return std::min(set, timeout() / 2);
  }
  if (node.told.norn_level == 0 || view_.self().told.norn_level == 0) return timeout() / 2;
  const Duration for_all = kNornPingPerNode * static_cast<int64_t>(view_.nodes().size());
  const Duration usual = std::clamp(timeout() / kNornPingsPerTimeout, kNornPingMin, kNornPingMax);
  return std::min(std::max(usual, for_all), timeout() / 4);
}

// Who is asked less often was silent for less time than nobody heard of it: the first that suspects a node waits for that.
Duration FailureDetector::Patience(const ClusterNode& node) const {
  if (node.told.norn_level == 0 || view_.self().told.norn_level == 0) return timeout();
  return timeout() + std::max(Duration{}, PingInterval(node) - timeout() / kNornPingsPerTimeout);
}

bool FailureDetector::IsSilent(const ClusterNode& node, const Facts& facts, Duration patience,
                               Instant now) const {
  if (!facts.ping_sent) return false;
  const Duration asked = now - *facts.ping_sent;
  const Duration unheard = now - facts.heard_at.value_or(facts.known_since);
  if (unheard <= patience) return false;
  return asked > (node.told.norn_level > 0 ? timeout() / 2 : timeout());
}

bool FailureDetector::Seconds(const ClusterNode& node, const Facts& facts, Instant now) const {
  return node.health == Health::kUp && view_.voters().electorate().norn_rules &&
         IsSilent(node, facts, timeout() - timeout() / kSecondsBefore, now);
}

void FailureDetector::ForgivePause(Instant now) {
  const Duration gap = last_step_ ? now - *last_step_ : Duration{};
  last_step_ = now;
  if (gap < std::max(kPauseMin, timeout() / 8)) return;
  NORN_COVER("detector_own_pause");
  for (const auto& [id, node] : view_.nodes()) {
    if (&node == &view_.self()) continue;
    Facts& facts = Of(node, now);
    if (facts.heard_at) facts.heard_at = std::min(now, *facts.heard_at + gap);
    if (facts.ping_sent) facts.ping_sent = std::min(now, *facts.ping_sent + gap);
    facts.known_since = std::min(now, facts.known_since + gap);
    VisitAt(facts, now, now);
  }
}

// "Blips"
void FailureDetector::WatchQuorum(Instant now, DetectorActions& actions) {
  if (blip_seen_ && now >= BlipEnd()) {
    blip_seen_.reset();
    for (const NodeId& id : std::set(view_.suspects()))
      DeclareIfAgreed(*view_.Find(id), now, actions);
  }
  const Electorate& electorate = view_.voters().electorate();
  const uint32_t own = view_.voters().VotesOf(view_.self());
  if (now <= watch_at_ || !electorate.norn_rules || own >= electorate.quorum()) return;
  TimedVotes heard;
  for (const std::unique_ptr<Facts>& facts : watched_) {
    if (facts != nullptr && facts->heard_at)
      heard.emplace_back(*facts->heard_at, view_.voters().VotesOf(*facts->node));
  }
  const Instant since = VotedSince(heard, electorate.quorum() - own);
  if (since == Instant::Past()) return;
  watch_at_ = since + timeout() / 2;
  if (now <= watch_at_) return;
  blip_began_ = since;
  blip_seen_ = now;
}

// An attempt to connect that began during the blip takes up to a timeout, and the next one a moment.
Instant FailureDetector::BlipEnd() const { return *blip_seen_ + timeout() + timeout() / 4; }

bool FailureDetector::MayShareBlip(const Facts& facts, Instant now) const {
  if (!blip_seen_ || now >= BlipEnd() || facts.gone || !facts.heard_at) return false;
  return *facts.heard_at >= blip_began_ - timeout() / 2;
}

void FailureDetector::StepNode(const ClusterNode& node, Facts& facts, Instant now,
                               DetectorActions& actions) {
  const Duration half = timeout() / 2;
  if (facts.link_up) {
    const bool asked_long = facts.ping_sent && now - *facts.ping_sent > half;
    const bool unheard = now - facts.heard_at.value_or(facts.known_since) > half;
    // What comes on the node's own link keeps it up, but nothing that is asked on this one is answered: it is dead at one end.
    const bool unanswered = facts.ping_sent && now - *facts.ping_sent > timeout();
    if ((unanswered || (asked_long && unheard)) && now - facts.link_since > timeout()) {
      actions.reconnect.push_back(node.id);
    }
    if (!facts.ping_sent && now > PingDueAt(facts)) actions.ping.push_back(&node);
  } else if (!facts.ping_sent) {
    facts.ping_sent = now;
  }
  if (node.health == Health::kUp && IsSilent(node, facts, Patience(node), now)) {
    Suspect(node, now, actions);
  }
}

// Of a norn node what is heard counts, but half a timeout without an answer of its own is too long.
Instant FailureDetector::PingDueAt(const Facts& facts) const {
  if (!facts.pong_at) return Instant::Past();
  const Duration interval = PingInterval(*facts.node);
  if (facts.node->told.norn_level == 0 || view_.self().told.norn_level == 0) {
    return *facts.pong_at + interval;
  }
  // Only an answer undoes a verdict, and the whole cluster may be down until then.
  if (facts.node->health == Health::kFailed && view_.voters().electorate().norn_rules)
    return *facts.pong_at + std::min(interval, kFailedPingInterval);
  const Instant heard = std::max(*facts.pong_at, facts.heard_at.value_or(*facts.pong_at));
  return std::min(heard + interval,
                  std::max(*facts.pong_at + timeout() / 2, *facts.pong_at + interval));
}

// No later than StepNode's next deed, were nothing to happen until then.
Instant FailureDetector::NextVisit(const Facts& facts, Instant now) const {
  const Duration half = timeout() / 2;
  const Instant heard = facts.heard_at.value_or(facts.known_since);
  Instant next = now + half;
  if (facts.link_up) {
    const Instant due =
        facts.ping_sent
            ? std::max({*facts.ping_sent + half, heard + half, facts.link_since + timeout()})
            : PingDueAt(facts);
    next = std::min(next, due);
  }
  if (facts.ping_sent && facts.node->health == Health::kUp) {
    const Duration asked = facts.node->told.norn_level > 0 ? half : timeout();
    next = std::min(next, std::max(heard + Patience(*facts.node), *facts.ping_sent + asked));
  }
  return std::max(next, now) + Duration::Nanos(1);
}

void FailureDetector::VisitAt(Facts& facts, Instant at, Instant now) {
  at = std::clamp(at, now, now + Duration::Nanos((kTicks - 2) << kTickBits));
  if (at >= facts.visit_at) return;
  if (tick_ == INT64_MIN) tick_ = now.ns >> kTickBits;
  at.ns = std::max(at.ns, tick_ << kTickBits);
  facts.visit_at = at;
  wheel_[static_cast<size_t>((at.ns >> kTickBits) % kTicks)].push_back(facts.node->seat);
}

void FailureDetector::VisitAllDue(Instant now, DetectorActions& actions) {
  const int64_t last = now.ns >> kTickBits;
  if (tick_ == INT64_MIN) tick_ = last;
  tick_ = std::max(tick_, last - kTicks + 1);
  while (true) {
    std::vector<uint32_t> due;
    due.swap(wheel_[static_cast<size_t>(tick_ % kTicks)]);
    for (size_t i = 0; i < due.size(); ++i) {
      // Thousands of nodes do not fit a cache, and each is met once in a while.
      if (i + 2 * kAhead < due.size()) Prefetch(KnownAt(due[i + 2 * kAhead]));
      if (i + kAhead < due.size()) {
        if (const Facts* soon = KnownAt(due[i + kAhead])) Prefetch(&soon->node->told);
      }
      const uint32_t seat = due[i];
      Facts* facts = KnownAt(seat);
      if (facts == nullptr || facts->visit_at == Instant::Never()) continue;
      if (facts->visit_at > now) {
        const int64_t tick = facts->visit_at.ns >> kTickBits;
        if (tick == tick_) wheel_[static_cast<size_t>(tick % kTicks)].push_back(seat);
        continue;  // else it has another place by now
      }
      facts->visit_at = Instant::Never();
      StepNode(*facts->node, *facts, now, actions);
      VisitAt(*facts, NextVisit(*facts, now), now);
    }
    if (tick_ >= last) return;
    ++tick_;
  }
}

DetectorActions FailureDetector::Step(Instant now) {
  FollowMembership(now);
  ForgivePause(now);
  DetectorActions actions;
  WatchQuorum(now, actions);
  VisitAllDue(now, actions);
  return actions;
}

}  // namespace norn::cluster
