#pragma once
// Why a replica got no vote, or did not ask for any: the reasons by name, each with what it means and what helps.

#include <cstdint>
#include <span>
#include <string_view>

namespace norn::scenarios {

enum class Reason : uint8_t {
  kNone,
  // Of voters.
  kPrimaryUp,
  kAlreadyVoted,
  kVotedLately,
  kOldEpoch,
  kOldSlots,
  kNotAReplica,
  kPrimaryUnknown,
  // Of voters that are norn nodes.
  kNotReady,
  kNotAMember,
  kLeaseHeld,
  kLessData,
  kNoData,
  kOldData,
  kNotInSync,
  // Of the replica itself.
  kDataTooOld,
  kWaiting,
  kExpired,
  kNoMajority,
  kMinority,
  kForbidden,
  kForeignData,
  kAwaitsMember,
  kShutsDown,
  kHopeless,
  kOvertaken,
  kSilent,
};

struct ReasonRow {
  Reason reason;
  std::string_view name;     // as in explain-reference.md
  std::string_view meaning;  // a sentence
  std::string_view
      remedy;  // another: what to look at. Commands that change something are in advice.h, with their condition
  std::string_view norn;  // how a norn node says it in its log; "": it does not
  bool forbids = false;   // a replica that logs it does not ask for votes
};

std::span<const ReasonRow> Reasons();
// Requires: not kNone.
const ReasonRow& RowOf(Reason reason);

}  // namespace norn::scenarios
