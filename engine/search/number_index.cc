#include "engine/search/number_index.h"

#include <algorithm>
#include <cstdint>

#include "engine/base/check.h"

namespace norn::search {
namespace {

constexpr size_t kBlockEntriesMax = 512;
// No document has this number, so it lies behind all entries of a value.
constexpr DocId kBehindAllDocs = UINT32_MAX;

size_t BytesOfNumbers(size_t count) {
  return count <= 1 ? 0 : AllocationBytes(count * sizeof(double));
}

}  // namespace

size_t NumberIndex::BytesOf(const std::vector<Entry>& block) {
  return block.capacity() == 0 ? 0 : AllocationBytes(block.capacity() * sizeof(Entry));
}

NumberIndex::Position NumberIndex::LowerBound(Entry entry) const {
  const auto block = std::partition_point(blocks_.begin(), blocks_.end(),
                                          [&](const auto& some) { return some.back() < entry; });
  if (block == blocks_.end()) return {blocks_.size(), 0};
  return {
      static_cast<size_t>(block - blocks_.begin()),
      static_cast<size_t>(std::lower_bound(block->begin(), block->end(), entry) - block->begin())};
}

void NumberIndex::Insert(Entry entry) {
  ++size_;
  Position place = LowerBound(entry);
  if (blocks_.empty()) blocks_.emplace_back();
  if (place.block == blocks_.size()) place = {place.block - 1, blocks_.back().size()};
  std::vector<Entry>& block = blocks_[place.block];
  heap_bytes_ -= BytesOf(block);
  block.insert(block.begin() + static_cast<ptrdiff_t>(place.at), entry);
  if (block.size() < kBlockEntriesMax) {
    heap_bytes_ += BytesOf(block);
    return;
  }
  std::vector<Entry> upper(block.begin() + kBlockEntriesMax / 2, block.end());
  block.resize(kBlockEntriesMax / 2);
  block.shrink_to_fit();
  heap_bytes_ += BytesOf(block) + BytesOf(upper);
  blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(place.block) + 1, std::move(upper));
}

void NumberIndex::Remove(Entry entry) {
  const Position place = LowerBound(entry);
  CHECK(place.block < blocks_.size());
  std::vector<Entry>& block = blocks_[place.block];
  CHECK(block[place.at].doc == entry.doc);
  --size_;
  heap_bytes_ -= BytesOf(block);
  block.erase(block.begin() + static_cast<ptrdiff_t>(place.at));
  if (block.empty()) {
    blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(place.block));
    if (blocks_.size() * 3 < blocks_.capacity()) blocks_.shrink_to_fit();
    return;
  }
  if (block.size() * 5 < block.capacity() * 2) block.shrink_to_fit();
  heap_bytes_ += BytesOf(block);
}

void NumberIndex::Set(DocId doc, std::span<const double> numbers) {
  const std::span<const double> before = Of(doc);
  if (std::equal(before.begin(), before.end(), numbers.begin(), numbers.end())) return;
  for (size_t at = 0; at < before.size(); at += width_) Remove({before[at], doc});
  for (size_t at = 0; at < numbers.size(); at += width_) Insert({numbers[at], doc});
  heap_bytes_ += BytesOfNumbers(numbers.size()) - BytesOfNumbers(before.size());
  if (numbers.empty()) return column_.Erase(doc);
  Values& values = column_.Add(doc);
  values.clear();  // which frees
  values.assign(numbers.begin(), numbers.end());
}

size_t NumberIndex::Count(Range range) const {
  if (range.min > range.max) return 0;
  const Position begin = LowerBound({range.min, 0});
  const Position end = LowerBound({range.max, kBehindAllDocs});
  size_t count = end.at;
  for (size_t block = begin.block; block < end.block; ++block) count += blocks_[block].size();
  return count - begin.at;
}

void NumberIndex::List(Range range, std::vector<DocId>* docs, Pace& pace) const {
  for (Position place = LowerBound({range.min, 0}); place.block < blocks_.size();
       place = {place.block + 1, 0}) {
    for (const Entry& entry : std::span(blocks_[place.block]).subspan(place.at)) {
      if (entry.value > range.max || !pace.Step()) return;
      docs->push_back(entry.doc);
    }
  }
}

size_t NumberIndex::UsedBytes() const {
  return column_.UsedBytes() + blocks_.size() * sizeof(blocks_[0]) + heap_bytes_;
}

bool NumberIndex::Move(uint32_t number, Mover& mover) {
  if (Values* const values = column_.Move(number, mover)) mover.Move(*values);
  if (number < blocks_.size()) mover.Move(blocks_[number]);
  return number < column_.limit() || number < blocks_.size();
}

}  // namespace norn::search
