#pragma once
// How two nodes prove to each other that they know cluster-secret, without sending it. The cluster bus and links to the client port
// carry the same four steps:
//
//   connects:  kind, own id, nonce
//   accepts:   own id, nonce
//   connects:  a proof for each of its secrets
//   accepts:   a proof for the secret that fitted
//
// A proof is HMAC-SHA256 (RFC 2104) over the prover's side, cluster-name and the LoginTerms.
//
//   S1  Each side chooses a nonce, so a recorded proof is of no use.
//   S2  A proof names its side, so it cannot be reflected.
//   S3  A proof names both nodes and the kind of link, so it opens no other node and no other kind of link.
//   S4  The accepting side proves last, so a stranger that connects gets nothing to test guesses against.
//
// The bytes after the login are not protected: that takes TLS.

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/env/entropy.h"
#include "engine/session/peer_link.h"

namespace norn {

// Nonces and proofs are lower-case hexadecimal; an id may have any of a-z.
inline constexpr size_t kLoginIdBytes = 40;
inline constexpr size_t kLoginNonceBytes = 32;
inline constexpr size_t kLoginProofBytes = 64;
inline constexpr size_t kClusterSecretsMax = 2;

// What a node logs in with, and checks logins against.
struct NodeKeys {
  bool operator==(const NodeKeys&) const = default;

  std::string id = {};                    // empty: the node is still starting
  std::string cluster = {};               // cluster-name
  std::vector<std::string> secrets = {};  // the current one first; empty: there is none
  bool required = false;                  // a peer without a secret is refused; implies a secret
};

enum class LoginSide : uint8_t { kConnects, kAccepts };

bool IsLoginId(std::string_view text);
bool IsLoginHex(std::string_view text, size_t bytes);
std::string NewLoginNonce(env::Entropy& entropy);

// Requires: the ids and nonces of `terms` have their lengths.
std::string LoginProof(std::string_view secret, std::string_view cluster, const LoginTerms& terms,
                       LoginSide side);
// Returns the connecting side's proofs, one for each secret.
std::vector<std::string> OfferProofs(const NodeKeys& keys, const LoginTerms& terms);
// Returns the index of the first secret for which one of `proofs` is that side's; nullopt: there is none. Compares in constant time.
std::optional<size_t> FindProvenSecret(const NodeKeys& keys, const LoginTerms& terms,
                                       LoginSide side, std::span<const std::string_view> proofs);

}  // namespace norn
