#include "server/local/log_tail.h"

#include <gtest/gtest.h>

#include "server/env/log_line.h"

namespace norn::server::local {
namespace {

std::optional<NodeLine> RepeatOf(env::LogLevel level, std::string_view message) {
  std::string text =
      LogLineText({4711, false, WallTime{1'795'169'534'000'000}, level, message}, {});
  text.pop_back();
  return LineToRepeat(text);
}

TEST(LogTail, RepeatsTheControllerAndWarnings) {
  using enum env::LogLevel;
  EXPECT_EQ(RepeatOf(kNotice, "Elastic: grows"), (NodeLine{kNotice, "Elastic: grows"}));
  EXPECT_EQ(RepeatOf(kWarning, "disk # full"), (NodeLine{kWarning, "disk # full"}));
  EXPECT_EQ(RepeatOf(kNotice, "DB saved # on disk"), std::nullopt);
  EXPECT_EQ(RepeatOf(kWarning, "User requested shutdown..."), std::nullopt);
}

TEST(LogTail, TakesWhatHasNoFormForAWarning) {
  for (const std::string line : {"norn-server: cannot start", "1", "1 2 3 4 5 "}) {
    EXPECT_EQ(LineToRepeat(line), (NodeLine{env::LogLevel::kWarning, line}));
  }
}

}  // namespace
}  // namespace norn::server::local
