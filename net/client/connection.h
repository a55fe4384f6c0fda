#pragma once
// Connection: one client's connection. It decides when requests are read and run, when replies are
// sent, and when the client needs a fiber. A RequestReader and a ReplySender hold its bytes, and a
// BufferLimiter bounds their memory. connection_lifecycle.h draws its states.
//
// One of a few active clients has a fiber, which is parked in a read of zero bytes between requests.
// The connection gives the fiber up, and stays in its ConnectionSet, in four cases:
//   idle       The client has no input. It shares its thread with many others and is served in
//              batches (request_batch.h), or it has sent nothing for a second, or memory is short.
//   suspended  The client's command is blocked. The commands behind it stay in the input, and are
//              parsed again when the blocked command has ended.
//   deferred   The client's request waits at the RequestGate, and stays in the input meanwhile.
//   departing  The client gets messages, and waits for its move (listener_mover.h).
//
// Whatever bytes a client sends, it gets replies, or an error and a closed connection, or a closed
// connection. Its memory stays within client-query-buffer-limit, the output limits and the memory
// budget.
//
// A connection runs on one thread at a time, and moves between requests (engine/node/balancer.h).

#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/env/env.h"
#include "engine/env/quiet_stream.h"
#include "engine/node/node.h"
#include "engine/session/client_login.h"
#include "net/client/buffer_limiter.h"
#include "net/client/client_context.h"
#include "net/client/commit_wait.h"
#include "net/client/connection_lifecycle.h"
#include "net/client/reply_sender.h"
#include "net/client/request_gate.h"
#include "net/client/request_reader.h"
#include "net/replication/replication.h"
#include "net/wire/work_area.h"

namespace norn::net {

class Connection;

// The services that a connection needs from the ConnectionSet of its thread.
class ConnectionOwner {
 public:
  // Arranges for a fiber to call Connection::Run. Never parks.
  virtual void AssignFiber(Connection& connection) = 0;
  // Arranges for a call of Connection::TryDepart or Connection::CancelMove. Never parks.
  virtual void MoveListener(Connection& connection, uint32_t to) = 0;
  // Serves the frames that another node's endpoint sends, until the link ends. `first` holds the
  // bytes that were read already. Parks.
  virtual void ServeFrames(env::Stream& stream, const Session& link, std::string_view first) = 0;
  RequestGate& gate() { return gate_; }

 protected:
  explicit ConnectionOwner(ExecutorState& state) : gate_(state) {}
  ~ConnectionOwner() = default;

 private:
  RequestGate gate_;
};

class Connection final : public LoginHandle, private ReplySink {
 public:
  Connection(Node& node, Replication& replication, ExecutorState& state, WorkAreaPool& pool,
             std::unique_ptr<env::Stream> stream, ClientId id);
  ~Connection() override;

  // Makes this a client of the endpoint. Must precede Run.
  void Extend(std::unique_ptr<ClientExtension> extension) {
    client_.extension = std::move(extension);
    session().endpoint.client = client_.extension.get();
  }
  // The thread that Balancer::Place has chosen as the client's home. Must be set before Run.
  void set_home(uint32_t home) { balance_.home = home; }
  uint32_t home() const { return balance_.home; }
  // Sends an error and closes the connection. Called in place of Run. Parks.
  void Refuse(std::string_view error);

  // ---- for the owner ----
  enum class Outcome : uint8_t {
    kClosed,
    kNoFiber,  // the owner must keep the connection, which will call AssignFiber
    kMoving,   // the thread session().executor must call EndMove
  };
  // Serves the client until the connection is closed, gives up its fiber or begins a move. `owner`
  // must outlive the connection. Parks.
  Outcome Run(ConnectionOwner& owner);
  // Attaches the connection to the current thread, and asks the new owner for a fiber. Never parks.
  void EndMove(ConnectionOwner& owner, ExecutorState& state, WorkAreaPool& pool);
  // Returns when the owner must call WakeSuspended for a suspended command, or Never.
  Instant wake_at() const { return wake_at_; }
  // Requests a fiber, because the suspended command is due or the gate has decided. Never parks.
  void WakeSuspended() override;
  // The connection's position in the owner's list.
  using Place = std::list<std::unique_ptr<Connection>>::iterator;
  void set_place(Place place) { place_ = place; }
  Place place() const { return place_; }

