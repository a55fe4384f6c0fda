// The life of a connection: its main loop, idle clients, moves between threads, the handover to a
// replica's feed or an endpoint's link, and its end.

#include "net/client/connection.h"

#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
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
// A client with more subscriptions and prefixes stays on its thread, because all commands would
// wait for its move.
constexpr size_t kMovedNamesMax = 1000;
// The stacks of this many clients stay in the processor's caches, so each may keep its own.
constexpr Knob kClientsWithFibers("client-fibers", 24);
// A client that has been idle for this long is likely to stay idle, and gives up its fiber.
constexpr Duration kIdleTimeWithFiber = Duration::Seconds(1);

// Returns true if the memory budget could not hold a stack for every client. All clients may send a
// request at the same moment, so no client then keeps its fiber between requests.
bool LacksRoomForStacks(Node& node, const ExecutorState& state) {
  constexpr uint64_t kResidentStackBytes = uint64_t{16} * 1024;
  const uint64_t clients = node.clients().registry(state.index).size() * node.executor_count();
  return clients * kResidentStackBytes > state.budget.free_bytes + state.budget.budget_bytes / 8;
}

size_t CountListenedNames(const Session& session) {
  return (session.subscriptions == nullptr ? 0 : session.subscriptions->total()) +
         (session.tracking == nullptr ? 0 : session.tracking->prefixes.size());
}

}  // namespace

Connection::Connection(Node& node, Replication& replication, ExecutorState& state,
                       WorkAreaPool& pool, std::unique_ptr<env::Stream> stream, ClientId id)
    : client_(node, state, std::move(stream), id),
      replication_(replication),
      pool_(&pool),
      balance_{.home = state.index},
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
  client_.area.reset();  // its service may refer to the other members
  if (!lifecycle_.Is(Phase::kMoving)) Unregister();
}

void Connection::Unregister() {
  limiter_.Uncount();
  client_.node.pubsub().registry(state().index).Forget(*this);
  client_.node.clients().registry(state().index).Remove(*this);
}

Connection::Outcome Connection::Run(ConnectionOwner& owner) {
  NoteChange();
  owner_ = &owner;
  if (lifecycle_.Is(Phase::kNoFiber)) lifecycle_.TakeFiber();
  if (feed_ != nullptr) return RunFeed();
  for (;;) {
    const bool was_deferred = IsDeferred();
    const bool ran_in_batch = runs_commands();
    if (!ran_in_batch && !AwaitWork()) break;
    const bool alive = ran_in_batch ? ServeAfterBatch() : ServeInput(was_deferred);
    if (IsSuspendedOrDeferred()) {
      if (!alive) Kill(false);  // the next round ends the command, or releases the ticket
      continue;
    }
    if (!alive) break;
    if (WantsHandover() && !HandOver()) break;
    if (feed_ != nullptr) return RunFeed();
    const std::optional<uint32_t> to = ChooseMove();
    if (!to) continue;
    if (session().IsListener()) {
      AwaitMove(*to);
      break;
    }
    if (TryBeginMove(*to)) return Outcome::kMoving;
  }
  if (lifecycle_.Is(Phase::kNoFiber)) return Outcome::kNoFiber;
  Finish();
  return Outcome::kClosed;
}

bool Connection::AwaitWork() {
  if (IsSuspendedOrDeferred()) return AwaitPendingRequest();
  return !client_.closing && !session().close_after_reply && AwaitInput();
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
  client_.node.invalidations().Forget(session());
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
  return session().blocked_call != nullptr && lifecycle_.waker() != Waker::kSocket;
}

Duration Connection::StalledFor() {
  return limiter_.StalledFor(IsDeferred() ||
                             (runs_commands() && (!command_waits() || session().paused)));
}

// ---- an idle client ----

