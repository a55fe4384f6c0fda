// The graph beside hnswlib (Debian's libhnswlib-dev): build time, memory, and time per query at equal recall@10. One thread, CPU time, the
// contestants in turn. hnswlib chooses its instructions when it is compiled, so ci/bench builds this file with -march=native.
//
//   vector_index_bench DIMENSIONS l2|cosine < FLOATS      the first 500 vectors are the queries; prints lines of a name and a figure

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>

#include "engine/base/prng.h"
#include "engine/search/vectors/vector_index.h"

#if __has_include(<hnswlib/hnswlib.h>)
#include <hnswlib/hnswlib.h>
#define NORN_HAS_HNSWLIB
#endif

namespace norn::search {
namespace {

constexpr size_t kQueryCount = 500;
constexpr size_t kTop = 10;
constexpr size_t kTurns = 5;
constexpr size_t kEfMax = 2000;

using Vectors = std::vector<std::string>;  // in their stored form
using Found = std::vector<DocId>;
using Searcher = std::function<Found(const std::string& query, size_t ef)>;

Vectors ReadVectors(const VectorSpace& space, size_t count) {
  Vectors vectors;
  std::string blob(space.blob_bytes(), '\0');
  while (vectors.size() < count && std::fread(blob.data(), blob.size(), 1, stdin) == 1) {
    vectors.push_back(space.FromBlob(blob).value());
  }
  return vectors;
}

double CpuSeconds(const std::function<void()>& work) {
  const clock_t began = clock();
  work();
  return static_cast<double>(clock() - began) / CLOCKS_PER_SEC;
}

class Bench {
 public:
  explicit Bench(const VectorOptions& options)
      : options_(options),
        space_(options.space()),
        queries_(ReadVectors(space_, kQueryCount)),
        vectors_(ReadVectors(space_, SIZE_MAX)),
        index_(options) {}

  bool has_data() const { return !vectors_.empty(); }

  void Run() {
    std::map<std::string, Searcher> searchers = {{"norn", Ours(1)}};
    std::map<std::string, std::function<void(size_t)>> adders = {
        {"norn", [this](size_t doc) { Put(doc); }}};
#ifdef NORN_HAS_HNSWLIB
    hnswlib::L2Space l2(options_.dimensions);
    hnswlib::InnerProductSpace product(options_.dimensions);  // cosine: the input is normalized
    hnswlib::SpaceInterface<float>* space = &product;
    if (options_.metric == Metric::kL2) space = &l2;
    hnswlib::HierarchicalNSW<float> peer(space, vectors_.size(), options_.m,
                                         options_.ef_construction);
    adders["hnswlib"] = [&](size_t doc) { peer.addPoint(vectors_[doc].data(), doc); };
    searchers["hnswlib"] = [&](const std::string& query, size_t ef) {
      peer.setEf(ef);
      Found found;
      for (auto heap = peer.searchKnn(query.data(), kTop); !heap.empty(); heap.pop()) {
        found.push_back(static_cast<DocId>(heap.top().second));
      }
      return found;
    };
    // Its record, and for each vector a lock, a level, a pointer and an entry in its table of labels.
    fmt::print("hnswlib-bytes {}\n", peer.size_data_per_element_ + sizeof(std::mutex) + 4 + 8 + 32);
#endif
    Build(adders);
    fmt::print("norn-bytes {}\n", index_.UsedBytes() / vectors_.size());
    for (const double recall : {95.0, 99.0, 99.9})
      Compare(fmt::format("{}", recall), searchers, 1, recall);
    for (const DocId one_in : {2, 20, 1000}) {
      Compare(fmt::format("filter-{}", one_in), {{"norn", Ours(one_in)}}, one_in, 99);
    }
    fmt::print("recall-fresh {}\n", RecallOf(Ours(1), 2 * kTop, 1));
    for (size_t i = 0; i < vectors_.size(); i += 2) index_.Erase(static_cast<DocId>(i), pace_);
    for (size_t i = 0; i < vectors_.size(); i += 2) Put(i);
    fmt::print("recall-replaced {}\n", RecallOf(Ours(1), 2 * kTop, 1));
  }

 private:
  void Put(size_t doc) {
    index_.Put(static_cast<DocId>(doc), vectors_[doc], Prng(doc).Next(), pace_);
  }

