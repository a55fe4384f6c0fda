#include "engine/families/acl/configured_users.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/command/access.h"
#include "engine/config/words.h"

namespace norn {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

config::Config With(std::vector<std::string> lines, std::string file = "/c.conf") {
  config::Config config;
  config.file = "/c.conf";
  for (const std::string& line : lines) {
    config.users.push_back({*config::SplitWords(line), file, 1, line});
  }
  return config;
}

std::string ErrorOf(const config::Config& config) {
  return std::string(ConfiguredUsers(config).status().message());
}

void Change(acl::Users* users, std::string_view name, std::vector<std::string> rules) {
  ASSERT_TRUE(acl::ChangeUser(users, name, rules, {AclCatalog()}).ok());
}

TEST(ConfiguredUsers, RequirepassIsForADefaultUserWithoutALine) {
  config::Config config = With({"user bob on >pw +get ~*"});
  config.options.requirepass = "secret";
  const auto users = ConfiguredUsers(config);
  ASSERT_TRUE(users.ok()) << users.status();
  EXPECT_TRUE(acl::Find(*users, "default")->Accepts("secret"));
  EXPECT_FALSE(acl::Find(*users, "default")->Accepts(""));
  config = With({"user default on >other ~* &* +@all"});
  config.options.requirepass = "secret";
  EXPECT_FALSE(acl::Find(*ConfiguredUsers(config), "default")->Accepts("secret"));
}

TEST(ConfiguredUsers, MistakesNameTheLine) {
  EXPECT_THAT(ErrorOf(With({"user bob on +nosuch"})), HasSubstr("'+nosuch': Unknown command"));
  EXPECT_THAT(ErrorOf(With({"user bob on", "user bob off"})), HasSubstr("Duplicate user found"));
  config::Config both = With({"user bob on"});
  both.options.aclfile = "users.acl";
  EXPECT_THAT(ErrorOf(both), HasSubstr("define all of them in one place"));
}

TEST(ConfiguredUsers, MistakesShowNoPassword) {
  for (const char* line : {"user bob on >hunter2 +@reed", "user bob on hunter2",
                           "user bob <hunter2", "user bob #hunter2", "role reader >hunter2"}) {
    EXPECT_THAT(ErrorOf(With({line})), HasSubstr("at line 1 of /c.conf"));
    EXPECT_THAT(ErrorOf(With({line})), testing::Not(HasSubstr("hunter2")));
  }
}

TEST(UserLinesToWrite, WhatStillHoldsStays) {
  const config::Config config = With({"user bob on >pw"});
  acl::Users users = *ConfiguredUsers(config);
  EXPECT_EQ(*UserLinesToWrite(config, users), std::nullopt);
  Change(&users, "bob", {"+get"});
  Change(&users, "al", {"off"});
  EXPECT_THAT(
      **UserLinesToWrite(config, users),
      ElementsAre("user al off sanitize-payload resetchannels -@all", HasSubstr("-@all +get")));
}

TEST(UserLinesToWrite, TheDefaultUserHasALineOnlyWhereItNeedsOne) {
  config::Config config = With({"user default on >old ~* &* +@all"});
  acl::Users users = *ConfiguredUsers(config);
  config.options.requirepass = "new";
  acl::SetDefaultPassword(&users, "new", {AclCatalog()});
  EXPECT_THAT(**UserLinesToWrite(config, users), ElementsAre());
  Change(&users, "default", {"-flushall"});
  EXPECT_THAT(**UserLinesToWrite(config, users), ElementsAre(HasSubstr("+@all -flushall")));
}

TEST(UserLinesToWrite, AnIncludedUserIsNotWrittenTwice) {
  const config::Config config = With({"user bob on"}, "/included.conf");
  acl::Users users = *ConfiguredUsers(config);
  Change(&users, "al", {"on"});
  EXPECT_THAT(**UserLinesToWrite(config, users), ElementsAre(HasSubstr("user al on")));
  Change(&users, "bob", {"off"});
  EXPECT_THAT(std::string(UserLinesToWrite(config, users).status().message()),
              HasSubstr("/included.conf"));
}

}  // namespace
}  // namespace norn
