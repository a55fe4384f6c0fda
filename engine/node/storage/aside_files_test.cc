#include "engine/node/storage/aside_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace norn {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// The files are named "0", "1" and so on by age, and are listed in the opposite order.
std::vector<std::string> Deleted(const std::vector<uint64_t>& sizes, uint64_t bytes_max) {
  std::vector<AsideFiles::Entry> entries;
  for (const uint64_t bytes : sizes) {
    const int64_t age = std::ssize(entries);
    entries.insert(entries.begin(), {.name = std::to_string(age), .unix_ms = age, .bytes = bytes});
  }
  std::vector<std::string> names;
  for (const AsideFiles::Entry& entry : AsideFiles::Surplus(entries, bytes_max))
    names.push_back(entry.name);
  return names;
}

TEST(AsideFiles, FilesWithinTheLimitStay) {
  EXPECT_THAT(Deleted({}, 1), IsEmpty());
  EXPECT_THAT(Deleted({10, 10, 10, 10}, 40), IsEmpty());
}

TEST(AsideFiles, TheOldestGoUntilTheRestFits) {
  EXPECT_THAT(Deleted({10, 10, 10, 10, 10}, 30), ElementsAre("1", "2"));
}

TEST(AsideFiles, TheFirstTheLatestAndTheLargestStayWhateverTheyTake) {
  EXPECT_THAT(Deleted({10, 10, 500, 10, 10}, 1), ElementsAre("1", "3"));
}

}  // namespace
}  // namespace norn
