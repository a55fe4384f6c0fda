// The source's copy of slots: what makes their keys, put into the stream of what changes them.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/work.h"
#include "engine/fiber/gather.h"
#include "engine/persist/dump_payload.h"
#include "engine/persist/paced_commands.h"
#include "engine/shard/routing.h"
#include "engine/shard/state/script_home.h"
#include "engine/shard/state/token_set.h"
#include "net/migration/move_durability.h"
#include "net/migration/slot_export.h"
#include "net/replication/library_copy.h"

namespace norn::net {

using cluster::SlotSet;

namespace {

constexpr Knob kQueuedBytesMax("move-queue-bytes", 1024 * 1024);
// Slots of more are copied in portions of so many at most.
constexpr Knob kCopyKeys("move-portion-keys", 1000);
constexpr size_t kCopySlotBytes = 1024 * 1024;
// Of one token's time, and of slots that go in one go.
constexpr Knob kCopyBytes("move-portion-bytes", 64 * 1024);
constexpr size_t kCopySlots = 64;
constexpr Knob kHeldBytesMin("move-value-bytes", 256 * 1024);

using Copy = SlotExports::Copy;

void AppendAsCommands(const Entry& entry, ByteBuffer& out, HeldValue::Step cut) {
  const std::string_view erase[] = {"DEL", entry.key()};
  AppendCommand(&out, erase);
  // The target runs a piece at once, and a command costs it more than a RESTORE of as many bytes.
  persist::AppendPacedCommands(entry, kCopyBytes.value() / 4, out, cut);
}

// Makes the key, as it is.
void CopyKey(Keyspace& keyspace, DbIndex db, const Entry& entry,
             const persist::RdbEncodeOptions& encode, Copy& copy) {
  if (HeldValues::IsLarge(entry) && entry.OutsideBytes() >= kHeldBytesMin.value()) {
    return copy.held.push_back(
        {db, {}, keyspace.held().Hold(entry, AppendAsCommands), copy.shard, entry.OutsideBytes()});
  }
  const bool is_object = entry.encoding() == Encoding::kObject;
  NoteWork(1 + (is_object ? entry.object()->FreeEffort() : entry.PlainOutsideBytes() / 100));
  ByteBuffer payload;
  persist::AppendDumpPayload(entry, encode, payload);
  const Int64Text deadline(
      entry.has_deadline() && !NORN_PLANTED("slot-deadline") ? entry.deadline_ms() : 0);
  copy.log.Add(db, {"RESTORE", entry.key(), deadline.view(), payload.view(), "REPLACE", "ABSTTL"});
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
    const EntryRef found = db->FindAny(keyspace.MakeKey(key));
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
    bytes += (db->UsedBytes() + db->compressed().SavedBytes()) / db->Size() * db->CountInSlot(slot);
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
    if (copy.log.bytes() >= kCopyBytes.value() && NORN_PLANTED("slot-skips-db")) break;
    next = db.Scan(next, 1, [&](const Entry& entry) {
      if (KeySlot(entry.key()) != slot) return;  // it has gone on into the next one
      CopyKey(keyspace, index, entry, encode, copy);
      ++keys;
    });
    if (next >> Db::kScanCursorBits != slot.value || next == begin) return 0;
  } while (keys < kCopyKeys.value() && copy.log.bytes() < kCopyBytes.value());
  return next - begin;
}

// Returns how many of the first `keys` may be copied at once. A copy exists three times until it is queued, so under a memory budget
// its bytes are limited too. May park, and `keys` may grow meanwhile.
size_t KeysInPortion(ExecutorState& state, uint32_t shard, const std::set<std::string>& keys) {
  if (!state.budget.on()) return std::min<size_t>(keys.size(), kCopyKeys.value());
  TokenSet token(state.env.executor(), state.shards);
  token.Collect({shard});
  const Keyspace& keyspace = *state.keyspaces[shard];
  size_t count = 0;
  uint64_t bytes = 0;
  for (const std::string& key : keys) {
    if (count == kCopyKeys.value() || bytes > state.budget.budget_bytes / 16) break;
    ++count;
    for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
      const Db* const db = keyspace.FindDb(DbIndex{i});
      const EntryRef found = db == nullptr ? EntryRef() : db->FindAny(keyspace.MakeKey(key));
      // A larger value is held, not copied.
      if (found) bytes += std::min<uint64_t>(found->PlainOutsideBytes(), kHeldBytesMin.value());
    }
  }
  return count;
}

}  // namespace

