#pragma once
// Reads the whole state of keys of any type, and compares what two servers reply. A digest covers a value; further commands show the
// expiries of keys and fields, and the groups of streams. Pure: the caller sends the commands.

#include <cstdint>
#include <set>
#include <span>
#include <string>

#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {

// The keys that a client has named.
class NamedKeys {
 public:
  // Notes the arguments that begin with `prefix`.
  void Note(const Words& command, const std::string& prefix);
  // Returns the commands that show the state of all keys, or of those noted since the last call. The keys must be on one node.
  Commands TakeStateReads(bool all);

 private:
  std::set<std::string> keys_;
  std::set<std::string> recent_keys_;
  std::set<std::string> timed_fields_;
  bool has_streams_ = false;
};

// By how much a time may differ between two servers that have equal data.
struct TimeSlack {
  int64_t delivery_ms = 0;  // of a stream's pending entries
  int64_t relative_ms = 0;  // an expiry that each server has computed from a TTL
  int64_t moved_ms = 0;     // any expiry of a key; MIGRATE sends a TTL
};

// Takes the replies of two servers to TakeStateReads. Returns the first difference, or "".
std::string StateDifference(const Commands& reads, std::span<const Reply> got,
                            std::span<const Reply> expected, const TimeSlack& slack);

}  // namespace norn::scenarios::workloads
