#pragma once
// One client's connection: decides when its requests are read and run, when its replies leave, and when it needs a fiber. Its bytes are
// in a RequestReader and a ReplySender, and a BufferLimiter bounds their memory.
//
// An active client has a fiber, parked in a read of no bytes between its commands. The connection gives the fiber up, and "rests" in
// its ConnectionSet, while
//   - the client is idle: after a second, or at once if memory is short;
//   - its command is suspended: the commands behind it stay in the input, and are parsed again when it is due;
//   - its request is deferred (request_gate.h), which also stays in the input.
//
// Runs on one executor at a time, and moves to another between requests (engine/node/balancer.h). Any bytes end in replies, an error and a closed connection, or a closed
// connection; memory stays under client-query-buffer-limit, the output limits and the memory budget.

#include <list>
#include <memory>

#include "engine/env/env.h"
#include "engine/env/quiet_stream.h"
#include "engine/node/node.h"
#include "engine/session/client_login.h"
#include "net/client/buffer_limiter.h"
#include "net/client/client_context.h"
#include "net/client/commit_wait.h"
#include "net/client/reply_sender.h"
#include "net/client/request_gate.h"
#include "net/client/request_reader.h"
#include "net/replication/replication.h"
#include "net/wire/work_area.h"

namespace norn::net {

class Connection;

// Who gives a connection that rests a fiber again.
class ConnectionKeeper {
 public:
  // The fiber will call Run. False: there is no memory for its stack now. Never parks.
  virtual bool Attend(Connection& connection) = 0;
  // Serves the frames of another node's endpoint, until the link ends. `first` was read already. Parks.
  virtual void ServeFrames(env::Stream& stream, const Session& link, std::string_view first) = 0;
  RequestGate& gate() { return gate_; }

 protected:
  explicit ConnectionKeeper(ExecutorState& state) : gate_(state) {}
  ~ConnectionKeeper() = default;

 private:
  RequestGate gate_;
};

class Connection final : public LoginHandle, private ReplySink {
 public:
  Connection(Node& node, Replication& replication, ExecutorState& state, WorkAreaPool& pool,
             std::unique_ptr<env::Stream> stream, ClientId id);
  ~Connection() override;

  enum class Outcome : uint8_t {
    kOver,
    kRests,  // the client is silent: the keeper is told when it is not, or is to be closed
    kMoves,  // it has left this executor: Arrive is to be called on session().executor
  };
  // Serves the client until it or we end it, or it rests or moves. Parks.
  Outcome Run();
  // Ends a move, and asks its new keeper for a fiber. Never parks.
  void Arrive(ExecutorState& state, WorkAreaPool& pool);

  // In place of Run: an error, and the end. Parks.
  void Refuse(std::string_view error);

  // Before Run; it outlives the connection. Null: the connection never rests.
  void set_keeper(ConnectionKeeper* keeper) { keeper_ = keeper; }
  // While it rests with a suspended command: when the keeper is to call WakeSuspended. Else Never.
  Instant wake_at() const { return wake_at_; }
  void WakeSuspended() override;
  // Before Run: it is a client of the endpoint.
  void Extend(std::unique_ptr<ClientExtension> extension) {
    client_.extension = std::move(extension);
    session().endpoint.client = client_.extension.get();
  }
  // For the keeper's use.
  using Place = std::list<std::unique_ptr<Connection>>::iterator;
  void set_place(Place place) { place_ = place; }
  Place place() const { return place_; }

  // Tells whether it has read commands that have not ended, and whether one of them is parked in a watched wait.
  bool runs_commands() const { return client_.area != nullptr; }
  bool command_waits() const { return command_waits_; }
  bool HasUnsentReplies() const {
    return sender_.HasBacklog() ||
           (client_.area != nullptr && client_.area->replies.whole_bytes() > 0);
  }

  Session& session() override { return client_.session; }
  ClientLogin& login() override { return login_; }
  void Kill(bool after_reply) override;
  void RefreshSizes() override { limiter_.RefreshSizes(); }
  bool IsSettled() const override;
  bool NeedsPolling() override;
  bool BeginWait() override;
  bool EndWait() override;
  std::vector<std::string> Converse() override;
  // Once a second: closes a client that is over its limits though it sends nothing, and lets one that is silent rest.
  void Tick() override;
  bool AsksForCommits() const override { return commit_.durability() == Durability::kSync; }
  uint64_t ReleasableBytes() override { return limiter_.ReleasableBytes(); }
  Duration StalledFor() override;
  void CloseForBudget() override { limiter_.CloseForBudget(); }
  void OnReplyGrowth() override { limiter_.OnReplyGrowth(); }
  bool Push(std::string_view bytes) override;
  bool PushShared(const std::shared_ptr<const ByteBuffer>& bytes) override;
  void FlushPushes() override;
  void TakePushes(ByteBuffer& replies) override { sender_.TakePushes(replies); }
  StringBlock* GiveBlock(std::string_view arg, StringLender& lender) override {
    return reader_.GiveBlock(arg, lender);
  }

 private:
  // Posted when a client that rests, is about to, or waits in a command has something to read.
  struct Arrival : env::Task {
    Connection* connection = nullptr;
    bool awaited = false;
  };

