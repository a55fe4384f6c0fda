#pragma once
// A set of slots: what a node owns, what a message claims. A value of 2 KiB that counts itself.
//
//   I1  count() == the number of bits set
//
// Runs anywhere; never parks.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/key_slot.h"

namespace norn {

// Both ends belong to it; first <= last.
struct SlotRange {
  SlotId first;
  SlotId last;
  bool operator==(const SlotRange&) const = default;
};

class SlotSet {
 public:
  // As the bus has it: slot s is bit s % 8 (the lowest is 0) of byte s / 8.
  static constexpr size_t kWireBytes = kSlotCount / 8;

  SlotSet() = default;
  static SlotSet All() { return OfRange({SlotId{0}, SlotId{kSlotCount - 1}}); }
  static SlotSet OfRange(SlotRange range) {
    SlotSet set;
    set.SetRange(range);
    return set;
  }
  static SlotSet FromWire(std::span<const char, kWireBytes> bytes) {
    SlotSet set;
    std::memcpy(set.words_.data(), bytes.data(), kWireBytes);
    set.Recount();
    return set;
  }
  void ToWire(std::span<char, kWireBytes> bytes) const {
    std::memcpy(bytes.data(), words_.data(), kWireBytes);
  }
  // The wire form, but no bytes for the empty set. FromBytes returns nullopt for any other length.
  std::string ToBytes() const {
    return {reinterpret_cast<const char*>(words_.data()), empty() ? 0 : kWireBytes};
  }
  static std::optional<SlotSet> FromBytes(std::string_view bytes) {
    if (bytes.empty()) return SlotSet();
    if (bytes.size() != kWireBytes) return std::nullopt;
    return FromWire(std::span<const char, kWireBytes>(bytes.data(), kWireBytes));
  }

  // Requires, here and below: slots below kSlotCount.
  bool Contains(SlotId slot) const { return (WordOf(slot) & BitOf(slot)) != 0; }
  // Both return whether that changed anything.
  bool Set(SlotId slot) {
    if (Contains(slot)) return false;
    words_[slot.value / kWordBits] |= BitOf(slot);
    ++count_;
    return true;
  }
  bool Clear(SlotId slot) {
    if (!Contains(slot)) return false;
    words_[slot.value / kWordBits] &= ~BitOf(slot);
    --count_;
    return true;
  }
  void SetRange(SlotRange range) {
    CHECK(range.first <= range.last);
    CHECK(range.last.value < kSlotCount);
    const size_t first = range.first.value / kWordBits;
    const size_t last = range.last.value / kWordBits;
    for (size_t i = first; i <= last; ++i) {
      uint64_t added = ~words_[i];
      if (i == first) added &= ~(BitOf(range.first) - 1);
      if (i == last) added &= BitOf(range.last) | (BitOf(range.last) - 1);
      words_[i] |= added;
      count_ += CountOf(added);
    }
  }
  void ClearAll() { *this = SlotSet(); }

  uint32_t count() const { return count_; }
  bool empty() const { return count_ == 0; }

  // The smallest member at or above `from`, which may be kSlotCount; nullopt: there is none.
  std::optional<SlotId> NextFrom(uint32_t from) const { return Scan(from, 0); }
  // The smallest slot at or above `from` that is not a member.
  std::optional<SlotId> NextGapFrom(uint32_t from) const { return Scan(from, ~uint64_t{0}); }

  // The longest runs of members, ascending.
  std::vector<SlotRange> Ranges() const {
    std::vector<SlotRange> ranges;
    uint32_t from = 0;
    while (const std::optional<SlotId> first = NextFrom(from)) {
      const std::optional<SlotId> gap = NextGapFrom(first->value);
      const uint32_t end = gap ? gap->value : kSlotCount;
      ranges.push_back({*first, SlotId{static_cast<uint16_t>(end - 1)}});
      from = end;
    }
    return ranges;
  }

