// NODEAUTH: the accepting side of a login between nodes at the client port (engine/session/peer_proof.h; net/peer/login.h connects).
//
//   NODEAUTH HELLO kind from to nonce   +nonce
//   NODEAUTH PROVE proof [proof]        +proof   the session has no user from here, and all rights
//   NODEAUTH CLAIM kind from to         +OK      where no secret is required, by a user that has all rights

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "engine/command/errors.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/families/cluster/cluster_handlers.h"
#include "engine/session/peer_proof.h"

namespace norn::handlers {
namespace {

void RefuseNode(CommandContext& c, std::string_view code, std::string_view why) {
  c.node.cluster()->NoteRefusedLink(c.session.peer_address, why);
  c.reply.Error(fmt::format("{} {}", code, why));
}

// Reads kind, from and to. Returns nullopt if the error has been replied.
std::optional<LoginTerms> ReadLoginTerms(CommandContext& c, const NodeKeys& keys) {
  const std::optional<LinkKind> kind = ParseLinkKind(c.word(2));
  if (!kind || kind == LinkKind::kBus || !IsLoginId(c.word(3))) {
    c.reply.Error(kSyntaxError);
    return std::nullopt;
  }
  if (c.word(4) != keys.id) {
    c.reply.Error("WRONGNODE this is not the node that the link is meant for");
    return std::nullopt;
  }
  return LoginTerms{.kind = *kind, .from = std::string(c.word(3)), .to = keys.id};
}

void ChallengeNode(CommandContext& c, const NodeKeys& keys) {
  if (keys.secrets.empty()) return c.reply.Error("NOSECRET this node has no cluster-secret");
  if (!IsLoginHex(c.word(5), kLoginNonceBytes)) return c.reply.Error(kSyntaxError);
  std::optional<LoginTerms> terms = ReadLoginTerms(c, keys);
  if (!terms) return;
  terms->from_nonce = c.word(5);
  terms->to_nonce = NewLoginNonce(c.node.env().entropy());
  c.reply.Simple(terms->to_nonce);
  c.session.peer_link = std::make_shared<PeerLink>(PeerLink{.terms = *std::move(terms)});
}

void CheckNodeProof(CommandContext& c, const NodeKeys& keys, std::shared_ptr<PeerLink> link) {
  if (link == nullptr || link->state != PeerLink::State::kChallenged) {
    return c.reply.Error("ERR NODEAUTH PROVE without NODEAUTH HELLO");
  }
  const std::optional<size_t> secret =
      FindProvenSecret(keys, link->terms, LoginSide::kConnects, c.words.subspan(2));
  if (!secret) return RefuseNode(c, "WRONGSECRET", "cluster-secret or cluster-name differs");
  link->state = PeerLink::State::kProven;
  c.session.LogIn(nullptr);
  c.reply.Simple(LoginProof(keys.secrets[*secret], keys.cluster, link->terms, LoginSide::kAccepts));
  c.session.peer_link = std::move(link);
}

void AcceptNodeClaim(CommandContext& c, const NodeKeys& keys) {
  if (keys.required) return RefuseNode(c, "NOAUTH", "it does not prove cluster-secret");
  if (!c.session.authenticated) return c.reply.Error("NOAUTH Authentication required.");
  if (!c.session.unrestricted) {
    return RefuseNode(c, "NOPERM", "without cluster-secret, primaryuser needs all rights");
  }
  std::optional<LoginTerms> terms = ReadLoginTerms(c, keys);
  if (!terms) return;
  c.session.peer_link = std::make_shared<PeerLink>(
      PeerLink{.state = PeerLink::State::kClaimed, .terms = *std::move(terms)});
  c.reply.Ok();
}

}  // namespace

bool IsSecretOfNodeAuth(std::span<const std::string_view>, size_t at) { return at >= 2; }

void NodeAuth(CommandContext& c) {
  ClusterControl* const cluster = c.node.cluster();
  if (cluster == nullptr) return c.reply.Error("ERR This instance has cluster support disabled");
  if (IsProvenPeer(c.session)) return c.reply.Error(kPeerStaysPeer);
  const NodeKeys keys = cluster->Keys();
  // A challenge is good for one try.
  std::shared_ptr<PeerLink> before = std::exchange(c.session.peer_link, nullptr);
  if (keys.id.empty()) return c.reply.Error(kStillLoading);
  if (WordIs(c.word(1), "hello") && c.count() == 6) return ChallengeNode(c, keys);
  if (WordIs(c.word(1), "claim") && c.count() == 5) return AcceptNodeClaim(c, keys);
  if (WordIs(c.word(1), "prove") && c.count() <= 2 + kClusterSecretsMax) {
    return CheckNodeProof(c, keys, std::move(before));
  }
  c.reply.Error(kSyntaxError);
}

}  // namespace norn::handlers
