#pragma once
// ClusterLogins: what this node logs in with, and its record of the links that were refused.
//
// Lives on executor 0.

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/cluster/names/standing.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/session/peer_proof.h"

namespace norn::net {

class ClusterLogins {
 public:
  // Both outlive it.
  ClusterLogins(ExecutorState& state, cluster::RecordedMember& member)
      : state_(state), member_(member) {}

  // Takes the secrets of these options, or of their file. After an error, which says what is wrong, nothing has changed. Parks.
  absl::Status Apply(const config::Options& options);
  // A replica connects to its primary before its member has begun.
  void SetRememberedId(std::string id) { keys_.id = std::move(id); }
  void SetHasKeys(bool has_keys) { has_keys_ = has_keys; }

  NodeKeys Keys() const;
  bool has_secret() const { return !keys_.secrets.empty(); }
  // Of a link that has logged in with that secret, or without one (empty): whether it may stay, and whether it would also stay if
  // only the current secret counted.
  bool Admits(std::string_view secret) const;
  bool IsCurrent(std::string_view secret) const {
    return !has_secret() || secret == keys_.secrets.front();
  }
  // These two require that the member has begun.
  cluster::Standing Standing() const;
  size_t CountMembers() const { return member_->view().nodes().size(); }
  Duration node_timeout() const { return member_->options().topology.node_timeout; }

  // As ClusterControl::NoteRefusedLink. The port of `address` is left out.
  void NoteRefused(std::string_view address, std::string_view why);
  // Returns lines for INFO; none if there is no secret and nothing was refused.
  std::string Info(size_t links_to_renew) const;

 private:
  ExecutorState& state_;
  cluster::RecordedMember& member_;
  NodeKeys keys_;
  bool has_keys_ = true;  // until it is known
  uint64_t refused_ = 0;
  std::string last_refusal_;
  std::set<std::string> logged_;  // refusals since logged_since_
  Instant logged_since_ = {};
};

}  // namespace norn::net
