#include "net/status/model/failover_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace norn::net::status {
namespace {

TEST(BeginOfOutage, PrefersTheFailureToTheLastMessageAndThatToTheFirstSign) {
  using enum OutageBegin::Basis;
  constexpr int64_t kMs = 1'000'000;
  const auto begin = [](const OutageSigns& signs) {
    const OutageBegin found = BeginOfOutage(signs);
    return std::pair(found.at_ns / kMs, found.basis);
  };
  using testing::Pair;
  EXPECT_THAT(begin({.missed_ns = 2000 * kMs}), Pair(2000, kFirstSign));
  EXPECT_THAT(begin({.heard_ns = 100 * kMs, .missed_ns = 2000 * kMs}), Pair(100, kLastHeard));
  // The link went down a moment before the first refused connection.
  EXPECT_THAT(begin({.failed_ns = 600 * kMs, .heard_ns = 100 * kMs, .missed_ns = 500 * kMs}),
              Pair(500, kFailure));
  // The primary was killed after a long silence.
  EXPECT_THAT(begin({.failed_ns = 9000 * kMs, .heard_ns = 100 * kMs, .missed_ns = 500 * kMs}),
              Pair(100, kLastHeard));
}

TEST(FailoverText, SaysWhatItCountsFromAndWhatItLacks) {
  Failover failover{.duration_ms = 2100,
                    .cause = FailoverCause::kSilent,
                    .from = *cluster::NodeId::Parse(std::string(40, 'a')),
                    .to = *cluster::NodeId::Parse(std::string(40, 'b')),
                    .counted_from = OutageBegin::Basis::kLastHeard};
  EXPECT_EQ(ParseFailovers(FailoversText({&failover, 1})), std::vector{failover});
  EXPECT_EQ(OutageText(failover), " in 2.1 s: it fell silent (counted from its last message)");
  failover.duration_ms = -1;
  EXPECT_EQ(OutageText(failover), ": it fell silent; no node that answers saw the outage begin");
  failover.cause = FailoverCause::kPlanned;
  EXPECT_THAT(OutageText(failover), testing::HasSubstr("most likely planned"));
}

}  // namespace
}  // namespace norn::net::status
