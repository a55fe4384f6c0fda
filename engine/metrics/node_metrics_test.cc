// What a node's metrics say, and when it is ready.

#include "engine/metrics/node_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/command/table.h"

namespace norn {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class NodeMetricsTest : public ::testing::Test {
 protected:
  InfoFacts Facts() {
    return {.options = options,
            .stats = stats,
            .host = host,
            .now = {},
            .instant = {},
            .start_instant = {},
            .start_wall = {},
            .run_id = "r",
            .port = "6379",
            .config_file = "",
            .replication = replication,
            .cluster = "",
            .pause = {}};
  }
  std::string Metrics() { return NodeMetrics(Facts(), cluster, MetricFormat::kPrometheus); }

  config::Options options;
  NodeStats stats;
  HostFacts host;
  std::string replication = "role:master\r\nconnected_slaves:0\r\nmaster_repl_offset:0\r\n";
  std::string cluster;
};

TEST_F(NodeMetricsTest, FieldsOfInfoAreMetrics) {
  stats.connected_clients = 7;
  stats.totals.commands_processed = 12;
  const std::string text = Metrics();
  EXPECT_THAT(text, HasSubstr("# TYPE norn_connected_clients gauge\nnorn_connected_clients 7\n"));
  EXPECT_THAT(text, HasSubstr("\nnorn_commands_processed_total 12\n"));
  EXPECT_THAT(text, HasSubstr("mode=\"standalone\",role=\"primary\"} 1\n"));
  EXPECT_THAT(text, Not(HasSubstr("norn_primary_link_up")));
  EXPECT_THAT(text, Not(HasSubstr("norn_cluster_ok")));
}

TEST_F(NodeMetricsTest, CommandsHaveHistograms) {
  const CommandSpec& get = *FindCommand("get");
  stats.totals.commands.resize(CommandIdCount());
  CommandStats& calls = stats.totals.commands[get.id];
  calls.calls = 3;
  calls.nanos = 3'000'000;
  calls.failed = 1;
  calls.latency[9] = 1;   // below 1.024 us
  calls.latency[10] = 1;  // above
  calls.latency[39] = 1;  // minutes
  const std::string text = Metrics();
  EXPECT_THAT(text, HasSubstr("_bucket{command=\"get\",le=\"1.024e-06\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("_bucket{command=\"get\",le=\"4.096e-06\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("_bucket{command=\"get\",le=\"+Inf\"} 3\n"));
  EXPECT_THAT(text, HasSubstr("norn_command_duration_seconds_sum{command=\"get\"} 0.003\n"));
  EXPECT_THAT(text, HasSubstr("norn_command_errors_total{command=\"get\",kind=\"failed\"} 1\n"));
  EXPECT_THAT(text, Not(HasSubstr("command=\"set\"")));
}

TEST_F(NodeMetricsTest, ReplicasSayHowFarBehindTheyAre) {
  replication =
      "role:master\r\nconnected_slaves:1\r\n"
      "slave0:ip=10.0.0.2,port=7,state=online,offset=90,lag=2,type=replica\r\n"
      "master_repl_offset:100\r\n";
  EXPECT_THAT(Metrics(), HasSubstr("norn_replica_lag_seconds{replica=\"10.0.0.2:7\"} 2\n"));
  EXPECT_THAT(Metrics(), HasSubstr("norn_replica_behind_bytes{replica=\"10.0.0.2:7\"} 10\n"));
}

TEST_F(NodeMetricsTest, BothSidesOfAStandbyHaveItsLag) {
  EXPECT_THAT(Metrics(), Not(HasSubstr("norn_standby")));
  replication =
      "standby_state:down\r\nstandby_lag_seconds:-1\r\nstandby_lag_bytes:0\r\n"
      "standby0:id=east,state=down,lag_seconds=41,lag_bytes=300\r\n";
  EXPECT_THAT(Metrics(), HasSubstr("\nnorn_standby_lag_seconds -1\n"));
  EXPECT_THAT(Metrics(), HasSubstr("\nnorn_standby_lag_bytes 0\n"));
  EXPECT_THAT(Metrics(), HasSubstr("norn_standby_behind_seconds{standby=\"east\"} 41\n"));
  EXPECT_THAT(Metrics(), HasSubstr("norn_standby_behind_bytes{standby=\"east\"} 300\n"));
}

TEST_F(NodeMetricsTest, OnlyCertificatesInUseHaveAMetric) {
  stats.tls.in_use = true;
  stats.tls.server = {.serial = "1F", .expires_unix_s = Facts().now.unix_s() + 90};
  EXPECT_THAT(Metrics(),
              HasSubstr("norn_tls_certificate_expires_in_seconds{certificate=\"server\"} 90\n"));
  EXPECT_THAT(Metrics(), Not(HasSubstr("certificate=\"client\"")));
}

TEST_F(NodeMetricsTest, SeriesSearchAndRefusalsAreMetrics) {
  stats.totals.http.dropped_writes = 13;
  cluster = "search_total_indexed_documents:41\r\n";
  const std::string text = Metrics();
  EXPECT_THAT(text, HasSubstr("\nnorn_remote_write_dropped_requests_total 13\n"));
  EXPECT_THAT(text, HasSubstr("\nnorn_search_documents 41\n"));
  EXPECT_THAT(text, HasSubstr("\nnorn_timeseries_series 0\n"));
}

TEST_F(NodeMetricsTest, ReadyOnceLoadedInStepAndServing) {
  EXPECT_EQ(WhyNotReady({}), "");
  EXPECT_EQ(WhyNotReady({.cluster = "cluster_state:ok\r\n"}), "");
  EXPECT_EQ(WhyNotReady({.cluster = "cluster_state:fail\r\n"}), "the cluster does not serve\n");
  EXPECT_EQ(WhyNotReady({.loading = true, .replication = "master_link_status:down\r\n"}),
            "loading the data\nnot connected to the primary\n");
  EXPECT_EQ(WhyNotReady({.rebuilding = true}), "rebuilding search indexes\n");
  EXPECT_EQ(WhyNotReady({.shutting_down = true, .replication = "master_link_status:up\r\n"}),
            "shutting down\n");
}

TEST_F(NodeMetricsTest, WithoutEnoughVotesOnlyAPrimaryThatServesIsReady) {
  const std::string few =
      "cluster_state:ok\r\ncluster_votes_needed:2\r\ncluster_votes_reachable:1\r\n";
  const auto why = [&few](const std::string& role, const std::string& more) {
    return WhyNotReady({.replication = "role:" + role + "\r\n", .cluster = few + more});
  };
  EXPECT_EQ(why("master", "cluster_lease_milliseconds:400\r\n"), "");
  EXPECT_EQ(why("master", "cluster_lease_milliseconds:0\r\n"), "too few votes are left\n");
  EXPECT_EQ(why("master", "cluster_witness:1\r\n"), "too few votes are left\n");
  EXPECT_EQ(why("slave", ""), "too few votes are left\n");
}

TEST_F(NodeMetricsTest, InStepDoesNotDependOnOtherShards) {
  EXPECT_EQ(WhyNotInStep({}), "");
  EXPECT_EQ(WhyNotInStep({.cluster = "cluster_state:fail\r\ncluster_slots_assigned:9000\r\n"}), "");
  EXPECT_EQ(WhyNotInStep({.cluster = "cluster_slots_assigned:0\r\n", .awaits_role = true}),
            "not yet in a cluster\n");
  EXPECT_EQ(WhyNotInStep({.awaits_role = true}),
            "waiting for a role in a shard that lacks a node\n");
  EXPECT_EQ(WhyNotInStep({.awaits_vote = true}), "waiting for its vote\n");
  EXPECT_EQ(WhyNotInStep({.rebuilding = true, .replication = "sync_state:may-lack-writes\r\n"}),
            "rebuilding search indexes\nits data may lack writes\n");
}

TEST_F(NodeMetricsTest, AReplicaIsInStepOnceItIsInTheSetOrTheSetIsFull) {
  const auto why = [](int member, int replicas, int64_t target) {
    return WhyNotInStep(
        {.replication = "sync_state:replica\r\nsync_member:" + std::to_string(member) +
                        "\r\nsync_replicas:" + std::to_string(replicas) + "\r\n",
         .joins_set_below = target});
  };
  EXPECT_EQ(why(0, 0, 1), "not yet in the in-sync set\n");
  EXPECT_EQ(why(1, 1, 2), "");
  EXPECT_EQ(why(0, 1, 1), "");
  EXPECT_EQ(why(0, 0, 0), "");
}

}  // namespace
}  // namespace norn
