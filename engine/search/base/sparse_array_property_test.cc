#include "engine/search/base/sparse_array.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <string>

#include "engine/base/prng.h"

namespace norn::search {
namespace {

RC_GTEST_PROP(SparseArray, BehavesLikeAMap, (uint64_t seed)) {
  Prng prng(seed);
  SparseArray<std::string> array;
  std::map<uint32_t, std::string> model;
  Pace pace;
  const auto always = [](const void*, size_t) { return true; };
  Mover mover(always, pace);
  // It fills up and empties in turns, so that pages pass through all their forms.
  for (int step = 0; step < 2400; ++step) {
    auto id = static_cast<uint32_t>(prng.Below(200));
    if (prng.Below(10) < (step / 600 % 2 == 0 ? 9u : 1u)) {
      if (prng.OneIn(2)) {
        for (id = 0; model.contains(id);) ++id;
        RC_ASSERT(array.LowestFree() == id);
      }
      RC_ASSERT(array.Add(id) == model[id]);
      array[id] = model[id] = std::string(prng.Below(30), 'x') + std::to_string(step);
    } else {
      const auto next = model.lower_bound(id);
      RC_ASSERT(array.NextFrom(id) == (next == model.end() ? array.limit() : next->first));
      if (next != model.end()) id = next->first;
      array.Erase(id);
      model.erase(id);
    }
    array.Move(id / 64 * 64, mover);
    RC_ASSERT(array.Has(id) == model.contains(id));
    RC_ASSERT(array.limit() == (model.empty() ? 0 : model.rbegin()->first + 1));
  }
  RC_ASSERT(array.size() == model.size());
  for (const auto& entry : model) {
    RC_ASSERT(array[entry.first] == entry.second);
    array.Erase(entry.first);
  }
  RC_ASSERT(array.UsedBytes() == 0u);
}

TEST(SparseArray, FindsTheLowestFreeNumberAmongManyFullPages) {
  SparseArray<uint32_t> array;
  for (uint32_t id = 0; id < 10'000; ++id) array.Add(array.LowestFree()) = id;
  for (const uint32_t id : {9'000, 4'096, 63}) array.Erase(id);
  for (const uint32_t id : {63, 4'096, 9'000, 10'000}) {
    EXPECT_EQ(array.LowestFree(), id);
    array.Add(id);
  }
}

}  // namespace
}  // namespace norn::search
