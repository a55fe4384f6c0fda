#include "engine/keyspace/entry_pool.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <memory>
#include <new>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/sanitizer.h"
#include "engine/structs/block_mover.h"
#include "engine/structs/prefetch.h"

#ifdef NORN_ASAN
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(address, size) (static_cast<void>(address))
#define ASAN_UNPOISON_MEMORY_REGION(address, size) (static_cast<void>(address))
#endif

namespace norn {
namespace {

#ifdef NORN_ASAN
constexpr bool kAsan = true;
#else
constexpr bool kAsan = false;
#endif

}  // namespace

// What stands in a free cell.
struct EntryPool::FreeCell {
  FreeCell* next;
};

struct EntryPool::Chunk {
  char* slabs;
  uint32_t slab_count;
  uint32_t used;   // slabs that a class has, or the spare
  uint32_t index;  // in chunks_
  bool linked;     // in with_free_
  // A bit for each slab: a free one has no header, so that all its pages can go.
  uint32_t free;
  uint32_t dirty;      // free, and used since it was discarded
  uint32_t discarded;  // free, and not resident; a new slab may be
  Chunk* next;
  Chunk* previous;
};

struct EntryPool::Slab {
  Slab* next;  // in one of its class's lists
  Slab* previous;
  Chunk* chunk;
  FreeCell* free;
  uint32_t bump_bytes;  // offset of the first cell never used; no cell fits behind: none is left
  uint32_t cell_bytes;  // kMixed: of any size
  uint32_t live;
  bool linked;
  bool draining;
  bool tail_discarded;  // what lies behind bump_bytes

