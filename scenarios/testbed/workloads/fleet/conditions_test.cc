#include "scenarios/testbed/workloads/fleet/conditions.h"

#include <gtest/gtest.h>

namespace norn::scenarios::workloads {
namespace {

TEST(FleetConditions, CompareTextsRangesAndParts) {
  const StatusFields fields =
      ParseStatusFields("shards:4\r\nreason:shop-3: away\r\nhot_slot:-1\r\n");
  const auto holds = [&](const char* word) {
    const Condition condition(word);
    return condition.HoldsFor(fields.at(condition.field));
  };
  for (const char* const word :
       {"shards=4", "shards=4..", "shards=..4", "shards=2..8", "hot_slot=-1", "reason:3: away"}) {
    EXPECT_TRUE(holds(word)) << word;
  }
  for (const char* const word :
       {"shards=5..", "shards=..3", "shards=x..", "shards=", "reason=away", "reason=0.."}) {
    EXPECT_FALSE(holds(word)) << word;
  }
}

}  // namespace
}  // namespace norn::scenarios::workloads
