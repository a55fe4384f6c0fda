#pragma once
// Whether a session is a link from another node of this cluster, and from which. NODEAUTH makes it one (peer_proof.h).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/session/session.h"

namespace norn {

// What a link between nodes is for. A login for one kind does not hold for another.
enum class LinkKind : uint8_t {
  kBus,
  kReplication,
  kSlots,     // slots that move in one piece
  kKeys,      // slots that move key by key
  kQuery,     // search, time series, remote write
  kEndpoint,  // commands of an endpoint's clients
  kShared,    // users, scripts and settings that spread
  kForward,   // an endpoint's frames (net/endpoint/frames.h) follow the login
};

std::string_view NameOf(LinkKind kind);
std::optional<LinkKind> ParseLinkKind(std::string_view name);

// Links of these kinds speak for users or change them, so they need PeerOf even in a cluster without a secret.
inline bool GrantsRights(LinkKind kind) {
  return kind == LinkKind::kEndpoint || kind == LinkKind::kShared || kind == LinkKind::kForward;
}

// What one login is about. Both proofs cover all of it.
struct LoginTerms {
  LinkKind kind = LinkKind::kBus;
  std::string from = {};  // the id of the node that connects
  std::string to = {};    // the id of the node that accepts
  std::string from_nonce = {};
  std::string to_nonce = {};
};

struct PeerLink {
  enum class State : uint8_t {
    kChallenged,  // its proof is awaited
    kProven,      // it knows cluster-secret; its session has no user, and all rights
    kClaimed,     // no secret is required, and its user has all rights
  };

  State state = State::kChallenged;
  LoginTerms terms = {};

  LinkKind kind() const { return terms.kind; }
  const std::string& node() const { return terms.from; }
};

// Returns null unless the session is a node of this cluster, which may then speak for any user. A session that loses a right is no
// longer one, so ask for each command. Valid until the session's next command.
inline const PeerLink* PeerOf(const Session& session) {
  const PeerLink* const link = session.peer_link.get();
  const bool done = link != nullptr && link->state != PeerLink::State::kChallenged;
  return done && session.unrestricted ? link : nullptr;
}

// Such a session has no user. What it subscribes to has none either, so it may not become a user's short of RESET.
inline bool IsProvenPeer(const Session& session) {
  return PeerOf(session) != nullptr && session.user == nullptr;
}
inline constexpr std::string_view kPeerStaysPeer = "ERR a link between nodes cannot log in again";

}  // namespace norn
