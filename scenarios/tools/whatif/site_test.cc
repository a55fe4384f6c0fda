// A cluster's listing and its valkey.conf, as people have them.

#include "scenarios/tools/whatif/site.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <set>
#include <string>

#include "engine/base/prng.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "scenarios/tools/whatif/site_options.h"
#include "scenarios/tools/whatif/site_risks.h"

namespace norn::scenarios {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::Pair;

// `primary`: the digit of its id; 0: it is one.
std::string ListedLine(char id, const std::string& address, char primary,
                       const std::string& slots = "") {
  return fmt::format("{} {}@16379 {} {} 0 1700000000000 1 connected{}\n", std::string(40, id),
                     address, primary == 0 ? "master" : "slave",
                     primary == 0 ? "-" : std::string(40, primary), slots);
}

const std::string kListing =
    ListedLine('4', "10.0.2.4:6379", '1') + ListedLine('2', "10.0.2.2:6379", 0, " 8001-16383") +
    ListedLine('1', "10.0.1.1:6379", 0, " 0-7999 8000") + ListedLine('3', "10.0.2.2:6380", '2') +
    ListedLine('5', "10.0.3.5:6379", '1');
const std::vector<ZoneRule> kByNet = {{"a", "10.0.1.*"}, {"b", "10.0.2.*"}, {"c", "10.0.3.*"}};

std::string Described(const absl::StatusOr<Site>& site) {
  if (!site.ok()) return std::string(MessageOf(site.status()));
  std::string text;
  for (const Site::Shard& shard : site->shards) {
    for (const SiteNode& node : shard) text += fmt::format("{}/{} ", node.name, node.zone);
    text += "| ";
  }
  return text;
}

TEST(ListedSite, HasShardsByTheirSlotsAndZonesByRules) {
  EXPECT_EQ(Described(ListedSite(kListing, kByNet, 3)),
            "10.0.1.1:6379/a 10.0.2.4:6379/b 10.0.3.5:6379/c | 10.0.2.2:6379/b 10.0.2.2:6380/b | ");
}

TEST(ListedSite, IsTheSameHoweverItWasSaved) {
  std::string crlf, utf16 = "\xff\xfe";
  for (const char c : kListing) crlf += c == '\n' ? "\r\n" : std::string(1, c);
  for (const char c : crlf) utf16 += {c, '\0'};
  for (const std::string& saved :
       {"\xef\xbb\xbf" + kListing, crlf, utf16, QuoteWord(kListing) + "\n",
        "$512\r\n" + kListing + "\r\n",
        "10.0.1.1:6379> CLUSTER NODES\n" + kListing + "10.0.1.1:6379> \n",
        kListing + "vars currentEpoch 5 lastVoteEpoch 0\n"}) {
    EXPECT_EQ(Described(ListedSite(saved, kByNet, 3)), Described(ListedSite(kListing, kByNet, 3)))
        << saved;
  }
}

TEST(ListedSite, SaysWhatIsWrongAndQuotesNoStrangeLine) {
  const auto error = [](const std::string& text) { return Described(ListedSite(text, {}, 3)); };
  EXPECT_THAT(error(""), HasSubstr("have 0 of 16384 slots"));
  EXPECT_THAT(error(ListedLine('1', "10.0.1.1:6379", 0, " 0-99")),
              HasSubstr("have 100 of 16384 slots"));
  EXPECT_THAT(error(kListing + kListing), HasSubstr("line 6: this node is listed twice"));
  EXPECT_THAT(error("requirepass hunter2\n"),
              testing::AllOf(HasSubstr("line 1"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(Described(ListedSite(kListing, {kByNet[0]}, 3)),
              HasSubstr("10.0.2.2:6379 lies in no zone"));
}

TEST(ListedSite, WithoutZonesSaysWhatItAssumesAndKeepsAHostInOne) {
  const Site site = ListedSite(kListing, {}, 3).value();
  EXPECT_THAT(site.notes, Contains(HasSubstr("ASSUMED")));
  EXPECT_EQ(site.shards[1][0].zone, site.shards[1][1].zone);
  EXPECT_NE(site.shards[0][0].zone, site.shards[0][1].zone);
}

TEST(SiteWarnings, NameWhatCannotSurvive) {
  EXPECT_THAT(SiteWarnings(ListedSite(kListing, kByNet, 3).value()),
              ElementsAre(HasSubstr("on one host, and falls with it: shard 1 (10.0.2.2:6379)"),
                          HasSubstr("within one zone, and falls with it: shard 1"),
                          HasSubstr("Zone b has 4 of the 7 votes")));
  EXPECT_THAT(SiteWarnings(SpreadSite(6, 0, 3).value()),
              ElementsAre(HasSubstr("shard 3 (node3), and 2 more")));
}

TEST(SiteWarnings, CountVotesAndNotNodes) {
  Site site = SpreadSite(3, 2, 3).value();
  for (Site::Shard& shard : site.shards) {
    for (size_t rank = 0; rank < shard.size(); ++rank) shard[rank].zone = ZoneName(rank);
  }
  EXPECT_THAT(SiteWarnings(site), ElementsAre(HasSubstr("Zone a has 9 of the 15 votes")));
  EXPECT_THAT(SiteWarnings(SpreadSite(1, 1, 3, {LayoutRole::kWitness}).value()), IsEmpty());
  EXPECT_THAT(SiteWarnings(SpreadSite(1, 1, 3, {LayoutRole::kEndpoint}).value()),
              ElementsAre(HasSubstr("One of two voters")));
}

// Every placement in three zones is tried, as the reference.
TEST(AssumeZones, AddsNoRiskThatAnotherPlacementAvoids) {
  Prng prng(1);
  for (int round = 0; round < 200; ++round) {
    Site site = SpreadSite(1 + prng.Below(6), 1 + prng.Below(2), 1).value();
    const uint64_t hosts = 3 + prng.Below(3);
    std::vector<SiteNode*> nodes;
    for (Site::Shard& shard : site.shards) {
      for (SiteNode& node : shard) nodes.push_back(&node);
    }
    for (SiteNode* node : nodes) *node = {node->name, std::to_string(prng.Below(hosts)), ""};
    AssumeZones(site, 3);
    const bool valkey = !ZonesAddRisk(site, false);
    if (!ZonesAddRisk(site, valkey)) continue;
    constexpr std::array<size_t, 6> kPowers = {1, 3, 9, 27, 81, 243};
    for (size_t placement = 0; placement < kPowers[hosts]; ++placement) {
      for (SiteNode* node : nodes)
        node->zone = ZoneName(placement / kPowers[std::stoul(node->host)] % 3);
      ASSERT_TRUE(ZonesAddRisk(site, valkey)) << round << ": " << Described(site);
    }
  }
}

TEST(ValkeyWarnings, NameWhatHoldsHalfOfThePrimaries) {
  Site site = SpreadSite(4, 1, 3).value();
  site.shards[2][0].host = site.shards[1][0].host;
  EXPECT_THAT(ValkeyWarnings(site), ElementsAre(HasSubstr("host node1 has 2 of the 4 primaries"),
                                                HasSubstr("zone a has 2 of the 4 primaries")));
  EXPECT_THAT(ValkeyWarnings(SpreadSite(2, 2, 3).value()),
              ElementsAre(HasSubstr("fewer than three")));
  EXPECT_THAT(ValkeyWarnings(SpreadSite(5, 1, 3).value()), IsEmpty());
}

TEST(SpreadSite, PutsNoTwoNodesOfAShardIntoOneZone) {
  for (size_t shards = 1; shards <= 12; ++shards) {
    const Site site = SpreadSite(shards, 2, 3).value();
    for (const Site::Shard& shard : site.shards) {
      EXPECT_EQ((std::set{shard[0].zone, shard[1].zone, shard[2].zone}).size(), 3u) << shards;
    }
    EXPECT_THAT(SiteWarnings(site), IsEmpty());
  }
  EXPECT_THAT(Described(SpreadSite(100, 2, 3)), HasSubstr("300 nodes are too many"));
}

absl::StatusOr<SiteOptions> OptionsOfFile(const std::string& text,
                                          const std::vector<std::string>& settings = {}) {
  const std::map<std::string, std::string> files = {{"/etc/v.conf", text},
                                                    {"/etc/more.conf", "appendonly yes\n"}};
  const auto read = [&files](const std::string& path) -> absl::StatusOr<std::string> {
    if (!files.contains(path)) return absl::NotFoundError("not there");
    return files.at(path);
  };
  return ReadSiteOptions("v.conf", settings,
                         {read, [](const std::string& path) { return std::vector{path}; }, "/etc"});
}

TEST(SiteOptions, AreThoseThatBearOnFailovers) {
  const SiteOptions options =
      OptionsOfFile(
          "cluster-enabled yes\nport 7000\nrequirepass hunter2\nmasterauth hunter2\nmaxmemory 4gb\n"
          "min-slaves-to-write 1\ninclude more.conf\nuser app on >hunter2\nsave \"\"\n",
          {"cluster-node-timeout=3000"})
          .value();
  EXPECT_THAT(options.simulated,
              ElementsAre(Pair("appendonly", "yes"), Pair("cluster-node-timeout", "3000"),
                          Pair("min-replicas-to-write", "1"), Pair("save", ""),
                          Pair("target-sync-replicas", "1")));
  EXPECT_THAT(options.left_out,
              ElementsAre(Pair("addresses and files", ElementsAre("port")),
                          Pair("passwords, users and TLS",
                               ElementsAre("requirepass", "primaryauth", "user")),
                          Pair("the simulated keys are few", ElementsAre("maxmemory"))));
  EXPECT_THAT(options.notes, IsEmpty());
  EXPECT_THAT(MessageOf(OptionsOfFile("").status()), HasSubstr("changes no option"));
  EXPECT_EQ(OptionsOfFile("port 1").value().simulated.at("save"), "3600 1 300 100 60 10000");
}

std::string DurabilityOf(const SiteOptions& options) {
  return options.ValueOf("appendonly") + " " + options.ValueOf("target-sync-replicas");
}

TEST(SiteOptions, HaveTheDefaultsOfNornInACluster) {
  for (const auto& [file, durability] : {std::pair("cluster-enabled yes", "yes 1"),
                                         {"port 7000", "yes 1"},
                                         {"appendonly no", "no 1"},
                                         {"target-sync-replicas 0", "yes 0"},
                                         {"dbfilename other.rdb", "no 1"},
                                         {"save \"\"", "no 0"},
                                         {"maxmemory-policy allkeys-lru", "no 0"},
                                         {"cluster-replica-validity-factor 0", "yes 0"}}) {
    EXPECT_EQ(DurabilityOf(OptionsOfFile(file).value()), durability) << file;
  }
  EXPECT_EQ(DurabilityOf(OptionsOfFile("port 7000", {"save="}).value()), "no 0");
  EXPECT_EQ(DurabilityOf(OptionsOfFile("save \"\"", {"appendonly=yes"}).value()), "yes 1");
}

TEST(SiteOptions, AFurtherSettingChangesDefaultsAndNoValueThatIsSet) {
  for (const auto& [file, durability] :
       {std::pair("save \"\"", "yes 1"), {"save \"\"\ntarget-sync-replicas 0", "yes 0"}}) {
    SiteOptions options = OptionsOfFile(file).value();
    options.Set("appendonly", "yes");
    EXPECT_EQ(DurabilityOf(options), durability) << file;
  }
}

TEST(SiteOptions, OfValkeyHaveItsDefaultsAndListOnlyWhatIsSetAsLeftOut) {
  const SiteOptions of_norn =
      OptionsOfFile("memory-limit 8gb\nmaxmemory 4gb\nelastic-shards 3..6").value();
  EXPECT_EQ(of_norn.ValueOf("cluster-node-timeout"), "2000");
  EXPECT_TRUE(of_norn.simulated.contains("repl-backlog-size"));
  SiteOptions valkey = OptionsOfValkey(of_norn);
  EXPECT_THAT(valkey.simulated,
              ElementsAre(Pair("appendonly", "no"), Pair("cluster-node-timeout", "15000"),
                          Pair("save", "3600 1 300 100 60 10000")));
  EXPECT_EQ(valkey.left_out, of_norn.left_out);
  valkey.Set("appendonly", "yes");
  EXPECT_EQ(DurabilityOf(valkey), "yes 0");

  valkey = OptionsOfValkey(OptionsOfFile("appendonly yes\ntarget-sync-replicas 1").value());
  EXPECT_EQ(DurabilityOf(valkey), "yes 0");
  EXPECT_THAT(valkey.left_out,
              ElementsAre(Pair("only norn has them", ElementsAre("target-sync-replicas"))));
}

TEST(SiteOptions, AMistypedOptionIsNamedAndNoOtherWord) {
  for (const auto& options : {OptionsOfFile("cluster-node-timout 2345"),
                              OptionsOfFile("port 1", {"cluster-node-timout=2345"})}) {
    EXPECT_THAT(MessageOf(options.status()),
                HasSubstr("option: cluster-node-timout; did you mean cluster-node-timeout?"));
    EXPECT_THAT(MessageOf(options.status()), Not(HasSubstr("2345")));
  }
  for (const char* word : {"correct-horse-battery", "requirepassxy", "requirepas=x"}) {
    EXPECT_THAT(MessageOf(OptionsOfFile(word).status()), Not(HasSubstr(word)));
    EXPECT_THAT(MessageOf(OptionsOfFile("port 1", {word}).status()), Not(HasSubstr(word)));
  }
}

TEST(SiteOptions, AnErrorNamesItsLineAndShowsNoSecret) {
  for (const char* line :
       {"requirepass \"hunter2", "requirepass hunter2 x", "requirepas hunter2",
        "masterauth=hunter2", "user app on '>hunter2", "hunter2", "cluster-secret hunter2 x"}) {
    const std::string error(MessageOf(OptionsOfFile(fmt::format("port 1\n{}\n", line)).status()));
    EXPECT_THAT(error, HasSubstr("at line 2 of /etc/v.conf")) << line;
    EXPECT_THAT(error, Not(HasSubstr("hunter2")));
  }
  EXPECT_THAT(MessageOf(OptionsOfFile("cluster-node-timeout 90000").status()),
              HasSubstr("100 to 60000"));
}

}  // namespace
}  // namespace norn::scenarios
