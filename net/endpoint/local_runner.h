#pragma once
// LocalRunner: runs commands on this node for a client of an endpoint, this node's or another's. It stops at a command that another node
// or a later time may serve, and returns that in place of its error.
//
//   R1  A command is returned only if the dispatcher refused it before its handler had any effect. No reply's text decides that.
//
// Belongs to one executor, and serves one client at a time. All Run calls park.

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "engine/exec/admit/held_replies.h"
#include "engine/exec/dispatcher.h"
#include "net/endpoint/frames.h"
#include "net/replication/replication.h"

namespace norn::net::endpoint {

class LocalRunner final : private ReplySink {
 public:
  LocalRunner(ExecutorState& state, Replication& replication)
      : state_(state), replication_(replication), dispatcher_(state) {}

  // For the calls that follow.
  void Begin(Session& session, ReplyWriter& reply, ReplySink& sink) {
    session_ = running_ = &session;
    reply_ = &reply;
    sink_ = &sink;
  }

  // Whether replies may leave meanwhile.
  enum class Leave : uint8_t { kAnyTime, kLater };
  // Returns how many have run. If the next one was returned, TakeReturned tells why.
  size_t Run(std::span<const RawCommand> commands, Leave leave);
  // Runs commands as long as they are plain ones on keys that are served here, and returns how many.
  size_t RunOwnKeys(std::span<const RawCommand> commands);
  // As the normal port does.
  void RunAsIs(const RawCommand& command) {
    dispatcher_.Run({&command, 1}, *session_, *reply_, *sink_);
  }
  // Runs it as `session`, and puts its reply into `reply`. Returns false if it was returned. No reply of such commands may be used before
  // AwaitCommit.
  bool RunApart(const RawCommand& command, Session& session, std::string* reply);
  // Returns false if synchronous replication has not confirmed what they replied. Parks.
  bool AwaitCommit();
  // If the client's replies confirm writes, waits for the AOF and the commit, and sends them. Returns false if the client has left. Parks.
  bool ConfirmWrites() { return !session_->wrote || sink_->Drain(); }
  // Returns null if no command was returned. Parks.
  std::unique_ptr<Returned> TakeReturned();

  // Adds bytes to the client's replies that depend on no data of this node. Parks if they are long.
  void Append(std::string_view bytes);
  // Whether a command without keys that needs a primary may run here.
  bool Leads() const;

 private:
  // ---- ReplySink ----
  bool Drain() override;
  bool Gone() const override { return sink_->Gone(); }
  void OnHttp() override { sink_->OnHttp(); }
  HeldReplies* held_replies() override;
  void SetDurability(Durability durability) override { sink_->SetDurability(durability); }
  bool TakesBack(std::string_view error, std::span<const std::string_view> again) override;

  cluster::NodeId NodeOfRedirect(const cluster::Redirect& redirect) const;

  ExecutorState& state_;
  Replication& replication_;
  Dispatcher dispatcher_;
  Session* session_ = nullptr;
  Session* running_ = nullptr;
  ReplyWriter* reply_ = nullptr;
  ReplySink* sink_ = nullptr;
  Leave leave_ = Leave::kAnyTime;
  std::unique_ptr<Returned> returned_;
  // ASK tells that a key is not here, which must be committed as any reply.
  struct Absence {
    uint16_t slot = 0;
    uint64_t generation = 0;
  };
  std::optional<Absence> absence_;
  bool apart_ = false;
  ByteBuffer apart_replies_;
  HeldReplies apart_held_;
  uint64_t apart_generation_ = 0;
};

}  // namespace norn::net::endpoint
