#pragma once
// Dispatcher: runs one client's pipeline, and replies in order.
//
// Each command passes the CommandGate first. Consecutive commands that need one partition each and
// cannot park form a wave (wave.h). Any other command ends the wave and runs alone (solo_runner.h).
// Clients that have sent one such command each can share a wave.
//
//   W1  Commands run in order and reply in order, once each. Their effects reach the replicas and
//       the AOF in that order.
//   W2  Nothing else runs for this session meanwhile.
//   W3  The gate's decision about a command holds until the fiber parks. After that, the gate
//       checks the command again.
//   W4  A pipeline lets other clients run after each millisecond of its commands.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/exec/admit/command_gate.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/command_service.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/run/runner.h"
#include "engine/exec/run/wave.h"
#include "engine/exec/solo_runner.h"

namespace norn {

// A connection borrows a dispatcher from its thread's pool for each batch of requests.
class Dispatcher final : public CommandService {
 public:
  // `state` is the current thread's, and outlives the dispatcher.
  explicit Dispatcher(ExecutorState& state);

  void Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
           ReplySink& sink) override;
  void Resume(SuspendedCommand& command, Session& session, ReplyWriter& reply,
              ReplySink& sink) override;

  // The command at which RunSome stops.
  enum class Until : uint8_t {
    kTakenBack,  // one that the sink takes back (ReplySink::TakesBack)
    // Also one that is not a plain command on keys that this node of a cluster serves. It leaves no
    // trace, unless its user may not run it.
    kNotOwnKeys,
  };
  // As Run, but stops at such a command. Returns its index, or commands.size() if there is none.
  size_t RunSome(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
                 ReplySink& sink, Until until);

  // ---- a wave that several clients share; its dispatcher serves no pipeline ----
  static constexpr size_t kSharedCommandsMax = WaveLocks::kMax;
  bool EnterSharedWave(Session&) override { return true; }
  // Adds the client's command to the shared wave. Returns false, and leaves no trace, if the command
  // must go through the client's own service. The fiber must not park before
  // RunSharedWave (W3).
  bool JoinSharedWave(const RawCommand& command, Session& session, ByteBuffer& replies,
                      ReplySink& sink);
  // Returns how many of the commands have run and replied, in the order in which they joined. The
  // others have had no effect. The wave ends at a command that would wait, be refused or make a long
  // reply. Parks only while a command makes room for its data.
  size_t RunSharedWave();

  // Returns how many commands have ended in an error. Blocked commands that another client served
  // are not counted.
  uint64_t errors() const { return runner_.errors(); }

 private:
  struct SharingClient {
    ReplyWriter reply;
    ReplySink& sink;
    HeldReplies* held;  // null: its reply waits for no commit
  };

  // Returns the pace for the client's reply buffer.
  ReplyPace* BeginPipeline(ReplySink& sink);
  void YieldTurn();  // W4
  // Waits until the search indexes have applied the pipeline's writes, if there were any.
  void AwaitIndexes(Session& session);

  // ---- waves ----
  bool MayJoinWave(const PreparedCommand& prepared, const Session& session) const;
  // Prepares commands from `begin` on into wave_, and returns the index behind the last. If a
  // command has ended the wave, next_ has it.
  size_t CollectWave(std::span<const RawCommand> commands, size_t begin, Session& session);
  // Returns how many commands of wave_ have run. The others must be prepared again (W3).
  size_t RunWave(Session& session, ReplyWriter& reply);
  // As RunWave, but does not count a command that the sink took back.
  size_t RunAnsweredWave(Session& session, ReplyWriter& reply) {
    const size_t ran = RunWave(session, reply);
    return ran - (runner_.taken_back() ? 1 : 0);
  }

  // ---- a command that runs alone ----
  // Runs the command, and applies and resets the session's flags that last for one command.
  void RunSingle(PreparedCommand& prepared, Session& session, ReplyWriter& reply);
  void AdmitAndRun(PreparedCommand& prepared, Session& session, ReplyWriter& reply);
  // Chooses how the command runs, by its row.
  void RunAdmitted(const CommandRef& command, Session& session, ReplyWriter& reply);
  void RefuseSingle(PreparedCommand& prepared, Session& session, ReplyWriter& reply);
  // Tells whether the open transaction may queue the command. If not, replies the error and breaks
  // the transaction.
  bool MayQueue(const CommandRef& command, Session& session, ReplyWriter& reply);

  // ---- synchronous replication ----
  // Brings held_ up to date, and tells whether replies wait for a commit.
  bool HoldsReplies();
  // Runs a wave whose replies wait for no commit when it begins.
  size_t RunFreeWave(Session& session, ReplyWriter& reply);
  // Runs a wave, and notes in held_ what its replies depend on.
  size_t RunHeldWave(Session& session, ReplyWriter& reply);
  // Notes in held_ what the reply of the command that just ran alone depends on.
  void NoteSingle(const PreparedCommand& prepared, const Session& session, ReplyWriter& reply);
  void RunClientDurability(const CommandRef& command, ReplyWriter& reply);
  // Applies durability_change_. Returns false if the client has left. Parks.
  bool ChangeDurability();

  ExecutorState& state_;
  WaveLocks wave_locks_{state_};
  Runner runner_{state_, wave_locks_};
  std::vector<CommandRef> wave_;
  CopyReader copies_{state_, runner_};
  Wave wave_runner_{state_, runner_, copies_, wave_locks_};
  CommandGate gate_{state_};
  SoloRunner solo_{state_, runner_, gate_};
  std::vector<SharingClient> sharing_;  // by command of the shared wave, as is senders_
  std::vector<Wave::Sender> senders_;
  ReplySink* sink_ = nullptr;           // of the running pipeline
  HeldReplies* held_ = nullptr;         // null: its replies wait for no commit
  std::span<const RawCommand> behind_;  // the commands behind the one that runs alone
  PreparedCommand next_;
  bool has_next_ = false;
  size_t stopped_at_ = 0;  // the result of RunSome
  // The last command ended by reading the clock, and the fiber has not parked since.
  bool clock_is_fresh_ = false;
  std::optional<Durability> durability_change_;  // requested by the command that just ran
};

}  // namespace norn
