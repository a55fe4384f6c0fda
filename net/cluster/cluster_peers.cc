#include "net/cluster/cluster_peers.h"

#include <utility>

#include "net/wire/zero.h"

namespace norn::net {
namespace {

constexpr Duration kPeerWarningPeriod = Duration::Seconds(60);

}  // namespace

std::optional<PeerNode> ClusterPeers::Find(std::string_view id) {
  std::optional<PeerNode> peer;
  AtZero(node_.env().executor(), [&] {
    if (const cluster::ClusterNode* node = NodeOf(id)) peer = Describe(*node);
  });
  return peer;
}

std::optional<PeerNode> ClusterPeers::FindAt(std::string_view host, int64_t port) {
  std::optional<PeerNode> peer;
  AtZero(node_.env().executor(), [&] {
    if (member_ == nullptr) return;
    for (const auto& [id, node] : member_->view().nodes()) {
      if (IsKnownAs(node, host, port) && (!peer || Answers(node))) peer = Describe(node);
    }
  });
  return peer;
}

std::optional<PeerNode> ClusterPeers::FindTarget(const cluster::Redirect& to) {
  const bool nameless = to.host().empty() || to.host() == "?";
  std::optional<PeerNode> peer;
  AtZero(node_.env().executor(), [&] {
    if (member_ == nullptr) return;
    const auto fits = [&](const cluster::ClusterNode& node) {
      return nameless ? HasPort(node, to.port()) : IsKnownAs(node, to.host(), to.port());
    };
    const cluster::ClusterNode* target = ExpectedTarget(to);
    if (target == nullptr || !fits(*target)) {
      target = nullptr;
      for (const auto& [id, node] : member_->view().nodes()) {
        if (!fits(node)) continue;
        if (nameless && target != nullptr) return;  // a port that several have names none
        if (target == nullptr || Answers(node)) target = &node;
      }
    }
    if (target != nullptr) peer = Describe(*target);
  });
  return peer;
}

// Where this node itself would send that redirect; null: it would not.
const cluster::ClusterNode* ClusterPeers::ExpectedTarget(const cluster::Redirect& to) {
  const cluster::Topology& view = member_->view();
  if (to.kind == cluster::Redirect::Kind::kMoved) return view.OwnerOf(to.slot);
  if (member_->slots().importing().contains(to.slot)) return &view.self();
  const auto open = member_->slots().migrating().find(to.slot);
  if (open == member_->slots().migrating().end()) return nullptr;
  return view.Find(view.LeaderOfShardOf(open->second));
}

bool ClusterPeers::HasPort(const cluster::ClusterNode& node, int64_t port) {
  const PeerNode peer = Describe(node);
  return port != 0 && (port == peer.port || port == peer.tls_port ||
                       port == member_->report().ClientPort(node, /*tls=*/false) ||
                       port == member_->report().ClientPort(node, /*tls=*/true));
}

bool ClusterPeers::AnswersOnBus(std::string_view id, std::string_view ip) {
  bool answers = false;
  AtZero(node_.env().executor(), [&] {
    const cluster::ClusterNode* const node = NodeOf(id);
    answers = node != nullptr && Describe(*node).ip == ip && Answers(*node);
  });
  return answers;
}

NodeKeys ClusterPeers::Keys() {
  NodeKeys keys;
  AtZero(node_.env().executor(), [&] { keys = logins_.Keys(); });
  return keys;
}

void ClusterPeers::Warn(std::string text) {
  AtZero(node_.env().executor(), [&] {
    const Instant now = node_.env().clock().Now();
    std::erase_if(warned_at_,
                  [now](const auto& said) { return now - said.second >= kPeerWarningPeriod; });
    const auto [said, is_new] = warned_at_.try_emplace(std::move(text), now);
    if (is_new) node_.state(0).log.Warning("{}", said->first);
  });
}

const cluster::ClusterNode* ClusterPeers::NodeOf(std::string_view id) {
  const std::optional<cluster::NodeId> parsed = cluster::NodeId::Parse(id);
  return parsed && member_ != nullptr ? member_->view().Find(*parsed) : nullptr;
}

PeerNode ClusterPeers::Describe(const cluster::ClusterNode& node) {
  const bool self = &node == &member_->view().self();
  const cluster::NodeEndpoint& endpoint = self ? member_->options().announced : node.endpoint;
  const cluster::FailureDetector& detector = member_->detector();
  return {.id = node.id.str(),
          .ip = self ? member_->report().OwnIp() : endpoint.ip,
          .port = endpoint.port,
          .tls_port = endpoint.tls_port,
          .up = node.health == cluster::Health::kUp,
          .norn = node.told.norn_level > 0,
          .busy = detector.IsBusy(node.id, node_.env().clock().Now()),
          .asked_at = detector.PingSentAt(node.id).value_or(Instant::Never()),
          .offset = node.offset};
}

bool ClusterPeers::IsKnownAs(const cluster::ClusterNode& node, std::string_view host,
                             int64_t port) {
  const PeerNode peer = Describe(node);
  if (host.empty() || !HasPort(node, port)) return false;
  return host == peer.ip || host == node.told.hostname ||
         host == member_->report().ClientIp(node, /*ipv6=*/false) ||
         host == member_->report().ClientIp(node, /*ipv6=*/true);
}

bool ClusterPeers::Answers(const cluster::ClusterNode& node) {
  return &node == &member_->view().self() || member_->AnswersOnLink(node.id);
}

}  // namespace norn::net
