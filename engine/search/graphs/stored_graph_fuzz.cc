// Any bytes as a record, and as changes to a true piece behind its checksum. The graph that results must take walks and changes.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/search/graphs/testing.h"

namespace norn::search {
namespace {

constexpr size_t kFuzzedKeys = 200;

const std::string& TruePiece() {
  static const std::string kPiece = [] {
    SampleGraph graph(/*m=*/2);
    for (size_t key = 0; key < kFuzzedKeys; ++key) graph.Put(key, key);
    return graph.Store()[0];
  }();
  return kPiece;
}

void RestoreFrom(std::string_view bytes) {
  GraphRecord::Parse(bytes);
  std::string changed = TruePiece();
  for (size_t at = 0; at + 3 <= bytes.size(); at += 3) {
    const size_t place =
        size_t{static_cast<uint8_t>(bytes[at])} * 256 + static_cast<uint8_t>(bytes[at + 1]);
    changed[place % changed.size()] = bytes[at + 2];
  }
  SampleGraph graph(/*m=*/2);
  graph.BeginRestore({changed, std::string(bytes), changed.substr(0, 10) + std::string(bytes)});
  for (size_t key = 0; key < kFuzzedKeys; ++key) graph.Put(key, key);
  while (!graph.RestoreSome()) graph.Erase(bytes.size() % kFuzzedKeys);
  graph.Recall(/*queries=*/2);
  for (size_t key = 0; key < kFuzzedKeys; ++key) graph.Erase(key);
  CHECK(graph.vectors().UsedBytes() == 0);
}

}  // namespace
}  // namespace norn::search

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  norn::search::RestoreFrom({reinterpret_cast<const char*>(data), size});
  return 0;
}
