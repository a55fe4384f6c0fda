#pragma once
// GroupSampler: draws keys of some prefixes from one database, for eviction. Its work does not grow
// with the keys of the other prefixes. It has three sources:
//
//   1. The table, as without groups. It reads at most kReadsPerSample keys for each wanted one.
//   2. The prefixes' candidate lists, where that is too few. If those lists are whole, the table is
//      not read.
//   3. A walk of the table with a cursor, if a list lacks most of its keys or nothing was found. The
//      walk fills the lists, and in the end finds every key.

#include <cstddef>

#include "absl/functional/function_ref.h"
#include "engine/base/prng.h"
#include "engine/keyspace/group_counts.h"

namespace norn {

class GroupSampler {
 public:
  static constexpr size_t kReadsPerSample = 16;

  // `visit` must not change the database.
  GroupSampler(GroupCounts& counts, PrefixSet prefixes, bool volatile_only, Prng& prng,
               absl::FunctionRef<void(const Entry&)> visit)
      : counts_(counts),
        prefixes_(prefixes),
        volatile_only_(volatile_only),
        prng_(prng),
        visit_(visit) {}

  // Visits about `count` entries, and returns how many it has read. It may visit one twice.
  size_t Sample(size_t count);

 private:
  void ReadTable(size_t reads);
  void DrawFromLists(size_t count, size_t keys);
  void Walk(size_t reads, PrefixSet short_lists);
  bool AreListsWhole() const;
  PrefixSet ShortLists() const;
  // Visits the entry if it is one of those wanted.
  void Offer(const Entry& entry);

  GroupCounts& counts_;
  const PrefixSet prefixes_;
  const bool volatile_only_;
  Prng& prng_;
  const absl::FunctionRef<void(const Entry&)> visit_;
  size_t found_ = 0;
  size_t read_ = 0;
};

}  // namespace norn
