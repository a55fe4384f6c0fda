#pragma once
// The compact form: a small hash, set or sorted set that Valkey would keep in a hash table or skiplist, because an element is longer
// than *-max-listpack-value or a field has a TTL. A table costs some hundred bytes more, so here the value stays a listpack, with the
// suffix of a TimedListpack as its mark. OBJECT ENCODING and the stored formats treat it as a table.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/structs/timed_listpack.h"
#include "engine/types/value_place.h"

namespace norn {

// Returns how many bytes a value with a long element may have in this form. An operator who lowers *-max-listpack-value gets tables.
constexpr size_t CompactBytesMax(int64_t max_listpack_value) {
  constexpr int64_t kDefaultMaxListpackValue = 64;
  return max_listpack_value < kDefaultMaxListpackValue ? 0 : 4096;
}

// Requires a listpack, or a value that is compact already.
inline void MakeCompact(ValuePlace& place) {
  if (TimedListpack(place.bytes()).is_plain()) place.Pack(TimedListpack::Encode(place.bytes(), {}));
}

// The listpack of a place that is compact or a plain listpack, for changes that leave the suffix as it is.
class ListpackInPlace final : public PackedBytes {
 public:
  explicit ListpackInPlace(ValuePlace& place)
      : place_(&place), suffix_bytes_(TimedListpack(place.bytes()).suffix_bytes()) {}

  std::string_view bytes() const override {
    const std::string_view all = place_->bytes();
    return all.substr(0, all.size() - suffix_bytes_);
  }
  std::span<char> Splice(size_t at, size_t removed, size_t inserted) override {
    const std::span<char> all = place_->Splice(at, removed, inserted);
    return all.first(all.size() - suffix_bytes_);
  }

 private:
  ValuePlace* place_;
  size_t suffix_bytes_;
};

}  // namespace norn
