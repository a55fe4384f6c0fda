#include "server/env/event_loop.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <memory>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "server/env/errno_status.h"
#include "server/env/stack_memory.h"

namespace norn::server {
namespace {

// A loop that always has something to run still looks at its descriptors and deadlines this often.
constexpr Duration kPollInterval = Duration::Micros(50);

// Sleeping longer than this at once gains nothing, and keeps the conversions below in range.
constexpr Duration kSleepMax = Duration::Seconds(3600);

// The kernel may end a sleep so much later than asked, and usually does (prctl(2), PR_SET_TIMERSLACK).
constexpr Duration kTimerSlack = Duration::Micros(50);

// A socket in the ring keeps a buffer of this size between two requests, which saves an allocation for each.
constexpr size_t kKeptReceiveBytes = 256;

// Remembers who is parked for a descriptor, and forgets it however the park ends: a fiber that was
// killed must not be woken.
class ParkedFor {
 public:
  ParkedFor(env::FiberId& slot, env::FiberId self) : slot_(slot) {
    CHECK(slot == env::FiberId{});  // one fiber a direction
    slot_ = self;
  }
  ~ParkedFor() { slot_ = env::FiberId{}; }

 private:
  env::FiberId& slot_;
};

// Returns whether there is room for more.
bool SendUnsent(FdWatch& watch) {
  while (!watch.unsent.empty()) {
    const ssize_t n = send(watch.fd, watch.unsent.data(), watch.unsent.size(), MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return false;
    watch.broken |= n < 0;
    watch.unsent.Consume(n < 0 ? watch.unsent.size() : static_cast<size_t>(n));
  }
  watch.unsent.Release();
  watch.write_refused = false;
  if (std::exchange(watch.ends_after_unsent, false)) shutdown(watch.fd, SHUT_WR);
  return true;
}

}  // namespace

EventLoop::EventLoop(size_t index, RealClock& clock, size_t stack_bytes, RingPolicy ring_policy)
    : index_(index),
      clock_(clock),
      ring_policy_(ring_policy),
      fibers_(stack_bytes, std::make_unique<StackMemory>()) {
  epoll_fd_ = epoll_create1(EPOLL_CLOEXEC);
  CHECK_MSG(epoll_fd_ >= 0, ErrnoText(errno));
  wake_fd_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  CHECK_MSG(wake_fd_ >= 0, ErrnoText(errno));
  // Edge-triggered: every write is an event, so nobody has to read the counter back to zero.
  epoll_event event{};
  event.events = EPOLLIN | EPOLLET;
  event.data.ptr = nullptr;
  CHECK(epoll_ctl(epoll_fd_, EPOLL_CTL_ADD, wake_fd_, &event) == 0);
}

EventLoop::~EventLoop() {
  DropTasks();
  close(wake_fd_);
  close(epoll_fd_);
}

void EventLoop::Run() {
  current_ = this;
  polled_at_ = now_ = clock_.Now();
  while (!stopped()) {
    RunTasks();
    RunFibers();
    if (stopped()) break;
    if (mailbox_.HasMail()) mailbox_.MoveTo(tasks_);
    if (HasWork()) {
      now_ = clock_.Now();
      if (now_ - polled_at_ < kPollInterval) continue;
    }
    Poll();
  }
  if (ring_ != nullptr) ring_->Flush();  // the last replies
}

void EventLoop::Leave() {
  ring_.reset();
  current_ = nullptr;
}

void EventLoop::Stop() {
  stop_.store(true, std::memory_order_relaxed);
  WakeUp();
}

void EventLoop::KillFibers() { fibers_.KillAll(); }

void EventLoop::DropTasks() {
  for (mailbox_.MoveTo(tasks_); !tasks_.empty(); mailbox_.MoveTo(tasks_)) {
    env::Task* task = tasks_.PopFront();
    if (task->drop != nullptr) task->drop(task);
  }
}

// Only the tasks that are here now: what they post in turn waits until the fibers had their turn.
void EventLoop::RunTasks() {
  TaskList batch = tasks_;
  tasks_ = TaskList();
  while (!batch.empty()) {
    if (stopped()) {  // what is left must not run; DropTasks finds it
      while (!batch.empty()) tasks_.PushBack(batch.PopFront());
      return;
    }
    env::Task* task = batch.PopFront();
    trace_.Add(now_.ns, LoopStep::kTask, reinterpret_cast<uint64_t>(task->run));
    CountStep();
    task->run(task);
  }
}

// Only the fibers that are ready now, so that posted tasks are never starved by yielding ones.
void EventLoop::RunFibers() {
  const size_t ready = fibers_.ReadyCount();
  if (ready == 0) return;
  trace_.Add(now_.ns, LoopStep::kFibers, ready);
  for (size_t i = 0; i < ready && !stopped(); ++i) {
    CountStep();
    fibers_.RunOne();
  }
}

bool EventLoop::RunIfAsleep(absl::FunctionRef<void()> task) {
  Rest asleep = Rest::kAsleep;
  if (!rest_.compare_exchange_strong(asleep, Rest::kVisited, std::memory_order_acquire))
    return false;
  EventLoop* const visitor = std::exchange(current_, this);
  const absl::Cleanup leave = [this, visitor] {
    current_ = visitor;
    const bool has_work = HasWork();
    rest_.store(Rest::kAsleep, std::memory_order_release);
    if (has_work) WakeUp();
  };
  if (mailbox_.HasMail() || HasWork()) return false;  // O1 of executor.h
  CountStep();
  task();
  return true;
}

template <typename Wait>
void EventLoop::Sleep(Wait wait) {
  rest_.store(Rest::kAsleep, std::memory_order_release);
  wait();
  for (Rest asleep = Rest::kAsleep;
       !rest_.compare_exchange_strong(asleep, Rest::kAwake, std::memory_order_acquire);
       asleep = Rest::kAsleep) {
    std::this_thread::yield();  // a visit is short
  }
}

void EventLoop::Poll() {
  const bool may_sleep = !HasWork() && mailbox_.PrepareToSleep();
  const Instant deadline = fibers_.NextDeadline();
  const bool in_ring = ring_ != nullptr && ring_->in_use();
  int count = 0;
  if (in_ring) {
    count = WaitInRing(deadline, may_sleep);
  } else if (may_sleep) {
    Sleep([&] { count = WaitForEvents(deadline, /*may_sleep=*/true); });
  } else {
    count = WaitForEvents(deadline, /*may_sleep=*/false);
  }
  mailbox_.MoveTo(tasks_);  // first, so that senders stop waking us
  polled_at_ = now_ = clock_.Now();
  if (may_sleep) pace_.BeginTurn(now_);
  trace_.Add(now_.ns, LoopStep::kWoke, static_cast<uint64_t>(std::max(count, 0)));
  for (int i = 0; i < count; ++i) Deal(events_[static_cast<size_t>(i)]);
  if (fibers_.NextDeadline() <= now_) {
    const size_t ready_before = fibers_.ReadyCount();
    fibers_.FireDeadlines(now_);
    trace_.Add(now_.ns, LoopStep::kDeadlines, fibers_.ReadyCount() - ready_before);
  }
}

int EventLoop::WaitForEvents(Instant deadline, bool may_sleep) {
  const int room = static_cast<int>(kEventsMax);
  if (!may_sleep) return epoll_wait(epoll_fd_, events_.data(), room, 0);
  if (deadline == Instant::Never()) return epoll_wait(epoll_fd_, events_.data(), room, -1);
  const Duration wait = TimeUntil(deadline);
  const timespec timeout{static_cast<time_t>(wait.ns / 1000000000), wait.ns % 1000000000};
  // glibc has a wrapper only since 2.35.
  const auto count = static_cast<int>(
      syscall(SYS_epoll_pwait2, epoll_fd_, events_.data(), room, &timeout, nullptr, size_t{0}));
  if (count >= 0 || errno == EINTR) return count;
  // A kernel before 5.11, or a sandbox that does not know the call: whole milliseconds, rounded up.
  return epoll_wait(epoll_fd_, events_.data(), room,
                    static_cast<int>((wait.ns + 999999) / 1000000));
}

int EventLoop::WaitInRing(Instant deadline, bool may_sleep) {
  if (may_sleep && pace_.next_turn() > now_) {
    PauseRing(std::min(deadline, pace_.next_turn()));
    may_sleep = !HasWork();
  }
  if (may_sleep && !ring_->epoll_ready()) {
    Sleep([&] { ring_->SubmitAndWait(TimeUntil(deadline)); });
  } else {
    ring_->SubmitAndWait({});
  }
  mailbox_.MoveTo(tasks_);
  ring_->Harvest();
  if (!ring_->epoll_ready()) return 0;
  const int count = WaitForEvents(deadline, /*may_sleep=*/false);
  ring_->set_epoll_ready(count < 0 || count == static_cast<int>(kEventsMax));
  return count;
}

void EventLoop::PauseRing(Instant until) {
  if (TimeUntil(until) <= kTimerSlack) return;
  ring_->Flush();
  const Duration left = TimeUntil(until);
  if (left <= kTimerSlack || ring_->epoll_ready()) return;
  pollfd events{.fd = epoll_fd_, .events = POLLIN, .revents = 0};
  const timespec timeout{0, left.ns - kTimerSlack.ns};
  ppoll(&events, 1, &timeout, nullptr);
}

Duration EventLoop::TimeUntil(Instant deadline) {
  const Instant now = clock_.Now();
  return deadline <= now ? Duration{0} : std::min(deadline - now, kSleepMax);
}

void EventLoop::Deal(const epoll_event& event) {
  if (event.data.ptr == nullptr) return;  // the wake-up: its tasks are here already
  FdWatch& watch = *static_cast<FdWatch*>(event.data.ptr);
  trace_.Add(now_.ns, LoopStep::kFd, static_cast<uint64_t>(watch.fd), event.events);
  const bool hang_up = (event.events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  if (!watch.in_ring() && (hang_up || (event.events & EPOLLIN) != 0)) {
    watch.readable = FdWatch::Readable::kYes;
    watch.hang_up |= hang_up;
    TellReader(watch);
  }
  if ((event.events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0 && SendUnsent(watch)) {
    watch.writable = true;
    TellWriter(watch);
    if (watch.broken) TellReader(watch);
  }
}

void EventLoop::OnRingNews(FdWatch& watch) {
  watch.broken |= !Register(watch);
  if (!watch.received.empty()) pace_.NoteArrival(&watch.seen_in);
  if (watch.has_news()) TellReader(watch);
  if (watch.broken) TellWriter(watch);
}

void EventLoop::ConsiderRing(FdWatch& watch, uint32_t short_reads) {
  if (!ring_policy_.allowed || short_reads < ring_policy_.after_short_reads) return;
  if (ring_ == nullptr) {
    auto opened = SocketRing::Open(epoll_fd_, *this);
    ring_policy_.allowed = opened.ok();  // without memory or a descriptor for it, epoll goes on
    if (!opened.ok()) return;
    ring_ = *std::move(opened);
  }
  ring_->Enter(watch);
  watch.broken |= !Register(watch);
}

// Writability is asked for when a write first finds no room (AwaitWritable): most connections never
// get there, and a Unix socket would report it after every reply that its peer reads.
absl::Status EventLoop::Watch(FdWatch* watch) {
  if (Register(*watch)) return absl::OkStatus();
  return absl::ResourceExhaustedError("epoll_ctl: " + ErrnoText(errno));
}

bool EventLoop::Unwatch(FdWatch& watch) {
  CHECK(watch.reader == env::FiberId{} && watch.writer == env::FiberId{} &&
        watch.arrival == nullptr);
  if (watch.in_ring() || watch.has_queued_send) ring_->Leave(watch);
  return !watch.closed && !watch.in_ring() && watch.unsent.empty() && Register(watch, 0);
}

bool EventLoop::Register(FdWatch& watch) {
  const uint32_t reads = watch.in_ring() ? 0 : uint32_t{EPOLLIN} | EPOLLRDHUP;
  return Register(watch, reads | (watch.watches_write ? uint32_t{EPOLLOUT} : 0));
}

// Whatever is ready already is reported, as if it had just become so.
bool EventLoop::Register(FdWatch& watch, uint32_t events) {
  if (events == watch.epoll_events) return true;
  const int change = events == 0               ? EPOLL_CTL_DEL
                     : watch.epoll_events == 0 ? EPOLL_CTL_ADD
                                               : EPOLL_CTL_MOD;
  epoll_event event{};
  event.events = events | EPOLLET;
  event.data.ptr = &watch;
  if (epoll_ctl(epoll_fd_, change, watch.fd, &event) != 0) return false;
  watch.epoll_events = events;
  return true;
}

env::ParkResult EventLoop::AwaitReadable(FdWatch& watch, Instant deadline) {
  if (watch.has_news()) return env::ParkResult::kWoken;
  if (deadline == Instant::Past()) return env::ParkResult::kDeadline;
  ParkedFor parked(watch.reader, fibers_.Self());
  while (!watch.has_news()) {
    const env::ParkResult result = fibers_.Park(deadline);
    const bool ends = result == env::ParkResult::kDeadline || watch.arrival != nullptr;
    if (ends && !watch.has_news()) {
      return env::ParkResult::kDeadline;
    }
  }
  return env::ParkResult::kWoken;
}

bool EventLoop::PostWhenReadable(FdWatch& watch, env::Task* task) {
  CHECK(watch.arrival == nullptr);
  if (watch.has_news()) return false;
  watch.arrival = task;
  watch.received.Release(watch.in_ring() ? kKeptReceiveBytes : 0);
  if (watch.reader.fiber != nullptr) fibers_.Wake(watch.reader);
  return true;
}

void EventLoop::TellReader(FdWatch& watch) {
  if (watch.reader.fiber != nullptr) fibers_.Wake(watch.reader);
  if (watch.arrival != nullptr) PostLocal(std::exchange(watch.arrival, nullptr));
}

void EventLoop::TellWriter(FdWatch& watch) {
  if (watch.writer.fiber != nullptr) fibers_.Wake(watch.writer);
}

env::ParkResult EventLoop::AwaitWritable(FdWatch& watch, Instant deadline) {
  const auto is_over = [&watch] { return watch.writable || watch.closed || watch.broken; };
  if (is_over()) return env::ParkResult::kWoken;
  if (deadline == Instant::Past()) return env::ParkResult::kDeadline;
  watch.watches_write = true;
  watch.broken |= !Register(watch);
  ParkedFor parked(watch.writer, fibers_.Self());
  while (!is_over()) {
    const env::ParkResult result = fibers_.Park(deadline);
    if (result == env::ParkResult::kDeadline && !is_over()) {
      return env::ParkResult::kDeadline;
    }
  }
  return env::ParkResult::kWoken;
}

void EventLoop::CloseWatch(FdWatch& watch) {
  if (watch.closed) return;
  if (ring_ != nullptr && (watch.in_ring() || watch.has_queued_send || !watch.unsent.empty())) {
    ring_->Forget(watch);
    Register(watch, 0);  // close does that only if no request of the ring holds the socket
  }
  watch.closed = true;
  close(watch.fd);
  watch.fd = -1;
  TellReader(watch);
  TellWriter(watch);
}

// Async-signal-safe.
void EventLoop::WakeUp() {
  const int saved_errno = errno;
  const uint64_t one = 1;
  [[maybe_unused]] const ssize_t ignored = write(wake_fd_, &one, sizeof(one));
  errno = saved_errno;
}

}  // namespace norn::server
