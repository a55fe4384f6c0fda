#pragma once
// LocalCluster: what makes a norn-server the parent of a cluster (README.md). In the order of a process's life:
//
//   Prepare   before the process forks or has threads
//   AddHooks  before the parent's node starts
//   Start     after that, on a fiber of executor 0
//   Stop      after the parent's node has ended, so no client writes any more

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/config/config.h"
#include "net/node_host.h"
#include "server/env/log_file.h"
#include "server/local/supervisor.h"

namespace norn::server::local {

class LocalCluster {
 public:
  // Takes `dir`, and turns the user's configuration into the parent's. Requires IsParent. Blocks while the nodes of a parent that was
  // killed still run. An error says why the server must not start.
  static absl::StatusOr<std::unique_ptr<LocalCluster>> Prepare(config::Config* config);

  void AddHooks(net::NodeHost& host, net::ProcessHooks* hooks);
  // Starts the nodes, and parks until the cluster serves, or for half a minute.
  absl::Status Start(net::NodeHost& host);
  // Blocks. Tells whether all nodes ended cleanly.
  bool Stop() { return supervisor_->Stop(); }

 private:
  explicit LocalCluster(const config::Options& options);

  absl::Status Wire(config::Config* config);
  void Log(env::LogLevel level, std::string_view line);
  std::string Figures(net::NodeHost& host) const;

  LogFile log_;
  const env::LogLevel log_minimum_;
  std::optional<Folder> folder_;
  KeptPorts own_ports_;
  KeptPort provider_port_;
  std::unique_ptr<NodeSupervisor> supervisor_;
  std::atomic<bool> admits_clients_{false};
};

}  // namespace norn::server::local
