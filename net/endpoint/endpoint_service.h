#pragma once
// EndpointService: runs the pipelines of an endpoint's clients.
//
// Commands on this node's own keys run as on the normal port. A run of other commands and whole transactions is a wave: all of it is sent
// at once, and the replies are written in order. A command that blocks, watches or needs several nodes runs alone, once all before it
// are answered.
//
//   E1  No reply leaves while one of the same wave is still held. So no invalidation overtakes the reply that it is about.
//   E2  A transaction or a command without keys takes effect after all commands before it, and before all after it. So its wave goes to
//       one node, whose stream keeps the order, unless the whole wave only reads.
//   E3  PUBLISH runs here when its reply is due. So, against E2, reads and plain writes that follow it may run first. Nothing else
//       follows it in its wave.
//
// Belongs to one executor, and serves one client at a time.

#include <deque>
#include <list>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/shard/command_service.h"
#include "engine/shard/state/name_cache.h"
#include "net/endpoint/forwarder.h"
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
    // These four run in waves.
    kBySlot,
    kSplit,
    kForward,  // without keys, or with a shard channel
    kPublish,
    kHook,
    kBlock,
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
  // A command or a transaction of a wave.
  struct Item {
    enum class Kind : uint8_t {
      kBySlot,
      kSplit,
      kForward,
      kTransaction,
      kPublish,
      kSetsState,
      kHere
    };

    Kind kind = Kind::kBySlot;
    const CommandSpec* spec = nullptr;
    Hook* hook = nullptr;      // that has claimed it
    PipelineState state = {};  // before it
    size_t commands = 1;
    size_t jobs = 0;
  };
  // What decides whether more may join a wave.
  struct WaveFacts {
    bool one_node = true;
    bool only_reads = true;
    bool ordered = false;  // E2
    bool counted_receivers = false;
  };
  // What the commands of a transaction need.
  struct QueueFacts {
    void Add(const CommandSpec& spec, std::span<const std::string_view> args,
             const ExecutorState& state);

    KeySlots slots;
    bool needs_data = false;
    bool only_reads = true;
    bool bound_to_connection = false;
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
  // Returns the script that the command at `at_` brings, if other nodes may lack it.
  std::optional<std::string_view> NewScript(const Plan& plan) const;
  bool BeginsWithOwnKey();
  Plan MakePlan();
  Way WayOfUnclaimed(const KeySlots& slots) const;
  void RunAlone(const Plan& plan);
  void Follow(const Plan& plan);
  // Returns the args with `$` and `+` replaced (read_position.h); none if there are no such, nullopt if a lookup has failed. Parks.
  std::optional<std::vector<std::string>> ArgsForRepeat(const Target& to);
  ForwardRequest ForwardRequestTo(const Target& to) const;
  ForwardRequest ForwardRequestOf(const Call& call);
  // Runs one request to its end; the reply is still to be emitted. The job lives until EndRound.
  Job& RunRequest(ForwardRequest request);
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

  // ---- endpoint_waves.cc ----
  // Returns false if no wave can begin with the command at `at_`.
  bool RunWave(Plan plan);
  // These add what begins at `at_` to the wave, or return false. None parks.
  bool JoinWave(const Plan& plan);
  bool JoinCommand(const Plan& plan, Item* item);
  bool JoinTransaction(Item* item);
  bool JoinLocalCommand(Item* item);
  // Takes back the last `jobs` jobs if they would break the order of the wave.
  bool KeepJobs(size_t jobs, bool only_reads);
  // Moves `at_` from MULTI to its EXEC. Returns false if the transaction is not whole, or needs the session's queue.
  bool FindExec(QueueFacts* facts);
  void AnswerWave();
  // `items` and `jobs` begin with those of the command at `at_`.
  void RunJobsHere(std::span<const Item> items, std::span<Job> jobs);
  void AnswerJob(Job& job);
  void AnswerSplit(const Item& item, std::span<Job> jobs, std::span<Call> calls);
  void AnswerTransaction(const Item& item, Job& job);
  void AnswerHere();
  void AnswerAdmitted();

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
  Forwarder forwarder_;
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
  std::list<std::vector<QueuedCommand>> queues_;
  std::vector<std::string_view> channels_;  // of PUBLISH
  WaveFacts wave_;
  std::deque<std::string> kept_;
  ByteBuffer own_bytes_;
  ReplyWriter own_reply_;
  Runner runner_{state_};
  ReplyMode reply_mode_ = ReplyMode::kOn;  // the client's; the session says kOn meanwhile
  bool ran_here_ = false;                  // so the dispatcher has seen to what follows a command
  bool owes_bill_ = false;                 // no node has run or refused the command as it came
};

}  // namespace norn::net::endpoint
