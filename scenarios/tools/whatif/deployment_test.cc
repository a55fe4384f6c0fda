// Which deployment the files and flags of a user give, and which are refused.

#include "scenarios/tools/whatif/deployment.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "engine/base/glob.h"
#include "engine/base/status.h"
#include "scenarios/tools/whatif/questions.h"

namespace norn::scenarios {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class DeploymentTest : public ::testing::Test {
 protected:
  // Replicas follow node 1.
  static std::string Line(char id, const std::string& flags, const std::string& slots = "") {
    return fmt::format("{} 192.0.2.{}:6379@16379 {} {} 0 0 1 connected {}\n", std::string(40, id),
                       id, flags, flags.starts_with("slave") ? std::string(40, '1') : "-", slots);
  }

  absl::StatusOr<Deployment> Find(const DeploymentFlags& flags) const {
    const auto read = [this](const std::string& path) -> absl::StatusOr<std::string> {
      if (!files_.contains(path)) return absl::NotFoundError("not there");
      return files_.at(path);
    };
    const auto glob = [this](const std::string& pattern) {
      std::vector<std::string> paths;
      for (const auto& [path, text] : files_) {
        if (GlobMatch(pattern, path)) paths.push_back(path);
      }
      return paths;
    };
    return ReadDeployment(flags, {read, glob, "/"});
  }

  // Returns the options of the scenario that decide what a failure loses.
  std::string DurabilityOfNodes(const DeploymentFlags& flags,
                                Question question = Question::kKill) const {
    const Deployment found = Find(flags).value();
    const Scenario story = StoryOf({found.site, found.options}, question, 1);
    std::vector<std::string> options;
    for (const OptionChoice& option : story.node.options) {
      if (option.name == "appendonly" || option.name.contains("sync-"))
        options.push_back(option.name + "=" + option.values[0]);
    }
    return fmt::format("{}", fmt::join(options, " "));
  }

  // Returns "LAYOUT; OPTIONS; NOTES", or "refused: WHY".
  std::string Read(const DeploymentFlags& flags) const {
    const absl::StatusOr<Deployment> found = Find(flags);
    if (!found.ok()) return fmt::format("refused: {}", MessageOf(found.status()));
    std::string text =
        StoryOf({found->site, found->options}, Question::kKill, 1).cluster.layout + ";";
    for (const auto& [name, value] : found->options.simulated)
      text += fmt::format(" {}={}", name, value);
    return fmt::format("{}; {}", text, fmt::join(found->site.notes, " "));
  }

