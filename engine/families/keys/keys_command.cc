// KEYS. It replies the keys of one moment, so that no transaction shows half done, and yet others run while it walks.
//
// A small database is walked under every token. A longer walk goes on under the token of one shard, which it gives back after each
// slice. From its first pause on, it hears of every write (open_reads.h): for a key that the walk has not reached, it notes whether
// the key was there before. The walk leaves those keys out, and the notes answer for them.

#include <deque>
#include <map>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/glob.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/command/arguments.h"
#include "engine/families/expiry_rule.h"
#include "engine/families/keys/key_handlers.h"

namespace norn {
namespace {

constexpr Knob kListedInSlice("scan-keys", 2048);

bool MatchesPattern(const CommandContext& c, std::string_view key) {
  return c.word(1) == "*" || GlobMatch(c.word(1), key);
}

// How far the walk of one shard is, and what was written ahead of it. It is made and destroyed under the shard's token.
class ShardListing final : public OpenRead {
 public:
  ShardListing(const CommandContext& c, Keyspace& keyspace)
      : c_(c), db_(c.session.db), keyspace_(keyspace) {
    keyspace_.open_reads().Open(*this);
  }
  ~ShardListing() { keyspace_.open_reads().Close(*this); }
  ShardListing(const ShardListing&) = delete;
  ShardListing& operator=(const ShardListing&) = delete;

  void BeforeWrite(DbIndex db, const Key& key, const Entry* before) override {
    if (db != db_ || walked || outdated || HasPassed(key)) return;
    if (NORN_PLANTED("keys-torn")) return;
    if (before != nullptr && before->IsSaved()) return;  // V1 of engine/tier/rules.md
    if (!MatchesPattern(c_, key.bytes) || keyspace_.Hides(key.bytes)) return;
    const bool was_there = before != nullptr && !before->ExpiredAt(c_.moment.expired_up_to_ms());
    if (!written.contains(key.bytes)) written.emplace(key.bytes, was_there);
  }
  void BeforeAll() override { outdated |= !walked; }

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
  const DbIndex db_;
  Keyspace& keyspace_;
};

class KeyListing {
 public:
  // Requires every token, and so does the destructor.
  explicit KeyListing(CommandContext& c) : c_(c) {
    for (uint32_t shard = 0; shard < c.keys.shard_count(); ++shard) {
      shards_.emplace_back(c, c.keys.shard(shard));
    }
  }

  // Replies each key, and returns how many. May end with the token of only one shard.
  size_t ListAll() {
    for (uint32_t shard = 0; shard < shards_.size(); ++shard) {
      if (paused_) c_.by_key->HoldOnly(shard, /*yields=*/false);
      ShardListing& listing = shards_[shard];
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
      if (!MatchesPattern(c_, entry.key()) || keyspace.Hides(entry.key())) return;
      if (!entry.ExpiredAt(c_.moment.expired_up_to_ms())) {
        if (!listing.written.contains(entry.key())) List(entry.key());
      } else if (ErasesExpired(c_)) {
        expired.emplace_back(entry.key());
      }
    };
    listing.cursor = std::as_const(db).Scan(listing.cursor, kListedInSlice.value(), visit);
    listing.walked = listing.cursor == 0;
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
