#pragma once
// Runner: runs one command whose locks are held. It checks memory, calls the handler, records the
// effects, notifies other clients and counts the call. Every path ends here: a wave, a single
// command, a transaction, a script and the replication stream.
//
//   U1  The runner reads the clock about once per command, so it must read the clock again after
//       its fiber has parked.
//   U2  Recorded effects go to the journal before a lock is released, a reply leaves or the fiber
//       parks.
//
// RunLocked and Perform keep both rules for their callers. The runner's friends, which run many
// commands under one set of locks, keep the rules themselves.

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/command/command.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/refusal.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/memory/growth.h"
#include "engine/exec/memory/request_memory.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/script_lock.h"

namespace norn {

class ReplySink;
class WaveLocks;

// Thrown out of Run in a wave: the reply of a read is getting long, so the read must start again
// outside the wave.
struct ReadIsLong {};
// Thrown by a ReadPause, with the locks held: the reply so far is outdated, so the read must start
// again.
struct ReadIsOutdated {};

// Tells whether the command is a read that releases its locks now and then if its reply gets long
// (long_read.h).
inline bool HasPauses(const CommandSpec& spec) {
  return spec.Has(kPausesInKey) || spec.Has(kPausesBetweenKeys);
}

// The hooks by which such a read releases its locks.
class ReadPause {
 public:
  // Called before the handler. Returns the handler's CommandContext::by_key.
  virtual KeyByKey* OnStart() = 0;
  // Called whenever the reply has grown by ReplyPace::kStepBytes. May park, or throw
  // ReadIsOutdated.
  virtual void OnStep() = 0;

 protected:
  ~ReadPause() = default;
};

// How to run a command. Everything that the fields point to must outlive the run.
struct RunOptions {
  // The partitions whose locks are held, ascending. Empty: only CommandRef::partition, if the
  // command needs a partition.
  std::span<const uint32_t> locked = {};
  KeyWait* key_wait = nullptr;      // where the handler may ask to block; null: it must reply
  NextStep* next_step = nullptr;    // where the handler may ask to run again; null: it must finish
  ReadPause* read_pause = nullptr;  // null: a long read keeps its locks
  EffectLog* effects = nullptr;     // where effects are recorded; null: in the thread's log
  ScriptLock* script_lock = nullptr;   // set if the calling script holds it
  const SparedKeys* spared = nullptr;  // the keys of the running group, if the node may evict
  bool in_script = false;
  bool has_written = false;   // an earlier command of the running group has
  bool skip_monitor = false;  // MONITOR has shown the command already
  bool silent = false;        // neither MONITOR nor keyspace notifications show the command
};

class Runner final : private ReplyPace, public EvictionHost {
 public:
  // Makes a runner that never yields, and reads the clock. `state` is the current thread's.
  explicit Runner(ExecutorState& state) : state_(state), time_(state.env.clock()) {
    RestartClock();
  }
  // Makes the runner of a dispatcher. It yields during long replies, long transactions and long
  // evictions.
  Runner(ExecutorState& state, WaveLocks& wave_locks)
      : state_(state), time_(state.env.clock()), wave_locks_(&wave_locks) {}

  // Prepares a dispatcher's runner for a client's pipeline. Returns the pace for the client's reply
  // buffer. With `is_shared` the commands are of several clients, so no read may grow long.
  ReplyPace* BeginPipeline(ReplySink& sink, bool is_shared = false) {
    sink_ = &sink;
    is_shared_ = is_shared;
    taken_back_ = false;
    BeginTurn();
    return this;
  }
  // Tells whether the pipeline's commands have run for so long since BeginTurn that other clients
  // should run before the next one.
  bool IsTurnOver() const { return turn_time_ >= kTurn; }
  void BeginTurn() { turn_time_ = {}; }

  // ---- running ----
  // Reads the clock, runs the command, and sends its effects to the journal. The caller holds the
  // locks, and may release them afterwards. Returns false, without a reply, if options.read_pause
  // has found the read outdated.
  bool RunLocked(const CommandRef& command, const RunOptions& options, Session& session,
                 ReplyWriter& reply);
  // Calls `work`, and sends its effects to the journal. Reads the clock if `work` uses the time before
  // it restarts the clock itself. For any use of the runner other than RunLocked.
  template <typename Work>
  void Perform(Work work) {
    time_.Expire();  // U1
    work();
    Settle();
  }
  // Runs the command and serves the blocked commands that it made ready. The handler replies once,
  // unless it asks to block or to run again. Parks only where the handler may. Requires a fresh
  // clock (U1), and leaves U2 to the caller.
  void Run(const CommandRef& command, Session& session, ReplyWriter& reply);
  void Run(const CommandRef& command, const RunOptions& options, Session& session,
           ReplyWriter& reply);

