#pragma once
// Runs one command whose tokens are held: the memory gate, the handler, and what is counted about it. The innermost step of
// every path (wave, transaction, script).

#include <optional>
#include <utility>
#include <vector>

#include "engine/command/command.h"
#include "engine/shard/command_ref.h"
#include "engine/shard/indexes/index_service.h"
#include "engine/shard/locks/script_lock.h"
#include "engine/shard/refusal.h"
#include "engine/shard/state/executor_state.h"

namespace norn {

class ReplySink;

// Tokens that are held for commands that come next.
class TokenSpares {
 public:
  virtual ~TokenSpares() = default;
  virtual void KeepOnly(uint32_t shard) = 0;
  virtual std::span<const uint32_t> Held() const = 0;
};

// Thrown out of a handler, and of Run: its reply gets long, and it should run by itself.
struct ReadIsLong {};

// A read that gives its keys back now and then, if its reply gets long.
inline bool HasPauses(const CommandSpec& spec) {
  return spec.Has(kPausesInKey) || spec.Has(kPausesBetweenKeys);
}

// What such a read does each time when its reply has grown (ReplyPace).
class ReadPause {
 public:
  // May park, or throw, which ends the handler and Run without a reply.
  virtual void OnStep() = 0;
  // For the handler.
  virtual KeyByKey* by_key() { return nullptr; }

 protected:
  ~ReadPause() = default;
};

class Runner final : private ReplyPace {
 public:
  // What it does while a read makes a long reply, or a transaction takes long.
  enum class Pace : uint8_t {
    kNone,   // nothing: others wait
    kParks,  // now and then others have their turn at the executor, but not at the keys
  };

  // `state` of the executor that runs it.
  explicit Runner(ExecutorState& state)
      : state_(state), effects_(&state.effects), time_(state.env.clock()) {}

  // Before a batch of Run calls, and after every park between them.
  void RestartClock() { time_.Restart(); }

  // Writes exactly one reply (what the handler writes), or none where the handler asks `wait` for a wait, or a part where it asks
  // for the `next` step; null: it may not. Then serves who waited for what the command made ready. Parks only where the handler
  // may. A reply that its buffer does not take (ByteLimit) is cut off.
  void Run(const CommandRef& command, Session& session, ReplyWriter& reply, KeyWait* wait = nullptr,
           NextStep* next = nullptr);

  // To be told to the buffer of the replies, too: ByteBuffer::set_pace(runner.pace()).
  void set_pace(Pace pace) { pace_ = pace; }
  ReplyPace* pace() { return this; }
  // Null: such reads keep their tokens, as others do.
  void set_read_pause(ReadPause* pause) { read_pause_ = pause; }
  // While it is set, they throw ReadIsLong instead.
  void set_long_reads_apart(bool apart) { long_reads_apart_ = apart; }
  // Others have their turn at the executor, and may look at the keys, but not change them.
  void GiveWay();
  // For those who wait to look at `shards`, which are held, while nothing is half done to them.
  void ServeVisits(std::span<const uint32_t> shards);
  // Runs `wait`, which may park, in the middle of a command.
  template <typename Wait>
  void Aside(Wait wait) {
    Settle();
    gave_way_ = true;
    worked_ = worked_ + time_.Lap();
    wait();
    RestartClock();
    unpaused_ = {};
  }
  // Before a command gives way, and so keeps its shard for longer, `spares` gives back the tokens that it does not need. Null: it
  // has no others.
  void set_spares(TokenSpares* spares) { spares_ = spares; }
  // Whether it gave way since this was asked last: what was asked before may be different now.
  bool TakeGaveWay() { return std::exchange(gave_way_, false); }

  // The shards whose tokens are held, when it is not just the one that each command names; empty again: just that one.
  // `shards` must outlive its use.
  void HoldShards(std::span<const uint32_t> shards) { held_ = shards; }

