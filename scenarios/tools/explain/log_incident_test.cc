// Logs as files become nodes with names, ids and events.

#include "scenarios/tools/explain/log_incident.h"
#include "scenarios/tools/explain/entry/log_entry.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

const std::string kA(40, 'a');
const std::string kB(40, 'b');
const std::string kC(40, 'c');

std::string Line(int second, char role, const std::string& message) {
  return fmt::format("7:{} 21 Dec 2026 10:00:{:02}.000 * {}\n", role, second, message);
}

Incident Read(const std::vector<LogFile>& files) {
  std::vector<std::string> unread;
  Incident incident = IncidentFromLogs(files, &unread);
  EXPECT_THAT(unread, IsEmpty());
  return incident;
}

std::vector<std::string> Names(const Incident& incident) {
  std::vector<std::string> names;
  for (const Incident::Node& node : incident.nodes) names.push_back(node.name);
  return names;
}

std::vector<Kind> Kinds(const Incident& incident, size_t node) {
  std::vector<Kind> kinds;
  for (const Incident::Event& event : incident.events) {
    if (event.node == node) kinds.push_back(event.kind);
  }
  return kinds;
}

TEST(LogNames, AreThoseOfTheFirstFile) {
  EXPECT_EQ(LogNameOf("a/redis.log.2.gz"), "a/redis");
  EXPECT_EQ(LogNameOf("a/redis.log-20261120.xz"), "a/redis");
  EXPECT_EQ(LogNameOf("redis-7001.log"), "redis-7001");
  EXPECT_EQ(LogNameOf("a.b/7001"), "a.b/7001");
  EXPECT_EQ(LogNameOf("192.0.2.1.log"), "192.0.2.1");
  EXPECT_EQ(LogNameOf("redis.7001.log.1"), "redis.7001");
}

TEST(LogIncident, RotationsAreOneNodeInAnyOrder) {
  const Incident incident =
      Read({{"a.log", Line(9, 'M', "Marking node " + kB + " as failing (quorum reached).")},
            {"a.log.1", Line(1, 'M', "Node configuration loaded, I'm " + kA)}});
  EXPECT_THAT(Names(incident), ElementsAre("a", "bbbbbbbb"));
  EXPECT_EQ(incident.nodes[0].id, kA);
  EXPECT_THAT(Kinds(incident, 0), ElementsAre(Kind::kIsPrimary, Kind::kStarted,
                                              Kind::kDeclaresFailed, Kind::kLastSign));
}

TEST(LogIncident, FoldersNameFilesOfOneName) {
  const std::string text = Line(1, 'M', "Cluster state changed: ok");
  EXPECT_THAT(Names(Read({{"x/db1/redis.log", text}, {"x/db2/redis.log", text}})),
              ElementsAre("db1", "db2"));
}

TEST(LogIncident, OneFileMayHoldSeveralNodes) {
  const std::string text = "one  | " + Line(1, 'M', "Cluster state changed: ok") + "two  | " +
                           Line(2, 'S', "Cluster state changed: fail");
  const Incident incident = Read({{"compose.txt", text}});
  EXPECT_THAT(Names(incident), ElementsAre("one", "two"));
  EXPECT_THAT(Kinds(incident, 1),
              ElementsAre(Kind::kIsReplica, Kind::kClusterDown, Kind::kLastSign));
}

TEST(LogIncident, ProcessIdsAndRemarksTellNodesOfOnePasteApart) {
  const std::string one = "82:S 21 Dec 2026 10:00:01.000 # Cluster state changed: fail\n";
  const std::string two = "89:M 21 Dec 2026 10:00:02.000 # Cluster state changed: ok\n";
  EXPECT_THAT(Names(Read({{"paste", one + "and the other one:\n" + two}})),
              ElementsAre("replica-82", "primary-89"));
  EXPECT_THAT(Names(Read({{"paste", "==> a.log <==\n" + one + "\n==> b.log <==\n" + two}})),
              ElementsAre("a", "b"));
  // A node that started again.
  EXPECT_THAT(Names(Read({{"paste", one + two}})), ElementsAre("paste"));
}

TEST(LogIncident, ServicesOfAJournalAreNamedByPort) {
  const std::string text =
      "Dec 21 10:00:01 db redis[7]: " + Line(1, 'M', "Running mode=cluster, port=7001.") +
      "Dec 21 10:00:02 db redis[8]: " + Line(2, 'M', "Cluster state changed: ok");
  EXPECT_THAT(Names(Read({{"journal", text}})), ElementsAre("db:7001", "db[8]"));
}

TEST(LogIncident, IdsThatWereRotatedAwayAreFoundByVotes) {
  const Incident incident =
      Read({{"candidate", Line(1, 'S', "Starting a failover election for epoch 7.") +
                              Line(1, 'S', "Failover election won: I'm the new master.") +
                              Line(1, 'S', "configEpoch set to 7 after successful failover")},
            {"voter", Line(1, 'M', "Node configuration loaded, I'm " + kB) +
                          Line(1, 'M', "Failover auth granted to " + kC + " for epoch 7")}});
  ASSERT_EQ(incident.nodes.size(), 2u);
  EXPECT_EQ(incident.nodes[0].id, kC);
  const auto won =
      std::find_if(incident.events.begin(), incident.events.end(),
                   [](const Incident::Event& event) { return event.kind == Kind::kWinsElection; });
  ASSERT_NE(won, incident.events.end());
  EXPECT_EQ(won->epoch, 7u);
}

