#include "net/peer/peer_error.h"

#include <gtest/gtest.h>

namespace norn::net {
namespace {

TEST(PeerErrors, ARefusalCarriesTheCauseOfItsReply) {
  const auto cause = [](std::string_view reply) { return PeerErrorOf(RefusalOfPeer(reply)); };
  EXPECT_EQ(cause("NOAUTH Authentication required."), PeerError::kDenied);
  EXPECT_EQ(cause("TRYAGAIN the sender is not a member here"), PeerError::kUnknownSender);
  EXPECT_EQ(cause("LOADING Valkey is loading the dataset in memory"), PeerError::kBusy);
  EXPECT_EQ(cause("ERR max number of clients reached"), PeerError::kBusy);
  EXPECT_EQ(cause("ERR unknown command 'NODESHARE', with args beginning with:"),
            PeerError::kTooOld);
  EXPECT_EQ(cause("BUSYKEY Target key name already exists."), PeerError::kRefused);
}

TEST(PeerErrors, TheMessageDecidesNothing) {
  EXPECT_EQ(PeerErrorOf(absl::UnavailableError("is too old, TRYAGAIN")), PeerError::kUnreachable);
  EXPECT_EQ(PeerErrorOf(RefusalOfPeer("ERR the user 'BUSY' is too old")), PeerError::kRefused);
  EXPECT_EQ(PeerErrorOf(WithPeerError(absl::UnknownError(""), PeerError::kTooOld)),
            PeerError::kTooOld);
}

}  // namespace
}  // namespace norn::net
