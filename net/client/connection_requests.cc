// The path of every request through a connection: read, parse, pass the gate, run, and reply.
// Pushed messages are here too, because they leave with the replies.

#include <span>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/run/runner.h"
#include "engine/exec/wait/wait.h"
#include "net/client/connection.h"
#include "net/client/rate_wait.h"
#include "net/wire/local_streams.h"

namespace norn::net {
namespace {

// A client gives its slot back to the gate after this much input (G4 of request_gate.h). The value
// is far above the input that a deferred client keeps from its last read.
constexpr uint64_t kBytesPerSlot = uint64_t{256} * 1024;
// While long arguments arrive without a gap, replies are sent together after this much input.
constexpr Knob kUnansweredBytesMax("client-unanswered-bytes", 1024 * 1024);
// Pushed messages up to this size wait for the end of the thread's round, and leave in one write.
constexpr Knob kPushedBytesMax("push-bytes", 64 * 1024);

}  // namespace

// ---- requests ----

WorkArea& Connection::TakeArea() {
  owner_->gate().BeginService();
  client_.area = pool_->Take();
  WorkArea& area = *client_.area;
  area.reply_limit = {};  // the limit belonged to the area's previous client
  area.traffic_before = session().net_input_bytes + session().net_output_bytes;
  return area;
}

bool Connection::ServeInput(bool was_deferred) {
  WorkArea& area = TakeArea();
  if (suspended_ != nullptr) {
    area.read_was_full = false;
    return ServeRest(area, ResumeSuspended(area) && ProcessAhead(area));
  }
  reader_.MoveToArea(area);
  const bool alive = !was_deferred || (Process(area, /*more=*/false) && ProcessAhead(area));
  area.read_was_full = !was_deferred || !session().close_after_reply;
  return ServeRest(area, alive);
}

bool Connection::ServeRest(WorkArea& area, bool alive) {
  uint64_t slot_ends_at = session().net_input_bytes + kBytesPerSlot;
  while (alive && area.read_was_full && !WantsHandover() && !IsSuspendedOrDeferred()) {
    if (ticket_.held() && session().net_input_bytes >= slot_ends_at && MayDefer()) {
      ReleaseSlot();
      slot_ends_at = session().net_input_bytes + kBytesPerSlot;
    }
    const bool has_read = ReadOnce(area, client_.Now());
    if (!has_read && !client_.closing && !area.replies.empty()) Drain();  // delayed replies
    alive = (has_read ? Process(area, area.read_was_full) : IsDeferred()) && ProcessAhead(area);
    if (alive && area.read_was_full && !IsDeferred()) state().env.executor().Yield();
  }
  owner_->gate().EndService();
  ReleaseSlot();
  const uint64_t bytes =
      session().net_input_bytes + session().net_output_bytes - area.traffic_before;
  suits_batches_ = bytes <= kBatchedBytesMax && session().replica == nullptr &&
                   area.service->SuitsBatches(session());
  std::unique_ptr<WorkArea> used = std::move(client_.area);
  reader_.TakeFromArea(*used);
  if (!sender_.pushes().empty()) FlushPushes();
  pool_->Give(std::move(used), KeepsWorkAreas(state()));
  limiter_.CountMemory();
  client_.node.clients().registry(state().index).NoteRelease(*this);
  return alive;
}

void Connection::ReadRequest(Instant now) {
  lifecycle_.TakeFiber();
  NoteChange();
  WorkArea& area = TakeArea();
  if (ReadOnce(area, now)) return reader_.Parse(area);
  CHECK(!IsDeferred());  // only a request that has begun passes the gate before it is read
  client_.closing = true;
}

void Connection::RunRequest() {
  if (!client_.closing) RunParsed(*client_.area);  // which fails only by closing the client
}

// A listener stays out, because the commands before its own may push messages that must precede its
// reply.
std::optional<Connection::WaveRequest> Connection::EnterWave() {
  if (!runs_commands() || client_.closing || session().close_after_reply) return std::nullopt;
  WorkArea& area = *client_.area;
  if (area.batch.commands.size() != 1 || area.batch_bytes != area.input.size()) return std::nullopt;
  if (session().IsListener() || !sender_.pushes().empty() || IsGated()) return std::nullopt;
  if (!area.service->EnterSharedWave(session())) return std::nullopt;
  BeginCommands(area);
  const ParsedCommand& parsed = area.batch.commands[0];
  return WaveRequest{.command = {area.batch.words.data(), parsed.word_count, parsed.request_bytes},
                     .replies = area.replies,
                     .sink = *this};
}

void Connection::LeaveWave(bool has_run) {
  WorkArea& area = *client_.area;
  area.service->LeaveSharedWave(session(), has_run);
  if (!has_run) return;
  area.input.Clear();
  EndCommands(area);
}

bool Connection::ServeAfterBatch() {
  WorkArea& area = *client_.area;
  const bool alive = !client_.closing && SendReplies(area.read_was_full) &&
                     (reader_.buffered().empty() || ProcessAhead(area));
  if (alive && area.read_was_full && !IsDeferred()) state().env.executor().Yield();
  return ServeRest(area, alive);
}

bool Connection::ReadOnce(WorkArea& area, Instant now) {
  const bool has_begun = !area.input.empty() || session().transaction.open;
  if (has_begun && IsGated() &&
      !Admit(RequestClass::OfStart(area.input.view(), session(), state())))
    return false;
  if (has_begun && state().budget.on() && !ReserveInput(area)) return false;
  const uint64_t reserved_bytes = limiter_.reserved_input_bytes();
  const bool fills_arg = has_begun && reader_.PlaceLongArg(area, reserved_bytes);
  const bool may_be_deferred = !fills_arg && IsGated() && !ticket_.held();
  const std::span<char> room = reader_.RoomToRead(area, reserved_bytes, may_be_deferred);
  const env::IoResult result = client_.stream->Read(room, Instant::Past());
  area.read_was_full = result.ok() && result.bytes == room.size();
  if (result.code == env::IoCode::kDeadline) return true;
  if (!result.ok()) return false;
  reader_.Commit(area, result.bytes, now);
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
  reader_.Parse(area);
  return RunParsed(area) && SendReplies(more);
}

bool Connection::RunParsed(WorkArea& area) {
  for (;; reader_.Parse(area)) {
    if (IsGated() && !area.batch.commands.empty() &&
        !Admit(RequestClass::OfBatch(area.batch, session(), state()))) {
      reader_.Rewind();
      break;
    }
    reader_.BeginBatch(area.batch_bytes);
    const bool alive = area.batch.commands.empty() || RunBatch(area);
    const size_t consumed = reader_.EndBatch();  // excludes the commands behind a suspended command
    if (!alive) return false;
    area.input.Consume(consumed);
    if (suspended_ != nullptr) break;
    if (area.parse_outcome == RespParser::Outcome::kError) reader_.FailProtocol(area);
    if (area.parse_outcome != RespParser::Outcome::kFull || session().close_after_reply) break;
    if (WantsHandover()) break;
  }
  return true;
}

bool Connection::SendReplies(bool more) {
  if (more && MayDelayReplies()) return true;
  const bool wrote = session().wrote;
  if (!Drain()) return false;
  if (wrote && suspended_ == nullptr) client_.node.write_throttle().Pace(state(), session());
  return !client_.closing;
}

bool Connection::ProcessAhead(WorkArea& area) {
  while (!reader_.buffered().empty()) {
    if (suspended_ != nullptr && !ResumeSuspended(area)) return false;
    reader_.AppendToArea(area);
    if (WantsHandover() || session().close_after_reply || IsDeferred()) break;
    if (!Process(area, /*more=*/false)) return false;
  }
  return true;
}

void Connection::BeginCommands(WorkArea& area) {
  is_answerable_ = false;
  limiter_.EndRequest();
  sender_.NoteLogin();
  sender_.LimitReplies(area);
}

bool Connection::EndCommands(WorkArea& area) {
  reader_.ReleasePlacedArgs();
  limiter_.EndRequest();  // ends the reservation of a transaction after EXEC
  if (area.replies.exceeded()) limiter_.CloseOverLimit();
  return !client_.closing;
}

bool Connection::RunBatch(WorkArea& area) {
  reader_.ListCommands(area);
  // Pushed messages precede the replies. A client that gets the reply to PING has therefore
  // received every invalidation that was pending when it asked.
  if (HeldReplies* held = held_replies(); held != nullptr) held->Keep(sender_.pushes().view());
  sender_.TakePushes(area.replies);
  BeginCommands(area);
  ReplyWriter reply(area.replies, session().resp);
  if (__builtin_expect(state().meter.HasRates(state().users), 0)) {
    RunAtRate(state(), *area.service, area.commands, session(), reply, *this);
  } else {
    area.service->Run(area.commands, session(), reply, *this);
  }
  return EndCommands(area);
}

bool Connection::HasInputBehind(std::span<const RawCommand> ran) {
  const WorkArea& area = *client_.area;
  if (!ran.empty() && &ran.back() != &area.commands.back()) return true;
  const size_t ran_bytes = ran.empty() ? 0 : area.batch_bytes;
  return area.input.size() > ran_bytes || !reader_.buffered().empty() || !IsSilent();
}

bool Connection::ResumeSuspended(WorkArea& area) {
  std::unique_ptr<SuspendedCommand> command = std::move(suspended_);
  EndWaitWithoutFiber(session());
  if (client_.closing) command->Unblock(BlockedCall::End::kClosed);
  sender_.LimitReplies(area);
  ReplyWriter reply(area.replies, session().resp);
  area.service->Resume(*command, session(), reply, *this);
  command.reset();  // the client does not count as blocked while its reply waits for a commit
  return !client_.closing && Drain();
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

// ---- the gate ----

// A long request that has reserved memory must go on to use it, and another node must not wait
// behind clients.
bool Connection::MayDefer() const {
  return quiet_ != nullptr && limiter_.reserved_input_bytes() == 0 && !reader_.HasPlacedArgs() &&
         session().peer_link == nullptr && session().replica == nullptr;
}

bool Connection::Admit(const RequestClass& request) {
  if (owner_->gate().Admit(ticket_, request)) return true;
  deferred_at_ = client_.Now();
  return false;
}

// ---- replies and messages ----

// A read brings at most one long argument, and a write for each short reply would cost a quarter of
// the command's time.
bool Connection::MayDelayReplies() const {
  if (client_.closing || session().close_after_reply || WantsHandover()) return false;
  if (IsSuspendedOrDeferred()) return false;
  return reader_.ReceivesLongArgs() &&
         session().net_input_bytes - drained_at_ < kUnansweredBytesMax.value();
}

void Connection::SetDurability(Durability durability) {
  commit_.set_durability(durability);
  session().skips_commits = durability == Durability::kAsync;
}

bool Connection::Drain() {
  drained_at_ = session().net_input_bytes;
  const bool wrote = session().wrote;
  if (wrote) {
    session().wrote = false;
    session().wrote_before = true;
    if (!std::exchange(is_answerable_, false)) client_.node.AwaitAnswerableInBatch(session());
    PaceWrites(state(), session());
  }
  const bool committed = commit_.Await(session(), client_.area->replies);
  // The endpoint of a single shard closes the connection, as a standalone server that fails does.
  if (!committed && session().endpoint.client != nullptr && state().single_server) Kill(false);
  if (!committed && wrote && client_.extension != nullptr) client_.extension->OnUncommittedWrite();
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
  if (client_.closing || session().close_after_reply) return false;
  if (state().budget.on() && !limiter_.PushFitsBudget(bytes.size())) return false;
  const bool first = sender_.pushes().empty();
  sender_.pushes().Append(bytes);
  NoteChange();
  if (sender_.pushes().size() >= kPushedBytesMax.value()) FlushPushes();
  return first;
}

bool Connection::PushShared(const std::shared_ptr<const ByteBuffer>& bytes) {
  // Short messages are copied, so that they leave in one write, as long as the socket accepts them.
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
    const bool frees_all = lifecycle_.Is(Phase::kNoFiber) || state().budget.tight;
    sender_.pushes().Release(frees_all ? 0 : kPushedBytesMax.value());
  } else {
    Tick();  // applies the output limits, because messages pile up while a command waits
  }
  limiter_.EvictIfOverLimit();
  MoveIdleListener();
}

}  // namespace norn::net
