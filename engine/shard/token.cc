#include "engine/shard/token.h"

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {
namespace {

// A command is over in less time than it takes to park and to be woken: so often it is looked whether the token is free again.
constexpr int kLooks = 8;

}  // namespace

struct Token::Claim : env::Task {
  explicit Claim(env::Executor& executor)
      : executor(&executor), home(executor.Current()), fiber(executor.Self()) {}

  env::Executor* executor;
  size_t home;  // where the fiber is
  env::FiberId fiber;
  Claim* other = nullptr;  // in the word: the one before; in the holder's list: the next
  bool refusable = false;
  const absl::FunctionRef<void()>* look = nullptr;  // a visit, until it took place
  bool answered = false;
  BusyWith refused_by = BusyWith::kNothing;

  void Answer(BusyWith busy) {
    refused_by = busy;
    if (executor->Current() == home) return Arrive(this);
    run = Arrive;
    executor->Post(home, this);
  }
  static void Arrive(env::Task* task) {
    Claim* claim = static_cast<Claim*>(task);
    claim->answered = true;
    claim->executor->Wake(claim->fiber);
  }
};

BusyWith Token::Take(env::Executor& executor, bool refusable, Duration patience,
                     OnLongWait on_long_wait) {
  uint64_t found = 0;
  for (int look = 0; look < kLooks; ++look) {
    found = executor.CompareAndSwap(&word_, 0, kHeld);
    if (found == 0) return BusyWith::kNothing;
    if (found != kHeld) break;  // others wait, or it will take long
  }
  Claim claim(executor);
  claim.refusable = refusable;
  const Instant began = clock_ != nullptr ? clock_->Now() : Instant();
  if (!Enqueue(executor, &claim, found)) return claim.refused_by;
  const bool timed = on_long_wait != nullptr && clock_ != nullptr;
  Instant deadline = timed ? began + patience : Instant::Never();
  while (!claim.answered) {
    const bool overdue = executor.Park(deadline) == env::ParkResult::kDeadline;
    if (!overdue || claim.answered) continue;
    deadline = Instant::Never();
    (*on_long_wait)();
  }
  if (claim.refused_by != BusyWith::kNothing) return claim.refused_by;
  ++waits_.count;
  if (clock_ != nullptr) waits_.nanos += static_cast<uint64_t>((clock_->Now() - began).ns);
  return BusyWith::kNothing;
}

void Token::Visit(env::Executor& executor, absl::FunctionRef<void()> look) {
  Claim claim(executor);
  claim.look = &look;
  const uint64_t found = executor.CompareAndSwap(&word_, 0, kHeld);
  if (found != 0 && Enqueue(executor, &claim, found)) {
    while (!claim.answered) executor.Park(Instant::Never());
  }
  if (claim.look == nullptr) return;  // it took place at the holder's
  look();
  Release(executor);
}

// False: it is over already, with the token or without it.
bool Token::Enqueue(env::Executor& executor, Claim* claim, uint64_t found) {
  for (;;) {
    uint64_t wanted = kHeld;
    if (found != 0) {
      claim->refused_by = claim->refusable ? BusyIn(found) : BusyWith::kNothing;
      if (claim->refused_by != BusyWith::kNothing) return false;
      claim->other = reinterpret_cast<Claim*>(found & ~kFlags);
      wanted = reinterpret_cast<uint64_t>(claim) | (found & kFlags);
    }
    const uint64_t before = executor.CompareAndSwap(&word_, found, wanted);
    if (before == found) return found != 0;
    found = before;
  }
}

void Token::TakeArrivals(env::Executor& executor) {
  const uint64_t bits = kHeld | static_cast<uint64_t>(busy_) << kBusyShift;
  uint64_t found = bits;
  for (uint64_t before = 0; (before = executor.CompareAndSwap(&word_, found, bits)) != found;) {
    CHECK(before != 0);  // I1
    found = before;
  }
  Claim* oldest = nullptr;
  Claim* const newest = reinterpret_cast<Claim*>(found & ~kFlags);
  for (Claim* claim = newest; claim != nullptr;) {
    Claim* const before = claim->other;
    claim->other = oldest;
    oldest = claim;
    claim = before;
  }
  if (oldest == nullptr) return;
  (first_ == nullptr ? first_ : last_->other) = oldest;
  last_ = newest;
}

void Token::PassOn(env::Executor& executor) {
  busy_ = BusyWith::kNothing;  // nor is the next holder
  TakeArrivals(executor);
  Claim* const next = first_;
  if (next != nullptr) {
    if (NORN_PLANTED("answer-first")) {
      Claim* const rest = next->other;
      next->Answer(BusyWith::kNothing);
      first_ = rest;
      return;
    }
    first_ = next->other;
    return next->Answer(BusyWith::kNothing);
  }
  if (executor.CompareAndSwap(&word_, kHeld, 0) != kHeld) PassOn(executor);
}

template <typename IsOver>
void Token::AnswerSome(BusyWith with, IsOver is_over) {
  Claim* claim = first_;
  first_ = last_ = nullptr;
  while (claim != nullptr) {
    Claim* const next = claim->other;
    if (is_over(*claim)) {
      claim->Answer(with);
    } else {
      claim->other = nullptr;
      (first_ == nullptr ? first_ : last_->other) = claim;
      last_ = claim;
    }
    claim = next;
  }
}

void Token::MarkBusy(env::Executor& executor, BusyWith with) {
  busy_ = with;
  TakeArrivals(executor);
  AnswerSome(with, [](const Claim& claim) { return claim.refusable; });
}

void Token::ServeVisits(env::Executor& executor) {
  TakeArrivals(executor);
  AnswerSome(BusyWith::kNothing, [](Claim& claim) {
    if (claim.look == nullptr) return false;
    (*claim.look)();
    claim.look = nullptr;
    return true;
  });
}

}  // namespace norn
