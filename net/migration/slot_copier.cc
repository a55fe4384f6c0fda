#include "net/migration/slot_copier.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/key_slot.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/dump_payload.h"
#include "engine/persist/paced_commands.h"

namespace norn::net {

using cluster::SlotSet;

namespace {

// Slots of more are copied in portions of so many at most.
constexpr Knob kCopyKeys("move-portion-keys", 1000);
constexpr size_t kCopySlotBytes = 1024 * 1024;
// Of one token's time, and of slots that go in one go.
constexpr Knob kCopyBytes("move-portion-bytes", 64 * 1024);
constexpr size_t kCopySlots = 64;
constexpr Knob kHeldBytesMin("move-value-bytes", 256 * 1024);

using Copy = SlotCopier::Copy;

void AppendAsCommands(const Entry& entry, ByteBuffer& out, HeldValue::Step cut) {
  const std::string_view erase[] = {"DEL", entry.key()};
  AppendCommand(&out, erase);
  // The target runs a piece at once, and a command costs it more than a RESTORE of as many bytes.
  persist::AppendPacedCommands(entry, kCopyBytes.value() / 4, out, cut);
}

void AddRestore(DbIndex db, const Entry& entry, const persist::RdbEncodeOptions& encode,
                EffectLog& log) {
  const bool is_object = entry.encoding() == Encoding::kObject;
  NoteWork(1 + (is_object ? entry.object()->FreeEffort() : entry.PlainOutsideBytes() / 100));
  ByteBuffer payload;
  persist::AppendDumpPayload(entry, encode, payload);
  const Int64Text deadline(
      entry.has_deadline() && !NORN_PLANTED("slot-deadline") ? entry.deadline_ms() : 0);
  log.Add(db, {"RESTORE", entry.key(), deadline.view(), payload.view(), "REPLACE", "ABSTTL"});
}

// Makes the key, as it is.
void CopyKey(Keyspace& keyspace, DbIndex db, const Entry& entry,
             const persist::RdbEncodeOptions& encode, Copy& copy) {
  if (entry.IsCold()) return copy.cold.Add(db, entry);
  if (HeldValues::IsLarge(entry) && entry.OutsideBytes() >= kHeldBytesMin.value()) {
    return copy.held.push_back(
        {db, {}, keyspace.held().Hold(entry, AppendAsCommands), copy.shard, entry.OutsideBytes()});
  }
  AddRestore(db, entry, encode, copy.log);
}

void CopySlot(Keyspace& keyspace, SlotId slot, const persist::RdbEncodeOptions& encode,
              Copy& copy) {
  for (uint32_t i = 0; i < keyspace.database_count(); ++i) {
    const DbIndex index{i};
    const Db* db = keyspace.FindDb(index);
    if (db == nullptr) continue;
    db->VisitSlot(slot, SIZE_MAX,
                  [&](const Entry& entry) { CopyKey(keyspace, index, entry, encode, copy); });
  }
}

// In all databases, there or not.
void CopyName(Keyspace& keyspace, const std::string& key, const persist::RdbEncodeOptions& encode,
              Copy& copy) {
  for (uint32_t i = 0; i < keyspace.database_count(); ++i) {
    const DbIndex index{i};
    const Db* db = keyspace.FindDb(index);
    if (db == nullptr) continue;
    const EntryRef found = db->Peek(keyspace.MakeKey(key));
    if (found) {
      CopyKey(keyspace, index, *found, encode, copy);
    } else {
      copy.log.Add(index, {"DEL", key});
    }
  }
}

// Whether clients would wait long for a copy in one go. By its keys, and what keys take on average.
bool IsBig(const Keyspace& keyspace, SlotId slot) {
  size_t keys = 0;
  size_t bytes = 0;
  for (uint32_t i = 0; i < keyspace.database_count(); ++i) {
    const Db* db = keyspace.FindDb(DbIndex{i});
    if (db == nullptr || db->Size() == 0) continue;
    keys += db->CountInSlot(slot);
    bytes += (db->UsedBytes() + db->compressed().SavedBytes() + db->cold().cold_bytes) /
             db->Size() * db->CountInSlot(slot);
  }
  return keys > kCopyKeys.value() || bytes > kCopySlotBytes;
}

// A few keys of the slot, from `cursor` on (0: from the first); returns the cursor to go on from, 0 at the end.
uint64_t CopyFrom(Keyspace& keyspace, const Db& db, DbIndex index, SlotId slot, uint64_t cursor,
                  const persist::RdbEncodeOptions& encode, Copy& copy) {
  const uint64_t begin = uint64_t{slot.value} << Db::kScanCursorBits;
  uint64_t next = begin + cursor;
  size_t keys = 0;
  // One step even if `copy` is full: a cursor that is still 0 would mean the end.
  do {
    if (copy.bytes() >= kCopyBytes.value() && NORN_PLANTED("slot-skips-db")) break;
    next = db.Scan(next, 1, [&](const Entry& entry) {
      if (KeySlot(entry.key()) != slot) return;  // it has gone on into the next one
      CopyKey(keyspace, index, entry, encode, copy);
      ++keys;
    });
    if (next >> Db::kScanCursorBits != slot.value || next == begin) return 0;
  } while (keys < kCopyKeys.value() && copy.bytes() < kCopyBytes.value());
  return next - begin;
}

// Returns how many of the first `keys` may be copied at once. A copy exists three times until it is queued, so under a memory budget
// its bytes are limited too. May park, and `keys` may grow meanwhile.
size_t KeysInPortion(ExecutorState& state, uint32_t shard, const std::set<std::string>& keys) {
  if (!state.budget.on()) return std::min<size_t>(keys.size(), kCopyKeys.value());
  LockSet token(state.env.executor(), state.partitions);
  token.Collect({shard});
  const Keyspace& keyspace = *state.keyspaces[shard];
  size_t count = 0;
  uint64_t bytes = 0;
  for (const std::string& key : keys) {
    if (count == kCopyKeys.value() || bytes > state.budget.budget_bytes / 16) break;
    ++count;
    for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
      const Db* const db = keyspace.FindDb(DbIndex{i});
      const EntryRef found = db == nullptr ? EntryRef() : db->Peek(keyspace.MakeKey(key));
      // A larger value is held, not copied.
      if (found) bytes += std::min<uint64_t>(found->PlainOutsideBytes(), kHeldBytesMin.value());
    }
  }
  return count;
}

}  // namespace

