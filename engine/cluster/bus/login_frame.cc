#include "engine/cluster/bus/login_frame.h"

#include "engine/base/check.h"
#include "engine/session/peer_proof.h"

namespace norn::cluster {
namespace {

constexpr char kLoginPadding = '-';
static_assert(kLoginIdBytes == kNodeIdChars);
static_assert(kLoginFrameBytes ==
              kLoginSignature.size() + 1 + kClusterSecretsMax * kLoginProofBytes);

bool ReadIdAndNonce(std::string_view text, LoginFrame& frame) {
  const std::optional<NodeId> id = NodeId::Parse(text.substr(0, kNodeIdChars));
  if (!id) return false;
  frame.id = *id;
  frame.nonce = text.substr(kNodeIdChars);
  return IsLoginHex(frame.nonce, kLoginNonceBytes);
}

bool ReadLoginProofs(std::string_view text, LoginFrame& frame) {
  for (; !text.empty(); text.remove_prefix(kLoginProofBytes)) {
    frame.proofs.emplace_back(text.substr(0, kLoginProofBytes));
    if (!IsLoginHex(frame.proofs.back(), kLoginProofBytes)) return false;
  }
  return !frame.proofs.empty();
}

bool ReadLoginAnswer(std::string_view text, LoginFrame& frame) {
  if (text.size() != kLoginProofBytes + 1) return false;
  for (const Standing known :
       {Standing::kEmpty, Standing::kAlone, Standing::kJoining, Standing::kServing}) {
    if (text.back() != static_cast<char>(known)) continue;
    frame.standing = known;
    return ReadLoginProofs(text.substr(0, kLoginProofBytes), frame);
  }
  return false;
}

bool ReadLoginText(std::string_view text, LoginFrame& frame) {
  switch (frame.step) {
    case LoginFrame::Step::kHello:
    case LoginFrame::Step::kOffer:
    case LoginFrame::Step::kPassword:
    case LoginFrame::Step::kChallenge:
      return ReadIdAndNonce(text, frame);
    case LoginFrame::Step::kProofs:
      return ReadLoginProofs(text, frame);
    case LoginFrame::Step::kAnswer:
      return ReadLoginAnswer(text, frame);
    case LoginFrame::Step::kNoSecret:
    case LoginFrame::Step::kWrong:
    case LoginFrame::Step::kRequired:
    case LoginFrame::Step::kProtected:
      return text.empty();
  }
  return false;
}

}  // namespace

std::string EncodeLoginFrame(const LoginFrame& frame) {
  std::string bytes(kLoginSignature);
  bytes += static_cast<char>(frame.step);
  bytes += frame.id.str() + frame.nonce;
  for (const std::string& proof : frame.proofs) bytes += proof;
  if (frame.step == LoginFrame::Step::kAnswer) bytes += static_cast<char>(frame.standing);
  CHECK(bytes.size() <= kLoginFrameBytes);
  bytes.resize(kLoginFrameBytes, kLoginPadding);
  CHECK(DecodeLoginFrame(bytes) == frame);
  return bytes;
}

std::optional<LoginFrame> DecodeLoginFrame(std::string_view bytes) {
  if (bytes.size() != kLoginFrameBytes || !bytes.starts_with(kLoginSignature)) return std::nullopt;
  LoginFrame frame{.step = static_cast<LoginFrame::Step>(bytes[kLoginSignature.size()])};
  std::string_view text = bytes.substr(kLoginSignature.size() + 1);
  while (text.ends_with(kLoginPadding)) text.remove_suffix(1);
  if (!ReadLoginText(text, frame)) return std::nullopt;
  return frame;
}

}  // namespace norn::cluster
