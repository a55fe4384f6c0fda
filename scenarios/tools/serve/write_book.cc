#include "scenarios/tools/serve/write_book.h"

#include <algorithm>
#include <set>

namespace norn::scenarios {
namespace {

// What a key that held `state` shows by then.
KeyState ShownAt(const KeyState& state, int64_t now_ms) {
  return state.deadline_ms >= 0 && state.deadline_ms <= now_ms ? KeyState{} : state;
}

}  // namespace

WriteBook::Id WriteBook::Sent(Entry entry, uint64_t hash, const std::vector<KeyName>& keys,
                              uint64_t connection) {
  if (keys.empty() || writes_.size() >= kWritesMax) {
    ++unwatched_;
    return 0;
  }
  const Id id = ++last_id_;
  for (const KeyName& key : keys) LookAt(key, trails_[key], 0);
  for (const KeyName& key : keys) {
    Trail& trail = trails_[key];
    trail.under_way.push_back({id, trail.holder, trail.values.size()});
  }
  Write& write = writes_[id];
  write.entry = std::move(entry);
  write.connection = connection;
  write.hash = hash;
  write.keys = keys;
  return id;
}

void WriteBook::Ended(Id id, End end, std::string_view reply) {
  const auto found = writes_.find(id);
  if (found == writes_.end()) return;
  Write& write = found->second;
  write.end = end;
  write.reply_hash = std::hash<std::string_view>()(reply);
  write.answered = end == End::kAcknowledged;
  write.last_at_end = last_id_;
  const bool replied = end == End::kAcknowledged || end == End::kReplyLost;
  for (const KeyName& key : std::exchange(write.keys, {})) {
    Trail& trail = trails_[key];
    const bool seen = end == End::kRefused || LookAt(key, trail, replied ? id : 0);
    const auto own = std::ranges::find(trail.under_way, id, &UnderWay::id);
    // One of a pipeline: the look after an earlier reply saw what all of them did.
    if (replied && !write.ran && trail.values.size() > own->values)
      Credit(trail.values.back(), id, false);
    write.unknown |= replied && !seen && !write.ran;
    trail.under_way.erase(own);
  }
  if (end != End::kRefused) NoteRepetition(id, write);
  if (end == End::kRefused || !(write.ran || write.unknown)) writes_.erase(found);
}

void WriteBook::NoteRepetition(Id id, const Write& write) {
  if (write.end != End::kAcknowledged) {
    if (write.ran) unanswered_[write.hash] = id;
    return;
  }
  const auto earlier = unanswered_.extract(write.hash);
  if (earlier.empty() || write.ran || write.unknown) return;
  Write& first = writes_.at(earlier.mapped());
  if (!first.lost) first.end = End::kAcknowledged;
  first.answered = first.reply_hash == write.reply_hash;
}

void WriteBook::Mark(std::span<const Value> values, bool Write::*fate) {
  for (const Value& value : values) {
    for (const Id id : value.writes) {
      if (const auto write = writes_.find(id); write != writes_.end()) write->second.*fate = true;
    }
  }
}

void WriteBook::Credit(Value& value, Id id, bool alone) {
  Write& write = writes_.at(id);
  value.writes.push_back(id);
  write.ran = true;
  write.alone |= alone;
}

bool WriteBook::LookAt(const KeyName& key, Trail& trail, Id replied) {
  const std::optional<Sight> sight = look_(key, trail.holder);
  if (!sight) return false;
  has_seen_ttl_ |= sight->state.deadline_ms >= 0;
  if (trail.values.empty()) trail.values.push_back({sight->state, {}});
  if (trail.holder != 0 && trail.holder != sight->holder) {
    // A write that waited for the new primary, at an endpoint, may have changed the key before it was seen there.
    const bool covered = replied != 0 && !writes_.at(replied).ran;
    covered ? Mark(trail.values, &Write::unknown) : ChangeHolder(trail, *sight);
  }
  trail.holder = sight->holder;
  if (ShownAt(trail.values.back().state, sight->now_ms) == sight->state) return true;
  // SET with EX moves the deadline each time, and may be repeated all the same.
  const bool other_value = trail.values.back().state.digest != sight->state.digest;
  Value& value = trail.values.emplace_back(Value{sight->state, {}});
  const auto oldest = std::ranges::find_if(trail.under_way, [&](const UnderWay& one) {
    return one.holder == trail.holder && !writes_.at(one.id).ran;
  });
  if (replied != 0 || oldest != trail.under_way.end())
    Credit(value, replied != 0 ? replied : oldest->id, other_value);
  return true;
}

void WriteBook::ChangeHolder(Trail& trail, const Sight& sight) {
  const auto kept = std::find_if(
      trail.values.rbegin(), trail.values.rend(),
      [&](const Value& value) { return ShownAt(value.state, sight.now_ms) == sight.state; });
  const bool known = kept != trail.values.rend() || sight.state == KeyState{};
  Mark({kept.base(), trail.values.end()}, known ? &Write::lost : &Write::unknown);
  trail.values.erase(kept.base(), trail.values.end());
  if (trail.values.empty()) trail.values.push_back({sight.state, {}});
}

void WriteBook::LookAtAll() {
  for (auto& [key, trail] : trails_) LookAt(key, trail, 0);
}

WriteBook::Fates WriteBook::Judge() {
  std::set<Id> unseen;
  for (auto& [key, trail] : trails_) {
    if (LookAt(key, trail, 0)) continue;
    for (const Value& value : trail.values) unseen.insert(value.writes.begin(), value.writes.end());
  }
  Fates fates;
  fates.unknown = unwatched_;
  std::map<uint64_t, Write> open;  // by hash: ran, and the client does not know
  std::set<uint64_t> repeated;     // hashes
  const auto close = [&](const Write& write) {
    if (write.entry.times == 1) return;
    fates.twice.push_back(write.entry);
    repeated.insert(write.hash);
  };
  for (const auto& [id, write] : writes_) {
    const bool acknowledged = write.end == End::kAcknowledged;
    fates.acknowledged += acknowledged ? 1 : 0;
    if (acknowledged && write.lost) fates.lost.push_back(write.entry);
    if (acknowledged && !write.lost && (write.unknown || unseen.contains(id))) ++fates.unknown;
    if (!write.alone || write.lost || !write.end) continue;
    const auto run = open.try_emplace(write.hash, write).first;
    // Equal commands of one pipeline are no repetition.
    if (write.connection != run->second.connection || id > run->second.last_at_end)
      ++run->second.entry.times;
    if (acknowledged) close(open.extract(run).mapped());
  }
  for (const auto& [hash, write] : open) close(write);
  for (const auto& [id, write] : writes_) {
    if (write.end && write.ran && !write.answered && !write.lost && !repeated.contains(write.hash))
      fates.unanswered.push_back(write.entry);
  }
  std::ranges::stable_sort(fates.twice, {}, &Entry::at_s);
  return fates;
}

void WriteBook::Forget() {
  writes_.clear();
  trails_.clear();
  unanswered_.clear();
  unwatched_ = 0;
}

}  // namespace norn::scenarios
