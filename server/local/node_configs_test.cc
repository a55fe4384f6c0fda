#include "server/local/node_configs.h"

#include <set>
#include <variant>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/base/status.h"
#include "engine/config/file.h"
#include "engine/config/table.h"

namespace norn::server::local {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr Wiring kTestWiring{
    .parent_bus_port = 40001, .first_bus_port = 40002, .provider_port = 40003, .cpus = 16};
constexpr PortPair kTestPorts{.client = 40010, .bus = 40011};

config::Config ConfigOfText(const std::string& text) {
  const config::FileAccess files{[](const std::string& path) -> absl::StatusOr<std::string> {
                                   return absl::NotFoundError(path);
                                 },
                                 [](const std::string&) { return std::vector<std::string>(); },
                                 "/home"};
  config::CommandLine command_line;
  command_line.from_stdin = true;
  const absl::StatusOr<config::Config> loaded = config::Load(command_line, text, files);
  EXPECT_TRUE(loaded.ok()) << loaded.status();
  return loaded.value_or(config::Config());
}

config::Config UserSays(const std::string& more) {
  return ConfigOfText(
      "dir data\nendpoint-port 6379\nelastic-provider local\nelastic-shards 1..8\n" + more);
}

config::Config NodeWhenUserSays(const std::string& more, const Wiring& wiring = kTestWiring) {
  return ConfigOfText(NodeConfigText(UserSays(more), wiring, 3, kTestPorts));
}

TEST(NodeConfigs, ANodeListensOnLoopbackAndTheEndpointWhereTheUserSays) {
  const std::string more = "bind 10.0.0.1\nmetrics-port 9121\n";
  const config::Options node = NodeWhenUserSays(more).options;
  EXPECT_THAT(node.bind, ElementsAre("127.0.0.1"));
  EXPECT_EQ(node.port, 40010);
  EXPECT_EQ(node.endpoint_port + node.metrics_port, 0);
  EXPECT_FALSE(IsParent(node));
  const config::Options parent = ParentConfig(UserSays(more), kTestWiring, kTestPorts).options;
  EXPECT_THAT(parent.bind, ElementsAre("127.0.0.1"));
  EXPECT_THAT(parent.endpoint_bind, ElementsAre("10.0.0.1"));
  EXPECT_EQ(parent.port, 40010);
  EXPECT_EQ(parent.metrics_port, 9121);
  EXPECT_TRUE(parent.endpoint_only);
}

TEST(NodeConfigs, EveryOptionReachesTheNodesUnlessTheParentSetsIt) {
  std::set<std::string_view> replaced;
  const config::Config plain = UserSays("");
  const std::string usual = NodeConfigText(plain, kTestWiring, 3, kTestPorts);
  for (const config::Row& row : config::OptionTable()) {
    std::vector<std::string> values = {"yes", "no", "7", "1000", "100000", "77mb"};
    if (const auto* kind = std::get_if<config::EnumKind>(&row.kind)) {
      for (const auto& one : kind->names) values.emplace_back(one.name);
    }
    for (const std::string& value : values) {
      config::Config user = plain;
      if (!config::Assign(row, std::vector{value}, user.options).empty()) continue;
      if (config::Format(row, user.options) == config::Format(row, plain.options)) continue;
      if (!CheckParentOptions(user.options).ok()) break;
      if (NodeConfigText(user, kTestWiring, 3, kTestPorts) == usual) replaced.insert(row.name);
      break;
    }
  }
  EXPECT_THAT(replaced,
              ElementsAre("bind", "bind-source-addr", "cluster-enabled", "daemonize",
                          "elastic-provider-address", "endpoint-bind", "endpoint-port",
                          "endpoint-read-port", "log-format", "log-timestamp-format", "logfile",
                          "metrics-port", "pidfile", "port", "supervised", "syslog-enabled"));
}

TEST(NodeConfigs, OtherOptionsReachTheNodesAsTheyWereMeant) {
  const config::Config node = NodeWhenUserSays(
      "requirepass \"a b\\\"\\n\"\nsave \"\"\nappendonly yes\nmaxmemory 256mb\nthreads 3\n"
      "tls-cert-file tls/a.crt\nuser ann on >x +get ~* rate=5\nrename-command FLUSHALL \"\"\n");
  EXPECT_EQ(node.options.requirepass, "a b\"\n");
  EXPECT_TRUE(node.options.save.empty());
  EXPECT_TRUE(node.options.appendonly);
  EXPECT_EQ(node.options.maxmemory, 256u << 20);
  EXPECT_EQ(node.options.threads, 3);
  EXPECT_EQ(node.options.dir, "/home/data/node-3");
  EXPECT_EQ(node.options.tls_cert_file, "/home/data/tls/a.crt");
  EXPECT_EQ(node.users.size(), 1u);
  EXPECT_EQ(node.renames.size(), 1u);
}

TEST(NodeConfigs, TheMostShardsShareTheProcessors) {
  EXPECT_EQ(NodeWhenUserSays("").options.threads, 2);
  EXPECT_EQ(NodeWhenUserSays("elastic-shards 1..99\n").options.threads, 1);
}

TEST(NodeConfigs, NoNodeFoundsASecondCluster) {
  Wiring wiring = kTestWiring;
  EXPECT_EQ(NodeWhenUserSays("", wiring).options.cluster_founders, 1);
  wiring.founded = true;
  EXPECT_EQ(NodeWhenUserSays("", wiring).options.cluster_founders, 0);
}

TEST(NodeConfigs, WhereClientsNeedCertificatesNoPortSpeaksClearText) {
  const config::Options node = NodeWhenUserSays("endpoint-tls yes\n").options;
  EXPECT_EQ(node.port, 0);
  EXPECT_EQ(node.tls_port, 40010);
  EXPECT_TRUE(node.tls_cluster && node.tls_replication);
  EXPECT_EQ(NodeWhenUserSays("endpoint-tls yes\ntls-auth-clients no\n").options.port, 40010);
}

TEST(NodeConfigs, NamesWhatItCannotHonour) {
  EXPECT_TRUE(CheckParentOptions(UserSays("").options).ok());
  for (const std::string line :
       {"tls-port 6380", "unixsocket /tmp/a", "cluster-secret 0123456789abcdef", "endpoint-port 0",
        "elastic-shards \"\"", "cluster-announce-ip 10.0.0.1", "shutdown-on-sigterm safe"}) {
    const absl::Status status = CheckParentOptions(UserSays(line).options);
    EXPECT_THAT(std::string(MessageOf(status)), HasSubstr(line.substr(0, line.find(' '))));
  }
}

}  // namespace
}  // namespace norn::server::local
