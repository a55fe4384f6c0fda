// The graph beside hnswlib (Debian's libhnswlib-dev) on Fashion-MNIST (dataset-fashion-mnist): build time, and time per query at equal
// recall@10. One thread, CPU time, the two in turn. hnswlib chooses its instructions when it is compiled, so build this file
// with -march=native for a fair run.
//
//   zcat /usr/share/datasets/fashion-mnist/train-images-idx3-ubyte.gz | vector_index_bench [VECTORS]

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>

#include "engine/base/prng.h"
#include "engine/search/vector_index.h"

#if __has_include(<hnswlib/hnswlib.h>)
#include <hnswlib/hnswlib.h>
#define NORN_HAS_HNSWLIB
#endif

namespace norn::search {
namespace {

constexpr uint32_t kPixels = 784;
constexpr size_t kImageHeaderBytes = 16;
constexpr size_t kQueryCount = 500;
constexpr size_t kTop = 10;
constexpr size_t kTurns = 7;

using Image = std::vector<float>;
using Found = std::vector<DocId>;
using Searcher = std::function<Found(const Image& query, size_t ef)>;

std::string_view BytesOf(const Image& image) {
  return {reinterpret_cast<const char*>(image.data()), image.size() * sizeof(float)};
}

std::vector<Image> ReadImages(size_t count) {
  std::vector<Image> images;
  unsigned char pixels[kPixels];
  while (images.size() < count && std::fread(pixels, kPixels, 1, stdin) == 1) {
    images.emplace_back(std::begin(pixels), std::end(pixels));
  }
  return images;
}

double CpuSeconds(const std::function<void()>& work) {
  const clock_t began = clock();
  work();
  return static_cast<double>(clock() - began) / CLOCKS_PER_SEC;
}

class Bench {
 public:
  explicit Bench(size_t count) : queries_(ReadImages(kQueryCount)), images_(ReadImages(count)) {}

  bool has_data() const { return !images_.empty(); }

  void Run() {
    double ours_s = 0;
#ifdef NORN_HAS_HNSWLIB
    hnswlib::L2Space space(kPixels);
    hnswlib::HierarchicalNSW<float> peer(&space, images_.size(), 16, 200);
    double peer_s = 0;
#endif
    for (size_t begin = 0; begin < images_.size(); begin += 1000) {
      const size_t end = std::min(begin + 1000, images_.size());
      ours_s += CpuSeconds([&] {
        for (size_t i = begin; i < end; ++i) Put(i, images_[i]);
      });
#ifdef NORN_HAS_HNSWLIB
      peer_s += CpuSeconds([&] {
        for (size_t i = begin; i < end; ++i) peer.addPoint(images_[i].data(), i);
      });
#endif
    }
    fmt::print("norn: build {:.2f} s, {} bytes beside each vector\n", ours_s,
               index_.UsedBytes() / images_.size() - kPixels * sizeof(float));
    std::vector<Searcher> searchers = {Ours(1)};
#ifdef NORN_HAS_HNSWLIB
    fmt::print("hnswlib: build {:.2f} s\n", peer_s);
    searchers.push_back([&](const Image& query, size_t ef) {
      peer.setEf(ef);
      Found found;
      for (auto heap = peer.searchKnn(query.data(), kTop); !heap.empty(); heap.pop()) {
        found.push_back(static_cast<DocId>(heap.top().second));
      }
      return found;
    });
#endif
    for (const double recall : {0.95, 0.99, 0.999}) Compare("no filter", searchers, 1, recall);
    for (const DocId one_in : {2, 20, 1000}) {
      Compare(fmt::format("1 in {} passes", one_in), {Ours(one_in)}, one_in, 0.99);
    }
    const double fresh = RecallOf(Ours(1), kTop, Truth(1));
    for (size_t i = 0; i < images_.size(); i += 2) index_.Erase(static_cast<DocId>(i), pace_);
    for (size_t i = 0; i < images_.size(); i += 2) Put(i, images_[i]);
    fmt::print("recall at ef 10: fresh {:.4f}, after half was deleted and added again {:.4f}\n",
               fresh, RecallOf(Ours(1), kTop, Truth(1)));
  }

