#include "net/client/request_batch.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/exec/wait/wait.h"
#include "engine/structs/prefetch.h"

namespace norn::net {
namespace {

constexpr Knob kBatchClients("batch-clients", Dispatcher::kSharedCommandsMax);
// A turn ends after this time, or after so many batches.
constexpr Duration kBatchTurn = Duration::Millis(1);
constexpr size_t kBatchesInTurn = 4;

// With thousands of clients, a connection has left the caches when its next request arrives.
void PrefetchConnection(const Connection& connection) {
  constexpr size_t kCacheLineBytes = 64;
  const auto* const bytes = reinterpret_cast<const char*>(&connection);
#pragma GCC unroll 32
  for (size_t at = 0; at < sizeof(Connection); at += kCacheLineBytes) Prefetch(bytes + at);
}

bool JoinWave(Connection& connection, Dispatcher& dispatcher) {
  const std::optional<Connection::WaveRequest> request = connection.EnterWave();
  if (!request) return false;
  if (dispatcher.JoinSharedWave(request->command, connection.session(), request->replies,
                                request->sink))
    return true;
  connection.LeaveWave(/*has_run=*/false);
  return false;
}

}  // namespace

Connection& RequestBatch::Pop(Queue& queue) {
  CHECK(!queue.empty());
  --size_;
  return *std::exchange(queue.first, queue.first->next_in_batch);
}

RequestBatch::Connections RequestBatch::PopAll(Queue& queue) {
  Connections all;
  while (!queue.empty()) all.push_back(&Pop(queue));
  return all;
}

Connection* RequestBatch::Step() {
  if (!answered_.empty() && (replies_first_ || parsed_.empty())) return &Pop(answered_);
  if (!uncommitted_.empty()) {
    AwaitCommits();
  } else if (!unlogged_.empty() && (replies_first_ || (parsed_.empty() && ready_.empty()))) {
    AwaitWrites();  // comes last, so that the writes of several waves share one write to the AOF
  } else {
    replies_first_ = false;
    if (!parsed_.empty()) return RunAlone();
    Read();
    RunWave();
  }
  return nullptr;
}

void RequestBatch::BeginTurn() {
  is_overdue_ = false;
  served_ = 0;
  turn_ends_at_ = Instant::Never();
}

// Each connection that is read holds a work area, so a batch is short while memory is.
void RequestBatch::Read() {
  const Instant now = state_.env.clock().Now();
  turn_ends_at_ = std::min(turn_ends_at_, now + kBatchTurn);
  size_t taken = 0;
  size_t read = 0;
  do {
    Connection& connection = Pop(ready_);
    if (!ready_.empty()) PrefetchConnection(*ready_.first);
    if (connection.MayJoinBatch()) {
      connection.ReadRequest(now);
      ++read;
    }
    Push(parsed_, connection);
  } while (!ready_.empty() && ++taken < kBatchClients.value() && KeepsWorkAreas(state_) &&
           !gate_.IsLimiting());
  if (read < 2) return;
  ++state_.stats.request_batches;
  state_.stats.batched_requests += read;
}

void RequestBatch::RunWave() {
  std::unique_ptr<Dispatcher> dispatcher = std::move(dispatcher_);
  if (dispatcher == nullptr) dispatcher = std::make_unique<Dispatcher>(state_);
  Connections joined;
  for (Queue offered = std::exchange(parsed_, {}); !offered.empty();) {
    Connection& connection = Pop(offered);
    if (joined.size() < Dispatcher::kSharedCommandsMax && JoinWave(connection, *dispatcher)) {
      joined.push_back(&connection);
    } else {
      Push(parsed_, connection);
    }
  }
  const size_t ran = dispatcher->RunSharedWave();
  dispatcher_ = std::move(dispatcher);
  for (size_t i = 0; i < joined.size(); ++i) {
    joined[i]->LeaveWave(/*has_run=*/i < ran);
    i < ran ? AwaitReply(*joined[i]) : Push(parsed_, *joined[i]);
  }
  if (ran > 0) CountServed(ran);
}

Connection* RequestBatch::RunAlone() {
  Connection& connection = Pop(parsed_);
  const bool was_read = connection.runs_commands();
  if (was_read) connection.RunRequest();
  CountServed(1);
  if (!was_read || !connection.MayReplyLater()) return &connection;
  AwaitReply(connection);
  return nullptr;
}

// A read waits for its commit by itself, because it rarely has to.
void RequestBatch::AwaitReply(Connection& connection) {
  const bool waits = connection.session().wrote && (node_.HoldsRepliesToWrites(state_) ||
                                                    connection.commit_wait().HoldsReplies());
  Push(waits ? unlogged_ : answered_, connection);
}

void RequestBatch::AwaitWrites() {
  const Connections writers = PopAll(unlogged_);
  for (Connection* const writer : writers) BeginWaitWithoutFiber("aof", writer->session());
  node_.AwaitAnswerableInBatch(writers.front()->session());
  for (Connection* const writer : writers) {
    EndWaitWithoutFiber(writer->session());
    writer->NoteAnswerable();
    Push(writers.size() > 1 && writer->commit_wait().HoldsReplies() ? uncommitted_ : answered_,
         *writer);
  }
  replies_first_ = true;
}

void RequestBatch::AwaitCommits() {
  const Connections writers = PopAll(uncommitted_);
  absl::InlinedVector<CommitWait*, Dispatcher::kSharedCommandsMax> waits;
  for (Connection* const writer : writers) {
    BeginWaitWithoutFiber("commit", writer->session());
    waits.push_back(&writer->commit_wait());
  }
  CommitWait::AwaitTogether(waits);
  for (Connection* const writer : writers) {
    EndWaitWithoutFiber(writer->session());
    Push(answered_, *writer);
  }
  replies_first_ = true;
}

void RequestBatch::CountServed(size_t count) {
  served_ += count;
  if (ready_.empty() && parsed_.empty()) return;
  if (served_ < kBatchesInTurn * kBatchClients.value() && state_.env.clock().Now() < turn_ends_at_)
    return;
  is_overdue_ = replies_first_ = true;
}

}  // namespace norn::net
