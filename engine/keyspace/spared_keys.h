#pragma once
// SparedKeys: the keys that eviction must leave alone, because a running command, script or
// transaction uses them. A key is known by its hash, in whichever database.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_set>

namespace norn {

class SparedKeys {
 public:
  // Allocates nothing for the first few keys, because most sets are never looked at.
  void Add(uint64_t hash) {
    if (first_count_ < first_.size()) {
      first_[first_count_++] = hash;
      return;
    }
    if (others_ == nullptr) others_ = std::make_unique<std::unordered_set<uint64_t>>();
    others_->insert(hash);
  }
  // Spares every key, after a write whose keys are not known.
  void AddAll() { has_all_ = true; }

  bool has_all() const { return has_all_; }
  bool Has(uint64_t hash) const {
    const auto end = first_.begin() + first_count_;
    if (std::find(first_.begin(), end, hash) != end) return true;
    return has_all_ || (others_ != nullptr && others_->contains(hash));
  }

 private:
  std::array<uint64_t, 16> first_ = {};
  size_t first_count_ = 0;
  std::unique_ptr<std::unordered_set<uint64_t>> others_;  // its order decides nothing
  bool has_all_ = false;
};

}  // namespace norn
