// The commands about whole databases: DBSIZE, FLUSHDB, FLUSHALL, SWAPDB, RANDOMKEY; and MEMORY USAGE. They hold every shard, unless
// the dispatcher has counted the keys for them (NextStep::key_count).

#include <algorithm>

#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/command/arguments.h"
#include "engine/command/node_control.h"
#include "engine/families/keys/key_handlers.h"
#include "engine/families/search_control.h"

namespace norn::handlers {
namespace {

constexpr int kRandomDraws = 100;
// Expired keys that RANDOMKEY deletes between two pauses.
constexpr size_t kDrawnExpiredInSlice = 256;
// A flush that has to free its memory does so in one piece up to here.
constexpr Knob kFlushedAtOnceBytes("flush-at-once-bytes", 256 * 1024);
constexpr uint64_t kCheapPartOfFlush = 128;

// Whether to free now or later; nullopt: the error is replied.
std::optional<Db::Free> ReadFree(CommandContext& c) {
  if (c.count() == 1) return c.options.lazyfree_lazy_user_flush ? Db::Free::kLater : Db::Free::kNow;
  if (c.count() == 2 && WordIs(c.word(1), "sync")) return Db::Free::kNow;
  if (c.count() == 2 && WordIs(c.word(1), "async")) return Db::Free::kLater;
  c.reply.Error(kSyntaxError);
  return std::nullopt;
}

// Calls `visit` for each partition that may not be blank.
template <typename Visit>
void ForEachOccupied(CommandContext& c, Visit visit) {
  if (c.next == nullptr || c.next->occupied.empty()) {
    for (uint32_t partition = 0; partition < c.keys.shard_count(); ++partition)
      visit(c.keys.shard(partition));
    return;
  }
  for (const uint32_t partition : c.next->occupied) visit(c.keys.shard(partition));
}

// Calls flush(shard, when) for each shard. Where the client waits for much memory to be freed, others need not: the dispatcher frees
// it in slices before the reply leaves. A transaction or script cannot do that.
void FlushShards(CommandContext& c, Db::Free when,
                 absl::FunctionRef<void(Keyspace&, Db::Free)> flush) {
  if (when == Db::Free::kNow && c.next != nullptr) {
    // The first bytes of a shard take no longer to free than to hand over.
    const uint64_t cheap_bytes = kFlushedAtOnceBytes.value() / kCheapPartOfFlush;
    uint64_t bytes = 0;
    ForEachOccupied(c, [&](const Keyspace& shard) {
      bytes += std::max(shard.UsedBytes(), cheap_bytes) - cheap_bytes;
    });
    c.next->awaits_freeing = bytes > kFlushedAtOnceBytes.value();
    if (c.next->awaits_freeing) when = Db::Free::kLater;
  }
  std::optional<ExcusedWork> in_one_piece;
  if (c.next == nullptr) in_one_piece.emplace();
  ForEachOccupied(c, [&](Keyspace& shard) { flush(shard, when); });
  c.keys.shard(0).tracking().Flushed();
}

// As Db::Random, but others run while it deletes many expired keys. Requires the token of `shard`.
EntryRef DrawLiveKey(CommandContext& c, uint32_t shard, size_t* deleted) {
  Keyspace& keyspace = c.keys.shard(shard);
  if (c.by_key == nullptr || !c.moment.deletes_expired) {
    return keyspace.db(c.session.db).Random(keyspace.prng(), WithoutTouch(c));
  }
  if (*deleted >= kDrawnExpiredInSlice) c.by_key->HoldOnly(shard, /*yields=*/false);
  for (;;) {
    Db& db = keyspace.db(c.session.db);
    const EntryRef found = db.Sample(keyspace.prng(), /*volatile_only=*/false);
    if (!found || !found->ExpiredAt(c.moment.expired_up_to_ms())) return found;
    const std::string key(found->key());
    db.FindKeyForWrite(c.keys.MakeKey(key), WithoutTouch(c));
    NoteWork(8);
    if (++*deleted % kDrawnExpiredInSlice == 0) c.by_key->HoldOnly(shard, /*yields=*/true);
  }
}

// The chosen shard may turn out to hold expired keys only: then another one answers.
std::optional<std::string> DrawShownKey(CommandContext& c, uint32_t first) {
  size_t deleted = 0;
  for (uint32_t i = 0; i < c.keys.shard_count(); ++i) {
    const uint32_t shard = (first + i) % c.keys.shard_count();
    // Slots that are on their way here give up soon: a few draws find another key, as a rule.
    for (int draw = 0; draw < kRandomDraws; ++draw) {
      const EntryRef found = DrawLiveKey(c, shard, &deleted);
      if (!found) break;
      if (!c.keys.shard(shard).Hides(found->key())) return std::string(found->key());
    }
  }
  return std::nullopt;
}

size_t KeysIn(CommandContext& c, uint32_t shard) {
  return c.keys.shard(shard).CountShown(c.session.db);
}

size_t KeysInAllShards(CommandContext& c) {
  size_t keys = 0;
  for (uint32_t shard = 0; shard < c.keys.shard_count(); ++shard) keys += KeysIn(c, shard);
  return keys;
}

// Replies a live key of the shard that the dispatcher drew, or asks to run again with every shard.
void DrawInOneShard(CommandContext& c) {
  constexpr int kDrawsInOneShard = 16;
  Keyspace& keyspace = c.keys.shard(c.next->shard);
  Db& db = keyspace.db(c.session.db);
  for (int draw = 0; draw < kDrawsInOneShard; ++draw) {
    const EntryRef found = db.Sample(keyspace.prng(), /*volatile_only=*/false);
    if (!found) break;
    if (keyspace.Hides(found->key())) continue;
    if (!found->ExpiredAt(c.moment.expired_up_to_ms())) return c.reply.Bulk(found->key());
    const std::string key(found->key());
    db.FindKeyForWrite(c.keys.MakeKey(key), WithoutTouch(c));
  }
  c.next->asked = true;
}

// A shard of this database, the more keys it has the likelier.
uint32_t RandomShard(CommandContext& c, size_t keys) {
  uint64_t at = c.keys.shard(0).prng().Below(keys);
  uint32_t shard = 0;
  while (shard + 1 < c.keys.shard_count() && at >= KeysIn(c, shard)) at -= KeysIn(c, shard++);
  return shard;
}

}  // namespace

void DbSize(CommandContext& c) {
  size_t keys = c.next != nullptr ? c.next->key_count : KeysInAllShards(c);
  if (NORN_PLANTED("one-shard-size")) keys = KeysIn(c, 0);
  c.reply.Integer(static_cast<int64_t>(keys));
}

void FlushDb(CommandContext& c) {
  const std::optional<Db::Free> when = ReadFree(c);
  if (!when) return;
  FlushShards(c, *when,
              [&c](Keyspace& shard, Db::Free free) { shard.db(c.session.db).Clear(free); });
  DropIndexesOf(c, c.session.db);
  c.effect.Always();  // a replica that has what we have not must lose it too
  c.reply.Ok();
}

void FlushAll(CommandContext& c) {
  const std::optional<Db::Free> when = ReadFree(c);
  if (!when) return;
  FlushShards(c, *when, [](Keyspace& shard, Db::Free free) { shard.Flush(free); });
  DropIndexesOf(c, std::nullopt);
  if (compression::ValueCompressor* const compressor = c.keys.shard(0).compression().compressor)
    compressor->Forget();
  c.node.persistence().NoteFlushed();
  c.effect.Always();
  c.reply.Ok();
}

void SwapDb(CommandContext& c) {
  if (HasSlotRules(c.options) && !c.session.from_primary)
    return c.reply.Error("ERR SWAPDB is not allowed in cluster mode");
  constexpr ErrorText kFirst = "ERR invalid first DB index";
  constexpr ErrorText kSecond = "ERR invalid second DB index";
  const std::optional<int64_t> first = Int32At(c, 1, kFirst);
  if (!first) return;
  const std::optional<int64_t> second = Int32At(c, 2, kSecond);
  if (!second) return;
  const auto outside = [&](int64_t db) { return db < 0 || db >= c.options.databases; };
  if (outside(*first) || outside(*second)) return c.reply.Error(kDbOutOfRange);
  const DbIndex a{static_cast<uint32_t>(*first)};
  const DbIndex b{static_cast<uint32_t>(*second)};
  SwapIndexesOf(c, a, b);
  ForEachOccupied(c, [&](Keyspace& shard) { shard.SwapDb(a, b, c.moment); });
  c.reply.Ok();
}

void RandomKey(CommandContext& c) {
  const size_t keys = c.next != nullptr ? c.next->key_count : KeysInAllShards(c);
  if (keys == 0) return c.reply.Null();
  if (c.next != nullptr) return DrawInOneShard(c);
  const std::optional<std::string> key = DrawShownKey(c, RandomShard(c, keys));
  if (c.by_key != nullptr) c.by_key->HoldAll();
  key ? c.reply.Bulk(*key) : c.reply.Null();
}

// The samples are for values of many parts; a string has one.
void MemoryUsage(CommandContext& c) {
  for (size_t i = 3; i < c.count(); i += 2) {
    if (!WordIs(c.word(i), "samples") || i + 1 == c.count()) return c.reply.Error(kSyntaxError);
    const std::optional<int64_t> samples = IntegerAt(c, i + 1);
    if (!samples) return;
    if (*samples < 0) return c.reply.Error(kSyntaxError);
  }
  const Key key = c.KeyAt(2);
  const Db& db = c.DbFor(key);
  const EntryRef found = db.FindAny(key);
  if (!found) return c.reply.Null();
  c.reply.Integer(static_cast<int64_t>(db.PlainBytesOf(*found)));
}

}  // namespace norn::handlers