void SlotCopier::CopySome() {
  CHECK(!uncopied_.empty());
  part_ ? CopyPortion() : CopySlots();
  FillGap();
}

SlotCopier::Copy SlotCopier::NewCopy(uint32_t shard) const {
  return {.shard = shard, .cold = ColdBatch(node_.state(0).keyspaces[shard]->cold_store())};
}

void SlotCopier::CopySlots() {
  const uint32_t shards = node_.shard_count();
  const uint32_t shard = uncopied_.NextFrom(0)->value % shards;
  std::vector<SlotId> next;
  for (const SlotId slot : uncopied_) {
    if (slot.value % shards == shard && next.size() < kCopySlots) next.push_back(slot);
  }
  bool big = false;
  CopyUnderToken(shard, [&](ExecutorState& state, Copy& copy) {
    Keyspace& keyspace = *state.keyspaces[shard];
    SlotSet copied;
    const auto encode =
        persist::RdbEncodeOptionsOf(state.options(), state.env.clock().Wall().unix_ms());
    for (const SlotId slot : next) {
      big = IsBig(keyspace, slot);
      if (big) break;
      CopySlot(keyspace, slot, encode, copy);
      copied.Set(slot);
      if (copy.bytes() >= kCopyBytes.value()) break;
    }
    return copied;
  });
  if (big && uncopied_.Contains(next[0])) part_ = Part{.slot = next[0]};
}

void SlotCopier::CopyPortion() {
  Part& part = *part_;
  const uint32_t shard = part.slot.value % node_.shard_count();
  const bool scanned = part.db >= node_.state(0).keyspaces[shard]->database_count();
  // What was changed meanwhile is sent in portions too, until it is little.
  std::set<std::string> again;
  if (scanned) {
    const size_t count = KeysInPortion(node_.state(0), shard, part.again);
    if (count == part.again.size()) return FinishPart();
    auto end = part.again.begin();
    std::advance(end, count);
    again.insert(part.again.begin(), end);
    part.again.erase(part.again.begin(), end);
  }
  CopyUnderToken(shard, [&](ExecutorState& state, Copy& copy) {
    Keyspace& keyspace = *state.keyspaces[shard];
    const auto encode =
        persist::RdbEncodeOptionsOf(state.options(), state.env.clock().Wall().unix_ms());
    for (const std::string& key : again) CopyName(keyspace, key, encode, copy);
    while (part.db < keyspace.database_count()) {
      const DbIndex index{part.db};
      const Db* db = keyspace.FindDb(index);
      part.cursor =
          db == nullptr ? 0 : CopyFrom(keyspace, *db, index, part.slot, part.cursor, encode, copy);
      if (part.cursor != 0 && !NORN_PLANTED("slot-portion")) break;
      ++part.db;
    }
    return SlotSet();
  });
}

