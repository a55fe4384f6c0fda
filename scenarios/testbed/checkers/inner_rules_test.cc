#include "scenarios/testbed/checkers/inner_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

namespace norn::scenarios {
namespace {

using ::testing::StartsWith;

class InnerRulesTest : public ::testing::Test {
 protected:
  InnerRulesTest() {
    for (size_t node = 0; node < ids_.size(); ++node) {
      ids_[node] = *cluster::NodeId::Parse(std::string(40, static_cast<char>('a' + node)));
      table_.entries.push_back({ids_[node], 1});
    }
    record_.table = table_;
  }

  // Node 0 applies the stream up to `offset`, which takes as many bytes of its log.
  std::string Apply(int64_t offset) {
    state_.applied = state_.last_write = offset;
    state_.log_appended = static_cast<uint64_t>(offset);
    return Look();
  }
  std::string Acknowledge(int64_t offset) {
    state_.acknowledged = offset;
    return Look();
  }
  std::string Look() { return rules_.Look(0, life_, state_); }

  // A successor without one node is accepted.
  std::string Accept(size_t node, uint64_t round, size_t without, bool saved = true) {
    cluster::TableRecord record = record_;
    record.accepted = {round, ids_[0]};
    record.successor = table_.entries;
    record.successor.erase(record.successor.begin() + static_cast<std::ptrdiff_t>(without));
    return rules_.Look(node, 0, {.id = &ids_[node], .voters = &record, .voters_saved = saved});
  }

  std::array<cluster::NodeId, 3> ids_;
  cluster::VoterTable table_{.version = 4, .entries = {}};
  cluster::TableRecord record_;
  InnerState state_{.id = ids_.data(), .voters = &record_, .data_id = 7};
  uint32_t life_ = 0;
  InnerRules rules_{3};
};

TEST_F(InnerRulesTest, WhatArrivesDuringASyncMustNotBeAcknowledgedWithIt) {
  state_.must_sync = true;
  Look();
  Apply(10);
  EXPECT_EQ(Apply(20), "");
  state_.log_synced = 10;
  EXPECT_EQ(Acknowledge(10), "");
  EXPECT_THAT(Acknowledge(20), StartsWith("unsynced"));
}

TEST_F(InnerRulesTest, ANodeWhoseIdEndsWithItMayAcknowledgeFromMemory) {
  Look();
  Apply(20);
  EXPECT_EQ(Acknowledge(20), "");
}

TEST_F(InnerRulesTest, ADataIdReturnsOnlyWithItsData) {
  state_.from_snapshot = true;
  Apply(20);
  Acknowledge(20);
  Apply(30);
  ++life_;
  EXPECT_EQ(Apply(20), "");
  Acknowledge(21);
  InnerRules same_id = rules_;
  ++life_;
  state_.applied = 10;
  EXPECT_THAT(same_id.Look(0, life_, state_), StartsWith("id"));
  state_.data_id = 9;
  EXPECT_EQ(Look(), "");
}

TEST_F(InnerRulesTest, WhatAMajorityAcceptedIsFinal) {
  EXPECT_EQ(Accept(0, 1, 0), "");
  EXPECT_EQ(Accept(1, 2, 1), "");
  EXPECT_EQ(Accept(2, 2, 1), "");
  EXPECT_EQ(Accept(0, 3, 1), "");
  EXPECT_THAT(Accept(2, 4, 2), StartsWith("tables"));
}

TEST_F(InnerRulesTest, AnAcceptanceCountsOnceItIsSaved) {
  Accept(0, 1, 0);
  Accept(1, 1, 0, /*saved=*/false);
  EXPECT_EQ(Accept(2, 2, 1), "");
}

}  // namespace
}  // namespace norn::scenarios
