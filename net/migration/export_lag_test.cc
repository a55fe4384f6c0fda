#include "net/migration/export_lag.h"
#include <gtest/gtest.h>

namespace norn::net {
namespace {

void Send(ExportLag& lag, int periods, uint64_t arrived_bytes) {
  for (int i = 0; i < periods; ++i)
    lag.OnMessage(
        {.sent_bytes = 10'000'000, .arrived_bytes = arrived_bytes, .took = Duration::Millis(250)});
}

TEST(ExportLagTest, AnExportThatGainsOnItsWritesChangesNothing) {
  ExportLag lag;
  Send(lag, 100, 7'000'000);
  EXPECT_EQ(lag.pause_bytes(), ExportLag::kMessageBytes);
  EXPECT_EQ(lag.WriteLimit(), std::nullopt);
}

TEST(ExportLagTest, SlowsWritersOnlyAfterLongerMessagesHaveNotHelped) {
  ExportLag lag;
  Send(lag, 2, 12'000'000);
  EXPECT_GT(lag.message_bytes(), ExportLag::kMessageBytes);
  EXPECT_EQ(lag.pause_bytes(), 4'000'000U);
  EXPECT_EQ(lag.WriteLimit(), std::nullopt);
  Send(lag, 1, 12'000'000);
  EXPECT_EQ(lag.WriteLimit(), 1);
  Send(lag, 100, 12'000'000);
  EXPECT_EQ(lag.WriteLimit(), 0.5);
  Send(lag, 4, 1'000'000);
  EXPECT_EQ(lag.WriteLimit(), std::nullopt);
}

}  // namespace

}  // namespace norn::net
