#pragma once
// What a message of a node's log says, for the messages that tell of an incident: those of Redis 3.0 to 8, Valkey 7.2 to
// 9.1 and after, and norn.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// A node as a message names it: by its id, with a name behind it since Redis 7.2.
struct NamedNode {
  std::string id = {};
  std::string name = {};
};

struct LogMeaning {
  // kEvent: `kind` and what follows. The others say what the node that wrote the line is, or where `about` is.
  enum class Fact : uint8_t { kEvent, kOwnId, kOwnPort, kOwnIp, kPrimaryAddress, kAddressOfOther };
  Fact fact = Fact::kEvent;
  Incident::Kind kind{};
  NamedNode about = {};
  NamedNode from = {};
  bool said_by_about =
      false;  // the event is the other node's, which did it to the one that wrote the line
  uint64_t epoch = 0;
  int64_t amount = 0;
  int64_t of = 0;
  Reason reason = Reason::kNone;
  std::string details = {};  // of kOwnPort and the like: that
};

std::optional<LogMeaning> MeaningOf(std::string_view message);

// The table of messages, for tests: each pattern (log_lines.cc says what its places are), and the releases that write it so.
struct Wording {
  std::string_view pattern;
  std::string_view releases;
};
std::vector<Wording> Wordings();

}  // namespace norn::scenarios
