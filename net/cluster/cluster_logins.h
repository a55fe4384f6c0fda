#pragma once
// ClusterLogins: the secrets of this node, and its record of the links that it refused.
//
// Lives on executor 0.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/session/peer_proof.h"
#include "engine/shard/executor_state.h"

namespace norn::net {

class ClusterLogins {
 public:
  // Both outlive it.
  ClusterLogins(ExecutorState& state, cluster::RecordedMember& member)
      : state_(state), member_(member) {}

  // A replica connects to its primary before its member has begun.
  void SetRememberedId(std::string id) { keys_.id = std::move(id); }

  NodeKeys Keys() const;
  void NoteRefused(std::string_view address, std::string_view why);

 private:
  ExecutorState& state_;
  cluster::RecordedMember& member_;
  NodeKeys keys_;
};

}  // namespace norn::net
