// The part of Db, and of LateValues, that turns values cold and brings them back
// (engine/tier/rules.md).

#include <utility>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/keyspace/cold_size.h"
#include "engine/keyspace/cold_values.h"
#include "engine/keyspace/db.h"
#include "engine/keyspace/keyspace.h"

namespace norn {

[[gnu::noinline]] EntryRef Db::UseIdle(EntryRef found) {
  if (!found->IsCold()) {
    EntryBuilder::ClearMarks(found.entry_);
    return found;
  }
  NORN_COVER("tier_late_read");
  ColdStore& store = *contents_.cold_store;
  keyspace_->late_values().Add(index_, found->key(),
                               tier::ColdRef(store.file(), AddressOf(*found)));
  found = Return(found, store.ReadNow(*found));
  EntryBuilder::MarkSaved(found.entry_);
  return found;
}

EntryRef Db::Return(EntryRef cold, DetachedValue value) {
  const EntryRef returned = ChangeForm(cold, value.View());
  value.Release();
  return returned;
}

void Db::Install(const Key& key, tier::ColdAddress address, DetachedValue value) {
  const EntryRef found = Peek(key);
  if (!found || !found->IsCold()) return;
  if (AddressOf(*found).word() != address.word()) return;
  Return(found, std::move(value));
}

bool Db::MakeCold(const Key& key, tier::ColdAddress address) {
  const EntryRef found = Peek(key);
  if (!found || !found->IsSaved()) return false;
  CHECK(FieldExpiryOf(*found) == kNoDeadline);
  if (keyspace_->held().Find(*found) != nullptr) return false;
  if (found->type() == ValueType::kNamed) {
    const NamedType& type = *found->object()->Sums().type;
    address = address.WithTag(contents_.cold_store->codec().TagOf(type).value());
  } else if (found->encoding() == Encoding::kObject) {
    address = address.WithTag(RatioTagOf(*found, address));
  }
  // TellReads would clear the saved mark, by which a paused read knows the value is unchanged (V1).
  keyspace_->open_reads().BeforeWrite(index_, key, &*found);
  ChangeForm(
      found,
      {.type = found->type(), .encoding = Encoding::kCold, .embedded = {}, .word = address.word()});
  return true;
}

bool Db::Refers(const Key& key, tier::ColdAddress address) const {
  const EntryRef found = Peek(key);
  return found && found->IsCold() && AddressOf(*found).offset() == address.offset();
}

void Db::Relocate(const Key& key, tier::ColdAddress from, tier::ColdAddress to) {
  if (!Refers(key, from)) return;
  const EntryRef found = Peek(key);
  ValueView view = found->value();
  view.word = to.WithTag(AddressOf(*found).tag()).word();
  ChangeForm(found, view);
}

EntryRef Db::ChangeForm(EntryRef found, ValueView view) {
  Entry* entry = found.entry_;
  view.modified = entry->value().modified;
  const bool keeps_size =
      entry->encoding() != Encoding::kEmbedded && view.encoding != Encoding::kEmbedded;
  // Rebuild shows the old entry to a running snapshot, which must happen while its value exists.
  if (!keeps_size) contents_.tables.BeforeWrite(*entry, found.at_);
  // An object is freed at once, because writers may be waiting for its memory.
  contents_.RemoveOutside(*entry);
  EntryBuilder::FreeOutside(entry->value());
  if (keeps_size) {
    EntryBuilder::OverwriteForm(entry, view);
  } else {
    entry = Rebuild(found, view, entry->deadline_ms());
  }
  contents_.AddOutside(*entry);
  return {entry, found.at_};
}

void LateValues::SettleAll(Keyspace& keyspace) {
  const std::vector<Value> values = std::exchange(values_, {});
  if (!recount_ || recount_()) return;
  NORN_COVER("tier_drops_late_value");
  for (const Value& value : values)
    keyspace.db(value.db).MakeCold(keyspace.MakeKey(value.key), value.ref.address());
  recount_();
}

}  // namespace norn
