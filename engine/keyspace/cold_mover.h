#pragma once
// ColdMover: writes unused values to the file, and cleans sparse pages (V6 and V7 of
// engine/tier/rules.md). A store has one mover, which one fiber at a time may use. No lock is held
// while the disk works.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/keyspace/cold_values.h"
#include "engine/keyspace/key_map.h"
#include "engine/keyspace/keyspace.h"
#include "engine/tier/page_writer.h"

namespace norn {

// The keyspaces of one dataset, one for each partition. This class suits a dataset without locks.
class MoverDataset {
 public:
  explicit MoverDataset(std::span<Keyspace* const> keyspaces) : keyspaces_(keyspaces) {}
  virtual ~MoverDataset() = default;
  MoverDataset(const MoverDataset&) = delete;
  MoverDataset& operator=(const MoverDataset&) = delete;

  uint32_t partition_count() const { return static_cast<uint32_t>(keyspaces_.size()); }
  // Needs no lock.
  Key MakeKey(std::string_view name) const { return keyspaces_[0]->MakeKey(name); }
  uint32_t PartitionOf(const Key& key) const { return keyspaces_[0]->key_map().ShardOf(key); }

  // Returns the keyspace, or null if it stays locked. Leaves the keyspace that was entered before.
  // May park.
  virtual Keyspace* Enter(uint32_t partition) { return keyspaces_[partition]; }
  // Tells whether the value of an entry of the entered keyspace must stay in memory for now.
  virtual bool Spares(const Entry& /*entry*/) const { return false; }
  // Leaves the keyspace that is entered, if any.
  virtual void Leave() {}
  // Leaves, and lets other fibers run.
  virtual void GiveWay() {}

 private:
  const std::span<Keyspace* const> keyspaces_;
};

// The position and the results of a pass over all keys of a dataset.
struct MoverPass {
  enum class Takes : uint8_t {
    kIdle,     // movable values that no command has used since the last pass
    kMovable,  // also those that were used
    kAll,      // as kMovable, and short values; for tests
  };

  Takes takes = Takes::kIdle;
  MoveGain gain_min = MoveGain::kLow;  // values with a lower gain stay
  uint32_t partition = 0;
  uint32_t db = 0;
  uint64_t cursor = 0;
  bool ended = false;
  uint64_t moved_values = 0;
};

class ColdMover {
 public:
  // `store` outlives the mover.
  explicit ColdMover(ColdStore& store) : store_(store), writer_(store.file()) {}

  // Continues the pass until it has `block_bytes` of records or has ended, and makes those values
  // cold. Cleans pages first if few are free. Requires !pass.ended. Parks.
  // `datasets` are all that may have cold values; the pass is over the first.
  // tier::NoFreePage: live records fill the file. Aborted: no page is free yet, because ColdRefs
  // or locked partitions keep the cleaner from freeing one. Other errors are those of the disk.
  absl::Status MoveSome(std::span<MoverDataset* const> datasets, MoverPass& pass,
                        size_t block_bytes);
  // Tells whether the last MoveSome found few free pages, and a page that only ColdRefs keep.
  bool has_pinned_page() const { return has_pinned_page_; }

 private:
  // The origin of a record that is being written.
  struct Origin {
    uint32_t partition;
    DbIndex db;
    uint64_t dataset_version;  // Keyspace::dataset_version() at the copy
  };
  struct Block {
    size_t wanted_bytes = 0;
    std::string records = {};
    std::vector<Origin> origins = {};
  };

  // Looks at a few entries. Returns the work that it has done.
  size_t CopySome(MoverDataset& dataset, MoverPass& pass, Block& block);
  // Returns true if it has added the entry's record.
  bool Copy(Keyspace& keyspace, const Entry& entry, MoverPass& pass, Block& block);
  // Aborted: a record's partition was locked. Other errors are those of tier::PageWriter::Append.
  absl::Status Clean(std::span<MoverDataset* const> datasets, size_t page);

  ColdStore& store_;
  tier::PageWriter writer_;
  bool has_pinned_page_ = false;
};

}  // namespace norn