TEST(LogIncident, VotesNameNeitherOfTwoThatAskedAtOnce) {
  const std::string asks = Line(1, 'S', "Starting a failover election for epoch 7.");
  const LogFile voter{"voter", Line(1, 'M', "Node configuration loaded, I'm " + kB) +
                                   Line(1, 'M', "Failover auth granted to " + kC + " for epoch 7")};
  EXPECT_EQ(Read({{"one", asks}, voter}).nodes[0].id, kC);
  const Incident incident =
      Read({{"one", asks}, {"two", Line(0, 'S', "Cluster state changed: fail") + asks}, voter});
  EXPECT_EQ(incident.nodes[0].id, "");
  EXPECT_EQ(incident.nodes[1].id, "");
}

TEST(LogIncident, VotesInItsEpochMayBeThoseOfARival) {
  const auto id_of_candidate = [](const std::string& voter) {
    return Read({{"candidate", Line(1, 'S', "Starting a failover election for epoch 7.")},
                 {"voter", voter}})
        .nodes[0]
        .id;
  };
  const std::string vote = "Failover auth granted to " + kC + " for epoch 7";
  EXPECT_EQ(id_of_candidate(Line(1, 'M', vote)), kC);
  EXPECT_EQ(id_of_candidate(Line(2, 'M', vote)), "");
  EXPECT_EQ(id_of_candidate(
                Line(1, 'M', vote) +
                Line(2, 'S',
                     "Configuration change detected. Reconfiguring myself as a replica of " + kC)),
            "");
}

TEST(LogIncident, LinesBeforeAnotherIdStayWithTheFirstThoughTheStartIsMissing) {
  const Incident incident = Read({{"a", Line(1, 'M', "oO0OoO0OoO0Oo Redis is starting") +
                                            Line(1, 'M', "Node configuration loaded, I'm " + kA) +
                                            Line(5, 'M', "Cluster state changed: ok") +
                                            Line(9, 'M', "Node configuration loaded, I'm " + kB)}});
  const auto up = std::ranges::find(incident.events, Kind::kClusterUp, &Incident::Event::kind);
  ASSERT_NE(up, incident.events.end());
  EXPECT_EQ(incident.nodes[up->node].id, kA);
}

TEST(LogIncident, ANodeThatWasResetIsOneNodeUntilThen) {
  const std::string verdict = "Marking node " + kA + " as failing (quorum reached).";
  const Incident incident = Read({{"a", Line(1, 'M', "Node configuration loaded, I'm " + kA) +
                                            Line(9, 'M', "Node hard reset, now I'm " + kB)},
                                  {"c", Line(5, 'M', verdict) + Line(30, 'M', verdict)}});
  std::vector<std::string> failed;
  for (const Incident::Event& event : incident.events) {
    if (event.is_verdict()) failed.push_back(incident.nodes[event.about].name);
  }
  EXPECT_THAT(failed, ElementsAre("a", "aaaaaaaa"));
}

TEST(LogIncident, NodesFilesGiveAddressesAndPrimaries) {
  const std::string nodes = kA + " 10.0.0.1:7001@17001 master - 0 0 1 connected 0-5460\n" + kB +
                            " 10.0.0.2:7002@17002 slave " + kA + " 0 0 1 connected\n";
  const Incident incident = Read(
      {{"b.log", Line(1, 'S', "Node configuration loaded, I'm " + kB)}, {"nodes.conf", nodes}});
  EXPECT_THAT(Names(incident), ElementsAre("b", "10.0.0.1:7001"));
  EXPECT_EQ(incident.nodes[0].address, "10.0.0.2:7002");
  EXPECT_EQ(incident.nodes[0].primary, 1u);
}

TEST(LogIncident, WhatANodeRepeatsIsOneEvent) {
  std::string text;
  for (int i = 0; i < 50; ++i) {
    text += Line(i, 'S', "Connecting to MASTER 10.0.0.1:7001") +
            Line(i, 'S', "Error condition on socket for SYNC: Connection refused");
  }
  const Incident incident = Read({{"a", text}});
  EXPECT_THAT(Kinds(incident, 0), ElementsAre(Kind::kIsReplica, Kind::kFollows,
                                              Kind::kCannotReachPrimary, Kind::kLastSign));
  EXPECT_EQ(incident.events[2].times, 50u);
}

TEST(LogIncident, AKilledNodeLeavesALastSign) {
  const Incident incident =
      Read({{"a", Line(1, 'M', "Cluster state changed: ok") + Line(2, 'M', "DB saved on disk") +
                      Line(9, 'M', "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo") +
                      Line(20, 'M', "Valkey is now ready to exit, bye bye...")}});
  EXPECT_THAT(Kinds(incident, 0), ElementsAre(Kind::kIsPrimary, Kind::kClusterUp, Kind::kLastSign,
                                              Kind::kStarted, Kind::kStopped));
  EXPECT_EQ(incident.events[2].at_ns - incident.events[0].at_ns, 1'000'000'000);
}

TEST(LogIncident, FilesThatAreNoLogsAreNamed) {
  std::vector<std::string> unread;
  IncidentFromLogs({{"photo.jpg", "\xff\xd8\n"}, {"a.log", Line(1, 'M', "x")}}, &unread);
  EXPECT_THAT(unread, ElementsAre("photo.jpg"));
}

}  // namespace
}  // namespace norn::scenarios
