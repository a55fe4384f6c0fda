#pragma once
// One pass over a shard's keys that moves their blocks out of sparse pages, in steps between which anything may happen.
//
// For each database: the table's segments with their entries and strings, then each object that a segment had, then the index of
// field TTLs, then the pages that the entry pool no longer needs.
//
//   D1  No value changes, nor the order of any walk: snapshots, cursors, WATCH and replicas are not told.
//   D2  What is read while the token is given back stays in place: lent strings, held values, and all while a read is open.
//
// Runs under the shard's token; never parks.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/structs/block_mover.h"

namespace norn {

class Defragmenter {
 public:
  // Both outlive it.
  Defragmenter(Keyspace& keyspace, BlockMover& mover) : keyspace_(keyspace), mover_(mover) {}

  // Returns the unused bytes of the keyspace's entry pools that a pass may give back.
  static uint64_t WastedBytes(const Keyspace& keyspace);

  // Returns false while a step would have to break D2.
  bool MayStep() const { return keyspace_.open_reads().empty(); }
  // Handles a few hundred blocks at most. Returns true when the pass has ended. Requires MayStep().
  bool Step();

  // Keys of which something has moved, and the others.
  uint64_t key_hits() const { return key_hits_; }
  uint64_t key_misses() const { return key_misses_; }

 private:
  enum class Phase : uint8_t { kEntries, kFieldExpiry, kPages };

  Entry* MoveEntry(Db& db, Entry& entry);
  // Returns true when it is done with the key.
  bool MoveObjectSome(Db& db, const std::string& key);
  void MoveObjectItself(Db& db, Entry& entry);

  Keyspace& keyspace_;
  BlockMover& mover_;
  uint32_t db_ = 0;
  Phase phase_ = Phase::kEntries;
  MarkedWalk walk_;
  std::vector<std::string> objects_;  // keys of the last segment; it is at the last one
  MoveCursor cursor_;                 // within that one
  bool object_moved_ = false;
  size_t chunk_ = 0;        // of the pool
  size_t index_block_ = 0;  // of the index of field TTLs
  uint64_t key_hits_ = 0;
  uint64_t key_misses_ = 0;
};

}  // namespace norn
