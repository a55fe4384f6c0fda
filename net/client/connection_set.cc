#include "net/client/connection_set.h"

#include <algorithm>
#include <new>
#include <utility>

#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

// Under a tight memory budget, at most this many fibers are spawned and have not run yet. A burst
// of requests then reuses stacks, instead of taking one for each client.
constexpr size_t kStartingFibersMax = 16;
// The delay before a queued connection is started again, after there was no memory for a stack.
constexpr Duration kStartRetry = Duration::Millis(100);

}  // namespace

void ConnectionSet::Serve(std::unique_ptr<Connection> connection) {
  switch (connection->Run(*this)) {
    case Connection::Outcome::kNoFiber:
      StartTimer(Keep(std::move(connection)));
      return;
    case Connection::Outcome::kMoving: {
      const uint32_t to = connection->session().executor;
      PostCall(state_.env.executor(), to,
               [there = all_[to], moving = std::move(connection)]() mutable {
                 WorkAreaPool& pool = moving->session().endpoint.client != nullptr
                                          ? *there->endpoint_.pool
                                          : there->pool_;
                 there->Keep(std::move(moving)).EndMove(*there, there->state_, pool);
               });
      return;
    }
    case Connection::Outcome::kClosed: {
      const bool was_admitted = !connection->session().endpoint.forwarded;
      connection.reset();
      if (was_admitted) node_.clients().Release();
    }
  }
}

Connection& ConnectionSet::Keep(std::unique_ptr<Connection> connection) {
  fiberless_->push_front(std::move(connection));
  fiberless_->front()->set_place(fiberless_->begin());
  return *fiberless_->front();
}

void ConnectionSet::StartTimer(Connection& connection) {
  if (connection.wake_at() != Instant::Never()) timers_.emplace(TimerOf(connection), &connection);
  if (timer_fiber_ && std::min(connection.wake_at(), gate().poll_at()) < timer_fiber_wakes_at_) {
    state_.env.executor().Wake(*timer_fiber_);
  }
}

bool ConnectionSet::AssignFiber(Connection& connection) {
  if (state_.budget.tight && starting_ >= kStartingFibersMax) {
    queued_.push_back(&connection);
  } else if (!Start(connection)) {
    return false;
  }
  timers_.erase(TimerOf(connection));
  return true;
}

void ConnectionSet::StartQueued() {
  while (!queued_.empty() && starting_ < kStartingFibersMax && Start(*queued_.front()))
    queued_.pop_front();
  if (!queued_.empty() && starting_ == 0 && timer_fiber_ &&
      *timer_fiber_ != state_.env.executor().Self())
    state_.env.executor().Wake(*timer_fiber_);
}

bool ConnectionSet::Start(Connection& connection) {
  try {
    SpawnFiber(state_.env.executor(), [this, at = connection.place()] {
      std::unique_ptr<Connection> own = std::move(*at);
      fiberless_->erase(at);
      --starting_;
      StartQueued();
      Serve(std::move(own));
    });
    ++starting_;
    return true;
  } catch (const std::bad_alloc&) {
    return false;
  }
}

void ConnectionSet::KeepUntilTheEnd() {
  struct AtEnd {
    const std::shared_ptr<Connections> fiberless;
    ~AtEnd() { fiberless->clear(); }
  } at_end{fiberless_};
  env::Executor& executor = state_.env.executor();
  timer_fiber_ = executor.Self();
  for (;;) {
    while (!timers_.empty() && timers_.begin()->first.first <= state_.env.clock().Now()) {
      timers_.extract(timers_.begin()).mapped()->WakeSuspended();
    }
    timer_fiber_wakes_at_ = timers_.empty() ? Instant::Never() : timers_.begin()->first.first;
    gate().Poll();
    timer_fiber_wakes_at_ = std::min(timer_fiber_wakes_at_, gate().poll_at());
    StartQueued();
    if (!queued_.empty())
      timer_fiber_wakes_at_ =
          std::min(timer_fiber_wakes_at_, state_.env.clock().Now() + kStartRetry);
    executor.Park(timer_fiber_wakes_at_);
  }
}

}  // namespace norn::net
