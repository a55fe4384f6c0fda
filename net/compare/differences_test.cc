#include "net/compare/differences.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn::net::compare {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class TakeoverDifferences : public ::testing::Test {
 protected:
  TakeoverDifferences() {
    old_.info = {{"master_replid", "a"}};
    coming_.info = {{"master_replid", "a"}, {"master_link_status", "up"}};
    for (ServerFacts* facts : {&old_, &coming_}) {
      facts->settings.emplace();
      facts->users.emplace();
      facts->indexes.emplace();
    }
  }
  void Set(const std::string& name, const std::string& before, const std::string& after) {
    (*old_.settings)[name] = before;
    (*coming_.settings)[name] = after;
  }
  std::vector<std::string> Found() const { return FindDifferences(old_, coming_).differences; }

  ServerFacts old_, coming_;
};

TEST_F(TakeoverDifferences, TheSameInOtherWordsIsNone) {
  Set("notify-keyspace-events", "KEA", "AKE");
  Set("port", "6379", "6380");
  Set("tls-port", "7379", "7380");
  Set("bind", "10.0.0.1", "10.0.0.2");
  (*old_.users)["a"] = "on sanitize-payload #1 #2 ~* resetchannels +@all";
  (*coming_.users)["a"] = "on #2 #1 ~* alldbs +@all";
  EXPECT_THAT(Found(), IsEmpty());
}

TEST_F(TakeoverDifferences, ACopyAboveMaxmemoryIsNamedWithWhatWouldHappen) {
  coming_.info.insert({{"maxmemory", "10485760"},
                       {"maxmemory_policy", "allkeys-lru"},
                       {"used_memory", "20971520"},
                       {"mem_not_counted_for_evict", "1048576"}});
  EXPECT_THAT(Found(),
              ElementsAre("memory: the data takes 19.0 MB on the new server, and the new "
                          "one's maxmemory is 10.0 MB: it would evict keys as the primary"));
  coming_.info["maxmemory_policy"] = "noeviction";
  EXPECT_THAT(Found(), ElementsAre(HasSubstr("it would refuse writes")));
  coming_.info["mem_not_counted_for_evict"] = "10485760";
  EXPECT_THAT(Found(), IsEmpty());
  EXPECT_THAT(FindDifferences(old_, coming_).notes, ElementsAre(HasSubstr("nearly full")));
  coming_.info["evicted_keys"] = "7";
  EXPECT_THAT(Found(), ElementsAre(HasSubstr("has evicted keys")));
}

TEST_F(TakeoverDifferences, WithoutACopyTheOldServersDataIsTheEstimate) {
  old_.info.insert({{"used_memory", "3000"}, {"used_memory_startup", "1000"}});
  coming_.info = {{"maxmemory", "2500"}, {"used_memory", "10"}};
  EXPECT_THAT(Found(), IsEmpty());
  coming_.info["maxmemory"] = "1500";
  EXPECT_THAT(Found(), ElementsAre(HasSubstr("unless its copy turns out smaller")));
  coming_.info = {{"maxmemory", "0"}, {"total_system_memory", "1500"}};
  EXPECT_THAT(Found(), ElementsAre(HasSubstr("run out of memory")));
}

TEST_F(TakeoverDifferences, SettingsThatPromiseSomethingAreNamed) {
  Set("maxmemory", "1000000", "0");
  Set("save", "", "3600 1");
  Set("tls-port", "7379", "0");
  Set("bind", "127.0.0.1", "* -::*");
  EXPECT_THAT(Found(), ElementsAre(HasSubstr("maxmemory: \"1000000\" on the old server, \"0\""),
                                   HasSubstr("save"), HasSubstr("tls-port"), HasSubstr("bind")));
}

TEST_F(TakeoverDifferences, ClustersAreComparedByTheDatabasesThatTheyHave) {
  old_.info["cluster_enabled"] = coming_.info["cluster_enabled"] = "1";
  Set("databases", "16", "1");
  Set("cluster-databases", "1", "1");
  EXPECT_THAT(Found(), IsEmpty());
  Set("cluster-databases", "4", "1");
  EXPECT_THAT(Found(), ElementsAre(HasSubstr("setting databases")));
  old_.settings->erase("cluster-databases");  // as in Redis
  EXPECT_THAT(Found(), IsEmpty());
}

TEST_F(TakeoverDifferences, PasswordsAreComparedAndNeverShown) {
  *old_.users = {{"default", "on #5ec2e7 +@all"}, {"a", "on #5ec2e7 +get"}, {"b", "on #5ec2e7"}};
  *coming_.users = {{"default", "on nopass +@all"}, {"a", "on #5ec2e8 +set"}};
  Set("requirepass", "5ec2e7", "");
  EXPECT_THAT(Found(),
              ElementsAre("password of user \"a\": the new server has another",
                          "user \"a\": \"on +get\" on the old server, \"on +set\" on the new one",
                          "user \"b\": only the old server has it",
                          "password (requirepass): only the old server has one"));
  old_.users.reset();
  EXPECT_THAT(Found(), ElementsAre("password (requirepass): the two servers do not have the same"));
}

TEST_F(TakeoverDifferences, CommandsIndexesAndTypesAreNamedAsText) {
  old_.calls = {{"get", 5}, {"vadd", 2}};
  old_.lacked_commands = {"flushall", "keys"};
  coming_.lacked_commands = {"keys", "vadd"};
  *old_.indexes = {"both", "books"};
  *coming_.indexes = {"both"};
  old_.lacked_types["array"] = {3, "a\x1b[2J", "4"};
  EXPECT_THAT(
      Found(),
      ElementsAre("type \"array\": norn lacks it. Keys: 3, such as \"a\\x1b[2J\" in database 4",
                  HasSubstr("index \"books\""), HasSubstr("\"vadd\": the new server lacks it"),
                  HasSubstr("\"flushall\": the old server has renamed")));
}

TEST_F(TakeoverDifferences, WhatCannotBeComparedCounts) {
  old_.settings.reset();
  old_.refusals = {"CONFIG GET"};
  coming_.info["master_link_status"] = "down";
  EXPECT_THAT(Found(), ElementsAre(HasSubstr("is down"), HasSubstr("not compared")));
}

}  // namespace
}  // namespace norn::net::compare
