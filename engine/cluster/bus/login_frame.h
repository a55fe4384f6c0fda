#pragma once
// The login at the start of a bus link (engine/session/peer_proof.h), as bytes. Every frame has the same length, so a stranger cannot
// make a node allocate:
//
//   "NLg1" | step, 1 byte | 128 bytes of text, padded with '-'
//
// No bus message begins like that, so a node that knows no login ends the link.
//
// Runs anywhere; never parks.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/standing.h"

namespace norn::cluster {

inline constexpr std::string_view kLoginSignature = "NLg1";
inline constexpr size_t kLoginFrameBytes = 133;

struct LoginFrame {
  enum class Step : char {
    kHello = 'H',      // id, nonce; the sender requires a secret
    kOffer = 'O',      // the same, but it can do without
    kPassword = 'Q',   // the same, but it has only passwords. 0.7.0 ends the link, like Valkey
    kChallenge = 'C',  // id, nonce
    kProofs = 'P',     // one or two proofs; after kWrong, another such frame may follow
    kAnswer = 'A',     // one proof, standing
    kNoSecret = 'N',   // the sender has none; messages may follow
    kWrong = 'W',      // no proof fits
    kRequired = 'R',   // the answer to messages without a login
    kProtected = 'D',  // the sender is in protected mode
  };

  bool operator==(const LoginFrame&) const = default;

  Step step = Step::kNoSecret;
  NodeId id = {};
  std::string nonce = {};
  std::vector<std::string> proofs = {};
  Standing standing = Standing::kAlone;
};

// Requires: the frame has what its step needs, in the lengths of peer_proof.h.
std::string EncodeLoginFrame(const LoginFrame& frame);
// Returns nullopt unless the bytes are exactly one frame.
std::optional<LoginFrame> DecodeLoginFrame(std::string_view bytes);

}  // namespace norn::cluster
