#pragma once
// What a rule may find out about a failover. Rules (rules.h) only add evidence; `Conclude` (failovers.cc) combines it.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// In the order in which the questions are asked.
enum class Claim : uint8_t {
  // Of a line, while lines are sorted into cases: it does not show ...
  kNoReturn,    // that the primary leads again
  kNoRequest,   // a new manual failover
  kNoElection,  // that a replica asks for votes
  kNoTakeover,  // that a replica took over
  // Which primary was replaced.
  kOtherPrimary,  // it may have been another node
  // When the outage began.
  kAlive,      // the primary was there; earlier signs do not count
  kMissed,     // of a line: a sign that it was gone
  kNoSign,     // of that sign: it has another cause
  kLateSign,   // the primary may have been gone long before
  kConfirmed,  // it proves that the primary was gone
  // How it ended.
  kReturned,
  kLikelyWinner,
  kLostElection,  // of an attempt
  kNoWinner,      // no replica that is known took over until that time
  kNoSureReturn,  // the primary leads again, and may have been replaced in between
  kNeverReplaced,
  kMayHaveMoved,  // of a replica: it may have had another primary by then
  // How much of the outage is proved.
  kMayHaveServed,  // until that time, unless the beginning of the outage is known
  // What else dates its beginning.
  kTimedByNode,  // a norn node logs the outage as the status has it
  kLastHeard,    // the primary's last message before its silence
  // With what data the winner took over. The first of these that has evidence holds.
  kNoData,
  kAllData,
  kOldData,
  kLacksWrites,
  kRecentData,
  kMayLackWrites,
  // Causes.
  kWhyNoTakeover,  // or a late one
  kWhyNoCopy,
  kWhyGone,
};

// Whether acknowledged writes were lost; the worst first.
enum class WriteLoss : uint8_t { kLost, kNotKnown, kNone };

struct Evidence {
  std::string_view rule = {};
  Claim claim{};
  int64_t at_ns = 0;
  const Incident::Event* line = nullptr;  // that it rests on, if it is one
  size_t node = Incident::kNoNode;        // that it is about, if not the primary
  std::string text = {};                  // of data and causes: a sentence
  Step remedy = {};
};

}  // namespace norn::scenarios
