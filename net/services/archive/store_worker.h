#pragma once
// StoreWorker: a fiber on the node's last executor that owns one connection to the archive, so that compression and encryption do not
// delay the journal on executor 0.

#include <cstddef>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/fiber/wait_queue.h"
#include "net/store/object_store.h"

namespace norn::net::archive {

// How many a node has. With a directory, each may block a thread of the disk.
inline constexpr size_t kStoreWorkers = 4;

class StoreWorker {
 public:
  using Job = absl::FunctionRef<absl::Status(store::ObjectStore&)>;

  explicit StoreWorker(env::Env& env)
      : env_(env), changed_(env.executor()), work_(env.executor()) {}

  // Once, before Run. Requires store::CheckLocation for archive-url.
  void Start(const config::Options& options);

  // Runs `job` on the worker, after those of earlier callers. It may use the caller's variables, but nothing else of executor 0. Parks.
  absl::Status Run(Job job);
  bool busy() const { return busy_; }

 private:
  size_t home() const { return env_.executor().Count() - 1; }
  void Serve(const config::Options& options);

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
