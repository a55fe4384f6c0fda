#pragma once
// Upkeep: the background work on keys. It deletes expired keys and fields, evicts keys down to
// maxmemory and to the caps of key groups, frees deleted values, and counts keys for new groups. It
// works in slices of about half a millisecond, each under the lock of one partition. Clients run
// between two slices.
//
// A slice costs its time or its units of work (engine/base/work.h), whichever is more, because
// simulated time stands still during work.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/base/time.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

class Runner;

// One round over the partitions that a thread keeps: Begin for each partition, then CatchUp.
class Upkeep {
 public:
  // If `expires` is false, expired keys are deleted only when commands meet them. `round` counts
  // the rounds of this thread.
  Upkeep(ExecutorState& state, bool expires, uint64_t round);

  // Does the partition's first slice, and keeps the rest for CatchUp. If `expires` is false, its
  // expired keys are left to a later round. Requires its lock. Never parks.
  void Begin(uint32_t partition, Runner& runner, bool expires = true);
  // Tells whether the node's role and state allow active expiry.
  bool LooksForExpired() const;
  // Tells whether expiry has found so little for its cost that further partitions should wait for
  // the next round.
  bool HasSearchedEnough() const;
  // Yields if a slice's worth of work was done since the last yield. Requires that no lock is held.
  void GiveWayIfDue();
  // Tells whether expiry and freeing have used up the time of this round.
  bool HasHadItsShare() const;
  // Visits the partitions that have work left, until they are done or the round's time is used up.
  // Requires that no lock is held.
  void CatchUp();

  // Returns the longest slice of expiry so far.
  Duration longest_expiry() const { return longest_expiry_; }

 private:
  // The work that is left in one partition in this round.
  struct Job {
    uint32_t partition = 0;
    uint32_t db = 0;          // the database that expiry works on
    uint32_t dbs_left = 0;    // this one included
    size_t field_lines = 0;   // table lines of fields examined in this database
    size_t key_lines = 0;     // table lines of keys examined in this database
    size_t pass_lines = 0;    // of key_lines, since the last decision to go on
    size_t pass_deleted = 0;  // keys deleted in pass_lines
    bool fields_done = false;
    bool evicts = true;
    bool frees = true;
    bool counts = true;

    bool done() const { return dbs_left == 0 && !evicts && !frees && !counts; }
  };

  void Slice(Job& job, Runner& runner);
  void Expire(Job& job, Runner& runner);
  // On a replica: expires the keys that the replica's own clients have created.
  void ExpireLocalKeys(Job& job, Runner& runner);
  // These two return their units of work.
  uint64_t ExpireFields(Job& job, Db& db, int64_t now_ms);
  uint64_t ExpireKeys(Job& job, Db& db, int64_t now_ms);
  void NextDb(Job& job) const;
  void Evict(Job& job, Runner& runner);
  void Free(Job& job);
  void Recount(Job& job);
  // Counts the work that was done since `began`; returns its cost.
  Duration Charge(Instant began, uint64_t units);

  ExecutorState& state_;
  const bool expires_;
  const uint64_t round_;
  const Instant until_;
  std::vector<Job> jobs_;
  Duration spent_;      // on expiry, freeing and counting
  Duration expiring_;   // of spent_, on expiry
  Duration fruitless_;  // of expiring_, beyond what its deletions are worth
  Duration unyielded_;  // on everything, since the last yield
  Duration longest_expiry_;
  bool nothing_to_evict_ = false;
  GroupSet full_groups_ = 0;  // at their caps with nothing to evict
};

// Frees the deleted values of all partitions that no snapshot needs, in slices. Requires that no
// lock is held. Parks.
void FreeAllDeleted(ExecutorState& state);

}  // namespace norn
