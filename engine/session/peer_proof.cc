#include "engine/session/peer_proof.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "engine/base/check.h"
#include "engine/base/sha256.h"

namespace norn {
namespace {

// By LinkKind. They are sent, so they never change.
constexpr std::array<std::string_view, 8> kLinkKindNames = {
    "bus", "replication", "slots", "keys", "query", "endpoint", "shared", "forward"};

}  // namespace

std::string_view NameOf(LinkKind kind) { return kLinkKindNames.at(static_cast<size_t>(kind)); }

std::optional<LinkKind> ParseLinkKind(std::string_view name) {
  const auto found = std::ranges::find(kLinkKindNames, name);
  if (found == kLinkKindNames.end()) return std::nullopt;
  return static_cast<LinkKind>(found - kLinkKindNames.begin());
}

bool IsLoginId(std::string_view text) {
  return text.size() == kLoginIdBytes &&
         text.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz") == text.npos;
}

bool IsLoginHex(std::string_view text, size_t bytes) {
  return text.size() == bytes && text.find_first_not_of("0123456789abcdef") == text.npos;
}

std::string NewLoginNonce(env::Entropy& entropy) {
  const uint64_t high = entropy.Next();
  const uint64_t low = entropy.Next();
  return fmt::format("{:016x}{:016x}", high, low);
}

std::string LoginProof(std::string_view secret, std::string_view cluster, const LoginTerms& terms,
                       LoginSide side) {
  CHECK(terms.from.size() == kLoginIdBytes);
  CHECK(terms.to.size() == kLoginIdBytes);
  CHECK(terms.from_nonce.size() == kLoginNonceBytes);
  CHECK(terms.to_nonce.size() == kLoginNonceBytes);
  // Only the last part may hold a blank, so different terms give different texts.
  return HmacSha256Hex(
      secret, fmt::format("norn-login-1 {} {} {} {} {} {} {}",
                          side == LoginSide::kConnects ? "connects" : "accepts", NameOf(terms.kind),
                          terms.from, terms.to, terms.from_nonce, terms.to_nonce, cluster));
}

std::vector<std::string> OfferProofs(const NodeKeys& keys, const LoginTerms& terms) {
  std::vector<std::string> offers;
  offers.reserve(keys.secrets.size());
  for (const std::string& secret : keys.secrets) {
    offers.push_back(LoginProof(secret, keys.cluster, terms, LoginSide::kConnects));
  }
  return offers;
}

std::optional<size_t> FindProvenSecret(const NodeKeys& keys, const LoginTerms& terms,
                                       LoginSide side, std::span<const std::string_view> proofs) {
  for (size_t i = 0; i < keys.secrets.size(); ++i) {
    const std::string expected = LoginProof(keys.secrets[i], keys.cluster, terms, side);
    for (const std::string_view proof : proofs) {
      if (EqualInConstantTime(proof, expected)) return i;
    }
  }
  return std::nullopt;
}

}  // namespace norn
