#pragma once
// The end of the log that memory still holds: bytes that wait to be written, and behind them those that the disk was given but
// has not yet called safe. Positions count the bytes of the log's life and only grow.
//
// Bytes given out by ChunkAt stay where they are while more are appended, so that a write may be under way meanwhile: what
// was given out is sealed, and later bytes go to a new chunk. A chunk is a block of the file (aof_block.h): room for its line
// is left at its begin, counts as appended, and is filled when the chunk is given out first.
//
// Chunks lie side by side in slabs, and a chunk ends where its slab has no room for an append. A busy log uses its slabs again, since
// executor 0 would pay more for fresh pages than for the copy. A buffer that holds nothing keeps one slab at most.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/persist/aof/aof_block.h"

namespace norn::persist {

class AofBuffer {
 public:
  static constexpr Knob kSlabBytes{"log-slab-bytes", 256 * 1024};

  // The first byte held (or end(), when none is) and the next to be appended.
  uint64_t begin() const { return chunks_.empty() ? end_ : chunks_.front().begin; }
  uint64_t end() const { return end_; }
  // Of the chunk that took the last append; end() when none is held.
  uint64_t last_chunk_begin() const { return chunks_.empty() ? end_ : chunks_.back().begin; }
  // Of all slabs, spare ones too.
  size_t memory_bytes() const;

  // The bytes stay together in one chunk.
  void Append(std::string_view bytes);

  // A chunk ends here.
  void Seal() { sealed_ = true; }

  // The chunk that begins at `at`, which will lie at `offset` of a file that is safe before `safe_offset`. Valid until it is dropped.
  // Requires at < end(), at the begin of a chunk.
  std::string_view ChunkAt(uint64_t at, uint64_t offset, uint64_t safe_offset);

  // Forgets the chunks that end at or before `position`.
  void DropBefore(uint64_t position);

 private:
  struct Slab {
    std::unique_ptr<char[]> bytes;
    size_t capacity = 0;
    uint64_t begin = 0;  // the position of its first byte
  };
  struct Chunk {
    uint64_t begin;
    char* bytes;
    size_t size;
  };

  size_t Room() const;
  void BeginChunk(size_t payload_bytes);

  std::deque<Chunk> chunks_;
  std::deque<Slab> slabs_;
  std::vector<Slab> spare_;
  uint64_t end_ = 0;
  bool sealed_ = true;  // the last chunk, or there is none
};

inline size_t AofBuffer::memory_bytes() const {
  size_t bytes = 0;
  for (const Slab& slab : slabs_) bytes += slab.capacity;
  for (const Slab& slab : spare_) bytes += slab.capacity;
  return bytes;
}

inline size_t AofBuffer::Room() const {
  return slabs_.empty() ? 0 : slabs_.back().capacity - (end_ - slabs_.back().begin);
}

inline void AofBuffer::Append(std::string_view bytes) {
  if (sealed_ || Room() < bytes.size()) BeginChunk(bytes.size());
  Chunk& chunk = chunks_.back();
  chunk.size += bytes.copy(chunk.bytes + chunk.size, bytes.size());
  end_ += bytes.size();
}

inline void AofBuffer::BeginChunk(size_t payload_bytes) {
  const size_t needed = AofBlockLine::kBytes + payload_bytes;
  if (Room() < needed) {
    const size_t capacity = std::max(needed, kSlabBytes.value());
    if (!spare_.empty() && spare_.back().capacity == capacity) {
      slabs_.push_back(std::move(spare_.back()));
      spare_.pop_back();
    } else {
      slabs_.push_back({std::make_unique_for_overwrite<char[]>(capacity), capacity});
    }
    slabs_.back().begin = end_;
  }
  const Slab& slab = slabs_.back();
  chunks_.push_back({end_, slab.bytes.get() + (end_ - slab.begin), AofBlockLine::kBytes});
  end_ += AofBlockLine::kBytes;
  sealed_ = false;
}

inline std::string_view AofBuffer::ChunkAt(uint64_t at, uint64_t offset, uint64_t safe_offset) {
  CHECK(at >= begin() && at < end_);
  auto chunk = chunks_.rbegin();  // most are near the end
  while (chunk->begin > at) ++chunk;
  CHECK(chunk->begin == at);
  if (chunk == chunks_.rbegin()) sealed_ = true;
  const std::string_view whole(chunk->bytes, chunk->size);
  AofBlockLine::For(whole.substr(AofBlockLine::kBytes), offset, safe_offset)
      .FormatTo(chunk->bytes, offset);
  return whole;
}

inline void AofBuffer::DropBefore(uint64_t position) {
  while (!chunks_.empty() && chunks_.front().begin + chunks_.front().size <= position) {
    chunks_.pop_front();
  }
  // Slabs that no append has needed since the last ones became spare are too many.
  if (slabs_.size() > 1 && slabs_[1].begin <= begin()) spare_.clear();
  for (; slabs_.size() > 1 && slabs_[1].begin <= begin(); slabs_.pop_front()) {
    if (slabs_.front().capacity == kSlabBytes.value()) spare_.push_back(std::move(slabs_.front()));
  }
  if (!chunks_.empty()) return;
  sealed_ = true;
  spare_.clear();
  if (slabs_.empty()) return;
  slabs_.front().begin = end_;
  if (slabs_.front().capacity != kSlabBytes.value()) slabs_.clear();
}

}  // namespace norn::persist
