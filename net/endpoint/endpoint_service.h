#pragma once
// EndpointService: runs the pipelines of an endpoint's clients.
//
// Commands on this node's own keys run as on the normal port. A run of other commands with keys is a wave: all of it is sent at once, and
// the replies are written in order. Any other command runs alone, once all before it are answered.
//
//   E1  No reply leaves while one of the same wave is still held. So no invalidation overtakes the reply that it is about.
//
// Belongs to one executor, and serves one client at a time.

#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/shard/command_service.h"
#include "engine/shard/name_cache.h"
#include "net/endpoint/courier.h"
#include "net/endpoint/hook.h"
#include "net/endpoint/local_runner.h"

namespace norn::net::endpoint {

class EndpointService final : public CommandService, private Request {
 public:
  explicit EndpointService(Hub& hub);

  // Requires a session that has a Client.
  void Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
           ReplySink& sink) override;

 private:
  enum class Way : uint8_t {
    kRefused,  // by this node's gates
    kHere,
    kBySlot,  // may join a wave
    kSplit,   // likewise
    kHook,
    kForward,  // alone
    kCrossSlot,
    kQueue,
    kWatch,
    kExec,
    kWait,
  };
  struct Plan {
    Way way = Way::kRefused;
    const CommandSpec* spec = nullptr;
    std::optional<SlotId> slot;
    Hook* hook = nullptr;
  };
  // A command of a wave.
  struct Item {
    const CommandSpec* spec = nullptr;
    Hook* hook = nullptr;  // that has split it
    size_t jobs = 1;
  };

  static constexpr std::string_view kCrossSlot =
      "CROSSSLOT Keys in request don't hash to the same slot";

  // ---- Request: the command at `at_` ----
  const CommandSpec& spec() const override { return *spec_; }
  std::span<const std::string_view> args() const override {
    return {commands_[at_].words, commands_[at_].word_count};
  }
  Session& session() override { return *session_; }
  Hub& hub() override { return hub_; }
  std::string_view Keep(std::string text) override { return kept_.emplace_back(std::move(text)); }
  ReplyWriter& reply() override { return own_reply_; }
  void Refuse(std::string_view error) override;
  void Ask(std::span<Call> calls, Instant deadline) override;
  void RunHere() override;
  void Forward(const Target& to) override;
  bool TakeNextAlike() override;

  // ---- endpoint_service.cc ----
  const CommandSpec* Resolve(std::span<const std::string_view> args);
  bool PassesOwnGates(const CommandSpec& spec, const RawCommand& command) const;
  void RunCommands(ReplyWriter& reply);
  // These three return false if the rest of the batch must not run.
  // Parks until the command at `at_` may run: this node is current and does not stop, and the client's login is decided.
  bool AwaitAdmission();
  // Parks until this node has the users of its cluster, or answers the rest.
  bool AwaitSharedUsers();
  bool DecideLogin();
  bool BringsNewScript(const Plan& plan) const;
  bool BeginsWithOwnKey();
  Plan MakePlan();
  Way WayOfUnclaimed(const KeySlots& slots) const;
  bool RunsInWaves() const;
  void RunWave(Plan plan);
  bool JoinWave(const Plan& plan);
  void AnswerWave();
  void AnswerSplit(const Item& item, std::span<Job> jobs, std::span<Call> calls);
  void RunAlone(const Plan& plan);
  void Follow(const Plan& plan);
  // Returns the args with `$` and `+` replaced (read_position.h); none if there are no such, nullopt if a lookup has failed. Parks.
  std::optional<std::vector<std::string>> ArgsForRepeat(const Target& to);
  Errand ErrandTo(const Target& to) const;
  Errand ErrandOf(const Call& call);
  // Runs one errand to its end; the reply is still to be emitted. The job lives until EndRound.
  Job& RunErrand(Errand errand);
  // Returns a slot of the primary that serves what has no keys.
  SlotId AnySlot() const;
  // Adds to the client's replies, unless it wants none.
  void Emit(std::string_view bytes);
  // The same for the reply of a job. With cluster-single-shard, both close the connection in place of an error that means that the
  // server is gone: workers of job queues connect again after a crash, but exit on an error reply.
  void EmitReplyOf(const Job& job);
  void EmitOwnReply();
  void CountCommand();
  // For a command that this endpoint answers from calls of its own (B2 of engine/shard/billing.h).
  void BillCommand();

  // ---- endpoint_transactions.cc ----
  void Queue();
  void Watch(SlotId slot);
  void NoteWatch(const Job& job, SlotId slot, bool watches);
  // Watches the keys of `queue` as well, and `more`, without a reply to the client. Parks.
  void WatchQueue(const std::vector<QueuedCommand>& queue, std::set<std::string> more);
  // Parks until one node can serve the watched keys and those of `queue`, for at most endpoint-timeout.
  void AwaitKeysOnOneNode(const std::vector<QueuedCommand>& queue);
  bool ReachesWatch() const;
  void Exec();
  void ExecAt(const Target& to, bool repeatable);
  void EndTransaction();

  // ---- endpoint_wait.cc ----
  struct Acks;
  void Wait();
  // Both return false if a later try may tell more.
  bool FollowHandovers();
  bool CountAcks(Acks* acks, Instant began);
  // Returns the args of the command, with what is left of its timeout since `began`.
  std::vector<std::string_view> ArgsOfWait(Instant began);

  Hub& hub_;
  ExecutorState& state_;
  LocalRunner local_;
  Courier courier_;
  NameCache names_;
  // ---- of the batch that runs ----
  std::span<const RawCommand> commands_;
  size_t at_ = 0;
  const CommandSpec* spec_ = nullptr;
  Session* session_ = nullptr;
  Client* client_ = nullptr;
  ReplySink* sink_ = nullptr;
  // ---- of the wave or command that runs ----
  std::vector<Item> items_;
  std::vector<Call> calls_;
  std::deque<std::string> kept_;
  ByteBuffer own_bytes_;
  ReplyWriter own_reply_;
  ReplyMode reply_mode_ = ReplyMode::kOn;  // the client's; the session says kOn meanwhile
  bool ran_here_ = false;                  // so the dispatcher has seen to what follows a command
  bool owes_bill_ = false;                 // no node has run or refused the command as it came
};

}  // namespace norn::net::endpoint
