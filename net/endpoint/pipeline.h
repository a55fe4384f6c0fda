#pragma once
// Pipeline: a cursor over the commands that an endpoint's client has sent, and the way back for their replies. It runs or forwards the
// current command as it is told, and applies CLIENT REPLY and billing. Hooks see it as their Request.
//
// Belongs to one executor, and serves one client at a time.

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/exec/admit/command_service.h"
#include "engine/exec/partition/name_cache.h"
#include "net/endpoint/forwarder.h"
#include "net/endpoint/hook.h"
#include "net/endpoint/local_runner.h"

namespace norn::net::endpoint {

// Tells whether the command may write, publish, or make a shared change. EXEC does not count, since its commands do.
bool ChangesCluster(const CommandSpec& spec);

class Pipeline final : public Request {
 public:
  explicit Pipeline(Hub& hub);

  // Starts at the first of `commands`. Requires a session that has a Client.
  void Begin(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
             ReplySink& sink);
  // Bracket a wave, or a command that runs alone. `reply` is that of Begin.
  void BeginStep(ReplyWriter& reply);
  void EndStep();

  ExecutorState& state() { return state_; }
  Client& client() { return *client_; }
  ReplySink& sink() { return *sink_; }
  Forwarder& forwarder() { return forwarder_; }

  // ---- the cursor ----
  std::span<const RawCommand> commands() const { return commands_; }
  size_t at() const { return at_; }
  bool done() const { return at_ == commands_.size(); }
  const RawCommand& command() const { return commands_[at_]; }
  // Neither changes spec().
  void Advance(size_t commands) { at_ += commands; }
  void Seek(size_t at) { at_ = at; }
  // Null: the current command is unknown, and spec() must not be called.
  void set_spec(const CommandSpec* spec) { spec_ = spec; }
  // Returns null for an unknown command.
  const CommandSpec* Resolve(std::span<const std::string_view> args);
  // Applies this node's checks of arity, login, ACL and subscriber mode.
  bool PassesOwnGates(const CommandSpec& spec, const RawCommand& command) const;

  // ---- Request: the current command ----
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

  // ---- on this node; the Run calls park ----
  // Tells whether the current command is a plain one on a key that this node serves.
  bool BeginsWithOwnKey();
  // With endpoint-strict-order, tells whether writes have run here that no later write may overtake at another node: their replies still
  // wait for the AOF or a commit.
  bool HasUnconfirmedWrites() const {
    return session_->wrote && state_.options().endpoint_strict_order;
  }
  // Runs such commands as the normal port does, and advances past them.
  void RunOwnKeys();
  // RunHere within a wave: no reply leaves meanwhile (E1 of wave_runner.h).
  void RunInWave();
  // Runs MULTI, SELECT or CLIENT CACHING. Later commands have relied on it, so no gate may refuse it any more.
  void RunAdmitted();
  // Replies `error` to all remaining commands.
  void RefuseRest(std::string_view error);

  // ---- on any node ----
  ForwardRequest ForwardRequestTo(const Target& to) const;
  ForwardRequest ForwardRequestOf(const Call& call);
  // Runs one request to its end; the reply is still to be emitted. The job lives until EndRound.
  Job& RunRequest(ForwardRequest request);
  // Returns a slot of the primary that serves what has no keys.
  SlotId AnySlot() const;

  // ---- replies and accounting ----
  // Between these two the pipeline applies CLIENT REPLY, and the session says kOn. `ends_skip`: a command was answered, and no dispatcher
  // has seen it.
  void TakeReplyMode() { reply_mode_ = std::exchange(session_->reply_mode, ReplyMode::kOn); }
  void RestoreReplyMode(bool ends_skip);
  bool skips_reply() const {
    return reply_mode_ != ReplyMode::kOn && reply_mode_ != ReplyMode::kOff;
  }
  // In their place for a command that runs alone, which is also counted and answered. `owes_bill`: it is billed here, unless a node runs
  // or refuses it.
  void BeginAlone(bool owes_bill);
  void EndAlone();
  // Adds to the client's replies, unless it wants none.
  void Emit(std::string_view bytes);
  // The same for the reply of a job. With cluster-single-shard, both close the connection in place of an error that means that the
  // server is gone: workers of job queues connect again after a crash, but exit on an error reply.
  void EmitReplyOf(const Job& job);
  void EmitOwnReply();
  void CountCommand();
  // For a command that this endpoint answers from calls of its own (B2 of engine/exec/run/billing.h).
  void BillCommand();

 private:
  // Halts the pipeline if this reply of a write tells of an outage.
  void HaltAfter(std::string_view reply);
  // Returns the args with `$` and `+` replaced (read_position.h); none if there are no such, nullopt if a lookup has failed. Parks.
  std::optional<std::vector<std::string>> ArgsForRepeat(const Target& to);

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
  std::deque<std::string> kept_;
  ByteBuffer own_bytes_;
  ReplyWriter own_reply_;
  Runner runner_{state_};
  ReplyMode reply_mode_ = ReplyMode::kOn;  // the client's; the session says kOn meanwhile
  bool ran_here_ = false;                  // so the dispatcher has seen to what follows a command
  bool owes_bill_ = false;                 // no node has run or refused the command as it came
};

}  // namespace norn::net::endpoint
