#include "net/replication/commit_gate.h"

#include "engine/base/check.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/fiber/spawn.h"

#include <algorithm>

namespace norn::net {

// Lives on the stack of the fiber that waits. As a task it travels to executor 0 and back.
struct CommitGate::Ticket : env::Task {
  CommitGate* gate = nullptr;
  Request request;
  size_t executor = 0;
  env::FiberId fiber;
  StreamOffset needed = -1;
  Instant since;
  Outcome outcome = Outcome::kUnconfirmed;
  bool decided = false;  // of its own executor
  bool parks = false;
};

CommitGate::CommitGate(env::Env& env) : env_(env), generations_(env.executor().Count(), 0) {}

// ---- requests ----

CommitGate::Outcome CommitGate::Await(const Request& request) {
  env::Executor& executor = env_.executor();
  Ticket ticket;
  ticket.gate = this;
  ticket.request = request;
  ticket.executor = executor.Current();
  ticket.fiber = executor.Self();
  if (executor.Count() == 1) {  // its effects are marked already
    Judge(ticket);
  } else {
    ticket.run = [](env::Task* task) {
      auto* arrived = static_cast<Ticket*>(task);
      arrived->gate->Judge(*arrived);
    };
    executor.Post(0, &ticket);  // C1
  }
  ticket.parks = true;
  while (!ticket.decided) executor.Park(Instant::Never());
  return ticket.outcome;
}

void CommitGate::Judge(Ticket& ticket) {
  if (mode_ == Mode::kPasses) return Decide(ticket, Outcome::kCommitted);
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
}

void CommitGate::Decide(Ticket& ticket, Outcome outcome) {
  failed_ += outcome == Outcome::kCommitted ? 0 : 1;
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
  ++generation_;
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

void CommitGate::MarkSlot(uint16_t slot, StreamOffset offset) {
  CHECK(slot < slot_ends_.size());
  slot_ends_[slot] = offset;
  latest_ = std::max(latest_, offset);
}

void CommitGate::MarkAll(StreamOffset offset) {
  all_end_ = offset;
  latest_ = std::max(latest_, offset);
}

void CommitGate::CutAt(StreamOffset end) {
  if (latest_ <= end) return;
  latest_ = end;
  all_end_ = std::min(all_end_, end);
  for (StreamOffset& slot_end : slot_ends_) slot_end = std::min(slot_end, end);
  for (Ticket* ticket : waiting_) ticket->needed = std::min(ticket->needed, end);
}

bool CommitGate::Commit(StreamOffset offset) {
  if (offset <= committed_) return false;
  committed_ = offset;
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