  // ---- for a RequestBatch, which calls ReadRequest, runs the request in either way, and calls Run ----
  // Requires that the connection has asked for a fiber.
  bool MayJoinBatch() const {
    return lifecycle_.LacksFiberBecause(NoFiberReason::kIdle) && SuitsBatches() &&
           !client_.closing && !session().close_after_reply && reader_.buffered().empty() &&
           !session().transaction.open;
  }
  // Reads once and parses. Other fibers may run meanwhile.
  void ReadRequest(Instant now);
  // Runs the parsed commands. Parks.
  void RunRequest();
  // Returns the request if it is one command that may run in a wave with those of other clients.
  // LeaveWave must then follow. Neither parks.
  struct WaveRequest {
    RawCommand command;
    ByteBuffer& replies;
    ReplySink& sink;
  };
  std::optional<WaveRequest> EnterWave();
  void LeaveWave(bool has_run);
  // Tells whether Run may be delayed while other requests run, once this request has run.
  bool MayReplyLater() const {
    return !client_.closing && !IsSuspendedOrDeferred() && !WantsHandover() &&
           client_.area->replies.whole_bytes() <= kBatchedBytesMax;
  }
  // Reports that Node::AwaitAnswerableInBatch has been called since the request ran, and has returned.
  void NoteAnswerable() { is_answerable_ = true; }
  CommitWait& commit_wait() { return commit_; }
  Connection* next_in_batch = nullptr;

  // ---- for a ListenerMover; neither parks ----
  // Begins the move, after which the thread `to` must call EndMove. Returns false, after
  // CancelMove, if the connection cannot move now.
  bool TryDepart(uint32_t to);
  void CancelMove();

  // ---- for an endpoint that drains its clients ----
  // Returns true while the connection reads or runs commands.
  bool runs_commands() const { return client_.area != nullptr; }
  // Returns true while a command is parked between BeginWait and EndWait.
  bool command_waits() const { return lifecycle_.Is(Phase::kCommandParked); }
  bool HasUnsentReplies() const {
    return sender_.HasBacklog() ||
           (client_.area != nullptr && client_.area->replies.whole_bytes() > 0);
  }

  // Returns true if more of the client's requests have arrived. `ran`: the commands that the service
  // is running; empty outside of its Run. Requires runs_commands. Other fibers may run meanwhile.
  bool HasInputBehind(std::span<const RawCommand> ran);

  // ---- LoginHandle and ClientHandle ----
  Session& session() override { return client_.session; }
  ClientLogin& login() override { return login_; }
  void Kill(bool after_reply) override;
  void RefreshSizes() override { limiter_.RefreshSizes(); }
  bool IsSettled() const override;
  bool NeedsPolling() override;
  bool BeginWait() override;
  bool EndWait() override;
  std::vector<std::string> Converse() override;
  // Closes a client that is over its limits, even if it sends nothing, and has an idle client give
  // up its fiber. Called once a second, and whenever output backs up.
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
  using Phase = ConnectionLifecycle::Phase;
  using NoFiberReason = ConnectionLifecycle::NoFiberReason;
  using Waker = ConnectionLifecycle::Waker;

  // The task that a watched stream posts when it becomes readable.
  struct ReadableTask : env::Task {
    Connection* connection = nullptr;
  };

