// What explain says of simulated runs is true, and the judge of that finds each kind of false statement.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/tools/explain/check/run_logs.h"
#include "scenarios/tools/explain/check/saved_run.h"
#include "scenarios/tools/explain/check/truth_judge.h"

namespace norn::scenarios {
namespace {

class TruthOfAStory : public ::testing::Test {
 protected:
  using Outcome = Failover::Outcome;
  static constexpr int64_t kLongNs = 2'500'000'000;

  // One primary after another is killed, and starts again.
  static const TrueRun& Played() {
    static const TrueRun run = PlayTrueRun(*ParseScenario(R"(
name = "killed_primaries"
duration = "14s"
swarm = false
[node.options]
repl-diskless-sync-delay = 0
[cluster]
shards = 3
replicas = 1
node_timeout = "2s"
seed_config = true
[clients]
count = 1
think_time = "100ms"
[workload]
write = 1
[faults.k_primaries]
every = "5s"
lasts = "4s"
primaries = 1
[budget]
machines_down = 1
)",
                                                          "killed_primaries.toml"),
                                           NornServerFactory(), 1);
    return run;
  }

  // Returns the false statements after `plant` has changed the first takeover that whole logs tell.
  static std::string Judged(const std::function<void(Failover&, Incident&)>& plant) {
    Prng random(1);
    std::vector<std::string> unread;
    Incident incident = IncidentFromLogs(RunLogs(Played()).Files({}, random), &unread);
    std::vector<Failover> failovers = FindFailovers(incident);
    const auto first = std::ranges::find(failovers, Outcome::kTookOver, &Failover::outcome);
    if (first == failovers.end()) return "no takeover is told";
    first->guessed = false;  // a guess is not judged, and the seed decides whether this is one
    plant(*first, incident);
    TruthVerdict verdict;
    JudgeFailovers(Played(), incident, failovers, true, verdict);
    std::string text;
    for (const std::string& statement : verdict.false_statements) text += statement + "\n";
    return text;
  }
};

// What a seed does changes with the engine, so this bounds a rate. ci/process/explain_test.py allows nothing false of saved runs.
TEST_F(TruthOfAStory, MostIsKnownAndHardlyAnythingIsFalse) {
  size_t told = 0, not_known = 0, false_statements = 0;
  for (const TruthVerdict& verdict : JudgeExplanations(Played(), RunLogs(Played()), 1, 0)) {
    if (verdict.variant.starts_with("norn5") || verdict.variant.starts_with("runlog")) {
      EXPECT_TRUE(verdict.loss.has_value());
    } else if (verdict.variant.find("whole") != std::string::npos) {
      EXPECT_GT(verdict.told, verdict.not_known) << verdict.variant;
    }
    told += verdict.told;
    not_known += verdict.not_known;
    false_statements += verdict.false_statements.size();
  }
  EXPECT_GT(told, not_known);
  EXPECT_LE(false_statements, 1u);
}

TEST_F(TruthOfAStory, ASavedRunLoadsAsItWas) {
  TrueRun run;
  for (const RunPart part : {RunPart::kLogsAndTruth, RunPart::kRecordings}) {
    const std::string bytes = SaveRun(Played(), part);
    ASSERT_TRUE(LoadRun(bytes, part, run));
    EXPECT_EQ(SaveRun(run, part), bytes);
    TrueRun cut = run;
    EXPECT_FALSE(LoadRun(bytes.substr(0, bytes.size() / 2), part, cut));
  }
  EXPECT_EQ(run.nodes.back().log.back().text, Played().nodes.back().log.back().text);
}

TEST_F(TruthOfAStory, EachCutLacksOtherLines) {
  const RunLogs logs(Played());
  const auto first_file = [&logs](uint32_t cut) {
    return JudgeExplanations(Played(), logs, 1, cut).back().files.at(0).text;
  };
  EXPECT_EQ(first_file(1), first_file(1));
  EXPECT_NE(first_file(1), first_file(2));
}

TEST_F(TruthOfAStory, PlantedMistakesAreFound) {
  using ::testing::HasSubstr;
  const auto bystander = [](const Failover& one) { return (one.primary + 1) % 3; };
  EXPECT_EQ(Judged([](Failover&, Incident&) {}), "");
  EXPECT_THAT(Judged([&](Failover& one, Incident&) { one.winner = bystander(one); }),
              HasSubstr("winner: "));
  EXPECT_THAT(Judged([&](Failover& one, Incident&) { one.primary = bystander(one); }),
              HasSubstr("primary: "));
  EXPECT_THAT(Judged([](Failover& one, Incident&) {
                one.lost_ns -= kLongNs;
                one.begin.at_ns -= kLongNs;
              }),
              HasSubstr("too long: "));
  EXPECT_THAT(Judged([](Failover& one, Incident&) {
                one.lost_ns = one.declared_ns = one.served_ns + kLongNs;
                one.begin = {one.lost_ns, net::status::OutageBegin::Basis::kFailure};
              }),
              HasSubstr("too short: "));
  EXPECT_THAT(Judged([](Failover& one, Incident&) { one.attempts.back().lost = true; }),
              HasSubstr("votes: "));
  EXPECT_THAT(Judged([&](Failover& one, Incident&) {
                one.replicas.push_back(bystander(one));
                one.attempts.push_back({.candidate = bystander(one)});
              }),
              HasSubstr("replica: "));
  EXPECT_THAT(Judged([](Failover& one, Incident&) { one.outcome = Outcome::kNotKnown; }),
              HasSubstr("omitted: "));
  EXPECT_THAT(Judged([](Failover& one, Incident&) {
                one.outcome = Outcome::kReturned;
                one.winner = one.primary;
                one.never_replaced = true;
                one.served_ns += kLongNs;  // a log's times are cut to milliseconds
              }),
              HasSubstr("return: "));
  EXPECT_THAT(Judged([](Failover& one, Incident&) {
                one.outcome = Outcome::kNobody;
                one.until_ns = one.served_ns + kLongNs;
              }),
              HasSubstr("no takeover: "));
  EXPECT_THAT(Judged([](Failover&, Incident& all) { all.nodes[0].id = all.nodes[1].id; }),
              HasSubstr("identity: "));
  EXPECT_THAT(Judged([](Failover&, Incident& all) { all.nodes[0].clock_ahead_ns = kLongNs; }),
              HasSubstr("clock: "));
}

TEST(TruthOfData, AVerdictIsWrongOnlyIfItContradictsTheCount) {
  const auto is_wrong = [](int64_t lost, WriteLoss said) {
    TrueRun run;
    run.writes_lost = lost;
    TruthVerdict verdict;
    JudgeLoss(run, said, verdict);
    return !verdict.false_statements.empty();
  };
  for (const int64_t lost : {-1, 0, 1}) {
    EXPECT_EQ(is_wrong(lost, WriteLoss::kLost), lost == 0);
    EXPECT_EQ(is_wrong(lost, WriteLoss::kNone), lost == 1);
    EXPECT_FALSE(is_wrong(lost, WriteLoss::kNotKnown));
  }
}

// The replica 1 replaces the primary 0 in second 10.
class TruthOfATakeover : public ::testing::Test {
 protected:
  using Track = Timeline::Track;
  static constexpr int64_t kSecondNs = 1'000'000'000;

