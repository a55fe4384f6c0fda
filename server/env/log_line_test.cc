#include "server/env/log_line.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

namespace norn::server {
namespace {

using config::LogFormat;
using config::LogTimestamp;
using env::LogLevel;

constexpr WallTime kNow{1795169534123456};

class LogLineTest : public ::testing::Test {
 protected:
  LogLineTest() { SetZone("UTC"); }
  static void SetZone(const char* zone) {
    setenv("TZ", zone, 1);
    tzset();
  }
  static std::string Text(std::string_view message, LogFormat format,
                          LogTimestamp timestamp = LogTimestamp::kLegacy) {
    return LogLineText({4711, false, kNow, LogLevel::kNotice, message}, {format, timestamp});
  }
};

TEST_F(LogLineTest, LegacyIsValkeysForm) {
  EXPECT_EQ(Text("Ready", LogFormat::kLegacy), "4711:M 20 Nov 2026 10:12:14.123 * Ready\n");
  EXPECT_EQ(LogLineText({1, true, WallTime{7}, LogLevel::kWarning, ""}, {}),
            "1:S 01 Jan 1970 00:00:00.000 # \n");
  EXPECT_EQ(LogLineText({1, true, WallTime{7}, LogLevel::kDebug, "x"}, {}),
            "1:S 01 Jan 1970 00:00:00.000 . x\n");
  EXPECT_EQ(LogLineText({1, true, WallTime{7}, LogLevel::kVerbose, "x"}, {}),
            "1:S 01 Jan 1970 00:00:00.000 - x\n");
}

TEST_F(LogLineTest, LogfmtIsOneLineThatEndsAtTheLastQuote) {
  EXPECT_EQ(Text("A \"word\"\nand more", LogFormat::kLogfmt),
            "pid=4711 role=primary timestamp=\"20 Nov 2026 10:12:14.123\" level=notice "
            "message=\"A 'word' and more\"\n");
}

TEST_F(LogLineTest, JsonKeepsEachCharacter) {
  EXPECT_EQ(
      Text("a \"b\" \\ \n \x7f gr\xc3\xb6\xc3\x9f"
           "er",
           LogFormat::kJson),
      R"({"pid":4711,"role":"primary","timestamp":"20 Nov 2026 10:12:14.123","level":"notice",)"
      "\"message\":\"a \\\"b\\\" \\\\ \\u000a \\u007f gr\xc3\xb6\xc3\x9f"
      "er\"}\n");
  EXPECT_THAT(Text("\xff", LogFormat::kJson), ::testing::EndsWith(R"("message":"\\xff"})"
                                                                  "\n"));
}

TEST_F(LogLineTest, TimesAreLocalWithTheirZoneOrMilliseconds) {
  const auto time = [](LogTimestamp timestamp) {
    const std::string text = Text("", LogFormat::kLogfmt, timestamp);
    const size_t from = text.find('"') + 1;
    return text.substr(from, text.find('"', from) - from);
  };
  EXPECT_EQ(time(LogTimestamp::kMilliseconds), "1795169534123");
  EXPECT_EQ(time(LogTimestamp::kIso8601), "2026-11-20T10:12:14.123+00:00");
  SetZone("NST3:30");
  EXPECT_EQ(time(LogTimestamp::kIso8601), "2026-11-20T06:42:14.123-03:30");
  SetZone("IST-5:30");
  EXPECT_EQ(time(LogTimestamp::kIso8601), "2026-11-20T15:42:14.123+05:30");
  SetZone("UTC");
}

}  // namespace
}  // namespace norn::server
