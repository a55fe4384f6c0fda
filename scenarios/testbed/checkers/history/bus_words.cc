#include "scenarios/testbed/checkers/history/bus_words.h"

#include <fmt/format.h>

#include <array>
#include <optional>
#include <variant>

#include "engine/cluster/bus/norn_words.h"

namespace norn::scenarios {
namespace {

constexpr uint16_t kLightBit = 0x8000;

constexpr std::array<std::string_view, 10> kDenialWords = {
    "not ready to judge",
    "not a member of that shard",
    "an old ballot",
    "the shard has a later primary",
    "the primary is up",
    "the primary's lease is not over",
    "another replica has more data",
    "no data",
    "later data may come back",
    "not in the in-sync set",
};
// By VoteDenial::Reason.
constexpr std::array<std::string_view, 8> kLegacyDenialWords = {
    "no reason given",          "not safe",   "an old epoch",      "voted already",
    "the requester is primary", "no primary", "the primary is up", "a stale configuration",
};

template <typename... Cases>
struct Match : Cases... {
  using Cases::operator()...;
};
template <typename... Cases>
Match(Cases...) -> Match<Cases...>;

BusWords WordsOfNorn(std::string_view payload, const NodeNaming& name_of) {
  if (const auto news = cluster::DecodeNornNews(payload)) {
    const auto* const verdicts = std::get_if<cluster::Verdicts>(&*news);
    if (verdicts == nullptr || verdicts->failed.empty()) return {};
    std::string names;
    for (const cluster::NodeId& id : verdicts->failed) {
      names += (names.empty() ? "" : ", ") + name_of(id);
    }
    return {"fail", "says that these have failed: " + names};
  }
  const std::optional<cluster::ElectionMessage> message = cluster::DecodeElectionMessage(payload);
  if (!message) return {};
  return std::visit(
      Match{[&](const cluster::BallotRequest& request) -> BusWords {
              return {"request", fmt::format("asks for ballot {}{}; its data: reign {}, offset {}",
                                             request.ballot, request.manual ? " (by hand)" : "",
                                             request.history.reign, request.history.offset)};
            },
            [&](const cluster::BallotVote& vote) -> BusWords {
              return {"grant", fmt::format("promises ballot {} to {}", vote.ballot,
                                           name_of(vote.candidate))};
            },
            [&](const cluster::BallotDenial& denial) -> BusWords {
              const auto reason = static_cast<size_t>(denial.reason);
              return {"denial",
                      fmt::format("denies ballot {} to {}: {}", denial.ballot,
                                  name_of(denial.candidate),
                                  reason < kDenialWords.size() ? kDenialWords[reason] : "?")};
            },
            [](const cluster::ManualStart&) -> BusWords {
              return {"manual", "asks its primary to hand over"};
            },
            [](const auto&) { return BusWords{}; }},
      *message);
}

}  // namespace

bool IsTelling(uint16_t type) {
  using enum cluster::BusType;
  switch (static_cast<cluster::BusType>(type & ~kLightBit)) {
    case kFail:
    case kVoteRequest:
    case kVote:
    case kVoteDenial:
    case kManualFailoverStart:
    case kNorn:
      return true;
    default:
      return false;
  }
}

BusWords WordsOf(const cluster::BusMessage& message, const NodeNaming& name_of) {
  const uint64_t epoch = message.header ? message.header->current_epoch : 0;
  return std::visit(
      Match{[&](const cluster::VoteRequest&) -> BusWords {
              return {"request", fmt::format("asks for a vote, epoch {}", epoch)};
            },
            [&](const cluster::Vote&) -> BusWords {
              return {"grant", fmt::format("votes for it, epoch {}", epoch)};
            },
            [&](const cluster::VoteDenial& denial) -> BusWords {
              const size_t reason = denial.reason < kLegacyDenialWords.size() ? denial.reason : 0;
              return {"denial", fmt::format("denies its vote in epoch {}: {}", denial.epoch,
                                            kLegacyDenialWords[reason])};
            },
            [&](const cluster::Fail& fail) -> BusWords {
              return {"fail", "says that " + name_of(fail.failed) + " has failed"};
            },
            [&](const cluster::ManualFailoverStart&) -> BusWords {
              return {"manual", "asks its primary to hand over"};
            },
            [&](const cluster::NornBody& body) { return WordsOfNorn(body.payload, name_of); },
            [](const auto&) { return BusWords{}; }},
      message.body);
}

}  // namespace norn::scenarios
