// An incident that no log was read for is told all the same: the telling knows events only.

#include "scenarios/tools/explain/telling.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident_page.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr int64_t kMs = 1'000'000;
constexpr int64_t kStart = 1797894757'000 * kMs;  // 2026-12-21 23:12:37
constexpr size_t kOld = 0, kReplica = 1, kVoterA = 2, kVoterB = 3;

class Incidents : public ::testing::Test {
 protected:
  Incidents() {
    for (const char* name : {"old", "replica", "a", "b"}) {
      incident_.nodes.push_back({.name = name, .sources = {name}});
    }
    incident_.nodes[kReplica].primary = kOld;
    for (const size_t node : {kOld, kVoterA, kVoterB}) {
      Add(-9000, {.node = node, .kind = Kind::kIsPrimary});
    }
    Add(-2000, {.node = kReplica, .kind = Kind::kLosesPrimary});
    Add(0, {.node = kVoterA, .kind = Kind::kDeclaresFailed, .about = kOld});
    Add(2, {.node = kReplica, .kind = Kind::kHearsFailed, .about = kOld, .from = kVoterA});
    Add(2, {.node = kVoterB, .kind = Kind::kHearsFailed, .about = kOld, .from = kVoterA});
  }

  void Add(int64_t at_ms, Incident::Event event) {
    event.at_ns = kStart + at_ms * kMs;
    incident_.events.push_back(event);
  }
  void Vote(int64_t at_ms, size_t voter, uint64_t epoch, Reason reason = Reason::kNone) {
    Add(at_ms, {.node = voter,
                .kind = reason == Reason::kNone ? Kind::kGrantsVote : Kind::kDeniesVote,
                .about = kReplica,
                .epoch = epoch,
                .reason = reason});
  }
  void Ask(int64_t at_ms, uint64_t epoch) {
    Add(at_ms, {.node = kReplica, .kind = Kind::kCallsElection, .epoch = epoch});
  }
  std::string Tell(TellingOptions options = {.width = 1000}) {
    incident_.Order();
    return Telling(incident_, options).Text();
  }

  Incident incident_;
};

TEST_F(Incidents, AFailoverHasItsParts) {
  Ask(700, 7);
  Vote(705, kVoterA, 7);
  Vote(706, kVoterB, 7);
  Add(710, {.node = kReplica, .kind = Kind::kWinsElection, .epoch = 7});
  const std::string told = Tell();
  EXPECT_THAT(told,
              HasSubstr("23:12:35.000  old failed, and replica took over: its slots had no primary "
                        "for 2.7 s."));
  EXPECT_THAT(told, HasSubstr("It took 2.0 s until the verdict, 0.7 s until the request that won, "
                              "and 0.010 s until the votes were there."));
  EXPECT_THAT(told, HasSubstr("23:12:37.002  replica and b heard from a that old had failed\n"));
  EXPECT_THAT(told, HasSubstr("23:12:37.705  a and b voted for replica, epoch 7\n"));
  EXPECT_THAT(told, Not(HasSubstr("Why did")));
}

TEST_F(Incidents, VotesThatWereDeniedAreExplained) {
  Ask(700, 7);
  Vote(705, kVoterA, 7);
  Vote(706, kVoterB, 7, Reason::kPrimaryUp);
  // Other votes may still come; that the log goes on as a replica's proves the loss.
  EXPECT_THAT(Tell(), Not(HasSubstr("did not win")));
  Add(3000, {.node = kReplica, .kind = Kind::kCannotReachPrimary});
  const std::string told = Tell();
  EXPECT_THAT(told, HasSubstr("old failed, and replica did not take over by"));
  EXPECT_THAT(told,
              HasSubstr("Why did replica not take over?\n  - It asked for votes at 23:12:37.700, "
                        "epoch 7, and did not win: a voted for it; b denied it "
                        "[primary up].\n"));
  EXPECT_THAT(told, HasSubstr(std::string(RowOf(Reason::kPrimaryUp).remedy)));
}

TEST_F(Incidents, VotersThatDidNotAnswerAreNamed) {
  Ask(700, 7);
  Vote(705, kVoterA, 7);
  Add(3000, {.node = kReplica, .kind = Kind::kCannotReachPrimary});
  EXPECT_THAT(Tell(), HasSubstr("a voted for it; b logged no answer.\n"));
  EXPECT_THAT(Tell(), HasSubstr("Cause: No majority of the voters voted [no majority].\n"));
}

TEST_F(Incidents, AReplicaWithOldDataMayNotAsk) {
  Add(7000, {.node = kReplica, .kind = Kind::kCannotElect, .reason = Reason::kDataTooOld});
  EXPECT_THAT(Tell(), HasSubstr("replica was not allowed to ask for votes [data too old]"));
}

TEST_F(Incidents, AReplicaThatSaysNothingIsAQuestionOfOptions) {
  Add(7000, {.node = kReplica, .kind = Kind::kCannotReachPrimary});
  EXPECT_THAT(Tell(), HasSubstr("its log does not say why [silent].\n"));
}

TEST_F(Incidents, OtherClocksAreSaid) {
  incident_.nodes[kVoterB].clock_ahead_ns = -7201'000 * kMs;
  EXPECT_THAT(Tell(),
              HasSubstr("The clock of b was 2 h 0 min behind; its times are corrected here."));
}

TEST_F(Incidents, OnlyTheAskedTimeIsTold) {
  const std::string told =
      Tell({.width = 1000, .from_ns = *ShownTime(incident_, "2026-12-21 23:12:37")});
  EXPECT_THAT(told, Not(HasSubstr("lost the connection")));
  EXPECT_THAT(told, HasSubstr("a declared old failed"));
  EXPECT_EQ(ShownTime(incident_, "noon"), std::nullopt);
}

TEST_F(Incidents, ArePagesWithArrowsAndRoles) {
  Ask(700, 7);
  Vote(705, kVoterA, 7);
  Vote(706, kVoterB, 7, Reason::kAlreadyVoted);
  Add(710, {.node = kReplica, .kind = Kind::kWinsElection, .epoch = 7});
  incident_.Order();
  const Timeline timeline = TimelineOf(incident_);
  // The outage of the shard is on top.
  EXPECT_THAT(timeline.lanes(), ::testing::ElementsAre("slots of old", "old", "replica", "a", "b"));
  std::vector<std::string_view> kinds;
  for (const Timeline::Arrow& arrow : timeline.arrows()) kinds.push_back(arrow.kind);
  EXPECT_THAT(kinds, ::testing::UnorderedElementsAre("fail", "fail", "request", "request", "grant",
                                                     "denial"));
  // It takes over the number of the shard with the slots.
  const Timeline::Span& last = timeline.spans().back();
  EXPECT_EQ(last.state.value, "primary");
  EXPECT_EQ(last.state.shard, static_cast<int64_t>(kOld));
  EXPECT_EQ(last.state.epoch, 7u);
}

TEST_F(Incidents, ANodeIsNotDrawnAsDownFromItsLastLine) {
  Add(-8000, {.node = kOld, .kind = Kind::kLastSign});
  incident_.Order();
  const Timeline timeline = TimelineOf(incident_);
  const auto down = std::ranges::find_if(
      timeline.spans(), [](const Timeline::Span& span) { return span.state.value == "down"; });
  ASSERT_NE(down, timeline.spans().end());
  // When its replica lost it.
  EXPECT_EQ(incident_.begin_ns + down->from_ns, kStart - 2000 * kMs);
}

}  // namespace
}  // namespace norn::scenarios
