// What recordings of a failover tell, without one line of a log.

#include "scenarios/tools/explain/recorded_incident.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "scenarios/testbed/trace/recordings/recordings_testing.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/telling.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using recordings::kNodes;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RecordedIncidents : public recordings::Recorded {
 protected:
  Incident Told(const std::vector<LogFile>& logs = {}) {
    RecordedIncident recorded;
    for (int node = 1; node <= kNodes; ++node) {
      const NodeReplay replay = recorded.Add("node-" + std::to_string(node), tapes_[node].files());
      EXPECT_FALSE(replay.difference);
    }
    std::vector<std::string> unread;
    Incident incident = recorded.Finish(logs, &unread);
    EXPECT_THAT(unread, IsEmpty());
    EXPECT_FALSE(incident.message_ns.empty());
    return incident;
  }
  static size_t Count(const Incident& incident, size_t node, Kind kind) {
    return static_cast<size_t>(std::ranges::count_if(incident.events, [&](const auto& event) {
      return event.node == node && event.kind == kind;
    }));
  }
  static constexpr size_t kOld = 0;
  static constexpr size_t kSuccessor = 3;
};

TEST_F(RecordedIncidents, TellWhoVotedAndWhoServes) {
  FailOver();
  const Incident incident = Told();
  ASSERT_EQ(incident.nodes.size(), static_cast<size_t>(kNodes));
  EXPECT_EQ(Count(incident, kSuccessor, Kind::kWinsElection), 1u);
  EXPECT_EQ(Count(incident, kSuccessor, Kind::kServesSlots), 1u);
  EXPECT_EQ(Count(incident, kSuccessor, Kind::kLacksWrites), 1u);
  const auto votes = std::ranges::count_if(incident.events, [](const auto& event) {
    return event.kind == Kind::kGrantsVote && event.about == kSuccessor && event.epoch > 0;
  });
  EXPECT_GE(votes, 3);
  const std::string text = Telling(incident, {.width = 1000}).Text();
  EXPECT_THAT(text, HasSubstr("node-1 failed, and node-4 took over"));
  EXPECT_THAT(text, HasSubstr("Told from the recordings of node-1, node-2"));
  EXPECT_THAT(text, HasSubstr("node-4 had everything that node-1 is known to have written"));
}

// Offsets of the dead primary went on behind what its replica had.
TEST_F(RecordedIncidents, TellWhichWritesMayBeLost) {
  room_.Run(1000);
  room_.PlaceOf(1).data.offset = room_.PlaceOf(4).data.offset = 700;
  room_.Run(500);
  room_.PlaceOf(1).data.offset = 1000;
  room_.Run(200);
  room_.Stop(1);
  ASSERT_TRUE(room_.RunUntil(10000, [this] { return room_.CanWrite(4); }));
  const Incident incident = Told();
  const auto loss = std::ranges::find(incident.events, Kind::kLacksWrites, &Incident::Event::kind);
  ASSERT_NE(loss, incident.events.end());
  EXPECT_EQ(loss->node, kSuccessor);
  EXPECT_EQ(loss->about, kOld);
  EXPECT_EQ(loss->amount, 300);
  EXPECT_FALSE(loss->details.empty());
}

// The log shows local time, two hours ahead of UTC, and says again what the recording has.
TEST_F(RecordedIncidents, ALogOfTheSameNodeIsTheSameNode) {
  FailOver();
  const std::string id = room_.Of(4).view().self().id.str();
  const Incident alone = Told();
  const auto won = std::ranges::find(alone.events, Kind::kWinsElection, &Incident::Event::kind);
  ASSERT_NE(won, alone.events.end());
  const int64_t local_ns = won->at_ns + 7'200'000'000'000;
  const std::string at = DateText(local_ns) + "T" + TimeOfDayText(local_ns);
  const Incident both =
      Told({{"successor.log", "7:M " + at + " * Node configuration loaded, I'm " + id + "\n7:M " +
                                  at + " * " + won->line + "\n7:M " + at +
                                  " # Out Of Memory allocating 7 bytes!\n"}});
  EXPECT_EQ(both.nodes.size(), alone.nodes.size());
  const auto same = std::ranges::find(both.nodes, id, &Incident::Node::id);
  ASSERT_NE(same, both.nodes.end());
  EXPECT_EQ(same->name, "successor");
  const auto node = static_cast<size_t>(same - both.nodes.begin());
  EXPECT_EQ(Count(both, node, Kind::kWinsElection), 1u);
  EXPECT_EQ(Count(both, node, Kind::kOutOfMemory), 1u);
}

}  // namespace
}  // namespace norn::scenarios