  // Union, intersection, difference.
  SlotSet& operator|=(const SlotSet& other) {
    for (size_t i = 0; i < kWords; ++i) words_[i] |= other.words_[i];
    Recount();
    return *this;
  }
  SlotSet& operator&=(const SlotSet& other) {
    for (size_t i = 0; i < kWords; ++i) words_[i] &= other.words_[i];
    Recount();
    return *this;
  }
  SlotSet& operator-=(const SlotSet& other) {
    for (size_t i = 0; i < kWords; ++i) words_[i] &= ~other.words_[i];
    Recount();
    return *this;
  }
  friend SlotSet operator|(SlotSet a, const SlotSet& b) { return a |= b; }
  friend SlotSet operator&(SlotSet a, const SlotSet& b) { return a &= b; }
  friend SlotSet operator-(SlotSet a, const SlotSet& b) { return a -= b; }
  bool IsSubsetOf(const SlotSet& other) const {
    for (size_t i = 0; i < kWords; ++i) {
      if ((words_[i] & ~other.words_[i]) != 0) return false;
    }
    return true;
  }
  bool Intersects(const SlotSet& other) const {
    for (size_t i = 0; i < kWords; ++i) {
      if ((words_[i] & other.words_[i]) != 0) return true;
    }
    return false;
  }

  bool operator==(const SlotSet&) const = default;

  // Ascending: for (const SlotId slot : set). The set must not change meanwhile.
  class Iterator {
   public:
    Iterator(const SlotSet& set, uint32_t from) : set_(&set) { MoveTo(from); }
    SlotId operator*() const { return SlotId{static_cast<uint16_t>(at_)}; }
    Iterator& operator++() {
      later_ >>= 1;
      ++at_;
      if ((later_ & 1) == 0) MoveTo(at_);
      return *this;
    }
    bool operator==(const Iterator& other) const { return at_ == other.at_; }

   private:
    void MoveTo(uint32_t from) {
      const std::optional<SlotId> next = set_->NextFrom(from);
      at_ = next ? next->value : kSlotCount;
      later_ = next ? set_->WordOf(*next) >> (at_ % kWordBits) : 0;
    }
    const SlotSet* set_;
    uint32_t at_ = 0;
    uint64_t later_ = 0;  // the bits of its word from `at_` on
  };
  Iterator begin() const { return Iterator(*this, 0); }
  Iterator end() const { return Iterator(*this, kSlotCount); }

 private:
  static constexpr size_t kWordBits = 64;
  static constexpr size_t kWords = kSlotCount / kWordBits;
  static_assert(std::endian::native == std::endian::little, "the wire form is the words' bytes");

  static uint64_t BitOf(SlotId slot) { return uint64_t{1} << (slot.value % kWordBits); }
  // Slots come in ranges, so most words are empty or full; counting the bits of another is a call.
  static uint32_t CountOf(uint64_t word) {
    if (word == 0) return 0;
    if (word == ~uint64_t{0}) return kWordBits;
    return static_cast<uint32_t>(std::popcount(word));
  }
  uint64_t WordOf(SlotId slot) const {
    CHECK(slot.value < kSlotCount);
    return words_[slot.value / kWordBits];
  }
  // The first slot at or above `from` whose bit differs from `inverted`'s.
  std::optional<SlotId> Scan(uint32_t from, uint64_t inverted) const {
    uint64_t below_hidden = ~uint64_t{0} << (from % kWordBits);
    for (size_t i = from / kWordBits; i < kWords; ++i, below_hidden = ~uint64_t{0}) {
      const uint64_t word = (words_[i] ^ inverted) & below_hidden;
      if (word == 0) continue;
      const size_t slot = i * kWordBits + static_cast<size_t>(std::countr_zero(word));
      return SlotId{static_cast<uint16_t>(slot)};
    }
    return std::nullopt;
  }
  void Recount() {
    uint32_t count = 0;
    for (const uint64_t word : words_) count += CountOf(word);
    count_ = count;
  }

  std::array<uint64_t, kWords> words_{};
  uint32_t count_ = 0;
};

}  // namespace norn
