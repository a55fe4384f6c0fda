#pragma once
// A single server beside the cluster, on a machine that no fault strikes. It has those options of the scenario that decide replies.

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/workloads/concurrent/dataset.h"

namespace norn::scenarios::workloads {

class ReferenceServer {
 public:
  // Starts it, and waits until it serves. Requires a scenario without TLS.
  explicit ReferenceServer(Site& site);

  std::string address() const;
  // Returns one reply for each command. A missing one ends the drill.
  std::vector<Reply> Ask(const Commands& commands);
  Reply AskOne(const Words& command) { return std::move(Ask({command})[0]); }
  // Gives the connection that name of a client library; "": none.
  void SetLibrary(std::string_view name);
  const ServerHost& host() const { return host_; }

 private:
  Site& site_;
  ServerHost& host_;
  net::RespClient client_;
  std::string library_;
};

Dataset ReadReferenceDataset(Site& site, ReferenceServer& server);

}  // namespace norn::scenarios::workloads
