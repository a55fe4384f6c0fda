// Clocks that contradict each other are put right, and only those.

#include "scenarios/tools/explain/clocks.h"

#include <gtest/gtest.h>

#include <utility>

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;

constexpr int64_t kMs = 1'000'000;
constexpr int64_t kHour = 3600'000 * kMs;
constexpr size_t kCandidate = 0, kVoter = 1, kOther = 2, kFailed = 3;

// A failover as nodes log it whose clocks are ahead by so much.
Incident Failover(int64_t voter_ahead, int64_t other_ahead, int64_t voter_late = 0) {
  Incident incident;
  for (const char* name : {"candidate", "voter", "other", "failed"}) {
    incident.nodes.push_back({.name = name, .sources = {name}});
  }
  const auto add = [&](int64_t at_ms, int64_t ahead, Incident::Event event) {
    event.at_ns = 100 * kHour + at_ms * kMs + ahead;
    incident.events.push_back(event);
  };
  add(0, voter_ahead, {.node = kVoter, .kind = Kind::kDeclaresFailed, .about = kFailed});
  add(2, other_ahead,
      {.node = kOther, .kind = Kind::kHearsFailed, .about = kFailed, .from = kVoter});
  add(3, 0, {.node = kCandidate, .kind = Kind::kHearsFailed, .about = kFailed, .from = kVoter});
  add(700, 0, {.node = kCandidate, .kind = Kind::kCallsElection, .epoch = 7});
  add(704 + voter_late, voter_ahead,
      {.node = kVoter, .kind = Kind::kGrantsVote, .about = kCandidate, .epoch = 7});
  add(705, other_ahead,
      {.node = kOther, .kind = Kind::kGrantsVote, .about = kCandidate, .epoch = 7});
  if (voter_late == 0) {
    add(710, 0, {.node = kCandidate, .kind = Kind::kWinsElection, .epoch = 7});
  }
  incident.Order();
  return incident;
}

int64_t Between(const Incident& incident, size_t a, size_t b) {
  return incident.nodes[b].clock_ahead_ns - incident.nodes[a].clock_ahead_ns;
}

TEST(Clocks, ThatAgreeAreLeftAlone) {
  Incident incident = Failover(4 * kMs, -3 * kMs);
  AlignClocks(incident);
  for (const Incident::Node& node : incident.nodes) EXPECT_EQ(node.clock_ahead_ns, 0) << node.name;
}

TEST(Clocks, ThatDifferArePutRight) {
  for (const int64_t ahead : {2 * kHour, 3200 * kMs, -5000 * kMs, -kHour}) {
    Incident incident = Failover(ahead, 0);
    AlignClocks(incident);
    EXPECT_NEAR(static_cast<double>(Between(incident, kCandidate, kVoter)),
                static_cast<double>(ahead), 10 * kMs);
    EXPECT_EQ(Between(incident, kCandidate, kOther), 0);
    // In order again: the verdict, then the news of it.
    EXPECT_EQ(incident.events.front().kind, Kind::kDeclaresFailed);
    EXPECT_EQ(incident.events.back().kind, Kind::kWinsElection);
  }
}

TEST(Clocks, AVoteThatCameLateIsNoOtherClock) {
  Incident incident = Failover(0, 0, 8300);
  AlignClocks(incident);
  for (const Incident::Node& node : incident.nodes) EXPECT_EQ(node.clock_ahead_ns, 0) << node.name;
}

TEST(Clocks, AVoterThatStoodStillHasNoOtherClock) {
  Incident incident = Failover(0, 0);
  for (Incident::Event& event : incident.events) {
    if (event.node == kOther) event.at_ns += 1500 * kMs;
  }
  AlignClocks(incident);
  for (const Incident::Node& node : incident.nodes) EXPECT_EQ(node.clock_ahead_ns, 0) << node.name;
}

TEST(Clocks, AnEffectWhoseCauseIsMissingIsNoOtherClock) {
  Incident incident = Failover(0, 0);
  // The voter's earlier verdict is missing, so the news of it seems to precede the later one by 19 s.
  incident.events.push_back({.at_ns = incident.begin_ns - 19'000 * kMs,
                             .node = kCandidate,
                             .kind = Kind::kHearsFailed,
                             .about = kFailed,
                             .from = kVoter});
  incident.Order();
  AlignClocks(incident);
  for (const Incident::Node& node : incident.nodes) EXPECT_EQ(node.clock_ahead_ns, 0) << node.name;
}

TEST(Clocks, MessagesOfBothWaysOutweighThoseOfOne) {
  Incident incident;
  incident.nodes = {{.name = "a"}, {.name = "b"}, {.name = "c"}, {.name = "d"}, {.name = "e"}};
  for (const auto& [one, other] : {std::pair<size_t, size_t>{0, 2}, {0, 3}, {0, 4}, {1, 2}}) {
    incident.message_ns[{one, other}] = incident.message_ns[{other, one}] = kMs;
  }
  incident.message_ns[{1, 0}] = -11'600 * kMs;
  AlignClocks(incident);
  EXPECT_TRUE(incident.nodes[1].clock_known);
  EXPECT_EQ(Between(incident, 0, 1), 0);
}

TEST(Clocks, WithoutEventsInCommonAreNotKnown) {
  Incident incident;
  incident.nodes = {{.name = "a"}, {.name = "b"}};
  incident.events = {{.at_ns = 5, .node = 0, .kind = Kind::kStarted},
                     {.at_ns = 9, .node = 1, .kind = Kind::kStarted}};
  AlignClocks(incident);
  EXPECT_FALSE(incident.nodes[1].clock_known);
  EXPECT_EQ(incident.events[1].at_ns, 9);
}

}  // namespace
}  // namespace norn::scenarios
