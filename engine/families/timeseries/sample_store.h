#pragma once
// SampleStore: the samples of one series, ordered by time, at most one for each.
//
//   chunks_   [frame frame frame] [frame frame]      each one allocation of at most about 4 KiB
//   head_     sample sample sample                   the newest, uncompressed
//
// A sample is appended to the head; a full head becomes a frame (frame.h). A late sample decodes and encodes one frame, not its chunk.
//
//   S1  No chunk is empty, and the head is empty only if there is no chunk.
//   S2  Times ascend through the chunks and then the head.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/families/timeseries/sample.h"
#include "engine/structs/block_mover.h"

namespace norn::timeseries {

enum class Direction : uint8_t { kForward, kBackward };

// How new frames and chunks are made.
struct StoreLayout {
  uint32_t chunk_bytes = 4096;  // chunks stay below this and 4096, but hold at least a frame
  bool compressed = true;
};

// Takes some samples in ascending order, and returns whether to continue.
using RunVisitor = absl::FunctionRef<bool(std::span<const Sample> run)>;

class SampleStore {
 public:
  using Resolve = absl::FunctionRef<std::optional<double>(double stored)>;
  struct ChunkFacts {
    int64_t first_ms;
    int64_t last_ms;
    size_t count;
    size_t bytes;
  };

  bool empty() const { return head_.empty(); }
  size_t size() const { return sealed_count_ + head_.size(); }
  // Requires !empty().
  const Sample& last() const { return head_.back(); }

  // Adds a sample behind last(). Returns whether the head became a frame.
  bool Append(Sample sample, StoreLayout layout) {
    const bool seals = head_.size() >= kHeadSamplesMax;
    if (seals) Seal(layout);
    head_.push_back(sample);
    return seals;
  }
  // Adds a sample at any time. If one is there, `resolve` gets its value and returns the one to store, or nullopt to change nothing.
  // Returns whether the head became a frame.
  bool Put(Sample sample, StoreLayout layout, Resolve resolve);
  // Returns how many it has erased. Bounds are inclusive, here and in Scan.
  size_t Erase(int64_t from_ms, int64_t to_ms, StoreLayout layout);

  // Visits runs that are not empty; backward, the newest run first. Returns false if `visit` has stopped it.
  bool Scan(int64_t from_ms, int64_t to_ms, Direction direction, RunVisitor visit) const;
  // Counts the samples at or after a time. Decodes at most one chunk.
  size_t CountFrom(int64_t time_ms) const;

  size_t HeapBytes() const {
    return chunk_bytes_ + chunks_.capacity() * sizeof(Chunk) + head_.capacity() * sizeof(Sample);
  }
  size_t chunk_count() const { return chunks_.size(); }
  // Describes the chunks, and then the head.
  std::vector<ChunkFacts> Describe() const;
  // Frees up to `count` chunks, and returns whether none is left. The store may only be destroyed afterwards.
  bool FreeChunks(size_t count);
  bool MoveSome(MoveCursor& cursor, BlockMover& mover);  // structs/block_mover.h

  void CheckInvariants() const;

 private:
  static constexpr size_t kHeadSamplesMax = 128;

  struct Chunk {
    int64_t last_ms = 0;
    size_t count = 0;
    std::vector<char> frames;  // and their padding

    size_t bytes() const;  // without the padding
    int64_t first_ms() const;
  };

  void Seal(StoreLayout layout);
  void Unseal();
  // Returns the first chunk that ends at or after the time.
  size_t ChunkFrom(int64_t time_ms) const;
  // Replaces the frame at `offset` with frames of these samples, and returns their size.
  size_t Rewrite(Chunk& chunk, size_t offset, std::span<const Sample> samples, StoreLayout layout);
  void Splice(Chunk& chunk, size_t offset, size_t removed, std::span<const char> inserted);
  void PutInChunk(Sample sample, StoreLayout layout, Resolve resolve);
  void Split(size_t index);
  void EraseInChunk(Chunk& chunk, int64_t from_ms, int64_t to_ms, StoreLayout layout);

  std::vector<Chunk> chunks_;
  std::vector<Sample> head_;
  size_t sealed_count_ = 0;
  size_t chunk_bytes_ = 0;
};

}  // namespace norn::timeseries
