// The steps of proposer and voter.

#include "engine/cluster/vote/voter_change.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/hash.h"
#include "engine/base/plant.h"
#include "engine/cluster/vote/fitting_voters.h"

namespace norn::cluster {

using election_action::Persist;
using election_action::Send;
using election_action::SendAll;

namespace {

// How long the table may differ from what fits before it is replaced: where it only lacks members (W8), and otherwise.
constexpr Duration kJoined = Duration::Millis(300);
constexpr Duration kLeft = Duration::Seconds(1);
// Between looks: each costs as much as the cluster has nodes.
constexpr Duration kLook = Duration::Millis(200);
constexpr Duration kLookOfMany = Duration::Seconds(1);
constexpr size_t kMany = 64;
// Each voter waits that much longer than the one before it, the last ones no longer than that.
constexpr Duration kTurn = Duration::Millis(300);
constexpr int64_t kTurnsMax = 10;
constexpr Duration kRepeat = Duration::Millis(100);
constexpr Duration kAttempt = Duration::Seconds(1);
constexpr int kDoublingsMax = 4;
constexpr Duration kAskAgain = Duration::Millis(100);
// A primary that was silent for more ping intervals may have died.
constexpr int64_t kPingsOfQuiet = 2;
// Pings leave at steps, whatever cluster-ping-interval says.
constexpr Duration kPingIntervalMin = Duration::Millis(100);
// A shard without a primary has an election under way, unless it takes longer than that.
constexpr Duration kElectionPatience = Duration::Seconds(15);

// W7. Empty: the table stays, since the nodes that are up could decide nothing by the one that fits.
std::vector<VoterTable::Entry> TableToPropose(const Topology& view, Instant now,
                                              const NodeId& leaving = {}) {
  VoterTable table{.entries = FittingVoters(view, now, leaving)};
  uint32_t votes_up = 0;
  for (const VoterTable::Entry& entry : table.entries)
    votes_up += view.Find(entry.node)->health == Health::kFailed ? 0 : entry.votes;
  if (votes_up * 2 <= table.total()) return {};
  return std::move(table.entries);
}

}  // namespace

VoterChange::VoterChange(Topology& view, const FailureDetector& detector, ElectionRecord& record)
    : view_(view), detector_(detector), record_(record) {
  view_.voters().UseTable(&record_.voters.table);
}

// ---- which version counts ----

bool VoterChange::AgreesBy(uint64_t version) const {
  if (version != view_.voters().electorate().table) return false;  // W3
  if (!view_.voters().UsesTables()) return true;
  return record_.voters.accepted.round == 0;  // W2
}

ElectionActions VoterChange::Compare(const NodeId& with, uint64_t version, Instant now) {
  const uint64_t own = view_.voters().electorate().table;
  if (version == own || with == view_.self().id) return {};
  if (version < own) return {Send{with, News()}};
  if (now < asked_table_at_ + kAskAgain) return {};
  asked_table_at_ = now;
  return {Send{with, TableNews{.voter = view_.self().id, .table = {}, .facts = {}}}};
}

// ---- the voter ----

// Of an electorate that follows from the view: its name. All views of one cluster soon give the same.
uint64_t VoterChange::Base() const {
  if (record_.voters.table.version != 0) return 0;
  std::string names;
  for (const auto& [id, node] : view_.nodes()) {
    if (view_.voters().IsVoter(node)) names += id.view();
  }
  return HashBytes(names, 0);
}

bool VoterChange::IsMine(uint64_t version, uint64_t base) const {
  return view_.voters().UsesTables() && version == Next() && base == Base();
}

TableAnswer VoterChange::AnswerTo(const ProposalNumber& about, uint64_t version) const {
  const TableRecord& voters = record_.voters;
  return {.voter = view_.self().id,
          .version = version,
          .about = about,
          .promised = voters.promised,
          .accepted = voters.accepted,
          .entries = voters.successor,
          .facts = {},
          .current_epoch = view_.current_epoch()};
}

ElectionActions VoterChange::OnPrepare(const TablePrepare& request, Instant now) {
  if (!IsMine(request.version, request.base)) {
    return Compare(request.proposer, request.version - 1, now);
  }
  const ProposalNumber number{request.round, request.proposer};
  ElectionActions actions;
  if (number > record_.voters.promised) {
    record_.voters.promised = number;
    actions.push_back(Persist{});
  }
  actions.push_back(Send{request.proposer, AnswerTo(number, request.version)});
  return actions;
}

ElectionActions VoterChange::OnAccept(const TableAccept& request, Instant now) {
  if (!IsMine(request.version, request.base)) {
    return Compare(request.proposer, request.version - 1, now);
  }
  const ProposalNumber number{request.round, request.proposer};
  TableRecord& voters = record_.voters;
  ElectionActions actions;
  if (number >= voters.promised && voters.accepted != number) {
    voters.promised = voters.accepted = number;
    voters.successor = request.entries;
    actions.push_back(Persist{});  // W2
  }
  TableAnswer answer = AnswerTo(number, request.version);
  answer.is_accept = true;
  answer.entries.clear();
  answer.facts = record_;  // W4
  actions.push_back(Send{request.proposer, std::move(answer)});
  return actions;
}

// ---- taking a table over ----

TableNews VoterChange::News() const {
  return {.voter = view_.self().id,
          .table = record_.voters.table,
          .facts = record_,
          .current_epoch = view_.current_epoch()};
}

void VoterChange::Learn(const TermFacts& facts) {
  for (const auto& [shard, reign] : facts.reigns) {
    uint64_t& known = record_.reigns[shard];
    const auto leader = facts.leaders.find(shard);
    if (reign < known || (reign == known && record_.leaders.contains(shard))) continue;
    known = reign;
    if (leader == facts.leaders.end()) {
      record_.leaders.erase(shard);
    } else {
      record_.leaders[shard] = leader->second;
    }
  }
}

ElectionActions VoterChange::Take(VoterTable table, Instant now) {
  std::erase_if(forgotten_, [&](const NodeId& id) {
    return record_.voters.table.VotesOf(id) > 0 && table.VotesOf(id) == 0;
  });
  record_.voters = TableRecord{
      .table = std::move(table), .promised = {}, .accepted = {}, .successor = {}, .recent = true};
  view_.voters().Invalidate();
  Stop(now);
  round_ = 0;
  failures_ = 0;
  wanted_since_.reset();
  return {Persist{}};
}

ElectionActions VoterChange::OnNews(const TableNews& news, Instant now) {
  if (news.table.entries.empty()) {
    if (record_.voters.table.version == 0) return {};
    return {Send{news.voter, News()}};
  }
  const bool later = news.table.version > record_.voters.table.version;
  const bool fits = view_.voters().Knows(news.table);
  if (!fits || (!later && view_.voters().Knows(record_.voters.table))) return {};
  view_.ObserveEpoch(news.current_epoch);
  Learn(news.facts);
  return Take(news.table, now);
}

// ---- nodes that leave ----

ElectionActions VoterChange::Dismiss(const NodeId& id, Instant now) {
  if (view_.voters().electorate().table == 0 || record_.voters.table.VotesOf(id) == 0) return {};
  if (!IsQuiet(now)) return {};
  std::vector<VoterTable::Entry> wanted = TableToPropose(view_, now, id);
  if (wanted.empty()) return {};
  wanted_ = std::move(wanted);
  return Begin(now);
}

ElectionActions VoterChange::ProposeNow(Instant now) {
  if (proposes() || failures_ > 0 || !view_.voters().IsVoter(view_.self())) return {};
  if (!IsQuiet(now) || LeavesItToOthers(now)) return {};
  wanted_ = TableToPropose(view_, now);
  return wanted_.empty() || wanted_ == record_.voters.table.entries ? ElectionActions{}
                                                                    : Begin(now);
}

uint32_t VoterChange::UnlistedVotes() const {
  uint32_t votes = 0;
  for (const VoterTable::Entry& entry : record_.voters.table.entries) {
    if (view_.Find(entry.node) == nullptr) votes += entry.votes;
  }
  return votes;
}

void VoterChange::StrikeUnlisted(Instant now) {
  CHECK(UnlistedVotes() > 0);
  VoterTable& table = record_.voters.table;
  for (const VoterTable::Entry& entry : std::vector(table.entries)) {
    if (view_.Find(entry.node) == nullptr) table.Remove(entry.node);
  }
  if (table.entries.empty()) table.entries = FittingVoters(view_, now);
  view_.voters().Invalidate();
  record_.voters.struck = true;
}

bool VoterChange::AdoptStruckTable(Instant now) {
  if (!record_.voters.struck) return false;
  const VoterTable& table = record_.voters.table;
  uint32_t heard_votes = 0;
  for (const VoterTable::Entry& entry : table.entries) {
    if (entry.node == view_.self().id || detector_.Hears(entry.node, now))
      heard_votes += entry.votes;
  }
  if (heard_votes <= table.total() / 2 && !view_.voters().IsDecisive()) return false;
  Take({.version = table.version + kForcedSkip, .entries = table.entries}, now);
  CHECK(record_.voters.table.was_forced() && !record_.voters.struck);  // W10
  return true;
}

bool VoterChange::DropTableIfAlone(Instant now) {
  if (view_.nodes().size() > 1 || view_.self().owns_slots() || UnlistedVotes() == 0) return false;
  record_.voters = {};
  view_.voters().Invalidate();
  Stop(now);
  return true;
}

// A node with slots is forgotten by one node after the other, and those that still list it give it its votes back. Each node
// proposes to drop it once, or the table would change to and fro.
bool VoterChange::LeavesItToOthers(Instant now) {
  std::erase_if(forgotten_, [&](const NodeId& id) { return !view_.IsForgotten(id, now); });
  return std::ranges::any_of(record_.voters.table.entries, [&](const VoterTable::Entry& entry) {
    return view_.IsForgotten(entry.node, now) && !forgotten_.contains(entry.node);
  });
}

// ---- the proposer ----

void VoterChange::Stop(Instant now) {
  phase_ = Phase::kIdle;
  heard_.clear();
  look_at_ = now + kLook;
}

void VoterChange::Fail(Instant now) {
  Stop(now);
  if (failures_ < kDoublingsMax) ++failures_;
  look_at_ = now + (kLook + Turn()) * (1 << failures_);
}

// A change now delays no election that is due.
bool VoterChange::IsQuiet(Instant now) const {
  if (!view_.suspects().empty()) return false;
  for (const auto& [id, node] : view_.nodes()) {
    if (!view_.HoldsSlots(node) || &node == &view_.self()) continue;
    if (node.health != Health::kFailed) {
      // Who has just died is not suspected yet.
      const Duration interval = std::max(detector_.PingInterval(node), kPingIntervalMin);
      if (detector_.SilenceOf(id, now) > interval * kPingsOfQuiet) return false;
      continue;
    }
    const bool replaceable =
        std::ranges::any_of(view_.MembersOf(node.shard), [](const ClusterNode* member) {
          return member->health == Health::kUp && !member->is_primary();
        });
    // The verdict here may be of an earlier failure, if this node was away while that one returned and was elected.
    const bool died_since =
        !detector_.Hears(id, now) && detector_.SilenceOf(id, now) < kElectionPatience;
    if (replaceable && (now - node.failed_at < kElectionPatience || died_since)) return false;
  }
  return true;
}

// To a node that stood still, a primary that died meanwhile seems to have been heard a moment ago (failure_detector.h, "Pauses").
// So a look that is long overdue is put off until such a silence would show.
bool VoterChange::ListensFirst(Instant now) {
  const Duration interval = detector_.PingInterval(view_.self());
  if (look_at_ == Instant::Past() || now - look_at_ <= std::max(kLook, interval)) return false;
  look_at_ = now + interval * kPingsOfQuiet + kLook;
  return true;
}

Duration VoterChange::Turn() const {
  int64_t before = 0;
  for (const auto& [id, node] : view_.nodes()) {
    if (&node == &view_.self() || before == kTurnsMax) break;
    before += view_.voters().IsVoter(node) && node.health == Health::kUp ? 1 : 0;
  }
  return kTurn * before;
}

Duration VoterChange::Patience() const {
  const VoterTable& table = record_.voters.table;
  const auto added = static_cast<size_t>(std::ranges::count_if(
      wanted_, [&](const VoterTable::Entry& entry) { return table.VotesOf(entry.node) == 0; }));
  const bool only_adds = added > 0 && wanted_.size() == table.entries.size() + added;
  return only_adds ? kJoined : kLeft;
}

ElectionActions VoterChange::Step(bool able, Instant now) {
  const bool may_propose = view_.voters().IsVoter(view_.self()) || proposes();
  if (!view_.voters().UsesTables() || !able || !may_propose) {
    if (phase_ != Phase::kIdle) Stop(now);
    return {};
  }
  if (phase_ != Phase::kIdle) {
    if (now - began_at_ > kAttempt * (1 << failures_)) {
      Fail(now);
    } else if (now >= repeat_at_) {
      return Ask(now);
    }
    return {};
  }
  if (now < look_at_) return {};
  const TableRecord& voters = record_.voters;
  const bool unfinished = voters.accepted.round != 0;
  if (!unfinished && ListensFirst(now)) return {};
  look_at_ = now + (view_.nodes().size() > kMany ? kLookOfMany : kLook);
  std::vector<VoterTable::Entry> wanted = TableToPropose(view_, now);
  const bool alone = voters.table.version == 0 && view_.nodes().size() == 1;
  const bool fits = wanted == voters.table.entries;
  if (!unfinished && (alone || wanted.empty() || fits || LeavesItToOthers(now))) {
    wanted_since_.reset();
    return {};
  }
  if (!wanted_since_ || (wanted != wanted_ && !unfinished)) wanted_since_ = now;
  wanted_ = std::move(wanted);
  if (now - *wanted_since_ < (unfinished ? Duration{} : Patience()) + Turn()) return {};
  return unfinished || IsQuiet(now) ? Begin(now) : ElectionActions{};
}

ElectionActions VoterChange::Begin(Instant now) {
  phase_ = Phase::kPreparing;
  round_ = std::max(round_, record_.voters.promised.round) + 1;
  began_at_ = now;
  best_accepted_ = {};
  proposed_ = wanted_;
  heard_.clear();
  return Ask(now);
}

// To all, for those who do not vote ignore it: a few more messages, once in a long while.
ElectionActions VoterChange::Ask(Instant now) {
  repeat_at_ = now + kRepeat;
  const NodeId& self = view_.self().id;
  ElectionMessage message;
  if (phase_ == Phase::kPreparing) {
    message = TablePrepare{.proposer = self, .version = Next(), .base = Base(), .round = round_};
  } else {
    message = TableAccept{
        .proposer = self, .version = Next(), .base = Base(), .round = round_, .entries = proposed_};
  }
  return {SendAll{message}, Send{self, message}};
}

ElectionActions VoterChange::OnAnswer(const TableAnswer& answer, Instant now) {
  const ProposalNumber own{round_, view_.self().id};
  if (phase_ == Phase::kIdle || answer.version != Next() || answer.about != own) return {};
  if (answer.is_accept != (phase_ == Phase::kAccepting)) return {};
  if (answer.promised > own) {
    NORN_COVER("voters_outbid");
    round_ = answer.promised.round;
    Fail(now);
    return {};
  }
  heard_.insert(answer.voter);
  if (phase_ == Phase::kPreparing && answer.accepted > best_accepted_) {
    best_accepted_ = answer.accepted;
    proposed_ = answer.entries;
    if (NORN_PLANTED("voters-ignore-accepted")) proposed_ = wanted_;
  }
  if (phase_ == Phase::kAccepting) {
    view_.ObserveEpoch(answer.current_epoch);
    Learn(answer.facts);  // W4
  }
  if (view_.voters().VotesOf(heard_) < view_.voters().electorate().quorum()) return {};
  if (phase_ == Phase::kPreparing) {
    phase_ = Phase::kAccepting;
    heard_.clear();
    return Ask(now);
  }
  NORN_COVER("voters_changed");  // W1
  VoterTable next{.version = Next(), .entries = std::exchange(proposed_, {})};
  ElectionActions actions = Take(std::move(next), now);
  actions.push_back(SendAll{News()});
  return actions;
}

}  // namespace norn::cluster
