#include "net/replication/commit_gate.h"

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/session/watched_wait.h"

#include <algorithm>
#include <utility>

namespace norn::net {

// Lives on the stack of the fiber that waits. As a task it travels to executor 0 and back.
struct CommitGate::Ticket : env::Task {
  CommitGate* gate = nullptr;
  Request request;
  size_t executor = 0;
  env::FiberId fiber;
  uint64_t batch = 0;  // K2 of clean_slots.h
  StreamOffset needed = -1;
  Instant since;
  Outcome outcome = Outcome::kUnconfirmed;
  bool decided = false;  // of its own executor
  bool parks = false;
};

CommitGate::CommitGate(env::Env& env, std::function<void()> on_wait)
    : env_(env),
      on_wait_(std::move(on_wait)),
      generations_(env.executor().Count(), 0),
      clean_(env.executor()) {}

// ---- requests ----

CommitGate::Outcome CommitGate::Await(const Request& request) {
  env::Executor& executor = env_.executor();
  const bool shared = generations_.size() > 1;
  if (shared && clean_.AreClean(request.slots, request.whole_keyspace, request.generation)) {
    return Outcome::kCommitted;
  }
  Ticket ticket;
  ticket.gate = this;
  ticket.request = request;
  ticket.executor = executor.Current();
  ticket.fiber = executor.Self();
  if (!shared) {  // its effects are marked already
    Judge(ticket);
  } else {
    ticket.batch = clean_.LatestBatch();
    ticket.run = [](env::Task* task) {
      auto* arrived = static_cast<Ticket*>(task);
      if (NORN_PLANTED("sync-late-number")) arrived->batch = arrived->gate->clean_.LatestBatch();
      arrived->gate->NoteBatch(arrived->batch);
      arrived->gate->Judge(*arrived);
    };
    executor.Post(0, &ticket);  // C1
  }
  ticket.parks = true;
  if (!ticket.decided && request.client != nullptr) AwaitForClient(ticket, *request.client);
  if (!ticket.decided && request.is_trial) AwaitTrial(ticket);
  while (!ticket.decided) executor.Park(Instant::Never());
  return ticket.outcome;
}

// A client that closes only its sending side still gets the reply of an ordinary commit, so the watch begins late. It begins at once
// for a client whose next command waits for an element.
void CommitGate::AwaitForClient(Ticket& ticket, Session& client) {
  constexpr Duration kUnwatched = Duration::Millis(100);
  env::Executor& executor = env_.executor();
  const Instant watch_at = env_.clock().Now() + kUnwatched;
  while (!ticket.decided && !client.blocked && executor.Park(watch_at) == env::ParkResult::kWoken) {
  }
  if (ticket.decided || client.close_after_reply) return;
  const bool stays = WaitWatched(client, [&] {
    while (!ticket.decided && !client.close_after_reply) executor.Park(Instant::Never());
  });
  if (!stays && !ticket.decided) Withdraw(ticket);
}

// No client is watched during a trial, so it must be short.
void CommitGate::AwaitTrial(Ticket& ticket) {
  constexpr Duration kTrialMax = Duration::Millis(50);
  const Instant until = env_.clock().Now() + kTrialMax;
  while (!ticket.decided && env_.executor().Park(until) == env::ParkResult::kWoken) {
  }
  if (!ticket.decided) Withdraw(ticket);
}

void CommitGate::Withdraw(Ticket& ticket) {
  OnExecutor(env_.executor(), 0, [&] {
    DecideIf(Outcome::kUnconfirmed, [&](const Ticket& other) { return &other == &ticket; });
  });
}

void CommitGate::NoteBatch(uint64_t batch) {
  // While nothing is committed, the last entry grows instead of the queue.
  constexpr Knob kBatchEndsMax("commit-batches", 256);
  if (latest_ <= committed_) return clean_.SetCommitted(batch);
  if (!batch_ends_.empty()) {
    const BatchEnd last = batch_ends_.back();
    if (batch <= last.batch) return;
    if (last.end == latest_ || batch_ends_.size() == kBatchEndsMax.value()) batch_ends_.pop_back();
  }
  batch_ends_.push_back({.batch = batch, .end = latest_});
}

void CommitGate::Judge(Ticket& ticket) {
  if (mode_ == Mode::kPasses && !ticket.request.follows_trial)
    return Decide(ticket, Outcome::kCommitted);
  if (ticket.request.generation < first_valid_generation_) return Decide(ticket, Outcome::kLost);
  ticket.needed = ticket.request.whole_keyspace ? latest_ : all_end_;
  if (latest_ > committed_) {
    for (const uint16_t slot : ticket.request.slots) {
      ticket.needed = std::max(ticket.needed, slot_ends_[slot]);
    }
  }
  if (ticket.needed <= committed_) return Decide(ticket, Outcome::kCommitted);
  if (mode_ == Mode::kRefuses) return Decide(ticket, Outcome::kUnconfirmed);
  ticket.since = env_.clock().Now();
  waiting_.push_back(&ticket);
  on_wait_();
}

void CommitGate::Decide(Ticket& ticket, Outcome outcome) {
  failed_ += outcome == Outcome::kCommitted || ticket.request.is_trial ? 0 : 1;
  ticket.outcome = outcome;
  ticket.run = [](env::Task* task) {
    auto* back = static_cast<Ticket*>(task);
    back->decided = true;
    if (back->parks) back->gate->env_.executor().Wake(back->fiber);
  };
  if (ticket.executor == 0) return ticket.run(&ticket);
  env_.executor().Post(ticket.executor, &ticket);
}

template <typename Predicate>
void CommitGate::DecideIf(Outcome outcome, Predicate is_decided) {
  size_t kept = 0;
  for (Ticket* ticket : waiting_) {
    if (is_decided(*ticket)) {
      Decide(*ticket, outcome);
    } else {
      waiting_[kept++] = ticket;
    }
  }
  waiting_.resize(kept);
}

// ---- the stream ----

void CommitGate::Restart(StreamOffset offset) {
  if (++generation_ == 1 && generations_.size() > 1) clean_.Allocate();
  clean_.Restart(generation_);
  batch_ends_.clear();
  if (latest_ > committed_) first_valid_generation_ = generation_;  // C2
  DecideIf(Outcome::kLost, [](const Ticket&) { return true; });
  slot_ends_.assign(kSlotCount, -1);
  all_end_ = latest_ = offset;
  committed_ = -1;
  generations_[0] = generation_;
  for (size_t i = 1; i < generations_.size(); ++i) {
    PostCall(env_.executor(), i, [this, i, now = generation_] { generations_[i] = now; });
  }
}

void CommitGate::Mark(std::span<const uint16_t> slots, bool all, StreamOffset offset) {
  CHECK(!slot_ends_.empty());
  if (slots.empty() && !all) return;
  if (NORN_PLANTED("sync-flush-unawaited")) all = false;
  if (all) all_end_ = offset;
  for (const uint16_t slot : slots) slot_ends_[slot] = offset;
  latest_ = std::max(latest_, offset);
}

void CommitGate::Stamp(const WrittenSlots& written) {
  if (generations_.size() > 1 && !written.empty()) clean_.Stamp(written.slots(), written.all());
}

void CommitGate::CutAt(StreamOffset end) {
  if (latest_ <= end) return;
  latest_ = end;
  all_end_ = std::min(all_end_, end);
  for (StreamOffset& slot_end : slot_ends_) slot_end = std::min(slot_end, end);
  for (Ticket* ticket : waiting_) ticket->needed = std::min(ticket->needed, end);
  for (BatchEnd& batch_end : batch_ends_) batch_end.end = std::min(batch_end.end, end);
}

bool CommitGate::Commit(StreamOffset offset) {
  if (offset <= committed_) return false;
  committed_ = offset;
  uint64_t batch = 0;
  for (; !batch_ends_.empty() && batch_ends_.front().end <= offset; batch_ends_.pop_front()) {
    batch = batch_ends_.front().batch;
  }
  if (batch != 0) clean_.SetCommitted(batch);
  DecideIf(Outcome::kCommitted, [offset](const Ticket& ticket) { return ticket.needed <= offset; });
  return true;
}

void CommitGate::SetMode(Mode mode) {
  mode_ = mode;
  if (mode == Mode::kHolds) return;
  // What waits was promised a commit, also if later commands are not.
  DecideIf(Outcome::kUnconfirmed, [mode](const Ticket&) { return mode == Mode::kRefuses; });
}

void CommitGate::Expire(Duration patience) {
  const Instant now = env_.clock().Now();
  DecideIf(Outcome::kUnconfirmed,
           [&](const Ticket& ticket) { return now - ticket.since > patience; });
}

}  // namespace norn::net