  // A transaction or script begins: it gives way when it has taken long itself, and what its commands are refused for is what the
  // node was in then. Half of it is not to be refused.
  void BeginTurn() {
    unpaused_ = {};
    began_in_ = state_.condition;
  }
  const NodeCondition& began_in() const { return began_in_; }

  // What runs until CollectEffects(nullptr) is recorded in `group`, not with what others record here: for a transaction, whose
  // commands may park in between.
  void CollectEffects(EffectLog* group) { effects_ = group != nullptr ? group : &state_.effects; }

  // Hands what was recorded to whoever repeats it. Required before a token goes, a reply leaves or the fiber parks.
  void Settle() {
    if (__builtin_expect(!state_.effects.empty(), 0)) state_.effect_sink->Accept(state_.effects);
  }
  // Deletions of keys found to be expired outside of Run: for those who repeat them, and for those who hear of them.
  void RecordDeletions(std::span<const uint32_t> shards);
  // Those of a shard whose token goes now, whatever is being recorded.
  void PassOnDeletions(uint32_t shard);
  // What clients cached of `shards` and has changed, to these clients and to search indexes. `cause`: the client that
  // changed it.
  void TellTrackers(std::span<const uint32_t> shards, ClientId cause) {
    bool any = false;
    for (const uint32_t shard : shards) any |= state_.keyspaces[shard]->tracking().has_changes();
    if (__builtin_expect(any, 0)) PassOnChanges(shards, cause);
    if (shards.empty() || state_.indexes == nullptr) return;
    if (__builtin_expect(state_.indexes->active(), 0))
      published_ |= state_.indexes->Publish(shards);
  }
  // Lets search indexes take what this runner's commands wrote. Requires no token. Parks only if there is any.
  void AwaitIndexes() {
    if (__builtin_expect(std::exchange(published_, false), 0)) state_.indexes->CatchUp();
  }
  // For clients in MONITOR mode. Run does it by itself.
  void TellMonitors(const CommandRef& command, const Session& session, DbIndex db);
  // Serves who waits for keys of `shards` that became ready (blocking.h). For EXEC, after its last command.
  void ServeReady(std::span<const uint32_t> shards);

  // Whether `spec` may run on `shards` as far as maxmemory goes; evicts what can be. Requires their tokens.
  bool FitsMemory(const CommandSpec& spec, std::span<const uint32_t> shards);

  // The same for a script that may need more of it.
  bool HasRoom(std::span<const uint32_t> shards, bool grows = true);

  // Refuses without running: the error, and its counters.
  void Refuse(const CommandSpec* spec, std::string_view text, ReplyWriter& reply);
  // The same, and tells the sink of a redirect.
  void Refuse(const CommandSpec* spec, const Refusal& refusal, ReplyWriter& reply);
  // Null: redirects are only replies.
  void set_sink(ReplySink* sink) {
    sink_ = sink;
    taken_back_ = false;
  }
  // Offers a refusal to the sink (ReplySink::TakesBack). Refuse does that by itself.
  bool GivesBack(std::string_view error, std::span<const std::string_view> again = {});
  // Since set_sink.
  bool taken_back() const { return taken_back_; }

  // A command that the dispatcher itself ran and that failed: the error, counted as a failed call.
  void Fail(const CommandSpec& spec, std::string_view text, ReplyWriter& reply);

  // While it is silent, nobody hears of what it runs: no subscriber to events, and no client in MONITOR mode.
  void set_silent(bool silent) { silent_ = silent; }
  // The same for clients in MONITOR mode only: they have heard of the command.
  void set_unmonitored(bool unmonitored) { unmonitored_ = unmonitored; }
  // What it runs is a script's.
  void set_in_script(bool in_script) { in_script_ = in_script; }
  // The lock that this script holds, or null.
  void set_script_lock(ScriptLock* lock) { script_lock_ = lock; }

  // While it lives, all commands run at the time at which it began.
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
  // Deadlines stand still as before, but TIME tells the present.
  void TellPresent() {
    RestartClock();
    told_ = time_.wall();
  }
  // Counts a script that began at `began`; its reply stands behind `reply_before`. `error_was_counted`: as that of a command in it.
  void FinishScript(const CommandRef& command, Session& session, Instant began, size_t reply_before,
                    ReplyWriter& reply, bool error_was_counted);

