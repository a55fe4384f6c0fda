#include "engine/search/graphs/graph_restorer.h"

#include <gtest/gtest.h>

#include "engine/search/graphs/testing.h"

namespace norn::search {
namespace {

class StoredGraph : public ::testing::Test {
 protected:
  static constexpr size_t kKeys = 2000;
  static constexpr double kGoodRecall = 0.93;

  StoredGraph() {
    for (size_t key = 0; key < kKeys; ++key) original_.Put(key, key);
    pieces_ = original_.Store();
  }

  // In another order, as a load does.
  void Fill(SampleGraph& graph) {
    graph.BeginRestore(pieces_);
    for (size_t at = 0; at < kKeys; ++at) graph.Put(at * 7 % kKeys, at * 7 % kKeys);
  }
  static void Finish(SampleGraph& graph) {
    while (!graph.RestoreSome()) {
    }
  }

  SampleGraph original_;
  SampleGraph loaded_;
  GraphPieces pieces_;
};

TEST_F(StoredGraph, ComesBackAsItWasForLittleWork) {
  Fill(loaded_);
  Finish(loaded_);
  EXPECT_GT(pieces_.size(), 1u);
  EXPECT_EQ(loaded_.restorer().kept(), kKeys);
  EXPECT_LT(loaded_.steps(), original_.steps() / 2);
  EXPECT_NEAR(loaded_.Recall(), original_.Recall(), 0.01);
}

TEST_F(StoredGraph, KeysThatDifferAreLinkedAgain) {
  for (const size_t tenths : {1, 5, 9}) {
    SampleGraph loaded;
    Fill(loaded);
    for (size_t key = 0; key < kKeys; ++key) {
      if (key % 10 >= tenths) continue;
      key / 10 % 2 == 0 ? loaded.Erase(key) : loaded.Put(key, 3 * kKeys + key);
      if (key % 3 == 0) loaded.Put(kKeys + key, kKeys + key);
    }
    Finish(loaded);
    EXPECT_GT(loaded.Recall(), kGoodRecall) << tenths;
    EXPECT_EQ(loaded.restorer().kept() + loaded.restorer().mended(), loaded.vectors().size());
  }
}

TEST_F(StoredGraph, SurvivesChangesBetweenItsSteps) {
  Fill(loaded_);
  Prng prng(1);
  Pace pace;
  for (int step = 0; !loaded_.RestoreSome(); ++step) {
    for (int i = 0; i < 10; ++i) {
      loaded_.Erase(prng.Below(kKeys));
      loaded_.Put(prng.Below(kKeys), prng.Next());
    }
    if (step < 30) loaded_.vectors().Erase(loaded_.vectors().entry(), pace);
  }
  EXPECT_GT(loaded_.Recall(), kGoodRecall);
}

TEST_F(StoredGraph, PiecesMayBeMissingCutOrRepeated) {
  pieces_[0] = pieces_[1];
  pieces_[2].resize(pieces_[2].size() / 2);
  Fill(loaded_);
  Finish(loaded_);
  EXPECT_GT(loaded_.Recall(), kGoodRecall);
}

TEST_F(StoredGraph, OfAnotherDefinitionIsNotUsed) {
  SampleGraph other(/*m=*/9);
  Fill(other);
  Finish(other);
  EXPECT_EQ(other.restorer().kept(), 0u);
  EXPECT_GT(other.Recall(), kGoodRecall);
}

TEST(GraphRecord, IsRefusedIfItsPieceOrVersionDiffers) {
  const std::string record = GraphRecord{DbIndex{3}, "idx", "a piece"}.Encode();
  EXPECT_EQ(GraphRecord::Parse(record).value().piece, "a piece");
  EXPECT_EQ(GraphRecord::Parse(record).value().db, DbIndex{3});
  for (size_t at = 0; at < record.size(); ++at) {
    std::string damaged = record;
    damaged[at] ^= 2;
    const std::optional<GraphRecord> parsed = GraphRecord::Parse(damaged);
    EXPECT_TRUE(!parsed || (at > 0 && parsed->piece == "a piece")) << at;
    EXPECT_FALSE(GraphRecord::Parse(record.substr(0, at)));
  }
}

}  // namespace
}  // namespace norn::search
