#include "net/client/request_batch.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/exec/wait/wait.h"
#include "engine/structs/prefetch.h"

namespace norn::net {
namespace {

constexpr Knob kBatchClients("batch-clients", KeyPrefetcher::kKeysMax);
// A turn ends after this time, or after so many batches.
constexpr Duration kBatchTurn = Duration::Millis(1);
constexpr size_t kBatchesInTurn = 4;

Connection& TakeFirst(std::deque<Connection*>& queue) {
  Connection& first = *queue.front();
  queue.pop_front();
  return first;
}

// With thousands of clients, a connection has left the caches when its next request arrives.
void PrefetchConnection(const Connection& connection) {
  constexpr size_t kCacheLineBytes = 64;
  const auto* const bytes = reinterpret_cast<const char*>(&connection);
  for (size_t at = 0; at < sizeof(Connection); at += kCacheLineBytes) Prefetch(bytes + at);
}

}  // namespace

Connection* RequestBatch::Step() {
  if (turn_ends_at_ == Instant::Never() && size() > 1)
    turn_ends_at_ = state_.env.clock().Now() + kBatchTurn;
  if (!answered_.empty() && (replies_first_ || parsed_.empty())) return &TakeFirst(answered_);
  // The wait comes last, so that the writes of several batches share one write to the AOF.
  if (!unlogged_.empty() && (replies_first_ || (parsed_.empty() && ready_.empty()))) {
    AwaitWrites();
    return nullptr;
  }
  replies_first_ = false;
  return MayRead() ? Read() : RunNext();
}

void RequestBatch::BeginTurn() {
  is_overdue_ = false;
  served_ = 0;
  turn_ends_at_ = Instant::Never();
}

// Each connection of a batch holds a work area, so a batch is short while memory is.
bool RequestBatch::MayRead() {
  if (ready_.empty()) return false;
  if (parsed_.empty()) return true;
  return is_filling_ && parsed_.size() < kBatchClients.value() && KeepsWorkAreas(state_) &&
         !gate_.IsLimiting();
}

Connection* RequestBatch::Read() {
  Connection& connection = TakeFirst(ready_);
  if (!connection.MayJoinBatch()) {
    CountServed();
    return &connection;
  }
  if (!ready_.empty()) PrefetchConnection(*ready_.front());
  const std::span<const std::string_view> args = connection.ReadRequest();
  if (!ready_.empty() || !parsed_.empty()) keys_.Add(args, connection.session().db);
  is_filling_ |= parsed_.empty();
  parsed_.push_back(&connection);
  return nullptr;
}

Connection* RequestBatch::RunNext() {
  CHECK(!parsed_.empty());
  if (std::exchange(is_filling_, false) && parsed_.size() > 1) {
    ++state_.stats.request_batches;
    state_.stats.batched_requests += parsed_.size();
  }
  Connection& connection = TakeFirst(parsed_);
  if (!keys_.empty()) keys_.Prefetch(connection.session().last_interaction);
  const bool may_wait = connection.RunRequest();
  CountServed();
  if (!may_wait) return &connection;
  if (connection.session().wrote && node_.HoldsRepliesToWrites(state_)) {
    unlogged_.push_back(&connection);
  } else {
    answered_.push_back(&connection);
  }
  return nullptr;
}

void RequestBatch::AwaitWrites() {
  const std::vector<Connection*> writers = std::exchange(unlogged_, {});
  for (Connection* const writer : writers) BeginWaitWithoutFiber("aof", writer->session());
  node_.AwaitAnswerableInBatch(writers.front()->session());
  for (Connection* const writer : writers) {
    EndWaitWithoutFiber(writer->session());
    writer->NoteAnswerable();
    answered_.push_back(writer);
  }
  replies_first_ = true;
}

void RequestBatch::CountServed() {
  if (size() == 0) return;
  ++served_;
  if (served_ < kBatchesInTurn * kBatchClients.value() && state_.env.clock().Now() < turn_ends_at_)
    return;
  is_overdue_ = replies_first_ = true;
}

}  // namespace norn::net
