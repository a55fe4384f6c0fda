// The life of a connection: its main loop, idle clients, moves between threads, the handover to a
// replica's feed or an endpoint's link, and its end.

#include "net/client/connection.h"

#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/exec/group/transaction.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/session/peer_link.h"

namespace norn::net {
namespace {

static_assert(sizeof(Connection) <= kConnectionBytes + kConnectionBytes / 10);

// The time that a client has to read its last replies before the connection is closed.
constexpr Duration kLastRepliesTimeout = Duration::Seconds(30);
// A connection with fewer commands is too short to be worth the cost of a move.
constexpr uint64_t kCommandsBeforeMove = 8;
// A client that has been idle for this long is likely to stay idle, and gives up its fiber.
constexpr Duration kIdleTimeWithFiber = Duration::Seconds(1);

// Returns true if the memory budget could not hold a stack for every client. All clients may send a
// request at the same moment, so no client then keeps its fiber between requests.
bool LacksRoomForStacks(Node& node, const ExecutorState& state) {
  constexpr uint64_t kResidentStackBytes = uint64_t{16} * 1024;
  const uint64_t clients = node.clients().registry(state.index).size() * node.executor_count();
  return clients * kResidentStackBytes > state.budget.free_bytes + state.budget.budget_bytes / 8;
}

}  // namespace

Connection::Connection(Node& node, Replication& replication, ExecutorState& state,
                       WorkAreaPool& pool, std::unique_ptr<env::Stream> stream, ClientId id)
    : client_(node, state, std::move(stream), id),
      replication_(replication),
      pool_(&pool),
      home_(state.index),
      quiet_(env::QuietStream::Of(*client_.stream)),
      commit_(replication.sync().gate()) {
  session().handle = this;
  readable_task_.connection = this;
  readable_task_.run = [](env::Task* task) {
    static_cast<ReadableTask*>(task)->connection->OnReadable();
  };
  client_.node.clients().registry(state.index).Add(*this);
}

Connection::~Connection() {
  if (!lifecycle_.Is(Phase::kMoving)) Unregister();
}

void Connection::Unregister() {
  limiter_.Uncount();
  client_.node.pubsub().registry(state().index).Forget(*this);
  client_.node.clients().registry(state().index).Remove(*this);
}

Connection::Outcome Connection::Run(ConnectionOwner& owner) {
  NoteChange();
  // Only the first Run continues on the fiber that has created the connection.
  if (std::exchange(owner_, &owner) != nullptr) lifecycle_.TakeFiber();
  if (feed_ != nullptr) return RunFeed();
  for (;;) {
    const bool was_deferred = IsDeferred();
    if (IsSuspendedOrDeferred()) {
      if (!AwaitPendingRequest()) break;
    } else if (client_.closing || session().close_after_reply || !AwaitInput()) {
      break;
    }
    const bool alive = ServeInput(was_deferred);
    if (IsSuspendedOrDeferred()) {
      if (!alive) Kill(false);  // the next round ends the command, or releases the ticket
      continue;
    }
    if (!alive) break;
    if (WantsHandover() && !HandOver()) break;
    if (feed_ != nullptr) return RunFeed();
    if (TryBeginMove()) return Outcome::kMoving;
  }
  if (lifecycle_.Is(Phase::kNoFiber)) return Outcome::kNoFiber;
  Finish();
  return Outcome::kClosed;
}

void Connection::Refuse(std::string_view error) {
  ByteBuffer line;
  ReplyWriter(line, session().resp).Error(error);
  SendNow(line);
  session().close_after_reply = true;
  Finish();
}

void Connection::Kill(bool after_reply) {
  session().close_after_reply = true;
  if (after_reply) return;
  client_.closing = true;
  if (session().blocked_call != nullptr) session().blocked_call->Unblock(BlockedCall::End::kClosed);
  if (command_waits()) state().env.executor().Wake(parked_fiber_);
  // Closing the stream wakes a connection only if the stream is watched.
  if (lifecycle_.waker() == Waker::kGate) WakeSuspended();
  if (client_.extension != nullptr) client_.extension->OnKill();
  client_.stream->Close();
}

void Connection::Finish() {
  CHECK(lifecycle_.Is(Phase::kRunning));
  if (!client_.closing && session().close_after_reply) {
    sender_.output().Flush(client_.Now() + kLastRepliesTimeout);
    client_.stream->ShutdownWrite();
  }
  client_.closing = true;
  client_.stream->Close();
  if (client_.extension != nullptr) client_.extension->Leave();
  sender_.output().AwaitEnd();
  AbandonTransaction(session(), state());
  AbandonSubscriptions(session(), state());
}

void Connection::Tick() {
  limiter_.CountMemory();
  if (!std::exchange(has_keepalive_, true)) {
    client_.stream->SetKeepAlive(env::KeepAlive{static_cast<int>(state().options().tcp_keepalive)});
  }
  if (client_.extension != nullptr) {
    client_.extension->Tick();
    NoteChange();
  }
  // A stream that cannot be watched is polled for the departure of its client.
  if (command_waits()) {
    ReadAhead();
    if (client_.closing) return;
  }
  if (sender_.IsOverLimit()) return limiter_.CloseOverLimit();
  if (lifecycle_.waker() == Waker::kRetry) {
    lifecycle_.ClearWaker(Waker::kRetry);
    RequestFiber();
  }
  if (lifecycle_.LacksFiberBecause(NoFiberReason::kIdle)) CloseIfTimedOut();
  if (lifecycle_.Is(Phase::kAwaitingInput)) InterruptLongInputWait();
}

bool Connection::IsSettled() const {
  const bool waits = lifecycle_.Is(Phase::kAwaitingInput) || lifecycle_.Is(Phase::kNoFiber) ||
                     (command_waits() && client_.extension == nullptr);
  return waits && sender_.UnsentBytes() == 0 &&
         (client_.extension == nullptr || client_.extension->held_bytes() == 0);
}

bool Connection::NeedsPolling() {
  const Waker waker = lifecycle_.waker();
  return session().blocked_call != nullptr && waker != Waker::kSocket && waker != Waker::kRetry;
}

Duration Connection::StalledFor() {
  return limiter_.StalledFor(IsDeferred() ||
                             (runs_commands() && (!command_waits() || session().paused)));
}

// ---- an idle client ----

bool Connection::AwaitInput() {
  if (state().budget.tight && CanGiveUpFiber() && LacksRoomForStacks(client_.node, state()) &&
      IsSilent()) {
    // Another fiber may have closed the connection during IsSilent.
    if (client_.closing || TryGiveUpIdleFiber()) return false;
  }
  const int64_t timeout_s = client_.IdleTimeout();
  const Instant deadline =
      timeout_s == 0 ? Instant::Never() : client_.Now() + Duration::Seconds(timeout_s);
  lifecycle_.BeginInputWait();
  const env::IoResult result = client_.stream->Read({}, deadline);
  lifecycle_.EndInputWait();
  NoteChange();
  if (lifecycle_.waker() == Waker::kSocket) {  // InterruptLongInputWait was called
    if (result.code == env::IoCode::kDeadline) {
      lifecycle_.GiveUpFiber(NoFiberReason::kIdle);
      return false;
    }
    AwaitReadableTask();  // input has arrived since, so the task is posted
  }
  if (result.ok()) return !client_.closing;
  if (result.code == env::IoCode::kDeadline && !client_.closing)
    state().log.Verbose("Closing idle client");
  return false;
}

bool Connection::TryGiveUpIdleFiber() {
  ShrinkBuffers();
  if (!TryWatchSocket()) return false;
  lifecycle_.GiveUpFiber(NoFiberReason::kIdle);
  return true;
}

// Watching the socket ends the parked read in AwaitInput with kDeadline.
void Connection::InterruptLongInputWait() {
  if (lifecycle_.waker() == Waker::kSocket || !CanGiveUpFiber()) return;
  if (client_.Now() - session().last_interaction < kIdleTimeWithFiber) return;
  ShrinkBuffers();
  TryWatchSocket();
}

void Connection::CloseIfTimedOut() {
  const int64_t timeout_s = client_.IdleTimeout();
  if (timeout_s == 0) return;
  if (client_.Now() - session().last_interaction < Duration::Seconds(timeout_s)) return;
  state().log.Verbose("Closing idle client");
  Kill(false);
}

// ---- a move to another thread ----

// Other threads find a subscriber, a monitor or a tracking client by its thread, so these clients
// stay. A replica may move until it asks for the stream, and when its feed says so.
bool Connection::MayMove() const {
  const bool is_known = session().pinned || session().subscriptions != nullptr ||
                        session().monitors || state().HoldsMessageOf(session());
  const bool ends = client_.closing || session().close_after_reply;
  return CanGiveUpFiber() && !is_known && !ends && sender_.UnsentBytes() == 0 &&
         (session().commands_processed >= kCommandsBeforeMove || session().replica != nullptr) &&
         (client_.extension == nullptr || client_.extension->MayMove());
}

bool Connection::TryBeginMove() {
  const uint32_t here = state().index;
  const bool spreads = state().options().io_threads_always_active;
  const bool is_fixed = spreads || session().replica != nullptr;
  const uint32_t fixed = session().replica != nullptr
                             ? client_.node.balancer().FeedExecutor(state(), session().id)
                             : home_;
  const bool is_due = is_fixed ? here != fixed : client_.node.balancer().has_plan(here);
  if (__builtin_expect(!is_due, 1) || !MayMove()) return false;
  const std::optional<uint32_t> to =
      is_fixed ? fixed : client_.node.balancer().Judge(here, &judged_by_);
  if (!to || !client_.node.clients().BeginMove()) return false;
  if (!quiet_->Detach()) {
    client_.node.clients().EndMove();
    return false;
  }
  ++state().stats.connections_moved;
  if (client_.extension != nullptr) client_.extension->Leave();
  Unregister();
  commit_.Reset();
  session().held_message = 0;
  session().executor = *to;
  lifecycle_.BeginMove();
  return true;
}

void Connection::EndMove(ConnectionOwner& owner, ExecutorState& state, WorkAreaPool& pool) {
  CHECK(state.index == session().executor);
  lifecycle_.EndMove();
  owner_ = &owner;
  client_.state = &state;
  pool_ = &pool;
  quiet_->Attach();
  client_.node.clients().registry(state.index).Add(*this);
  client_.node.clients().EndMove();
  client_.node.balancer().NoteArrival(state.index);
  limiter_.CountMemory();
  RequestFiber();
}

// ---- replicas and links of endpoints ----

[[gnu::noinline]] bool Connection::WantsFrames() const {
  const PeerLink* const peer = PeerOf(session());
  return peer != nullptr && peer->kind() == LinkKind::kForward;
}

bool Connection::HandOver() {
  if (WantsFrames()) {
    const bool may_serve = !session().endpoint.routed && !sender_.HasBacklog();
    session().endpoint.routed = true;  // keeps the link open when this node steps down
    if (may_serve) owner_->ServeFrames(*client_.stream, session(), reader_.buffered());
    return false;
  }
  if (sender_.HasBacklog()) {
    session().replica->request.reset();
    ByteBuffer refusal;
    refusal.Append("-ERR SYNC and PSYNC are invalid with pending output\r\n");
    return sender_.output().Send(refusal);
  }
  feed_ = std::make_unique<ReplicaFeed>(replication_, client_.node.balancer(), *client_.stream,
                                        session());
  const ReplicaFeed::Start start = feed_->Begin(state(), reader_.buffered());
  if (start != ReplicaFeed::Start::kAdmitted) feed_.reset();
  return start != ReplicaFeed::Start::kLost;
}

Connection::Outcome Connection::RunFeed() {
  while (feed_->Run(state()) == ReplicaFeed::Outcome::kMoves) {
    if (TryBeginMove()) return Outcome::kMoving;
  }
  Finish();
  return Outcome::kClosed;
}

}  // namespace norn::net
