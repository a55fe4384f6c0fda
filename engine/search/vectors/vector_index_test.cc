#include "engine/search/vectors/vector_index.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "engine/base/prng.h"

namespace norn::search {
namespace {

constexpr size_t kNodes = 1500;
constexpr size_t kNearest = 10;

class Graph {
 public:
  Graph() : index_({.hnsw = true, .dimensions = 12, .m = 8, .ef_construction = 40}) {}

  VectorIndex& index() { return index_; }
  // Each seed stands for one vector and its level.
  std::string VectorOf(uint64_t seed) const {
    Prng prng(seed);
    std::vector<double> numbers(12);
    for (double& number : numbers) number = prng.Unit();
    return index_.space().FromNumbers(numbers).value();
  }
  void Put(size_t doc, uint64_t seed) {
    index_.Put(static_cast<DocId>(doc), VectorOf(seed), Prng(~seed).Next(), pace_);
  }
  void Erase(size_t doc) { index_.Erase(static_cast<DocId>(doc), pace_); }

  // Returns the share of the true neighbours that walks find. A walk that gives up finds none.
  double Recall(size_t ef, const VectorIndex::Filter* filter = nullptr) {
    constexpr size_t kQueries = 200;
    std::vector<DocId> passing;
    for (DocId doc = 0; doc < kNodes; ++doc) {
      if (filter == nullptr || (*filter)(doc)) passing.push_back(doc);
    }
    size_t found = 0;
    for (uint64_t seed = 1 << 20; seed < (1 << 20) + kQueries; ++seed) {
      const std::string query = VectorOf(seed);
      const VectorIndex::Probe probe{index_.space().Ref(query), kNearest, filter, scratch_, pace_};
      const std::vector<Neighbor> exact = index_.Scan(probe, passing);
      const uint64_t before = scratch_.distances;
      for (const Neighbor& neighbor :
           index_.Walk(probe, ef, passing.size()).value_or(std::vector<Neighbor>())) {
        found += static_cast<size_t>(std::count(exact.begin(), exact.end(), neighbor));
      }
      distances_per_query = static_cast<double>(scratch_.distances - before);
    }
    return static_cast<double>(found) / (kQueries * kNearest);
  }

  double distances_per_query = 0;

