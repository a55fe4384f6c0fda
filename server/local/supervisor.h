#pragma once
// NodeSupervisor: keeps nodes 0 to size-1 running as child processes, and relays their logs. It has a thread of its own, so that starting a
// process or deleting a directory delays no client of the endpoint.
//
//   N1  A node's directory is deleted only after Resize has put the node above the size.
//   N2  The nodes are stopped all at once: then none waits for an election (P4 of engine/cluster/member/planned_stop.h), and primaries
//       wait for their replicas.
//
// The public calls come from one other thread.

#include <sys/types.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "engine/config/config.h"
#include "server/local/folder.h"
#include "server/local/log_tail.h"
#include "server/local/ports.h"

namespace norn::server::local {

class NodeSupervisor {
 public:
  using Log = std::function<void(env::LogLevel, std::string_view)>;  // any thread

  // `folder` must outlive this object. `first`: the ports of node 0, whose bus is a seed.
  NodeSupervisor(const Folder& folder, config::Config user, Wiring wiring, KeptPorts first,
                 Log log);

  // Requires BlockShutdownSignals, and a later Stop.
  void Start(uint32_t size);
  // Both return at once. A size is at least 1.
  void Resize(uint32_t size);
  void NoteFounded();
  // Blocks until all nodes have ended, and tells whether they did so cleanly. Meanwhile SIGTERM is passed on, and SIGINT kills them.
  // Requires that no other thread waits for these signals.
  bool Stop();

  struct Figures {
    uint32_t nodes = 0;
    uint32_t running = 0;
    uint64_t restarts = 0;
  };
  Figures figures() const;

 private:
  using Clock = std::chrono::steady_clock;
  struct Orders {
    uint32_t size = 0;
    uint32_t lowest_size =
        0;  // since the thread last checked: nodes from there on are released, even if the size has grown again
    bool founded = false;
    bool stop = false;
  };
  struct Child {
    LogTail log;
    std::optional<KeptPorts> ports = std::nullopt;
    pid_t pid = 0;  // 0: it is down
    Clock::time_point started_at = {};
    Clock::time_point start_at = {};
    Clock::duration pause = {};
  };

  void Run();
  Orders AwaitOrders();
  void Follow(const Orders& orders);
  void ReleaseLast();
  void Poll(uint32_t number);
  absl::Status Launch(uint32_t number);
  void BackOff(uint32_t number, std::string_view what);
  void RepeatLog(uint32_t number);
  void StopAll();
  void SignalAll(int signal) const;
  // Returns the names of those that still run.
  std::string ReapStopped();
  void Notice(const std::string& line) const { log_(env::LogLevel::kNotice, line); }
  void Warn(const std::string& line) const { log_(env::LogLevel::kWarning, line); }

  const Folder& folder_;
  const config::Config user_;
  const Log log_;

  // ---- the thread's own ----
  Wiring wiring_;
  std::vector<Child> children_;                            // by number
  std::map<std::string, Clock::time_point> warned_until_;  // nodes tend to log the same warnings
  uint64_t restarts_ = 0;
  bool stopped_cleanly_ = true;

  mutable std::mutex mutex_;
  std::condition_variable ordered_;
  Orders orders_;
  Figures figures_;
  std::thread thread_;
};

}  // namespace norn::server::local
