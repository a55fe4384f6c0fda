#pragma once
// What MEMORY PREFIXES and MEMORY GROUPS report, and how handlers and the metrics get it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/keyspace/key_groups.h"
#include "engine/keyspace/prefix_table.h"
#include "engine/session/reply.h"

namespace norn {

struct PrefixReport {
  KeySums total;
  std::vector<PrefixRow> rows;  // the largest first
  Instant made_at;
};

struct GroupReport {
  KeyGroups::Group group;
  KeySums sums;
  GroupCounters counters;
  uint64_t full = 0;  // the primaries at which it refuses writes now: 0 or 1 for one node
};

// All calls park, and require that the caller holds no lock. They wait for no script.
class KeyReportControl {
 public:
  // Returns the present figures of each key group; none if key-groups is empty.
  virtual std::vector<GroupReport> Groups() = 0;
  // Walks all keys, unless the last report is recent.
  virtual std::shared_ptr<const PrefixReport> Prefixes() = 0;
  // Walks all keys for those that begin with `under`. The rows' prefixes lack it.
  virtual PrefixReport PrefixesUnder(std::string_view under) = 0;
  // Returns the last report at once, or null. Starts a walk in the background if one is due.
  virtual std::shared_ptr<const PrefixReport> LastPrefixes() = 0;

 protected:
  ~KeyReportControl() = default;
};

// The arguments of MEMORY PREFIXES.
struct PrefixesRequest {
  std::string_view under;
  size_t count = 20;
};
// Parses the whole command. Returns the error, which is empty if there is none.
std::string_view ParsePrefixesRequest(std::span<const std::string_view> words,
                                      PrefixesRequest* request);

// Writes the reply of MEMORY GROUPS.
void ReplyGroups(std::span<const GroupReport> groups, ReplyWriter& reply);
// Writes the reply of MEMORY PREFIXES. Each row's prefix follows request.under.
void ReplyPrefixes(const PrefixesRequest& request, const PrefixReport& report, Duration age,
                   std::span<const GroupReport> groups, ReplyWriter& reply);

}  // namespace norn
