#include "net/replication/replica_feed.h"

#include <utility>
#include "engine/base/knob.h"
#include "engine/env/quiet_stream.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/replica.h"
#include "net/replication/replication.h"
#include "net/wire/zero.h"

namespace norn::net {
namespace {

constexpr Knob kPieceBytes("feed-piece-bytes", 256 * 1024);
constexpr size_t kReadBytes = 1024;
// A move may fail, and each attempt delays replies.
constexpr Duration kMovePeriod = Duration::Millis(100);
// A replica says little; more than this without a whole command is no replica.
constexpr size_t kInputBytesMax = 64 * 1024;

// Runs `call` on executor 0. Clients wait for the acknowledgements of synchronous replicas, so those take no detour.
template <typename Call>
void PassToZero(ExecutorState& state, Call call) {
  if (state.index == 0 && state.options().target_sync_replicas != 0) return call();
  PostCall(state.env.executor(), 0, std::move(call));
}

// Runs `call` on executor 0, at once if that is here. Never parks.
template <typename Call>
void RunOrPostAtZero(ExecutorState& state, Call call) {
  if (state.index == 0) return call();
  PostCall(state.env.executor(), 0, std::move(call));
}

}  // namespace

ReplicaFeed::Start ReplicaFeed::Begin(ExecutorState& state, std::string_view unread) {
  state_ = &state;
  env::Executor& executor = state_->env.executor();
  const SyncRequest request = *std::exchange(session_.replica->request, std::nullopt);
  piece_ = std::make_unique_for_overwrite<char[]>(kPieceBytes.value());
  port_ = {.stream = &stream_, .piece = {piece_.get(), kPieceBytes.value()}};
  Admission admission;
  if (request.failover) {
    OnFiberAtZero(executor, [&] {
      admission.line = replication_.TakeOver(request, session_.replica->facts);
    });
  }
  if (admission.line.empty()) {
    AtZero(executor,
           [&] { admission = replication_.Admit(session_.id, session_.replica->facts, request); });
  }
  // After +DUALCHANNELSYNC the connection is silent until the snapshot begins, and `timeout` closes only normal clients.
  // Valkey: the connection stays a normal client, so its replica never syncs if that wait exceeds `timeout`.
  if (!admission.line.starts_with('-')) session_.client_class = ClientClass::kReplica;
  if (!admission.admitted) {
    return WriteAll(admission.line) ? Start::kAnswered : Start::kLost;
  }
  if (env::QuietStream* const quiet = env::QuietStream::Of(stream_)) quiet->SetWriteThrough();
  input_.Append(unread);
  first_line_ = std::move(admission.line);
  return Start::kAdmitted;
}

ReplicaFeed::Outcome ReplicaFeed::Run(ExecutorState& state) {
  env::Executor& executor = state.env.executor();
  state_ = &state;
  port_.executor = state.index;
  port_.fiber = executor.Self();
  bool is_known = false;
  AtZero(executor, [&] { is_known = replication_.SetPort(session_.id, &port_); });
  reader_stops_ = false;
  reader_runs_ = true;
  SpawnFiber(executor, [this] { ReadUntilEnd(); });
  if (is_known && WriteAll(std::exchange(first_line_, {})) && WritePieces() == Outcome::kMoves) {
    // Through a post, as below.
    OnExecutor(executor, 0, [&] { replication_.SetPort(session_.id, nullptr); });
    if (!closing_ && !port_.gone) return Outcome::kMoves;
  }
  closing_ = true;
  stream_.Close();
  // Through a post even at executor 0: wakes that are under way come before it.
  OnExecutor(executor, 0, [&] { replication_.Leave(session_.id); });
  while (reader_runs_) executor.Park(Instant::Never());
  return Outcome::kEnded;
}

ReplicaFeed::Outcome ReplicaFeed::WritePieces() {
  env::Executor& executor = state_->env.executor();
  const auto ends = [this] { return closing_ || port_.gone; };
  while (!ends()) {
    RunOrPostAtZero(*state_,
                    [&replication = replication_, id = session_.id] { replication.Pull(id); });
    while (port_.piece_bytes == 0 && !ends()) executor.Park(Instant::Never());
    if (ends() || !WriteAll({piece_.get(), std::exchange(port_.piece_bytes, 0)})) break;
    if (IsMoveDue() && StopReader()) return Outcome::kMoves;
  }
  return Outcome::kEnded;
}

bool ReplicaFeed::IsMoveDue() {
  if (balancer_.FeedExecutor(*state_, session_.id) == state_->index) return false;
  const Instant now = state_->env.clock().Now();
  if (now < next_move_) return false;
  next_move_ = now + kMovePeriod;
  return true;
}

bool ReplicaFeed::StopReader() {
  env::Executor& executor = state_->env.executor();
  env::QuietStream* const quiet = env::QuietStream::Of(stream_);
  arrival_.has_run = false;
  arrival_.run = [](env::Task* task) { static_cast<Arrival*>(task)->has_run = true; };
  if (closing_ || quiet == nullptr || !quiet->PostWhenReadable(&arrival_)) return false;
  reader_stops_ = true;
  while (reader_runs_) {
    executor.Park(state_->env.clock().Now() + Duration::Millis(1));
    // After a part of a TLS record, the reader waits again.
    if (reader_runs_ && arrival_.has_run) arrival_.has_run = !quiet->PostWhenReadable(&arrival_);
  }
  if (quiet->CancelPost()) return true;
  while (!arrival_.has_run) executor.Yield();
  return true;
}

void ReplicaFeed::ReadUntilEnd() {
  while (!closing_ && !reader_stops_ && stream_.Read({}, Instant::Never()).ok() && !reader_stops_) {
    const env::IoResult result =
        stream_.Read({input_.Reserve(kReadBytes), kReadBytes}, Instant::Past());
    if (result.code == env::IoCode::kDeadline) continue;
    if (!result.ok()) break;
    input_.Commit(result.bytes);
    session_.net_input_bytes += result.bytes;
    session_.last_interaction = state_->env.clock().Now();
    if (!ReadAcks()) break;
  }
  if (!reader_stops_) {
    closing_ = true;
    stream_.Close();
  }
  reader_runs_ = false;
  state_->env.executor().Wake(port_.fiber);
}

bool ReplicaFeed::ReadAcks() {
  const ClientId id = session_.id;
  PassToZero(*state_, [&replication = replication_, id] { replication.OnAlive(id); });
  batch_.Clear();
  size_t consumed = 0;
  const auto outcome = parser_.Parse(input_.view(), ParseLimits{}, SIZE_MAX, batch_, &consumed);
  for (const ParsedCommand& command : batch_.commands) OnCommand(batch_, command);
  input_.Consume(consumed);
  return outcome != RespParser::Outcome::kError && input_.size() <= kInputBytesMax;
}

void ReplicaFeed::OnCommand(const CommandBatch& batch, const ParsedCommand& command) {
  const std::span<const std::string_view> words(&batch.words[command.first_word],
                                                command.word_count);
  const ClientId id = session_.id;
  if (std::optional<Ack> ack = ReadAck(words)) {
    PassToZero(*state_, [&replication = replication_, id, ack = *std::move(ack)] {
      replication.OnAck(id, ack);
    });
  } else if (const std::optional<StreamOffset> asked = ReadGetCommit(words)) {
    PassToZero(*state_, [&sync = replication_.sync(), id, offset = *asked] {
      sync.OnGetCommit(id, offset);
    });
  }
}

bool ReplicaFeed::WriteAll(std::string_view bytes) {
  Instant deadline = Instant::Past();
  while (!bytes.empty()) {
    const env::IoResult result = stream_.Write({bytes.data(), bytes.size()}, deadline);
    if (result.code == env::IoCode::kDeadline && deadline == Instant::Past()) {
      // F2 of feed_directory.h
      RunOrPostAtZero(*state_, [&replication = replication_, id = session_.id] {
        replication.OnSocketFull(id);
      });
      deadline = Instant::Never();
      continue;
    }
    if (!result.ok()) return false;
    session_.net_output_bytes += result.bytes;
    state_->stats.net_output_bytes += result.bytes;
    bytes.remove_prefix(result.bytes);
  }
  return true;
}

}  // namespace norn::net
