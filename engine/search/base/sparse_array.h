#pragma once
// SparseArray: values by number, in memory that follows their count instead of the highest number. So an index shrinks with its
// documents and renumbers nothing, which paused queries and the links of graphs rely on.
//
//   page of 64 numbers:   which are present | their values: each at its number if the page has 64 places, else packed in order
//
//   I1  The last page is not empty.
//   I2  A place without a value holds a default one.
//
// A reference to a value is valid until the next Add, Erase or Move.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/allocation.h"
#include "engine/base/check.h"
#include "engine/search/base/mover.h"

namespace norn::search {

// Drops the elements from `size` on, and frees their room once that is most of it.
template <typename List>
void TrimTo(List& list, size_t size) {
  if (size >= list.size()) return;
  list.resize(size);
  if (size * 3 < list.capacity()) list.shrink_to_fit();
}

// What a std::string of this size allocates.
constexpr size_t StringHeapBytes(size_t size) { return size < 16 ? 0 : AllocationBytes(size + 1); }

template <typename Value>
class SparseArray {
 public:
  using Id = uint32_t;

  size_t size() const { return size_; }
  // One above the highest number.
  Id limit() const {
    if (pages_.empty()) return 0;
    return static_cast<Id>((pages_.size() - 1) * kPageIds + std::bit_width(pages_.back().present));
  }
  // Without what the values allocate.
  size_t UsedBytes() const { return pages_.size() * sizeof(Page) + value_bytes_; }

  bool Has(Id id) const {
    return id / kPageIds < pages_.size() && (pages_[id / kPageIds].present & BitOf(id)) != 0;
  }
  // Both return null if the number has no value.
  const Value* Find(Id id) const { return Has(id) ? &(*this)[id] : nullptr; }
  Value* Find(Id id) { return Has(id) ? &(*this)[id] : nullptr; }
  // Both require Has(id).
  const Value& operator[](Id id) const {
    const Page& page = pages_[id / kPageIds];
    return page.values[page.PlaceOf(id)];
  }
  Value& operator[](Id id) { return const_cast<Value&>(std::as_const(*this)[id]); }

  // Returns the lowest number from `id` on that has a value; limit() if there is none.
  Id NextFrom(Id id) const {
    uint64_t wanted = ~(BitOf(id) - 1);
    for (size_t at = id / kPageIds; at < pages_.size(); ++at, wanted = UINT64_MAX) {
      const uint64_t found = pages_[at].present & wanted;
      if (found != 0) return static_cast<Id>(at * kPageIds + std::countr_zero(found));
    }
    return limit();
  }

  // Returns the lowest number without a value. Values so gather at the low end, and the high pages can go.
  Id LowestFree() {
    while (full_words_ < full_.size() && full_[full_words_] == UINT64_MAX) ++full_words_;
    size_t page = full_words_ * 64;
    if (full_words_ < full_.size()) page += std::countr_one(full_[full_words_]);
    const size_t id =
        page * kPageIds + (page < pages_.size() ? std::countr_one(pages_[page].present) : 0);
    CHECK(id < UINT32_MAX);
    return static_cast<Id>(id);
  }

  // Returns the value, which is a default one if the number had none.
  Value& Add(Id id) {
    if (Has(id)) return (*this)[id];
    const size_t at = id / kPageIds;
    if (at >= pages_.size()) {
      pages_.resize(at + 1);
      full_.resize(at / 64 + 1);
    }
    Page& page = pages_[at];
    const size_t count = page.count();
    if (count == page.values.size()) Resize(page, PlacesFor(count + 1));
    Value* const values = page.values.data();
    const size_t place = page.PlaceOf(id);
    if (!page.is_direct() && place < count) {
      std::move_backward(values + place, values + count, values + count + 1);
      Reset(values[place]);
    }
    page.present |= BitOf(id);
    if (page.present == UINT64_MAX) full_[at / 64] |= uint64_t{1} << at % 64;
    ++size_;
    return values[place];
  }

