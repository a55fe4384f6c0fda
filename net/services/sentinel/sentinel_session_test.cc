#include "net/services/sentinel/sentinel_session.h"
#include "net/services/sentinel/fake_sentinel_host.h"

#include "engine/base/words.h"
#include "engine/command/access.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace norn::net {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

SentinelView ViewOfTwoServers() {
  SentinelView view;
  view.name = "jobs";
  view.hears_majority = true;
  view.primary = {.id = "a", .host = "10.0.0.1", .port = 7001};
  view.replicas = {{.id = "b", .host = "10.0.0.2", .port = 7002}};
  view.sentinels = {{.id = "b", .host = "10.0.0.2", .port = 26379}};
  view.quorum = 2;
  view.usable_votes = 3;
  return view;
}

class SentinelCommands : public ::testing::Test, protected FakeSentinelHost {
 protected:
  SentinelView View(const SentinelAudience&) override { return view_; }
  std::string_view Password() override { return password_; }
  std::string_view PreviousPassword() override { return previous_password_; }
  const acl::Users& Users() override { return users_; }
  bool MayLackUsers() override { return may_lack_users_; }
  std::string Failover() override {
    ++failovers_;
    return {};
  }

  std::string Say(std::string_view line) {
    if (!session_) session_.emplace(static_cast<SentinelHost&>(*this), SentinelAudience(), 7);
    std::vector<std::string> storage;
    EXPECT_TRUE(SplitWords(line, &storage));
    const std::vector<std::string_view> args(storage.begin(), storage.end());
    ByteBuffer out;
    session_->Run(args, out);
    return std::string(out.view());
  }

  SentinelView view_ = ViewOfTwoServers();
  std::string password_;
  std::string previous_password_;
  acl::Users users_;
  bool may_lack_users_ = false;
  int failovers_ = 0;
  std::optional<SentinelSession> session_;
};

TEST_F(SentinelCommands, NameThePrimaryInBothProtocols) {
  EXPECT_EQ(Say("SENTINEL get-master-addr-by-name jobs"), "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n7001\r\n");
  EXPECT_EQ(Say("SENTINEL get-master-addr-by-name other"), "*-1\r\n");
  EXPECT_EQ(Say("SENTINEL MASTER other"), "-ERR No such master with that name\r\n");
  EXPECT_THAT(Say("SENTINEL MASTER jobs"), StartsWith("*40\r\n$4\r\nname\r\n$4\r\njobs\r\n"));
  EXPECT_THAT(Say("HELLO 3"), HasSubstr("$4\r\nmode\r\n$8\r\nsentinel\r\n"));
  EXPECT_THAT(Say("SENTINEL PRIMARIES"), StartsWith("*1\r\n%20\r\n"));
  EXPECT_THAT(Say("SENTINEL REPLICAS jobs"), StartsWith("*1\r\n%21\r\n"));
  EXPECT_THAT(Say("SENTINEL SENTINELS jobs"), StartsWith("*1\r\n%14\r\n"));
}

TEST_F(SentinelCommands, AdmitUsersOfTheDataPortWithTheirRights) {
  password_ = "new";
  previous_password_ = "old";
  const std::vector<std::string> rules = {"on", ">pw", "+@read"};
  ASSERT_TRUE(acl::ChangeUser(&users_, "app", rules, {AclCatalog()}).ok());
  EXPECT_EQ(Say("AUTH old"), "+OK\r\n");
  EXPECT_THAT(Say("AUTH app new"), StartsWith("-WRONGPASS"));
  may_lack_users_ = true;
  EXPECT_THAT(Say("AUTH app pw"), StartsWith("-LOADING"));
  may_lack_users_ = false;
  EXPECT_EQ(Say("AUTH app pw"), "+OK\r\n");
  EXPECT_THAT(Say("SENTINEL GET-MASTER-ADDR-BY-NAME jobs"), HasSubstr("10.0.0.1"));
  EXPECT_THAT(Say("SENTINEL FAILOVER jobs"), StartsWith("-NOPERM"));
  users_.clear();
  EXPECT_EQ(Say("PING"), "");
  EXPECT_TRUE(session_->ended());
}

TEST_F(SentinelCommands, CheckQuorumNeedsAReplicaThatCanTakeOver) {
  EXPECT_THAT(Say("SENTINEL CKQUORUM jobs"), StartsWith("-NOGOODSLAVE"));
  view_.replicas[0].has_data = view_.replicas[0].may_lead = true;
  EXPECT_THAT(Say("SENTINEL CKQUORUM jobs"), StartsWith("+OK"));
  view_.replicas[0].link_broken = true;
  EXPECT_THAT(Say("SENTINEL CKQUORUM jobs"), StartsWith("-NOGOODSLAVE"));
  view_.primary->down = true;
  EXPECT_THAT(Say("SENTINEL CKQUORUM jobs"), StartsWith("+OK"));
}

TEST_F(SentinelCommands, ShowUsersOnlyWithThePasswordOfTheData) {
  users_["default"] =
      std::make_shared<const acl::User>(acl::OpenDefaultUser({AclCatalog()}, "data"));
  EXPECT_THAT(Say("ACL LIST"), StartsWith("-NOPERM"));
  EXPECT_THAT(Say("CLIENT PAUSE 1000"), StartsWith("-NOAUTH"));
  EXPECT_EQ(Say("AUTH default data"), "+OK\r\n");
  EXPECT_EQ(Say("ACL LIST"), "+acl|list\r\n");
}