  // Starts a transaction or script. Its commands are checked against the node's condition of this
  // moment, so that none is refused halfway.
  void BeginGroup() {
    unpaused_ = {};
    began_in_ = state_.condition;
  }
  const NodeCondition& began_in() const { return began_in_; }
  // Ends it: invalidates clients' caches, serves blocked commands, and sends the effects to the
  // journal. `cause` is the group's client.
  void EndGroup(std::span<const uint32_t> partitions, ClientId cause);

  // ---- in the middle of a command ----
  // Yields the thread with the locks held. Other fibers may look at the keys meanwhile, but not
  // change them.
  void GiveWay();
  // Lets the fibers that wait to look at these locked partitions do so. Requires that no change is
  // half done.
  void ServeVisits(std::span<const uint32_t> partitions);
  // Calls `wait`, which may park, and does not count its time as the command's.
  template <typename Call>
  void Aside(Call wait) {
    Settle();
    gave_way_ = true;
    worked_ = worked_ + time_.Lap();
    wait();
    RestartClock();
    unpaused_ = {};
  }
  // Tells the runner that a long read now holds the locks of other partitions.
  void NoteRelocked(std::span<const uint32_t> partitions) { options_.locked = partitions; }

  // ---- changes made outside of Run; each requires the locks ----
  void RecordDeletions(std::span<const uint32_t> partitions) override;
  void PassOnDeletions(uint32_t partition) override;
  // Reports changed keys to the clients that cache them and to the search indexes. `cause` is the
  // client that changed them.
  void TellTrackers(std::span<const uint32_t> partitions, ClientId cause) {
    bool any = false;
    for (const uint32_t partition : partitions)
      any |= state_.keyspaces[partition]->has_tracked_changes();
    if (__builtin_expect(any, 0)) PassOnChanges(partitions, cause);
    if (partitions.empty() || state_.indexes == nullptr) return;
    if (__builtin_expect(state_.indexes->active(), 0))
      published_ |= state_.indexes->Publish(partitions);
  }
  // Tells whether changes were queued for search indexes since the last call. The caller then owes
  // an IndexService::CatchUp.
  bool TakeIndexWork() { return std::exchange(published_, false); }
  // Shows a command that does not go through Run to the clients in MONITOR mode.
  void TellMonitors(const CommandRef& command, const Session& session, DbIndex db);

  // ---- checks; each requires the locks ----
  // Evicts as needed, and tells whether maxmemory lets a command with this row run.
  bool FitsMemory(const CommandSpec& spec, std::span<const uint32_t> partitions);
  // Evicts as needed, and tells whether the partitions are within maxmemory.
  bool HasRoom(std::span<const uint32_t> partitions, bool grows = true);
  // Evicts for the caps of `groups`, and returns those that refuse writes. Requires state.has_caps,
  // and at least one partition.
  GroupSet FullGroups(GroupSet groups, std::span<const uint32_t> partitions);
  // Tells whether the request, or for EXEC its transaction, needs a permit before it runs.
  bool NeedsPermit(const CommandRef& command, const Session& session) const {
    const size_t bytes = command.request_bytes + session.transaction.queued_bytes;
    return __builtin_expect(bytes >= state_.budget.plain_request_bytes, 0) &&
           CostOfRequest(command, session) != 0;
  }
  // Gets that permit, and returns whether it was granted. A cache evicts for a plain write.
  // Requires that no lock is held. Parks.
  bool TakePermit(const CommandRef& command, Session& session, const ReplySink& sink);
  // The permit of the running request. The dispatcher releases it.
  MemoryPermit& permit() { return permit_; }
  // Evicts for a large amount of memory (growth.h), and tells whether there is room now. Between
  // the commands of a group, or while no command runs. May yield.
  bool MakeRoomFor(Growth growth);
  // Defragments if a replica needs that for a large amount of memory. Requires that no command
  // runs. May yield.
  void CompactFor(uint64_t bytes);
  // Returns the redirect or error by which the cluster refuses the command now; empty: it may run.
  Refusal SlotRefusal(const CommandRef& command, const Session& session, const Moment& moment);