  void Erase(Id id) {
    if (!Has(id)) return;
    const size_t at = id / kPageIds;
    Page& page = pages_[at];
    Value* const values = page.values.data();
    const size_t place = page.PlaceOf(id);
    const size_t left = page.count() - 1;
    Reset(values[place]);
    if (!page.is_direct() && place < left) {
      std::move(values + place + 1, values + left + 1, values + place);
      Reset(values[left]);
    }
    page.present &= ~BitOf(id);
    full_[at / 64] &= ~(uint64_t{1} << at % 64);
    full_words_ = std::min(full_words_, at / 64);
    --size_;
    const bool is_sparse = left * 8 <= page.values.size() * 5;
    if (is_sparse && PlacesFor(left) < page.values.size()) Resize(page, PlacesFor(left));
    if (left == 0) DropEmptyTail();
  }

  // Erases the values of the last pages. Returns true when none is left.
  bool FreeSome(size_t pages) {
    for (size_t at = pages_.size() - std::min(pages, pages_.size()); at < pages_.size(); ++at) {
      size_ -= pages_[at].count();
      pages_[at].present = 0;
      full_[at / 64] &= ~(uint64_t{1} << at % 64);
      full_words_ = std::min(full_words_, at / 64);
      Resize(pages_[at], 0);
    }
    DropEmptyTail();
    return pages_.empty();
  }

  // Moves the page that begins at this number, if one does. Returns Find(id).
  Value* Move(Id id, Mover& mover) {
    if (id % kPageIds == 0 && id / kPageIds < pages_.size()) {
      mover.Move(pages_[id / kPageIds].values);
    }
    return Find(id);
  }

 private:
  static constexpr size_t kPageIds = 64;
  static constexpr size_t kPackedPlacesMax = 48;

  struct Page {
    bool is_direct() const { return values.size() == kPageIds; }
    size_t count() const { return static_cast<size_t>(std::popcount(present)); }
    size_t PlaceOf(Id id) const {
      if (__builtin_expect(is_direct(), 1)) return id % kPageIds;
      return static_cast<size_t>(std::popcount(present & (BitOf(id) - 1)));
    }

    uint64_t present = 0;
    std::vector<Value> values;
  };

  static uint64_t BitOf(Id id) { return uint64_t{1} << id % kPageIds; }
  static size_t PlacesFor(size_t count) {
    if (count > kPackedPlacesMax) return kPageIds;
    return count <= 2 ? count : (count + 3) / 4 * 4;
  }
  static size_t BytesOf(size_t places) {
    return places == 0 ? 0 : AllocationBytes(places * sizeof(Value));
  }
  // I2. Assigning could keep the value's allocations.
  static void Reset(Value& value) {
    std::destroy_at(&value);
    std::construct_at(&value);
  }

  void Resize(Page& page, size_t places) {
    std::vector<Value> values(places);
    size_t rank = 0;
    for (uint64_t left = page.present; left != 0; left &= left - 1, ++rank) {
      const auto id = static_cast<size_t>(std::countr_zero(left));
      values[places == kPageIds ? id : rank] = std::move(page.values[page.is_direct() ? id : rank]);
    }
    value_bytes_ += BytesOf(places) - BytesOf(page.values.size());
    page.values = std::move(values);
  }

  // I1
  void DropEmptyTail() {
    size_t pages = pages_.size();
    while (pages > 0 && pages_[pages - 1].present == 0) --pages;
    TrimTo(pages_, pages);
    TrimTo(full_, (pages + 63) / 64);
  }

  std::vector<Page> pages_;
  std::vector<uint64_t> full_;  // a bit for each page
  size_t full_words_ = 0;       // so many at its front are known to be all ones
  size_t size_ = 0;
  size_t value_bytes_ = 0;
};

}  // namespace norn::search
