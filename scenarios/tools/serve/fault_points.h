#pragma once
// The faults of a sweep. Each strikes one command of a test, which is named by its number among those that Relay lists. Together they
// cover the outcomes that server/manual/guarantees.md allows.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace norn::scenarios {

struct CommandFault {
  enum class Kind : uint8_t {
    kDropReply,
    kDropRequest,
    kKillBefore,
    kKillAfter,
    kLoseWrite,
    kLoseLater,
    kLateReply,
    kOutage,
    kStaleRead,
    kUncommitted,
  };

  Kind kind;
  std::string_view name;
  std::string_view outcome;  // for the client; files of accepted findings store it
  std::string_view doc;
};

// clang-format off
inline constexpr std::array<CommandFault, 10> kCommandFaults = {{
    {CommandFault::Kind::kDropReply, "drop-reply", "lost reply", "the reply is dropped"},
    {CommandFault::Kind::kDropRequest, "drop-request", "lost request", "the request is dropped"},
    {CommandFault::Kind::kKillBefore, "kill-before", "lost request", "the primary fails just before"},
    {CommandFault::Kind::kKillAfter, "kill-after", "lost reply", "the primary fails just after"},
    {CommandFault::Kind::kLoseWrite, "lose-write", "lost write", "the write is acknowledged and then lost"},
    {CommandFault::Kind::kLoseLater, "lose-later", "lost write", "the write is acknowledged, and lost after the next command"},
    {CommandFault::Kind::kLateReply, "late-reply", "late reply", "the reply is late"},
    {CommandFault::Kind::kOutage, "outage", "outage", "an outage begins"},
    {CommandFault::Kind::kStaleRead, "stale-read", "stale read", "the write reaches the replicas late"},
    {CommandFault::Kind::kUncommitted, "uncommitted", "uncommitted", "the write runs, and no replica confirms it"},
}};
// clang-format on

// Null: no fault has that name.
const CommandFault* FindCommandFault(std::string_view name);
// "drop-reply, drop-request, ...".
std::string CommandFaultNames();

// One fault at one command.
struct FaultPoint {
  uint64_t number = 0;                  // of the command, from 1
  const CommandFault* fault = nullptr;  // a row of kCommandFaults

  // "3:drop-reply".
  std::string Text() const;
  // InvalidArgument: what to write.
  static absl::StatusOr<FaultPoint> Parse(std::string_view text);
};

// A command that a client has sent. A transaction is one.
struct SentCommand {
  std::string shown;  // with its arguments, shortened
  std::string name;   // in lower case; of a transaction, "exec" and the name of its first write
  std::string key;    // the first, shortened; "": none
  bool writes = false;
  bool reads_replica = false;
};

}  // namespace norn::scenarios