// From here on the target has all keys of the slot as they are.
void SlotCopier::FinishPart() {
  const Part& part = *part_;
  const uint32_t shard = part.slot.value % node_.shard_count();
  Copy copy = NewCopy(shard);
  LockSet tokens(node_.env().executor(), node_.state(0).partitions);
  tokens.Collect({shard});
  node_.journal().Settle();
  const auto encode =
      persist::RdbEncodeOptionsOf(node_.state(0).options(), node_.env().clock().Wall().unix_ms());
  for (const std::string& key : part.again) {
    CopyName(*node_.state(0).keyspaces[shard], key, encode, copy);
  }
  uncopied_.Clear(part.slot);
  if (NORN_PLANTED("slot-not-live")) live_.Set(part.slot);
  Enqueue(copy);
  part_.reset();
}

// Hands on what `copy` makes of the shard, between the effects before it and behind it. The slots that it returns are copied.
void SlotCopier::CopyUnderToken(uint32_t shard,
                                const std::function<SlotSet(ExecutorState&, Copy&)>& copy_some) {
  env::Executor& executor = node_.env().executor();
  const env::FiberId self = executor.Self();
  bool arrived = false;
  // By the executor that keeps it: the work of several copies is spread.
  const auto keeper = static_cast<uint32_t>(shard % executor.Count());
  OnExecutorFiber(executor, keeper, [&] {
    ExecutorState& state = node_.state(keeper);
    Copy copy = NewCopy(shard);
    LockSet tokens(executor, state.partitions);
    tokens.Collect({shard});
    const SlotSet copied = copy_some(state, copy);
    const auto hand = [this](const SlotSet& slots, Copy& what) {
      uncopied_ -= slots;
      live_ |= slots;
      if (part_ && !NORN_PLANTED("slot-not-live")) live_.Set(part_->slot);
      Enqueue(what);
    };
    // On the way of the journal's effects.
    if (executor.Count() == 1) {
      hand(copied, copy);
      arrived = true;
      return;
    }
    PostCall(executor, 0, [&, hand, copied, copy = std::move(copy)]() mutable {
      hand(copied, copy);
      arrived = true;
      executor.Wake(self);
    });
  });
  while (!arrived) executor.Park(Instant::Never());
}

void SlotCopier::Enqueue(Copy& copy) {
  copy.log.ForEach([&](DbIndex db, std::string_view resp, bool, bool) {
    queue_.Push({db, std::string(resp)});
  });
  for (const ExportQueue::Piece& piece : copy.held) queue_.Push(piece);
  if (copy.cold.empty()) return;
  queue_.OpenGap();
  gap_values_ = std::move(copy.cold);
}

void SlotCopier::FillGap() {
  if (gap_values_.empty()) return;
  const auto encode =
      persist::RdbEncodeOptionsOf(node_.state(0).options(), node_.env().clock().Wall().unix_ms());
  EffectLog log;
  gap_values_.ReadEntries(tier::Reading::kParks, [&](DbIndex db, const Entry& entry) {
    AddRestore(db, entry, encode, log);
  });
  std::vector<ExportQueue::Piece> pieces;
  log.ForEach([&](DbIndex db, std::string_view resp, bool, bool) {
    pieces.push_back({db, std::string(resp)});
  });
  queue_.FillGap(std::move(pieces));
}

void SlotCopier::OnEffect(SlotId slot, std::span<const std::string_view> words,
                          std::span<const size_t> keys, bool leaves_db) {
  if (!part_ || part_->slot != slot) return;
  // MOVE names one key, and means it in two databases.
  const bool two_places = keys.size() > 1 || (leaves_db && !NORN_PLANTED("slot-other-db"));
  if (!two_places || NORN_PLANTED("slot-again")) return;
  for (const size_t key : keys) part_->again.emplace(words[key]);
}

}  // namespace norn::net