// A few slots of one shard, or of a slot of many keys a few.
void SlotExports::CopySome(Export& job) {
  if (job.queued_bytes >= kQueuedBytesMax.value() || job.uncopied.empty()) return SendSome(job);
  if (job.part) return CopyPortion(job);
  const uint32_t shards = context_.node.shard_count();
  const uint32_t shard = job.uncopied.NextFrom(0)->value % shards;
  std::vector<SlotId> next;
  for (const SlotId slot : job.uncopied) {
    if (slot.value % shards == shard && next.size() < kCopySlots) next.push_back(slot);
  }
  bool big = false;
  CopyUnderToken(job, shard, [&](ExecutorState& state, Copy& copy) {
    Keyspace& keyspace = *state.keyspaces[shard];
    SlotSet copied;
    const auto encode =
        persist::RdbEncodeOptionsOf(state.options(), state.env.clock().Wall().unix_ms());
    for (const SlotId slot : next) {
      big = IsBig(keyspace, slot);
      if (big) break;
      CopySlot(keyspace, slot, encode, copy);
      copied.Set(slot);
      if (copy.log.bytes() >= kCopyBytes.value()) break;
    }
    return copied;
  });
  if (big && job.uncopied.Contains(next[0])) job.part = Part{.slot = next[0]};
}

