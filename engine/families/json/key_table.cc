#include "engine/families/json/key_table.h"

#include <cstring>

#include "engine/base/allocation.h"
#include "engine/base/check.h"
#include "engine/base/hash.h"

namespace norn::json {
namespace {

constexpr size_t kShortMax = 254;

template <typename T>
size_t BytesOf(const std::vector<T>& vector) {
  return vector.capacity() == 0 ? 0 : AllocationBytes(vector.capacity() * sizeof(T));
}

}  // namespace

KeyTable::KeyTable(const KeyTable& other) : names_(other.names_), size_(other.size_) {
  if (other.index_ != nullptr) index_ = std::make_unique<Index>(*other.index_);
}

size_t KeyTable::UsedBytes() const {
  const size_t index = index_ == nullptr ? 0
                                         : AllocationBytes(sizeof(Index)) +
                                               BytesOf(index_->begins) + BytesOf(index_->slots);
  return BytesOf(names_) + index;
}

std::string_view KeyTable::NameAt(size_t begin) const {
  const char* const at = names_.data() + begin;
  const auto size = static_cast<uint8_t>(*at);
  if (size <= kShortMax) return {at + 1, size};
  uint32_t long_size;
  std::memcpy(&long_size, at + 1, sizeof(long_size));
  return {at + 1 + sizeof(long_size), long_size};
}

size_t KeyTable::BeginOf(uint32_t key) const {
  if (index_ != nullptr) return index_->begins[key];
  const char* at = names_.data();
  for (; key > 0; --key) {
    const std::string_view name = NameAt(static_cast<size_t>(at - names_.data()));
    at = name.data() + name.size();
  }
  return static_cast<size_t>(at - names_.data());
}

std::string_view KeyTable::Name(uint32_t key) const {
  CHECK(key < size_);
  return NameAt(BeginOf(key));
}

std::optional<uint32_t> KeyTable::Find(std::string_view name) const {
  if (index_ != nullptr) {
    const uint32_t found = index_->slots[SlotOf(name)];
    return found == 0 ? std::nullopt : std::optional(found - 1);
  }
  size_t begin = 0;
  for (uint32_t key = 0; key < size_; ++key) {
    const std::string_view other = NameAt(begin);
    if (other == name) return key;
    begin = static_cast<size_t>(other.data() + other.size() - names_.data());
  }
  return std::nullopt;
}

uint32_t KeyTable::FindOrAdd(std::string_view name) {
  if (const std::optional<uint32_t> found = Find(name)) return *found;
  CHECK(names_.size() + name.size() + 5 <= UINT32_MAX);
  const auto begin = static_cast<uint32_t>(names_.size());
  if (name.size() <= kShortMax) {
    names_.push_back(static_cast<char>(name.size()));
  } else {
    const auto size = static_cast<uint32_t>(name.size());
    const char* const bytes = reinterpret_cast<const char*>(&size);
    names_.push_back(static_cast<char>(kShortMax + 1));
    names_.insert(names_.end(), bytes, bytes + sizeof(size));
  }
  names_.insert(names_.end(), name.begin(), name.end());
  const uint32_t key = size_++;
  if (index_ != nullptr && 3 * size_ <= 2 * index_->slots.size()) {
    index_->begins.push_back(begin);
    index_->slots[SlotOf(name)] = key + 1;
  } else if (size_ >= kIndexedMin) {
    MakeIndex();
  }
  return key;
}

void KeyTable::Truncate(size_t size) {
  if (size == size_) return;
  const size_t bytes = BeginOf(static_cast<uint32_t>(size));
  if (size < kIndexedMin) index_.reset();
  // The newest name goes first: no other name has probed past its slot.
  for (; index_ != nullptr && index_->begins.size() > size; index_->begins.pop_back()) {
    index_->slots[SlotOf(NameAt(index_->begins.back()))] = 0;
  }
  names_.resize(bytes);
  size_ = static_cast<uint32_t>(size);
}

// The name's slot, or the free one that would be its own.
size_t KeyTable::SlotOf(std::string_view name) const {
  const std::vector<uint32_t>& slots = index_->slots;
  const size_t mask = slots.size() - 1;
  size_t slot = HashBytes(name, 0) & mask;
  while (slots[slot] != 0 && NameAt(index_->begins[slots[slot] - 1]) != name) {
    slot = (slot + 1) & mask;
  }
  return slot;
}

void KeyTable::MakeIndex() {
  auto index = std::make_unique<Index>();
  size_t slots = 2 * kIndexedMin;
  while (2 * slots < 3 * (size_ + size_ / 4)) slots *= 2;
  index->slots.assign(slots, 0);
  size_t begin = 0;
  for (uint32_t key = 0; key < size_; ++key) {
    index->begins.push_back(static_cast<uint32_t>(begin));
    const std::string_view name = NameAt(begin);
    begin = static_cast<size_t>(name.data() + name.size() - names_.data());
  }
  index_ = std::move(index);
  for (uint32_t key = 0; key < size_; ++key) {
    index_->slots[SlotOf(NameAt(index_->begins[key]))] = key + 1;
  }
}

}  // namespace norn::json