  // Counts a read that was answered without Run. Its reply stands behind `reply_before` of whole_bytes().
  void FinishRead(const CommandRef& command, Session& session, size_t reply_before,
                  ReplyWriter& reply);

  // Commands and refusals of this runner that ended in an error.
  uint64_t errors() const { return errors_; }

  // What a command may know of now.
  Moment MomentOf(const CommandRef& command, const Session& session) const;
  WallTime wall() const { return stopped_ ? *stopped_ : time_.wall(); }
  Instant instant() const { return time_.instant(); }

 private:
  const NodeCondition& ConditionFor(const Session& session) const {
    return __builtin_expect(session.executing, 0) ? began_in_ : state_.condition;
  }
  Refusal LateRefusal(const CommandRef& command, const Session& session);
  // Clients that listen to events, commands or changes of what they cached.
  void TellOthers(const CommandRef& command, const Session& session, DbIndex db);
  void RememberReads(const CommandRef& command, const Session& session);
  void PassOnChanges(std::span<const uint32_t> shards, ClientId cause);
  void Handle(CommandContext& context, const CommandRef& command);
  void ServeWaitersOf(std::span<const uint32_t> shards);
  void PauseTransaction(Duration took);
  void PauseAfterEviction();
  void OnStep() override;
  // The shards whose tokens it runs under.
  std::span<const uint32_t> HeldBy(const CommandRef& command) const;
  // Those of them that the running command can touch: in a transaction or script, its own.
  std::span<const uint32_t> TouchedBy(const CommandRef& command) const;
  void FindTouched(const CommandRef& command);
  // What happened to keys of `shards`, to subscribers.
  void TellEvents(std::span<const uint32_t> shards);
  // Of its keys; null: it has none. Requires state_.slot_counters.
  SlotCost* CostOf(const CommandRef& command);
  uint64_t Changes(const CommandRef& command) const;
  void Record(const CommandRef& command, DbIndex db, const Effect& effect, uint64_t changes_before);
  // False, with the error written, when memory is full and nothing can be evicted.
  bool HasMemory(const CommandRef& command, ReplyWriter& reply);
  Duration TimeToBill(const CommandRef& command, Session& session, Duration took) const;
  void Account(const CommandRef& command, Session& session, Duration took, size_t reply_bytes,
               const ReplyWriter& reply, bool counts_error = true);
  // A script may make up codes without end.
  void CountErrors(const ReplyWriter& reply, bool of_script = false);
  void Log(CommandLogKind kind, const CommandRef& command, const Session& session, int64_t value);

  ExecutorState& state_;
  EffectLog* effects_;
  std::span<const uint32_t> held_;
  std::optional<std::span<const uint32_t>>
      touched_;                           // by FindTouched, during Run; else all that are held
  std::vector<uint32_t> touched_shards_;  // backs it for a command with several keys
  uint64_t errors_ = 0;
  TimeBase time_;
  Pace pace_ = Pace::kNone;
  TokenSpares* spares_ = nullptr;
  ReplySink* sink_ = nullptr;
  ReadPause* read_pause_ = nullptr;
  bool long_reads_apart_ = false;
  bool gave_way_ = false;
  bool taken_back_ = false;
  bool published_ = false;
  bool silent_ = false;
  bool unmonitored_ = false;
  bool in_script_ = false;
  ScriptLock* script_lock_ = nullptr;
  const CommandRef* reading_ = nullptr;  // a read whose handler runs
  Duration worked_;                      // on the command that runs, before it last gave way
  Duration unpaused_;                    // since a transaction began, or last gave way
  uint64_t evicted_units_ = 0;           // work of eviction since it last gave way for that
  NodeCondition began_in_;
  std::optional<WallTime> stopped_;
  WallTime told_;  // by TIME, while the clock is stopped
};

}  // namespace norn
