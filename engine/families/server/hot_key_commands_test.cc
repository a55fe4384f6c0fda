// The sampler behind HOTKEYS, with the rows of real commands.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/command/hot_keys.h"
#include "engine/command/table.h"

namespace norn {
namespace {

using ::testing::ElementsAre;
using ::testing::FieldsAre;
using ::testing::IsEmpty;

Instant Second(int64_t count) { return Instant() + Duration::Seconds(count); }

class HotKeys : public ::testing::Test {
 protected:
  void Get(std::string_view key, int64_t second, uint32_t db = 0) {
    const std::string_view args[] = {"GET", key};
    sampler_.OnCommand(*FindCommand("get"), args, DbIndex{db}, Second(second));
  }
  std::vector<HotKey> At(int64_t second) const {
    const HotKeySampler::Window windows[] = {sampler_.LastWindow(Second(second))};
    return sampler_.Report(windows).keys;
  }

  HotKeySampler sampler_{
      {.top_k = 2, .percentage = 100, .window = Duration::Seconds(1)}, 1, Second(0)};
};

TEST_F(HotKeys, OnlyTheLastWholeWindowIsReported) {
  Get("a", 1);
  Get("a", 1, 3);
  Get("a", 1, 3);
  EXPECT_THAT(At(1), IsEmpty());
  Get("b", 2);
  EXPECT_THAT(At(2), ElementsAre(FieldsAre("a", 3, 2), FieldsAre("a", 0, 1)));
  EXPECT_THAT(At(3), ElementsAre(FieldsAre("b", 0, 1)));
  EXPECT_THAT(At(4), IsEmpty());
}

TEST_F(HotKeys, AHotKeyOutlastsManyColdOnesInBoundedMemory) {
  for (int i = 0; i < 20'000; ++i) Get(i % 50 == 0 ? "hot" : std::to_string(i), 1);
  EXPECT_THAT(At(2).at(0), FieldsAre("hot", 0, 400));
  EXPECT_LE(sampler_.LastWindow(Second(2)).counts.size(), 256u);
}

}  // namespace
}  // namespace norn
