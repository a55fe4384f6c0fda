#pragma once
// How values are distributed, without the values: a t-digest (centroids.h). New values wait behind the centroids until there is no
// room, and are merged with them then.
//
// Snapshots are those of Redis' module, which can read and be read. It merges whenever it is asked something or saved, so that copies
// drift apart; here
//
//   I1  what becomes of nodes_ depends on what is in it, not on its order: a copy that was saved, where it is sorted, stays equal
//   I2  questions change nothing
//
// A snapshot has all nodes as merged ones, which are more than the module would write and as good to it.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/families/tdigest/centroids.h"
#include "engine/types/named_object.h"

namespace norn {

class TDigest final : public NamedObject {
 public:
  static constexpr int64_t kCompressionMax = (INT32_MAX - 10) / 6;

  // Requires 0 < compression <= kCompressionMax.
  explicit TDigest(int64_t compression) : compression_(compression) {}

  // Of finite numbers. False: so many cannot be counted, and nothing has changed.
  bool Add(std::span<const double> values);
  bool AddAllOf(const TDigest& other);
  void Clear() { *this = TDigest(compression_); }

  // Valid until the next change.
  Distribution Ask() const;
  // Returns the memory that Ask takes while it runs.
  size_t BytesToAsk() const { return answers_ ? 0 : nodes_.size() * sizeof(Centroid); }

  int64_t compression() const { return compression_; }
  int64_t capacity() const { return 6 * compression_ + 10; }
  double weight() const { return weight_; }  // of all values
  double min() const { return min_; }        // where there are any
  double max() const { return max_; }
  int64_t merges() const { return merges_; }
  std::span<const Centroid> merged() const { return std::span(nodes_).first(merged_); }
  std::span<const Centroid> unmerged() const { return std::span(nodes_).subspan(merged_); }

  const NamedType& type() const override;
  // Counts answers_ at its largest, also while it is absent: what clients ask must not decide what is evicted, here or on a replica.
  size_t UsedBytes() const override {
    const size_t answers = std::min(nodes_.size(), static_cast<size_t>(compression_));
    return sizeof(*this) + (nodes_.capacity() + answers) * sizeof(Centroid);
  }
  std::unique_ptr<Object> Copy() const override;
  size_t FreeEffort() const override { return 2; }
  bool FreeSome(size_t) override { return true; }
  void Save(ValueWriter& out) const override;
  void MixInto(DatasetDigest& digest) const override;
  void EmitRebuild(std::string_view key, EmitCommand emit) const override;
  bool RebuildsByRestore() const override { return true; }

  static std::unique_ptr<NamedObject> Load(int version, ValueReader& in, const TypeRules& rules);

 private:
  void AddNode(const Centroid& node);
  void Merge();
  std::vector<Centroid> Sorted() const;

  int64_t compression_;
  std::vector<Centroid> nodes_;  // I1
  size_t merged_ = 0;            // of them, in front; for TDIGEST.INFO alone
  double weight_ = 0;            // of all nodes; a whole number, as theirs
  double min_ = 0;
  double max_ = 0;
  int64_t merges_ = 0;
  // All nodes merged, made when the first question comes after a change.
  mutable std::optional<std::vector<Centroid>> answers_;
};

extern const NamedType kTDigestType;

}  // namespace norn
