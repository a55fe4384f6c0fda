#pragma once
// Takes a pipeline of one client through its shards, replies in order.
//
// A pipeline is cut into waves (wave.h), which run where it arrived. Any other command ends the wave and runs by itself.
//
//   W1  Commands run in their order, and reply in it, one reply each. So do their effects come to replicas and to the log.
//   W2  Nothing else runs for this session meanwhile.
//   W3  What the gates said of a command holds until the fiber parks. After that they are asked again.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/shard/command_ref.h"
#include "engine/shard/command_service.h"
#include "engine/shard/runner.h"
#include "engine/shard/state/executor_state.h"
#include "engine/shard/state/name_cache.h"
#include "engine/shard/state/token_set.h"
#include "engine/shard/wave.h"

namespace norn {

class BlockedCommand;
class CommandGroup;
class ScriptCall;

// Belongs to a connection (or is lent to it from a pool); keeps its vectors between pipelines.
class Dispatcher final : public CommandService {
 public:
  // `state` outlives it; it is the current executor's.
  explicit Dispatcher(ExecutorState& state);

  void Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
           ReplySink& sink) override;
  void Resume(SuspendedCommand& command, Session& session, ReplyWriter& reply,
              ReplySink& sink) override;

  enum class Until : uint8_t {
    kTakenBack,  // ReplySink::TakesBack
    // That, or one that is not a plain command on keys that this node of a cluster serves. It has left no trace, unless its user may not
    // run it.
    kNotOwnKeys,
  };
  // As Run, but stops at such a command. Returns its index, or else commands.size().
  size_t RunSome(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
                 ReplySink& sink, Until until);

  // Commands so far that ended in an error; those who waited for keys and were served are not counted.
  uint64_t errors() const { return runner_.errors(); }

 private:
  struct Prepared {
    CommandRef ref;
    Refusal refusal;  // with `refused`
    bool refused = false;
    bool redirected = false;  // `refusal` sends the client elsewhere
    bool single_shard = false;
  };

