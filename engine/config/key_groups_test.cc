#include "engine/config/key_groups.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/config/durability.h"
#include "engine/config/file.h"
#include "engine/config/rewrite.h"

namespace norn::config {
namespace {

class KeyGroupsOption : public testing::Test {
 protected:
  static Config Started(const std::string& text) {
    CommandLine command_line;
    command_line.file = "/norn.conf";
    const FileAccess files{[&](const std::string&) -> absl::StatusOr<std::string> { return text; },
                           [](const std::string&) { return std::vector<std::string>(); }, "/work"};
    Config config = Load(command_line, "", files).value();
    config.options.has_started = true;
    return config;
  }
  static absl::StatusOr<Change> SetGroups(const Config& config, std::string_view value) {
    return Set(config, std::vector<std::string_view>{"key-groups", value}, {});
  }
  static std::string Shown(const Config& config) {
    return Format(*FindOption("key-groups"), config.options);
  }
};

TEST_F(KeyGroupsOption, LinesAddUpAndALaterOneReplacesItsGroup) {
  EXPECT_EQ(Shown(Started("key-groups cache:* 2gb evict\n"
                          "key-groups bull:* 10% NoEviction db=1 1000 default\n"
                          "key-groups cache:* 1gb evict\n")),
            "bull:* 10% noeviction db=1 1000 default cache:* 1gb evict");
  EXPECT_EQ(Shown(Started("key-groups a* 0 evict\nkey-groups \"\"\nkey-groups * 1mb evict\n")),
            "* 1mb evict");
}

TEST_F(KeyGroupsOption, AValueMayHaveLineBreaks) {
  EXPECT_EQ(Shown(SetGroups(Started(""), "a* 0 evict\r\nb*  1mb\tdefault\n").value().after),
            "a* 0 evict b* 1mb default");
}

TEST_F(KeyGroupsOption, AWrongValueIsRefusedWithItsReason) {
  std::string many;
  for (size_t i = 0; i <= kKeyGroupsMax; ++i) many += fmt::format("p{}* 0 evict ", i);
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"cache:* 1mb", "needs a selector, a cap and a policy"},
      {"a* 0 evict cache: 1mb evict", "'cache:' is no selector"},
      {"db=-1 0 evict", "is no selector"},
      {"db=16 0 evict", "the highest database is 15"},
      {"*:cache* 0 evict", "wildcard only at its end"},
      {"caf\xc3\xa9* 0 evict", "printable ASCII"},
      {std::string(129, 'a') + "* 0 evict", "at most 128 bytes"},
      {"a* 101% evict", "the cap of 'a*'"},
      {"a* -1 evict", "the cap of 'a*'"},
      {"a* 0 allkeys-lru", "must be default, evict or noeviction"},
      {"a* 0 evict a* 1mb evict", "named twice"},
      {many, "at most 32 groups"}};
  for (const auto& [value, reason] : cases) {
    EXPECT_THAT(SetGroups(Started(""), value).status().message(), testing::HasSubstr(reason))
        << value;
  }
}

TEST_F(KeyGroupsOption, ARewrittenFileGivesTheSameGroups) {
  const std::string text = "key-groups a* 1mb evict\nkey-groups b* 0 default\n";
  for (const std::string_view value :
       {"", "it's\"* 5% noeviction", "a* 0 evict b* 0 evict * 1 evict"}) {
    const Config changed = SetGroups(Started(text), value).value().after;
    EXPECT_EQ(Shown(Started(Rewrite(text, changed, std::nullopt))), value);
  }
}

TEST_F(KeyGroupsOption, AProtectedGroupKeepsTheDurableDefaultsOfACache) {
  const std::string cache = "cluster-enabled yes\nmaxmemory-policy allkeys-lru\n";
  EXPECT_FALSE(Started(cache + "key-groups a* 1mb evict\n").options.appendonly);
  const Options options = Started(cache + "key-groups a* 0 noeviction\n").options;
  EXPECT_TRUE(options.appendonly);
  EXPECT_EQ(options.target_sync_replicas, 1);
  EXPECT_TRUE(IsCache(Started(cache + "key-groups a* 0 noeviction\nsave \"\"\n").options));
}

}  // namespace
}  // namespace norn::config
