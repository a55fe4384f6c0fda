#include "server/scaling/prediction.h"
#include <gtest/gtest.h>
#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

namespace norn::server {
namespace {

Prediction PredictRow(std::string_view name, double exponent, ModelInput input) {
  const std::vector<Row> rows = Rows();
  input.operations = 2048;
  return Predict(*std::ranges::find(rows, name, &Row::name), DrawKeys(100'000, exponent, 1 << 16),
                 input);
}

// In a lock convoy nearly every access to the hottest token parks: 0.07 to 1 times for each operation.
TEST(CoreModelTest, NoRowFormsAConvoy) {
  struct Case {
    std::string_view row;
    double exponent;
    int64_t cost_ns;
    double parks_max;
  };
  for (const auto& [row, exponent, cost_ns, parks_max] : {Case{"get", 0.99, 250, 0.01},
                                                          {"get", 1.4, 250, 0.01},
                                                          {"set", 0.99, 300, 0.01},
                                                          {"mix", 1.4, 250, 0.01},
                                                          {"counter", 0, 200, 0.1},
                                                          {"mget", 0.99, 2500, 0.1},
                                                          {"multi", 0.99, 2500, 0.1},
                                                          {"script", 0.99, 2500, 0.05},
                                                          {"undeclared", 0, 2500, 0.5}}) {
    for (const uint32_t threads : {2, 8}) {
      const Prediction prediction =
          PredictRow(row, exponent, {.busy_threads = threads, .cost = Duration::Nanos(cost_ns)});
      EXPECT_LE(prediction.parks, parks_max) << row << " on " << threads;
      EXPECT_GE(prediction.rate, 0.85e9 / static_cast<double>(cost_ns)) << row << " on " << threads;
    }
  }
}

TEST(CoreModelTest, HotReadsScaleByCopies) {
  const Prediction one = PredictRow("get", 1.4, {.cost = Duration::Nanos(250)});
  const Prediction many =
      PredictRow("get", 1.4, {.busy_threads = 16, .cost = Duration::Nanos(250)});
  EXPECT_EQ(one.copy_hits, 0);
  EXPECT_GT(many.copy_hits, 0.7);
  EXPECT_GT(many.rate, 12 * one.rate);
}

TEST(CoreModelTest, TheJournalLimitsWritesAndRunsAreRepeatable) {
  const ModelInput input{
      .busy_threads = 16, .cost = Duration::Nanos(400), .journal_cost = Duration::Nanos(100)};
  const double rate = PredictRow("set", 0, input).rate;
  EXPECT_LT(rate, 1.1e7);
  EXPECT_GT(rate, 0.5e7);
  EXPECT_EQ(PredictRow("set", 0, input).rate, rate);
}

TEST(CoreModelTest, TheThrottleKeepsWritesToItsThreads) {
  const auto rate = [](uint32_t threads, std::optional<double> limit) {
    return PredictRow("set", 0,
                      {.busy_threads = threads, .cost = Duration::Micros(20), .write_limit = limit})
        .rate;
  };
  const double one = rate(1, std::nullopt);
  EXPECT_NEAR(rate(1, 1) / one, 1, 0.01);
  EXPECT_GE(rate(4, 1), one);
  EXPECT_LT(rate(4, 1), 2 * one);
}

}  // namespace

}  // namespace norn::server