 private:
  VectorIndex index_;
  WalkScratch scratch_;
  Pace pace_;
};

TEST(VectorIndex, AWalkFindsTheNeighborsAndComparesFewVectors) {
  Graph graph;
  for (size_t doc = 0; doc < kNodes; ++doc) graph.Put(doc, doc);
  EXPECT_GT(graph.Recall(30), 0.97);
  EXPECT_LT(graph.distances_per_query, kNodes / 4);
  const auto even = [](DocId doc) { return doc % 2 == 0; };
  const VectorIndex::Filter filter = even;
  EXPECT_GT(graph.Recall(20, &filter), 0.97);
}

// A filter takes the walk from its sorted array to the heaps.
TEST(VectorIndex, AFilterThatPassesAllDoesNotChangeAWalk) {
  Graph graph;
  for (size_t doc = 0; doc < 500; ++doc) graph.Put(doc, doc);
  const auto all = [](DocId) { return true; };
  const VectorIndex::Filter filter = all;
  WalkScratch sorted, heaps;
  Pace pace;
  for (size_t ef = 1; ef < 40; ++ef) {
    const std::string query = graph.VectorOf(1000 + ef);
    const VectorRef vector = graph.index().space().Ref(query);
    const auto found = graph.index().Walk({vector, ef, nullptr, sorted, pace}, ef, 500);
    ASSERT_TRUE(found);
    EXPECT_EQ(found, graph.index().Walk({vector, ef, &filter, heaps, pace}, ef, 500));
    EXPECT_EQ(sorted.distances, heaps.distances);
  }
}

// The number is the same with every compiler, optimization level and instruction set.
TEST(VectorIndex, TheSameCallsBuildTheSameGraphInEveryBuild) {
  Graph graph;
  for (size_t doc = 0; doc < 500; ++doc) graph.Put(doc, doc);
  for (size_t doc = 0; doc < 500; doc += 3) graph.Erase(doc);
  for (size_t doc = 0; doc < 500; doc += 4) graph.Put(doc, 1000 + doc);
  const uint64_t digest = graph.index().GraphDigest();
  EXPECT_EQ(digest, 727598612935698607u);
  graph.Put(1, 1);  // the same vector again
  EXPECT_EQ(graph.index().GraphDigest(), digest);
}

TEST(VectorIndex, TheSameHoldsForCompactVectors) {
  const VectorOptions options{.hnsw = true,
                              .dimensions = 70,
                              .metric = Metric::kCosine,
                              .m = 4,
                              .ef_construction = 10,
                              .compact = true};
  VectorIndex index(options);
  Prng prng(1);
  Pace pace;
  std::vector<double> numbers(options.dimensions);
  for (DocId doc = 0; doc < 300; ++doc) {
    for (double& number : numbers) number = prng.Unit();
    index.Put(doc % 200, options.space().FromNumbers(numbers).value(), prng.Next(), pace);
  }
  EXPECT_EQ(index.GraphDigest(), 4039930910420305281u);
}

TEST(VectorIndex, RecallAfterHalfWasReplacedIsThatOfAFreshBuild) {
  Graph used, fresh;
  for (size_t doc = 0; doc < kNodes; ++doc) used.Put(doc, doc);
  for (size_t doc = 0; doc < kNodes; doc += 2) used.Put(doc, kNodes + doc);
  for (size_t doc = 0; doc < kNodes; ++doc) fresh.Put(doc, doc % 2 == 0 ? kNodes + doc : doc);
  EXPECT_GT(used.Recall(20), fresh.Recall(20) - 0.01);
}

TEST(VectorIndex, DeletingMostLeavesAHealthyGraphAndFreesMemory) {
  Graph graph;
  for (size_t doc = 0; doc < kNodes; ++doc) graph.Put(doc, doc);
  const size_t full_bytes = graph.index().UsedBytes();
  for (size_t doc = 0; doc < kNodes * 4 / 5; ++doc) graph.Erase(doc);
  EXPECT_GT(graph.Recall(20), 0.97);
  EXPECT_LT(graph.index().UsedBytes(), full_bytes / 2);
  for (size_t doc = 0; doc < kNodes; ++doc) graph.Erase(doc);
  EXPECT_EQ(graph.index().size(), 0u);
  for (size_t doc = 0; doc < kNodes; ++doc) graph.Put(doc, doc);
  EXPECT_GT(graph.Recall(30), 0.97);
}

TEST(VectorIndex, CopiesOfOneVectorDoNotTrapWalks) {
  Graph graph;
  for (size_t doc = 0; doc < kNodes; ++doc) graph.Put(doc, doc < 300 ? 0 : doc);
  const auto others = [](DocId doc) { return doc >= 300; };
  const VectorIndex::Filter filter = others;
  EXPECT_GT(graph.Recall(30, &filter), 0.95);
}

TEST(VectorIndex, ARangeHasTheVectorsWithinItsRadius) {
  Graph graph;
  for (size_t doc = 0; doc < kNodes; ++doc) graph.Put(doc, doc);
  WalkScratch scratch;
  Pace pace;
  const std::string query = graph.VectorOf(1 << 20);
  const VectorIndex::Probe probe{graph.index().space().Ref(query), kNodes, nullptr, scratch, pace};
  const std::vector<Neighbor> all = graph.index().Scan(probe);
  for (const size_t count : {5, 500}) {
    EXPECT_EQ(graph.index().Within(probe, all[count - 1].distance, 0.01).size(), count);
  }
}

}  // namespace
}  // namespace norn::search
