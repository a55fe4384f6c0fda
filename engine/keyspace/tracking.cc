#include "engine/keyspace/tracking.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {
namespace {

// A node of the table, its bucket, the header of the list of readers, and the links of the index.
constexpr uint64_t kTrackedRowBytes = 104;

}  // namespace

void TrackingTable::Remember(std::string_view key, Reader reader, size_t keys_max) {
  auto row = rows_.find(key);
  if (row == rows_.end()) {
    row = rows_.emplace(std::string(key), Row()).first;
    if (first_of_slot_ != nullptr) AddToIndex(*row);
    used_bytes_ += kTrackedRowBytes + key.size();
  }
  std::vector<Reader>& readers = row->second.readers;
  const auto at = std::ranges::lower_bound(readers, reader.client, {}, &Reader::client);
  if (at != readers.end() && at->client == reader.client) return;
  readers.insert(at, reader);
  used_bytes_ += sizeof(Reader);
  ++readers_;
  if (keys_max != 0 && rows_.size() > keys_max) GiveUpOne(key);
}

void TrackingTable::AddToIndex(KeyedRow& row) {
  KeyedRow*& first = (*first_of_slot_)[KeySlot(row.first).value];
  if (first != nullptr) first->second.link = &row.second.next;
  row.second.next = std::exchange(first, &row);
  row.second.link = &first;
}

size_t TrackingTable::ChangedSlot(SlotId slot, size_t keys_max) {
  if (rows_.empty()) return 0;
  if (first_of_slot_ == nullptr) {
    first_of_slot_ = std::make_unique<SlotIndex>();
    for (KeyedRow& row : rows_) AddToIndex(row);
  }
  const auto list = first_of_slot_->find(slot.value);
  if (list == first_of_slot_->end()) return 0;
  size_t count = 0;
  for (; list->second != nullptr && count < keys_max; ++count)
    GiveUpRow(rows_.find(list->second->first));
  return count;
}

void TrackingTable::RemoveListener() {
  CHECK(listeners_ > 0);
  --listeners_;
}

void TrackingTable::Invalidate(std::string_view key) {
  const auto row = rows_.find(key);
  if (row != rows_.end()) return GiveUpRow(row);
  if (listeners_ == 0) return;
  // A command may change a key in several steps.
  if (!changes_.empty() && !changes_.back().everything && changes_.back().key == key) return;
  AddChange({.key = std::string(key)});
}

void TrackingTable::GiveUpRow(Rows::iterator row) {
  const auto& [readers, next, link] = row->second;
  if (link != nullptr) *link = next;
  if (next != nullptr) next->second.link = link;
  readers_ -= readers.size();
  used_bytes_ -= kTrackedRowBytes + row->first.size() + readers.size() * sizeof(Reader);
  auto node = rows_.extract(row);
  AddChange({.key = std::move(node.key()), .readers = std::move(node.mapped().readers)});
}

// Valkey: one at random. Here the buckets take turns, whose keys the hash has mixed.
void TrackingTable::GiveUpOne(std::optional<std::string_view> but) {
  for (size_t tried = 0; tried <= rows_.bucket_count(); ++tried) {
    next_bucket_ = (next_bucket_ + 1) % rows_.bucket_count();
    for (auto at = rows_.begin(next_bucket_); at != rows_.end(next_bucket_); ++at) {
      if (but && at->first == *but) continue;
      GiveUpRow(rows_.find(at->first));
      if (NORN_PLANTED("cache-row-dropped")) changes_.pop_back();
      return;
    }
  }
}

void TrackingTable::GiveUpSome(size_t keys_max, size_t rows) {
  if (keys_max == 0) return;
  for (; rows > 0 && rows_.size() > keys_max; --rows) GiveUpOne(std::nullopt);
}

void TrackingTable::Flushed() {
  rows_.clear();
  first_of_slot_.reset();
  readers_ = 0;
  used_bytes_ = 0;
  if (!changes_.empty() && changes_.back().everything) return;
  AddChange({.everything = true});
}

}  // namespace norn
