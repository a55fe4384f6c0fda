#pragma once
// Commands that wait for a key: BLPOP and its kin.
//
// A command that finds nothing to take stands in the queue of each of its keys (KeyWaits, under the partition's lock) while its
// connection's fiber is parked. Whoever makes a key ready serves those who wait for it, before anything else may touch the
// partition: right after his command, or after the whole transaction, under the locks that he holds. To serve is to run the
// waiting command again, on his executor, with the replies going to the waiter's own buffer; when it asks to wait again it
// stays where it stands.
//
//     client A (executor 0)           partition 1                     client B (executor 1)
//     BLPOP k 0: nothing              [A]
//     parked                                                      LPUSH k x
//                                     [A] <- ready
//                                     BLPOP of A runs here        ... still under the lock
//     served  <--------- post ------- []                          :1
//
//   B1  First come, first served: a key's waiters are tried in the order in which they came.
//   B2  Between the change that made a key ready and the first waiter's turn no other command touches the key. For a waiter whose
//       keys lie in more partitions than are held, the locks of the others are taken with them. Where another command holds one of
//       these at that moment is the exception: the waiter is woken, collects the locks, and those behind it wait until it had its
//       turn; others may take the element meanwhile, and then it goes on waiting. Valkey: one thread, no exception. (With one
//       thread, or keys of one slot in a cluster, there is none here either.) The same happens to a waiter that would change a
//       large value while that is being copied (held_writes.h), and to the readers of a stream while memory is short.
//   B3  What serving repeats elsewhere follows what made the key ready, in the journal, and its reply waits for the journal as
//       every reply does.
//   B4  A wait ends once: by a reply, the deadline, CLIENT UNBLOCK, a lost slot, a lost connection or a changed role. The fiber
//       decides it under all locks of its keys.
//   B5  A woken waiter that still finds nothing passes the turn to those behind it, never to those before it: else two such
//       waiters would wake each other for ever.
//   B6  A command that time alone can serve (XREADGROUP CLAIM) tries again by itself, whatever its place in the queue is.
//   B7  In a slot that migrates, a key that is absent here is written at the target. So a waiter runs again, and is redirected like a new
//       command, when such a key is touched, and once a second.
//   B8  Between Suspend and Await the command has no fiber. Whatever would wake the fiber tells the sink, which provides one.

#include <list>
#include <span>
#include <string>
#include <vector>

#include "engine/exec/admit/command_service.h"
#include "engine/exec/admit/refusal.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/runner.h"

namespace norn {

// Runs what waits for keys of `held` (the partitions whose locks are held) that became ready. Never parks.
void ServeWaiters(ExecutorState& state, std::span<const uint32_t> held);

// One waiting command.
class BlockedCommand final : public SuspendedCommand,
                             public BlockedOnKeys,
                             private KeyWaiter,
                             private env::Task {
 public:
  // Enters the queues. Requires the locks of `partitions`, all that its keys lie in. `state` is the current executor's.
  BlockedCommand(ExecutorState& state, const CommandRef& command, Session& session, KeyWait wait,
                 std::vector<uint32_t> partitions);
  ~BlockedCommand() override;

  // Copies the args, so that the command outlives its client's input. Requires the locks.
  void CopyArgs();
  // B8. Requires CopyArgs.
  void Suspend(ReplySink& sink) {
    CHECK(!copied_args_.empty());  // B8
    suspended_in_ = &sink;
  }
  WaitReason reason() const override { return "keys"; }
  Instant DueAt() const override;
  // Parks until the wait has ended. Requires no lock.
  void Await();

  // ---- how it ended ----
  // With the words that the handler wants read again.
  const CommandRef& command() const { return command_; }
  bool served() const { return served_here_; }
  // Empty unless served.
  std::string_view reply() const { return reply_.view(); }
  End end() const { return end_; }
  // Of End::kError.
  const Refusal& error() const { return error_; }

  // ---- at home, while it waits ----
  void Unblock(End end) override;
  void AskForRedirect() override;

 private:
  struct Wanted {
    std::string key;
    uint32_t partition = 0;
    KeyWaits::Place place;
    bool woken = false;  // its fiber was told, and had no turn since; under the partition's lock
    uint32_t wakes = 0;  // how often it was told; likewise
  };
  friend void ServeWaiters(ExecutorState& state, std::span<const uint32_t> held);
  class Serving;
  static BlockedCommand& Of(KeyWaiter& waiter) { return static_cast<BlockedCommand&>(waiter); }
  static void ServedAtHome(env::Task* task);

  void Wake();
  // True: served, and in no queue any more. Requires all its locks.
  bool Serve(ExecutorState& here);
  // Tells its fiber to try for itself.
  void WakeFor(ExecutorState& here, DbIndex db, const DbKey& key);
  void CollectAfterPause(LockSet& locks);
  // False: the wait has ended meanwhile. Requires `locks` collected.
  bool AwaitHeldValues(LockSet& locks);
  void TryUnderAllLocks();
  void Retry();  // B6, B7
  // `retry_ms` is that of KeyWait.
  Instant NextRetry(int64_t retry_ms) const;
  void LeaveQueues();
  // `first`: the waiter to begin with; null: the first in the queue.
  static void ServeKey(Serving& serving, uint32_t partition, const DbKey& key,
                       KeyWaiter* first = nullptr);

  ExecutorState& state_;  // of the executor where its fiber is
  CommandRef command_;
  std::vector<std::string> reread_;
  std::vector<std::string_view> words_;
  std::string copied_args_;
  Session& session_;
  const DbIndex db_;
  const std::vector<uint32_t> partitions_;
  std::vector<Wanted> wanted_;
  const Instant deadline_;
  Instant retry_at_;      // at home
  int64_t retry_ms_ = 0;  // as its last run asked; under the locks
  env::FiberId fiber_;
  ReplySink* suspended_in_ = nullptr;  // B8
  ByteBuffer reply_;
  bool served_ = false;       // under the locks
  bool served_here_ = false;  // and the reply has come back
  bool woken_ = false;        // at home
  uint32_t wakes_sent_ = 0;   // once it is in no queue any more
  uint32_t wakes_arrived_ = 0;
  bool ended_ = false;
  End end_ = End::kTimeout;
  Refusal error_;
  std::list<BlockedOnKeys*>::iterator listed_;
};

}  // namespace norn