  ExecutorState& state() const { return *client_.state; }
  const Session& session() const { return client_.session; }
  // Has the registry count this client again. Required whenever IsSettled becomes false, or a size
  // changes while IsSettled is true.
  void NoteChange() { client_.node.clients().registry(state().index).NoteChange(*this); }
  // Returns true if the stream can be watched without a fiber, and moved to another thread.
  bool CanGiveUpFiber() const { return quiet_ != nullptr; }
  bool IsDeferred() const { return deferred_at_ != Instant::Never(); }
  bool IsSuspendedOrDeferred() const { return suspended_ != nullptr || IsDeferred(); }

  // ==== connection.cc: the main loop, idle clients, moves, handovers and the end ====

  // Decides whether the connection has something to serve, and parks until then. Returns false if
  // the connection must close, or has given up its fiber.
  bool AwaitWork();
  // Parks until the client sends. Returns false if the connection must close, or has given up its
  // fiber.
  bool AwaitInput();
  // Gives up the fiber of a silent client at once. Returns false if the client has input.
  bool TryGiveUpIdleFiber();
  // Ends the input wait of a client that has been idle for a second, so that it gives up its fiber.
  void InterruptLongInputWait();
  void CloseIfTimedOut();
  // Flushes the last replies and closes the stream. Parks.
  void Finish();
  // Removes the connection from the registries and sums of its thread.
  void Unregister();

  bool MayMove() const;
  // Returns the thread to which the connection should move now, if there is one.
  std::optional<uint32_t> ChooseMove();
  // Returns false if the connection cannot leave its thread now.
  bool TryBeginMove(uint32_t to);
  // Gives up the fiber, and leaves the move to the owner.
  void AwaitMove(uint32_t to);
  // Moves a subscriber or tracking client without a fiber, if that is due.
  void MoveIdleListener();

  // Returns true if the last command has turned the client into a replica (PSYNC, SYNC), or into
  // the link of another node's endpoint. The connection then parses no further commands.
  bool WantsHandover() const {
    return (session().replica != nullptr && session().replica->request.has_value()) ||
           (session().peer_link != nullptr && WantsFrames());
  }
  bool WantsFrames() const;
  // Serves an endpoint's link until it ends, or sets feed_ for a replica that is admitted. A
  // refused replica remains a client. Returns false if the connection must close. Parks.
  bool HandOver();
  Outcome RunFeed();

  // ==== connection_requests.cc: reads requests, runs them and sends the replies ====
  // Unless their comment says more, these functions return false if the connection must close.

  // Takes a work area, and serves the client until its socket is empty, or its request is suspended
  // or deferred. `was_deferred` says that the buffered input may hold complete commands.
  bool ServeInput(bool was_deferred);
  // Sends the reply of a request that has run in a batch, and goes on as ServeInput does.
  bool ServeAfterBatch();
  // Reads and runs requests while area.read_was_full, and gives the work area back.
  bool ServeRest(WorkArea& area, bool alive);
  WorkArea& TakeArea();
  // Tells whether the client's requests are of the kind that batches serve.
  bool SuitsBatches() const {
    return suits_batches_ && CanGiveUpFiber() && !session().endpoint.forwarded;
  }
  // Reads once, and sets area.read_was_full. Also returns false if the request is deferred.
  bool ReadOnce(WorkArea& area, Instant now);
  // Parks until the memory budget has room for the request. Replies an error to a request that can
  // never fit.
  bool ReserveInput(WorkArea& area);
  // Parses and runs the complete commands in the area's input, and replies. `more` says that
  // another read follows at once.
  bool Process(WorkArea& area, bool more);
  // The second and third part of Process.
  bool RunParsed(WorkArea& area);
  bool SendReplies(bool more);
  // Runs the commands that ReadAhead has read.
  bool ProcessAhead(WorkArea& area);
  bool RunBatch(WorkArea& area);
  // The steps before and after commands run.
  void BeginCommands(WorkArea& area);
  bool EndCommands(WorkArea& area);
  // Waits for the end of the suspended command, and sends its reply.
  bool ResumeSuspended(WorkArea& area);
  // Returns true if the replies may stay in the area until after the next read.
  bool MayDelayReplies() const;
  bool SendNow(ByteBuffer& bytes);

