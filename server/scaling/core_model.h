#pragma once
// A deterministic model of many cores. The real engine runs on one thread, and each executor has a virtual clock. At every shared word
// and post, the executor with the earliest clock goes on. Its rounds are those of EventLoop.
//
// It charges for work, for the cache lines of shared words and mailboxes, and for waking threads. It omits the cache lines of the data,
// NUMA, memory bandwidth and preemption.

#include <absl/container/flat_hash_map.h>
#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>
#include "engine/base/check.h"
#include "engine/base/prng.h"
#include "engine/fiber/fiber_set.h"
#include "server/env/real_env.h"

namespace norn::server {

class CoreModel final : public env::Env,
                        public env::MeteredExecutor,
                        private env::Clock,
                        private env::Entropy {
 public:
  static constexpr size_t kCoresMax = 64;

  explicit CoreModel(size_t cores);

  // Runs `body` on a fiber of executor 0, until no executor has anything to do but to wait for a deadline. Then it kills all fibers.
  void Run(std::function<void()> body);

  // Advances the current executor's clock.
  void Spend(Duration span) { Here().now = Here().now + span; }
  // `work_of` returns the cost of all that an executor has done so far. It is charged before each step that others can see.
  void SetWork(std::function<Duration(size_t executor)> work_of);

  env::Clock& clock() override { return *this; }
  env::Entropy& entropy() override { return *this; }
  env::Executor& executor() override { return *this; }
  env::Network& network() override { return idle_env_.network(); }
  env::Disk& disk() override { return idle_env_.disk(); }
  void Log(env::LogLevel /*level*/, std::string_view /*line*/) override {}
  void Exit(int /*code*/) override { CHECK(false); }
  env::ProcessStats Stats() override { return {}; }

 private:
  struct Mail {
    env::Task* task;
    bool is_remote;
  };
  struct Core {
    FiberSet fibers{size_t{256} * 1024};
    std::vector<Mail> mail;
    Instant now;
    Instant due = Instant::Never();
    Duration charged;                   // of work_of_
    size_t round_left = 0;              // turns of fibers
    std::optional<size_t> interrupted;  // the place of that fiber among the ready ones
    bool asleep = true;
  };
  struct Line {
    uint64_t sharers = 0;  // a bit for each core
    Instant free_at;
  };

  Instant Now() override {
    ChargeWork();
    return Here().now;
  }
  WallTime Wall() override;
  uint64_t Next() override { return prng_.Next(); }
  size_t Count() const override { return cores_.size(); }
  size_t Current() const override { return current_; }
  void Spawn(void (*body)(void*), void (*drop)(void*), void* argument) override {
    Here().fibers.Spawn(body, drop, argument);
  }
  env::FiberId Self() const override { return cores_[current_].fibers.Self(); }
  env::ParkResult Park(Instant deadline) override { return Here().fibers.Park(deadline); }
  void Wake(env::FiberId fiber) override { Here().fibers.Wake(fiber); }
  void Yield() override { Here().fibers.Yield(); }
  void Post(size_t to, env::Task* task) override;
  uint64_t CompareAndSwap(env::SharedWord* word, uint64_t expected, uint64_t desired) override;
  Duration BusyTime() override { return Now() - Instant(); }
  bool Spin(Duration span) override;

  Core& Here() { return cores_[current_]; }
  void Schedule(size_t core, Instant at);
  void Step();
  void ChargeWork();
  // Lets the executors that are behind catch up, and charges for an access to the cache line at `address`.
  void Touch(const void* address, bool writes);

  RealEnv idle_env_{RealEnvOptions{}};  // never runs: the node only keeps its disk and network
  std::vector<Core> cores_;
  std::set<std::pair<Instant, size_t>> queue_;
  absl::flat_hash_map<const void*, Line> lines_;
  std::function<Duration(size_t)> work_of_;
  size_t current_ = 0;
  Prng prng_{7};
};

}  // namespace norn::server