  ExecutorState& state() const { return *client_.state; }
  const Session& session() const { return client_.session; }
  // Required whenever IsSettled ends, or a size changes while it holds.
  void NoteChange() { client_.node.clients().registry(state().index).NoteChange(*this); }
  void Unregister();
  void Finish();

  // ---- requests; false means that the connection is over ----
  // `was_deferred`: the input may hold whole commands.
  bool ServeInput(bool was_deferred);
  // Also returns false if the request is deferred.
  bool ReadOnce(WorkArea& area, bool* more);
  // Parks until the memory budget has room for the request. Replies an error to one that can never fit.
  bool ReserveInput(WorkArea& area);
  // `more`: another read follows at once.
  bool Process(WorkArea& area, bool more);
  // Runs what ReadAhead has read.
  bool ProcessAhead(WorkArea& area);
  bool RunBatch(WorkArea& area);
  void OnRedirect(const cluster::Redirect& redirect) override;
  void OnHttp() override;

  // ---- replies and messages ----
  bool MayDeferReplies() const;
  void SetDurability(Durability durability) override;
  HeldReplies* held_replies() override { return commit_.held_replies(state()); }
  bool Drain() override;
  bool Gone() const override { return client_.closing; }
  bool SendNow(ByteBuffer& bytes);

  // ---- a command that waits with its fiber ----
  // Reads what a client sends behind a command that waits, since the end of the connection shows
  // only after those bytes; closes the connection at that end. Never parks.
  void ReadAhead();

  // ---- an idle client ----
  bool CanRest() const { return keeper_ != nullptr && quiet_ != nullptr; }
  // Other fibers may run meanwhile.
  bool IsSilent() {
    return client_.stream->Read({}, Instant::Past()).code == env::IoCode::kDeadline;
  }
  // False: the connection is over, or rests.
  bool AwaitInput();
  void MayRest();
  void CloseIfIdle();
  void OnArrival();
  void ShrinkBuffers();

  // ---- a suspended command ----
  bool MaySuspend(const std::string_view* args) const override;
  void Suspend(const std::string_view* args, std::unique_ptr<SuspendedCommand> command) override;
  // Lets the connection rest while its suspended command waits. Returns false if it needs its fiber.
  bool RestSuspended();
  // Ends the suspended command, and sends its reply. Returns false if the connection is over. Parks.
  bool ResumeSuspended(WorkArea& area);

  // ---- a deferred request ----
  // Tells whether its next request must pass the gate.
  bool IsGated() {
    return keeper_ != nullptr && (keeper_->gate().IsLimiting() || ticket_.held()) && MayDefer();
  }
  bool MayDefer() const;
  // Returns false if the request is deferred. It then stays in the input. Requires IsGated.
  bool Admit(const RequestClass& request);
  bool IsDeferred() const { return deferred_at_ != Instant::Never(); }
  // Returns false if the connection is over, or rests because its command is suspended or deferred.
  bool MayGoOn();
  void RestDeferred();
  // The unread part of a TLS record has left the socket. Tells whether there may be one, and the process is at its limit.
  bool LacksRoomForRecord();
  // Returns false if the connection is over.
  bool EndDeferral();
  // A deferred request keeps its ticket.
  void ReleaseSlot() {
    if (ticket_.held() && !IsDeferred()) keeper_->gate().Release(ticket_);
  }
  // Gives its slot back if its command has blocked with a fiber, which may last forever.
  void ReleaseSlotIfBlocked();

  // ---- a move to another executor ----
  bool MayMove() const;
  // Begins a move, if one is due and possible.
  bool Departs();

  // ---- replicas and links of endpoints ----
  // PSYNC or SYNC was said: the connection is a replica's from here, or goes on when it is refused.
  // So does a login for frames make it an endpoint's link.
  bool WantsFeed() const;
  bool WantsFrames() const;
  bool Feed();
  Outcome RunFeed();

  ClientContext client_;
  Replication& replication_;
  WorkAreaPool* pool_;
  const uint32_t home_;            // the executor that accepted it
  uint64_t judged_by_ = 0;         // for Balancer::Judge
  env::QuietStream* const quiet_;  // the client's stream; null: it always needs a fiber
  ClientLogin login_;
  std::unique_ptr<ReplicaFeed> feed_;
  RequestReader reader_{client_};
  ReplySender sender_{client_};
  BufferLimiter limiter_{client_, reader_, sender_};
  CommitWait commit_;
  uint64_t drained_at_ = 0;  // of net_input_bytes, when replies last left
  std::unique_ptr<SuspendedCommand> suspended_;
  Instant wake_at_ = Instant::Never();
  RequestGate::Ticket ticket_{*this};
  Instant deferred_at_ = Instant::Never();
  ConnectionKeeper* keeper_ = nullptr;
  Place place_;
  Arrival arrival_;
  env::FiberId waiter_;         // while command_waits_
  bool keeps_alive_ = false;    // since its first tick: a short connection needs none
  bool waits_ = false;          // the fiber is parked for input
  bool command_waits_ = false;  // between BeginWait and EndWait
  bool rests_ = false;          // there is no fiber
  bool unattended_ = false;     // ... and there was no memory for one
  bool unwatched_ = false;      // it rests, and its stream will not wake it
  bool in_transit_ = false;
};

}  // namespace norn::net
