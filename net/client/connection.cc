#include "net/client/connection.h"

#include <span>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/session/peer_link.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/runner.h"
#include "engine/shard/subscriptions.h"
#include "engine/shard/transaction.h"
#include "net/client/rate_wait.h"
#include "net/wire/local_streams.h"

namespace norn::net {
namespace {

static_assert(sizeof(Connection) <= kConnectionBytes + kConnectionBytes / 10);

// G4 of request_gate.h. It is far more than a deferred client may keep of its last read.
constexpr uint64_t kBytesPerSlot = uint64_t{256} * 1024;
// While long args arrive without a gap, replies leave together after so much input.
constexpr Knob kUnansweredBytesMax("client-unanswered-bytes", 1024 * 1024);
// Messages wait for the end of the executor's round, to leave in one write, up to this.
constexpr Knob kPushedBytesMax("push-bytes", 64 * 1024);
// How long a client may take to read the last replies before its connection goes.
constexpr Duration kFarewell = Duration::Seconds(30);
// A shorter connection would not earn what its move costs.
constexpr uint64_t kCommandsBeforeMove = 8;
// A client that has been silent for so long may stay so.
constexpr Duration kSilentUntilRest = Duration::Seconds(1);

// All clients may send a request at the same moment. If their stacks would not fit, none keeps its fiber between requests.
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
  arrival_.connection = this;
  arrival_.run = [](env::Task* task) { static_cast<Arrival*>(task)->connection->OnArrival(); };
  client_.node.clients().registry(state.index).Add(*this);
}

Connection::~Connection() {
  if (!in_transit_) Unregister();
}

void Connection::Unregister() {
  limiter_.Uncount();
  client_.node.pubsub().registry(state().index).Forget(*this);
  client_.node.clients().registry(state().index).Remove(*this);
}

Connection::Outcome Connection::Run() {
  NoteChange();
  rests_ = false;
  if (feed_ != nullptr) return RunFeed();
  for (;;) {
    const bool was_deferred = IsDeferred();
    if (suspended_ != nullptr || was_deferred) {
      if (!MayGoOn()) break;
    } else if (client_.closing || session().close_after_reply || !AwaitInput()) {
      break;
    }
    const bool alive = ServeInput(was_deferred);
    if (suspended_ != nullptr || IsDeferred()) {
      if (!alive) Kill(false);
      continue;
    }
    if (!alive) break;
    if (WantsFeed() && !Feed()) break;
    if (feed_ != nullptr) return RunFeed();
    if (Departs()) return Outcome::kMoves;
  }
  if (rests_) return Outcome::kRests;
  Finish();
  return Outcome::kOver;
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
  if (command_waits_) state().env.executor().Wake(waiter_);
  if (unwatched_) WakeSuspended();
  if (client_.extension != nullptr) client_.extension->OnKill();
  client_.stream->Close();
}

void Connection::Finish() {
  if (!client_.closing && session().close_after_reply) {
    sender_.output().Flush(client_.Now() + kFarewell);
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
  if (!std::exchange(keeps_alive_, true)) {
    client_.stream->SetKeepAlive(env::KeepAlive{static_cast<int>(state().options().tcp_keepalive)});
  }
  if (client_.extension != nullptr) {
    client_.extension->Tick();
    NoteChange();
  }
  // For streams that cannot tell when they are readable.
  if (command_waits_) {
    ReadAhead();
    if (client_.closing) return;
  }
  if (sender_.IsOverLimit()) return limiter_.CloseOverLimit();
  if (unattended_) OnArrival();
  if (rests_ && suspended_ == nullptr && !IsDeferred()) CloseIfIdle();
  MayRest();
}

bool Connection::IsSettled() const {
  const bool waits = waits_ || rests_ || (command_waits_ && client_.extension == nullptr);
  return waits && sender_.UnsentBytes() == 0 &&
         (client_.extension == nullptr || client_.extension->held_bytes() == 0);
}

bool Connection::NeedsPolling() { return session().blocked_call != nullptr && !arrival_.awaited; }

Duration Connection::StalledFor() {
  return limiter_.StalledFor(IsDeferred() ||
                             (runs_commands() && (!command_waits_ || session().paused)));
}

// ---- requests ----

bool Connection::ServeInput(bool was_deferred) {
  if (keeper_ != nullptr) keeper_->gate().BeginService();
  std::unique_ptr<WorkArea> area = pool_->Take();
  client_.area = area.get();
  if (!NORN_PLANTED("inherited-limit")) area->reply_limit = {};  // it was the last client's
  const bool resumes = suspended_ != nullptr;
  if (!resumes) reader_.MoveToArea(*area);
  bool alive = !resumes || (ResumeSuspended(*area) && ProcessAhead(*area));
  bool more = !resumes;
  if (was_deferred && !resumes) {
    alive = Process(*area, /*more=*/false) && ProcessAhead(*area);
    more = !session().close_after_reply;
  }
  uint64_t slot_ends_at = session().net_input_bytes + kBytesPerSlot;
  while (alive && more && !WantsFeed() && suspended_ == nullptr && !IsDeferred()) {
    if (ticket_.held() && session().net_input_bytes >= slot_ends_at && MayDefer()) {
      ReleaseSlot();
      slot_ends_at = session().net_input_bytes + kBytesPerSlot;
    }
    const bool has_read = ReadOnce(*area, &more);
    if (!has_read && !client_.closing && !area->replies.empty()) Drain();  // they were deferred
    alive = (has_read ? Process(*area, more) : IsDeferred()) && ProcessAhead(*area);
    if (alive && more && !IsDeferred()) state().env.executor().Yield();
  }
  if (keeper_ != nullptr) keeper_->gate().EndService();
  ReleaseSlot();
  client_.area = nullptr;
  reader_.TakeFromArea(*area);
  FlushPushes();
  pool_->Give(std::move(area),
              /*keeps_memory=*/state().budget.free_bytes > state().budget.budget_bytes / 4);
  limiter_.CountMemory();
  return alive;
}

bool Connection::ReadOnce(WorkArea& area, bool* more) {
  const bool has_begun = !area.input.empty() || session().transaction.open;
  if (has_begun && IsGated() &&
      !Admit(RequestClass::OfStart(area.input.view(), session(), state())))
    return false;
  if (has_begun && state().budget.on() && !ReserveInput(area)) return false;
  const uint64_t reserved_bytes = limiter_.reserved_input_bytes();
  const bool fills_arg = reader_.PlaceLongArg(area, reserved_bytes);
  const bool may_be_deferred = !fills_arg && IsGated() && !ticket_.held();
  const std::span<char> room = reader_.RoomToRead(area, reserved_bytes, may_be_deferred);
  const env::IoResult result = client_.stream->Read(room, Instant::Past());
  *more = result.ok() && result.bytes == room.size();
  if (result.code == env::IoCode::kDeadline) return true;
  if (!result.ok()) return false;
  reader_.Commit(area, result.bytes);
  if (reader_.HasLongInput(area) || session().transaction.open) limiter_.CountMemory();
  return !client_.closing && reader_.WithinQueryLimit(area);
}

bool Connection::ReserveInput(WorkArea& area) {
  const absl::Status status = limiter_.ReserveInput(area, *this);
  if (status.ok()) return true;
  if (!absl::IsResourceExhausted(status) || !Drain()) return false;
  ReplyWriter reply(area.replies, session().resp);
  Runner(state()).Refuse(nullptr, "OOM " + std::string(status.message()), reply);
  session().close_after_reply = true;
  if (!SendNow(area.replies) || session().endpoint.forwarded) return false;
  if (!sender_.HasBacklog()) client_.stream->ShutdownWrite();
  reader_.DiscardRest(area);
  return false;
}

bool Connection::Process(WorkArea& area, bool more) {
  for (;;) {
    size_t consumed = 0;
    const auto outcome = reader_.Parse(area, &consumed);
    if (IsGated() && !area.batch.commands.empty() &&
        !Admit(RequestClass::OfBatch(area.batch, session(), state()))) {
      reader_.Rewind();
      break;
    }
    reader_.BeginBatch(consumed);
    const bool alive = area.batch.commands.empty() || RunBatch(area);
    consumed = reader_.EndBatch();  // without the commands behind a suspended one
    if (!alive) return false;
    area.input.Consume(consumed);
    if (suspended_ != nullptr) break;
    if (outcome == RespParser::Outcome::kError) reader_.FailProtocol(area);
    if (outcome != RespParser::Outcome::kFull || session().close_after_reply) break;
    if (WantsFeed()) break;
  }
  if (more && MayDeferReplies()) return true;
  const bool wrote = session().wrote;
  if (!Drain()) return false;
  if (wrote && suspended_ == nullptr) client_.node.write_throttle().Pace(state());
  return !client_.closing;
}

bool Connection::ProcessAhead(WorkArea& area) {
  while (!reader_.buffered().empty()) {
    if (suspended_ != nullptr && !ResumeSuspended(area)) return false;
    reader_.AppendToArea(area);
    if (WantsFeed() || session().close_after_reply || IsDeferred()) break;
    if (!Process(area, /*more=*/false)) return false;
  }
  return true;
}

bool Connection::RunBatch(WorkArea& area) {
  limiter_.BeginBatch();
  limiter_.EndRequest();
  sender_.NoteLogin();
  reader_.ListCommands(area);
  // Before the replies: who asks PING has then heard of every change that was there before.
  if (HeldReplies* held = held_replies(); held != nullptr) held->Keep(sender_.pushes().view());
  sender_.TakePushes(area.replies);
  sender_.LimitReplies(area);
  ReplyWriter reply(area.replies, session().resp);
  if (__builtin_expect(state().meter.HasRates(state().users), 0)) {
    RunAtRate(state(), *area.service, area.commands, session(), reply, *this);
  } else {
    area.service->Run(area.commands, session(), reply, *this);
  }
  limiter_.EndBatch();
  reader_.ReleasePlacedArgs();
  limiter_.EndRequest();  // after EXEC
  if (area.replies.exceeded()) limiter_.CloseOverLimit();
  return !client_.closing;
}

void Connection::OnRedirect(const cluster::Redirect& redirect) {
  PassRedirect(*client_.stream, session().commands_processed, redirect);
}

void Connection::OnHttp() {
  client_.node.clients().NoteHttp(session().peer_address);
  Kill(false);
}

std::vector<std::string> Connection::Converse() {
  // The script that is being debugged may write after these replies have left.
  const bool wrote = session().wrote;
  if (!Drain()) return {};
  session().wrote = wrote;
  return reader_.ReadOneCommand();
}

// ---- replies and messages ----

// A read brings one long arg at most, and a write for each short reply would cost a quarter of the command.
bool Connection::MayDeferReplies() const {
  if (client_.closing || session().close_after_reply || WantsFeed()) return false;
  if (suspended_ != nullptr || IsDeferred()) return false;
  return reader_.ReceivesLongArgs() &&
         session().net_input_bytes - drained_at_ < kUnansweredBytesMax.value();
}

void Connection::SetDurability(Durability durability) {
  commit_.set_durability(durability);
  session().skips_commits = durability == Durability::kAsync;
}

bool Connection::Drain() {
  drained_at_ = session().net_input_bytes;
  if (session().wrote) {
    session().wrote = false;
    session().wrote_before = true;
    client_.node.AwaitAnswerableInBatch();
    PaceWrites(state());
  }
  const bool committed = commit_.Await(session(), client_.area->replies);
  // The endpoint of a single shard fails as one server does.
  if (!committed && session().endpoint.client != nullptr && state().single_server) Kill(false);
  sender_.TakePushes(client_.area->replies);
  if (client_.area->replies.exceeded()) {
    limiter_.CloseOverLimit();
    return false;
  }
  const bool sent = SendNow(client_.area->replies);
  limiter_.PaceReplies(*client_.area);
  sender_.LimitReplies(*client_.area);
  return sent && !client_.closing;
}

bool Connection::SendNow(ByteBuffer& bytes) {
  sender_.Send(bytes);
  if (sender_.HasBacklog()) Tick();
  return !client_.closing;
}

bool Connection::Push(std::string_view bytes) {
  if (client_.closing || session().close_after_reply) return false;  // nobody will read it
  if (state().budget.on() && !limiter_.PushFitsBudget(bytes.size())) return false;
  const bool first = sender_.pushes().empty();
  sender_.pushes().Append(bytes);
  NoteChange();
  if (sender_.pushes().size() >= kPushedBytesMax.value()) FlushPushes();
  return first;
}

bool Connection::PushShared(const std::shared_ptr<const ByteBuffer>& bytes) {
  // Shorter messages leave together, as long as the socket takes them.
  const bool would_stay = bytes->size() >= kSmallClientBytes || sender_.HasBacklog();
  if (!would_stay || client_.area != nullptr || !state().budget.tight ||
      state().options().maxmemory_clients != 0)
    return Push(bytes->view());
  FlushPushes();
  if (client_.closing || session().close_after_reply) return false;
  NoteChange();
  sender_.SendShared(bytes);
  if (sender_.HasBacklog()) Tick();
  return false;
}

void Connection::FlushPushes() {
  if (client_.closing || sender_.pushes().empty()) return;
  if (client_.area == nullptr) {
    SendNow(sender_.pushes());
    sender_.pushes().Release(rests_ || state().budget.tight ? 0 : kPushedBytesMax.value());
  } else {
    Tick();  // its commands may wait for long, and messages come all the same
  }
  limiter_.EvictIfOverLimit();
}

// ---- a command that waits with its fiber ----

bool Connection::BeginWait() {
  CHECK(!arrival_.awaited);
  if (ticket_.held()) ReleaseSlotIfBlocked();
  command_waits_ = true;
  waiter_ = state().env.executor().Self();
  ReadAhead();
  return !client_.closing;
}

bool Connection::EndWait() {
  command_waits_ = false;
  NoteChange();
  if (arrival_.awaited && quiet_->CancelPost()) arrival_.awaited = false;
  while (arrival_.awaited) state().env.executor().Yield();
  return !client_.closing;
}

void Connection::ReadAhead() {
  CHECK(client_.area != nullptr || suspended_ != nullptr);
  if (arrival_.awaited) return;
  NoteChange();
  const env::IoCode code = reader_.ReadAhead();
  if (code == env::IoCode::kOk) return;
  if (code != env::IoCode::kDeadline) return Kill(false);
  arrival_.awaited = command_waits_ && quiet_ != nullptr && quiet_->PostWhenReadable(&arrival_);
}

// ---- an idle client ----

bool Connection::AwaitInput() {
  if (state().budget.tight && CanRest() && LacksRoomForStacks(client_.node, state()) &&
      IsSilent()) {
    if (client_.closing) return false;  // other fibers may have run during the read
    ShrinkBuffers();
    rests_ = arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
    if (rests_) return false;
  }
  const int64_t timeout_s = client_.IdleTimeout();
  const Instant deadline =
      timeout_s == 0 ? Instant::Never() : client_.Now() + Duration::Seconds(timeout_s);
  waits_ = true;
  const env::IoResult result = client_.stream->Read({}, deadline);
  waits_ = false;
  NoteChange();
  if (arrival_.awaited && result.code == env::IoCode::kDeadline) {
    rests_ = true;
    return false;
  }
  // It came just then, and so did the task, which must have its turn before anything else can happen to this connection.
  while (arrival_.awaited) state().env.executor().Yield();
  if (result.code == env::IoCode::kDeadline && !client_.closing)
    state().log.Verbose("Closing idle client");
  return result.ok() && !client_.closing;
}

void Connection::MayRest() {
  if (!waits_ || arrival_.awaited || !CanRest()) return;
  if (client_.Now() - session().last_interaction < kSilentUntilRest) return;
  ShrinkBuffers();
  arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
}

void Connection::CloseIfIdle() {
  const int64_t timeout_s = client_.IdleTimeout();
  if (timeout_s == 0) return;
  if (client_.Now() - session().last_interaction < Duration::Seconds(timeout_s)) return;
  state().log.Verbose("Closing idle client");
  Kill(false);
}

void Connection::OnArrival() {
  if (command_waits_) {
    arrival_.awaited = false;
    return ReadAhead();
  }
  // Without memory for a stack it is tried again each second.
  unattended_ = rests_ && !keeper_->Attend(*this);
  arrival_.awaited = unattended_;
}

// To what is in them.
void Connection::ShrinkBuffers() {
  NoteChange();
  if (sender_.pushes().empty()) sender_.pushes().Release();
  reader_.Shrink();
}

// ---- a suspended command ----

// An endpoint drains its clients and forwarded sessions by whether they have a work area.
bool Connection::MaySuspend(const std::string_view* args) const {
  return CanRest() && client_.extension == nullptr && !session().endpoint.forwarded &&
         reader_.MayCutBatchAfter(args);
}

void Connection::Suspend(const std::string_view* args, std::unique_ptr<SuspendedCommand> command) {
  CHECK(suspended_ == nullptr);
  reader_.CutBatchAfter(args);
  suspended_ = std::move(command);
}

bool Connection::RestSuspended() {
  CHECK(!arrival_.awaited);
  wake_at_ = Instant::Never();
  const Instant due_at = suspended_->DueAt();
  if (client_.closing || due_at <= client_.Now()) return false;
  if (!IsSilent()) {
    ReadAhead();
    limiter_.CountMemory();
    if (!IsSilent()) return false;
  }
  // Other fibers may have run during the read.
  if (client_.closing || suspended_->DueAt() != due_at) return false;
  ShrinkBuffers();
  rests_ = arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
  if (rests_) wake_at_ = due_at;
  return rests_;
}

// If the task cannot be cancelled, it is about to run and has the same effect.
void Connection::WakeSuspended() {
  if (std::exchange(unwatched_, false)) return OnArrival();
  if (rests_ && arrival_.awaited && !unattended_ && quiet_->CancelPost()) OnArrival();
}

bool Connection::ResumeSuspended(WorkArea& area) {
  std::unique_ptr<SuspendedCommand> command = std::move(suspended_);
  if (client_.closing) command->Unblock(BlockedCall::End::kClosed);
  sender_.LimitReplies(area);
  ReplyWriter reply(area.replies, session().resp);
  area.service->Resume(*command, session(), reply, *this);
  command.reset();  // the client does not count as blocked while its reply waits for a commit
  return !client_.closing && Drain();
}

// ---- a deferred request ----

// A long request that has its room must use it, and another node must not wait behind clients.
bool Connection::MayDefer() const {
  return quiet_ != nullptr && limiter_.reserved_input_bytes() == 0 && !reader_.HasPlacedArgs() &&
         session().peer_link == nullptr && session().replica == nullptr;
}

bool Connection::Admit(const RequestClass& request) {
  if (keeper_->gate().Admit(ticket_, request)) return true;
  deferred_at_ = client_.Now();
  return false;
}

bool Connection::MayGoOn() {
  if (!IsDeferred()) {
    if (RestSuspended()) return false;
    if (!IsGated() || Admit(RequestClass())) return true;  // thousands may be due at once
  }
  RestDeferred();
  return !rests_ && EndDeferral();
}

// A paused or blocking command must not run once its client has left, so its stream is watched. Any other runs, as it would have.
void Connection::RestDeferred() {
  const auto waits = [this] {
    return ticket_.deferred() && (!client_.closing || suspended_ != nullptr);
  };
  if (!waits()) return;
  const RequestClass::Kind kind = ticket_.kind();
  const PauseMode pause = suspended_ == nullptr ? state().PauseInForce().mode : PauseMode::kNone;
  session().paused = pause == PauseMode::kAll ||
                     (pause == PauseMode::kWrite && kind >= RequestClass::Kind::kDeletion);
  const bool watches = session().paused || kind == RequestClass::Kind::kBlocking;
  while (watches && reader_.buffered().size() < RequestReader::kDeferredBytesMax) {
    const env::IoResult result = reader_.ReadWhileDeferred();
    if (!result.ok() && result.code != env::IoCode::kDeadline) Kill(false);
    if (!waits()) return;  // other fibers may have run during the read
    if (result.ok()) continue;
    arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
    break;
  }
  if (LacksRoomForRecord()) return keeper_->gate().Refuse(ticket_);
  ShrinkBuffers();
  unwatched_ = !arrival_.awaited;
  rests_ = true;
}

bool Connection::LacksRoomForRecord() {
  if (!session().tls || session().endpoint.forwarded || suspended_ != nullptr || arrival_.awaited)
    return false;
  RefreshBudget(state());
  return state().budget.exhausted;
}

bool Connection::EndDeferral() {
  CountMemoryWait(state(), std::exchange(deferred_at_, Instant::Never()));
  session().paused = false;
  if (suspended_ != nullptr) return true;
  if (ticket_.refused() && !client_.closing) {
    ++state().stats.memory_budget_disconnections;
    ByteBuffer line;
    ReplyWriter reply(line, session().resp);
    Runner(state()).Refuse(nullptr,
                           "OOM the memory limit leaves no room for another blocked client", reply);
    SendNow(line);
    session().close_after_reply = true;
  }
  if (!client_.closing && !session().close_after_reply) return true;
  keeper_->gate().Release(ticket_);
  return false;
}

void Connection::ReleaseSlotIfBlocked() {
  if (IsDeferred() || session().blocked_call == nullptr) return;
  const auto* const command = dynamic_cast<const SuspendedCommand*>(session().blocked_call);
  const bool is_due = command != nullptr && command->DueAt() <= client_.Now();
  if (ticket_.kind() != RequestClass::Kind::kBlocking && !commit_.HoldsReplies() && !is_due)
    keeper_->gate().Release(ticket_);
}

// ---- a move to another executor ----

// What listens or tracks is known to others by its executor. A replica is not until it asks for the stream.
bool Connection::MayMove() const {
  const bool is_known = session().pinned || session().subscriptions != nullptr ||
                        session().monitors || state().HoldsMessageOf(session());
  const bool ends = client_.closing || session().close_after_reply;
  return CanRest() && !is_known && !ends && sender_.UnsentBytes() == 0 &&
         (session().commands_processed >= kCommandsBeforeMove || session().replica != nullptr) &&
         (client_.extension == nullptr || client_.extension->MayMove());
}

bool Connection::Departs() {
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
  in_transit_ = true;
  return true;
}

void Connection::Arrive(ExecutorState& state, WorkAreaPool& pool) {
  CHECK(in_transit_ && state.index == session().executor);
  in_transit_ = false;
  client_.state = &state;
  pool_ = &pool;
  quiet_->Attach();
  client_.node.clients().registry(state.index).Add(*this);
  client_.node.clients().EndMove();
  client_.node.balancer().NoteArrival(state.index);
  limiter_.CountMemory();
  rests_ = true;
  OnArrival();
}

// ---- replicas and links of endpoints ----

bool Connection::WantsFeed() const {
  return (session().replica != nullptr && session().replica->request.has_value()) ||
         (session().peer_link != nullptr && WantsFrames());
}

[[gnu::noinline]] bool Connection::WantsFrames() const {
  const PeerLink* const peer = PeerOf(session());
  return peer != nullptr && peer->kind() == LinkKind::kForward;
}

bool Connection::Feed() {
  if (WantsFrames()) {
    const bool may = keeper_ != nullptr && !session().endpoint.routed && !sender_.HasBacklog();
    session().endpoint.routed = true;  // a step-down leaves it open
    if (may) keeper_->ServeFrames(*client_.stream, session(), reader_.buffered());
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
    if (Departs()) return Outcome::kMoves;
  }
  Finish();
  return Outcome::kOver;
}

}  // namespace norn::net