  TruthOfATakeover() {
    run_.end_ns = 60 * kSecondNs;
    for (const std::string ip : {"10.0.0.1", "10.0.0.2"}) {
      run_.nodes.push_back({.name = ip, .ip = ip});
      incident_.nodes.push_back({.name = ip, .sources = {ip + ".log"}});
    }
    for (const size_t node : {0u, 1u}) Become(node, Track::kLife, 0, {.value = "up"});
    Become(0, Track::kRole, 0, {.value = "primary", .epoch = 1});
    Become(1, Track::kRole, 0, {.value = "replica", .words = "follows 10.0.0.1"});
    Become(1, Track::kRole, 10, {.value = "primary", .epoch = 2});
  }

  void Become(size_t node, Track track, int64_t second, const Timeline::State& state) {
    for (Timeline::Span& span : run_.nodes[node].spans) {
      if (span.track == track) span.to_ns = std::min(span.to_ns, second * kSecondNs);
    }
    run_.nodes[node].spans.push_back(
        {.track = track, .from_ns = second * kSecondNs, .state = state});
  }
  bool IsTrueThatTookOver(size_t winner, int64_t second) {
    const int64_t at_ns = TrueRun::kWallNs + second * kSecondNs;
    const Failover said{.lost_ns = at_ns,
                        .served_ns = at_ns,
                        .end_known = true,
                        .outcome = Failover::Outcome::kTookOver,
                        .winner = winner};
    TruthVerdict verdict;
    JudgeFailovers(run_, incident_, {said}, false, verdict);
    return verdict.false_statements.empty();
  }

  TrueRun run_;
  Incident incident_;
};

TEST_F(TruthOfATakeover, ItLastsWhileTheWinnerStandsStillBeforeItHasLoggedIt) {
  EXPECT_FALSE(IsTrueThatTookOver(1, 15));
  Become(1, Track::kLife, 10, {.value = "paused"});
  Become(1, Track::kLife, 15, {.value = "up"});
  EXPECT_TRUE(IsTrueThatTookOver(1, 10));
  EXPECT_TRUE(IsTrueThatTookOver(1, 15));
  EXPECT_FALSE(IsTrueThatTookOver(1, 20));
  run_.nodes[1].log.push_back({10 * kSecondNs, "Failover election won, epoch 2"});
  EXPECT_FALSE(IsTrueThatTookOver(1, 15));
}

TEST_F(TruthOfATakeover, TheOldPrimaryTakesOverTooIfItWinsALaterEpoch) {
  EXPECT_FALSE(IsTrueThatTookOver(0, 20));
  Become(0, Track::kRole, 20, {.value = "primary", .epoch = 3});
  EXPECT_TRUE(IsTrueThatTookOver(0, 20));
}

TEST_F(TruthOfATakeover, OfTwoWinnersOfOneEpochTheOneWithALaterEpochTakesOverAgain) {
  run_.nodes.push_back({.name = "10.0.0.3", .ip = "10.0.0.3"});
  Become(2, Track::kRole, 0, {.value = "replica", .words = "follows 10.0.0.1"});
  Become(1, Track::kRole, 20, {.value = "primary", .epoch = 3});
  EXPECT_FALSE(IsTrueThatTookOver(1, 20));
  Become(2, Track::kRole, 10, {.value = "primary", .epoch = 2});
  EXPECT_TRUE(IsTrueThatTookOver(1, 20));
}

TEST_F(TruthOfATakeover, TheOldPrimaryMayHaveWonItsLaterEpochFirst) {
  EXPECT_FALSE(IsTrueThatTookOver(0, 10));
  Become(0, Track::kRole, 5, {.value = "primary", .epoch = 3});
  EXPECT_TRUE(IsTrueThatTookOver(0, 10));
}

}  // namespace
}  // namespace norn::scenarios
