#pragma once
// CommandGroup: commands that run one after another under locks that are already held, and that are
// propagated as one transaction. EXEC is one kind of group, and a script is the other.
//
//   take the locks; in Runner::Perform: Begin, Run ..., End; release the locks

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/runner.h"

namespace norn {

class CommandGroup {
 public:
  // `partitions` lists the partitions that `locks` holds, ascending; Grow adds to both. All
  // arguments outlive the group.
  CommandGroup(ExecutorState& state, Runner& runner, LockSet& locks,
               std::vector<uint32_t>& partitions, Session& session);

  void Begin();
  // Runs one command, which replies exactly once. A command with kTakesTokens runs as in Aside.
  // Valkey: no client gets in between; here others may, once, if a transaction changes the role of
  // its own server.
  void Run(CommandRef command, ReplyWriter& reply);
  // Propagates the effects, serves blocked commands and invalidates clients' caches. Parks forever
  // if the node is being stopped by force.
  void End();
  // After End: tells whether the group had any effect to propagate.
  bool wrote() const { return wrote_; }

  // The options of the commands that follow. Scripts and the debugger change those that concern
  // them.
  RunOptions& options() { return runner_.options_; }
  // Chooses whether the commands that follow go to the AOF and to the replicas. At first they go to
  // both.
  void SetPropagation(bool to_log, bool to_replicas);

  // Evicts if the node is above maxmemory or a key group above its cap, and returns whether maxmemory
  // lets the data grow. Later calls only repeat the first answer, because no key may vanish between
  // two commands. So call it before a key is read, which may be before Begin.
  bool MakeRoom(bool for_any_partition = false);
  // Returns those of the key groups that refuse writes at their cap. It evicts for them, unless MakeRoom
  // has, and then repeats that answer. Requires state.has_caps, a partition, and that no command has run.
  GroupSet FullAmong(GroupSet groups) {
    return full_groups_ ? *full_groups_ & groups : runner_.FullGroups(groups, partitions_);
  }
  // Returns the error if the command could add to a key group that MakeRoom has left at its cap, and
  // counts that refusal. Empty: it may run.
  std::string RefusalByCap(const CommandRef& command);
  // Keeps the command's keys from being evicted while the group runs (growth.h). Required for each
  // command before it runs, and for every key on whose value the group has decided.
  void Spare(const CommandRef& command) {
    if (spares_) SpareKeysOf(command);
  }
  void Spare(uint64_t key_hash) {
    if (spares_) spared_.Add(key_hash);
  }
  // The next three ask for the group's memory, between two commands. If the process has no room they
  // wait for others, and a cache then evicts up to 40% of its data for the whole group. They park.
  //
  // Asks for `bytes` of cold values that the group will change. Requires that it has not written.
  [[nodiscard]] bool TakeForColdValues(uint64_t bytes);
  // Asks for the copies of the effects so far, and for `command`, which writes or publishes.
  [[nodiscard]] bool TakeFor(const CommandRef& command) {
    return !state_.budget.on() || session_.from_primary || TakeForStep(command);
  }
  // Makes room for `bytes` that a script which has written may soon allocate.
  void MakeRoomFor(uint64_t bytes);
  // Calls `wait` without the permit: a group that waits makes no copies, so others may use their room.
  void WaitWithoutPermit(absl::FunctionRef<void()> wait);
  // Returns the bytes of the group's permit.
  uint64_t permit_bytes() { return runner_.permit().bytes(); }
  // Propagates the deletions of keys that expired or were evicted before Begin, which may never be
  // called.
  void PassOnDeletions();

  // The span is valid until the next Grow.
  std::span<const uint32_t> partitions() const { return partitions_; }
  LockSet& locks() { return locks_; }
  // Adds the locks of `wanted` (ascending) that are not held yet, as LockSet::Grow does. Parks.
  // Requires locks().may_grow().
  [[nodiscard]] BusyWith Grow(std::span<const uint32_t> wanted, bool refusable,
                              absl::FunctionRef<void()> while_waiting);
  // Propagates the effects so far, and releases the locks while `wait` runs. Other clients get in
  // between. Parks.
  void Aside(absl::FunctionRef<void()> wait);
  // Reads the clock after a script has yielded. Keys still do not expire; the reply of TIME
  // advances only if `advances_time`.
  void AfterYield(bool advances_time);

 private:
  // Calls `evict`, whose deletions are propagated whatever a script has chosen for its own writes.
  void PropagateAllOf(absl::FunctionRef<void()> evict);
  void SpareKeysOf(const CommandRef& command);
  bool TakeForStep(const CommandRef& command);
  // Restates the permit to `bytes`. Parks while other work holds the room, for a limited time.
  bool AwaitPermit(uint64_t bytes);
  void RunScript(const CommandRef& command, ReplyWriter& reply);
  // Moves the effects that go only to the AOF or only to the replicas into effects_.
  void TakeAside();
  // Takes the locks again, but not while writes are held: a failover waits only for the groups that
  // hold locks.
  void CollectAgain();

  ExecutorState& state_;
  Runner& runner_;
  LockSet& locks_;
  std::vector<uint32_t>& partitions_;
  Session& session_;
  const ClientId client_;  // as client-side caching knows it; 0 for a primary or a file
  EffectLog effects_;
  EffectLog aside_;    // the effects since SetPropagation has left out an audience
  const bool spares_;  // the node may evict while the group runs
  SparedKeys spared_;
  uint64_t planned_bytes_;     // that the group was granted before its first write
  uint64_t queued_bytes_ = 0;  // that a replica's queue needs for the commands of scripts
  uint64_t next_step_bytes_;   // the growth at which TakeFor asks again
  uint64_t evicted_bytes_ = 0;
  Duration waited_;
  std::optional<bool> has_room_;
  std::optional<GroupSet> full_groups_;
  bool wrote_ = false;
  bool to_log_ = true;
  bool to_replicas_ = true;
};

}  // namespace norn
