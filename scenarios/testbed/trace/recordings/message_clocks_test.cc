#include "scenarios/testbed/trace/recordings/message_clocks.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace norn::scenarios {
namespace {

MessageTimes TimesOfMessagesThatTook(const std::vector<int64_t>& took_ms) {
  MessageClocks clocks;
  for (size_t i = 0; i < took_ms.size(); ++i) {
    const std::string bytes = std::to_string(i);
    clocks.Sent(0, {.from = {}, .to = {}, .bytes = bytes}, 0);
    clocks.Received(1, {.from = {}, .to = {}, .bytes = bytes}, took_ms[i] * 1'000'000);
  }
  return clocks.Times();
}

TEST(MessageTimes, AreTheLeastThatOtherMessagesConfirm) {
  const MessageWay way{.from = 0, .to = 1};
  EXPECT_EQ(TimesOfMessagesThatTook({5, 2, 9000, 3}).at(way), 2'000'000);
  EXPECT_EQ(TimesOfMessagesThatTook({5, 2, -12'000, 3}).at(way), 2'000'000);
  EXPECT_EQ(TimesOfMessagesThatTook({-11'995, -11'998, -12'000, -11'997}).at(way), -12'000'000'000);
  EXPECT_TRUE(TimesOfMessagesThatTook({-12'000}).empty());
}

}  // namespace
}  // namespace norn::scenarios
