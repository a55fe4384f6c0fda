#pragma once
// StoreWorker: a fiber on the node's last executor that owns its connections to the archive, so that compression and encryption do not
// delay the journal on executor 0.

#include <cstddef>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/fiber/wait_queue.h"
#include "net/backup/archive/sealed_store.h"

namespace norn::net::archive {

// How many a node has. With a directory, each may block a thread of the disk.
inline constexpr size_t kStoreWorkers = 6;

// For jobs of one request, whose callers report the error and try again; and for long jobs, which a transient error must not end.
inline constexpr Duration kShortPatience = Duration::Seconds(1);
inline constexpr Duration kLongPatience = Duration::Seconds(20);

class StoreWorker {
 public:
  using Job = absl::FunctionRef<absl::Status(SealedStore&)>;

  explicit StoreWorker(env::Env& env)
      : env_(env), changed_(env.executor()), work_(env.executor()) {}

  // Once, before Run. Requires store::CheckLocation for archive-url. A request that fails is repeated for `patience`.
  void Start(const config::Options& options, Duration patience);

  // Runs `job` on the worker, after those of earlier callers. It may use the caller's variables, but nothing else of executor 0. Parks.
  absl::Status Run(Job job);
  bool busy() const { return busy_; }

 private:
  size_t home() const { return env_.executor().Count() - 1; }
  void Serve(const config::Options& options, Duration patience);

  env::Env& env_;
  // ---- executor 0's ----
  bool busy_ = false;
  std::optional<absl::Status> result_;
  WaitQueue changed_;
  // ---- the worker's ----
  const Job* job_ = nullptr;
  WaitQueue work_;
};

}  // namespace norn::net::archive
