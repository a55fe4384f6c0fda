#include "server/process/oom_score.h"

#include <gtest/gtest.h>

#include <fstream>

#include "server/env/temp_dir_test.h"

namespace norn::server {
namespace {

class OomScoreTest : public ::testing::Test {
 protected:
  OomScoreTest() : path_(dir_ / "oom_score_adj"), score_(path_) { Put(7); }

  void Put(int64_t score) const { std::ofstream(path_) << score << "\n"; }
  int64_t Get() const {
    int64_t score = -1;
    std::ifstream(path_) >> score;
    return score;
  }
  absl::Status Apply(config::OomScoreAdj mode) {
    config::Options options;
    options.oom_score_adj = mode;
    options.oom_score_adj_values = {100, 2000, 1};
    return score_.Apply(options);
  }

  TempDir dir_;
  const std::string path_;
  OomScore score_;
};

TEST_F(OomScoreTest, FollowsOptionAndRoleAndIsRestored) {
  ASSERT_TRUE(Apply(config::OomScoreAdj::kNo).ok());
  EXPECT_EQ(Get(), 7);
  ASSERT_TRUE(Apply(config::OomScoreAdj::kRelative).ok());
  EXPECT_EQ(Get(), 107);
  ASSERT_TRUE(Apply(config::OomScoreAdj::kAbsolute).ok());
  EXPECT_EQ(Get(), 100);
  ASSERT_TRUE(score_.SetReplica(true).ok());
  EXPECT_EQ(Get(), 1000) << "the greatest there is";
  ASSERT_TRUE(Apply(config::OomScoreAdj::kNo).ok());
  EXPECT_EQ(Get(), 7);
  Put(9);
  ASSERT_TRUE(score_.SetReplica(false).ok());
  EXPECT_EQ(Get(), 9) << "somebody else's matter";
}

TEST_F(OomScoreTest, SaysWhatFailed) {
  OomScore nowhere("/nonexistent/oom_score_adj");
  config::Options options;
  options.oom_score_adj = config::OomScoreAdj::kAbsolute;
  EXPECT_EQ(nowhere.Apply(options).code(), absl::StatusCode::kNotFound);
}

}  // namespace
}  // namespace norn::server