void SlotExports::CopyPortion(Export& job) {
  Part& part = *job.part;
  const uint32_t shard = part.slot.value % context_.node.shard_count();
  const bool scanned = part.db >= context_.node.state(0).keyspaces[shard]->database_count();
  // What was changed meanwhile is sent in portions too, until it is little.
  std::set<std::string> again;
  if (scanned) {
    const size_t count = KeysInPortion(context_.node.state(0), shard, part.again);
    if (count == part.again.size()) return FinishPart(job);
    auto end = part.again.begin();
    std::advance(end, count);
    again.insert(part.again.begin(), end);
    part.again.erase(part.again.begin(), end);
  }
  CopyUnderToken(job, shard, [&](ExecutorState& state, Copy& copy) {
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
void SlotExports::FinishPart(Export& job) {
  const Part& part = *job.part;
  const uint32_t shard = part.slot.value % context_.node.shard_count();
  Copy copy{.shard = shard};
  TokenSet tokens(context_.node.env().executor(), context_.node.state(0).shards);
  tokens.Collect({shard});
  context_.node.journal().Settle();
  const auto encode =
      persist::RdbEncodeOptionsOf(context_.options(), context_.node.env().clock().Wall().unix_ms());
  for (const std::string& key : part.again) {
    CopyName(*context_.node.state(0).keyspaces[shard], key, encode, copy);
  }
  job.uncopied.Clear(part.slot);
  if (NORN_PLANTED("slot-not-live")) job.live.Set(part.slot);
  Hand(job, copy);
  job.part.reset();
}

// Hands on what `copy` makes of the shard, between the effects before it and behind it. The slots that it returns are copied.
void SlotExports::CopyUnderToken(Export& job, uint32_t shard,
                                 const std::function<SlotSet(ExecutorState&, Copy&)>& copy_some) {
  env::Executor& executor = context_.node.env().executor();
  const env::FiberId self = executor.Self();
  bool arrived = false;
  // By the executor that keeps it: the work of several copies is spread.
  const auto keeper = static_cast<uint32_t>(shard % executor.Count());
  OnExecutorFiber(executor, keeper, [&] {
    ExecutorState& state = context_.node.state(keeper);
    Copy copy{.shard = shard};
    TokenSet tokens(executor, state.shards);
    tokens.Collect({shard});
    const SlotSet copied = copy_some(state, copy);
    const auto hand = [this, &job](const SlotSet& slots, const Copy& what) {
      job.uncopied -= slots;
      job.live |= slots;
      if (job.part && !NORN_PLANTED("slot-not-live")) job.live.Set(job.part->slot);
      Hand(job, what);
    };
    // On the way of the journal's effects.
    if (executor.Count() == 1) {
      hand(copied, copy);
      arrived = true;
      return;
    }
    PostCall(executor, 0, [&, hand, copied, copy = std::move(copy)] {
      hand(copied, copy);
      arrived = true;
      executor.Wake(self);
    });
  });
  while (!arrived) executor.Park(Instant::Never());
}

void SlotExports::Hand(Export& job, const Copy& copy) {
  copy.log.ForEach([&](DbIndex db, std::string_view resp, bool, bool) {
    job.pieces.push_back({db, std::string(resp)});
    job.queued_bytes += resp.size();
  });
  for (const Piece& piece : copy.held) {
    job.pieces.push_back(piece);
    job.queued_bytes += piece.value_bytes;
  }
}

// Sends all of the value that comes first. False: the job has ended meanwhile.
bool SlotExports::SendHeld(Export& job) {
  constexpr Duration kPoll = Duration::Millis(1);
  const Piece first = job.pieces.front();
  HeldValue& value = *first.value;
  env::Executor& executor = context_.node.env().executor();
  const auto step = job.machine.next();
  const Int64Text number(first.db.value);
  const std::string_view select[] = {"SELECT", number.view()};
  bool goes_on = true;
  TokenSet token(executor, context_.node.state(0).shards);
  token.Collect({first.shard});
  const auto send_piece = [&] {
    ByteBuffer message;
    const bool has_piece = value.piece_count() > 0;
    const ByteBuffer piece = has_piece ? value.TakePiece() : ByteBuffer();
    token.Release();
    // Without a piece, a client that wants to change the value is making them.
    if (!has_piece) executor.Park(context_.Now() + kPoll);
    if (has_piece && piece.empty()) executor.Yield();
    if (!piece.empty()) AppendCommand(&message, select);
    goes_on = SendInParts(job, message, piece.view()) && !context_.ended;
    if (const std::string lost = goes_on ? WhyLost(job) : ""; !lost.empty()) {
      job.machine.Abort(lost, false);
    }
    goes_on = goes_on && job.machine.next() == step;
    token.Collect({first.shard});
    if (!goes_on) value.Abandon();
  };
  if (!value.writer_reads()) value.Read(send_piece);
  while (goes_on && (!value.ended() || value.piece_count() > 0)) send_piece();
  job.pieces.pop_front();
  job.queued_bytes -= first.value_bytes;
  return goes_on;
}

// V1 of move_durability.h. False: the job has ended meanwhile.
bool SlotExports::AwaitTargetSaved(Export& job) {
  // A snapshot that this node cuts meanwhile has later writes than the target's. With frequent save points there is always one.
  constexpr int kSaveRoundsMax = 3;
  const Persistence& persistence = context_.persistence();
  for (int round = 0; round < kSaveRoundsMax; ++round) {
    const uint64_t saves = persistence.saves_cut();
    // The target's save must have all that this node's last snapshot has, so the request may not overtake what is queued. The bound
    // allows for the SELECTs between the pieces, and ends the loop under steady writes.
    context_.node.journal().Settle();
    const uint64_t sent_bytes_max = job.sent_bytes + 3 * job.queued_bytes;
    while (!job.pieces.empty() && job.sent_bytes <= sent_bytes_max) {
      if (!SendMessage(job)) return false;
    }
    if (!SendWhileTargetSaves(job)) return false;
    if (persistence.saves_cut() == saves || !persistence.restarts_from_snapshot()) break;
  }
  return true;
}

// Also sends what was queued meanwhile, so that the pause stays short.
bool SlotExports::SendWhileTargetSaves(Export& job) {
  constexpr Duration kPollTimeout = Duration::Seconds(5);
  constexpr Duration kSendBetweenPolls = Duration::Millis(200);
  const cluster::MigrationRow& row = job.machine.row();
  const auto step = job.machine.next();
  const auto lags = [&] { return job.queued_bytes > PauseBytesOf(job); };
  PersistRequest request(context_, tls_, row.target, row.name);
  for (absl::StatusOr<bool> saved = false; !*saved || lags();) {
    if (!*saved) saved = request.Poll(kPollTimeout);
    // An earlier release does not save.
    if (absl::IsUnimplemented(saved.status())) {
      if (context_.persistence().restarts_from_snapshot()) {
        context_.log().Warning(
            "Slot migration {}: the target cannot be asked to save: send it SAVE", row.name);
      }
      saved = true;
    }
    if (!saved.ok()) {
      job.machine.Abort(fmt::format("the target has not saved: {}", MessageOf(saved.status())),
                        false);
      return false;
    }
    // The target drops an import whose source is silent, also while only its replicas are saving.
    if (!*saved && job.queued_bytes == 0) {
      const std::string offset = fmt::format("{}", job.sent_bytes);
      const std::string_view args[] = {"CLUSTER", "SYNCSLOTS", "DATA", row.name, offset, ""};
      const auto reply = Request(job, context_.view().Find(row.target), args, kPollTimeout);
      if (EndsBy(job, reply)) return false;
    }
    const Instant until = context_.Now() + kSendBetweenPolls;
    while ((*saved ? lags() : job.queued_bytes > 0) && context_.Now() < until) {
      if (!SendMessage(job)) return false;
    }
    if (const std::string lost = WhyLost(job); !lost.empty()) job.machine.Abort(lost, false);
    if (context_.ended || job.machine.next() != step) return false;
    Report(job);
  }
  return true;
}

void SlotExports::Abandon(const std::deque<Piece>& unsent) {
  for (const Piece& piece : unsent) {
    if (piece.value == nullptr) continue;
    TokenSet token(context_.node.env().executor(), context_.node.state(0).shards);
    token.Collect({piece.shard});
    piece.value->Abandon();
  }
}

// Sends the function libraries before the first key, and again if they change before the slots are given up.
void SlotExports::CopyLibraries(Export& job) {
  constexpr Duration kListMax = Duration::Seconds(5);
  const bool copies = job.established && !job.machine.granted() &&
                      job.machine.next() != cluster::SlotExport::Step::kWithdraw;
  const LibrarySet& own = context_.node.state(0).scripts->libraries();
  if (!copies || own.libraries() == job.libraries.libraries()) return;
  const cluster::MigrationRow& row = job.machine.row();
  const cluster::ClusterNode* const target = context_.view().Find(row.target);
  // A successor in this shard has later libraries than this node.
  if (target == nullptr || target->shard == context_.view().self().shard) return;
  const bool has_slots = target->owns_slots();
  const LibrarySet before = std::exchange(job.libraries, own);
  const std::string_view list[] = {"FUNCTION", "LIST", "WITHCODE"};
  const std::optional<Reply> listed = Request(job, target, list, kListMax);
  if (!listed) return void(EndsBy(job, listed));
  const LibraryCopy copy = LibraryCopy::Plan({.source = job.libraries,
                                              .source_before = before,
                                              .target_list = *listed,
                                              .target_has_slots = has_slots});
  if (!copy.conflicts.empty()) {
    context_.log().Warning(
        "Slot migration {}: the target keeps its own function libraries, which conflict with {}",
        row.name, fmt::join(copy.conflicts, ", "));
  }
  if (!SendData(job, copy.commands.view()) || copy.sent.empty()) return;
  context_.log().Notice("Slot migration {}: sent the function libraries {}", row.name,
                        fmt::join(copy.sent, ", "));
}

}  // namespace norn::net
