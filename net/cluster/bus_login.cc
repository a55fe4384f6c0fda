#include "net/cluster/bus_login.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/check.h"

namespace norn::net {
namespace {

using cluster::LoginFrame;
using LoginStep = cluster::LoginFrame::Step;

absl::Status SecretsDiffer() {
  return absl::UnauthenticatedError("cluster-secret or cluster-name differs");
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

std::optional<size_t> SecretOfFrame(const BusLogin& login, const LoginTerms& terms, LoginSide side,
                                    const LoginFrame& frame) {
  const std::vector<std::string_view> proofs(frame.proofs.begin(), frame.proofs.end());
  return FindProvenSecret(login.keys, terms, side, proofs);
}

cluster::NodeId OwnLoginId(const BusLogin& login) {
  CHECK(!login.keys.secrets.empty());
  return cluster::NodeId::Parse(login.keys.id).value();
}

absl::StatusOr<BusPeer> AcceptWithoutLogin(const BusLogin& login, std::string first_bytes) {
  if (!login.keys.required) return BusPeer{.unread = std::move(first_bytes)};
  return absl::UnauthenticatedError("it does not log in: it has no cluster-secret, or is Valkey");
}

}  // namespace

absl::StatusOr<BusPeer> LogInOnBus(const BusLogin& login, const cluster::NodeId& expected) {
  const LoginFrame hello{.step = login.keys.required ? LoginStep::kHello : LoginStep::kOffer,
                         .id = OwnLoginId(login),
                         .nonce = NewLoginNonce(login.entropy)};
  const absl::StatusOr<LoginFrame> challenge = ExchangeLoginFrames(login, hello);
  if (!challenge.ok()) return challenge.status();
  if (challenge->step == LoginStep::kNoSecret) {
    if (login.keys.required) return absl::UnauthenticatedError("it has no cluster-secret");
    return BusPeer{};
  }
  if (challenge->step != LoginStep::kChallenge) return NoLoginFrame();
  // S3 of peer_proof.h: a proof for another node could be relayed there.
  if (!expected.empty() && challenge->id != expected) return absl::NotFoundError("another node");
  const LoginTerms terms{.kind = LinkKind::kBus,
                         .from = login.keys.id,
                         .to = challenge->id.str(),
                         .from_nonce = hello.nonce,
                         .to_nonce = challenge->nonce};
  const absl::StatusOr<LoginFrame> answer = ExchangeLoginFrames(
      login, {.step = LoginStep::kProofs, .proofs = OfferProofs(login.keys, terms)});
  if (!answer.ok()) return answer.status();
  const std::optional<size_t> secret = SecretOfFrame(login, terms, LoginSide::kAccepts, *answer);
  if (answer->step != LoginStep::kAnswer || !secret) return SecretsDiffer();
  return BusPeer{
      .id = challenge->id, .secret = login.keys.secrets[*secret], .standing = answer->standing};
}

absl::StatusOr<BusPeer> AcceptBusLogin(const BusLogin& login, cluster::Standing own) {
  std::string first;
  if (absl::Status read = ReadLoginBytes(login, cluster::kLoginSignature.size(), first);
      !read.ok()) {
    return read;
  }
  if (first != cluster::kLoginSignature) return AcceptWithoutLogin(login, std::move(first));
  const absl::StatusOr<LoginFrame> hello = ReadLoginFrame(login, std::move(first));
  if (!hello.ok()) return hello.status();
  if (hello->step != LoginStep::kHello && hello->step != LoginStep::kOffer) return NoLoginFrame();
  const LoginTerms terms{.kind = LinkKind::kBus,
                         .from = hello->id.str(),
                         .to = login.keys.id,
                         .from_nonce = hello->nonce,
                         .to_nonce = NewLoginNonce(login.entropy)};
  const absl::StatusOr<LoginFrame> offers = ExchangeLoginFrames(
      login, {.step = LoginStep::kChallenge, .id = OwnLoginId(login), .nonce = terms.to_nonce});
  if (!offers.ok()) return offers.status();
  if (offers->step != LoginStep::kProofs) return NoLoginFrame();
  const std::optional<size_t> found = SecretOfFrame(login, terms, LoginSide::kConnects, *offers);
  if (!found) {
    SendLoginFrame(login, {.step = LoginStep::kWrong}).IgnoreError();
    return SecretsDiffer();
  }
  const std::string& secret = login.keys.secrets[*found];
  const std::string proof = LoginProof(secret, login.keys.cluster, terms, LoginSide::kAccepts);
  const LoginFrame answer{.step = LoginStep::kAnswer, .proofs = {proof}, .standing = own};
  if (absl::Status sent = SendLoginFrame(login, answer); !sent.ok()) return sent;
  return BusPeer{.id = hello->id, .secret = secret};
}

}  // namespace norn::net
