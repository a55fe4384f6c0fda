#pragma once
// Takes a pipeline of one client through its shards, replies in order.
//
// A pipeline is cut into waves (wave.h), which run where it arrived. Any other command ends the wave and runs by itself
// (solo_runner.h). Each command passes command_gate.h first.
//
//   W1  Commands run in their order, and reply in it, one reply each. So do their effects come to replicas and to the log.
//   W2  Nothing else runs for this session meanwhile.
//   W3  What the gates said of a command holds until the fiber parks. After that they are asked again.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/shard/command_gate.h"
#include "engine/shard/command_ref.h"
#include "engine/shard/command_service.h"
#include "engine/shard/runner.h"
#include "engine/shard/solo_runner.h"
#include "engine/shard/state/executor_state.h"
#include "engine/shard/wave.h"

namespace norn {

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
  void UseSink(ReplySink& sink);
  bool MayJoinWave(const PreparedCommand& prepared, const Session& session) const;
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
  void RunSingle(PreparedCommand& prepared, Session& session, ReplyWriter& reply);
  // Brings held_ up to date, and returns whether it is set.
  bool HoldsReplies();
  // RunWave for replies that wait for no commit when it begins.
  size_t RunFreeWave(Session& session, ReplyWriter& reply);
  // As RunWave and after RunSingle, these two note what the replies depend on. They require held_.
  size_t RunHeldWave(Session& session, ReplyWriter& reply);
  void NoteSingle(const PreparedCommand& prepared, const Session& session, ReplyWriter& reply);
  void RunClientDurability(const CommandRef& command, ReplyWriter& reply);
  // Returns false if the client is gone. Parks.
  bool ChangeDurability();
  void RefuseSingle(PreparedCommand& prepared, Session& session, ReplyWriter& reply);
  // False, with the error written and the transaction broken, when the keys of an open slot are elsewhere, or memory is full.
  bool MayQueue(const CommandRef& command, Session& session, ReplyWriter& reply);
  void RunSingleNow(PreparedCommand& prepared, Session& session, ReplyWriter& reply);

  ExecutorState& state_;
  Runner runner_;
  std::vector<CommandRef> wave_;
  CopyReader copies_{state_, runner_};
  Wave wave_runner_{state_, runner_, copies_};
  CommandGate gate_{state_, runner_, copies_};
  SoloRunner solo_{state_, runner_, gate_};
  ReplySink* sink_ = nullptr;           // of the pipeline that runs
  HeldReplies* held_ = nullptr;         // likewise
  std::span<const RawCommand> behind_;  // the single command that runs, in its pipeline
  PreparedCommand next_;
  bool has_next_ = false;
  size_t stopped_at_ = 0;  // in RunSome
  bool clock_is_fresh_ =
      false;  // the last command ended with a reading of it, and nothing has parked since
  std::optional<Durability> durability_change_;  // by the single command that just ran
};

}  // namespace norn
