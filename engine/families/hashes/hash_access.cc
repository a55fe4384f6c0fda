#include "engine/families/hashes/hash_access.h"

#include "engine/command/pop_words.h"

#include "engine/base/number.h"
#include "engine/families/hashes/expired_fields.h"

namespace norn::handlers {
namespace {

// Any argument behind the key may name a field.
void EraseFieldsAskedFor(CommandContext& c) {
  if (ErasesExpired(c)) EraseExpiredFields(c, c.KeyAt(1), c.words.subspan(2));
}

}  // namespace

std::optional<std::optional<HashReader>> ReadHash(CommandContext& c) {
  EraseFieldsAskedFor(c);
  const std::optional<EntryRef> found = FindOfType(c, c.KeyAt(1), ValueType::kHash);
  if (!found) return std::nullopt;
  if (!*found) return std::optional<HashReader>();
  return std::optional<HashReader>(HashReader(**found, c.moment.expired_up_to_ms()));
}

bool WritableHash::TakeForValues(CommandContext& c, std::span<const std::string_view> names) const {
  return !place.exists() || TakeForElements(c, place, [&](const auto& add) {
    for (const std::string_view name : names) {
      if (const std::optional<HashField> field = Find(c, name)) add(field->value);
    }
  });
}

std::optional<WritableHash> WriteHash(CommandContext& c) {
  EraseFieldsAskedFor(c);
  const Key key = c.KeyAt(1);
  const std::optional<EntryRef> found = FindOfTypeForWrite(c, key, ValueType::kHash);
  if (!found) return std::nullopt;
  return WritableHash{PlaceOf(c, key, *found, ValueType::kHash)};
}

void ReplyPacked(CommandContext& c, const PackedValue& value) {
  PackedScratch scratch;
  c.reply.Bulk(value.View(scratch));
}

void NoteExpiredFields(CommandContext& c, const Key& key, size_t fields) {
  if (fields == 0) return;
  c.keys.ShardFor(key).stats().expired_fields += fields;
  c.Notify(config::kNotifyHash, "hexpired", key.bytes);
}

void RepeatField(CommandContext& c, std::string_view name, std::string_view value,
                 int64_t deadline_ms) {
  const std::string_view key = c.word(1);
  if (deadline_ms == Field::kNoDeadline) return c.effect.Instead({"HSET", key, name, value});
  const Int64Text deadline(deadline_ms);
  c.effect.Instead({"HSETEX", key, "PXAT", deadline.view(), "FIELDS", "1", name, value});
}

}  // namespace norn::handlers
