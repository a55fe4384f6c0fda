#include "server/process/earlier_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <string>

#include "net/status/tool/bundle.h"
#include "server/env/temp_dir_test.h"

namespace norn::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(EarlierLog, HasTheShutdownAndNoTextOfClientsInEveryForm) {
  using config::LogFormat;
  for (const LogFormat format : {LogFormat::kLegacy, LogFormat::kLogfmt, LogFormat::kJson}) {
    const TempDir dir;
    LogFile earlier(dir / "log");
    earlier.SetStyle({.format = format});
    for (const char* const text : {"PRIVATE", "User requested shutdown: PRIVATE",
                                   "PRIVATE * Cluster state changed: ok", "a\nPRIVATE"})
      earlier.WriteWithoutRetaining(env::LogLevel::kWarning, WallTime{0}, text);
    earlier.Write(env::LogLevel::kVerbose, WallTime{0}, "PRIVATE # Cluster state changed: ok");
    earlier.WriteOfSignal("Received SIGTERM scheduling shutdown...");
    earlier.Write(env::LogLevel::kWarning, WallTime{0}, "norn is now ready to exit, bye bye...");

    LogFile present(dir / "log");
    LogWithEarlierLines log(present);
    present.Write(env::LogLevel::kNotice, WallTime{0}, "this process");
    const std::string lines = log.RetainedLines();
    EXPECT_THAT(lines, testing::ContainsRegex(
                           "SIGTERM.*bye bye.*earlier processes. [56] others.*this process"));
    EXPECT_THAT(lines, Not(HasSubstr("PRIVATE")));
  }
}

TEST(EarlierLog, KeepsTheEndOfALongLog) {
  std::string text;
  for (int i = 0; i < 5000; ++i)
    text += "7:M 20 Nov 2026 10:12:14.123 * Cluster state changed: ok\n";
  const std::string lines =
      KnownLogLines(text + "=== NORN CRASH REPORT: process 7 crashed by signal: 11 (SIGSEGV)\n");
  EXPECT_THAT(lines, HasSubstr("(SIGSEGV)\n"));
  EXPECT_LT(lines.size(), 33U << 10);
}

TEST(EarlierLog, OnlyARegularFileIsRead) {
  const TempDir dir;
  ASSERT_EQ(::mkfifo((dir / "pipe").c_str(), 0600), 0);
  for (const std::string& path : {dir / "pipe", dir / "missing", std::string()}) {
    LogFile file(path);
    EXPECT_EQ(LogWithEarlierLines(file).RetainedLines(), "") << path;
  }
}

TEST(EarlierLog, ARemarkStandsForTheMiddleOfALongProcess) {
  LogFile file("/dev/null");
  for (int i = 0; i < 300; ++i)
    file.Write(env::LogLevel::kNotice, WallTime{0}, std::string(1000, 'x'));
  EXPECT_THAT(file.RetainedLines(),
              HasSubstr("x\n" + std::string(net::status::kMissingLinesRemark) + "\n"));
}

}  // namespace
}  // namespace norn::server