 private:
  void Put(size_t doc, const Image& image) {
    index_.Put(static_cast<DocId>(doc), BytesOf(image), Prng(doc).Next(), pace_);
  }

  // An ef of 0 asks for the exact result.
  Searcher Ours(DocId one_in) {
    Found passing;
    for (DocId doc = 0; doc < images_.size(); doc += one_in) passing.push_back(doc);
    return [this, one_in, passing](const Image& query, size_t ef) {
      const auto passes = [one_in](DocId doc) { return doc % one_in == 0; };
      const VectorIndex::Filter filter = passes;
      const VectorIndex::Probe probe{index_.space().Ref(BytesOf(query)), kTop,
                                     one_in == 1 ? nullptr : &filter, scratch_, pace_};
      auto nearest = ef == 0 ? std::nullopt : index_.Walk(probe, ef, passing.size());
      if (!nearest) nearest = index_.Scan(probe, passing);
      Found found;
      for (const Neighbor& neighbor : *nearest) found.push_back(neighbor.doc);
      return found;
    };
  }

  const std::vector<Found>& Truth(DocId one_in) {
    std::vector<Found>& truth = truths_[one_in];
    const Searcher exact = Ours(one_in);
    while (truth.size() < queries_.size()) truth.push_back(exact(queries_[truth.size()], 0));
    return truth;
  }

  double RecallOf(const Searcher& search, size_t ef, const std::vector<Found>& truth) const {
    double found = 0, all = 0;
    for (size_t i = 0; i < queries_.size(); ++i) {
      all += static_cast<double>(truth[i].size());
      for (const DocId doc : search(queries_[i], ef)) {
        found += static_cast<double>(std::count(truth[i].begin(), truth[i].end(), doc));
      }
    }
    return found / all;
  }

  // Prints the median time of each searcher at the lowest ef that reaches the recall.
  void Compare(std::string_view title, const std::vector<Searcher>& searchers, DocId one_in,
               double recall) {
    std::vector<size_t> efs(searchers.size(), kTop);
    std::vector<std::vector<double>> seconds(searchers.size());
    for (size_t i = 0; i < searchers.size(); ++i) {
      while (efs[i] < 1000 && RecallOf(searchers[i], efs[i], Truth(one_in)) < recall)
        efs[i] += efs[i] / 8;
    }
    for (size_t turn = 0; turn < kTurns * searchers.size(); ++turn) {
      const size_t i = turn % searchers.size();
      seconds[i].push_back(CpuSeconds([&] {
        for (const Image& query : queries_) searchers[i](query, efs[i]);
      }));
    }
    fmt::print("{}, recall {}:", title, recall);
    for (size_t i = 0; i < searchers.size(); ++i) {
      std::sort(seconds[i].begin(), seconds[i].end());
      fmt::print("  {} {:.1f} us (ef {})", i == 0 ? "norn" : "hnswlib",
                 seconds[i][kTurns / 2] * 1e6 / kQueryCount, efs[i]);
    }
    fmt::print("\n");
  }

  const std::vector<Image> queries_;
  const std::vector<Image> images_;
  VectorIndex index_{{.hnsw = true, .dimensions = kPixels}};
  WalkScratch scratch_;
  Pace pace_;
  std::map<DocId, std::vector<Found>> truths_;
};

}  // namespace
}  // namespace norn::search

int main(int argc, char** argv) {
  char header[norn::search::kImageHeaderBytes];
  if (std::fread(header, sizeof(header), 1, stdin) != 1) return 1;
  norn::search::Bench bench(argc > 1 ? std::strtoul(argv[1], nullptr, 10) : 10'000);
  if (!bench.has_data()) return 1;
  bench.Run();
}
