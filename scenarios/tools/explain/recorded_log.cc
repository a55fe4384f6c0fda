#include "scenarios/tools/explain/recorded_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <variant>

#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/bus/bus_wire.h"
#include "engine/cluster/bus/norn_words.h"
#include "scenarios/testbed/checkers/history/bus_words.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;

constexpr size_t kRangesShown = 4;

// By DenialReason.
constexpr std::array<Reason, 10> kBallotReasons = {
    Reason::kNotReady,  Reason::kNotAMember, Reason::kAlreadyVoted, Reason::kOldSlots,
    Reason::kPrimaryUp, Reason::kLeaseHeld,  Reason::kLessData,     Reason::kNoData,
    Reason::kOldData,   Reason::kNotInSync,
};
// By VoteDenial::Reason, to nodes that are not norn's.
constexpr std::array<Reason, 8> kVoteReasons = {
    Reason::kNone,        Reason::kNotReady,       Reason::kOldEpoch,  Reason::kAlreadyVoted,
    Reason::kNotAReplica, Reason::kPrimaryUnknown, Reason::kPrimaryUp, Reason::kOldSlots,
};

template <size_t kCount>
Reason ReasonAt(const std::array<Reason, kCount>& reasons, size_t index) {
  return index < kCount ? reasons[index] : Reason::kNone;
}

// What a message of norn's says of an election: a vote, or the request for votes.
std::optional<LogMeaning> MeaningOf(const cluster::ElectionMessage& message) {
  if (const auto* request = std::get_if<cluster::BallotRequest>(&message)) {
    return LogMeaning{.kind = Kind::kCallsElection, .epoch = request->ballot};
  }
  if (const auto* vote = std::get_if<cluster::BallotVote>(&message)) {
    return LogMeaning{
        .kind = Kind::kGrantsVote, .about = {vote->candidate.str()}, .epoch = vote->ballot};
  }
  if (const auto* denial = std::get_if<cluster::BallotDenial>(&message)) {
    return LogMeaning{.kind = Kind::kDeniesVote,
                      .about = {denial->candidate.str()},
                      .epoch = denial->ballot,
                      .reason = ReasonAt(kBallotReasons, static_cast<size_t>(denial->reason))};
  }
  return std::nullopt;
}

// `to`: the node that it is sent to.
std::optional<LogMeaning> MeaningOf(const cluster::BusMessage& message, const std::string& to) {
  const uint64_t epoch = message.header ? message.header->current_epoch : 0;
  if (const auto* body = std::get_if<cluster::NornBody>(&message.body)) {
    const std::optional<cluster::ElectionMessage> said =
        cluster::DecodeElectionMessage(body->payload);
    return said ? MeaningOf(*said) : std::nullopt;
  }
  if (std::holds_alternative<cluster::VoteRequest>(message.body)) {
    return LogMeaning{.kind = Kind::kCallsElection, .epoch = epoch};
  }
  if (std::holds_alternative<cluster::Vote>(message.body)) {
    return LogMeaning{.kind = Kind::kGrantsVote, .about = {to}, .epoch = epoch};
  }
  if (const auto* denial = std::get_if<cluster::VoteDenial>(&message.body)) {
    return LogMeaning{.kind = Kind::kDeniesVote,
                      .about = {to},
                      .epoch = denial->epoch,
                      .reason = ReasonAt(kVoteReasons, denial->reason)};
  }
  return std::nullopt;
}

}  // namespace

std::string SlotsText(const std::vector<cluster::SlotRange>& slots) {
  std::string text;
  for (size_t i = 0; i < std::min(slots.size(), kRangesShown); ++i) {
    const auto& [first, last] = slots[i];
    text += (i == 0 ? "" : ", ") + std::to_string(first.value);
    if (first != last) text += "-" + std::to_string(last.value);
  }
  return slots.size() <= kRangesShown
             ? text
             : fmt::format("{} and {} more", text, slots.size() - kRangesShown);
}

void RecordedLog::Tell(LogMeaning meaning, std::string text) {
  source_.lines.push_back({.at_ns = at_ns_,
                           .role = '?',
                           .meaning = std::move(meaning),
                           .text = std::move(text),
                           .before_ns = source_.last_ns});
}

