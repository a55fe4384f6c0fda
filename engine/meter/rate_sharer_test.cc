#include "engine/meter/rate_sharer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <vector>

namespace norn::meter {
namespace {

constexpr uint64_t kTestRate = 100'000;
constexpr int kStepsPerSecond = 4;

// Nodes that grant what is wanted, up to the share that they were told one step before.
class SharedRate : public testing::Test {
 protected:
  // Returns the units a second that each node has granted.
  std::vector<double> Play(const std::vector<double>& wanted_per_s, int seconds) {
    std::vector<double> granted(wanted_per_s.size());
    for (int step = 0; step < seconds * kStepsPerSecond; ++step) {
      const double level = static_cast<double>(kTestRate) * share_ / kWholeRate;
      now_ = now_ + Duration::Millis(1000 / kStepsPerSecond);
      share_ = sharer_.Step(cells_, kTestRate, now_);
      for (size_t node = 0; node < granted.size(); ++node) {
        const double per_s = std::min(wanted_per_s[node], level);
        Usage& usage = cells_[std::to_string(node)];
        usage.commands += static_cast<uint64_t>(per_s / kStepsPerSecond);
        usage.delayed_us += wanted_per_s[node] > level ? 1 : 0;
        granted[node] += per_s / (seconds * kStepsPerSecond);
      }
    }
    return granted;
  }
  static double Sum(const std::vector<double>& all) {
    return std::accumulate(all.begin(), all.end(), 0.0);
  }

  RateSharer sharer_;
  std::map<std::string, Usage> cells_;
  uint32_t share_ = kWholeRate;
  Instant now_;
};

TEST_F(SharedRate, ANodeAloneGetsAllOfIt) {
  EXPECT_NEAR(Play({1e9, 0, 0}, 10)[0], kTestRate, kTestRate / 100.0);
}

TEST_F(SharedRate, ModestNodesKeepTheirsAndTheOthersShareTheRest) {
  const std::vector<double> wanted = {1e9, 5e5, 10'000, 0};
  Play(wanted, 15);
  const std::vector<double> granted = Play(wanted, 5);
  EXPECT_NEAR(granted[0], 45'000, 500);
  EXPECT_NEAR(granted[1], 45'000, 500);
  EXPECT_NEAR(granted[2], 10'000, 1);
}

TEST_F(SharedRate, AUserBelowItsRateIsNeverHeldBack) {
  EXPECT_NEAR(Sum(Play({60'000, 20'000, 10'000}, 10)), 90'000, 1);
}

TEST_F(SharedRate, LoadThatComesAndGoesOnManyNodesPaysForItsBursts) {
  double sum = 0;
  for (int round = 0; round < 100; ++round) {
    sum += Sum(Play(std::vector<double>(16, 1e9), 1));
    Play(std::vector<double>(16, 0), 2);
  }
  EXPECT_LT(sum / 300, kTestRate * 1.1);
}

}  // namespace
}  // namespace norn::meter
