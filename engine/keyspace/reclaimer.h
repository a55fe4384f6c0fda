#pragma once
// What was deleted but not yet freed: whole databases after FLUSHALL ASYNC, and objects too big to destroy at once. Freed in
// steps by whoever has time (Keyspace::ReclaimSome). A database that a snapshot still needs is kept until it is saved.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>

#include "engine/keyspace/db_contents.h"
#include "engine/keyspace/object.h"

namespace norn {

class Reclaimer {
 public:
  // Objects of more effort than this are worth a detour.
  static constexpr size_t kEffortAtOnce = 64;

  void Discard(DbContents contents);
  void Discard(std::unique_ptr<Object> object);

  // Frees about `effort` allocations; true when nothing is left that may be freed now.
  bool ReclaimSome(size_t effort);

  // As HashTable's, over the discarded databases.
  bool SaveSome(size_t lines);
  void EndSnapshot();

  bool empty() const { return databases_.empty() && objects_.size() == 0; }
  uint64_t UsedBytes() const { return empty() ? 0 : PendingBytes(); }
  size_t PendingCount() const;  // keys and objects
  uint64_t ReclaimedCount() const { return reclaimed_; }
  void ResetReclaimedCount() { reclaimed_ = 0; }

 private:
  // Objects that are freed one after the other.
  class ObjectQueue {
   public:
    void Push(std::unique_ptr<Object> object);
    // Takes what it spends off `*effort`; returns how many objects are gone.
    size_t FreeSome(size_t* effort);
    size_t size() const { return objects_.size(); }
    uint64_t UsedBytes() const;

   private:
    struct Pending {
      std::unique_ptr<Object> object;
      size_t effort;  // that is left
      size_t used_bytes;
    };

    std::list<Pending> objects_;
    size_t behind_first_bytes_ = 0;  // of all objects but the first, which may be half gone
  };

  struct Pending {
    DbContents contents;
    size_t keys;
  };

  uint64_t PendingBytes() const;

  std::deque<Pending> databases_;
  ObjectQueue objects_;
  ObjectQueue values_;  // out of the first database, and counted with its keys
  uint64_t reclaimed_ = 0;
};

}  // namespace norn