  // Resolves and checks one command against the session as it is now.
  void Prepare(const RawCommand& raw, const Session& session, Prepared* out);
  // Looks up a name that the cache lacks. Returns null, with the refusal in `out`, if there is no such command.
  const CommandSpec* Resolve(std::span<const std::string_view> words, const Session& session,
                             Prepared* out);
  // Routes a command on one key in a slot that this primary serves, if no other gate has a question. Else returns false.
  bool RouteInStableSlot(const Session& session, CommandRef& command) const;
  // The gates, into out->refusal.
  void Ask(const Session& session, Prepared* out);
  void AskClosely(const Session& session, Prepared* out);
  bool MayJoinWave(const Prepared& prepared, const Session& session) const;
  // Prepares commands from `begin` on into the wave; returns the index behind it. `next_` then holds the command that ended
  // it, prepared, unless all were taken.
  size_t CollectWave(std::span<const RawCommand> commands, size_t begin, Session& session);
  // Returns how many of its commands have run, at least one; the rest is to be asked for again (W3).
  size_t RunWave(Session& session, ReplyWriter& reply);
  // The same, without one that was taken back.
  size_t RunAnsweredWave(Session& session, ReplyWriter& reply) {
    const size_t ran = RunWave(session, reply);
    return ran - (runner_.taken_back() ? 1 : 0);
  }
  // Requires HasPauses.
  void RunLongRead(CommandRef command, Session& session, ReplyWriter& reply);
  void RunSingle(Prepared& prepared, Session& session, ReplyWriter& reply);
  // Brings held_ up to date, and returns whether it is set.
  bool HoldsReplies();
  // RunWave for replies that wait for no commit when it begins.
  size_t RunFreeWave(Session& session, ReplyWriter& reply);
  // As RunWave and after RunSingle, these two note what the replies depend on. They require held_.
  size_t RunHeldWave(Session& session, ReplyWriter& reply);
  void NoteSingle(const Prepared& prepared, const Session& session, ReplyWriter& reply);
  void RunClientDurability(const CommandRef& command, ReplyWriter& reply);
  // Returns false if the client is gone. Parks.
  bool ChangeDurability();
  // Returns the fence's error before the command runs, so that the reply is known to depend on no data.
  std::string EarlyFenceText(const CommandRef& command, const Session& session) const;
  void RefuseSingle(Prepared& prepared, Session& session, ReplyWriter& reply);
  // False, with the error written and the transaction broken, when the keys of an open slot are elsewhere, or memory is full.
  bool MayQueue(const CommandRef& command, Session& session, ReplyWriter& reply);
  void RunSingleNow(Prepared& prepared, Session& session, ReplyWriter& reply);
  void RunWithTokens(CommandRef command, Session& session, ReplyWriter& reply);
  // Runs a command of Placement::kAllShards that needs only some shards (summary/README.md). False: it is no such command.
  bool RunOnFewShards(CommandRef command, Session& session, ReplyWriter& reply);
  // Brings the summary up to date, and leaves `tokens` with its guard. Returns as TakeTokens does.
  bool RefreshSummary(CommandRef& command, bool key_counts_only, TokenSet& tokens, Session& session,
                      ReplyWriter& reply);
  // Moves a SCAN that is at the start of a shard on to one that may have keys. Requires no token. Never parks.
  void SkipEmptyShards(DbIndex db, NextStep& next);
  // Takes the tokens, and waits for keys if the command asks to.
  void RunOnShards(CommandRef command, const std::vector<uint32_t>& shards, NextStep* next,
                   Session& session, ReplyWriter& reply);
  // Runs a command for the last time, with all shards that it may need. MONITOR has shown it already, and it may not wait.
  void RunAgain(CommandRef command, Session& session, ReplyWriter& reply);
  void RunScript(CommandRef command, Session& session, ReplyWriter& reply);
  bool DebugScript(ScriptCall& call, CommandGroup& group, Session& session, ReplyWriter& reply);
  // Parks until they are held and nothing else holds the command back. False: it is refused, and the error is written.
  bool TakeTokens(CommandRef& command, const std::vector<uint32_t>& shards, TokenSet& tokens,
                  Session& session, ReplyWriter& reply);
  // A read that may go on in further steps, each under the token of one shard.
  void RunInSteps(CommandRef command, Session& session, ReplyWriter& reply);
  // Parks until the wait that it asked for has ended, and replies; or suspends the command. Requires the tokens, and gives them back.
  void AwaitKeys(const CommandRef& command, KeyWait wait, TokenSet& tokens, Session& session,
                 ReplyWriter& reply);
  void AwaitBlocked(BlockedCommand& blocked, Session& session, ReplyWriter& reply);
  // Returns true if the sink takes the command back in place of the way in which its wait has ended.
  bool GivesBackBlocked(const BlockedCommand& blocked);
  // Waits while memory is too short for the command. Returns false if the client was closed meanwhile.
  bool AwaitMemory(const CommandRef& command, const Session& session);
  // Runs a command that takes its tokens itself. A search that lacked memory because of others runs again, in turn.
  void RunWithOwnTokens(const CommandRef& command, Session& session, ReplyWriter& reply);
  // Waits while CLIENT PAUSE, a failover or the node's end holds the command back. Returns false
  // if the client has left meanwhile: the command must not run.
  bool AwaitPause(const CommandRef& command, Session& session);
  // What a pause of writes asks for.
  uint64_t FlagsOf(const CommandRef& command, const Session& session) const;
  // Its slot is being handed over to another node.
  bool IsHeld(const CommandRef& command, const Session& session) const;
  // Returns false if the client has left meanwhile, as AwaitPause does.
  bool AwaitSlot(Prepared& prepared, Session& session);

  ExecutorState& state_;
  Runner runner_;
  NameCache names_;
  std::vector<CommandRef> wave_;
  CopyReader copies_{state_, runner_};
  Wave wave_runner_{state_, runner_, copies_};
  ReplySink* sink_ = nullptr;           // of the pipeline that runs
  HeldReplies* held_ = nullptr;         // likewise
  std::span<const RawCommand> behind_;  // the single command that runs, in its pipeline
  size_t reply_begin_ = 0;              // of the single command that runs
  Prepared next_;
  bool has_next_ = false;
  bool own_keys_only_ = false;  // in RunSome
  size_t stopped_at_ = 0;       // likewise
  bool script_fenced_ =
      false;  // the single command that just ran is a script that the fence refused
  bool clock_is_fresh_ =
      false;  // the last command ended with a reading of it, and nothing has parked since
  std::optional<Durability> durability_change_;  // by the single command that just ran
};

}  // namespace norn
