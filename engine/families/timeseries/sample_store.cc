#include "engine/families/timeseries/sample_store.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "engine/base/check.h"
#include "engine/families/timeseries/frame.h"

namespace norn::timeseries {
namespace {

// They stay in the head when it is sealed, so that slightly late samples touch no frame.
constexpr size_t kUnsealedSamples = 8;
// A larger chunk saves no memory, and a late sample has to move half of it.
constexpr size_t kChunkBytesMax = 4096;
constexpr size_t kChunkGrowthBytes = 128;

size_t ChunkLimit(StoreLayout layout) {
  return std::min<size_t>(layout.chunk_bytes, kChunkBytesMax);
}

size_t CountBefore(std::span<const Sample> run, int64_t time_ms) {
  const auto before = [time_ms](const Sample& sample) { return sample.time_ms < time_ms; };
  return static_cast<size_t>(std::partition_point(run.begin(), run.end(), before) - run.begin());
}

size_t CountUpTo(std::span<const Sample> run, int64_t time_ms) {
  return run.empty() || run.back().time_ms <= time_ms ? run.size() : CountBefore(run, time_ms + 1);
}

bool VisitPart(std::span<const Sample> run, int64_t from_ms, int64_t to_ms, RunVisitor visit) {
  if (!run.empty() && run[0].time_ms < from_ms) run = run.subspan(CountBefore(run, from_ms));
  run = run.first(CountUpTo(run, to_ms));
  return run.empty() || visit(run);
}

// Returns the offset of the last frame that begins at or before the time, or else of the first.
size_t FrameAt(std::span<const char> frames, int64_t time_ms) {
  for (size_t offset = 0;;) {
    const size_t next = offset + HeaderOfFrame(&frames[offset]).bytes;
    if (next + kFramePaddingBytes == frames.size()) return offset;
    if (HeaderOfFrame(&frames[next]).first_ms > time_ms) return offset;
    offset = next;
  }
}

int64_t LastTimeOf(std::span<const char> frames) {
  Sample room[kFrameSamplesMax];
  return DecodeFrame(&frames[FrameAt(frames, kTimeMaxMs)], room).back().time_ms;
}

bool ScanFrames(std::span<const char> frames, int64_t from_ms, int64_t to_ms, Direction direction,
                RunVisitor visit) {
  absl::InlinedVector<const char*, 64> wanted;
  for (size_t offset = FrameAt(frames, from_ms); offset + kFramePaddingBytes < frames.size();) {
    const FrameHeader header = HeaderOfFrame(&frames[offset]);
    if (header.first_ms > to_ms) break;
    wanted.push_back(&frames[offset]);
    offset += header.bytes;
  }
  if (direction == Direction::kBackward) std::reverse(wanted.begin(), wanted.end());
  Sample room[kFrameSamplesMax];
  return std::all_of(wanted.begin(), wanted.end(), [&](const char* frame) {
    return VisitPart(DecodeFrame(frame, room), from_ms, to_ms, visit);
  });
}

}  // namespace

size_t SampleStore::Chunk::bytes() const {
  return frames.empty() ? 0 : frames.size() - kFramePaddingBytes;
}

int64_t SampleStore::Chunk::first_ms() const { return HeaderOfFrame(frames.data()).first_ms; }

size_t SampleStore::ChunkFrom(int64_t time_ms) const {
  const auto before = [time_ms](const Chunk& chunk) { return chunk.last_ms < time_ms; };
  return static_cast<size_t>(std::partition_point(chunks_.begin(), chunks_.end(), before) -
                             chunks_.begin());
}

// ---- chunks ----

void SampleStore::Splice(Chunk& chunk, size_t offset, size_t removed,
                         std::span<const char> inserted) {
  std::vector<char>& frames = chunk.frames;
  const size_t behind = chunk.bytes() - offset - removed;
  const size_t size = offset + inserted.size() + behind + kFramePaddingBytes;
  chunk_bytes_ += size - frames.size();
  if (size > frames.capacity()) frames.reserve(size + (0 - size) % kChunkGrowthBytes);
  frames.resize(std::max(size, frames.size()));
  std::memmove(&frames[offset + inserted.size()], &frames[offset + removed], behind);
  std::copy(inserted.begin(), inserted.end(), &frames[offset]);
  frames.resize(size);
  if (frames.capacity() - size > 2 * kChunkGrowthBytes) frames.shrink_to_fit();
}

size_t SampleStore::Rewrite(Chunk& chunk, size_t offset, std::span<const Sample> samples,
                            StoreLayout layout) {
  const FrameHeader old = HeaderOfFrame(&chunk.frames[offset]);
  char encoded[kFrameScratchBytes];  // has room for two halves
  const size_t half = samples.size() > kFrameSamplesMax ? samples.size() / 2 : 0;
  size_t bytes = 0;
  for (const std::span<const Sample> part : {samples.first(half), samples.subspan(half)}) {
    if (!part.empty()) bytes += EncodeFrame(part, layout.compressed, encoded + bytes);
  }
  Splice(chunk, offset, old.bytes, {encoded, bytes});
  chunk.count += samples.size() - old.count;
  sealed_count_ += samples.size() - old.count;
  return bytes;
}

void SampleStore::Split(size_t index) {
  Chunk& older = chunks_[index];
  Chunk newer{older.last_ms, older.count, {}};
  size_t offset = 0;
  while (2 * offset < older.bytes()) {
    const FrameHeader header = HeaderOfFrame(&older.frames[offset]);
    if (offset + header.bytes == older.bytes()) break;
    offset += header.bytes;
    newer.count -= header.count;
  }
  if (offset == 0) return;  // one frame
  const size_t moved = older.bytes() - offset;
  Splice(newer, 0, 0, {&older.frames[offset], moved});
  Splice(older, offset, moved, {});
  older.count -= newer.count;
  older.last_ms = LastTimeOf(older.frames);
  chunks_.insert(chunks_.begin() + static_cast<ptrdiff_t>(index) + 1, std::move(newer));
}

void SampleStore::Seal(StoreLayout layout) {
  const std::span<const Sample> samples(head_.data(), head_.size() - kUnsealedSamples);
  char encoded[kFrameScratchBytes];
  const size_t bytes = EncodeFrame(samples, layout.compressed, encoded);
  if (chunks_.empty() || chunks_.back().frames.size() + bytes > ChunkLimit(layout)) {
    chunks_.emplace_back();
  }
  Chunk& chunk = chunks_.back();
  Splice(chunk, chunk.bytes(), 0, {encoded, bytes});
  chunk.last_ms = samples.back().time_ms;
  chunk.count += samples.size();
  sealed_count_ += samples.size();
  head_.erase(head_.begin(), head_.end() - kUnsealedSamples);
}

// Moves the newest frame into the empty head (S1).
void SampleStore::Unseal() {
  Chunk& chunk = chunks_.back();
  const size_t offset = FrameAt(chunk.frames, kTimeMaxMs);
  Sample room[kFrameSamplesMax];
  const std::span<const Sample> samples = DecodeFrame(&chunk.frames[offset], room);
  head_.assign(samples.begin(), samples.end());
  Rewrite(chunk, offset, {}, {});
  if (chunk.count > 0) {
    chunk.last_ms = LastTimeOf(chunk.frames);
    return;
  }
  chunk_bytes_ -= chunk.frames.size();
  chunks_.pop_back();
}

// ---- changes ----

bool SampleStore::Put(Sample sample, StoreLayout layout, Resolve resolve) {
  const bool seals = head_.size() >= kHeadSamplesMax;
  if (seals) Seal(layout);
  if (!chunks_.empty() && sample.time_ms <= chunks_.back().last_ms) {
    PutInChunk(sample, layout, resolve);
    return seals;
  }
  const auto at = head_.begin() + static_cast<ptrdiff_t>(CountBefore(head_, sample.time_ms));
  if (at == head_.end() || at->time_ms != sample.time_ms) {
    head_.insert(at, sample);
  } else if (const std::optional<double> value = resolve(at->value)) {
    at->value = *value;
  }
  return seals;
}

void SampleStore::PutInChunk(Sample sample, StoreLayout layout, Resolve resolve) {
  const size_t index = ChunkFrom(sample.time_ms);
  Chunk& chunk = chunks_[index];
  const size_t offset = FrameAt(chunk.frames, sample.time_ms);
  Sample room[kFrameSamplesMax + 1];
  size_t count = DecodeFrame(&chunk.frames[offset], room).size();
  const size_t at = CountBefore({room, count}, sample.time_ms);
  if (at == count || room[at].time_ms != sample.time_ms) {
    std::copy_backward(room + at, room + count, room + count + 1);
    room[at] = sample;
    ++count;
  } else if (const std::optional<double> value = resolve(room[at].value)) {
    room[at].value = *value;
  } else {
    return;
  }
  Rewrite(chunk, offset, {room, count}, layout);
  if (chunk.bytes() > ChunkLimit(layout) * 3 / 2) Split(index);
}

void SampleStore::EraseInChunk(Chunk& chunk, int64_t from_ms, int64_t to_ms, StoreLayout layout) {
  if (from_ms <= chunk.first_ms() && chunk.last_ms <= to_ms) {
    sealed_count_ -= std::exchange(chunk.count, 0);
    return;
  }
  Sample room[kFrameSamplesMax];
  for (size_t offset = FrameAt(chunk.frames, from_ms); offset < chunk.bytes();) {
    const FrameHeader header = HeaderOfFrame(&chunk.frames[offset]);
    if (header.first_ms > to_ms) break;
    const std::span<const Sample> samples = DecodeFrame(&chunk.frames[offset], room);
    const size_t begin = CountBefore(samples, from_ms), end = CountUpTo(samples, to_ms);
    if (begin == end) {
      offset += header.bytes;
      continue;
    }
    const Sample* const kept_end = std::copy(room + end, room + samples.size(), room + begin);
    offset += Rewrite(chunk, offset, {room, static_cast<size_t>(kept_end - room)}, layout);
  }
  if (chunk.count > 0 && chunk.last_ms <= to_ms) chunk.last_ms = LastTimeOf(chunk.frames);
}

size_t SampleStore::Erase(int64_t from_ms, int64_t to_ms, StoreLayout layout) {
  if (from_ms > to_ms) return 0;
  const size_t before = size();
  const auto begin = chunks_.begin() + static_cast<ptrdiff_t>(ChunkFrom(from_ms));
  auto end = begin;
  for (; end != chunks_.end() && end->first_ms() <= to_ms; ++end) {
    EraseInChunk(*end, from_ms, to_ms, layout);
    if (end->count == 0) chunk_bytes_ -= end->frames.size();
  }
  chunks_.erase(std::remove_if(begin, end, [](const Chunk& chunk) { return chunk.count == 0; }),
                end);
  head_.erase(head_.begin() + static_cast<ptrdiff_t>(CountBefore(head_, from_ms)),
              head_.begin() + static_cast<ptrdiff_t>(CountUpTo(head_, to_ms)));
  if (head_.empty() && !chunks_.empty()) Unseal();
  if (head_.empty()) *this = {};
  if (chunks_.capacity() > 4 * chunks_.size() + 4) chunks_.shrink_to_fit();
  return before - size();
}

bool SampleStore::MoveSome(MoveCursor& cursor, BlockMover& mover) {
  constexpr size_t kChunksAtOnce = 32;
  uint64_t& chunk = cursor[0];
  for (size_t i = 0; i < kChunksAtOnce && chunk < chunks_.size(); ++i) {
    mover.Move(chunks_[chunk++].frames);
  }
  if (chunk < chunks_.size()) return false;
  mover.Move(chunks_);
  mover.Move(head_);
  return true;
}

bool SampleStore::FreeChunks(size_t count) {
  chunks_.resize(chunks_.size() - std::min(count, chunks_.size()));
  return chunks_.empty();
}

// ---- reads ----

bool SampleStore::Scan(int64_t from_ms, int64_t to_ms, Direction direction,
                       RunVisitor visit) const {
  if (from_ms > to_ms) return true;
  const bool forward = direction == Direction::kForward;
  if (!forward && !VisitPart(head_, from_ms, to_ms, visit)) return false;
  const size_t begin = ChunkFrom(from_ms);
  const size_t end = std::min(ChunkFrom(to_ms) + 1, chunks_.size());
  for (size_t i = 0; begin + i < end; ++i) {
    const Chunk& chunk = chunks_[forward ? begin + i : end - 1 - i];
    if (!ScanFrames(chunk.frames, from_ms, to_ms, direction, visit)) return false;
  }
  return !forward || VisitPart(head_, from_ms, to_ms, visit);
}

size_t SampleStore::CountFrom(int64_t time_ms) const {
  size_t count = head_.size() - CountBefore(head_, time_ms);
  const size_t begin = ChunkFrom(time_ms);
  if (begin == chunks_.size()) return count;
  for (size_t i = begin; i < chunks_.size(); ++i) count += chunks_[i].count;
  const auto leave_out = [&count](std::span<const Sample> run) {
    count -= run.size();
    return true;
  };
  ScanFrames(chunks_[begin].frames, 0, time_ms - 1, Direction::kForward, leave_out);
  return count;
}

std::vector<SampleStore::ChunkFacts> SampleStore::Describe() const {
  std::vector<ChunkFacts> facts;
  for (const Chunk& chunk : chunks_) {
    facts.push_back({chunk.first_ms(), chunk.last_ms, chunk.count, chunk.frames.size()});
  }
  facts.push_back({empty() ? 0 : head_[0].time_ms, empty() ? 0 : last().time_ms, head_.size(),
                   head_.capacity() * sizeof(Sample)});
  return facts;
}

void SampleStore::CheckInvariants() const {
  CHECK(!head_.empty() || chunks_.empty());  // S1
  std::optional<int64_t> previous_ms;
  size_t count = 0, bytes = 0;
  const auto follow = [&](std::span<const Sample> run) {
    for (const Sample& sample : run) {
      CHECK(previous_ms < sample.time_ms);  // S2
      previous_ms = sample.time_ms;
    }
    count += run.size();
    return true;
  };
  for (const Chunk& chunk : chunks_) {
    const size_t count_before = count;
    ScanFrames(chunk.frames, 0, kTimeMaxMs, Direction::kForward, follow);
    CHECK(chunk.count > 0 && chunk.count == count - count_before);  // S1
    CHECK(chunk.last_ms == previous_ms);
    bytes += chunk.frames.size();
  }
  follow(head_);
  CHECK(count == size());
  CHECK(bytes == chunk_bytes_);
}

}  // namespace norn::timeseries
