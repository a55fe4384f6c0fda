#include "scenarios/drills/script/outage_book.h"

#include <gtest/gtest.h>

namespace norn::scenarios::drills {
namespace {

constexpr Costs kKilled = cost::kOutage | cost::kAway | cost::kFault;
constexpr int64_t kNoOutage = -1;
constexpr int64_t kForEver = 1000;

// The tag's shard is node 0, its primary, and node 1. Node 2 is a replica of another shard.
class OutagesOfAShard {
 public:
  explicit OutagesOfAShard(bool promised, bool survives_one = true)
      : book_({.cluster = true,
               .promised = promised,
               .survives_one = survives_one,
               .recovery = Duration::Seconds(3)},
              deeds_) {}

  // It lasts 10 s.
  OutagesOfAShard& Did(size_t node, Costs costs, int64_t second = 10) {
    const Instant began = Instant{0} + Duration::Seconds(second);
    deeds_.push_back({node, costs, began, began + Duration::Seconds(10), node == 0});
    return *this;
  }
  int64_t Until() const {
    const Instant until = book_.ExplainedUntil([](size_t node) { return node < 2; });
    if (until == Instant::Past()) return kNoOutage;
    return until == Instant::Never() ? kForEver : (until - Instant{0}).seconds();
  }

 private:
  Deeds deeds_;
  OutageBook book_;
};

TEST(OutageBook, ALonePrimaryIsReplacedWhileItIsAway) {
  EXPECT_EQ(OutagesOfAShard(false).Did(0, kKilled).Until(), 13);
  EXPECT_EQ(OutagesOfAShard(false, /*survives_one=*/false).Did(0, kKilled).Until(), 23);
}

TEST(OutageBook, ALoneReplicaStopsOnlyItsShardAndOnlyWithThePromise) {
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kKilled).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kKilled).Did(1, kKilled, 21).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(true).Did(2, kKilled).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(true).Did(1, kKilled).Until(), 11);
}

TEST(OutageBook, ActionsThatMeetAreExcusedUntilTheyAreOver) {
  EXPECT_EQ(OutagesOfAShard(false).Did(0, cost::kHandOver).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kKilled).Did(0, cost::kHandOver).Until(), 34);
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kKilled).Did(2, kKilled, 30).Until(), kNoOutage);
}

TEST(OutageBook, OneLostDataIdNeedsNoOperator) {
  const Costs lost = kKilled | cost::kDataId;
  EXPECT_EQ(OutagesOfAShard(true).Did(0, lost).Until(), 13);
  EXPECT_EQ(OutagesOfAShard(true).Did(0, lost).Did(1, lost).Until(), kForEver);
  EXPECT_EQ(OutagesOfAShard(true, /*survives_one=*/false).Did(0, lost).Until(), kForEver);
}

}  // namespace
}  // namespace norn::scenarios::drills