TEST_F(SentinelCommands, ChangeNothingWithoutTheLoginOfTheData) {
  users_["default"] =
      std::make_shared<const acl::User>(acl::OpenDefaultUser({AclCatalog()}, "data"));
  EXPECT_THAT(Say("AUTH wrong"), StartsWith("-ERR AUTH <password> called without"));
  EXPECT_EQ(Say("AUTH default wrong"), "+OK\r\n");
  password_ = "set since the client came";
  for (const char* line : {"SENTINEL FAILOVER jobs", "CLIENT LIST", "CLIENT KILL ID 1"}) {
    EXPECT_THAT(Say(line), StartsWith("-NOAUTH"));
  }
  password_.clear();
  EXPECT_THAT(Say("SENTINEL GET-MASTER-ADDR-BY-NAME jobs"), HasSubstr("10.0.0.1"));
  EXPECT_EQ(Say("AUTH data"), "+OK\r\n");
  EXPECT_EQ(Say("SENTINEL FAILOVER jobs"), "+OK\r\n");
  EXPECT_EQ(failovers_, 1);
}

TEST_F(SentinelCommands, NameNoPrimaryWithoutAMajority) {
  view_.hears_majority = false;
  EXPECT_EQ(Say("SENTINEL MASTERS"), "*0\r\n");
  for (const char* order : {"get-master-addr-by-name", "master", "ckquorum", "failover"}) {
    EXPECT_THAT(Say(std::string("SENTINEL ") + order + " jobs"), StartsWith("-NOQUORUM"));
  }
  EXPECT_EQ(failovers_, 0);
}

TEST_F(SentinelCommands, NeedThePassword) {
  password_ = "sesame";
  for (const char* line : {"SENTINEL FAILOVER jobs", "SUBSCRIBE x", "INFO", "HELLO 3"}) {
    EXPECT_THAT(Say(line), StartsWith("-NOAUTH"));
  }
  for (const char* line : {"AUTH sesam", "AUTH sesamesesame", "AUTH ''", "AUTH other sesame"}) {
    EXPECT_THAT(Say(line), StartsWith("-WRONGPASS"));
  }
  EXPECT_THAT(Say("HELLO 3 AUTH default sesame SETNAME me"), StartsWith("%6"));
  EXPECT_EQ(Say("SENTINEL FAILOVER jobs COORDINATED"), "+OK\r\n");
  EXPECT_EQ(failovers_, 1);
}

TEST_F(SentinelCommands, AreTheOnlyOnes) {
  for (const char* line :
       {"GET k", "PUBLISH +switch-master x", "SENTINEL SET jobs quorum 1", "SENTINEL MASTER",
        "CLIENT NO-TOUCH ON", "ACL SETUSER u on", "SHUTDOWN"}) {
    EXPECT_THAT(Say(line), StartsWith("-ERR"));
  }
  EXPECT_EQ(Say("POST / HTTP/1.1"), "");
  EXPECT_TRUE(session_->ended());
}

TEST_F(SentinelCommands, SubscribeWithinALimit) {
  EXPECT_EQ(Say("PSUBSCRIBE [-+]sdown"), "*3\r\n$10\r\npsubscribe\r\n$9\r\n[-+]sdown\r\n:1\r\n");
  EXPECT_THAT(Say("ROLE"), StartsWith("-ERR Can't execute"));
  ByteBuffer out;
  session_->Deliver({"+slave", "x"}, out);
  session_->Deliver({"+sdown", "y"}, out);
  EXPECT_EQ(out.view(), "*4\r\n$8\r\npmessage\r\n$9\r\n[-+]sdown\r\n$6\r\n+sdown\r\n$1\r\ny\r\n");
  for (size_t i = 1; i < kSentinelSubscriptionsMax; ++i) Say("SUBSCRIBE c" + std::to_string(i));
  EXPECT_THAT(Say("SUBSCRIBE more"), StartsWith("-ERR A client may have"));
  Say("UNSUBSCRIBE");
  Say("PUNSUBSCRIBE");
  EXPECT_FALSE(session_->subscribed());
}

TEST(SentinelMessages, TellAFailoverInSentinelsShapes) {
  const SentinelView calm = ViewOfTwoServers();
  EXPECT_THAT(SentinelMessages(calm, calm), ElementsAre());
  SentinelView failed = calm;
  failed.primary->down = failed.primary->failed = true;
  EXPECT_THAT(SentinelMessages(calm, failed),
              ElementsAre(SentinelMessage{"+sdown", "master jobs 10.0.0.1 7001"},
                          SentinelMessage{"+odown", "master jobs 10.0.0.1 7001 #quorum 2/2"}));
  SentinelView after = failed;
  std::swap(*after.primary, after.replicas[0]);
  const std::string old = "slave 10.0.0.1:7001 10.0.0.1 7001 @ jobs 10.0.0.2 7002";
  EXPECT_THAT(SentinelMessages(failed, after),
              ElementsAre(SentinelMessage{"+switch-master", "jobs 10.0.0.1 7001 10.0.0.2 7002"},
                          SentinelMessage{"+slave", old}, SentinelMessage{"+sdown", old}));
}

}  // namespace
}  // namespace norn::net