  // ---- errors and counters ----
  // Replies the error, and counts the command as rejected. `spec` may be null. The sink may take
  // the command back instead.
  void Refuse(const CommandSpec* spec, std::string_view text, ReplyWriter& reply);
  void Refuse(const CommandSpec* spec, const Refusal& refusal, ReplyWriter& reply);
  // Offers a refused command to the sink (ReplySink::TakesBack), and returns whether the sink took
  // it.
  bool GivesBack(std::string_view error, std::span<const std::string_view> again = {});
  // Tells whether the sink has taken a command of this pipeline back.
  bool taken_back() const { return taken_back_; }
  // Replies the error, and counts a failed call. For commands without a handler.
  void Fail(const CommandSpec& spec, std::string_view text, ReplyWriter& reply);
  // Counts a script whose reply starts at byte `reply_before`. `error_was_counted`: a command of
  // the script has counted its error.
  void FinishScript(const CommandRef& command, Session& session, Instant began, size_t reply_before,
                    ReplyWriter& reply, bool error_was_counted);
  // Counts a read that was answered without Run. Its reply starts at `reply_before` of
  // whole_bytes().
  void FinishRead(const CommandRef& command, Session& session, size_t reply_before,
                  ReplyWriter& reply);
  // Returns how many errors this runner has replied.
  uint64_t errors() const { return errors_; }

  // ---- time ----
  // Returns the time and the rules of expiry under which the command looks up keys.
  Moment MomentOf(const CommandRef& command, const Session& session) const;
  WallTime wall() const override { return stopped_ ? *stopped_ : time_.wall(); }
  Instant instant() const { return time_.instant(); }

  // Keeps wall() constant while it lives, so that no key expires between two commands.
  class StoppedClock {
   public:
    explicit StoppedClock(Runner& runner) : runner_(runner), before_(runner.stopped_) {
      if (!before_) runner.stopped_ = runner.told_ = runner.time_.wall();
    }
    ~StoppedClock() { runner_.stopped_ = before_; }
    StoppedClock(const StoppedClock&) = delete;
    StoppedClock& operator=(const StoppedClock&) = delete;

   private:
    Runner& runner_;
    const std::optional<WallTime> before_;
  };

 private:
  friend class BlockedCommand;
  friend class CommandGroup;
  friend class Upkeep;
  friend class Wave;

  // CommandContext::memory. Its terms follow from the command whose handler runs.
  class HandlerMemory final : public RequestMemory {
   public:
    explicit HandlerMemory(Runner& runner) : RequestMemory(runner.state_), runner_(runner) {}

    const CommandContext* context = nullptr;
    uint64_t asked_bytes = 0;  // at the handler's last request; 0 if it has made none

   private:
    uint64_t Reserve(uint64_t needed, std::string* error) override;

    Runner& runner_;
  };

  // A pipeline or a transaction yields after this time.
  static constexpr Duration kTurn = Duration::Millis(1);

  void RestartClock() { time_.Restart(); }  // U1
  // Sends the recorded effects to the journal (U2).
  void Settle() {
    if (__builtin_expect(!state_.effects.empty(), 0)) state_.effect_sink->Accept(state_.effects);
  }
  // Tells whether the fiber has yielded since the last call, so that the gate must check the next
  // commands again.
  bool TakeGaveWay() { return std::exchange(gave_way_, false); }
  // Serves the blocked commands whose keys in these partitions became ready.
  void ServeReady(std::span<const uint32_t> partitions);

  bool yields() const { return wave_locks_ != nullptr; }
  EffectLog& effects() { return options_.effects != nullptr ? *options_.effects : state_.effects; }
  const NodeCondition& ConditionFor(const Session& session) const {
    return __builtin_expect(session.executing, 0) ? began_in_ : state_.condition;
  }
  // Repeats the checks of the gate whose answers may have changed: rights, slot and the node's
  // condition.
  Refusal LateRefusal(const CommandRef& command, const Session& session);
  // Returns true, with the error replied, if LateRefusal or a replica's memory refuses the command.
  bool RefusesLate(const CommandRef& command, Session& session, ReplyWriter& reply);
  // Returns false, with the error replied, if memory is full and nothing can be evicted.
  bool HasMemory(const CommandRef& command, const Session& session, ReplyWriter& reply);
  // As HasMemory, for the caps of key groups. Requires state.has_caps.
  bool FitsCaps(const CommandRef& command, const Session& session, ReplyWriter& reply);
  void Handle(CommandContext& context, const CommandRef& command);
  // ---- commands that need much memory at once (runner_growth.cc) ----
  // Returns what the request's permit must cover, or 0 if it needs none.
  uint64_t CostOfRequest(const CommandRef& command, const Session& session) const;
  // Takes the memory for the command's entries in search indexes, and for the cold values that it
  // needs at once. Returns false, with the error replied, if that is refused.
  bool TakeForIndexesAndTier(CommandContext& context, const CommandRef& command);
  // Ends the handler's permit. If the handler was refused memory for data, and room can be made:
  // takes the reply back, runs the command again, and returns true.
  bool RetryWithRoom(const CommandRef& command, CommandContext& context, size_t reply_before,
                     uint64_t changes_before);
  // Makes room for the command, and tells whether that has succeeded. May yield.
  bool MakeRoomForCommand(const CommandRef& command, DbIndex db, Growth growth);
  void CountWrite(std::span<const uint32_t> partitions);
  void SettleLateValues(const CommandRef& command);

