#include "net/services/elastic/provider/fleet_protocol.h"

#include <gtest/gtest.h>

namespace norn::net::elastic {
namespace {

TEST(FleetSeal, OpensOnlyWithTheSameSecretNoncesAndSide) {
  const FleetSeal seal{"secret", "server", "client"};
  const std::string sealed = seal.Close(LoginSide::kConnects, "message");
  EXPECT_EQ(seal.Open(LoginSide::kConnects, sealed), "message");
  EXPECT_FALSE(seal.Open(LoginSide::kAccepts, sealed));
  EXPECT_FALSE(seal.Open(LoginSide::kConnects, "M" + sealed.substr(1)));
  EXPECT_FALSE(seal.Open(LoginSide::kConnects, "short"));
  for (const FleetSeal other :
       {FleetSeal{"other", "server", "client"}, FleetSeal{"secret", "other", "client"},
        FleetSeal{"secret", "server", "other"}}) {
    EXPECT_FALSE(other.Open(LoginSide::kConnects, sealed));
  }
}

TEST(FleetProtocol, TellsAnotherVersionFromOtherErrors) {
  const auto again = [](const absl::StatusOr<Fleet>& response) {
    return DecodeFleetResponse(EncodeFleetResponse(response));
  };
  EXPECT_EQ(again(absl::AbortedError("old")).status(), absl::AbortedError("old"));
  EXPECT_EQ(again(absl::OutOfRangeError("full")).status(), absl::UnavailableError("full"));
  EXPECT_EQ(again(Fleet{.size = 3, .version = "v", .name = "n", .zones = {{2, "b"}}})->zones.at(2),
            "b");
  EXPECT_TRUE(absl::IsDataLoss(DecodeFleetResponse("").status()));
}

}  // namespace
}  // namespace norn::net::elastic
