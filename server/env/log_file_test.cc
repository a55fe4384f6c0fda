#include "server/env/log_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "server/env/temp_dir_test.h"

namespace norn::server {
namespace {

using ::testing::HasSubstr;
using ::testing::MatchesRegex;

std::string ReadAll(const std::string& path) {
  std::ifstream file(path);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

TEST(LogFile, AppendsAndSurvivesRotation) {
  TempDir dir;
  LogFile log(dir / "log");
  ASSERT_TRUE(log.Check().ok());
  log.Write(env::LogLevel::kNotice, WallTime{0}, "one");
  log.SetReplica(true);
  log.Write(env::LogLevel::kNotice, WallTime{0}, "two");
  std::filesystem::rename(dir / "log", dir / "log.1");
  log.Write(env::LogLevel::kNotice, WallTime{0}, "three");
  const std::string old = ReadAll(dir / "log.1");
  EXPECT_THAT(old, HasSubstr(":M "));
  EXPECT_THAT(old, HasSubstr("* one\n"));
  EXPECT_THAT(old, HasSubstr(":S "));
  EXPECT_THAT(old, HasSubstr("* two\n"));
  EXPECT_THAT(ReadAll(dir / "log"), HasSubstr("* three\n"));
}

TEST(LogFile, SignalsHaveTheirOwnForm) {
  TempDir dir;
  LogFile log(dir / "log");
  log.WriteOfSignal("Received SIGTERM scheduling shutdown...");
  EXPECT_THAT(ReadAll(dir / "log"),
              MatchesRegex("[0-9]+:signal-handler \\([0-9]+\\) Received SIGTERM scheduling "
                           "shutdown\\.\\.\\.\n"));
}

TEST(LogFile, SaysWhatIsWrongWithThePath) {
  const absl::Status status = LogFile("/nonexistent/dir/log").Check();
  EXPECT_EQ(status.code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(status.message(),
            "Can't open the log file /nonexistent/dir/log: No such file or directory");
}

}  // namespace
}  // namespace norn::server
