// KEYS. It replies the keys of one moment, so that no transaction shows half done, and yet others run while it walks.
//
// A small database is walked under every token. A longer walk goes on under the token of one shard, which it gives back after each
// slice. From its first pause on, it hears of every write (open_reads.h): for a key that the walk has not reached, it notes whether
// the key was there before. The walk leaves those keys out, and the notes answer for them.

#include <algorithm>
#include <deque>
#include <map>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/glob.h"
#include "engine/base/knob.h"
#include "engine/base/pattern_slot.h"
#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/command/arguments.h"
#include "engine/families/expiry_rule.h"
#include "engine/families/keys/key_handlers.h"

namespace norn {
namespace {

constexpr Knob kListedInSlice("scan-keys", 2048);

class KeyPattern {
 public:
  explicit KeyPattern(std::string_view pattern)
      : prefix_(LiteralPrefixOf(pattern)), rest_(pattern.substr(prefix_.size())), whole_(pattern) {}

  bool Matches(std::string_view key) const {
    return key.starts_with(prefix_) && (rest_ == "*" || GlobMatch(whole_, key));
  }

 private:
  const std::string_view prefix_;
  const std::string_view rest_;
  const std::string_view whole_;
};

// How far the walk of one shard is, and what was written ahead of it. It is made and destroyed under the shard's token.
class ShardListing final : public OpenRead {
 public:
  ShardListing(const CommandContext& c, const KeyPattern& pattern, uint32_t shard)
      : shard(shard), c_(c), pattern_(pattern), db_(c.session.db), keyspace_(c.keys.shard(shard)) {
    keyspace_.open_reads().Open(*this);
  }
  ~ShardListing() { keyspace_.open_reads().Close(*this); }
  ShardListing(const ShardListing&) = delete;
  ShardListing& operator=(const ShardListing&) = delete;

  void BeforeWrite(DbIndex db, const Key& key, const Entry* before) override {
    if (db != db_ || walked || outdated || HasPassed(key)) return;
    if (NORN_PLANTED("keys-torn")) return;
    if (before != nullptr && before->IsSaved()) return;  // V1 of engine/tier/rules.md
    if (!pattern_.Matches(key.bytes) || keyspace_.Hides(key.bytes)) return;
    const bool was_there = before != nullptr && !before->ExpiredAt(c_.moment.expired_up_to_ms());
    if (!written.contains(key.bytes)) written.emplace(key.bytes, was_there);
  }
  void BeforeAll() override { outdated |= !walked; }

  const uint32_t shard;
  uint64_t cursor = 0;
  bool walked = false;
  bool outdated = false;
  std::map<std::string, bool, std::less<>> written;  // true: it was there

 private:
  // A cursor is a slot and a point in hash space (I4 of hash_table.h).
  bool HasPassed(const Key& key) const {
    const uint64_t point = key.hash >> (64 - Db::kScanCursorBits);
    return (uint64_t{key.slot.value} << Db::kScanCursorBits | point) < cursor;
  }

  const CommandContext& c_;
  const KeyPattern& pattern_;
  const DbIndex db_;
  Keyspace& keyspace_;
};

class KeyListing {
 public:
  // Requires the tokens of the command, and so does the destructor. A shard that is empty now has no key to list.
  explicit KeyListing(CommandContext& c)
      : c_(c),
        pattern_(c.word(1)),
        slot_(c.keys.map().slots ? SlotOfTaggedPattern(c.word(1)) : std::nullopt) {
    const uint32_t first = slot_ ? c.keys.map().ShardOfSlot(*slot_) : 0;
    const uint32_t end = slot_ ? first + 1 : c.keys.shard_count();
    for (uint32_t shard = first; shard < end; ++shard) {
      const Db* const db = c.keys.shard(shard).FindDb(c.session.db);
      if (db == nullptr || (slot_ ? db->CountInSlot(*slot_) : db->Size()) == 0) continue;
      shards_.emplace_back(c, pattern_, shard);
      if (slot_) shards_.back().cursor = uint64_t{slot_->value} << Db::kScanCursorBits;
    }
  }

  // Replies each key, and returns how many. May end with the token of only one shard.
  size_t ListAll() {
    for (ShardListing& listing : shards_) {
      const uint32_t shard = listing.shard;
      if (paused_) c_.by_key->HoldOnly(shard, /*yields=*/false);
      while (!listing.walked || !listing.written.empty()) {
        if (c_.by_key != nullptr && unpaused_ >= kListedInSlice.value()) Pause(shard);
        if (listing.outdated) c_.by_key->StartAgain();
        const size_t handled = listing.walked ? ListWritten(listing) : Walk(shard, listing);
        // A transaction or script may not pause.
        if (!c_.session.executing) NoteWork(handled);
        unpaused_ += handled;
      }
    }
    return listed_;
  }

 private:
  void Pause(uint32_t shard) {
    paused_ = true;
    unpaused_ = 0;
    c_.by_key->HoldOnly(shard, /*yields=*/true);
  }

  void List(std::string_view key) {
    c_.reply.Bulk(key);
    ++listed_;
  }

  size_t Walk(uint32_t shard, ShardListing& listing) {
    Keyspace& keyspace = c_.keys.shard(shard);
    Db& db = keyspace.db(c_.session.db);
    std::vector<std::string> expired;
    size_t visited = 0;
    const auto visit = [&](const Entry& entry) {
      ++visited;
      if (!pattern_.Matches(entry.key()) || keyspace.Hides(entry.key())) return;
      if (!entry.ExpiredAt(c_.moment.expired_up_to_ms())) {
        if (!listing.written.contains(entry.key())) List(entry.key());
      } else if (ErasesExpired(c_)) {
        expired.emplace_back(entry.key());
      }
    };
    // With the count of its keys, the scan of a slot ends behind that slot.
    const size_t count =
        std::clamp<size_t>(slot_ ? db.CountInSlot(*slot_) : SIZE_MAX, 1, kListedInSlice.value());
    listing.cursor = std::as_const(db).Scan(listing.cursor, count, visit);
    listing.walked =
        listing.cursor == 0 || (slot_ && listing.cursor >> Db::kScanCursorBits != slot_->value);
    for (const std::string& key : expired) db.FindKey(c_.keys.MakeKey(key), WithoutTouch(c_));
    return visited;
  }

  size_t ListWritten(ShardListing& listing) {
    size_t handled = 0;
    for (; handled < kListedInSlice.value() && !listing.written.empty(); ++handled) {
      const auto row = listing.written.begin();
      if (row->second) List(row->first);
      listing.written.erase(row);
    }
    return handled;
  }

  CommandContext& c_;
  const KeyPattern pattern_;
  const std::optional<SlotId> slot_;  // of all matches, in a cluster
  std::deque<ShardListing> shards_;
  size_t listed_ = 0;
  size_t unpaused_ = 0;  // keys handled since the last pause
  bool paused_ = false;
};

}  // namespace

namespace handlers {

void Keys(CommandContext& c) {
  KeyListing listing(c);
  const ReplyWriter::Deferred begun = c.reply.BeginDeferred();
  bool out_of_memory = false;  // a fiber may not park inside a catch
  try {
    const size_t count = listing.ListAll();
    c.reply.EndArray(begun, count);
  } catch (const TooManyBytes&) {  // the reply's buffer knows, and its client is closed
  } catch (const std::bad_alloc&) {
    out_of_memory = true;
  }
  if (c.by_key != nullptr) c.by_key->HoldAll();
  if (out_of_memory) throw std::bad_alloc();
}

}  // namespace handlers
}  // namespace norn
