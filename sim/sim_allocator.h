#pragma once
// env::Allocator of a simulated node. Its answers come from the seed alone, so a run is the same under every real allocator.

#include <cstddef>
#include <cstdint>
#include <cstring>

#include "engine/base/prng.h"
#include "engine/env/allocator.h"

namespace norn::sim {

class SimAllocator : public env::Allocator {
 public:
  explicit SimAllocator(uint64_t seed) : prng_(seed) {}

  // One look in four finds more than any usual threshold.
  uint64_t WastedBytes(uint64_t) override { return prng_.Next() % 4 == 0 ? uint64_t{1} << 30 : 0; }
  void BeginMoves() override {}
  void EndMoves() override {}
  bool ShouldMove(const void*) override { return prng_.Next() % 2 == 0; }
  bool ShouldMoveCell(bool) override { return ShouldMove(nullptr); }
  // Spoils the bytes, so that code that still reads them fails.
  void Discard(void* begin, size_t bytes) override { std::memset(begin, 0xdb, bytes); }

 protected:
  ~SimAllocator() = default;

 private:
  Prng prng_;
};

}  // namespace norn::sim
