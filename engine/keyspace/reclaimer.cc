#include "engine/keyspace/reclaimer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/work.h"

namespace norn {

void Reclaimer::Discard(DbContents contents) {
  const size_t keys = contents.tables.size();
  if (contents.UsedBytes() == 0 && !contents.tables.snapshot_running()) return;
  // Flushes of small databases can follow each other faster than housekeeping frees them.
  if (databases_.size() > 1) ReclaimSome(kEffortAtOnce);
  databases_.push_back({std::move(contents), keys});
}

void Reclaimer::Discard(std::unique_ptr<Object> object) { objects_.Push(std::move(object)); }

void Reclaimer::ObjectQueue::Push(std::unique_ptr<Object> object) {
  const size_t effort = object->FreeEffort();
  const size_t used_bytes = object->UsedBytes();
  if (!objects_.empty()) behind_first_bytes_ += used_bytes;
  objects_.push_back({std::move(object), effort, used_bytes});
}

size_t Reclaimer::ObjectQueue::FreeSome(size_t* effort) {
  size_t freed = 0;
  while (!objects_.empty() && *effort > 0) {
    Pending& first = objects_.front();
    const bool gone = first.object->FreeSome(*effort);
    // An object that is still there has used all that it was given, even where its own estimate has run out.
    const size_t estimate = std::max<size_t>(first.effort, 1);
    const size_t spent = gone ? std::min(*effort, estimate) : *effort;
    NoteWork(*effort == SIZE_MAX ? estimate : spent);
    first.effort -= std::min(first.effort, spent);
    // SIZE_MAX asks for everything, and some objects need several calls even for that.
    if (*effort != SIZE_MAX) *effort -= spent;
    if (!gone) continue;
    objects_.pop_front();
    ++freed;
    if (!objects_.empty()) behind_first_bytes_ -= objects_.front().used_bytes;
  }
  return freed;
}

uint64_t Reclaimer::ObjectQueue::UsedBytes() const {
  return objects_.empty() ? 0 : behind_first_bytes_ + objects_.front().object->UsedBytes();
}

bool Reclaimer::ReclaimSome(size_t effort) {
  reclaimed_ += objects_.FreeSome(&effort);
  values_.FreeSome(&effort);
  if (objects_.size() + values_.size() > 0) return false;
  while (!databases_.empty() && !databases_.front().contents.tables.snapshot_running()) {
    if (effort == 0) return false;
    DbContents& contents = databases_.front().contents;
    const size_t keys = contents.tables.size();
    if (contents.outside_count > 0) NoteWork(std::min(keys, effort));
    std::vector<std::unique_ptr<Object>> values;
    const bool cleared = contents.FreeSome(effort, &values);
    for (std::unique_ptr<Object>& value : values) values_.Push(std::move(value));
    if (effort == SIZE_MAX) values_.FreeSome(&effort);
    if (!cleared || values_.size() > 0) return false;
    reclaimed_ += databases_.front().keys;
    databases_.pop_front();
    if (effort != SIZE_MAX) effort = 0;
  }
  return true;
}

bool Reclaimer::SaveSome(size_t lines) {
  for (Pending& pending : databases_) {
    EntryTables& tables = pending.contents.tables;
    if (!tables.snapshot_running()) continue;
    if (!tables.SaveSome(lines)) return false;
    tables.EndSnapshot();
  }
  return true;
}

void Reclaimer::EndSnapshot() {
  for (Pending& pending : databases_) pending.contents.tables.EndSnapshot();
}

uint64_t Reclaimer::PendingBytes() const {
  uint64_t bytes = objects_.UsedBytes() + values_.UsedBytes();
  for (const Pending& pending : databases_) bytes += pending.contents.UsedBytes();
  if (databases_.size() > 1) bytes += (databases_.size() - 1) * DbContents::kFixedBytes;
  return bytes;
}

size_t Reclaimer::PendingCount() const {
  size_t count = objects_.size();
  for (const Pending& pending : databases_) count += pending.keys;
  return count;
}

}  // namespace norn
