#pragma once
// The judge of outages: until when what has been done explains that a hash tag takes no write.
//
// A fault that comes alone is held to the manual: one of a replica stops no write, or with synchronous replication those of its shard
// for a moment; one of a primary ends with the failover, however long it lasts. Actions that meet excuse every shard until they are over.
//
// Pure.

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "scenarios/drills/script/costs.h"

namespace norn::scenarios::drills {

// Two actions may leave only old data, or a hand-over that times out: each waits 10 s.
inline constexpr Duration kWaitOfSeveral = Duration::Seconds(11);

class OutageBook {
 public:
  struct Settings {
    bool cluster = false;
    bool promised = false;      // synchronous replication is on
    bool survives_one = false;  // each shard has a replica to spare, and the rest has a majority
    Duration recovery;          // from the end of an action until the nodes are in step again
  };

  // `deeds` outlives this.
  OutageBook(const Settings& settings, const Deeds& deeds) : settings_(settings), deeds_(deeds) {}

  // Whether the nodes may wait for an operator who follows the manual.
  bool NeedsOperator() const;
  // `holds(node)`: that node may be of the tag's shard. Past(): nothing does.
  Instant ExplainedUntil(absl::FunctionRef<bool(size_t node)> holds) const;

 private:
  bool IsAlone(const Deed& deed) const;
  Instant EndOf(const Deed& deed, bool in_shard) const;

  const Settings settings_;
  const Deeds& deeds_;
};

}  // namespace norn::scenarios::drills
