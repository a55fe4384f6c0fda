#pragma once
// Memory of a database's entries: slabs of 64 KiB, each cut into cells of one size, a multiple of 8 up to 512 bytes. An
// entry costs its size rounded up to 8 and nothing else (a general allocator rounds 40 bytes up to 48). Bigger entries (keys
// of some hundred bytes) come from malloc.
//
//     slab, aligned to its size: a cell finds its slab by masking its address
//     | header: links, class, live cells, free list, bump | cell | cell | ... | never touched yet |
//
// Slabs are taken from the allocator by the chunk, of 1 to 16 slabs as the pool is small or big: alone, each would leave a
// hole before the next aligned address.
//
// A slab of its own costs a class half a page on average, and a thread has many pools. So classes with few cells share mixed slabs,
// where cells of any size lie side by side. A class keeps one list of its holes in all of them.
//
// Deletions leave holes. Move empties sparse slabs: it marks one as draining while the others have holes for all that must move, or
// when its class has become small. Mixed slabs drain all together.
//
//   I1  A slab of a class is in one of its class's two lists exactly if it has room.
//   I2  Freed cells are reused before untouched ones, so that untouched memory stays unmapped.
//   I3  Without live cells only the newest mixed slab is kept, and one for the next class that needs it; the others are free slabs of
//       their chunk, and a chunk of free slabs only goes back to the allocator.
//   I4  A class's draining slab is used again before Allocate gives it another slab.
//   I5  No hole of a draining mixed slab is in a list.
//
// One pool a database: no locks, and a database is thrown away slab by slab. Under AddressSanitizer freed cells are poisoned
// and rest a while before they are used again.

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "engine/keyspace/movable.h"

namespace norn {

class BlockMover;
namespace env {
class Allocator;
}

class EntryPool {
 public:
  static constexpr size_t kSlabBytes = size_t{64} << 10;
  static constexpr size_t kCellBytesMax = 512;

  // What an allocation of `bytes` costs; equal costs below kCellBytesMax mean interchangeable memory.
  static constexpr size_t RoundUp(size_t bytes) { return (bytes + 7) & ~size_t{7}; }

  EntryPool();
  ~EntryPool();
  EntryPool(EntryPool&& other) noexcept;
  EntryPool& operator=(EntryPool&&) = delete;

  // Aligned to 8, not zeroed. Requires bytes > 0.
  void* Allocate(size_t bytes);
  // Requires the `bytes` of Allocate, up to RoundUp.
  void Free(void* cell, size_t bytes);
  // Prefetches what Free reads.
  void PrefetchFree(void* cell, size_t bytes) const;

  // Live allocations, rounded up; slabs' unused rest not counted.
  uint64_t UsedBytes() const { return used_bytes_; }
  // The sums of Entry::MovableEmbedded, which EntryBuilder keeps.
  MovableSums& movable() { return movable_; }
  const MovableSums& movable() const { return movable_; }
  // What the pool has taken from the allocator.
  uint64_t ReservedBytes() const;
  size_t LiveCount() const { return live_; }

  // What Move and DiscardSome may give back: holes, and free slabs that are resident.
  uint64_t WastedBytes() const;
  // Returns where the allocation is from now on. Requires its `bytes`, as Free does.
  void* Move(void* cell, size_t bytes, BlockMover& mover);
  // Discards the unused pages of a few chunks from `*chunk` on (0: the start); true at the end.
  bool DiscardSome(size_t* chunk, env::Allocator& allocator);

  // Frees about `slabs` slabs whatever lives in them; true when none is left. The pool takes no further Allocate or Free
  // until it answered true. Requires: no allocation above kCellBytesMax is live.
  bool DropSome(size_t slabs);
  // Takes the only slab of `dropped` as its spare one, if at most a page of it was used. The cells
  // in it stay readable until the next Allocate. Requires that this pool has no slab, and that
  // `dropped` then frees no cell below kCellBytesMax.
  void ReuseSlabOf(EntryPool& dropped);
  size_t LargeCount() const { return large_; }

  void CheckInvariants() const;  // for tests

 private:
  struct Slab;
  struct Chunk;
  struct FreeCell;
  struct Class {
    Slab* with_room = nullptr;  // doubly linked, most recently freed into first
    uint64_t live = 0;          // cells, in all of its slabs
    uint64_t cut = 0;           // cells ever used, live or not, in those that do not drain
    Slab* draining = nullptr;   // doubly linked
  };
  // The part of a class that lies in mixed slabs.
  struct MixedClass {
    FreeCell* free = nullptr;
    uint64_t live = 0;
  };
  struct Mixed {
    Slab* slabs = nullptr;     // doubly linked; new cells are cut from the first
    Slab* draining = nullptr;  // doubly linked
    uint64_t cut_bytes = 0;    // of those that do not drain
    uint64_t hole_bytes = 0;   // likewise
  };
  static constexpr size_t kClasses = kCellBytesMax / 8;
  static constexpr size_t kChunkSlabsMax = 16;
  static constexpr size_t kQuarantine = 256;

  static Slab* SlabOf(void* cell);
  Class& ClassOf(const Slab* slab);
  void* TakeCell(Slab* slab);
  void* TakeCellElsewhere(size_t bytes);
  Slab* SlabWithRoom(size_t cell_bytes);
  uint64_t LiveBytesOf(size_t cell_bytes) const;
  bool StaysMixed(size_t cell_bytes) const;
  void* TakeMixedCell(size_t bytes);
  void ReturnMixedCell(void* cell, size_t bytes);
  void RetireMixed(Slab* slab);
  void DrainMixedIfSparse();
  bool Drains(Slab* slab);
  void Retire(Slab* slab);
  Slab* NewSlab(size_t cell_bytes);
  void DiscardUnused(Chunk* chunk, env::Allocator& allocator);
  Slab* AddSlab(size_t cell_bytes);
  Slab* TakeFreeSlab();
  void ReleaseSlab(Slab* slab);
  void AddChunk();
  void ReleaseChunk(Chunk* chunk);
  void LinkWithRoom(Slab* slab);
  void UnlinkWithRoom(Slab* slab);
  void ReturnCell(void* cell, size_t bytes);
  void CheckMixedInvariants() const;

  std::array<Class, kClasses> classes_;
  std::vector<Chunk*> chunks_;  // all, in no order; each knows its place
  Chunk* with_free_ = nullptr;  // chunks that have free slabs, doubly linked
  size_t slab_count_ = 0;       // of all chunks
  Slab* spare_ = nullptr;
  uint64_t used_bytes_ = 0;
  uint64_t large_bytes_ = 0;
  uint64_t cut_bytes_ = 0;       // of cells ever used, in all slabs that have live ones
  size_t dirty_free_slabs_ = 0;  // used since they were discarded
  size_t live_ = 0;
  size_t large_ = 0;
  // Cells and their bytes: a ring of kQuarantine, only under AddressSanitizer.
  std::vector<std::pair<void*, size_t>> quarantine_;
  size_t quarantine_next_ = 0;
  MovableSums movable_;
  Mixed mixed_;
  std::array<MixedClass, kClasses> mixed_classes_;
};

}  // namespace norn
