#include "net/client/connection_set.h"

#include <algorithm>
#include <new>
#include <utility>

#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

// Both are called at once, so that both run in the same round of the thread's loop. A standby that
// is not needed then costs no further look at the sockets.
constexpr size_t kWorkerAndStandby = 2;
// The delay before a worker is spawned again, after there was no memory for a stack.
constexpr Duration kSpawnRetry = Duration::Millis(100);

}  // namespace

// ---- connections ----

Connection& ConnectionSet::Keep(std::unique_ptr<Connection> connection) {
  Connection& kept = *connection;
  shared_->connections.push_front(std::move(connection));
  kept.set_place(shared_->connections.begin());
  return kept;
}

// The fiber owns the connection meanwhile. A node that stops then destroys a replica's feed or an
// endpoint's link before the older fibers on which these depend.
void ConnectionSet::Run(Connection& connection) {
  const Connection::Place place = connection.place();
  std::unique_ptr<Connection> own = std::move(*place);
  const Connection::Outcome outcome = connection.Run(*this);
  if (outcome == Connection::Outcome::kNoFiber) {
    *place = std::move(own);
    return StartTimer(connection);
  }
  shared_->connections.erase(place);
  const Session& session = connection.session();
  if (outcome == Connection::Outcome::kMoving) {
    return PostCall(state_.env.executor(), session.executor,
                    [this, own = std::move(own)]() mutable { Receive(std::move(own)); });
  }
  if (session.endpoint.forwarded) return;
  node_.balancer().NoteClosed(state_.index, connection.home(), session.created);
  own.reset();
  node_.clients().Release();
}

std::unique_ptr<Connection> ConnectionSet::Release(Connection& connection) {
  std::unique_ptr<Connection> own = std::move(*connection.place());
  shared_->connections.erase(connection.place());
  return own;
}

void ConnectionSet::Receive(std::unique_ptr<Connection> connection) {
  const Session& session = connection->session();
  ConnectionSet& there = *all_[session.executor];
  WorkAreaPool& pool = session.endpoint.client != nullptr ? *there.endpoint_.pool : there.pool_;
  there.Keep(std::move(connection)).EndMove(there, there.state_, pool);
}

// ---- workers ----

void ConnectionSet::AssignFiber(Connection& connection) {
  if (connection.wake_at() != Instant::Never()) timers_.erase(TimerOf(connection));
  batch_.Add(connection);
  CallWorkers(std::min(batch_.size(), kWorkerAndStandby));
}

void ConnectionSet::CallWorkers(size_t count) {
  for (; called_workers_ < count && !worker_yields_; ++called_workers_) {
    if (!shared_->idle_workers.empty()) {
      shared_->idle_workers.WakeOne();
      --idle_worker_count_;
    } else if (!SpawnWorker()) {
      return WakeTimerFiberBy(state_.env.clock().Now() + kSpawnRetry);
    }
  }
}

bool ConnectionSet::SpawnWorker() {
  try {
    SpawnFiber(state_.env.executor(), [this] { Work(); });
    return true;
  } catch (const std::bad_alloc&) {
    return false;
  }
}

void ConnectionSet::Work() {
  const std::shared_ptr<Shared> shared = shared_;
  for (;;) {
    --called_workers_;
    ServeBatch();
    if (idle_worker_count_ == kWorkerAndStandby) return;
    ++idle_worker_count_;
    shared->idle_workers.Wait(Instant::Never());
  }
}

void ConnectionSet::ServeBatch() {
  batch_.ReplyFirst();  // if replies are ready, the previous worker has parked
  while (batch_.size() > 0) {
    if (worker_yields_) return;
    if (batch_.IsTurnOver()) {
      worker_yields_ = true;
      state_.env.executor().Yield();
      worker_yields_ = false;
      batch_.BeginTurn();
      continue;
    }
    if (batch_.size() > 1) CallWorkers(1);  // S1
    Connection* const connection = batch_.Step();
    if (batch_.size() == 0) batch_.BeginTurn();  // the last connection may keep this fiber
    if (connection != nullptr) Run(*connection);
  }
}

// ---- timers ----

void ConnectionSet::StartTimer(Connection& connection) {
  if (connection.wake_at() != Instant::Never()) timers_.emplace(TimerOf(connection), &connection);
  WakeTimerFiberBy(std::min(connection.wake_at(), gate().poll_at()));
}

void ConnectionSet::WakeTimerFiberBy(Instant at) {
  if (timer_fiber_ && at < timer_fiber_wakes_at_) state_.env.executor().Wake(*timer_fiber_);
}

void ConnectionSet::KeepUntilTheEnd() {
  struct AtEnd {
    const std::shared_ptr<Shared> shared;
    ~AtEnd() { shared->connections.clear(); }
  } at_end{shared_};
  env::Executor& executor = state_.env.executor();
  timer_fiber_ = executor.Self();
  for (;;) {
    timer_fiber_wakes_at_ = Instant::Past();
    while (!timers_.empty() && timers_.begin()->first.first <= state_.env.clock().Now()) {
      timers_.extract(timers_.begin()).mapped()->WakeSuspended();
    }
    gate().Poll();
    Instant next = timers_.empty() ? Instant::Never() : timers_.begin()->first.first;
    if (batch_.size() > 0) {
      CallWorkers(1);
      next = std::min(next, state_.env.clock().Now() + kSpawnRetry);
    }
    timer_fiber_wakes_at_ = std::min(next, gate().poll_at());
    executor.Park(timer_fiber_wakes_at_);
  }
}

}  // namespace norn::net
