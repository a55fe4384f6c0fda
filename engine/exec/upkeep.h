#pragma once
// What nobody asks for and what may be much at once: expired keys and fields are deleted, keys are evicted down to maxmemory, and
// deleted values are freed. All of it happens in slices of about half a millisecond, under the token of one shard; between two
// slices that token is free and clients have their turn.
//
// The cost of a slice is its time or its units of work (engine/base/work.h), whichever is more: simulated time stands still.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/base/time.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

class Runner;

// One round over the shards that an executor keeps: Begin for each, then CatchUp.
class Upkeep {
 public:
  // `expires`: false leaves expired keys to those who look at them. `round` counts the rounds of this executor.
  Upkeep(ExecutorState& state, bool expires, uint64_t round);

  // Does the first slice of `partition`, and keeps the rest for CatchUp. Requires its token. Never parks.
  // `expires`: false leaves its expired keys to a later round.
  void Begin(uint32_t partition, Runner& runner, bool expires = true);
  // The node's role and state let it look for expired keys.
  bool LooksForExpired() const;
  // The search for expired keys has found so little for its cost that further shards should wait for the next round.
  bool HasSearchedEnough() const;
  // Yields if a slice's worth was done since the last time. Requires no token.
  void GiveWayIfDue();
  // Expiry and freeing have used up the time of this round.
  bool HasHadItsShare() const;
  // Goes round the shards that have more to do, until they are done or the round has had its share of time. Requires no token.
  void CatchUp();

  // The longest slice of expiry so far.
  Duration longest_expiry() const { return longest_expiry_; }

 private:
  // What is left to do in a shard in this round.
  struct Job {
    uint32_t partition = 0;
    uint32_t db = 0;          // where expiry is
    uint32_t dbs_left = 0;    // this one included
    size_t field_lines = 0;   // that were looked at in this database
    size_t key_lines = 0;     // likewise
    size_t pass_lines = 0;    // of key_lines, since it was last decided to go on
    size_t pass_deleted = 0;  // in those
    bool fields_done = false;
    bool evicts = true;
    bool frees = true;

    bool done() const { return dbs_left == 0 && !evicts && !frees; }
  };

  void Slice(Job& job, Runner& runner);
  void Expire(Job& job, Runner& runner);
  // Of a replica: expires the keys that its own clients have created.
  void ExpireLocalKeys(Job& job, Runner& runner);
  // Each returns its units of work.
  uint64_t ExpireFields(Job& job, Db& db, int64_t now_ms);
  uint64_t ExpireKeys(Job& job, Db& db, int64_t now_ms);
  void NextDb(Job& job) const;
  void Evict(Job& job, Runner& runner);
  void Free(Job& job);
  // Counts the work that was done since `began`; returns its cost.
  Duration Charge(Instant began, uint64_t units);

  ExecutorState& state_;
  const bool expires_;
  const uint64_t round_;
  const Instant until_;
  std::vector<Job> jobs_;
  Duration spent_;      // on expiry and freeing
  Duration expiring_;   // of that, on expiry
  Duration fruitless_;  // of that, beyond what its deletions are worth
  Duration unyielded_;  // on everything, since the last yield
  Duration longest_expiry_;
  bool nothing_to_evict_ = false;
};

// Frees all that was deleted in any shard and that no snapshot needs, in slices. Requires no token. Parks.
void FreeAllDeleted(ExecutorState& state);

}  // namespace norn