  // Returns true if the next request must pass the gate.
  bool IsGated() { return (owner_->gate().IsLimiting() || ticket_.held()) && MayDefer(); }
  bool MayDefer() const;
  // Returns false if the gate defers the request, which then stays in the input. Requires IsGated.
  bool Admit(const RequestClass& request);
  // Gives the gate its slot back. A deferred request keeps its place in the queue.
  void ReleaseSlot() {
    if (ticket_.held() && !IsDeferred()) owner_->gate().Release(ticket_);
  }

  // ReplySink
  bool Drain() override;
  bool Gone() const override { return client_.closing; }
  void OnRedirect(const cluster::Redirect& redirect) override;
  void OnHttp() override;
  void SetDurability(Durability durability) override;
  HeldReplies* held_replies() override { return commit_.held_replies(state()); }

  // ==== connection_waits.cc: parked, suspended and deferred commands, and their wake-ups ====

  // Returns true if the client has neither sent nor closed. Other fibers may run meanwhile.
  bool IsSilent() {
    return client_.stream->Read({}, Instant::Past()).code == env::IoCode::kDeadline;
  }
  // Has the stream post readable_task_. Returns false if the stream is readable already.
  bool TryWatchSocket();
  // Yields until a readable_task_ that is posted has run.
  void AwaitReadableTask();
  void OnReadable();
  void RequestFiber() { owner_->AssignFiber(*this); }
  // Frees the unused memory of the buffers.
  void ShrinkBuffers();

  // Reads the bytes that the client sends behind a waiting command, because the end of the stream
  // shows only after them. Closes the connection at that end. Never parks.
  void ReadAhead();
  // Gives the gate its slot back if the parked command is blocked, which may last forever.
  void ReleaseSlotIfBlocked();

  // Decides what a suspended command or deferred request does next. Returns true if it runs now,
  // and false if the connection must close or has given up its fiber.
  bool AwaitPendingRequest();
  // These two return false if the connection keeps its fiber.
  bool TryGiveUpSuspendedFiber();
  bool TryGiveUpDeferredFiber();
  // Returns true if TLS may hold the unread part of a record while the process is at its limit.
  bool LacksRoomForRecord();
  // Ends the wait at the gate, and replies an error if the gate has refused the request. Returns
  // false if the connection must close.
  bool EndDeferral();

  // ReplySink
  bool MaySuspend(const std::string_view* args) const override;
  void Suspend(const std::string_view* args, std::unique_ptr<SuspendedCommand> command) override;

  ClientContext client_;
  Replication& replication_;
  WorkAreaPool* pool_;
  Balancer::Record balance_;
  env::QuietStream* const quiet_;  // the client's stream; null if it always needs a fiber
  ClientLogin login_;
  std::unique_ptr<ReplicaFeed> feed_;  // set while the client is a replica that gets the stream
  RequestReader reader_{client_};
  ReplySender sender_{client_};
  BufferLimiter limiter_{client_, reader_, sender_};
  CommitWait commit_;
  uint64_t drained_at_ = 0;  // the session's net_input_bytes when replies were last sent
  std::unique_ptr<SuspendedCommand> suspended_;
  Instant wake_at_ = Instant::Never();
  RequestGate::Ticket ticket_{*this};
  Instant deferred_at_ = Instant::Never();  // Never unless a request is deferred
  ConnectionOwner* owner_ = nullptr;        // set by the first Run
  Place place_;
  ReadableTask readable_task_;
  env::FiberId parked_fiber_;  // meaningful only in Phase::kCommandParked
  ConnectionLifecycle lifecycle_;
  bool has_keepalive_ = false;  // the first Tick sets TCP keepalive, which short connections skip
  bool suits_batches_ = true;   // as the last request suggests
  bool is_answerable_ = false;  // the writes of the unsent replies need no wait for the AOF
};

}  // namespace norn::net
