// For the rules of lease.h and voter_change.h that random faults almost never need: the sequence of faults that needs each. Every story
// has one writer with the rule and two without it.

#include <gtest/gtest.h>

#include <functional>
#include <initializer_list>
#include <optional>
#include <string>

#include "engine/cluster/vote/election_world_testing.h"

namespace norn::cluster::testing {
namespace {

using Violation = std::optional<std::string>;
using Story = Violation(uint64_t seed, Mistake mistake);

void Separate(ElectionWorld& world, std::initializer_list<int> left,
              std::initializer_list<int> right) {
  for (const int one : left) {
    for (const int other : right) {
      world.Cut(one, other);
      world.Cut(other, one);
    }
  }
}

// Runs until `done`, which is asked every millisecond. Returns false after ten seconds.
bool RunUntil(ElectionWorld& world, const std::function<bool()>& done) {
  const Instant end = world.now() + Duration::Seconds(10);
  while (!done() && world.now() < end) world.Run(Duration::Millis(1));
  return done();
}

// Orders CLUSTER FAILOVER on the replica, again and again, until it writes.
Violation FailOver(ElectionWorld& world, int replica, ManualMode mode) {
  const bool ended = RunUntil(world, [&] {
    if (world.violation() || world.IsWriter(replica)) return true;
    if (world.now().ns / 1'000'000 % 20 == 0 && !world.View(replica).self().is_primary()) {
      world.Perform(replica, world.ElectionOf(replica).StartManual(mode, world.Local(replica)));
    }
    return false;
  });
  world.Run(Duration::Millis(100));
  return ended ? world.violation() : "no successor";
}

// Cuts the nodes off, and waits until the table of node 1 has that many votes.
bool Shrink(ElectionWorld& world, std::initializer_list<int> lost, uint32_t votes) {
  for (const int node : lost) world.CutOff(node);
  return RunUntil(world, [&] { return world.ElectorateOf(1).size == votes; });
}

// W2. The table {1, 2, 3} grows by the returning replicas. Node 2 accepts, and neither it nor node 3 learns that the new table was
// chosen: they are a majority of the old table, and all others are a majority of the new one.
Violation AcceptorIsNotTold(uint64_t seed, Mistake mistake) {
  ElectionWorld world(6, 3, seed, mistake);
  world.Run(Duration::Seconds(3));
  if (!Shrink(world, {4, 5, 6}, 3)) return "the table did not shrink";
  world.Run(Duration::Seconds(1));
  world.Heal();
  const auto voters = [&](int node) { return world.ElectionOf(node).record().voters; };
  if (!RunUntil(world, [&] { return voters(1).promised.round != 0; })) return "no proposal";
  Separate(world, {3}, {1, 4, 5, 6});
  Separate(world, {2}, {4, 5, 6});
  if (!RunUntil(world, [&] { return voters(2).accepted.round != 0; })) return "no acceptance";
  world.Cut(1, 2);
  return FailOver(world, 6, ManualMode::kForce);
}

// W5. The table {1, 2} grows by nodes that reach node 2 only. They have promised node 1 nothing, and are a majority of the new table.
Violation NewVotersPromisedNothing(uint64_t seed, Mistake mistake) {
  ElectionWorld world(5, 4, seed, mistake);
  world.Run(Duration::Seconds(3));
  if (!Shrink(world, {4, 5}, 3) || !Shrink(world, {3}, 2)) return "the table did not shrink";
  world.Run(Duration::Seconds(1));
  const uint64_t small = world.ElectorateOf(1).table;
  world.Heal();
  Separate(world, {1}, {3, 4, 5});
  if (!RunUntil(world, [&] { return world.ElectorateOf(2).table > small; })) return "no new table";
  Separate(world, {1}, {2});
  return FailOver(world, 5, ManualMode::kForce);
}

void ExpectNeeded(Story story, Mistake mistake) {
  int found = 0;
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    EXPECT_EQ(story(seed, Mistake::kNone), std::nullopt) << "seed " << seed;
    found += story(seed, mistake).value_or("").starts_with("two writers") ? 1 : 0;
  }
  EXPECT_GT(found, 0);
}

TEST(FencingRules, AnAcceptorGrantsNothingByTheOldTable) {
  ExpectNeeded(AcceptorIsNotTold, Mistake::kGrantsAfterAccepting);
}

TEST(FencingRules, WritesWaitForALeaseThatEndsDuringATableChange) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  ASSERT_TRUE(Shrink(world, {4, 5, 6}, 3));
  world.Run(Duration::Seconds(1));
  world.Heal();
  const Election& election = world.ElectionOf(2);
  ASSERT_TRUE(RunUntil(world, [&] { return election.record().voters.accepted.round != 0; }));
  for (const int other : {1, 3, 4, 5, 6}) world.Cut(other, 2);  // the change does not end for it
  ASSERT_TRUE(RunUntil(world, [&] { return !world.IsWriter(2); }));
  EXPECT_TRUE(election.Fence().Awaits(world.Local(2)));
  world.Run(Duration::Seconds(2));
  EXPECT_FALSE(election.Fence().Awaits(world.Local(2)));
}

TEST(FencingRules, NewVotersWaitForLeasesOfTheOldTable) {
  ExpectNeeded(NewVotersPromisedNothing, Mistake::kVotesBeforeReady);
}

TEST(FencingRules, OnlyTheGrantOfAReplicaStandsInForAQuorum) {  // L4
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  Separate(world, {1, 4}, {2, 3, 5, 6});
  world.Run(Duration::Seconds(2));
  EXPECT_TRUE(world.IsWriter(1));
  world.Crash(4);  // its address refuses connections from now on
  world.Run(ElectionWorld::kTimeout);
  EXPECT_FALSE(world.IsWriter(1));
}

}  // namespace
}  // namespace norn::cluster::testing
