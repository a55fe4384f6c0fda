#pragma once
// CommandGroup: commands that run one after another under locks that are already held, and that are
// propagated as one transaction. EXEC is one kind of group, and a script is the other.
//
//   take the locks; in Runner::Perform: Begin, Run ..., End; release the locks

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/memory/effect_reservation.h"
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

  // Evicts if the node is above maxmemory, and returns whether the data may grow. Later calls only
  // repeat the first answer, because no key may vanish between two commands. So call it before a
  // key is read, which may be before Begin.
  bool MakeRoom(bool for_any_partition = false);
  // Keeps the command's keys from being evicted while the group runs (growth.h). Required for each
  // command before it runs, and for every key on whose value the group has decided.
  void Spare(const CommandRef& command) {
    if (spares_) SpareKeysOf(command);
  }
  void Spare(uint64_t key_hash) {
    if (spares_) spared_.Add(key_hash);
  }
  // Evicts for a large amount of memory, between two commands. Returns whether there is room now.
  // May yield.
  bool MakeRoomFor(const Growth& growth) { return spares_ && runner_.MakeRoomFor(growth); }
  // The memory that the effects of the group's scripts will need. End releases it.
  EffectReservation& reservation() { return reservation_; }
  // Raises the reservation to the effects so far. Returns as EffectReservation::GrowTo.
  bool ReserveEffects() { return reservation_.GrowTo(effects_.bytes() + aside_.bytes()); }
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
  void SpareKeysOf(const CommandRef& command);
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
  EffectReservation reservation_{state_};
  std::optional<bool> has_room_;
  bool wrote_ = false;
  bool to_log_ = true;
  bool to_replicas_ = true;
};

}  // namespace norn
