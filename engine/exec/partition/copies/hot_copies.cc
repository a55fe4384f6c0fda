#include "engine/exec/partition/copies/hot_copies.h"

#include <algorithm>
#include <utility>
#include "engine/base/check.h"
#include "engine/base/knob.h"

namespace norn {
namespace {

constexpr Duration kContentionMemory = Duration::Seconds(1);
constexpr Knob kVotesForCopy("copy-votes", 3);
constexpr uint8_t kVotesMax = 15;

// Returns the time until which a read would leave a key's access bits (its LRU or LFU state)
// unchanged.
int64_t AccessIsCurrentUntil(uint32_t access, int64_t now_ms, const AccessPolicy& policy) {
  constexpr uint32_t kLfuCountMax = 255;
  const int64_t second_ms = now_ms - now_ms % 1000;
  if (policy.adaptive) {
    const int64_t next_tick = (now_ms - second_ms) * kTicksPerSecond / 1000 + 1;
    const int64_t tick_ms = (next_tick * 1000 + kTicksPerSecond - 1) / kTicksPerSecond;
    return IdleTicks(access, now_ms) == 0 ? second_ms + tick_ms : now_ms;
  }
  const uint32_t current = policy.lfu ? LfuPack(kLfuCountMax, now_ms) : LruClock(now_ms);
  return access == current ? second_ms + 1000 : now_ms;
}

}  // namespace

void HotCopies::NoteContended(uint32_t partition, Instant now) {
  if (tags_.empty()) {
    contended_until_.assign(partition_count_, Instant::Past());
    tags_.resize(kSlots);
    copies_.resize(kSlots);
  }
  active_until_ = contended_until_[partition] = now + kContentionMemory;
}

std::optional<std::string_view> HotCopies::Find(const Key& key, DbIndex db, int64_t now_ms) {
  if (!MayHave(key.hash)) return std::nullopt;
  Tag& tag = tags_[SlotOf(key.hash)];
  const Copy& copy = *copies_[SlotOf(key.hash)];
  const std::string_view bytes(copy.bytes.data(), copy.bytes.size());
  if (copy.db == db && now_ms >= copy.from_ms && now_ms < copy.until_ms &&
      bytes.substr(0, copy.key_bytes) == key.bytes && copy.stamp.IsCurrent(executor_)) {
    if (tag.votes < kVotesMax) ++tag.votes;
    return bytes.substr(copy.key_bytes);
  }
  // The copy is unusable. Removing votes keeps a key from being copied again if it is written about
  // as often as it is read.
  tag.filled = false;
  tag.votes -= static_cast<uint8_t>(std::min<size_t>(tag.votes, kVotesForCopy.value()));
  return std::nullopt;
}

bool HotCopies::Vote(uint64_t hash) {
  Tag& tag = tags_[SlotOf(hash)];
  if (tag.hash != TagOf(hash)) {
    if (tag.votes-- == 0) tag = {.hash = TagOf(hash)};
    return false;
  }
  if (tag.votes < kVotesMax) ++tag.votes;
  return !tag.filled && tag.votes >= kVotesForCopy.value();
}

void HotCopies::Add(const Key& key, DbIndex db, const Source& source, int64_t now_ms,
                    size_t bytes_max) {
  const Entry& entry = source.entry;
  Tag& tag = tags_[SlotOf(key.hash)];
  CHECK(tag.hash == TagOf(key.hash) && !tag.filled);
  int64_t until_ms = AccessIsCurrentUntil(entry.access(), now_ms, source.policy);
  if (entry.has_deadline()) until_ms = std::min(until_ms, entry.deadline_ms());
  if (until_ms <= now_ms || !entry.IsString() || entry.StringLength() > kValueBytesMax) return;
  StringScratch scratch;
  const std::string_view value = entry.String(scratch);
  std::unique_ptr<Copy>& copy = copies_[SlotOf(key.hash)];
  const size_t size = key.bytes.size() + value.size();
  if (copy == nullptr || copy->bytes.size() != size) {
    const size_t of_others =
        used_bytes_ - (copy == nullptr ? 0 : sizeof(Copy) + copy->bytes.size());
    if (of_others + sizeof(Copy) + size > bytes_max) return;
    copy = std::make_unique<Copy>();
    copy->bytes.resize(size);
    used_bytes_ = of_others + sizeof(Copy) + size;
  }
  std::ranges::copy(value, std::ranges::copy(key.bytes, copy->bytes.begin()).out);
  copy->key_bytes = static_cast<uint32_t>(key.bytes.size());
  copy->db = db;
  copy->from_ms = now_ms;
  copy->until_ms = until_ms;
  copy->stamp = source.versions.StampOf(key, executor_);
  tag.filled = true;
}

void HotCopies::Clear() {
  if (std::exchange(used_bytes_, 0) == 0) return;
  for (Tag& tag : tags_) tag.filled = false;
  for (std::unique_ptr<Copy>& copy : copies_) copy.reset();
}

}  // namespace norn
