#include "net/client/request_reader.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <optional>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/words.h"
#include "engine/command/status_control.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/run/runner.h"
#include "engine/families/connection/client_filter.h"

namespace norn::net {
namespace {

constexpr size_t kReadBytes = size_t{16} * 1024;
constexpr size_t kFirstReadBytes = 2048;
// The size of a read before the gate has admitted the request. It is small because thousands of
// deferred clients may each keep these bytes.
constexpr size_t kGatedReadBytes = 256;
// The maximum size of one read, also for a long argument that is read into its block.
constexpr size_t kReadBytesMax = size_t{1024} * 1024;
// A client whose requests have at least this length gets long reads. Such a read still brings few
// commands, so other clients do not wait long.
constexpr size_t kLongRequestBytes = 1024;
// An argument of at least this length is read into a block of its own. For a shorter argument, the
// separate read would cost more than a copy.
constexpr Knob kPlacedBytesMin("client-placed-bytes", 32 * 1024);
// A client can announce any length, so a block may be at most this many times as long as all bytes
// that the client has sent.
constexpr size_t kPlacedPerSentMax = 4;
// The maximum input that is read behind a waiting command. The transport's flow control holds back
// a client that sends more.
constexpr size_t kAheadBytesMax = size_t{1024} * 1024;
constexpr Knob kCommandsAtOnce("client-batch-commands", 1024);
constexpr size_t kUnauthenticatedBytesMax = size_t{1024} * 1024;
constexpr size_t kShownBytes = 64;
// The time for which the input of a refused client is discarded. Closing a socket with unread bytes
// would reset the connection before the client has read the error.
constexpr Duration kDiscardMax = Duration::Seconds(5);

bool HasLongArg(const CommandBatch& batch, const ParsedCommand& command) {
  if (command.request_bytes < kPlacedBytesMin.value()) return false;
  return std::ranges::any_of(
      std::span(batch.words).subspan(command.first_word, command.word_count),
      [](std::string_view arg) { return arg.size() >= kPlacedBytesMin.value(); });
}

size_t RequestBytes(std::span<const RawCommand> commands) {
  size_t bytes = 0;
  for (const RawCommand& command : commands) bytes += command.request_bytes;
  return bytes;
}

// Returns the commands up to and including the command with these arguments, or an empty span if
// there is no such command.
std::span<const RawCommand> CommandsThrough(std::span<const RawCommand> commands,
                                            const std::string_view* args) {
  const auto found = std::ranges::find(commands, args, &RawCommand::words);
  if (found == commands.end()) return {};
  return {commands.begin(), found + 1};
}

}  // namespace

void ShrinkToFit(ByteBuffer& buffer) {
  ByteBuffer fitting;
  fitting.Append(buffer.view());
  buffer.Swap(fitting);
}

// ---- the reader's own buffer ----

void RequestReader::MoveInput(ByteBuffer& from, ByteBuffer& to) {
  if (from.size() > kReadBytes) return to.Swap(from);
  to.Append(from.view());
  from.Clear();
}

void RequestReader::AppendToArea(WorkArea& area) {
  if (placed_ != nullptr) {
    placed_->Append(input_.view(), area.input);
  } else {
    area.input.Append(input_.view());
  }
  input_.Clear();
}

void RequestReader::ShrinkBuffers() {
  if (!HasPlacedArgs()) placed_.reset();
  if (input_.capacity() > 0 && input_.capacity() >= 2 * input_.size()) ShrinkToFit(input_);
}

env::IoCode RequestReader::ReadAhead() {
  // These bytes have no reservation in the memory budget, and a pause stops all pipelines at once.
  // So little is read while memory is short.
  const BudgetView& view = state().budget;
  const bool is_full = view.tight && view.free_bytes < 2 * view.budget_bytes;
  const size_t bytes_max = is_full && !session().blocked ? kReadBytes : kAheadBytesMax;
  while (!client_.closing && input_.size() < bytes_max) {
    env::IoResult result =
        client_.stream->Read({}, Instant::Past());  // a silent client needs no buffer
    if (result.ok()) {
      result = client_.stream->Read({input_.Reserve(kReadBytes), kReadBytes}, Instant::Past());
    }
    if (!result.ok()) return result.code;
    input_.Commit(result.bytes);
    CountInput(result.bytes, client_.Now());
  }
  return env::IoCode::kOk;
}

env::IoResult RequestReader::ReadWhileDeferred() {
  CHECK(input_.size() < kDeferredBytesMax);
  std::array<char, kDeferredBytesMax> bytes{};
  const env::IoResult result =
      client_.stream->Read({bytes.data(), bytes.size() - input_.size()}, Instant::Past());
  if (!result.ok()) return result;
  input_.Append(std::string_view(bytes.data(), result.bytes));
  CountInput(result.bytes, client_.Now());
  return result;
}

void RequestReader::CountInput(size_t bytes, Instant now) {
  session().net_input_bytes += bytes;
  state().stats.net_input_bytes += bytes;
  ++state().stats.reads_processed;
  session().last_interaction = now;
}

// ---- a read into the area ----

// An argument gets no block if most of it is in the input already, because moving it would save no
// copy.
bool RequestReader::ShouldPlaceArg(const ByteBuffer& input, uint64_t reserved_bytes) const {
  const std::optional<RespParser::OpenArg> arg = parser_.open_arg();
  if (!arg || arg->bytes < kPlacedBytesMin.value()) return false;
  return session().authenticated && 2 * (input.size() - arg->at) <= arg->bytes &&
         (arg->bytes <= kPlacedPerSentMax * session().net_input_bytes ||
          (state().budget.tight && arg->bytes <= reserved_bytes)) &&
         (placed_ == nullptr || !placed_->full());
}

bool RequestReader::PlaceLongArg(WorkArea& area, uint64_t reserved_bytes) {
  if (ShouldPlaceArg(area.input, reserved_bytes)) {
    if (placed_ == nullptr) placed_ = std::make_unique<PlacedArgs>();
    placed_->Place(parser_, area.input);
    ++state().stats.args_read_in_place;
  }
  return FillsPlacedArg();
}

std::span<char> RequestReader::RoomToRead(WorkArea& area, uint64_t reserved_bytes,
                                          bool may_be_deferred) {
  if (FillsPlacedArg()) {
    const std::span<char> room = placed_->Room();
    return room.first(std::min(room.size(), kReadBytesMax));
  }
  if (may_be_deferred) return {area.input.Reserve(kGatedReadBytes), kGatedReadBytes};
  // Other clients wait for memory for their input. Read only enough to learn whether this request
  // must wait too.
  if (!state().memory_queues.input.empty() && reserved_bytes == 0)
    return {area.input.Reserve(kFirstReadBytes), kFirstReadBytes};
  // A read uses all free room of the buffer if the request is long or the previous request was, so
  // the reads grow with the request. The exception is a previous request with a long argument: the
  // next such argument would arrive whole in the buffer, instead of in a block.
  const size_t held = area.input.size();
  const bool is_long = held > kReadBytes || last_request_ == Request::kLong;
  const size_t room = is_long ? area.input.Free().size() : 0;
  const size_t wanted =
      std::clamp(std::max(parser_.BytesWanted(held) + 1, room), kReadBytes, kReadBytesMax);
  return {area.input.Reserve(wanted), wanted};
}

void RequestReader::Commit(WorkArea& area, size_t bytes, Instant now) {
  if (FillsPlacedArg()) {
    placed_->Commit(bytes, area.input);
  } else {
    area.input.Commit(bytes);
  }
  CountInput(bytes, now);
}

bool RequestReader::WithinQueryLimit(const WorkArea& area) {
  const size_t placed = placed_ == nullptr ? 0 : placed_->arrived_bytes();
  const size_t held = area.input.size() + placed + session().transaction.queued_bytes;
  const auto limit = static_cast<size_t>(state().options().client_query_buffer_limit);
  if (held <= limit && (session().authenticated || held <= kUnauthenticatedBytesMax)) return true;
  ++state().stats.query_buffer_limit_disconnections;
  if (!state().log.Wants(env::LogLevel::kWarning)) return false;
  LogUserData(
      state().node, env::LogLevel::kWarning,
      fmt::format(
          "Closing client that reached max query buffer length: {} (qbuf initial bytes: {})",
          client_.Describe(),
          ForLog(QuoteWord(area.input.view().substr(0, kShownBytes)), state().options())));
  return false;
}

// ---- batches ----

void RequestReader::Parse(WorkArea& area) {
  const ParseLimits limits{.bulk_bytes_max = state().options().proto_max_bulk_len,
                           .authenticated = session().authenticated};
  // An unauthenticated client's commands are parsed one at a time, because AUTH may lift the limits
  // for the next command.
  const size_t commands_max = limits.authenticated ? kCommandsAtOnce.value() : 1;
  area.batch.Clear();
  area.parse_outcome =
      parser_.Parse(area.input.view(), limits, commands_max, area.batch, &area.batch_bytes);
}

void RequestReader::ListCommands(WorkArea& area) {
  if (HasPlacedArgs()) placed_->Complete(area.batch);
  const ParsedCommand& last = area.batch.commands.back();
  last_request_ = last.request_bytes >= kLongRequestBytes ? Request::kLong : Request::kShort;
  if (HasLongArg(area.batch, last)) last_request_ = Request::kWithLongArg;
  area.commands.clear();
  for (const ParsedCommand& parsed : area.batch.commands) {
    area.commands.push_back(
        {&area.batch.words[parsed.first_word], parsed.word_count, parsed.request_bytes});
  }
}

bool RequestReader::MayCutBatchAfter(const std::string_view* args) const {
  const std::span<const RawCommand> begun = CommandsThrough(client_.area->commands, args);
  if (begun.empty() || !input_.empty() || HasPlacedArgs()) return false;
  if (RequestBytes(client_.area->commands) != running_bytes_)
    return false;  // the input has empty lines between the commands
  // These limits bound two costs. The suspended command's copy of its arguments counts against no
  // limit, and each command behind it may block and have the rest parsed again.
  constexpr size_t kSuspendedBytesMax = 4096;
  constexpr size_t kBytesBehindMax = size_t{64} * 1024;
  return begun.back().request_bytes <= kSuspendedBytesMax &&
         client_.area->input.size() - RequestBytes(begun) <= kBytesBehindMax;
}

void RequestReader::CutBatchAfter(const std::string_view* args) {
  running_bytes_ = RequestBytes(CommandsThrough(client_.area->commands, args));
  Rewind();
}

StringBlock* RequestReader::GiveBlock(std::string_view arg, StringLender& lender) {
  return placed_ == nullptr ? nullptr : placed_->Give(arg, lender);
}

void RequestReader::FailProtocol(WorkArea& area) {
  ReplyWriter reply(area.replies, session().resp);
  Runner(state()).Refuse(nullptr, parser_.error(), reply);
  session().close_after_reply = true;
  if (!state().log.Wants(env::LogLevel::kVerbose)) return;
  std::string shown(area.input.view().substr(0, kShownBytes));
  for (char& c : shown) c = c >= ' ' && c <= '~' ? c : '.';
  state().log.Verbose(
      "Protocol error ({}) from client: {}. Query buffer during protocol error: '{}'",
      parser_.log_reason(), client_.Describe(), ForLog(shown, state().options()));
}

void RequestReader::DropRequest(WorkArea& area) {
  placed_.reset();
  area.input.Release();
}

void RequestReader::DiscardRest(WorkArea& area) {
  const Instant deadline = client_.Now() + kDiscardMax;
  const std::span<char> room(area.input.Reserve(kSmallClientBytes), kSmallClientBytes);
  while (client_.Now() < deadline && client_.stream->Read(room, deadline).ok())
    state().env.executor().Yield();
}

std::vector<std::string> RequestReader::ReadOneCommand() {
  constexpr ParseLimits kLimits{.bulk_bytes_max = 1024 * 1024, .authenticated = true};
  RespParser parser;
  ByteBuffer input;
  CommandBatch batch;
  for (;;) {
    const env::IoResult result =
        client_.stream->Read({input.Reserve(kReadBytes), kReadBytes}, Instant::Never());
    if (!result.ok()) return {};
    input.Commit(result.bytes);
    size_t consumed = 0;
    const auto outcome = parser.Parse(input.view(), kLimits, 1, batch, &consumed);
    if (!batch.commands.empty()) return {batch.words.begin(), batch.words.end()};
    if (outcome == RespParser::Outcome::kError) return {};
    input.Consume(consumed);
  }
}

// ---- sizes ----

bool RequestReader::HasLongInput(const WorkArea& area) const {
  return area.input.size() > kReadBytes || HasPlacedArgs();
}

bool RequestReader::ReceivesLongArgs() const {
  const std::optional<RespParser::OpenArg> arg = parser_.open_arg();
  return last_request_ == Request::kWithLongArg || HasPlacedArgs() ||
         (arg && arg->bytes >= kPlacedBytesMin.value());
}

uint64_t RequestReader::InputBytes() const {
  const Transaction& transaction = session().transaction;
  return input_.size() + transaction.queued_bytes +
         (transaction.queued_args + parser_.args_read()) * kQueuedArgBytes +
         (client_.area == nullptr ? 0 : client_.area->input.size()) +
         (placed_ == nullptr ? 0 : placed_->size_bytes());
}

uint64_t RequestReader::AnnouncedBytes(const WorkArea& area) const {
  return InputBytes() + (FillsPlacedArg() ? 0 : parser_.BytesWanted(area.input.size()));
}

uint64_t RequestReader::NeededBytes(const WorkArea& area) const {
  const uint64_t args = session().transaction.queued_args + parser_.args_read();
  const uint64_t bytes = AnnouncedBytes(area);
  return bytes + RequestCost(state(), bytes - args * kQueuedArgBytes, args);
}

uint64_t RequestReader::ExpectedBytes(const WorkArea& area) const {
  if (parser_.args_read() == 0 || parser_.args_left() <= 1) return NeededBytes(area);
  const uint64_t placed = placed_ == nullptr || FillsPlacedArg() ? 0 : placed_->size_bytes();
  const uint64_t args = parser_.args_left() - 1;
  const uint64_t bytes = (parser_.bytes_read() + placed) / parser_.args_read() * args;
  return NeededBytes(area) + bytes + args * kQueuedArgBytes + RequestCost(state(), bytes, args);
}

size_t RequestReader::RefreshSizes() {
  const ByteBuffer& input = client_.area != nullptr ? client_.area->input : input_;
  session().query_buffer_bytes = input.size() - (client_.area != nullptr ? running_bytes_ : 0);
  // Capacity that other clients' requests have left in the work area does not count for this
  // client.
  const size_t input_bytes = client_.area == nullptr
                                 ? input.capacity()
                                 : std::min(input.capacity(), 2 * input.size() + kReadBytes);
  session().query_buffer_free_bytes = input_bytes - input.size();
  const size_t ahead_bytes = client_.area != nullptr ? input_.size() : 0;
  session().query_buffer_bytes += ahead_bytes;
  const size_t placed_bytes = placed_ == nullptr ? 0 : placed_->capacity_bytes();
  if (placed_bytes > 0 && running_bytes_ == 0) {
    session().query_buffer_bytes += placed_->arrived_bytes();
    session().query_buffer_free_bytes += placed_bytes - placed_->arrived_bytes();
  }
  return input_bytes + placed_bytes + ahead_bytes;
}

}  // namespace norn::net
