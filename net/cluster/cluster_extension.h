#pragma once
// ClusterExtension: how a part above the cluster adds subcommands to CLUSTER and lines to INFO cluster.
//
// Executor 0.

#include <span>
#include <string>
#include <string_view>

#include "engine/command/cluster_control.h"
#include "engine/session/reply.h"

namespace norn::net {

class ClusterExtension {
 public:
  virtual ~ClusterExtension() = default;

  // Returns false if the subcommand is not its own. Otherwise it writes exactly one reply. May park.
  virtual bool RunClusterCommand(ClusterOrder /*order*/, std::span<const std::string_view> /*args*/,
                                 Session& /*session*/, ReplyWriter& /*reply*/) {
    return false;
  }
  // The cluster has carried out a client's subcommand. May park only for RESET.
  virtual void OnClusterCommand(ClusterOrder /*order*/) {}
  // The member has had an input, as it has at least every 100 ms. Never parks, and must be cheap.
  virtual void OnMemberInput() {}
  // Returns lines of INFO cluster. Never parks.
  virtual std::string ClusterInfoLines() { return {}; }
};

}  // namespace norn::net
