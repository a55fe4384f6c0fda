#include "server/process/watchdog.h"

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>

#include "engine/env/executor.h"
#include "server/env/crash_report.h"

namespace norn::server {
namespace {

constexpr std::chrono::milliseconds kPeriodMin{200};

}  // namespace

struct Watchdog::Pulse {
  std::atomic<bool> answered{true};
  std::atomic<pid_t> thread{0};  // as its first answer told
  // The watchdog's own.
  Clock::time_point asked;
  bool told = false;  // its stack is in the log; once for each time that it hangs
};

// Owns itself: the executor may end before it runs.
struct Watchdog::Question : env::Task {
  explicit Question(std::shared_ptr<Pulse> asked) : pulse(std::move(asked)) {
    run = [](env::Task* task) {
      const std::unique_ptr<Question> self(static_cast<Question*>(task));
      self->pulse->thread.store(static_cast<pid_t>(gettid()));
      self->pulse->answered.store(true);
    };
    drop = [](env::Task* task) { delete static_cast<Question*>(task); };
  }
  const std::shared_ptr<Pulse> pulse;
};

Watchdog::Watchdog(RealEnv& env, size_t executors) : env_(env) {
  for (size_t i = 0; i < executors; ++i) pulses_.push_back(std::make_shared<Pulse>());
}

Watchdog::~Watchdog() {
  {
    const std::lock_guard guard(mutex_);
    ended_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void Watchdog::SetPeriod(std::chrono::milliseconds period) {
  {
    const std::lock_guard guard(mutex_);
    period_ = period.count() == 0 ? period : std::max(period, kPeriodMin);
  }
  changed_.notify_all();
  if (period.count() == 0 || thread_.joinable()) return;
  thread_ = std::thread([this] { Watch(); });
}

void Watchdog::Watch() {
  pthread_setname_np(pthread_self(), "norn/watchdog");
  std::unique_lock lock(mutex_);
  while (!ended_) {
    if (period_.count() == 0) {
      changed_.wait(lock);
      continue;
    }
    for (size_t i = 0; i < pulses_.size(); ++i) Look(*pulses_[i], i, Clock::now());
    changed_.wait_for(lock, period_ / 4);
  }
}

void Watchdog::Look(Pulse& pulse, size_t executor, Clock::time_point now) {
  if (pulse.answered.exchange(false)) {
    pulse.asked = now;
    pulse.told = false;
    env_.PostFromAnywhere(executor, new Question(pulses_[executor]));
    return;
  }
  const pid_t thread = pulse.thread.load();
  if (pulse.told || thread == 0 || now - pulse.asked < period_) return;
  pulse.told = true;
  syscall(SYS_tgkill, getpid(), thread, kStackSignal);
}

}  // namespace norn::server