bool Connection::AwaitInput() {
  const size_t clients = client_.node.clients().registry(state().index).size();
  if (clients > kClientsWithFibers.value() && SuitsBatches() && TryGiveUpIdleFiber()) return false;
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

// Threads that hold no lock send to monitors, to pinned clients and to both sides of a tracking
// redirect, so these clients stay. A replica may move until it asks for the stream, and when its feed says so.
bool Connection::MayMove() const {
  const Session& client = session();
  if (client.pinned || client.monitors || state().HoldsMessageOf(client)) return false;
  if (client_.closing || client.close_after_reply || sender_.UnsentBytes() != 0) return false;
  if (!CanGiveUpFiber() || (client_.extension != nullptr && !client_.extension->MayMove()))
    return false;
  if (client.tracking != nullptr && client.tracking->redirect.value != 0) return false;
  if (client.replica != nullptr) return !client.IsListener();
  return CountListenedNames(client) <= kMovedNamesMax &&
         (client.commands_processed >= kCommandsBeforeMove || client.subscriptions != nullptr);
}

std::optional<uint32_t> Connection::ChooseMove() {
  Balancer& balancer = client_.node.balancer();
  const uint32_t here = state().index;
  const uint32_t first = balancer.FirstExecutor(state());
  if (session().replica == nullptr && !state().options().io_threads_always_active &&
      here >= first) {
    if (__builtin_expect(!balancer.has_plan(here), 1) || !MayMove()) return std::nullopt;
    const std::optional<uint32_t> to = balancer.Judge(here, session().created, &balance_);
    return to >= first ? to : std::nullopt;
  }
  const uint32_t fixed = session().replica != nullptr ? balancer.FeedExecutor(state(), session().id)
                                                      : std::max(home(), first);
  return fixed != here && MayMove() ? std::optional(fixed) : std::nullopt;
}

void Connection::AwaitMove(uint32_t to) {
  lifecycle_.GiveUpFiber(NoFiberReason::kDeparting);
  owner_->MoveListener(*this, to);
}

void Connection::MoveIdleListener() {
  if (!lifecycle_.LacksFiberBecause(NoFiberReason::kIdle)) return;
  if (lifecycle_.waker() != Waker::kSocket || !session().IsListener()) return;
  const std::optional<uint32_t> to = ChooseMove();
  if (!to || !quiet_->CancelPost()) return;
  lifecycle_.ClearWaker(Waker::kSocket);
  lifecycle_.TakeFiber();
  AwaitMove(*to);
}

bool Connection::TryDepart(uint32_t to) {
  lifecycle_.ClearWaker(Waker::kMover);
  lifecycle_.TakeFiber();
  if (MayMove() && TryBeginMove(to)) return true;
  lifecycle_.GiveUpFiber(NoFiberReason::kDeparting);
  CancelMove();
  return false;
}

void Connection::CancelMove() {
  lifecycle_.ClearWaker(Waker::kMover);
  RequestFiber();
}

bool Connection::TryBeginMove(uint32_t to) {
  if (!client_.node.clients().BeginMove()) return false;
  if (!quiet_->Detach()) {
    client_.node.clients().EndMove();
    return false;
  }
  ++state().stats.connections_moved;
  if (client_.extension != nullptr) client_.extension->Leave();
  Unregister();
  commit_.Reset();
  session().held_message = 0;
  session().executor = to;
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
  if (client_.extension != nullptr && client_.extension->RelayFeed(*client_.stream)) return false;
  feed_ = std::make_unique<ReplicaFeed>(replication_, client_.node.balancer(), *client_.stream,
                                        session());
  const ReplicaFeed::Start start = feed_->Begin(state(), reader_.buffered());
  if (start != ReplicaFeed::Start::kAdmitted) feed_.reset();
  return start != ReplicaFeed::Start::kLost;
}

Connection::Outcome Connection::RunFeed() {
  while (feed_->Run(state()) == ReplicaFeed::Outcome::kMoves) {
    const std::optional<uint32_t> to = ChooseMove();
    if (to && TryBeginMove(*to)) return Outcome::kMoving;
  }
  Finish();
  return Outcome::kClosed;
}

}  // namespace norn::net