  std::map<std::string, std::string> files_ = {
      {"/shard.conf", "cluster-enabled yes\ncluster-single-shard yes\n"},
      {"/valkey.conf", "replicaof 192.0.2.1 6379\nappendonly yes\n"},
      {"/sentinel.conf",
       "sentinel monitor shop 192.0.2.1 6379 2\nSENTINEL Down-After-Milliseconds shop "
       "4000\nsentinel auth-pass shop hunter2\n"
       "sentinel known-sentinel shop 192.0.2.2 26379 x\nsentinel known-sentinel shop 192.0.2.3 "
       "26379 y\nsentinel known-replica shop 192.0.2.2 6379\n"},
      {"/nodes", Line('1', "master", "0-16383") + Line('2', "slave") + Line('3', "master")}};
};

TEST_F(DeploymentTest, ASingleShardGetsWhatItNeedsToFailOverUnlessFlagsSayOtherwise) {
  EXPECT_THAT(
      Read({.config = {"/shard.conf"}}),
      AllOf(StartsWith("a c, witness:b;"), HasSubstr("ASSUMED: --replicas 1 --witnesses 1")));
  EXPECT_THAT(Read({.config = {"/shard.conf"}, .set = {"min-sync-replicas=1"}}),
              StartsWith("a c b;"));
  EXPECT_THAT(Read({.config = {"/shard.conf"}, .witnesses = 0}), StartsWith("a c;"));
  EXPECT_THAT(Read({.config = {"/shard.conf"}, .shards = 3}), HasSubstr("allows one shard"));
  EXPECT_THAT(Read({.shards = 1}), StartsWith("a c, witness:b;"));
  EXPECT_THAT(Read({.shards = 1, .replicas = 1}), StartsWith("a c;"));
  EXPECT_THAT(Read({.set = {"elastic-shards=1..4"}}), StartsWith("a c, witness:b;"));
  EXPECT_THAT(Read({.set = {"cluster-witness=yes"}}), HasSubstr("give those of a data node"));
}

TEST_F(DeploymentTest, NodesWithoutSlotsAreNamedIfTheMajorityDependsOnThem) {
  EXPECT_THAT(Read({.nodes = "/nodes"}),
              AllOf(StartsWith("a b, witness:c;"), HasSubstr("ASSUMED to be the shard's witness")));
  EXPECT_THAT(Read({.nodes = "/nodes", .spare = {"*"}}), StartsWith("a b;"));
  files_["/nodes"] += Line('4', "master");
  EXPECT_THAT(Read({.nodes = "/nodes"}),
              AllOf(StartsWith("refused"), HasSubstr("192.0.2.3:6379, 192.0.2.4:6379")));
  EXPECT_THAT(Read({.nodes = "/nodes", .endpoint = {"*.3"}}),
              StartsWith("a b, endpoint:a witness:c;"));
  EXPECT_THAT(Read({.nodes = "/nodes", .witness = {"*.2"}}),
              HasSubstr("no node without slots matches *.2"));
  files_["/nodes"] += Line('5', "slave,nofailover");
  EXPECT_THAT(Read({.nodes = "/nodes"}),
              AllOf(StartsWith("a b nofailover:c;"), HasSubstr("ASSUMED to be spare")));
}

TEST_F(DeploymentTest, TheFileOfOneReplicaForbidsNoFailoverOfAnother) {
  files_["/nodes"] += Line('4', "slave,nofailover");
  files_["/shard.conf"] += "cluster-replica-no-failover yes\n";
  EXPECT_THAT(Read({.config = {"/shard.conf"}, .nodes = "/nodes"}),
              AllOf(StartsWith("a b nofailover:c;"), Not(HasSubstr("no-failover=yes"))));
  EXPECT_THAT(Read({.set = {"Cluster-Replica-No-Failover=yes"}, .nodes = "/nodes"}),
              HasSubstr("no-failover=yes"));
}

TEST_F(DeploymentTest, TheFileOfAReplicaThatIsNeverElectedIsRefusedOrNamed) {
  files_["/shard.conf"] += "sync-eligible no\n";
  EXPECT_THAT(Read({.config = {"/shard.conf"}}),
              StartsWith("refused: /shard.conf has sync-eligible no"));
  files_["/valkey.conf"] += "slave-priority 0\n";
  EXPECT_THAT(Read({.config = {"/valkey.conf"}}), HasSubstr("replica-priority 0 keeps no replica"));
}

TEST_F(DeploymentTest, AnyClusterOptionMakesAFileThatOfACluster) {
  files_["/c.conf"] = "cluster-require-full-coverage no\n";
  EXPECT_THAT(Read({.config = {"/c.conf"}, .server = "both"}), StartsWith("a c, b a, c b;"));
}

TEST_F(DeploymentTest, ABundleHasTheRolesAndItsDataNodesMustAgree) {
  files_["/b/nodes.conf"] = files_["/nodes"] + Line('4', "master");
  files_["/b/status.json"] =
      fmt::format(R"({{"nodes":[{{"id":"{}","role":"endpoint"}},{{"id":"{}","role":"witness"}}]}})",
                  std::string(40, '3'), std::string(40, '4'));
  files_["/b/norn.conf"] = files_["/shard.conf"];
  files_["/b/nodes/4/norn.conf"] = "cluster-witness yes\n";
  EXPECT_THAT(Read({.bundle = "/b"}), StartsWith("a b, endpoint:a witness:c;"));
  files_["/b/nodes/2/norn.conf"] = files_["/shard.conf"] + "appendonly yes\n";
  EXPECT_THAT(Read({.bundle = "/b"}), HasSubstr("differ in appendonly"));
  EXPECT_THAT(Read({.set = {"appendonly=no"}, .bundle = "/b"}), StartsWith("a b,"));
  EXPECT_THAT(Read({.bundle = "/c"}), HasSubstr("no bundle of a cluster"));
}

TEST_F(DeploymentTest, NodesChooseTheProtectionsThatAreOnByDefault) {
  const std::string both = "appendonly=default target-sync-replicas=default";
  EXPECT_EQ(DurabilityOfNodes({}), both);
  EXPECT_EQ(DurabilityOfNodes({.config = {"/shard.conf"}}), both);
  EXPECT_EQ(DurabilityOfNodes({.config = {"/sentinel.conf"}}), both);
  EXPECT_EQ(DurabilityOfNodes({.config = {"/valkey.conf"}}),
            "appendonly=yes target-sync-replicas=default");
  EXPECT_EQ(DurabilityOfNodes({.config = {"/valkey.conf"}, .shards = 3}),
            "appendonly=yes target-sync-replicas=default");
  // The nodes do not get the policy.
  EXPECT_EQ(DurabilityOfNodes({.set = {"maxmemory-policy=allkeys-lru"}}),
            "appendonly=no target-sync-replicas=0");
  EXPECT_EQ(DurabilityOfNodes({.set = {"appendonly=yes", "target-sync-replicas=1"}}),
            "appendonly=yes sync-unclean-recovery=yes target-sync-replicas=1");
}

TEST_F(DeploymentTest, TheLastReleaseHasItsOwnDefaultsIfItStartsWithThem) {
  EXPECT_EQ(DurabilityOfNodes({}, Question::kUpgrade),
            "appendonly=default target-sync-replicas=default");
  EXPECT_EQ(DurabilityOfNodes({.set = {"min-sync-replicas=1"}}, Question::kUpgrade),
            "appendonly=default min-sync-replicas=1 target-sync-replicas=1");
}

TEST_F(DeploymentTest, ABundleKeepsTheValuesOfItsNodes) {
  files_["/b/nodes.conf"] = files_["/nodes"];
  files_["/b/status.json"] = R"({"nodes":[]})";
  files_["/b/norn.conf"] = files_["/b/nodes/1/norn.conf"] = files_["/shard.conf"];
  EXPECT_EQ(DurabilityOfNodes({.bundle = "/b"}), "appendonly=no target-sync-replicas=0");
  EXPECT_THAT(Read({.bundle = "/b"}), HasSubstr("cluster-node-timeout=15000"));
  EXPECT_EQ(DurabilityOfNodes({.set = {"appendonly=yes"}, .bundle = "/b"}),
            "appendonly=yes target-sync-replicas=0");
  EXPECT_EQ(DurabilityOfNodes({.config = {"/shard.conf"}, .bundle = "/b"}),
            "appendonly=default target-sync-replicas=default");

  files_["/b/norn.conf"] = files_["/b/nodes/1/norn.conf"] =
      "cluster-enabled yes\nappendonly yes\ntarget-sync-replicas 1\n";
  const SiteOptions of_norn = Find({.bundle = "/b"}).value().options;
  EXPECT_EQ(of_norn.ValueOf("target-sync-replicas"), "1");
  const SiteOptions of_valkey = OptionsOfValkey(of_norn);
  EXPECT_EQ(of_valkey.ValueOf("appendonly"), "yes");
  EXPECT_EQ(of_valkey.ValueOf("target-sync-replicas"), "0");
  EXPECT_TRUE(of_valkey.left_out.empty());
}

TEST_F(DeploymentTest, ASentinelSetBecomesOneShard) {
  const DeploymentFlags flags{.config = {"/sentinel.conf", "/valkey.conf"},
                              .zone = {"x=*.1", "y=*.2", "z=*.3"}};
  const std::string plain = Read(flags);
  EXPECT_THAT(
      plain,
      AllOf(
          StartsWith(
              "x y, witness:z; appendonly=yes cluster-node-timeout=4000 cluster-single-shard=yes"),
          HasSubstr("Sentinel itself is not modelled")));
  std::string utf16 = "\xff\xfe";
  for (const char c : files_["/sentinel.conf"])
    utf16 += c == '\n' ? std::string("\r\0\n\0", 4) : std::string{c, '\0'};
  files_["/sentinel.conf"] = utf16;
  EXPECT_EQ(Read(flags), plain);
}

TEST_F(DeploymentTest, ASentinelFileThatIsUnclearIsRefusedWithoutItsSecrets) {
  files_["/sentinel.conf"] += "sentinel monitor jobs 192.0.2.7 6379 2\n";
  EXPECT_THAT(Read({.config = {"/sentinel.conf"}}), HasSubstr("choose with --primary"));
  EXPECT_THAT(Read({.config = {"/sentinel.conf"}, .primary = "jobs"}),
              HasSubstr("cluster-node-timeout=30000"));
  files_["/sentinel.conf"] += "sentinel auth-pass jobs \"hunter2\n";
  EXPECT_THAT(Read({.config = {"/sentinel.conf"}}),
              AllOf(HasSubstr("line 8"), Not(HasSubstr("hunter2"))));
}

TEST_F(DeploymentTest, ValkeyWithoutAClusterGetsNoFigures) {
  for (const char* file : {"/valkey.conf", "/sentinel.conf", "/shard.conf"}) {
    EXPECT_THAT(Read({.config = {file}, .shards = 1}), HasSubstr("witness:"));
    EXPECT_THAT(Read({.config = {file}, .server = "both", .shards = 1}),
                AllOf(StartsWith("refused"), HasSubstr("Sentinel is not modelled")));
  }
  EXPECT_THAT(Read({.config = {"/valkey.conf"}, .server = "both", .shards = 3}),
              StartsWith("a c, b a, c b;"));
}

TEST_F(DeploymentTest, SeveralShardsHaveClusterClientsUnlessAFlagAsksForEndpoints) {
  files_["/e.conf"] = "cluster-enabled yes\nendpoint-port 6379\n";
  EXPECT_THAT(Read({.config = {"/e.conf"}}),
              AllOf(HasSubstr("15000 save="), HasSubstr("Cluster clients are ASSUMED")));
  EXPECT_THAT(Read({.config = {"/e.conf"}, .shards = 1}), HasSubstr("endpoint-port=6380 save="));
  EXPECT_THAT(Read({.set = {"endpoint-port=1"}}), HasSubstr("Cluster clients are ASSUMED"));
  EXPECT_THAT(Read({.config = {"/e.conf"}, .clients = "endpoint"}),
              HasSubstr("endpoint-port=6380 save="));
  EXPECT_THAT(Read({.clients = "endpoint"}), StartsWith("refused"));
}

TEST_F(DeploymentTest, TheNumberOfZonesIsAssumedOnlyIfNoFlagGivesIt) {
  EXPECT_THAT(Read({.server = "valkey", .shards = 4}), HasSubstr("4 zones are ASSUMED"));
  EXPECT_THAT(Read({.server = "valkey", .shards = 4, .zones = 3}),
              StartsWith("a c, b a, c b, a c;"));
}

}  // namespace
}  // namespace norn::scenarios
