#include "engine/families/hashes/expired_fields.h"

#include <optional>
#include <vector>

#include "engine/base/plant.h"
#include "engine/command/typed_key.h"
#include "engine/families/hashes/hash_value.h"

namespace norn {
namespace {

// Returns a reader that hides nothing; nullopt: no field of the entry has a deadline.
std::optional<HashReader> TimedHashOf(const Entry& entry) {
  if (entry.type() != ValueType::kHash) return std::nullopt;
  const HashReader hash(entry, INT64_MIN);
  return hash.has_deadlines() ? std::optional(hash) : std::nullopt;
}

bool IsFieldDue(const std::optional<HashField>& field, int64_t now_ms) {
  return field && field->deadline_ms != Field::kNoDeadline && field->deadline_ms <= now_ms;
}

// Returns the entry if it is a live hash with deadlines whose expired fields must be erased.
EntryRef HashToClean(CommandContext& c, const Key& key) {
  if (!ErasesExpired(c) || NORN_PLANTED("sync-hidden-field")) return {};
  const EntryRef found = c.DbFor(key).Peek(key);
  return found && !found->IsCold() && !found->ExpiredAt(c.moment.now_ms) && TimedHashOf(*found)
             ? found
             : EntryRef();
}

}  // namespace

void EraseExpiredFields(CommandContext& c, const Key& key,
                        std::span<const std::string_view> names) {
  const EntryRef found = HashToClean(c, key);
  if (!found) return;
  KeyPlace place = PlaceOf(c, key, found, ValueType::kHash);
  Keyspace& keyspace = c.keys.ShardFor(key);
  size_t erased = 0;
  for (const std::string_view name : names) {
    if (!place.exists()) break;
    if (!IsFieldDue(HashReader(place, INT64_MIN).Find(name), c.moment.now_ms)) continue;
    HashWriter(place, c.rules()).Erase(name);
    const std::string_view removal[] = {"HDEL", key.bytes, name};
    keyspace.RecordRemoval(c.DbFor(key).index(), removal);
    ++erased;
  }
  if (erased == 0) return;
  keyspace.stats().expired_fields += erased;
  c.Notify(config::kNotifyHash, "hexpired", key.bytes);
  if (!place.exists()) c.Notify(config::kNotifyGeneric, "del", key.bytes);
}

void EraseAllExpiredFields(CommandContext& c, const Key& key) {
  const EntryRef found = HashToClean(c, key);
  if (!found || FieldExpiryOf(*found) > c.moment.now_ms) return;
  std::vector<std::string> names;
  HashReader(*found, INT64_MIN).ForEach([&](const HashField& field) {
    if (IsFieldDue(field, c.moment.now_ms)) names.push_back(field.name.ToString());
  });
  EraseExpiredFields(c, key, std::vector<std::string_view>(names.begin(), names.end()));
}

}  // namespace norn
