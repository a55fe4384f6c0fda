// Orders about a moving slot that a primary sends by its stream, to a replica that links or is elected at that moment.

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>

#include "engine/cluster/flight/recorded_member.h"
#include "engine/cluster/slots/slot_migration.h"
#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/tests/two_shard_room_testing.h"

namespace norn::scenarios {
namespace {

class SlotOrdersInTheStream : public TwoShardRoom, public ::testing::TestWithParam<uint64_t> {
 protected:
  static constexpr Duration kSettles = Duration::Seconds(20);

  SlotOrdersInTheStream() : TwoShardRoom(GetParam()) {
    const auto serves = [this] { return AreShardsWhole() && MemberAt(0).serves(); };
    CHECK(RunUntil(kSettles, serves));
  }
  ~SlotOrdersInTheStream() override { StopAll(); }

  void CheckRules() override {}

  // Returns as soon as the reply has arrived.
  std::string Ask(size_t at, const Words& command) {
    reply_.reset();
    SpawnClient([this, at, command] { reply_ = Call(at, {command}).text; });
    RunUntil(kSettles, [this] { return reply_.has_value(); });
    return reply_.value_or("no reply");
  }

  std::optional<std::string> reply_;
};

TEST_P(SlotOrdersInTheStream, AMemberThatLinksByAFullCopyHasTheOrderBeforeItsPrimaryRunsIt) {
  // After a restart the primary has another history, and its first set keeps the replica.
  Crash(0, sim::UnsyncedFate::kAll);
  Spawn(MachineAt(3), [this] { At(3)->replication().SuspendLink(); });
  Boot(0);
  ASSERT_TRUE(RunUntil(kSettles, [this] { return MayWrite(0) && IsMember(3); }));
  ASSERT_TRUE(At(0)->replication().OnlineReplicas().empty());
  Crash(3, sim::UnsyncedFate::kAll);  // so that it links only while the order waits
  Boot(3);
  const std::string slot = std::to_string(slot_.value);
  SpawnClient([this, slot] {
    Call(0, {{"CLUSTER", "SETSLOT", slot, "MIGRATING", names_[1].str()}});
  });
  ASSERT_TRUE(RunUntil(kSettles, [this] { return !MemberAt(0).slots().migrating().empty(); }));
  ASSERT_NE(At(3), nullptr);
  EXPECT_TRUE(MemberAt(3).slots().migrating().contains(slot_));
}

// n0 stands for a replica that was elected with the grant, and reads the rest of the old stream.
TEST_P(SlotOrdersInTheStream, APrimaryThatIsToldThatASlotHasGoneDeletesItsKeys) {
  ASSERT_EQ(Ask(0, {"SET", "{s}", "1"}), "OK");
  const cluster::SlotSet slots = cluster::SlotSet::OfRange({slot_, slot_});
  Spawn(MachineAt(0), [this, slots] {
    At(0)->cluster()->member().Do(
        cluster::input::GiveUp{.slots = slots, .to = names_[1], .now = MachineAt(0).clock().Now()});
    const std::string range = cluster::RangesText(slots);
    const std::string_view args[] = {"CLUSTER", "SYNCSLOTS", "GONE", names_[1].view(), range};
    const StreamCommand gone{.words = args};
    At(0)->replication().RunAsOrder({&gone, 1});
  });
  Spawn(MachineAt(1), [this, slots] {
    At(1)->cluster()->member().Do(cluster::input::TakeBack{
        .slots = slots, .above_epoch = 0, .now = MachineAt(1).clock().Now()});
    At(1)->cluster()->Pump();
  });
  EXPECT_TRUE(RunUntil(kSettles, [this] { return !Has(0, "{s}") && !Has(3, "{s}"); }));
}

TEST_P(SlotOrdersInTheStream, AReplicaThatRanAClaimLeadsWithAnEpochAboveTheGrant) {
  Spawn(MachineAt(2), [this] {
    const std::string epoch = fmt::format("{:040}", 500);
    const std::string_view args[] = {"CLUSTER", "SYNCSLOTS", "CLAIM", epoch, "16383-16383"};
    const StreamCommand claim{.words = args};
    At(2)->node().replication_host().Apply({&claim, 1}, [] {});
  });
  RunUntil(Duration::Millis(100), [] { return false; });
  Crash(1, sim::UnsyncedFate::kAll);
  EXPECT_TRUE(RunUntil(kSettles, [this] { return MemberAt(2).view().self().config_epoch > 500; }));
}

INSTANTIATE_TEST_SUITE_P(Seeds, SlotOrdersInTheStream, ::testing::Range<uint64_t>(1, 4));

}  // namespace
}  // namespace norn::scenarios