void RecordedLog::Log(const cluster::Member& member, std::string_view line) {
  std::optional<LogMeaning> meaning = MeaningOf(line);
  if (!meaning || meaning->fact != LogMeaning::Fact::kEvent) return;
  // RecordedIncident adds the pauses, also the short ones.
  if (meaning->kind == Kind::kStoodStill) return;
  if (meaning->kind == Kind::kFollows) primary_ = meaning->about.id;
  if (meaning->kind == Kind::kDeclaresFailed || meaning->kind == Kind::kHearsFailed) {
    const std::optional<cluster::NodeId> id = cluster::NodeId::Parse(meaning->about.id);
    const cluster::ClusterNode* const failed = id ? member.view().Find(*id) : nullptr;
    if (failed != nullptr && !member.view().HasSlots(failed->shard))
      meaning->of = Incident::kHadNoSlots;
  }
  Tell(*std::move(meaning), std::string(line));
}

void RecordedLog::Say(const cluster::Member& member, const cluster::member_action::Send& send) {
  if (send.bytes.size() < cluster::kBusPrefixBytes) return;
  const auto type = cluster::wire::Load<uint16_t>(send.bytes, cluster::wire::kType);
  if (!IsTelling(type) || !cluster::DecodeBusMessage(send.bytes, scratch_).ok()) return;
  std::optional<LogMeaning> meaning = MeaningOf(scratch_, member.report().NodeAt(send.link).str());
  if (!meaning || !told_.insert({meaning->kind, meaning->about.id, meaning->epoch}).second) return;
  Tell(*std::move(meaning));
}

void RecordedLog::Began(const cluster::Member& member, bool new_life, WallTime wall) {
  const bool first = source_.lines.empty() && source_.id.empty();
  at_ns_ = std::max(at_ns_, wall.us * 1000);
  if (new_life) Tell({.kind = Kind::kStarted});
  if (first) {
    source_.zone_s = 0;
    primary_ = source_.primary = member.view().self().primary.str();
  }
  source_.last_ns = at_ns_;
  served_.clear();
  duty_.reset();
  LookAt(member);
}

void RecordedLog::LookAt(const cluster::Member& member) {
  const cluster::ClusterNode& self = member.view().self();
  const char role = self.is_primary() ? 'M' : 'S';
  if (role != role_) {
    source_.lines.push_back({.at_ns = at_ns_, .role = role, .meaning = {}, .text = ""});
  }
  role_ = role;
  std::optional<Kind> duty;
  if (self.is_primary() && !member.view().HasSlots(self.shard))
    duty = self.told.witness ? Kind::kIsWitness : Kind::kHasNoSlots;
  if (std::exchange(duty_, duty) != duty && duty) Tell({.kind = *duty});
  const bool serves = self.is_primary() && self.owns_slots() && member.serves();
  if (!serves) served_.clear();
  if (serves && served_.empty()) {
    served_ = SlotsText(self.slots);
    Tell({.kind = Kind::kServesSlots, .details = served_});
  }
  if (member.routes_version() == routes_version_) return;
  routes_version_ = member.routes_version();
  source_.id = self.id.str();
  nodes_ = member.report().Lines();
  for (cluster::NodeLine& line : nodes_) line.replica_of = {};
  if (!self.primary.empty() && self.primary.view() != primary_) {
    Tell({.kind = Kind::kFollows, .about = {self.primary.str()}});
  }
  primary_ = self.primary.str();
}

void RecordedLog::Heard(const cluster::Member& member, const cluster::MemberInput&,
                        std::span<const cluster::MemberAction> actions, WallTime wall) {
  at_ns_ = std::max(at_ns_, wall.us * 1000);
  for (const cluster::MemberAction& action : actions) {
    if (const auto* log = std::get_if<cluster::member_action::Log>(&action)) Log(member, log->line);
    if (const auto* send = std::get_if<cluster::member_action::Send>(&action)) Say(member, *send);
  }
  LookAt(member);
  source_.last_ns = at_ns_;
}

}  // namespace norn::scenarios
