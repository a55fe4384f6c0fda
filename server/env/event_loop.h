#pragma once
// One executor: a thread's event loop, its fibers, and the tasks that were posted to it. It waits in epoll, or in an io_uring as long
// as that has sockets (socket_ring.h).
//
//   loop:  run the tasks that are here, then every fiber that is ready
//          more to run and polled lately?  again
//          wait for events: not at all when there is more to run, else until the next deadline
//          mark descriptors as ready, wake who waits for them, fire deadlines
//
//   I1  Nothing of the engine runs while events are dealt out, so a descriptor cannot be closed
//       between epoll_wait and the look at its event.
//   I2  An idle loop sleeps in the kernel. A thread that posts to a loop that is awake makes no
//       system call.
//   I3  Another thread acts for the loop only while the loop's thread is inside Sleep.
//
// All calls belong to the loop's own thread unless they say otherwise.

#include "engine/env/executor.h"
#include "engine/fiber/fiber_set.h"
#include "server/env/fd_watch.h"
#include "server/env/loop_trace.h"
#include "server/env/mailbox.h"
#include "server/env/real_clock.h"
#include "server/env/socket_ring.h"
#include "server/env/turn_pace.h"

#include <sys/epoll.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace norn::server {

// When a socket goes from epoll to the ring.
struct RingPolicy {
  bool allowed = false;
  uint32_t after_short_reads = 16;  // in a row
};

class EventLoop final : private SocketRing::Owner {
 public:
  EventLoop(size_t index, RealClock& clock, size_t stack_bytes, RingPolicy ring_policy);
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;
  ~EventLoop();

  // The loop of the calling thread; null on a thread that runs none. Any thread.
  static EventLoop* Current() { return current_; }

  size_t index() const { return index_; }
  FiberSet& fibers() { return fibers_; }
  bool InFiber() const { return fibers_.InFiber(); }
  const LoopTrace& trace() const { return trace_; }
  // As env::MeteredExecutor::StepsOf. Any thread.
  std::optional<uint64_t> Steps() const {
    if (mailbox_.HasMail()) return std::nullopt;
    return steps_.load(std::memory_order_relaxed);
  }
  // Connections that were accepted for this loop and live. Any thread.
  std::atomic<int64_t>& accepted() { return accepted_; }
  RealClock& clock() { return clock_; }

  // Behind what others posted before (executor.h O1), read or not.
  void PostLocal(env::Task* task) {
    if (mailbox_.HasMail()) mailbox_.MoveTo(tasks_);
    tasks_.PushBack(task);
  }

  // Any thread, signal handlers too.
  void PostRemote(env::Task* task) {
    if (mailbox_.Push(task)) WakeUp();
  }

  // As env::SleepingExecutors::RunIfAsleep. The thread of any other loop.
  bool RunIfAsleep(absl::FunctionRef<void()> task);

  // Runs until Stop on the calling thread, which becomes the loop's thread.
  void Run();

  // Any thread. Run returns when the fiber or task that is running has returned to the loop.
  void Stop();

  // After Run: ends every fiber. The thread is still the loop's.
  void KillFibers();

  // After every loop's KillFibers: drops the tasks that never ran.
  void DropTasks();

  // The thread is no longer the loop's.
  void Leave();

  // Reports events of watch.fd to `watch` until the descriptor is closed; the watch must live as
  // long. ResourceExhausted: the kernel has no room.
  absl::Status Watch(FdWatch* watch);

  // Stops that, so that another loop can Watch it. Returns false if bytes are still on their way through this one.
  bool Unwatch(FdWatch& watch);

  // env::MeteredExecutor's. Only requests in the ring are left to wait.
  void FavorBatches() { pace_.FavorBatches(); }

  // Moves a socket to the ring, if the policy says so. Requires that its last read has emptied it.
  void ConsiderRing(FdWatch& watch, uint32_t short_reads);
  // Takes `bytes` to send them with the other writes of this turn. Returns false if the caller has to write them itself.
  bool QueueSend(FdWatch& watch, std::span<const char> bytes) {
    return watch.in_ring() && ring_->QueueSend(watch, bytes);
  }
  // Sends what was queued for the watch, which may turn out to be full or broken.
  void SendQueued(FdWatch& watch) {
    if (watch.has_queued_send) ring_->Flush();
  }

  // Parks the calling fiber until the flag is up, the watch is closed (both kWoken) or the deadline
  // (kDeadline). Past(): does not park.
  env::ParkResult AwaitReadable(FdWatch& watch, Instant deadline);
  env::ParkResult AwaitWritable(FdWatch& watch, Instant deadline);

  // env::QuietStream's. A fiber in AwaitReadable returns with kDeadline.
  bool PostWhenReadable(FdWatch& watch, env::Task* task);

  // Closes the descriptor and wakes whoever is parked for it. Idempotent.
  void CloseWatch(FdWatch& watch);

 private:
  enum class Rest : uint8_t { kAwake, kAsleep, kVisited };

  // Makes the system call `wait`, which may block, and returns when no visitor is left (I3).
  template <typename Wait>
  void Sleep(Wait wait);
  void OnRingNews(FdWatch& watch) override;
  // Has epoll report what the ring does not. Returns false, with errno, if the kernel has no room.
  bool Register(FdWatch& watch);
  bool Register(FdWatch& watch, uint32_t events);
  void TellReader(FdWatch& watch);
  void TellWriter(FdWatch& watch);
  void RunTasks();
  void RunFibers();
  void Poll();
  void Deal(const epoll_event& event);
  // These return the count of events_.
  int WaitForEvents(Instant deadline, bool may_sleep);
  int WaitInRing(Instant deadline, bool may_sleep);
  // Sends the queued replies and sleeps until `until`. Whatever epoll watches ends the sleep, posts too; the ring's sockets do not.
  void PauseRing(Instant until);
  Duration TimeUntil(Instant deadline);
  void WakeUp();
  bool stopped() const { return stop_.load(std::memory_order_relaxed); }
  bool HasWork() const { return !tasks_.empty() || fibers_.HasReady(); }

  void CountStep() {
    steps_.store(steps_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  }

  static constexpr size_t kEventsMax = 256;
  inline static constinit thread_local EventLoop* current_ = nullptr;

  const size_t index_;
  RealClock& clock_;
  RingPolicy ring_policy_;
  std::unique_ptr<SocketRing> ring_;  // since a socket first went there
  int epoll_fd_ = -1;
  int wake_fd_ = -1;
  Instant now_;  // when the loop last looked
  Instant polled_at_;
  std::atomic<uint64_t> steps_{0};  // only this loop writes it, or its visitor
  std::atomic<Rest> rest_{Rest::kAwake};
  TaskList tasks_;
  FiberSet fibers_;
  TurnPace pace_;
  LoopTrace trace_;
  std::array<epoll_event, kEventsMax> events_;
  Mailbox mailbox_;
  std::atomic<bool> stop_{false};
  std::atomic<int64_t> accepted_{0};
};

}  // namespace norn::server
