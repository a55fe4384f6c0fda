#include "engine/search/cursors.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/search/codec.h"

namespace norn::search {
namespace {

constexpr Knob kHitsPerChunk("cursor-chunk-keys", 256);

// The flags of a packed hit; above them stands the number of its distances.
constexpr uint64_t kHitIsDoubtful = 1;
constexpr uint64_t kHitHasOtherScore = 2;  // than the hit before
constexpr int kHitFlagBits = 2;

}  // namespace

std::string HitQueue::Pack(std::span<const Hit> hits) {
  Encoder out;
  std::string_view key;
  double score = 0;
  for (const Hit& hit : hits) {
    const auto differs = std::mismatch(key.begin(), key.end(), hit.key.begin(), hit.key.end());
    const auto shared = static_cast<size_t>(differs.first - key.begin());
    key = hit.key;
    out.Uint(shared);
    out.Text(key.substr(shared));
    out.Uint(hit.fingerprint);
    out.Uint(hit.distances.size() << kHitFlagBits | (hit.doubtful ? kHitIsDoubtful : 0) |
             (hit.score != score ? kHitHasOtherScore : 0));
    if (hit.score != score) out.Double(score = hit.score);
    for (const std::optional<float>& distance : hit.distances) {
      out.Uint(distance ? 1 : 0);
      if (distance) out.Double(*distance);
    }
  }
  std::string chunk = out.Take();
  chunk.shrink_to_fit();
  used_bytes_ += sizeof(std::string) + chunk.size();
  return chunk;
}

void HitQueue::PushBack(std::span<const Hit> hits) {
  while (!hits.empty()) {
    const size_t count = std::min(hits.size(), kHitsPerChunk.value());
    chunks_.push_back(Pack(hits.first(count)));
    hits = hits.subspan(count);
  }
}

void HitQueue::PushFront(std::span<const Hit> hits) {
  if (!hits.empty()) chunks_.push_front(Pack(hits));
}

std::vector<Hit> HitQueue::PopFront() {
  CHECK(!empty());
  std::vector<Hit> hits;
  Decoder in(chunks_.front());
  std::string key;
  double score = 0;
  while (!in.done()) {
    key.resize(in.Uint(key.size()));
    key += in.Text();
    Hit& hit = hits.emplace_back();
    hit.key = key;
    hit.fingerprint = in.Uint();
    const uint64_t flags = in.Uint();
    hit.doubtful = (flags & kHitIsDoubtful) != 0;
    if ((flags & kHitHasOtherScore) != 0) score = in.Double();
    hit.score = score;
    hit.distances.resize(flags >> kHitFlagBits);
    for (std::optional<float>& distance : hit.distances) {
      if (in.Uint() != 0) distance = static_cast<float>(in.Double());
    }
  }
  CHECK(in.ok());
  used_bytes_ -= sizeof(std::string) + chunks_.front().size();
  chunks_.pop_front();
  return hits;
}

size_t Cursors::Rest::UsedBytes() const {
  size_t bytes = sizeof(Rest) + hits.UsedBytes() + statistics.size();
  for (const std::string& arg : args) bytes += sizeof(std::string) + arg.size();
  return bytes;
}

void Cursors::Cursor::Add(NamedValues row) {
  row_bytes += BytesOf(row);
  rows.push_back(std::move(row));
}

std::vector<NamedValues> Cursors::Cursor::TakeBatch() {
  std::vector<NamedValues> batch;
  for (; !rows.empty() && batch.size() < count; rows.pop_front()) {
    row_bytes -= BytesOf(rows.front());
    batch.push_back(std::move(rows.front()));
  }
  return batch;
}

std::optional<uint64_t> Cursors::Open(std::unique_ptr<Cursor>& cursor, uint64_t id, Instant now) {
  if (open_.size() >= kCountMax) return std::nullopt;
  CHECK(id != 0);
  while (open_.contains(id)) ++id;
  open_.emplace(id, Entry{cursor->owner});
  Return(id, cursor, now);
  return id;
}

bool Cursors::Has(uint64_t id, const Owner& owner) const {
  const auto found = open_.find(id);
  return found != open_.end() && found->second.owner == owner;
}

std::unique_ptr<Cursors::Cursor> Cursors::Borrow(uint64_t id) {
  Entry& entry = open_.at(id);
  entry.expires_at = Instant::Never();
  return std::move(entry.cursor);
}

bool Cursors::Return(uint64_t id, std::unique_ptr<Cursor>& cursor, Instant now) {
  const auto found = open_.find(id);
  if (found == open_.end()) return false;
  Entry& entry = found->second;
  CHECK(entry.cursor == nullptr);
  used_bytes_ -= std::exchange(entry.bytes, cursor->UsedBytes());
  used_bytes_ += entry.bytes;
  entry.expires_at = now + cursor->idle_max;
  entry.cursor = std::move(cursor);
  return true;
}

std::unique_ptr<Cursors::Cursor> Cursors::Close(uint64_t id) {
  auto closed = open_.extract(id);
  CHECK(!closed.empty());
  used_bytes_ -= closed.mapped().bytes;
  return std::move(closed.mapped().cursor);
}

void Cursors::Expire(Instant now) {
  for (auto next = open_.begin(); next != open_.end();) {
    const auto entry = next++;
    if (now > entry->second.expires_at) Close(entry->first);
  }
}

}  // namespace norn::search