  bool HasRoom() const { return free != nullptr || bump_bytes + cell_bytes <= kSlabBytes; }
};

namespace {
constexpr uint32_t kFirstCellBytes = 64;  // behind the header, a cache line of its own
// A class keeps fewer bytes of holes than this, and a slab fewer holes than one in so many cells.
constexpr uint64_t kHoleBytesMin = 512;
constexpr uint32_t kSparseCellPart = 16;
constexpr uint32_t kMixed = 0;
// A class gets a slab of its own from so many live bytes on, and Move takes it away below the second number.
constexpr uint64_t kOwnSlabBytes = 32 * 1024;
constexpr uint64_t kOwnSlabKeptBytes = 24 * 1024;

template <typename Slab>
uint32_t CellsCut(const Slab* slab) {
  return (slab->bump_bytes - kFirstCellBytes) / slab->cell_bytes;
}

template <typename Node>
void LinkFirst(Node*& head, Node* node) {
  node->next = head;
  node->previous = nullptr;
  if (head != nullptr) head->previous = node;
  head = node;
  node->linked = true;
}

template <typename Node>
void Unlink(Node*& head, Node* node) {
  (node->previous == nullptr ? head : node->previous->next) = node->next;
  if (node->next != nullptr) node->next->previous = node->previous;
  node->linked = false;
}

// Whether an empty pool has waste or chunks decides what defragmentation does. A simulated run is
// the same in every build only if the quarantine of the address sanitizer does not change that.
template <typename Return>
void EmptyQuarantine(std::vector<std::pair<void*, size_t>>& quarantine, Return return_cell) {
  for (auto& [cell, bytes] : quarantine) {
    if (cell != nullptr) return_cell(std::exchange(cell, nullptr), bytes);
  }
}
}  // namespace

EntryPool::EntryPool() {
  static_assert(sizeof(Slab) <= kFirstCellBytes);
  if (kAsan) quarantine_.resize(kQuarantine);
}

EntryPool::~EntryPool() {
  CHECK(large_ == 0);
  DropSome(SIZE_MAX);
}

EntryPool::EntryPool(EntryPool&& other) noexcept
    : classes_(other.classes_),
      chunks_(std::exchange(other.chunks_, {})),
      with_free_(std::exchange(other.with_free_, nullptr)),
      slab_count_(std::exchange(other.slab_count_, 0)),
      spare_(std::exchange(other.spare_, nullptr)),
      used_bytes_(std::exchange(other.used_bytes_, 0)),
      large_bytes_(std::exchange(other.large_bytes_, 0)),
      cut_bytes_(std::exchange(other.cut_bytes_, 0)),
      dirty_free_slabs_(std::exchange(other.dirty_free_slabs_, 0)),
      live_(std::exchange(other.live_, 0)),
      large_(std::exchange(other.large_, 0)),
      quarantine_(kAsan ? kQuarantine : 0),
      quarantine_next_(std::exchange(other.quarantine_next_, 0)),
      movable_(std::exchange(other.movable_, {})),
      mixed_(std::exchange(other.mixed_, {})),
      mixed_classes_(other.mixed_classes_) {
  other.classes_ = {};
  other.mixed_classes_ = {};
  quarantine_.swap(other.quarantine_);
}

void EntryPool::ReuseSlabOf(EntryPool& dropped) {
  constexpr uint64_t kPageBytes = 4096;
  CHECK(chunks_.empty());
  Slab* const slab = dropped.mixed_.slabs;
  if (dropped.slab_count_ != 1 || slab == nullptr || slab->bump_bytes > kPageBytes) return;
  chunks_.swap(dropped.chunks_);
  slab_count_ = std::exchange(dropped.slab_count_, 0);
  spare_ = slab;
}

EntryPool::Slab* EntryPool::SlabOf(void* cell) {
  return reinterpret_cast<Slab*>(reinterpret_cast<uintptr_t>(cell) & ~(kSlabBytes - 1));
}

void* EntryPool::Allocate(size_t bytes) {
  CHECK(bytes > 0);
  bytes = RoundUp(bytes);
  used_bytes_ += bytes;
  ++live_;
  if (bytes > kCellBytesMax) {
    void* memory = std::malloc(bytes);
    CHECK(memory != nullptr);
    large_bytes_ += bytes;
    ++large_;
    return memory;
  }
  Slab* slab = classes_[bytes / 8 - 1].with_room;
  return slab != nullptr ? TakeCell(slab) : TakeCellElsewhere(bytes);
}

[[gnu::noinline]] void* EntryPool::TakeCellElsewhere(size_t bytes) {
  const bool mixed =
      mixed_classes_[bytes / 8 - 1].free != nullptr || LiveBytesOf(bytes) < kOwnSlabBytes;
  return mixed ? TakeMixedCell(bytes) : TakeCell(SlabWithRoom(bytes));
}

uint64_t EntryPool::LiveBytesOf(size_t cell_bytes) const {
  return (classes_[cell_bytes / 8 - 1].live + mixed_classes_[cell_bytes / 8 - 1].live) * cell_bytes;
}

inline EntryPool::Class& EntryPool::ClassOf(const Slab* slab) {
  return classes_[slab->cell_bytes / 8 - 1];
}

EntryPool::Slab* EntryPool::SlabWithRoom(size_t cell_bytes) {
  Class& of_size = classes_[cell_bytes / 8 - 1];
  Slab* const slab = of_size.draining;
  if (slab == nullptr) return AddSlab(cell_bytes);
  Unlink(of_size.draining, slab);  // I4
  slab->draining = false;
  of_size.cut += CellsCut(slab);
  LinkWithRoom(slab);
  return slab;
}

inline void* EntryPool::TakeCell(Slab* slab) {
  const size_t bytes = slab->cell_bytes;
  void* cell;
  if (slab->free != nullptr) {
    cell = slab->free;
    ASAN_UNPOISON_MEMORY_REGION(cell, bytes);
    slab->free = slab->free->next;
  } else {
    cell = reinterpret_cast<char*>(slab) + slab->bump_bytes;
    slab->bump_bytes += static_cast<uint32_t>(bytes);
    ++ClassOf(slab).cut;
    cut_bytes_ += bytes;
    ASAN_UNPOISON_MEMORY_REGION(cell, bytes);
  }
  ++slab->live;
  ++ClassOf(slab).live;
  if (!slab->HasRoom()) UnlinkWithRoom(slab);
  return cell;
}

void EntryPool::Free(void* cell, size_t bytes) {
  bytes = RoundUp(bytes);
  used_bytes_ -= bytes;
  --live_;
  if (bytes > kCellBytesMax) {
    large_bytes_ -= bytes;
    --large_;
    std::free(cell);
    return;
  }
  if (kAsan) {
    ASAN_POISON_MEMORY_REGION(cell, bytes);
    std::swap(cell, quarantine_[quarantine_next_].first);
    std::swap(bytes, quarantine_[quarantine_next_].second);
    quarantine_next_ = (quarantine_next_ + 1) % kQuarantine;
    if (live_ == large_)
      EmptyQuarantine(quarantine_, std::bind_front(&EntryPool::ReturnCell, this));
    if (cell == nullptr) return;
  }
  ReturnCell(cell, bytes);
}

void EntryPool::PrefetchFree(void* cell, size_t bytes) const {
  Prefetch(&used_bytes_);
  Prefetch(&live_);
  Prefetch(&mixed_);
  if (bytes > kCellBytesMax) return;
  Prefetch(SlabOf(cell));
  Prefetch(&mixed_classes_[RoundUp(bytes) / 8 - 1]);
}

void EntryPool::ReturnCell(void* cell, size_t bytes) {
  Slab* slab = SlabOf(cell);
  if (slab->cell_bytes != bytes) return ReturnMixedCell(cell, bytes);
  ASAN_UNPOISON_MEMORY_REGION(cell, sizeof(FreeCell));
  FreeCell* free = static_cast<FreeCell*>(cell);
  free->next = slab->free;
  slab->free = free;
  if (!slab->linked) LinkWithRoom(slab);
  Class& of_size = ClassOf(slab);
  --of_size.live;
  if (--slab->live > 0) return;
  Unlink(slab->draining ? of_size.draining : of_size.with_room, slab);
  if (!slab->draining) of_size.cut -= CellsCut(slab);
  Retire(slab);
}

// ---- mixed slabs ----

void* EntryPool::TakeMixedCell(size_t bytes) {
  MixedClass& of_size = mixed_classes_[bytes / 8 - 1];
  void* cell = of_size.free;
  if (cell != nullptr) {
    of_size.free = of_size.free->next;
    mixed_.hole_bytes -= bytes;
  } else {
    Slab* const newest = mixed_.slabs;
    if (newest == nullptr || newest->bump_bytes + bytes > kSlabBytes) {
      if (newest != nullptr && newest->live == 0) RetireMixed(newest);  // I3
      LinkFirst(mixed_.slabs, NewSlab(kMixed));
    }
    cell = reinterpret_cast<char*>(mixed_.slabs) + mixed_.slabs->bump_bytes;
    mixed_.slabs->bump_bytes += static_cast<uint32_t>(bytes);
    mixed_.cut_bytes += bytes;
    cut_bytes_ += bytes;
  }
  ASAN_UNPOISON_MEMORY_REGION(cell, bytes);
  ++SlabOf(cell)->live;
  ++of_size.live;
  return cell;
}

[[gnu::noinline]] void EntryPool::ReturnMixedCell(void* cell, size_t bytes) {
  Slab* const slab = SlabOf(cell);
  CHECK(slab->cell_bytes == kMixed);
  MixedClass& of_size = mixed_classes_[bytes / 8 - 1];
  CHECK(of_size.live > 0);
  --of_size.live;
  if (!slab->draining) {  // I5
    ASAN_UNPOISON_MEMORY_REGION(cell, sizeof(FreeCell));
    of_size.free = new (cell) FreeCell{of_size.free};
    mixed_.hole_bytes += bytes;
  }
  // If the newest went too, one key that comes and goes would have all lists searched each time.
  if (--slab->live == 0 && slab != mixed_.slabs) RetireMixed(slab);
}

// The lists are short: a class cuts cells from mixed slabs only up to kOwnSlabBytes.
void EntryPool::RetireMixed(Slab* slab) {
  Unlink(slab->draining ? mixed_.draining : mixed_.slabs, slab);
  if (!slab->draining) {
    for (MixedClass& of_size : mixed_classes_) {
      for (FreeCell** link = &of_size.free; *link != nullptr;) {
        if (SlabOf(*link) == slab) {
          *link = (*link)->next;
        } else {
          link = &(*link)->next;
        }
      }
    }
    mixed_.cut_bytes -= slab->bump_bytes - kFirstCellBytes;
    mixed_.hole_bytes -= slab->bump_bytes - kFirstCellBytes;
  }
  Retire(slab);
}

// Not while others still drain: the holes of those are of no use until they are empty.
void EntryPool::DrainMixedIfSparse() {
  if (mixed_.draining != nullptr || mixed_.hole_bytes < kHoleBytesMin) return;
  if (mixed_.hole_bytes * kSparseCellPart <= mixed_.cut_bytes) return;
  for (MixedClass& of_size : mixed_classes_) of_size.free = nullptr;  // I5
  Slab* const newest = mixed_.slabs;
  mixed_ = {.draining = newest};
  for (Slab* slab = newest; slab != nullptr; slab = slab->next) slab->draining = true;
  if (newest->live == 0) RetireMixed(newest);
}

// Whether Move is to put the cells of this size into mixed slabs.
bool EntryPool::StaysMixed(size_t cell_bytes) const {
  const bool has_slab = classes_[cell_bytes / 8 - 1].live > 0;
  return LiveBytesOf(cell_bytes) < (has_slab ? kOwnSlabKeptBytes : kOwnSlabBytes);
}

// ---- slabs and chunks ----

// Requires a slab without live cells that is in no list.
void EntryPool::Retire(Slab* slab) {
  cut_bytes_ -= slab->bump_bytes - kFirstCellBytes;
  if (spare_ == nullptr) {
    spare_ = slab;
  } else {
    ReleaseSlab(slab);
  }
}

EntryPool::Slab* EntryPool::AddSlab(size_t cell_bytes) {
  Slab* const slab = NewSlab(cell_bytes);
  LinkWithRoom(slab);
  return slab;
}

EntryPool::Slab* EntryPool::NewSlab(size_t cell_bytes) {
  Slab* slab = spare_ != nullptr ? std::exchange(spare_, nullptr) : TakeFreeSlab();
  slab->free = nullptr;
  slab->bump_bytes = kFirstCellBytes;
  slab->cell_bytes = static_cast<uint32_t>(cell_bytes);
  slab->live = 0;
  slab->linked = false;
  slab->draining = false;
  slab->tail_discarded = false;
  ASAN_POISON_MEMORY_REGION(reinterpret_cast<char*>(slab) + kFirstCellBytes,
                            kSlabBytes - kFirstCellBytes);
  return slab;
}

EntryPool::Slab* EntryPool::TakeFreeSlab() {
  if (with_free_ == nullptr) AddChunk();
  Chunk* chunk = with_free_;
  const auto index =
      static_cast<size_t>(std::countr_zero(chunk->dirty != 0 ? chunk->dirty : chunk->free));
  dirty_free_slabs_ -= chunk->dirty != 0 ? 1 : 0;
  chunk->free &= ~(1u << index);
  chunk->dirty &= ~(1u << index);
  chunk->discarded &= ~(1u << index);
  Slab* slab = reinterpret_cast<Slab*>(chunk->slabs + index * kSlabBytes);
  ASAN_UNPOISON_MEMORY_REGION(slab, kFirstCellBytes);
  slab->chunk = chunk;
  ++chunk->used;
  if (chunk->free == 0) Unlink(with_free_, chunk);
  return slab;
}

void EntryPool::ReleaseSlab(Slab* slab) {
  Chunk* chunk = slab->chunk;
  const auto index = static_cast<size_t>(reinterpret_cast<char*>(slab) - chunk->slabs) / kSlabBytes;
  chunk->free |= 1u << index;
  chunk->dirty |= 1u << index;
  ++dirty_free_slabs_;
  if (!chunk->linked) LinkFirst(with_free_, chunk);
  if (--chunk->used == 0) ReleaseChunk(chunk);
}

void EntryPool::AddChunk() {
  const size_t slabs = std::clamp<size_t>(slab_count_ / 4, 1, kChunkSlabsMax);
  Chunk* chunk = new Chunk();
  chunk->slabs = static_cast<char*>(std::aligned_alloc(kSlabBytes, slabs * kSlabBytes));
  CHECK(chunk->slabs != nullptr);
  chunk->slab_count = static_cast<uint32_t>(slabs);
  chunk->index = static_cast<uint32_t>(chunks_.size());
  chunk->free = (1u << slabs) - 1;
  chunks_.push_back(chunk);
  slab_count_ += slabs;
  LinkFirst(with_free_, chunk);
}

void EntryPool::ReleaseChunk(Chunk* chunk) {
  if (chunk->linked) Unlink(with_free_, chunk);
  chunks_[chunk->index] = chunks_.back();
  chunks_[chunk->index]->index = chunk->index;
  chunks_.pop_back();
  slab_count_ -= chunk->slab_count;
  dirty_free_slabs_ -= static_cast<size_t>(std::popcount(chunk->dirty));
  ASAN_UNPOISON_MEMORY_REGION(chunk->slabs, chunk->slab_count * kSlabBytes);
  std::free(chunk->slabs);
  delete chunk;
}

void EntryPool::LinkWithRoom(Slab* slab) {
  LinkFirst(classes_[slab->cell_bytes / 8 - 1].with_room, slab);
}

void EntryPool::UnlinkWithRoom(Slab* slab) {
  Unlink(classes_[slab->cell_bytes / 8 - 1].with_room, slab);
}

uint64_t EntryPool::ReservedBytes() const { return slab_count_ * kSlabBytes + large_bytes_; }

uint64_t EntryPool::WastedBytes() const {
  return cut_bytes_ - (used_bytes_ - large_bytes_) + dirty_free_slabs_ * kSlabBytes;
}

// The cells that must still move are counted as live, so the holes that are left are promised to none.
bool EntryPool::Drains(Slab* slab) {
  if (slab->draining || slab->cell_bytes == kMixed) return slab->draining;
  Class& of_size = ClassOf(slab);
  const uint32_t cut = CellsCut(slab);
  const bool sparse = of_size.cut >= of_size.live + kHoleBytesMin / slab->cell_bytes &&
                      (cut - slab->live) * kSparseCellPart > cut;
  if (!sparse && !StaysMixed(slab->cell_bytes)) return false;
  UnlinkWithRoom(slab);
  LinkFirst(of_size.draining, slab);
  slab->draining = true;
  of_size.cut -= cut;
  return true;
}

void* EntryPool::Move(void* cell, size_t bytes, BlockMover& mover) {
  bytes = RoundUp(bytes);
  if (bytes > kCellBytesMax) return mover.Move(static_cast<char*>(cell), bytes);
  DrainMixedIfSparse();
  if (!mover.WantsCell(Drains(SlabOf(cell)), bytes)) return cell;
  void* moved;
  if (StaysMixed(bytes)) {
    moved = TakeMixedCell(bytes);
  } else {
    Slab* slab = classes_[bytes / 8 - 1].with_room;
    if (slab == nullptr) slab = AddSlab(bytes);
    if (slab->free == nullptr && slab->next != nullptr) slab = slab->next;  // I2
    moved = TakeCell(slab);
  }
  used_bytes_ += bytes;
  ++live_;
  std::memcpy(moved, cell, bytes);
  Free(cell, bytes);
  return moved;
}

bool EntryPool::DiscardSome(size_t* chunk, env::Allocator& allocator) {
  if (kAsan) EmptyQuarantine(quarantine_, std::bind_front(&EntryPool::ReturnCell, this));
  if (mixed_.slabs != nullptr && mixed_.slabs->live == 0) RetireMixed(mixed_.slabs);
  if (spare_ != nullptr) ReleaseSlab(std::exchange(spare_, nullptr));
  if (*chunk >= chunks_.size()) return true;
  Chunk*& current = chunks_[(*chunk)++];
  // The record of a chunk was allocated among the values of its time, and would keep their pages resident.
  if (allocator.ShouldMove(current)) {
    const std::unique_ptr<Chunk> old(std::exchange(current, new Chunk(*current)));
    if (current->linked) {
      (current->previous == nullptr ? with_free_ : current->previous->next) = current;
      if (current->next != nullptr) current->next->previous = current;
    }
    for (size_t index = 0; index < current->slab_count; ++index) {
      if ((current->free >> index & 1) != 0) continue;
      reinterpret_cast<Slab*>(current->slabs + index * kSlabBytes)->chunk = current;
    }
  }
  DiscardUnused(current, allocator);
  return *chunk >= chunks_.size();
}

void EntryPool::DiscardUnused(Chunk* chunk, env::Allocator& allocator) {
  for (size_t index = 0; index < chunk->slab_count; ++index) {
    char* const begin = chunk->slabs + index * kSlabBytes;
    size_t used_bytes = 0;
    if ((chunk->free >> index & 1) == 0) {
      Slab* const slab = reinterpret_cast<Slab*>(begin);
      used_bytes = slab->bump_bytes;
      if (used_bytes + kCellBytesMax > kSlabBytes || std::exchange(slab->tail_discarded, true))
        continue;
    } else if ((chunk->discarded >> index & 1) != 0) {
      continue;
    }
    ASAN_UNPOISON_MEMORY_REGION(begin + used_bytes, kSlabBytes - used_bytes);
    allocator.Discard(begin + used_bytes, kSlabBytes - used_bytes);
    ASAN_POISON_MEMORY_REGION(begin + used_bytes, kSlabBytes - used_bytes);
  }
  chunk->discarded = chunk->free;
  dirty_free_slabs_ -= static_cast<size_t>(std::popcount(std::exchange(chunk->dirty, 0u)));
}

bool EntryPool::DropSome(size_t slabs) {
  CHECK(large_ == 0);
  while (!chunks_.empty()) {
    if (slabs == 0) return false;
    slabs -= std::min<size_t>(slabs, chunks_.back()->slab_count);
    ReleaseChunk(chunks_.back());
  }
  classes_ = {};
  mixed_ = {};
  mixed_classes_ = {};
  spare_ = nullptr;
  used_bytes_ = 0;
  movable_ = {};
  cut_bytes_ = 0;
  live_ = 0;
  quarantine_.assign(quarantine_.size(), {});
  return true;
}

void EntryPool::CheckMixedInvariants() const {
  uint64_t in_slabs = 0, in_classes = 0, cut_bytes = 0, hole_bytes = 0;
  for (const Slab* first : {mixed_.slabs, mixed_.draining}) {
    for (const Slab* slab = first; slab != nullptr; slab = slab->next) {
      CHECK(slab->live > 0 || slab == mixed_.slabs);  // I3
      CHECK(slab->draining == (first == mixed_.draining));
      in_slabs += slab->live;
      if (!slab->draining) cut_bytes += slab->bump_bytes - kFirstCellBytes;
    }
  }
  for (size_t i = 0; i < kClasses; ++i) {
    in_classes += mixed_classes_[i].live;
    for (FreeCell* cell = mixed_classes_[i].free; cell != nullptr; cell = cell->next) {
      CHECK(SlabOf(cell)->cell_bytes == kMixed);
      CHECK(!SlabOf(cell)->draining);  // I5
      hole_bytes += (i + 1) * 8;
    }
  }
  CHECK(in_slabs == in_classes);
  CHECK(cut_bytes == mixed_.cut_bytes);
  CHECK(hole_bytes == mixed_.hole_bytes);
}

void EntryPool::CheckInvariants() const {
  uint64_t live_bytes = large_bytes_;
  size_t live = large_, resting = 0, used_slabs = 0;
  for (const auto& [cell, bytes] : quarantine_) resting += cell != nullptr ? 1 : 0;
  for (const Chunk* chunk : chunks_) {
    CHECK(chunk->used > 0);  // I3
    used_slabs += chunk->used;
    const auto free = static_cast<size_t>(std::popcount(chunk->free));
    CHECK((chunk->dirty & ~chunk->free) == 0);
    CHECK(free + chunk->used == chunk->slab_count);
    CHECK(chunk->linked == (free > 0));
  }
  size_t met = spare_ == nullptr ? 0 : 1;
  for (const Class& with_one_size : classes_) {
    uint64_t holes = 0, leaving = 0;
    for (const Slab* first : {with_one_size.with_room, with_one_size.draining}) {
      for (const Slab* slab = first; slab != nullptr; slab = slab->next) {
        CHECK(slab->HasRoom());  // I1
        CHECK(slab->live > 0);   // I3
        CHECK(slab->draining == (first == with_one_size.draining));
        (slab->draining ? leaving : holes) +=
            slab->draining ? slab->live : CellsCut(slab) - slab->live;
        live += slab->live;
        live_bytes += uint64_t{slab->live} * slab->cell_bytes;
        ++met;
      }
    }
    CHECK(with_one_size.cut + leaving == with_one_size.live + holes);
  }
  CheckMixedInvariants();
  for (const Slab* first : {mixed_.slabs, mixed_.draining}) {
    for (const Slab* slab = first; slab != nullptr; slab = slab->next) ++met;
  }
  for (size_t i = 0; i < kClasses; ++i) {
    live += mixed_classes_[i].live;
    live_bytes += mixed_classes_[i].live * (i + 1) * 8;
  }
  // Full slabs are in no list; what the lists lack is theirs.
  CHECK(met <= used_slabs);
  CHECK(live <= live_ + resting);
  CHECK(met < used_slabs || live == live_ + resting);
  CHECK(met < used_slabs || resting > 0 || live_bytes == used_bytes_);
}

}  // namespace norn
