#include "net/client/connection.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/base/words.h"
#include "engine/command/status_control.h"
#include "engine/families/connection/authentication.h"
#include "engine/families/connection/client_filter.h"
#include "engine/node/client_memory.h"
#include "engine/session/peer_link.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/runner.h"
#include "engine/shard/subscriptions.h"
#include "engine/shard/transaction.h"
#include "net/client/rate_wait.h"
#include "net/wire/local_streams.h"

namespace norn::net {
namespace {

constexpr size_t kReadBytes = 16 * 1024;
constexpr size_t kFirstReadBytes = 2048;
// Each of thousands of deferred clients keeps what was read.
constexpr size_t kGatedReadBytes = 256;
// G4 of request_gate.h. It is far more than a deferred client may keep of its last read.
constexpr uint64_t kBytesPerSlot = uint64_t{256} * 1024;
// A long word is read straight into place in steps of at most this.
constexpr size_t kReadBytesMax = 1024 * 1024;
// Requests from this length on are few for a read, however long it is, so that other clients do not wait for many.
constexpr size_t kLongRequestBytes = 1024;
// An arg from this length on is read into a block of its own. For a shorter one, a read of its own costs more than the copy.
constexpr Knob kPlacedBytesMin("client-placed-bytes", 32 * 1024);
// A length is only a claim: a block is at most so many times as long as all that its client has sent.
constexpr size_t kPlacedPerSentMax = 4;
// While long args arrive without a gap, replies leave together after so much input.
constexpr Knob kUnansweredBytesMax("client-unanswered-bytes", 1024 * 1024);
// Read behind a command that waits. A client that sends more is held back by its transport.
constexpr size_t kAheadBytesMax = 1024 * 1024;
constexpr Knob kCommandsAtOnce("client-batch-commands", 1024);
constexpr size_t kUnauthenticatedBytesMax = 1024 * 1024;
// Replies that may wait for a client that never logged in, behind what the transport holds.
constexpr size_t kUnauthenticatedUnsentMax = 1024;
constexpr size_t kShownBytes = 64;
// Messages wait for the end of the executor's round, to leave in one write, up to this.
constexpr Knob kPushedBytesMax("push-bytes", 64 * 1024);
// How long a client may take to read the last replies before its connection goes.
constexpr Duration kFarewell = Duration::Seconds(30);

// A shorter connection would not earn what its move costs.
constexpr uint64_t kCommandsBeforeMove = 8;

constexpr std::string_view kUnixPrefix = "unix:";

// An address as clients are shown it: a Unix socket is its path and port 0.
std::string ShownAddress(std::string_view address) {
  if (!address.starts_with(kUnixPrefix)) return std::string(address);
  return std::string(address.substr(kUnixPrefix.size())) + ":0";
}

// Moves an incomplete command to an empty buffer. A short one is copied, so that the work area keeps its memory.
void MoveInput(ByteBuffer& from, ByteBuffer& to) {
  if (from.size() > kReadBytes) return to.Swap(from);
  to.Append(from.view());
  from.Clear();
}

bool HasLongArg(const CommandBatch& batch, const ParsedCommand& command) {
  if (command.request_bytes < kPlacedBytesMin.value()) return false;
  return std::ranges::any_of(
      std::span(batch.words).subspan(command.first_word, command.word_count),
      [](std::string_view arg) { return arg.size() >= kPlacedBytesMin.value(); });
}

}  // namespace

Connection::Connection(Node& node, Replication& replication, ExecutorState& state,
                       WorkAreaPool& pool, std::unique_ptr<env::Stream> stream, ClientId id)
    : node_(node),
      replication_(replication),
      state_(&state),
      pool_(&pool),
      home_(state.index),
      stream_(std::move(stream)),
      quiet_(env::QuietStream::Of(*stream_)),
      output_(state.env.executor(), *stream_) {
  session_.id = id;
  session_.executor = state.index;
  const std::string peer_address = stream_->PeerAddress();
  session_.peer_address = ShownAddress(peer_address);
  session_.file_descriptor = stream_->Number();
  session_.unix_socket = peer_address.starts_with(kUnixPrefix);
  session_.created = session_.last_interaction = state.env.clock().Now();
  BeginAsDefault(session_, *state.users);
  session_.handle = this;
  arrival_.connection = this;
  arrival_.run = [](env::Task* task) { static_cast<Arrival*>(task)->connection->OnArrival(); };
  node_.clients().registry(state.index).Add(*this);
}

Connection::~Connection() {
  if (!in_transit_) Unregister();
}

void Connection::Unregister() {
  if (running_input_bytes_ != 0) SetRunningInput(0);
  turn_.Release(*state_);
  node_.client_memory().Count(-std::exchange(counted_bytes_, 0));
  if (budgeted_bytes_ != 0) {
    CountClientBuffers(*state_, -static_cast<int64_t>(std::exchange(budgeted_bytes_, 0)));
  }
  node_.pubsub().registry(state_->index).Forget(*this);
  node_.clients().registry(state_->index).Remove(*this);
}

Connection::Outcome Connection::Run() {
  NoteChange();
  rests_ = false;
  if (feed_ != nullptr) return RunFeed();
  for (;;) {
    const bool was_deferred = IsDeferred();
    if (suspended_ != nullptr || was_deferred) {
      if (!MayGoOn()) break;
    } else if (closing_ || session_.close_after_reply || !AwaitInput()) {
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

// What listens or tracks is known to others by its executor. A replica is not until it asks for the stream.
bool Connection::MayMove() const {
  const bool is_known = session_.pinned || session_.subscriptions != nullptr || session_.monitors ||
                        state_->HoldsMessageOf(session_);
  const bool ends = closing_ || session_.close_after_reply;
  return keeper_ != nullptr && quiet_ != nullptr && !is_known && !ends && UnsentBytes() == 0 &&
         (session_.commands_processed >= kCommandsBeforeMove || session_.replica != nullptr) &&
         (extension_ == nullptr || extension_->MayMove());
}

bool Connection::Departs() {
  const uint32_t here = state_->index;
  const bool spreads = state_->options().io_threads_always_active;
  const bool is_fixed = spreads || session_.replica != nullptr;
  const uint32_t fixed =
      session_.replica != nullptr ? node_.balancer().FeedExecutor(*state_, session_.id) : home_;
  const bool is_due = is_fixed ? here != fixed : node_.balancer().has_plan(here);
  if (__builtin_expect(!is_due, 1) || !MayMove()) return false;
  const std::optional<uint32_t> to = is_fixed ? fixed : node_.balancer().Judge(here, &judged_by_);
  if (!to || !node_.clients().BeginMove()) return false;
  if (!quiet_->Detach()) {
    node_.clients().EndMove();
    return false;
  }
  ++state_->stats.connections_moved;
  if (extension_ != nullptr) extension_->Leave();
  Unregister();
  held_.reset();
  session_.held_message = 0;
  session_.executor = *to;
  in_transit_ = true;
  return true;
}

void Connection::Arrive(ExecutorState& state, WorkAreaPool& pool) {
  CHECK(in_transit_ && state.index == session_.executor);
  in_transit_ = false;
  state_ = &state;
  pool_ = &pool;
  quiet_->Attach();
  node_.clients().registry(state.index).Add(*this);
  node_.clients().EndMove();
  node_.balancer().NoteArrival(state.index);
  CountMemory();
  rests_ = true;
  OnArrival();
}

void Connection::Refuse(std::string_view error) {
  ByteBuffer line;
  ReplyWriter(line, session_.resp).Error(error);
  SendNow(line);
  session_.close_after_reply = true;
  Finish();
}

// The endpoint decides about the client that a forwarded session stands for.
int64_t Connection::IdleTimeout() const {
  const int64_t timeout_s = state_->options().timeout;
  return timeout_s == 0 || session_.client_class != ClientClass::kNormal ||
                 session_.endpoint.forwarded
             ? 0
             : timeout_s;
}

bool Connection::BeginWait() {
  CHECK(!arrival_.awaited);
  if (ticket_.held()) ReleaseSlotIfBlocked();
  command_waits_ = true;
  waiter_ = state_->env.executor().Self();
  ReadAhead();
  return !closing_;
}

bool Connection::EndWait() {
  command_waits_ = false;
  NoteChange();
  if (arrival_.awaited && quiet_->CancelPost()) arrival_.awaited = false;
  while (arrival_.awaited) state_->env.executor().Yield();
  return !closing_;
}

void Connection::ReadAhead() {
  CHECK(area_ != nullptr || suspended_ != nullptr);
  if (arrival_.awaited) return;
  NoteChange();
  // These bytes have no reservation, and a pause holds up all pipelines at once.
  const BudgetView& view = state_->budget;
  const bool is_full = view.tight && view.free_bytes < 2 * view.budget_bytes;
  const size_t bytes_max = is_full && !session_.blocked ? kReadBytes : kAheadBytesMax;
  while (!closing_ && input_.size() < bytes_max) {
    env::IoResult result = stream_->Read({}, Instant::Past());  // a silent client needs no buffer
    if (result.ok()) {
      result = stream_->Read({input_.Reserve(kReadBytes), kReadBytes}, Instant::Past());
    }
    if (result.code == env::IoCode::kDeadline) {
      arrival_.awaited = command_waits_ && quiet_ != nullptr && quiet_->PostWhenReadable(&arrival_);
      return;
    }
    if (!result.ok()) return Kill(false);
    input_.Commit(result.bytes);
    CountInput(result.bytes);
  }
}

bool Connection::ProcessAhead(WorkArea& area) {
  while (!input_.empty()) {
    if (suspended_ != nullptr && !ResumeSuspended(area)) return false;
    if (placed_ != nullptr) {
      placed_->Append(input_.view(), area.input);
    } else {
      area.input.Append(input_.view());
    }
    input_.Clear();
    if (WantsFeed() || session_.close_after_reply || IsDeferred()) break;
    if (!Process(area, /*more=*/false)) return false;
  }
  return true;
}

void Connection::CountInput(size_t bytes) {
  session_.net_input_bytes += bytes;
  state_->stats.net_input_bytes += bytes;
  ++state_->stats.reads_processed;
  session_.last_interaction = state_->env.clock().Now();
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
  if (pushes_.empty()) pushes_.Release();
  if (!HasPlacedArgs()) placed_.reset();
  if (input_.capacity() < 2 * input_.size()) return;
  ByteBuffer fitting;
  fitting.Append(input_.view());
  input_.Swap(fitting);
}

bool Connection::ServeInput(bool was_deferred) {
  if (keeper_ != nullptr) keeper_->gate().BeginService();
  std::unique_ptr<WorkArea> area = pool_->Take();
  area_ = area.get();
  if (!NORN_PLANTED("inherited-limit")) area->reply_limit = {};  // it was the last client's
  const bool resumes = suspended_ != nullptr;
  if (!resumes) MoveInput(input_, area->input);
  bool alive = !resumes || (ResumeSuspended(*area) && ProcessAhead(*area));
  bool more = !resumes;
  if (was_deferred && !resumes) {
    alive = Process(*area, /*more=*/false) && ProcessAhead(*area);
    more = !session_.close_after_reply;
  }
  uint64_t slot_ends_at = session_.net_input_bytes + kBytesPerSlot;
  while (alive && more && !WantsFeed() && suspended_ == nullptr && !IsDeferred()) {
    if (ticket_.held() && session_.net_input_bytes >= slot_ends_at && MayDefer()) {
      ReleaseSlot();
      slot_ends_at = session_.net_input_bytes + kBytesPerSlot;
    }
    const bool has_read = ReadOnce(*area, &more);
    if (!has_read && !closing_ && !area->replies.empty()) Drain();  // they were deferred
    alive = (has_read ? Process(*area, more) : IsDeferred()) && ProcessAhead(*area);
    if (alive && more && !IsDeferred()) state_->env.executor().Yield();
  }
  if (keeper_ != nullptr) keeper_->gate().EndService();
  ReleaseSlot();
  area_ = nullptr;
  if (input_.capacity() > 0) input_.Release();
  MoveInput(area->input, input_);
  FlushPushes();
  pool_->Give(std::move(area),
              /*keeps_memory=*/state_->budget.free_bytes > state_->budget.budget_bytes / 4);
  CountMemory();
  return alive;
}

// Where most of the arg is in the input already, moving it would save nothing.
bool Connection::ShouldPlaceArg(const ByteBuffer& input) const {
  const std::optional<RespParser::OpenArg> arg = parser_.open_arg();
  if (!arg || arg->bytes < kPlacedBytesMin.value()) return false;
  return session_.authenticated && 2 * (input.size() - arg->at) <= arg->bytes &&
         (arg->bytes <= kPlacedPerSentMax * session_.net_input_bytes ||
          (state_->budget.tight && arg->bytes <= reserved_input_bytes_)) &&
         (placed_ == nullptr || !placed_->full());
}

std::span<char> Connection::RoomToRead(WorkArea& area) {
  if (ShouldPlaceArg(area.input)) {
    if (placed_ == nullptr) placed_ = std::make_unique<PlacedArgs>();
    placed_->Place(parser_, area.input);
    ++state_->stats.args_read_in_place;
  }
  if (FillsPlacedArg()) {
    const std::span<char> room = placed_->Room();
    return room.first(std::min(room.size(), kReadBytesMax));
  }
  if (IsGated() && !ticket_.held()) return {area.input.Reserve(kGatedReadBytes), kGatedReadBytes};
  // While others wait to be read, the start of a request tells whether this one must wait too.
  if (!state_->memory_queues.input.empty() && reserved_input_bytes_ == 0)
    return {area.input.Reserve(kFirstReadBytes), kFirstReadBytes};
  // A long request, or a client that sent one last, gets all the room that the buffer has, and the room grows with the request.
  // Not after a long arg: the next one would arrive in the buffer whole.
  const size_t held = area.input.size();
  const bool is_long = held > kReadBytes || last_request_ == Request::kLong;
  const size_t room = is_long ? area.input.Free().size() : 0;
  const size_t wanted =
      std::clamp(std::max(parser_.BytesWanted(held) + 1, room), kReadBytes, kReadBytesMax);
  return {area.input.Reserve(wanted), wanted};
}

bool Connection::ReadOnce(WorkArea& area, bool* more) {
  const bool has_begun = !area.input.empty() || session_.transaction.open;
  if (has_begun && IsGated() && !Admit(RequestClass::OfStart(area.input.view(), session_, *state_)))
    return false;
  if (has_begun && state_->budget.on() && !ReserveInput(area)) return false;
  const std::span<char> room = RoomToRead(area);
  const env::IoResult result = stream_->Read(room, Instant::Past());
  *more = result.ok() && result.bytes == room.size();
  if (result.code == env::IoCode::kDeadline) return true;
  if (!result.ok()) return false;
  if (FillsPlacedArg()) {
    placed_->Commit(result.bytes, area.input);
  } else {
    area.input.Commit(result.bytes);
  }
  CountInput(result.bytes);
  // A long request, not a moment's work.
  if (area.input.size() > kReadBytes || HasPlacedArgs() || session_.transaction.open) CountMemory();
  return !closing_ && WithinQueryLimit(area);
}

bool Connection::Process(WorkArea& area, bool more) {
  for (;;) {
    const ParseLimits limits{.bulk_bytes_max = state_->options().proto_max_bulk_len,
                             .authenticated = session_.authenticated};
    // A client that must still authenticate gets its limits per command: AUTH may lift them for the next one.
    const size_t commands_max = limits.authenticated ? kCommandsAtOnce.value() : 1;
    area.batch.Clear();
    size_t consumed = 0;
    const auto outcome =
        parser_.Parse(area.input.view(), limits, commands_max, area.batch, &consumed);
    if (IsGated() && !area.batch.commands.empty() &&
        !Admit(RequestClass::OfBatch(area.batch, session_, *state_))) {
      parser_ = {};
      break;
    }
    running_bytes_ = consumed;
    const bool alive = area.batch.commands.empty() || RunBatch(area);
    consumed = std::exchange(running_bytes_, 0);  // without the commands behind a suspended one
    if (!alive) return false;
    area.input.Consume(consumed);
    if (suspended_ != nullptr) break;
    if (outcome == RespParser::Outcome::kError) FailProtocol(area);
    if (outcome != RespParser::Outcome::kFull || session_.close_after_reply) break;
    if (WantsFeed()) break;
  }
  if (more && MayDeferReplies()) return true;
  const bool wrote = session_.wrote;
  if (!Drain()) return false;
  if (wrote && suspended_ == nullptr) node_.write_throttle().Pace(*state_);
  return !closing_;
}

// A read brings one long arg at most, and a write for each short reply would cost a quarter of the command.
bool Connection::MayDeferReplies() const {
  if (closing_ || session_.close_after_reply || WantsFeed()) return false;
  if (suspended_ != nullptr || IsDeferred()) return false;
  const std::optional<RespParser::OpenArg> arg = parser_.open_arg();
  const bool sends_long_args = last_request_ == Request::kWithLongArg || HasPlacedArgs() ||
                               (arg && arg->bytes >= kPlacedBytesMin.value());
  return sends_long_args && session_.net_input_bytes - drained_at_ < kUnansweredBytesMax.value();
}

bool Connection::RunBatch(WorkArea& area) {
  if (reserved_input_bytes_ != 0) SetRunningInput(InputBytes());
  if (reserved_input_bytes_ != 0 && !session_.transaction.open) EndReservation();
  was_authenticated_ |= session_.authenticated;
  if (HasPlacedArgs()) placed_->Complete(area.batch);
  const ParsedCommand& last = area.batch.commands.back();
  last_request_ = last.request_bytes >= kLongRequestBytes ? Request::kLong : Request::kShort;
  if (HasLongArg(area.batch, last)) last_request_ = Request::kWithLongArg;
  area.commands.clear();
  for (const ParsedCommand& parsed : area.batch.commands) {
    area.commands.push_back(
        {&area.batch.words[parsed.first_word], parsed.word_count, parsed.request_bytes});
  }
  // Before the replies: who asks PING has then heard of every change that was there before.
  if (HeldReplies* held = held_replies(); held != nullptr) held->Keep(pushes_.view());
  TakePushes(area.replies);
  LimitReplies(area);
  ReplyWriter reply(area.replies, session_.resp);
  if (__builtin_expect(state_->meter.HasRates(state_->users), 0)) {
    RunAtRate(*state_, *area.service, area.commands, session_, reply, *this);
  } else {
    area.service->Run(area.commands, session_, reply, *this);
  }
  if (running_input_bytes_ != 0) SetRunningInput(0);
  if (HasPlacedArgs()) placed_->Clear();
  if (reserved_input_bytes_ != 0 && !session_.transaction.open) EndReservation();  // after EXEC
  if (area.replies.exceeded()) CloseOverLimit();
  return !closing_;
}

void Connection::OnRedirect(const cluster::Redirect& redirect) {
  PassRedirect(*stream_, session_.commands_processed, redirect);
}

StringBlock* Connection::GiveBlock(std::string_view arg, StringLender& lender) {
  return placed_ == nullptr ? nullptr : placed_->Give(arg, lender);
}

void Connection::OnHttp() {
  node_.clients().NoteHttp(session_.peer_address);
  Kill(false);
}

void Connection::LimitReplies(WorkArea& area) {
  const auto client_class = static_cast<config::ClientClass>(session_.client_class);
  const size_t allowed = std::min<size_t>(OutputLimiter::BytesMax(state_->options(), client_class),
                                          state_->budget.reply_bytes_max);
  area.reply_limit = {.bytes_max = allowed - std::min(allowed, UnsentBytes())};
  if (area.replies.empty()) answered_commands_ = session_.commands_processed;
}

void Connection::FailProtocol(WorkArea& area) {
  ReplyWriter reply(area.replies, session_.resp);
  Runner(*state_).Refuse(nullptr, parser_.error(), reply);
  session_.close_after_reply = true;
  if (!state_->log.Wants(env::LogLevel::kVerbose)) return;
  std::string shown(area.input.view().substr(0, kShownBytes));
  for (char& c : shown) c = c >= ' ' && c <= '~' ? c : '.';
  state_->log.Verbose(
      "Protocol error ({}) from client: {}. Query buffer during protocol error: '{}'",
      parser_.log_reason(), Describe(), ForLog(shown, state_->options()));
}

bool Connection::WithinQueryLimit(const WorkArea& area) {
  const size_t placed = placed_ == nullptr ? 0 : placed_->arrived_bytes();
  const size_t held = area.input.size() + placed + session_.transaction.queued_bytes;
  const auto limit = static_cast<size_t>(state_->options().client_query_buffer_limit);
  if (held <= limit && (session_.authenticated || held <= kUnauthenticatedBytesMax)) return true;
  ++state_->stats.query_buffer_limit_disconnections;
  if (!state_->log.Wants(env::LogLevel::kWarning)) return false;
  LogUserData(
      state_->node, env::LogLevel::kWarning,
      fmt::format(
          "Closing client that reached max query buffer length: {} (qbuf initial bytes: {})",
          Describe(),
          ForLog(QuoteWord(area.input.view().substr(0, kShownBytes)), state_->options())));
  return false;
}

void Connection::SetDurability(Durability durability) {
  durability_ = durability;
  session_.skips_commits = durability == Durability::kAsync;
}

HeldReplies* Connection::held_replies() {
  if (state_->options().target_sync_replicas == 0 && held_ == nullptr) return nullptr;
  const bool waits = durability_ == Durability::kSync ||
                     (durability_ == Durability::kDefault && state_->waits_for_commits());
  // Replies behind one that is held are noted too: they leave together.
  if (!waits && (held_ == nullptr || !held_->replies.waits())) return nullptr;
  if (held_ == nullptr) held_ = std::make_unique<Held>();
  if (!held_->replies.waits()) held_->generation = replication_.sync().gate().generation();
  return &held_->replies;
}

void Connection::AwaitCommit() {
  HeldReplies& held = held_->replies;
  CommitGate& gate = replication_.sync().gate();
  if (held.waits()) {
    const CommitGate::Request request{.slots = held.slots(),
                                      .whole_keyspace = held.whole_keyspace(),
                                      .generation = held_->generation,
                                      .client = &session_};
    if (gate.Await(request) != CommitGate::Outcome::kCommitted) {
      held.Refuse(area_->replies);
      // The endpoint of a single shard fails as one server does.
      if (session_.endpoint.client != nullptr && state_->single_server) Kill(/*after_reply=*/false);
    }
  }
  held.Clear();
  held_->generation = gate.generation();
}

bool Connection::Drain() {
  drained_at_ = session_.net_input_bytes;
  if (session_.wrote) {
    session_.wrote = false;
    session_.wrote_before = true;
    node_.AwaitAnswerableInBatch();
    PaceWrites(*state_);
  }
  if (held_ != nullptr) AwaitCommit();
  TakePushes(area_->replies);
  if (area_->replies.exceeded()) {
    CloseOverLimit();
    return false;
  }
  const bool sent = SendNow(area_->replies);
  if (state_->budget.tight && area_->replies.capacity() > 4 * kReadBytes) {
    RefreshBudget(*state_);
    // It may park next, beside many others.
    if (state_->budget.free_bytes < state_->budget.budget_bytes / 2) area_->replies.Release();
  }
  if (output_.pending_bytes() > 0) ThrottleReplies();
  LimitReplies(*area_);
  return sent && !closing_;
}

bool Connection::SendNow(ByteBuffer& bytes) {
  const uint64_t sent_before = output_.sent_bytes();
  const uint64_t writes_before = output_.writes();
  const bool sent = output_.Send(bytes);
  session_.net_output_bytes += output_.sent_bytes() - sent_before;
  state_->stats.net_output_bytes += output_.sent_bytes() - sent_before;
  state_->stats.writes_processed += output_.writes() - writes_before;
  if (!sent) closing_ = true;
  if (output_.pending_bytes() > 0) Tick();
  return !closing_;
}

std::vector<std::string> Connection::Converse() {
  constexpr ParseLimits kLimits{.bulk_bytes_max = 1024 * 1024, .authenticated = true};
  // The script that is being debugged may write after these replies have left.
  const bool wrote = session_.wrote;
  if (!Drain()) return {};
  session_.wrote = wrote;
  RespParser parser;
  ByteBuffer input;
  CommandBatch batch;
  for (;;) {
    const env::IoResult result =
        stream_->Read({input.Reserve(kReadBytes), kReadBytes}, Instant::Never());
    if (!result.ok()) return {};
    input.Commit(result.bytes);
    size_t consumed = 0;
    const auto outcome = parser.Parse(input.view(), kLimits, 1, batch, &consumed);
    if (!batch.commands.empty()) return {batch.words.begin(), batch.words.end()};
    if (outcome == RespParser::Outcome::kError) return {};
    input.Consume(consumed);
  }
}

bool Connection::Push(std::string_view bytes) {
  if (closing_ || session_.close_after_reply) return false;  // nobody will read it
  if (state_->budget.on() && !PushFitsBudget(bytes.size())) return false;
  const bool first = pushes_.empty();
  pushes_.Append(bytes);
  NoteChange();
  if (pushes_.size() >= kPushedBytesMax.value()) FlushPushes();
  return first;
}

void Connection::FlushPushes() {
  if (closing_ || pushes_.empty()) return;
  if (area_ == nullptr) {
    SendNow(pushes_);
    pushes_.Release(rests_ || state_->budget.tight ? 0 : kPushedBytesMax.value());
  } else {
    Tick();  // its commands may wait for long, and messages come all the same
  }
  // Over the limit by itself, it cannot stay whatever the other threads count. Senders would go on filling it until they have.
  const bool is_over_limit =
      counted_bytes_ > 0 &&
      std::cmp_greater_equal(counted_bytes_, ClientMemoryLimit(state_->options()));
  if (!is_over_limit || closing_ || session_.no_evict) return;
  state_->log.Notice("Evicting client: {}", Describe());
  ++state_->stats.evicted_clients;
  Kill(/*after_reply=*/false);
}

void Connection::TakePushes(ByteBuffer& replies) {
  if (pushes_.empty()) return;
  replies.Append(pushes_.view());
  pushes_.Clear();
}

// Costs a look at the option where there is no limit.
void Connection::CountMemory() {
  if (!CountInBudget()) CloseForBudget();
  if (state_->options().maxmemory_clients == 0 && counted_bytes_ == 0) return;
  RefreshSizes();
  const bool counts =
      state_->options().maxmemory_clients != 0 && session_.client_class != ClientClass::kReplica;
  const int64_t bytes = counts ? static_cast<int64_t>(session_.memory_bytes) : 0;
  node_.client_memory().Count(bytes - std::exchange(counted_bytes_, bytes));
}

void Connection::Tick() {
  CountMemory();
  if (!std::exchange(keeps_alive_, true)) {
    stream_->SetKeepAlive(env::KeepAlive{static_cast<int>(state_->options().tcp_keepalive)});
  }
  if (extension_ != nullptr) {
    extension_->Tick();
    NoteChange();
  }
  // For streams that cannot tell when they are readable.
  if (command_waits_) {
    ReadAhead();
    if (closing_) return;
  }
  if (IsOverLimit()) return CloseOverLimit();
  if (unattended_) OnArrival();
  if (rests_ && suspended_ == nullptr && !IsDeferred()) CloseIfIdle();
  MayRest();
}

bool Connection::IsOverLimit() {
  was_authenticated_ |= session_.authenticated;
  const size_t unsent = UnsentBytes() + (extension_ == nullptr ? 0 : extension_->held_bytes());
  // Whoever reaches the port could fill the memory with errors that nobody reads.
  if (!was_authenticated_ && unsent > kUnauthenticatedUnsentMax) return true;
  const auto client_class = static_cast<config::ClientClass>(session_.client_class);
  return limiter_.Check(unsent, state_->options(), client_class, state_->env.clock().Now()) ==
         OutputLimiter::Verdict::kOverLimit;
}

void Connection::CloseOverLimit() {
  if (closing_) return;
  const auto client_class = static_cast<config::ClientClass>(session_.client_class);
  if (area_ != nullptr && area_->replies.exceeded() &&
      state_->budget.reply_bytes_max < OutputLimiter::BytesMax(state_->options(), client_class)) {
    return CloseForBudget();
  }
  ++state_->stats.output_buffer_limit_disconnections;
  state_->log.Warning(
      "Client {} scheduled to be closed ASAP for overcoming of output buffer limits.", Describe());
  Kill(false);
}

void Connection::Kill(bool after_reply) {
  session_.close_after_reply = true;
  if (after_reply) return;
  closing_ = true;
  if (session_.blocked_call != nullptr) session_.blocked_call->Unblock(BlockedCall::End::kClosed);
  if (command_waits_) state_->env.executor().Wake(waiter_);
  if (unwatched_) WakeSuspended();
  if (extension_ != nullptr) extension_->OnKill();
  stream_->Close();
}

bool Connection::WantsFeed() const {
  return (session_.replica != nullptr && session_.replica->request.has_value()) ||
         (session_.peer_link != nullptr && WantsFrames());
}

[[gnu::noinline]] bool Connection::WantsFrames() const {
  const PeerLink* const peer = PeerOf(session_);
  return peer != nullptr && peer->kind() == LinkKind::kForward;
}

bool Connection::Feed() {
  if (WantsFrames()) {
    const bool may =
        keeper_ != nullptr && !session_.endpoint.routed && output_.pending_bytes() == 0;
    session_.endpoint.routed = true;  // a step-down leaves it open
    if (may) keeper_->ServeFrames(*stream_, session_, input_.view());
    return false;
  }
  if (output_.pending_bytes() > 0) {
    session_.replica->request.reset();
    ByteBuffer refusal;
    refusal.Append("-ERR SYNC and PSYNC are invalid with pending output\r\n");
    return output_.Send(refusal);
  }
  feed_ = std::make_unique<ReplicaFeed>(replication_, node_.balancer(), *stream_, session_);
  const ReplicaFeed::Start start = feed_->Begin(*state_, input_.view());
  if (start != ReplicaFeed::Start::kAdmitted) feed_.reset();
  return start != ReplicaFeed::Start::kLost;
}

Connection::Outcome Connection::RunFeed() {
  while (feed_->Run(*state_) == ReplicaFeed::Outcome::kMoves) {
    if (Departs()) return Outcome::kMoves;
  }
  Finish();
  return Outcome::kOver;
}

void Connection::Finish() {
  if (!closing_ && session_.close_after_reply) {
    output_.Flush(state_->env.clock().Now() + kFarewell);
    stream_->ShutdownWrite();
  }
  closing_ = true;
  stream_->Close();
  if (extension_ != nullptr) extension_->Leave();
  output_.AwaitEnd();
  AbandonTransaction(session_, *state_);
  AbandonSubscriptions(session_, *state_);
}

void Connection::RefreshSizes() {
  // Most connections end before anybody asks for it.
  if (session_.local_address.empty()) {
    session_.local_address = ShownAddress(stream_->LocalAddress());
  }
  const ByteBuffer& input = area_ != nullptr ? area_->input : input_;
  session_.query_buffer_bytes = input.size() - (area_ != nullptr ? running_bytes_ : 0);
  // The room that other clients' requests have left in the work area is not this one's.
  const size_t input_bytes = area_ == nullptr
                                 ? input.capacity()
                                 : std::min(input.capacity(), 2 * input.size() + kReadBytes);
  session_.query_buffer_free_bytes = input_bytes - input.size();
  const size_t ahead_bytes = area_ != nullptr ? input_.size() : 0;
  session_.query_buffer_bytes += ahead_bytes;
  const size_t placed_bytes = placed_ == nullptr ? 0 : placed_->capacity_bytes();
  if (placed_bytes > 0 && running_bytes_ == 0) {
    session_.query_buffer_bytes += placed_->arrived_bytes();
    session_.query_buffer_free_bytes += placed_bytes - placed_->arrived_bytes();
  }
  session_.output_pending_bytes = UnsentBytes();
  session_.output_buffer_bytes = output_.capacity_bytes() + pushes_.capacity();
  session_.output_buffer_peak_bytes = output_.peak_bytes();
  session_.memory_bytes = sizeof(Connection) + input_bytes + placed_bytes + ahead_bytes +
                          session_.output_buffer_bytes + session_.transaction.queued_bytes +
                          NameBytes() + (extension_ == nullptr ? 0 : extension_->memory_bytes());
}

// What it watches and listens to.
size_t Connection::NameBytes() {
  size_t bytes = session_.watched_bytes;
  if (session_.subscriptions != nullptr) bytes += session_.subscriptions->bytes;
  if (session_.tracking == nullptr) return bytes;
  for (const std::string& prefix : session_.tracking->prefixes) {
    bytes += sizeof(std::string) + prefix.size();
  }
  return bytes;
}

bool Connection::IsSettled() const {
  const bool waits = waits_ || rests_ || (command_waits_ && extension_ == nullptr);
  return waits && UnsentBytes() == 0 && (extension_ == nullptr || extension_->held_bytes() == 0);
}

bool Connection::NeedsPolling() { return session_.blocked_call != nullptr && !arrival_.awaited; }

std::string Connection::Describe() {
  RefreshSizes();
  return ClientLogLine(node_.clients().Describe(*this), state_->options());
}

}  // namespace norn::net
