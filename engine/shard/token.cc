#include "engine/shard/token.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {
namespace {

// A command is over in less time than it takes to park and to be woken: so often it is looked whether the token is free again.
constexpr int kLooks = 8;

}  // namespace

struct alignas(16) Token::Claim : env::Task {  // its address leaves room for kFlags
  explicit Claim(env::Executor& executor)
      : executor(&executor), home(executor.Current()), fiber(executor.Self()) {}

  env::Executor* executor;
  size_t home;  // where the fiber is
  env::FiberId fiber;
  Claim* other = nullptr;  // in the word: the one before; in the holder's list: the next
  bool refusable = false;
  bool holds_others = false;  // and can give them back
  bool displaced = false;     // answered without the token, because the holder waits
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

uint64_t Token::Spin(env::Executor& executor) {
  uint64_t found = kHeld;
  // Any other value means that others wait, or that it will take long.
  for (int look = 0; look < kLooks && found == kHeld; ++look) {
    found = executor.CompareAndSwap(&word_, 0, kHeld);
  }
  return found;
}

BusyWith Token::Take(env::Executor& executor, bool refusable, Duration patience,
                     GiveBack give_back) {
  const uint64_t found = Spin(executor);
  if (found == 0) return BusyWith::kNothing;
  Claim claim(executor);
  claim.refusable = refusable;
  claim.holds_others = give_back != nullptr;
  const BusyWith busy =
      Await(executor, claim, found, give_back != nullptr ? patience : Duration(), [&] {
        (*std::exchange(give_back, nullptr))(GiveBackReason::kLongWait);
        return false;
      });
  if (!claim.displaced) return busy;
  if (give_back != nullptr) (*give_back)(GiveBackReason::kHolderWaits);
  return Take(executor, refusable);
}

BusyWith Token::TakeOutOfOrder(env::Executor& executor, bool refusable, Duration interval,
                               absl::FunctionRef<void()> tick) {
  const uint64_t found = Spin(executor);
  if (found == 0) return BusyWith::kNothing;
  Claim claim(executor);
  claim.refusable = refusable;
  return Await(executor, claim, found, interval, [&] {
    tick();
    return true;
  });
}

BusyWith Token::Await(env::Executor& executor, Claim& claim, uint64_t found, Duration interval,
                      absl::FunctionRef<bool()> on_timeout) {
  const Instant began = clock_ != nullptr ? clock_->Now() : Instant();
  if (!Enqueue(executor, &claim, found)) return claim.refused_by;
  const bool timed = interval > Duration() && clock_ != nullptr;
  Instant deadline = timed ? began + interval : Instant::Never();
  while (!claim.answered) {
    const bool overdue = executor.Park(deadline) == env::ParkResult::kDeadline;
    if (!overdue || claim.answered) continue;
    deadline = on_timeout() ? clock_->Now() + interval : Instant::Never();
  }
  if (claim.refused_by != BusyWith::kNothing || claim.displaced) return claim.refused_by;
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
      claim->displaced = claim->holds_others && (found & kWaiting) != 0;
      if (claim->displaced) return false;
      claim->other = reinterpret_cast<Claim*>(found & ~kFlags);
      wanted = reinterpret_cast<uint64_t>(claim) | (found & kFlags);
    }
    const uint64_t before = executor.CompareAndSwap(&word_, found, wanted);
    if (before == found) return found != 0;
    found = before;
  }
}

void Token::TakeArrivals(env::Executor& executor) {
  const uint64_t bits =
      kHeld | static_cast<uint64_t>(busy_) << kBusyShift | (waiting_ ? kWaiting : 0);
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
  waiting_ = false;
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

void Token::MarkWaiting(env::Executor& executor) {
  waiting_ = true;
  TakeArrivals(executor);
  AnswerSome(BusyWith::kNothing, [](Claim& claim) {
    claim.displaced = claim.holds_others;
    return claim.displaced;
  });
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
