#include "engine/keyspace/entry_pool.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/prng.h"
#include "engine/base/sanitizer.h"
#include "engine/structs/block_mover.h"

namespace norn {
namespace {

TEST(EntryPool, CostsWhatWasAskedRoundedUpToEight) {
  EntryPool pool;
  void* cell = pool.Allocate(41);
  EXPECT_EQ(pool.UsedBytes(), 48u);
  pool.Free(cell, 41);
  EXPECT_EQ(pool.UsedBytes(), 0u);
  cell = pool.Allocate(1000);
  EXPECT_EQ(pool.UsedBytes(), 1000u);
  EXPECT_EQ(pool.LargeCount(), 1u);
  pool.Free(cell, 1000);
  EXPECT_EQ(pool.ReservedBytes(), EntryPool::kSlabBytes);  // the newest mixed slab
}

TEST(EntryPool, ReservesLittleMoreThanItHandsOut) {
  EntryPool pool;
  for (int i = 0; i < 300000; ++i) pool.Allocate(40);
  EXPECT_LT(pool.ReservedBytes(), pool.UsedBytes() * 102 / 100 + 16 * EntryPool::kSlabBytes);
  pool.CheckInvariants();
}

TEST(EntryPool, GivesEmptySlabsBack) {
  EntryPool pool;
  std::vector<void*> cells;
  for (int i = 0; i < 300000; ++i) cells.push_back(pool.Allocate(40));
  for (void* cell : cells) pool.Free(cell, 40);
  EXPECT_EQ(pool.LiveCount(), 0u);
  EXPECT_LE(pool.ReservedBytes(), 18 * EntryPool::kSlabBytes);
  pool.CheckInvariants();
}

TEST(EntryPool, AnEmptySlabServesAnotherSize) {
  EntryPool pool;
  void* cell = pool.Allocate(40);
  pool.Free(cell, 40);
  // Enough others that a quarantine of freed cells, if there is one, has passed it on.
  for (int i = 0; i < 300; ++i) pool.Free(pool.Allocate(48), 48);
  EXPECT_LE(pool.ReservedBytes(), 2 * EntryPool::kSlabBytes);
  pool.CheckInvariants();
}

TEST(EntryPool, SizesWithFewCellsShareASlab) {
  EntryPool pool;
  for (size_t bytes = 8; bytes <= EntryPool::kCellBytesMax; bytes += 8) pool.Allocate(bytes);
  EXPECT_EQ(pool.ReservedBytes(), EntryPool::kSlabBytes);
  pool.CheckInvariants();
}

TEST(EntryPool, DropsEverythingInSteps) {
  EntryPool pool;
  for (int i = 0; i < 100000; ++i) pool.Allocate(8 + static_cast<size_t>(i % 60) * 8);
  EXPECT_FALSE(pool.DropSome(1));
  int steps = 1;
  while (!pool.DropSome(4)) ++steps;
  EXPECT_GT(steps, 5);
  EXPECT_EQ(pool.UsedBytes(), 0u);
  EXPECT_EQ(pool.ReservedBytes(), 0u);
  pool.Free(pool.Allocate(40), 40);
  pool.CheckInvariants();
}

TEST(EntryPool, MovedPoolKeepsItsCells) {
  EntryPool pool;
  void* cell = pool.Allocate(24);
  EntryPool other(std::move(pool));
  EXPECT_EQ(other.LiveCount(), 1u);
  EXPECT_EQ(pool.LiveCount(), 0u);  // NOLINT: a moved-from pool is empty, by contract
  other.Free(cell, 24);
}

TEST(EntryPool, ReusesTheSlabOfADroppedPoolWithFewCells) {
  EntryPool dropped;
  void* const first = dropped.Allocate(24);
  dropped.Allocate(40);
  EntryPool pool;
  pool.ReuseSlabOf(dropped);
  EXPECT_TRUE(dropped.DropSome(1));
  pool.CheckInvariants();
  EXPECT_EQ(pool.UsedBytes(), 0u);
  EXPECT_EQ(pool.Allocate(64), first);
  pool.CheckInvariants();
}

TEST(EntryPool, KeepsNoSlabOfWhichMoreThanAPageIsResident) {
  EntryPool dropped;
  for (int i = 0; i < 200; ++i) dropped.Allocate(24);
  EntryPool pool;
  pool.ReuseSlabOf(dropped);
  EXPECT_EQ(pool.ReservedBytes(), 0u);
}

RC_GTEST_PROP(EntryPoolProperty, CellsNeverOverlap, (uint64_t seed)) {
  Prng prng(seed);
  EntryPool pool;
  struct Cell {
    char* bytes;
    size_t size;
    char fill;
  };
  std::vector<Cell> cells;
  uint64_t used = 0;
  for (int step = 0; step < 3000; ++step) {
    if (cells.empty() || prng.Below(100) < 55) {
      const size_t size = prng.Below(prng.OneIn(20) ? 900 : 64) + 1;
      const char fill = static_cast<char>(prng.Next());
      char* bytes = static_cast<char*>(pool.Allocate(size));
      RC_ASSERT(reinterpret_cast<uintptr_t>(bytes) % 8 == 0);
      std::memset(bytes, fill, EntryPool::RoundUp(size));
      cells.push_back({bytes, size, fill});
      used += EntryPool::RoundUp(size);
    } else {
      std::swap(cells[prng.Below(cells.size())], cells.back());
      const Cell cell = cells.back();
      cells.pop_back();
      for (size_t i = 0; i < cell.size; ++i) RC_ASSERT(cell.bytes[i] == cell.fill);
      pool.Free(cell.bytes, cell.size);
      used -= EntryPool::RoundUp(cell.size);
    }
    RC_ASSERT(pool.UsedBytes() == used);
  }
  pool.CheckInvariants();
  for (const Cell& cell : cells) pool.Free(cell.bytes, cell.size);
  RC_ASSERT(pool.UsedBytes() == 0u);
  pool.CheckInvariants();
}

class PoolsOwnOpinion final : public env::Allocator {
 public:
  uint64_t WastedBytes(uint64_t in_pools) override { return in_pools; }
  void BeginMoves() override {}
  void EndMoves() override {}
  bool ShouldMove(const void*) override { return false; }
  bool ShouldMoveCell(bool pool_says) override { return pool_says; }
  void Discard(void* begin, size_t bytes) override { std::memset(begin, 0xdb, bytes); }
};

TEST(EntryPoolMoves, OnePassClosesTheHolesAndASecondMovesLittle) {
  constexpr size_t kBytes = 40;
  EntryPool pool;
  Prng prng(1);
  std::vector<void*> all, live;
  for (int i = 0; i < 200'000; ++i) all.push_back(pool.Allocate(kBytes));
  for (size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[prng.Below(i)]);
  for (void* cell : all) prng.OneIn(5) ? live.push_back(cell) : pool.Free(cell, kBytes);
  for (size_t i = 0; i < live.size(); ++i) std::memcpy(live[i], &i, sizeof(i));
  ASSERT_GT(pool.WastedBytes(), 3 * pool.UsedBytes());
  PoolsOwnOpinion allocator;
  const auto pass = [&] {
    BlockMover mover(allocator);
    for (void*& cell : live) cell = pool.Move(cell, kBytes, mover);
    for (size_t chunk = 0; !pool.DiscardSome(&chunk, allocator);) {
    }
    pool.CheckInvariants();
    return mover.hits();
  };
  EXPECT_LE(pass(), live.size());
  // Under AddressSanitizer the cells that rest keep their slabs.
#ifndef NORN_ASAN
  // A slab that begins to drain after cells have moved into it stays until the next pass.
  EXPECT_LT(pool.WastedBytes(), 2 * EntryPool::kSlabBytes);
  EXPECT_LT(pass(), live.size() / 20);
  EXPECT_LT(pool.WastedBytes(), pool.UsedBytes() / 100);
#endif
  for (size_t i = 0; i < live.size(); ++i) ASSERT_EQ(std::memcmp(live[i], &i, sizeof(i)), 0);
}

// Cells of many sizes, each filled with a byte of its own.
class CellsOfManySizes {
 public:
  explicit CellsOfManySizes(uint64_t seed) : prng_(seed) {}

  EntryPool& pool() { return pool_; }

  void Add(size_t count, size_t bytes_max) {
    for (; count > 0; --count) {
      const size_t bytes = EntryPool::RoundUp(1 + prng_.Below(bytes_max));
      cells_.push_back({pool_.Allocate(bytes), bytes, static_cast<char>(prng_.Next())});
      std::memset(cells_.back().at, cells_.back().fill, bytes);
    }
  }
  void FreePercent(size_t percent) {
    for (size_t left = cells_.size() * percent / 100; left > 0; --left) {
      std::swap(cells_[prng_.Below(cells_.size())], cells_.back());
      pool_.Free(cells_.back().at, cells_.back().bytes);
      cells_.pop_back();
    }
  }
  // Returns how many have moved.
  uint64_t MovePercent(size_t percent) {
    BlockMover mover(allocator_);
    for (size_t i = 0; i < cells_.size() * percent / 100; ++i) {
      cells_[i].at = pool_.Move(cells_[i].at, cells_[i].bytes, mover);
    }
    for (size_t chunk = 0; !pool_.DiscardSome(&chunk, allocator_);) {
    }
    return mover.hits();
  }
  bool AreIntact() const {
    return std::ranges::all_of(cells_, [](const Cell& cell) {
      const std::string_view bytes(static_cast<const char*>(cell.at), cell.bytes);
      return bytes.find_first_not_of(cell.fill) == std::string_view::npos;
    });
  }
  uint64_t BytesOfTheirPages() const {
    constexpr uintptr_t kPageBytes = 4096;
    std::set<uintptr_t> pages;
    for (const Cell& cell : cells_) pages.insert(reinterpret_cast<uintptr_t>(cell.at) / kPageBytes);
    return pages.size() * kPageBytes;
  }

 private:
  struct Cell {
    void* at;
    size_t bytes;
    char fill;
  };

  Prng prng_;
  PoolsOwnOpinion allocator_;
  EntryPool pool_;
  std::vector<Cell> cells_;
};

TEST(EntryPoolMoves, SizesThatHaveBecomeRareShareTheirPages) {
  CellsOfManySizes cells(1);
  cells.Add(20'000, 280);
  cells.FreePercent(95);
  cells.MovePercent(100);
  EXPECT_TRUE(cells.AreIntact());
  EXPECT_LT(cells.BytesOfTheirPages(), cells.pool().UsedBytes() * 110 / 100);
#ifndef NORN_ASAN
  EXPECT_EQ(cells.MovePercent(100), 0u);
  EXPECT_EQ(cells.pool().WastedBytes(), 0u);
#endif
}

TEST(EntryPoolMoves, CellsSurviveGrowthDeletionsAndUnfinishedPasses) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CellsOfManySizes cells(seed);
    Prng prng(seed);
    for (int round = 0; round < 20; ++round) {
      cells.Add(prng.Below(6'000), prng.OneIn(2) ? 40 : EntryPool::kCellBytesMax);
      cells.FreePercent(prng.Below(101));
      cells.MovePercent(prng.Below(3) * 50);
      cells.pool().CheckInvariants();
      ASSERT_TRUE(cells.AreIntact()) << seed;
    }
  }
}

}  // namespace
}  // namespace norn