  void Build(const std::map<std::string, std::function<void(size_t)>>& adders) {
    std::map<std::string, double> seconds;
    for (size_t begin = 0; begin < vectors_.size(); begin += 500) {
      for (const auto& adder : adders) {
        seconds[adder.first] += CpuSeconds([&] {
          for (size_t i = begin; i < std::min(begin + 500, vectors_.size()); ++i) adder.second(i);
        });
      }
    }
    for (const auto& [name, spent] : seconds) fmt::print("{}-build {}\n", name, spent);
  }

  // Orders candidates by their full vectors, as a query does with those in the keys.
  Found Measure(const std::string& query, std::vector<Neighbor> candidates) const {
    const VectorRef asked = space_.Ref(query);
    for (Neighbor& candidate : candidates) {
      candidate.distance = space_.Distance(asked, space_.Ref(vectors_[candidate.doc]));
    }
    Found found(std::min(kTop, candidates.size()));
    std::partial_sort(candidates.begin(), candidates.begin() + std::ssize(found), candidates.end());
    for (size_t i = 0; i < found.size(); ++i) found[i] = candidates[i].doc;
    return found;
  }

  // An ef of 0 asks for the exact result.
  Searcher Ours(DocId one_in) {
    Found passing;
    for (DocId doc = 0; doc < vectors_.size(); doc += one_in) passing.push_back(doc);
    return [this, one_in, passing](const std::string& query, size_t ef) {
      const auto passes = [one_in](DocId doc) { return doc % one_in == 0; };
      const VectorIndex::Filter filter = passes;
      const std::string kept = index_.ProbeForm(query);
      const VectorIndex::Probe probe{index_.space().Ref(kept), kTop,
                                     one_in == 1 ? nullptr : &filter, scratch_, pace_};
      auto nearest = ef == 0 ? std::nullopt : index_.Walk(probe, ef, passing.size());
      return Measure(query, nearest ? *std::move(nearest) : index_.Scan(probe, passing));
    };
  }

  double RecallOf(const Searcher& search, size_t ef, DocId one_in) {
    std::vector<Found>& truth = truths_[one_in];
    const Searcher exact = Ours(one_in);
    while (truth.size() < queries_.size()) truth.push_back(exact(queries_[truth.size()], 0));
    double found = 0, all = 0;
    for (size_t i = 0; i < queries_.size(); ++i) {
      all += static_cast<double>(truth[i].size());
      for (const DocId doc : search(queries_[i], ef)) {
        found += static_cast<double>(std::count(truth[i].begin(), truth[i].end(), doc));
      }
    }
    return 100 * found / all;
  }

  // Prints the median microseconds of each searcher at the lowest ef that reaches the recall, and that ef.
  void Compare(const std::string& title, const std::map<std::string, Searcher>& searchers,
               DocId one_in, double recall) {
    std::map<std::string, size_t> efs;
    for (const auto& [name, search] : searchers) {
      size_t& ef = efs[name] = kTop;
      while (ef < kEfMax && RecallOf(search, ef, one_in) < recall) ef += ef / 8;
    }
    std::map<std::string, std::vector<double>> seconds;
    for (size_t turn = 0; turn < kTurns; ++turn) {
      for (const auto& searcher : searchers) {
        const size_t ef = efs[searcher.first];
        seconds[searcher.first].push_back(CpuSeconds([&] {
          for (const std::string& query : queries_) searcher.second(query, ef);
        }));
      }
    }
    for (auto& [name, turns] : seconds) {
      std::sort(turns.begin(), turns.end());
      fmt::print("{0}-{1} {2}\n{0}-{1}-ef {3}\n", name, title,
                 turns[kTurns / 2] * 1e6 / kQueryCount, efs[name]);
    }
  }

  const VectorOptions options_;
  const VectorSpace space_;
  const Vectors queries_;
  const Vectors vectors_;
  VectorIndex index_;
  WalkScratch scratch_;
  Pace pace_;
  std::map<DocId, std::vector<Found>> truths_;
};

}  // namespace
}  // namespace norn::search

int main(int argc, char** argv) {
  using norn::search::Metric;
  const auto dimensions = static_cast<uint32_t>(argc == 3 ? std::strtoul(argv[1], nullptr, 10) : 0);
  if (dimensions == 0) return 2;
  const Metric metric = std::string_view(argv[2]) == "l2" ? Metric::kL2 : Metric::kCosine;
  norn::search::Bench bench(
      {.hnsw = true, .dimensions = dimensions, .metric = metric, .compact = true});
  if (!bench.has_data()) return 1;
  bench.Run();
}