  void JournalDeletions(uint32_t partition) override;
  void GiveWayIfAllowed() override;
  bool AwaitTierIfAllowed(uint64_t bytes, std::span<const uint32_t> held,
                          const SparedKeys* spared) override;
  void CatchUpIndexes() override;
  void OnStep() override;
  void PublishToIndexes(std::span<const uint32_t> partitions) override;
  uint64_t IndexBytesToBeFreed() override;
  bool IsLockedByWave(uint32_t partition) const override;
  void PauseTransaction(Duration took, Session& session);
  void PauseAfterEviction();
  // Returns the partitions whose locks the command runs under.
  std::span<const uint32_t> HeldBy(const CommandRef& command) const;
  // Returns those of them that the command can touch. They are fewer only in a transaction or
  // script.
  std::span<const uint32_t> TouchedBy(const CommandRef& command) const;
  void FindTouched(const CommandRef& command);

  uint64_t Changes(const CommandRef& command) const;
  void Record(const CommandRef& command, DbIndex db, const Effect& effect, uint64_t changes_before);
  // Notifies subscribers of keyspace events and monitors, and notes the reads of a client that caches.
  void TellOthers(const CommandRef& command, const Session& session, DbIndex db);
  // Sends the partition's deletions to the journal, and publishes their notifications.
  void JournalAndNotify(uint32_t partition);
  void TellEvents(std::span<const uint32_t> partitions);
  void RememberReads(const CommandRef& command, const Session& session);
  void PassOnChanges(std::span<const uint32_t> partitions, ClientId cause);
  void ServeWaitersOf(std::span<const uint32_t> partitions);

  // Returns the counters of the command's slot, or null if it has no slot. Requires
  // state_.slot_counters.
  SlotCost* CostOf(const CommandRef& command);
  Duration TimeToBill(const CommandRef& command, Session& session, Duration took) const;
  void Account(const CommandRef& command, Session& session, Duration took, size_t reply_bytes,
               const ReplyWriter& reply, bool counts_error = true);
  // `of_script`: the error code may be made up, so the number of codes is bounded.
  void CountErrors(const ReplyWriter& reply, bool of_script = false);
  void Log(CommandLogKind kind, const CommandRef& command, const Session& session, int64_t value);

  ExecutorState& state_;
  RunOptions options_;  // of the command or group that runs; the defaults in between
  std::optional<std::span<const uint32_t>> touched_;  // nullopt: all that are held
  std::vector<uint32_t> touched_partitions_;  // backs touched_ for a command with several keys
  uint64_t errors_ = 0;
  TimeBase time_;
  WaveLocks* const wave_locks_ = nullptr;
  ReplySink* sink_ = nullptr;  // null: redirects are only replies
  bool gave_way_ = false;
  bool taken_back_ = false;
  bool is_shared_ = false;
  bool published_ = false;
  uint8_t retries_ = 0;                  // of the running command, for lack of memory
  const CommandRef* reading_ = nullptr;  // the read whose handler runs
  Duration worked_;                      // by the running command, before it last yielded
  Duration unpaused_;                    // since a transaction began or last yielded
  Duration turn_time_;                   // of the commands since BeginTurn
  uint64_t evicted_units_ = 0;           // the work of eviction since the last yield for it
  uint64_t grown_bytes_ = 0;             // by which the running group has grown the data
  MemoryPermit permit_{state_};
  HandlerMemory handler_memory_{*this};
  NodeCondition began_in_;
  std::optional<WallTime> stopped_;
  WallTime told_;  // the reply of TIME while the clock is stopped
};

}  // namespace norn
