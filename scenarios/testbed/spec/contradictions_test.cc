#include "scenarios/testbed/spec/contradictions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

std::vector<std::string> ContradictionsOf(const std::string& keys) {
  return FindContradictions(
      ParseScenario("name = \"x\"\n" + keys + "\n[cluster]\nshards = 3\n[workload]\nwrite = 1\n",
                    "x.toml")
          .value());
}

TEST(Contradictions, NameBothSides) {
  constexpr std::pair<const char*, const char*> kCases[] = {
      {"[node.options]\nmin-replicas-to-write = 2", "more replicas than the 1"},
      {"[node.options]\nappendfsync = \"always\"", "appendonly is not yes"},
      {"checks = [\"bounded_outage\"]\n[node.options]\ncluster-replica-no-failover = \"yes\"",
       "expects failovers"},
      {"[network]\nlatency = \"100ms\"\n[clients]\ntimeout = \"150ms\"",
       "clients.timeout is shorter than a round trip (200ms"},
      {"[network]\nlatency = \"100ms\"\n[node.options]\ncluster-node-timeout = 150",
       "the node timeout is shorter"},
      {"[clients]\nthink_time = \"20s\"", "think_time is longer"},
      {"[faults.reset]\nevery = \"1s\"\n[[plan]]\nat = \"1s\"\nkind = \"crash\"",
       "[faults.reset] never happens"},
      {"[clients]\npipeline = 3", "clients.pipeline is ignored for clusters without steps"},
      {"checks = \"all\"\n[drill]\nwatchers = [\"commits\"]", "commits is ignored without"},
      {"[node]\nreplicas = 2", "node.replicas is ignored in a cluster"},
      {"checks = \"all\"\n[drill]\nsteps = [\"1s send 0 PING\"]\n[ending]\nserve_within = \"1s\"",
       "ending.serve_within is ignored for clusters with steps"},
  };
  for (const auto& [keys, warning] : kCases)
    EXPECT_THAT(ContradictionsOf(keys), testing::ElementsAre(testing::HasSubstr(warning))) << keys;
}

TEST(Contradictions, ShardsOfALayoutThatNoSeedRunsAreNamed) {
  const auto with_shards = [](const std::string& shards) {
    return FindContradictions(
        ParseScenario(
            "name = \"x\"\n[workload]\nwrite = 1\n[cluster]\nlayout = \"a b, b a\"\nshards = " +
                shards,
            "x.toml")
            .value());
  };
  EXPECT_THAT(with_shards("1"), testing::ElementsAre(testing::HasSubstr("layout has 2 shards")));
  EXPECT_THAT(with_shards("[1, 2]"), testing::IsEmpty());
}

TEST(Contradictions, AMisspelledRoleIsNamed) {
  const auto scenario = ParseScenario(
      "name = \"x\"\n[workload]\nwrite = 1\n[cluster]\nlayout = \"a b witnes:c\"", "x.toml");
  EXPECT_THAT(FindContradictions(scenario.value()),
              testing::ElementsAre(testing::HasSubstr("witnes:c")));
}

TEST(Contradictions, WhatOnlySomeSeedsDrawIsNone) {
  EXPECT_THAT(ContradictionsOf("[node.options]\nmin-replicas-to-write = [1, 2]\nappendfsync = "
                               "\"always\"\nappendonly = [\"yes\", \"no\"]"),
              testing::IsEmpty());
}

}  // namespace
}  // namespace norn::scenarios
