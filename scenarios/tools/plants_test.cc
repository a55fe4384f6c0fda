// The table of planted mistakes and their stories. ci/plants plays them.

#include "scenarios/tools/plants.h"

#include <absl/strings/str_split.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "scenarios/testbed/spec/checks.h"

namespace norn::scenarios {
namespace {

TEST(PlantStories, EveryCheckHasAMistakeToFind) {
  std::set<std::string> proved;
  for (const PlantStory& story : kPlantStories) {
    proved.merge(std::set<std::string>(absl::StrSplit(std::string(story.checks), " or ")));
  }
  for (const CheckRow& check : kChecks) {
    EXPECT_THAT(proved, ::testing::Contains(std::string(check.name)));
  }
}

}  // namespace
}  // namespace norn::scenarios
