#include "server/process/system_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "server/env/temp_dir_test.h"

namespace norn::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class SystemCheck : public testing::Test {
 protected:
  void Put(const std::string& path, const std::string& text) {
    const std::filesystem::path file = dir_.path() + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text << "\n";
  }
  std::string WarningOf(const std::string& name) {
    for (const SystemFinding& finding : CheckSystem(dir_.path())) {
      if (finding.name == name) return finding.warning;
    }
    return "no such finding";
  }

  TempDir dir_;
};

TEST_F(SystemCheck, FindsNothingWhereNothingCanBeRead) {
  for (const char* name : {"slow-clocksource", "overcommit", "somaxconn"}) {
    EXPECT_EQ(WarningOf(name), "") << name;
  }
}

TEST_F(SystemCheck, NamesWhatIsWrong) {
  Put("/sys/devices/system/clocksource/clocksource0/current_clocksource", "hpet");
  Put("/proc/sys/vm/overcommit_memory", "2");
  Put("/proc/sys/net/core/somaxconn", "128");
  EXPECT_THAT(WarningOf("slow-clocksource"), HasSubstr("'hpet'"));
  EXPECT_THAT(WarningOf("overcommit"), HasSubstr("vm.overcommit_memory is 2"));
  EXPECT_THAT(WarningOf("somaxconn"), HasSubstr("128"));
}

TEST_F(SystemCheck, PrintsALineForEachFinding) {
  std::string out;
  EXPECT_TRUE(PrintFindings({{"a", ""}, {"b", ""}}, &out));
  EXPECT_EQ(out, "[a]...OK\n[b]...OK\n");
  out.clear();
  EXPECT_FALSE(PrintFindings({{"a", "too low"}, {"b", ""}}, &out));
  EXPECT_EQ(out, "[a]...WARNING:\ntoo low\n\n[b]...OK\n");
}

TEST_F(SystemCheck, WarnsAtTheStartOfValuesThatCannotBeMeant) {
  Put("/proc/sys/net/core/somaxconn", "4096");
  config::Options options;
  EXPECT_THAT(StartWarnings(options, dir_.path()), IsEmpty());
  options.maxmemory = 1 << 20;
  options.tcp_backlog = 4096;
  EXPECT_THAT(StartWarnings(options, dir_.path()), IsEmpty());
  options.maxmemory = 512;
  options.tcp_backlog = 4097;
  EXPECT_THAT(
      StartWarnings(options, dir_.path()),
      ElementsAre(HasSubstr("current value is 512 bytes"), HasSubstr("lower value of 4096")));
}

}  // namespace
}  // namespace norn::server
