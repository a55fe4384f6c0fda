#include "engine/cluster/bus/login_frame.h"

#include <gtest/gtest.h>

#include "engine/cluster/bus/bus_codec.h"

namespace norn::cluster {
namespace {

std::vector<LoginFrame> OneLoginFrameOfEachStep() {
  const NodeId id = NodeId::Parse(std::string(40, 'z')).value();
  const std::string nonce(32, '1');
  const std::string proof(64, 'a');
  return {{.step = LoginFrame::Step::kHello, .id = id, .nonce = nonce},
          {.step = LoginFrame::Step::kOffer, .id = id, .nonce = nonce},
          {.step = LoginFrame::Step::kChallenge, .id = id, .nonce = nonce},
          {.step = LoginFrame::Step::kProofs, .proofs = {proof}},
          {.step = LoginFrame::Step::kProofs, .proofs = {proof, std::string(64, 'b')}},
          {.step = LoginFrame::Step::kAnswer, .proofs = {proof}, .standing = Standing::kServing},
          {.step = LoginFrame::Step::kNoSecret},
          {.step = LoginFrame::Step::kWrong},
          {.step = LoginFrame::Step::kRequired}};
}

TEST(LoginFrames, ReadBackAndAreNoBusMessages) {
  for (const LoginFrame& frame : OneLoginFrameOfEachStep()) {
    const std::string bytes = EncodeLoginFrame(frame);
    EXPECT_EQ(DecodeLoginFrame(bytes), frame) << bytes;
    EXPECT_FALSE(NextBusMessageBytes(bytes, SIZE_MAX).ok()) << bytes;
  }
}

TEST(LoginFrames, AWrongByteOrLengthIsRefused) {
  for (const LoginFrame& frame : OneLoginFrameOfEachStep()) {
    const std::string bytes = EncodeLoginFrame(frame);
    EXPECT_FALSE(DecodeLoginFrame(bytes + "-"));
    for (size_t at = 0; at < bytes.size(); ++at) {
      std::string changed = bytes;
      changed[at] = '!';
      EXPECT_FALSE(DecodeLoginFrame(changed)) << changed;
      EXPECT_FALSE(DecodeLoginFrame(bytes.substr(0, at)));
    }
  }
}

}  // namespace
}  // namespace norn::cluster
