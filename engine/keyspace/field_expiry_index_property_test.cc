// Against a std::multiset.

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <set>

#include "engine/base/prng.h"
#include "engine/keyspace/field_expiry_index.h"

namespace norn {
namespace {

RC_GTEST_PROP(FieldExpiryIndexProperty, DoesWhatAMultisetDoes, (uint64_t seed)) {
  using Item = FieldExpiryIndex::Item;
  Prng prng(seed);
  FieldExpiryIndex index;
  std::multiset<Item> plain;
  const uint64_t spread = 1 + prng.Below(300);
  const uint64_t drift = prng.Below(2);
  constexpr uint64_t kChanges = 3000;
  for (uint64_t change = 0; change < kChanges; ++change) {
    const auto time_ms = static_cast<int64_t>(prng.Below(spread) + drift * (change % 1500));
    const Item item(time_ms, Key{.bytes = {}, .hash = prng.Below(3)});
    const auto at = plain.lower_bound(item);
    if (at != plain.end() && prng.OneIn(5) == (change < kChanges / 2)) {
      index.Remove(*at);
      plain.erase(at);
    } else {
      index.Add(item);
      plain.insert(item);
    }
    const auto above = plain.upper_bound(item);
    RC_ASSERT((above == plain.end() ? !index.Next(item) : index.Next(item) == *above));
    RC_ASSERT(index.Contains(item) == plain.contains(item));
    RC_ASSERT(index.HasDue(time_ms) == (!plain.empty() && plain.begin()->time_ms() <= time_ms));
    RC_ASSERT(index.size() == plain.size());
    RC_ASSERT(index.UsedBytes() <= 64 + 28 * plain.size());
    if (change % 100 == 0) index.CheckInvariants();
  }
  for (const Item& item : plain) index.Remove(item);
  RC_ASSERT(index.UsedBytes() == 0u);
}

}  // namespace
}  // namespace norn
