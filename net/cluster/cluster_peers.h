#pragma once
// Answers the questions of links to other nodes (net/peer/directory.h) from the member's view, which it reads on executor 0.

#include <map>
#include <string>

#include "engine/cluster/flight/recorded_member.h"
#include "engine/node/node.h"
#include "net/cluster/cluster_logins.h"
#include "net/peer/directory.h"
#include "net/peer/link_monitor.h"

namespace norn::net {

class ClusterPeers final : public PeerDirectory {
 public:
  // All outlive it. Until the member has begun, no node is known.
  ClusterPeers(Node& node, TlsEndpoint& tls, cluster::RecordedMember& member, ClusterLogins& logins)
      : node_(node), member_(member), logins_(logins), links_(node, tls, *this) {}

  std::optional<PeerNode> Find(std::string_view id) override;
  std::optional<PeerNode> FindAt(std::string_view host, int64_t port) override;
  std::optional<PeerNode> FindTarget(const cluster::Redirect& to) override;
  bool AnswersOnBus(std::string_view id, std::string_view ip) override;
  NodeKeys Keys() override;
  std::string NewNonce() override { return NewLoginNonce(node_.env().entropy()); }
  void Warn(std::string text) override;
  LinkMonitor& links() override { return links_; }

 private:
  // ---- executor 0 ----
  const cluster::ClusterNode* NodeOf(std::string_view id);
  PeerNode Describe(const cluster::ClusterNode& node);
  bool IsKnownAs(const cluster::ClusterNode& node, std::string_view host, int64_t port);
  bool HasPort(const cluster::ClusterNode& node, int64_t port);
  const cluster::ClusterNode* ExpectedTarget(const cluster::Redirect& to);
  bool Answers(const cluster::ClusterNode& node);

  Node& node_;
  cluster::RecordedMember& member_;
  ClusterLogins& logins_;
  LinkMonitor links_;
  std::map<std::string, Instant> warned_at_;
};

}  // namespace norn::net
