#include <fmt/ranges.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "engine/command/one_executor_env.h"
#include "engine/command/testing.h"
#include "engine/families/connection/client_filter.h"

namespace norn {
namespace {

using ::testing::HasSubstr;

constexpr const char* kOff = "ERR This instance has cluster support disabled";

// Says which words came to it.
class EchoCluster : public ClusterControl {
 public:
  void Run(ClusterOrder, std::span<const std::string_view> words, norn::Session&,
           ReplyWriter& reply) override {
    reply.Simple(fmt::format("{}", fmt::join(words, " ")));
  }
  NodeKeys Keys() override { return keys; }
  void NoteRefusedLink(std::string_view, std::string_view why) override { refused = why; }
  NodeKeys keys;
  std::string refused;
  ClusterLinks Links() override { return {}; }
  std::string Info() override { return "lines:1\r\n"; }
  std::string State() override { return {}; }
  void Publish(bool, std::string_view, std::string_view) override {}
};

class ClusterWords : public CommandTest {
 protected:
  void Enable() {
    options().cluster_enabled = true;
    node().cluster_value = &cluster_;
  }
  EchoCluster cluster_;
};

TEST_F(ClusterWords, InfoTellsWhatTheClusterAdds) {
  OneExecutorEnv env;
  node().env_value = &env;
  Enable();
  EXPECT_EQ(Run("INFO cluster").text, "# Cluster\r\ncluster_enabled:1\r\nlines:1\r\n");
}

class EnvWithNonces : public OneExecutorEnv, private env::Entropy {
 public:
  env::Entropy& entropy() override { return *this; }

 private:
  uint64_t Next() override { return ++drawn_; }
  uint64_t drawn_ = 0;
};

class NodeAuthWords : public ClusterWords {
 protected:
  NodeAuthWords() {
    node().env_value = &env_;
    Enable();
    cluster_.keys = {.id = terms_.to, .secrets = {"secret"}, .required = true};
  }
  void Hello() {
    terms_.to_nonce =
        Run(fmt::format("NODEAUTH HELLO query {} {} {}", terms_.from, terms_.to, terms_.from_nonce))
            .text;
  }
  std::string Prove(std::string_view secret) const {
    return "NODEAUTH PROVE " + LoginProof(secret, "", terms_, LoginSide::kConnects);
  }

  EnvWithNonces env_;
  LoginTerms terms_ = {.kind = LinkKind::kQuery,
                       .from = std::string(kLoginIdBytes, 'a'),
                       .to = std::string(kLoginIdBytes, 'b'),
                       .from_nonce = std::string(kLoginNonceBytes, '1')};
};

TEST_F(NodeAuthWords, AChallengeIsGoodForOneTry) {
  Hello();
  EXPECT_THAT(Run(Prove("guess")).text, HasSubstr("WRONGSECRET"));
  EXPECT_THAT(cluster_.refused, HasSubstr("differs"));
  EXPECT_THAT(Run(Prove("secret")).text, HasSubstr("without NODEAUTH HELLO"));
  EXPECT_EQ(PeerOf(session()), nullptr);
  Hello();
  EXPECT_EQ(Run(Prove("secret")).text, LoginProof("secret", "", terms_, LoginSide::kAccepts));
  ASSERT_NE(PeerOf(session()), nullptr);
  EXPECT_EQ(PeerOf(session())->node(), terms_.from);
  EXPECT_THAT(Run("AUTH default any").text, HasSubstr("cannot log in again"));
}

TEST_F(NodeAuthWords, AClaimCountsOnlyWhereNoSecretIsRequired) {
  const std::string claim = fmt::format("NODEAUTH CLAIM endpoint {} {}", terms_.from, terms_.to);
  EXPECT_THAT(Run(claim).text, HasSubstr("NOAUTH"));
  EXPECT_EQ(PeerOf(session()), nullptr);
  cluster_.keys.required = false;
  EXPECT_THAT(Run(claim), IsOk());
  EXPECT_NE(PeerOf(session()), nullptr);
}

TEST_F(ClusterWords, WithoutAClusterThereIsNothingToSay) {
  EXPECT_THAT(Run("CLUSTER INFO"), IsError(kOff));
  EXPECT_THAT(Run("CLUSTER HELP"), IsError(kOff));
  EXPECT_THAT(Run("ASKING"), IsError(kOff));
  EXPECT_THAT(Run("READONLY"), IsOk());
  EXPECT_THAT(Run("READWRITE"), IsOk());
  EXPECT_FALSE(session().asking);
}

TEST_F(ClusterWords, SubcommandsGoOnToTheCluster) {
  Enable();
  EXPECT_THAT(Run("CLUSTER MEET a 1"), IsSimple("CLUSTER MEET a 1"));
  EXPECT_THAT(Run("CLUSTER SETSLOT 1 STABLE"), IsSimple("CLUSTER SETSLOT 1 STABLE"));
  EXPECT_EQ(Run("CLUSTER HELP").items.at(0).text,
            "CLUSTER <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
}

TEST_F(ClusterWords, ClientsSayWhatTheyWant) {
  Enable();
  EXPECT_THAT(Run("ASKING"), IsOk());
  EXPECT_THAT(Run("READONLY"), IsOk());
  EXPECT_TRUE(session().asking);
  EXPECT_TRUE(session().readonly);
  ClientInfo client;
  client.session = session();
  EXPECT_THAT(ClientLine(client), HasSubstr(" flags=r "));
  EXPECT_THAT(Run("READWRITE"), IsOk());
  EXPECT_FALSE(session().readonly);
}

TEST_F(ClusterWords, HelloTellsTheModeAndTheRole) {
  Enable();
  node().replication_value.view.following = true;
  const std::string hello = Show(Run("HELLO 3"));
  EXPECT_THAT(hello, HasSubstr("$mode: $cluster"));
  EXPECT_THAT(hello, HasSubstr("$role: $replica"));
}

}  // namespace
}  // namespace norn
