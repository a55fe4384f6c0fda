#include "engine/families/hashes/field_expiry.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/families/hashes/hash_value.h"

namespace norn {
namespace {

// At once from one hash: what one HDEL names.
constexpr size_t kLinesAtOnce = 16;

void TellOf(Keyspace& keyspace, DbIndex db, const std::string& key,
            const std::vector<std::string>& fields, bool key_is_gone) {
  keyspace.stats().expired_fields += fields.size();
  std::vector<std::string_view> words = {"HDEL", key};
  words.insert(words.end(), fields.begin(), fields.end());
  keyspace.RecordRemoval(db, words);
  keyspace.events().Add(config::kNotifyHash, "hexpired", db, key);
  if (key_is_gone) keyspace.events().Add(config::kNotifyGeneric, "del", db, key);
}

// Returns false if the hash cannot be changed at present.
bool ExpireFieldsOf(Keyspace& keyspace, Db& db, const FieldExpiryIndex::Item& item,
                    const TypeRules& rules, int64_t now_ms, size_t* erased) {
  const EntryRef found = db.FindTimed(item);
  if (!found || found->ExpiredAt(now_ms)) return false;
  const std::string name(found->key());
  const Key key = keyspace.MakeKey(name);
  // A change would have to encode all of it at once for whatever copies it. Its fields are hidden meanwhile.
  if (db.HoldBeforeWrite(key) != nullptr) return false;
  KeyPlace place(db, key, found, ValueType::kHash, {.now_ms = now_ms});
  std::vector<std::string> fields;
  HashWriter(place, rules).EraseDue(now_ms, kLinesAtOnce, [&](std::string_view field) {
    fields.emplace_back(field);
  });
  if (!fields.empty()) TellOf(keyspace, db.index(), name, fields, !place.exists());
  *erased += fields.size();
  return true;
}

}  // namespace

// The due hashes take turns, so a large one does not delay the others.
size_t ExpireFieldsSome(Keyspace& keyspace, Db& db, const config::DataOptions& options,
                        int64_t now_ms, size_t lines) {
  const TypeRules rules{options, keyspace.hash_seed()};
  size_t erased = 0;
  std::optional<FieldExpiryIndex::Item>& cursor = db.field_expiry_cursor();
  bool lap_is_idle = !cursor;
  while (lines > 0) {
    cursor = db.field_expiry().Next(cursor);
    if (!cursor || cursor->time_ms() > now_ms) {
      cursor.reset();
      if (std::exchange(lap_is_idle, true)) break;
      continue;
    }
    const size_t erased_before = erased;
    if (ExpireFieldsOf(keyspace, db, *cursor, rules, now_ms, &erased)) lap_is_idle = false;
    // A packed hash is handled whole, however many of its fields are due.
    lines -= std::min(lines, std::max(kLinesAtOnce, (erased - erased_before) / 4));
  }
  return erased;
}

const Entry* FindTimedHash(const Keyspace& keyspace) {
  for (uint32_t at = 0; at < keyspace.database_count(); ++at) {
    const Db* db = keyspace.FindDb(DbIndex{at});
    if (db == nullptr) continue;
    const FieldExpiryIndex& index = db->field_expiry();
    for (auto item = index.Next(std::nullopt); item; item = index.Next(item)) {
      if (const EntryRef found = db->FindTimed(*item)) return &*found;
    }
  }
  return nullptr;
}

}  // namespace norn
