#include "engine/config/help.h"

#include "engine/config/file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace norn::config {
namespace {

using testing::HasSubstr;

TEST(HelpText, FitsOneScreenAndSaysWhereTheOptionsAre) {
  const std::string help = HelpText();
  EXPECT_LT(std::ranges::count(help, '\n'), 24);
  for (size_t from = 0; from < help.size(); from = help.find('\n', from) + 1) {
    EXPECT_LE(help.find('\n', from) - from, 80u) << help.substr(from);
  }
  EXPECT_THAT(help, HasSubstr("Usage: norn-server"));
  EXPECT_THAT(help, HasSubstr("--print-config lists every option"));
  EXPECT_THAT(DefaultFile(), HasSubstr("RDMA port; 0: none. (no effect)\n"));
}

TEST(DefaultFile, LoadsToTheDefaults) {
  CommandLine command_line;
  command_line.from_stdin = true;
  const auto config = Load(command_line, DefaultFile(), FileAccess{});
  ASSERT_TRUE(config.ok()) << config.status();
  Config expected;
  expected.options.appendonly = true;
  EXPECT_EQ(*config, expected);
}

TEST(DefaultFile, LeavesDefaultsThatDependOnOtherOptionsUnset) {
  EXPECT_THAT(DefaultFile(), HasSubstr("\n# cluster-node-timeout 15000\n"));
  EXPECT_THAT(DefaultFile(), HasSubstr("\n# repl-backlog-size 10mb\n"));
}

TEST(DefaultFile, ShowsEveryOptionWithLinesOfReadableLength) {
  const std::string file = DefaultFile();
  for (const Row& row : OptionTable()) {
    const std::string name(row.name);
    EXPECT_TRUE(file.find("\n" + name + " ") != std::string::npos ||
                file.find("\n# " + name + " ") != std::string::npos)
        << name;
  }
  size_t from = 0;
  while (from < file.size()) {
    const size_t end = file.find('\n', from);
    EXPECT_LE(end - from, 100u) << file.substr(from, end - from);
    from = end + 1;
  }
}

}  // namespace
}  // namespace norn::config
