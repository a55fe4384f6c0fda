#include "engine/keyspace/defragmenter.h"

#include <memory>
#include <utility>

#include "engine/base/check.h"

namespace norn {

uint64_t Defragmenter::WastedBytes(const Keyspace& keyspace) {
  uint64_t bytes = 0;
  for (uint32_t i = 0; i < keyspace.database_count(); ++i) {
    if (const Db* db = keyspace.FindDb(DbIndex{i})) bytes += db->contents_.pool.WastedBytes();
  }
  return bytes;
}

bool Defragmenter::Step() {
  CHECK(MayStep());  // D2
  if (db_ == keyspace_.database_count()) return true;
  Db* const db = keyspace_.FindDb(DbIndex{db_});
  if (db == nullptr) {
    objects_.clear();
  } else if (!objects_.empty()) {
    if (!MoveObjectSome(*db, objects_.back())) return false;
    ++(std::exchange(object_moved_, false) ? key_hits_ : key_misses_);
    objects_.pop_back();
    cursor_.Reset();
    return false;
  } else if (phase_ == Phase::kEntries) {
    mover_.NoteCopy(0);
    db->contents_.tables.MoveSome(&walk_, mover_,
                                  [&](Entry& entry) { return MoveEntry(*db, entry); });
    if (walk_.AtStart()) phase_ = Phase::kFieldExpiry;
    return false;
  } else if (phase_ == Phase::kFieldExpiry) {
    if (db->contents_.field_expiry.MoveSome(&index_block_, mover_)) phase_ = Phase::kPages;
    return false;
  } else if (!db->contents_.pool.DiscardSome(&chunk_, mover_.allocator())) {
    return false;
  }
  ++db_;
  phase_ = Phase::kEntries;
  walk_ = {};
  chunk_ = 0;
  index_block_ = 0;
  return false;
}

Entry* Defragmenter::MoveEntry(Db& db, Entry& entry) {
  const uint64_t hits = mover_.hits();
  if (entry.encoding() == Encoding::kOutside && !entry.value().block()->IsLent()) {  // D2
    StringBlock* const block = entry.value().block();
    EntryBuilder::SetWord(&entry,
                          reinterpret_cast<uint64_t>(mover_.Move(block, block->UsedBytes())));
  }
  auto* const moved =
      static_cast<Entry*>(db.contents_.pool.Move(&entry, entry.SizeBytes(), mover_));
  if (moved->encoding() == Encoding::kObject) {
    objects_.emplace_back(moved->key());
  } else {
    ++(mover_.hits() != hits ? key_hits_ : key_misses_);
  }
  return moved;
}

bool Defragmenter::MoveObjectSome(Db& db, const std::string& key) {
  mover_.NoteCopy(key.size());
  Entry* const entry = db.contents_.tables.Find(keyspace_.MakeKey(key)).item;
  if (entry == nullptr || entry->encoding() != Encoding::kObject) return true;
  if (keyspace_.held().Find(*entry) != nullptr) return true;  // D2
  const uint64_t hits = mover_.hits();
  const size_t used_bytes = entry->object()->UsedBytes();
  const bool done = entry->object()->MoveSome(cursor_, mover_);
  CHECK(entry->object()->UsedBytes() == used_bytes);
  if (done) MoveObjectItself(db, *entry);
  object_moved_ |= mover_.hits() != hits;
  return done;
}

// A copy may have less room to grow than its original, so it is accounted for again.
void Defragmenter::MoveObjectItself(Db& db, Entry& entry) {
  DbContents& contents = db.contents_;
  std::unique_ptr<Object> old(entry.object());
  const size_t used_bytes = old->UsedBytes();
  const ObjectSums sums = old->Sums();
  const Movable movable =
      contents.cold_store == nullptr ? Movable() : contents.cold_store->MovableOutside(entry);
  std::unique_ptr<Object> moved = old->Moved(mover_);
  if (moved == nullptr) return static_cast<void>(old.release());
  contents.cold.movable.Remove(movable);
  EntryBuilder::SetWord(&entry, reinterpret_cast<uint64_t>(moved.release()));
  contents.NoteResized(entry, used_bytes);
  if (contents.cold_store != nullptr) contents.AddColdOrMovable(entry);
  if (entry.type() != ValueType::kNamed) return;
  contents.named_sums.Remove(sums);
  contents.named_sums.Add(entry.object()->Sums());
  contents.labels.NoteMoved(entry);
}

}  // namespace norn
