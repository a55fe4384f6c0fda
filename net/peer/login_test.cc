#include "net/peer/login.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <string>
#include <vector>

namespace norn::net {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class PeerLogin : public ::testing::Test, private PeerDirectory {
 protected:
  absl::Status Run() {
    sent_.clear();
    return LogIn(login_, [this](std::span<const std::string_view> args) {
      std::string line;
      for (const std::string_view arg : args)
        line += fmt::format("{}{}", line.empty() ? "" : " ", arg);
      sent_.push_back(line);
      return ParseReply(replies_.contains(line) ? replies_[line] : "+OK\r\n");
    });
  }

  Login login_{.credentials = {.user = "user", .password = "secret"},
               .node = ExpectedNode{.directory = this, .id = "abc", .ip = "10.0.0.1"},
               .durable = true,
               .db = 3};
  std::map<std::string, std::string> replies_ = {{"CLUSTER MYID", "$3\r\nabc\r\n"}};
  NodeKeys keys_ = {.id = std::string(kLoginIdBytes, 'a')};
  bool on_bus_ = true;
  std::vector<std::string> sent_;
  std::vector<std::string> warnings_;

 private:
  std::optional<PeerNode> Find(std::string_view /*id*/) override { return std::nullopt; }
  std::optional<PeerNode> FindAt(std::string_view /*host*/, int64_t /*port*/) override {
    return std::nullopt;
  }
  bool AnswersOnBus(std::string_view /*id*/, std::string_view /*ip*/) override { return on_bus_; }
  NodeKeys Keys() override { return keys_; }
  std::string NewNonce() override { return std::string(kLoginNonceBytes, '1'); }
  void Warn(std::string text) override { warnings_.push_back(std::move(text)); }
  LinkMonitor& links() override { std::abort(); }  // a login makes no connection
};

TEST_F(PeerLogin, SendsOnlyTheStepsThatAreAskedFor) {
  EXPECT_TRUE(Run().ok());
  EXPECT_THAT(
      sent_, ElementsAre("AUTH user secret", "CLUSTER MYID", "CLIENT DURABILITY SYNC", "SELECT 3"));
  EXPECT_THAT(warnings_, IsEmpty());
  login_ = {.credentials = {.password = "secret"}};
  EXPECT_TRUE(Run().ok());
  EXPECT_THAT(sent_, ElementsAre("AUTH secret"));
}

TEST_F(PeerLogin, StopsAtTheFirstRefusal) {
  replies_["SELECT 3"] = "-ERR DB index is out of range\r\n";
  EXPECT_EQ(Run(), absl::InvalidArgumentError("ERR DB index is out of range"));
  replies_["AUTH user secret"] = "-WRONGPASS no\r\n";
  EXPECT_EQ(Run(), absl::UnauthenticatedError("WRONGPASS no"));
  EXPECT_THAT(sent_, ElementsAre("AUTH user secret"));
}

TEST_F(PeerLogin, RefusesAnotherNodeAndAServerOfNoCluster) {
  for (const char* reply :
       {"$3\r\nxyz\r\n", "-ERR This instance has cluster support disabled\r\n"}) {
    replies_["CLUSTER MYID"] = reply;
    EXPECT_TRUE(absl::IsFailedPrecondition(Run())) << reply;
  }
}

TEST_F(PeerLogin, AUserWhoMayNotAskReliesOnTheBus) {
  replies_["CLUSTER MYID"] = "-NOPERM no\r\n";
  EXPECT_TRUE(Run().ok());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("Allow CLUSTER MYID")));
  on_bus_ = false;
  EXPECT_TRUE(absl::IsFailedPrecondition(Run()));
}

TEST_F(PeerLogin, WarnsOfANodeWithoutSynchronousReplication) {
  replies_["CLIENT DURABILITY SYNC"] = "-ERR Synchronous replication is off\r\n";
  EXPECT_TRUE(Run().ok());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("target-sync-replicas")));
}

class NodeLogin : public PeerLogin {
 protected:
  NodeLogin() {
    keys_.secrets = {"cluster secret"};
    keys_.required = true;
    login_.node->id = terms_.to;
    login_.kind = terms_.kind;
    login_.durable = false;
    login_.db.reset();
    replies_["CLUSTER MYID"] = "+" + terms_.to + "\r\n";
    replies_[hello_] = "+" + terms_.to_nonce + "\r\n";
    prove_ = "NODEAUTH PROVE " + OfferProofs(keys_, terms_).at(0);
    Answer("cluster secret", LoginSide::kAccepts);
  }
  void Answer(std::string_view secret, LoginSide side) {
    replies_[prove_] = "+" + LoginProof(secret, "", terms_, side) + "\r\n";
  }

  const LoginTerms terms_ = {.kind = LinkKind::kEndpoint,
                             .from = keys_.id,
                             .to = std::string(kLoginIdBytes, 'b'),
                             .from_nonce = std::string(kLoginNonceBytes, '1'),
                             .to_nonce = std::string(kLoginNonceBytes, '2')};
  const std::string hello_ =
      fmt::format("NODEAUTH HELLO endpoint {} {} {}", terms_.from, terms_.to, terms_.from_nonce);
  std::string prove_;
};

TEST_F(NodeLogin, SendsNeitherSecretNorPassword) {
  EXPECT_TRUE(Run().ok());
  EXPECT_THAT(sent_, ElementsAre(hello_, prove_));
}

TEST_F(NodeLogin, RefusesAServerThatCannotProveTheSecret) {
  Answer("another secret", LoginSide::kAccepts);
  EXPECT_TRUE(absl::IsFailedPrecondition(Run()));
  Answer("cluster secret", LoginSide::kConnects);
  EXPECT_TRUE(absl::IsFailedPrecondition(Run()));
  replies_[prove_] = "-WRONGSECRET no\r\n";
  EXPECT_TRUE(absl::IsUnauthenticated(Run()));
}

TEST_F(NodeLogin, FallsBackToItsUserOnlyIfNoSecretIsRequired) {
  replies_[hello_] = "-NOSECRET none\r\n";
  EXPECT_TRUE(absl::IsFailedPrecondition(Run()));
  EXPECT_THAT(sent_, ElementsAre(hello_));
  keys_.required = false;
  EXPECT_TRUE(Run().ok());
  EXPECT_THAT(sent_, ElementsAre(hello_, "AUTH user secret", "CLUSTER MYID",
                                 HasSubstr("NODEAUTH CLAIM endpoint")));
}

TEST_F(NodeLogin, WithoutASecretOlderKindsSendWhatOlderNodesKnow) {
  keys_ = {.id = keys_.id};
  login_.kind = LinkKind::kReplication;
  EXPECT_TRUE(Run().ok());
  EXPECT_THAT(sent_, ElementsAre("AUTH user secret", "CLUSTER MYID"));
}

}  // namespace
}  // namespace norn::net
