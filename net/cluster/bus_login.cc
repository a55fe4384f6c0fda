#include "net/cluster/bus_login.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/bus/bus_wire.h"

namespace norn::net {
namespace {

using cluster::LoginFrame;
using LoginStep = cluster::LoginFrame::Step;

// Enough for two secrets and all keys of passwords.
constexpr size_t kProofFramesMax = 4;
// Of the messages before the first full header.
constexpr size_t kSkippedBytesMax = size_t{1} << 20;

absl::Status SecretsDiffer(const BusSettings& settings) {
  return absl::UnauthenticatedError(
      settings.has_secret()
          ? "cluster-secret or cluster-name differs"
          : "its password differs. Give all nodes the same cluster-secret, requirepass or "
            "primaryauth, and set requirepass-previous while a password changes");
}

absl::Status NoLoginFrame() { return absl::UnauthenticatedError("it sent no valid login"); }

absl::Status LoginIoError(env::IoResult result) {
  return result.code == env::IoCode::kDeadline ? absl::DeadlineExceededError("no login in time")
                                               : absl::AbortedError("the link ended");
}

// Appends to `bytes` until it has that size.
absl::Status ReadLoginBytes(const BusLogin& login, size_t size, std::string& bytes) {
  size_t have = bytes.size();
  bytes.resize(size);
  while (have < size) {
    const env::IoResult read = login.stream.Read({&bytes[have], size - have}, login.deadline);
    if (!read.ok()) return LoginIoError(read);
    have += read.bytes;
  }
  return absl::OkStatus();
}

absl::StatusOr<LoginFrame> ReadLoginFrame(const BusLogin& login, std::string begun = {}) {
  if (absl::Status read = ReadLoginBytes(login, cluster::kLoginFrameBytes, begun); !read.ok()) {
    return read;
  }
  std::optional<LoginFrame> frame = cluster::DecodeLoginFrame(begun);
  if (!frame) return NoLoginFrame();
  return *std::move(frame);
}

absl::Status SendLoginFrame(const BusLogin& login, const LoginFrame& frame) {
  const std::string bytes = cluster::EncodeLoginFrame(frame);
  for (std::string_view rest = bytes; !rest.empty();) {
    const env::IoResult written = login.stream.Write({rest.data(), rest.size()}, login.deadline);
    if (!written.ok()) return LoginIoError(written);
    rest.remove_prefix(written.bytes);
  }
  return absl::OkStatus();
}

absl::StatusOr<LoginFrame> ExchangeLoginFrames(const BusLogin& login, const LoginFrame& frame) {
  if (absl::Status sent = SendLoginFrame(login, frame); !sent.ok()) return sent;
  return ReadLoginFrame(login);
}

std::optional<size_t> SecretOfFrame(const NodeKeys& keys, const LoginTerms& terms, LoginSide side,
                                    const LoginFrame& frame) {
  const std::vector<std::string_view> proofs(frame.proofs.begin(), frame.proofs.end());
  return FindProvenSecret(keys, terms, side, proofs);
}

LoginStep FirstLoginStep(const BusSettings& settings) {
  if (!settings.has_secret()) return LoginStep::kPassword;
  return settings.keys.required ? LoginStep::kHello : LoginStep::kOffer;
}

// Sends the proofs a frame at a time, until the peer accepts one.
absl::StatusOr<BusPeer> ProveKeys(const BusLogin& login, const NodeKeys& keys,
                                  const LoginTerms& terms) {
  const std::vector<std::string> proofs = OfferProofs(keys, terms);
  CHECK(proofs.size() <= kProofFramesMax * kClusterSecretsMax);
  for (size_t at = 0; at < proofs.size();) {
    LoginFrame offer{.step = LoginStep::kProofs};
    while (at < proofs.size() && offer.proofs.size() < kClusterSecretsMax)
      offer.proofs.push_back(proofs[at++]);
    const absl::StatusOr<LoginFrame> answer = ExchangeLoginFrames(login, offer);
    if (!answer.ok()) return answer.status();
    if (answer->step == LoginStep::kWrong) continue;
    const std::optional<size_t> secret = SecretOfFrame(keys, terms, LoginSide::kAccepts, *answer);
    if (answer->step != LoginStep::kAnswer || !secret) break;
    return BusPeer{.secret = keys.secrets[*secret], .standing = answer->standing};
  }
  return SecretsDiffer(login.settings);
}

absl::StatusOr<BusPeer> CheckProofs(const BusLogin& login, const LoginFrame& hello) {
  const LoginTerms terms{.kind = LinkKind::kBus,
                         .from = hello.id.str(),
                         .to = login.settings.keys.id,
                         .from_nonce = hello.nonce,
                         .to_nonce = NewLoginNonce(login.entropy)};
  LoginFrame reply{.step = LoginStep::kChallenge,
                   .id = cluster::NodeId::Parse(terms.to).value(),
                   .nonce = terms.to_nonce};
  for (size_t frames = 0; frames < kProofFramesMax; ++frames) {
    const absl::StatusOr<LoginFrame> offers = ExchangeLoginFrames(login, reply);
    if (!offers.ok()) return frames == 0 ? offers.status() : SecretsDiffer(login.settings);
    if (offers->step != LoginStep::kProofs) return NoLoginFrame();
    const NodeKeys keys =
        login.settings.KeysForLogin(login.settings.passwords.unproven.contains(hello.id));
    const std::optional<size_t> found = SecretOfFrame(keys, terms, LoginSide::kConnects, *offers);
    reply = {.step = LoginStep::kWrong};
    if (!found) continue;
    const std::string& secret = keys.secrets[*found];
    reply = {.step = LoginStep::kAnswer,
             .proofs = {LoginProof(secret, keys.cluster, terms, LoginSide::kAccepts)},
             .standing = login.settings.standing};
    if (absl::Status sent = SendLoginFrame(login, reply); !sent.ok()) return sent;
    return BusPeer{.id = hello.id, .secret = secret};
  }
  SendLoginFrame(login, reply).IgnoreError();
  return SecretsDiffer(login.settings);
}

absl::Status SkipBytes(const BusLogin& login, size_t count) {
  constexpr size_t kPortionBytes = 4096;
  for (std::string dropped; count > 0; count -= dropped.size()) {
    dropped.clear();
    absl::Status read = ReadLoginBytes(login, std::min(count, kPortionBytes), dropped);
    if (!read.ok()) return read;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<BusPeer> LogInOnBus(const BusLogin& login, const cluster::NodeId& expected) {
  const NodeKeys keys = login.settings.KeysForLogin(/*with_retired=*/!expected.empty());
  CHECK(!keys.secrets.empty());
  const LoginFrame hello{.step = FirstLoginStep(login.settings),
                         .id = cluster::NodeId::Parse(keys.id).value(),
                         .nonce = NewLoginNonce(login.entropy)};
  const absl::StatusOr<LoginFrame> challenge = ExchangeLoginFrames(login, hello);
  if (!challenge.ok()) return challenge.status();
  if (challenge->step == LoginStep::kNoSecret) return BusPeer{};
  if (challenge->step == LoginStep::kRequired)
    return absl::UnauthenticatedError(kOnlyPeerHasSecret);
  if (challenge->step == LoginStep::kProtected) return absl::UnauthenticatedError(kPeerIsProtected);
  if (challenge->step != LoginStep::kChallenge) return NoLoginFrame();
  // S3 of peer_proof.h: a proof for another node could be relayed there.
  if (!expected.empty() && challenge->id != expected) return absl::NotFoundError("another node");
  absl::StatusOr<BusPeer> peer = ProveKeys(login, keys,
                                           {.kind = LinkKind::kBus,
                                            .from = keys.id,
                                            .to = challenge->id.str(),
                                            .from_nonce = hello.nonce,
                                            .to_nonce = challenge->nonce});
  if (peer.ok()) peer->id = challenge->id;
  return peer;
}

absl::StatusOr<BusPeer> AcceptBusLogin(const BusLogin& login) {
  std::string first;
  if (absl::Status read = ReadLoginBytes(login, cluster::kLoginSignature.size(), first);
      !read.ok()) {
    return read;
  }
  if (first != cluster::kLoginSignature) return BusPeer{.unread = std::move(first)};
  const absl::StatusOr<LoginFrame> hello = ReadLoginFrame(login, std::move(first));
  if (!hello.ok()) return hello.status();
  if (hello->step == LoginStep::kPassword && login.settings.keys.required)
    return absl::UnauthenticatedError("it has no cluster-secret");
  if (hello->step == LoginStep::kHello && !login.settings.has_secret()) {
    SendLoginFrame(login, {.step = LoginStep::kNoSecret}).IgnoreError();
    return absl::UnauthenticatedError(kOnlyPeerHasSecret);
  }
  const bool is_hello = hello->step == LoginStep::kHello || hello->step == LoginStep::kOffer ||
                        hello->step == LoginStep::kPassword;
  return is_hello ? CheckProofs(login, *hello) : NoLoginFrame();
}

// Valkey may publish in the short form before its first ping. The member would ignore such a message.
absl::StatusOr<ClaimedSender> ReadClaimedSender(const BusLogin& login, std::string& unread) {
  namespace wire = cluster::wire;
  for (size_t room = kSkippedBytesMax;; unread.clear()) {
    if (absl::Status read = ReadLoginBytes(login, cluster::kBusPrefixBytes, unread); !read.ok())
      return read;
    const absl::StatusOr<size_t> size = cluster::NextBusMessageBytes(unread, UINT32_MAX);
    if (!size.ok()) return NoLoginFrame();
    if ((wire::Load<uint16_t>(unread, wire::kType) & wire::kLightBit) == 0) break;
    if (*size > room) return NoLoginFrame();
    room -= *size;
    if (absl::Status skipped = SkipBytes(login, *size - unread.size()); !skipped.ok())
      return skipped;
  }
  if (absl::Status read = ReadLoginBytes(login, wire::kHeaderBytes, unread); !read.ok())
    return read;
  const std::string_view header = unread;
  const std::optional<cluster::NodeId> id =
      cluster::NodeId::Parse(header.substr(wire::kSender, cluster::kNodeIdChars));
  if (!id) return NoLoginFrame();
  const bool is_norn = header.substr(wire::kNornMark).starts_with(wire::kNornMarkBytes);
  return ClaimedSender{*id, is_norn ? wire::Load<uint16_t>(header, wire::kNornLevel) : uint16_t{0}};
}

}  // namespace norn::net
