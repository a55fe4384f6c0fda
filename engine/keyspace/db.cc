// Lookup, life and housekeeping of a database's keys; db_strings.cc has the strings.

#include "engine/keyspace/db.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/keyspace/compressed_copy.h"
#include "engine/keyspace/deleted_string.h"
#include "engine/keyspace/keyspace.h"
#include "engine/structs/timed_listpack.h"

namespace norn {
namespace {

static_assert(TimedListpack::kNoExpiry == kNoDeadline);

// Returns the time under which the entry belongs in the index of field TTLs, or kNoDeadline.
int64_t FieldExpiryOf(const Entry& entry) {
  if (entry.type() != ValueType::kHash) return kNoDeadline;
  return entry.IsPacked() ? TimedListpack(entry.packed()).earliest_ms()
                          : entry.object()->FieldExpiryMs();
}

// False for short plain values, whose writes then save the calls that would do nothing.
bool IsCountedApart(const Entry& entry) {
  return entry.encoding() >= Encoding::kOutside || entry.IsCompressed();
}

// A compressed string between Take and Put. Expanding it could take a thousand times its memory, in a command that is never refused.
class TakenString final : public Object {
 public:
  explicit TakenString(const Entry& entry) : copy_(entry) {}

  const CompressedCopy& copy() const { return copy_; }
  size_t UsedBytes() const override { return copy_.UsedBytes(); }
  std::unique_ptr<Object> Copy() const override { return std::make_unique<TakenString>(*this); }
  size_t FreeEffort() const override { return 1; }
  bool FreeSome(size_t /*effort*/) override { return true; }

 private:
  CompressedCopy copy_;
};

}  // namespace

Db::Db(Keyspace& keyspace, DbIndex index)
    : keyspace_(&keyspace), index_(index), contents_(keyspace.hash_seed(), keyspace.slot_share()) {}

Db::~Db() = default;

// ---- lookup ----

EntryRef Db::FindAny(const Key& key) const {
  const EntryTables::Found found = contents_.tables.Find(key);
  return EntryRef(found.item, found.at);
}

EntryRef Db::Lookup(const Key& key, const Moment& moment) {
  const EntryRef ref = FindAny(key);
  if (!ref || !ref->ExpiredAt(moment.expired_up_to_ms())) return ref;
  if (!moment.deletes_expired && NORN_PLANTED("expired-shown")) return ref;
  if (moment.deletes_expired) DeleteExpired(ref, Table::kMayShrink);
  return {};
}

void Db::Touch(Entry* entry, int64_t now_ms) {
  const AccessPolicy& policy = keyspace_->access_policy();
  const uint32_t access = TouchedAccess(entry->access(), now_ms, policy, keyspace_->prng());
  // Written only when it differs: reads of hot keys leave their cache lines clean.
  if (access != entry->access()) entry->set_access(access);
}

EntryRef Db::Find(const Key& key, const Moment& moment) {
  const EntryRef ref = Lookup(key, moment);
  KeyspaceStats& stats = keyspace_->stats();
  if (!ref) {
    stats.misses += moment.count ? 1 : 0;
    if (moment.count) {
      keyspace_->events().Add(config::kNotifyKeyMiss, "keymiss", index_, key.bytes);
    }
    return ref;
  }
  stats.hits += moment.count ? 1 : 0;
  if (moment.touch) Touch(ref.entry_, moment.now_ms);
  return ref;
}

EntryRef Db::FindForWrite(const Key& key, const Moment& moment) {
  const EntryRef ref = Lookup(key, moment);
  if (ref && moment.touch) Touch(ref.entry_, moment.now_ms);
  return ref;
}

// ---- life ----

void Db::TellReads(std::string_view key, const Entry* before) {
  OpenReads& reads = keyspace_->open_reads();
  if (__builtin_expect(reads.empty(), 1)) return;
  reads.BeforeWrite(index_, keyspace_->MakeKey(key), before);
}

void Db::BeforeWrite(const Entry& entry, EntryTables::Position at) {
  TellReads(entry.key(), &entry);
  contents_.tables.BeforeWrite(entry, at);
}

void Db::BeforeObjectWrite(EntryRef found) {
  BeforeWrite(*found, found.at_);
  HeldValues& held = keyspace_->held();
  if (__builtin_expect(!held.empty(), 0)) held.Finish(*found);
}

std::shared_ptr<HeldValue> Db::HoldBeforeWrite(const Key& key) {
  if (!keyspace_->MayHoldValues()) return nullptr;
  const EntryRef found = FindAny(key);
  if (!found) return nullptr;
  if (HeldValues::IsLarge(*found)) contents_.tables.BeforeWrite(*found, found.at_);
  return keyspace_->held().Find(*found);
}

void Db::NoteChanges(const Key& key, size_t changes) {
  keyspace_->stats().changes += changes;
  keyspace_->NoteKeyChange(index_, key.bytes);
}

void Db::NoteUnwatchedChanges(const Key& key, size_t changes) {
  keyspace_->stats().changes += changes;
  keyspace_->waits().Touch(index_, key.bytes);
}

void Db::Remove(EntryRef ref, Table table) {
  Entry* entry = ref.entry_;
  keyspace_->BeforeKeyCountChange();
  TellReads(entry->key(), entry);
  if (table == Table::kMayShrink) {
    contents_.tables.Erase(*entry, ref.at_);
  } else {
    contents_.tables.EraseKeepingSize(*entry, ref.at_);
  }
  Reindex(entry->key(), FieldExpiryOf(*entry), kNoDeadline);
  DropOutside(entry);
  EntryBuilder::FreeShell(contents_.pool, entry);
}

void Db::ReindexChanged(std::string_view key, int64_t before_ms, int64_t after_ms) {
  const Key hashed = keyspace_->MakeKey(key);
  if (before_ms != kNoDeadline) contents_.field_expiry.Remove({before_ms, hashed});
  if (after_ms != kNoDeadline) contents_.field_expiry.Add({after_ms, hashed});
}

void Db::DropOutside(Entry* entry) {
  contents_.RemoveOutside(*entry);
  FreeOutside(entry);
}

void Db::FreeOutside(Entry* entry) {
  constexpr Knob kFreedAtOnce("free-at-once", Reclaimer::kEffortAtOnce);
  if (keyspace_->held().Keep(*entry)) return;
  if (entry->encoding() == Encoding::kObject &&
      entry->object()->FreeEffort() > kFreedAtOnce.value()) {
    keyspace_->reclaimer().Discard(std::unique_ptr<Object>(entry->object()));
    return;
  }
  // Shorter ones go at once, so that a client that keeps overwriting them piles up no garbage.
  constexpr size_t kBytesPerAllocation = 256 * 1024;
  if (DeletedString::IsWorthIt(*entry, kFreedAtOnce.value() * kBytesPerAllocation)) {
    return keyspace_->reclaimer().Discard(std::make_unique<DeletedString>(entry->value().block()));
  }
  EntryBuilder::FreeOutside(entry->value());
}

void Db::DeleteExpired(EntryRef ref, Table table) {
  ++keyspace_->stats().expired_keys;
  keyspace_->NoteKeyChange(index_, ref->key());
  keyspace_->RecordDeletion(index_, keyspace_->deletion_words().expired, ref->key());
  keyspace_->events().Add(config::kNotifyExpired, "expired", index_, ref->key());
  Remove(ref, table);
}

bool Db::Erase(const Key& key, const Moment& moment) {
  const EntryRef ref = Lookup(key, moment);
  if (!ref) return false;
  Erase(key, ref);
  return true;
}

void Db::Erase(const Key& key, EntryRef found) {
  NoteChange(key);
  Remove(found, Table::kMayShrink);
}

void Db::Evict(const Key& key, EntryRef found) {
  ++keyspace_->stats().evicted_keys;
  keyspace_->NoteKeyChange(index_, key.bytes);
  keyspace_->RecordDeletion(index_, keyspace_->deletion_words().evicted, key.bytes);
  keyspace_->events().Add(config::kNotifyEvicted, "evicted", index_, key.bytes);
  Remove(found, Table::kMayShrink);
}

void Db::SetDeadline(const Key& key, EntryRef found, int64_t deadline_ms) {
  if (!found->has_deadline() && deadline_ms == kNoDeadline) return;
  NoteChange(key);
  if (found->has_deadline() && deadline_ms != kNoDeadline) {
    BeforeWrite(*found, found.at_);
    EntryBuilder::OverwriteDeadline(found.entry_, deadline_ms);
    return;
  }
  TellReads(key.bytes, &*found);
  Rebuild(found, found->value(), deadline_ms);
}

void Db::SetAccess(EntryRef found, uint32_t access) { found.entry_->set_access(access); }

Entry* Db::Rebuild(EntryRef found, const ValueView& value, int64_t deadline_ms) {
  Entry* old = found.entry_;
  Entry* entry = EntryBuilder::New(contents_.pool, old->key(), deadline_ms, old->access(), value);
  contents_.tables.Replace(*old, found.at_, entry, entry->has_deadline());
  EntryBuilder::FreeShell(contents_.pool, old);
  return entry;
}

void Db::Store(const Key& key, EntryRef found, const ValueView& value, int64_t deadline_ms,
               uint32_t access) {
  if (!found) {
    keyspace_->BeforeKeyCountChange();
    TellReads(key.bytes, nullptr);
    access = keyspace_->AccessOfNewKey(index_, key, access);
    Entry* entry = EntryBuilder::New(contents_.pool, key.bytes, deadline_ms, access, value);
    if (IsCountedApart(*entry)) contents_.AddOutside(*entry);
    contents_.tables.Insert(entry, key, entry->has_deadline());
    Reindex(key.bytes, kNoDeadline, FieldExpiryOf(*entry));
    keyspace_->events().Add(config::kNotifyNew, "new", index_, key.bytes);
    return;
  }
  BeforeWrite(*found, found.at_);
  Entry* entry = found.entry_;
  const int64_t field_expiry_ms = FieldExpiryOf(*entry);
  if (IsCountedApart(*entry)) DropOutside(entry);
  if (entry->has_deadline() != (deadline_ms != kNoDeadline) ||
      !EntryBuilder::Overwrite(entry, value)) {
    entry = Rebuild(found, value, deadline_ms);
  } else if (entry->has_deadline()) {
    EntryBuilder::OverwriteDeadline(entry, deadline_ms);
  }
  if (IsCountedApart(*entry)) contents_.AddOutside(*entry);
  Reindex(entry->key(), field_expiry_ms, FieldExpiryOf(*entry));
}

// ---- objects ----

EntryRef Db::SetObject(const Key& key, EntryRef found, ValueType type,
                       std::unique_ptr<Object> object, const Moment& moment) {
  ValueView value;
  value.type = type;
  value.encoding = Encoding::kObject;
  value.word = reinterpret_cast<uint64_t>(object.release());
  Store(key, found, value, kNoDeadline, InitialAccess(moment.now_ms, keyspace_->access_policy()));
  return FindAny(key);
}

void Db::ChangeObject(EntryRef found, absl::FunctionRef<void(Object&)> change) {
  BeforeObjectWrite(found);
  Object& object = *found->object();
  const int64_t field_expiry_ms = FieldExpiryOf(*found);
  const bool is_named = found->type() == ValueType::kNamed;
  if (is_named) contents_.named_sums.Remove(object.Sums());
  contents_.outside_bytes -= object.UsedBytes();
  change(object);
  contents_.outside_bytes += object.UsedBytes();
  if (is_named) contents_.named_sums.Add(object.Sums());
  Reindex(found->key(), field_expiry_ms, FieldExpiryOf(*found));
}

void Db::ChangeLabels(EntryRef found, absl::FunctionRef<void(Object&)> change) {
  contents_.labels.Remove(*found);
  ChangeObject(found, change);
  contents_.labels.Add(*found);
}

EntryRef Db::Unpack(EntryRef found, std::unique_ptr<Object> object) {
  CHECK(found->IsPacked());
  Entry* entry = found.entry_;
  ValueView value;
  value.type = entry->type();
  value.encoding = Encoding::kObject;
  value.word = reinterpret_cast<uint64_t>(object.release());
  BeforeWrite(*entry, found.at_);
  const int64_t field_expiry_ms = FieldExpiryOf(*entry);
  DropOutside(entry);
  if (!EntryBuilder::Overwrite(entry, value)) entry = Rebuild(found, value, entry->deadline_ms());
  contents_.AddOutside(*entry);
  Reindex(entry->key(), field_expiry_ms, FieldExpiryOf(*entry));
  return EntryRef(entry, found.at_);
}

// ---- values between keys ----

DetachedValue::DetachedValue(DetachedValue&& other) noexcept { *this = std::move(other); }

DetachedValue& DetachedValue::operator=(DetachedValue&& other) noexcept {
  std::swap(type_, other.type_);
  std::swap(encoding_, other.encoding_);
  std::swap(modified_, other.modified_);
  std::swap(access_, other.access_);
  std::swap(embedded_, other.embedded_);
  std::swap(word_, other.word_);
  return *this;
}

DetachedValue::~DetachedValue() { EntryBuilder::FreeOutside(View()); }

ValueView DetachedValue::View() const {
  ValueView view;
  view.type = type_;
  view.encoding = encoding_;
  view.modified = modified_;
  view.embedded = embedded_;
  view.word = word_;
  return view;
}

DetachedValue DetachedValue::OfObject(ValueType type, std::unique_ptr<Object> object) {
  DetachedValue value;
  value.type_ = type;
  value.encoding_ = Encoding::kObject;
  value.word_ = reinterpret_cast<uint64_t>(object.release());
  return value;
}

DetachedValue Db::Take(const Key& key, EntryRef found) {
  if (found->IsCompressed()) {
    DetachedValue taken =
        DetachedValue::OfObject(ValueType::kString, std::make_unique<TakenString>(*found));
    taken.access_ = found->access();
    keyspace_->NoteKeyChange(index_, key.bytes);
    Remove(found, Table::kMayShrink);
    return taken;
  }
  BeforeObjectWrite(found);
  const ValueView view = found->value();
  DetachedValue value;
  value.type_ = view.type;
  value.encoding_ = view.encoding;
  value.modified_ = view.modified;
  value.access_ = found->access();
  value.embedded_ = view.embedded;
  value.word_ = view.word;
  keyspace_->NoteKeyChange(index_, key.bytes);
  Reindex(key.bytes, FieldExpiryOf(*found), kNoDeadline);
  contents_.RemoveOutside(*found);
  if (view.encoding == Encoding::kOutside && view.block()->IsLent()) {
    // It stays with this shard, which gets the loans back.
    value.word_ = reinterpret_cast<uint64_t>(StringBlock::New(view.block()->view()));
    StringBlock::Free(view.block());
  }
  keyspace_->BeforeKeyCountChange();
  contents_.tables.Erase(*found, found.at_);
  EntryBuilder::FreeShell(contents_.pool, found.entry_);
  return value;
}

DetachedValue Db::Copy(EntryRef found) const {
  if (found->IsCompressed()) {
    StringScratch scratch;
    DetachedValue plain = DetachedValue::String(found->String(scratch));
    plain.access_ = found->access();
    return plain;
  }
  const ValueView view = found->value();
  DetachedValue value;
  value.type_ = view.type;
  value.modified_ = view.modified;
  value.access_ = found->access();
  value.embedded_ = view.embedded;
  if (view.encoding == Encoding::kOutside) {
    value.word_ = reinterpret_cast<uint64_t>(StringBlock::New(view.block()->view()));
  } else if (view.encoding == Encoding::kObject) {
    value.word_ = reinterpret_cast<uint64_t>(view.object()->Copy().release());
  } else {
    value.word_ = view.word;
  }
  value.encoding_ = view.encoding;
  return value;
}

void Db::Put(const Key& key, DetachedValue value, int64_t deadline_ms, const Moment& moment) {
  const EntryRef found = Lookup(key, moment);
  NoteChange(key);
  if (found) found.entry_->set_access(value.access_);
  if (value.type_ == ValueType::kString && value.encoding_ == Encoding::kObject) {
    const auto& taken = static_cast<const TakenString&>(*value.View().object());
    return Store(key, found, taken.copy().NewValue(), deadline_ms, value.access_);
  }
  StoreOrCompress(key, found, value.View(), deadline_ms, value.access_);
  value.encoding_ = Encoding::kEmbedded;  // what it owned is the entry's now
}

bool Db::Load(const Key& key, DetachedValue value, int64_t deadline_ms, OnDuplicate on_duplicate) {
  if (!Load(key, value.View(), value.access_, deadline_ms, on_duplicate)) return false;
  value.encoding_ = Encoding::kEmbedded;  // what it owned is the entry's now
  return true;
}

bool Db::Load(const Key& key, const ValueView& value, uint32_t access, int64_t deadline_ms,
              OnDuplicate on_duplicate) {
  const EntryRef found = FindAny(key);
  if (found && on_duplicate == OnDuplicate::kRefuse) return false;
  if (found) found.entry_->set_access(access);
  StoreOrCompress(key, found, value, deadline_ms, access);
  return true;
}

// ---- WATCH ----

// A replica or a pause keeps a key that has expired. The lowest bit of the version notes that, since the later deletion of such a key is
// no change.
uint64_t Db::Watch(const Key& key, const Moment& moment) {
  const bool expired = !Lookup(key, moment) && FindAny(key);
  return keyspace_->watch().Watch(index_, key.bytes) << 1 | (expired ? 1 : 0);
}

bool Db::ChangedSince(const Key& key, uint64_t version, const Moment& moment) const {
  const uint64_t changes = keyspace_->watch().Version(index_, key.bytes) - (version >> 1);
  const EntryRef ref = FindAny(key);
  const bool had_expired = (version & 1) != 0;
  if (had_expired) return changes != (ref ? 0 : 1);
  return changes != 0 || (ref && ref->ExpiredAt(moment.expired_up_to_ms()));
}

void Db::Unwatch(const Key& key) { keyspace_->watch().Unwatch(index_, key.bytes); }

// ---- the whole ----

void Db::Clear(Free when) {
  keyspace_->watch().BumpIf(index_, [this](std::string_view key) {
    return static_cast<bool>(FindAny(keyspace_->MakeKey(key)));
  });
  keyspace_->waits().TouchAll(index_);
  if (!NORN_PLANTED("flush-unheard")) keyspace_->open_reads().BeforeAll();
  keyspace_->tracking().ChangedAll();
  keyspace_->NoteDbChange(index_);
  keyspace_->stats().changes += Size();
  keyspace_->BeforeKeyCountChange();
  DbContents old(std::move(contents_));
  old.held = &keyspace_->held();
  expire_walk_ = {};
  expiry_pass_ = {};
  average_ttl_ms_ = 0;
  const bool snapshot_needs_it = old.tables.snapshot_running();
  if (when == Free::kLater || snapshot_needs_it) keyspace_->reclaimer().Discard(std::move(old));
}

size_t Db::CountInSlot(SlotId slot) const {
  const SlotTables* slots = contents_.tables.slots();
  CHECK(slots != nullptr && slot.value < kSlotCount);
  return slots->share().Has(slot) ? slots->TableOf(slot).size() : 0;
}

size_t Db::DeadlinesInSlot(SlotId slot) const {
  const SlotTables* slots = contents_.tables.slots();
  CHECK(slots != nullptr && slot.value < kSlotCount);
  return slots->share().Has(slot) ? slots->TableOf(slot).marked_size() : 0;
}

void Db::VisitSlot(SlotId slot, size_t count_max,
                   absl::FunctionRef<void(const Entry&)> visit) const {
  if (count_max == 0 || CountInSlot(slot) == 0) return;
  size_t visited = 0;
  contents_.tables.slots()->TableOf(slot).Scan(0, count_max, [&](const Entry& entry) {
    if (visited++ < count_max) visit(entry);
  });
}

size_t Db::ClearSlot(SlotId slot, Free when) {
  const size_t keys = CountInSlot(slot);
  if (keys == 0) return 0;
  keyspace_->watch().BumpIf(index_, [&](std::string_view bytes) {
    const Key key = keyspace_->MakeKey(bytes);
    return key.slot == slot && FindAny(key);
  });
  keyspace_->waits().TouchAll(index_);
  keyspace_->open_reads().BeforeAll();
  TrackingTable& tracking = keyspace_->tracking();
  if (tracking.has_listeners()) {  // to prefixes; their keys have no rows
    VisitSlot(slot, keys, [&](const Entry& entry) { tracking.Changed(entry.key()); });
  }
  tracking.ChangedSlot(slot);
  if (ChangeListener* listener = keyspace_->change_listener()) listener->SlotCleared(index_, slot);
  keyspace_->stats().changes += keys;
  keyspace_->BeforeKeyCountChange();
  contents_.tables.slots()->Detach(slot);
  if (when == Free::kNow) ReclaimSome(SIZE_MAX);
  return keys;
}

bool Db::ReclaimSome(size_t effort) {
  SlotTables* slots = contents_.tables.slots();
  if (slots == nullptr) return true;
  // A segment has some 300 entries at most.
  return slots->ClearDetachedSome(std::max<size_t>(effort / 256, 1), [this](Entry& entry) {
    Reindex(entry.key(), FieldExpiryOf(entry), kNoDeadline);
    contents_.RemoveOutside(entry);
    FreeOutside(&entry);
    EntryBuilder::FreeShell(contents_.pool, &entry);
  });
}

EntryRef Db::Sample(Prng& prng, bool volatile_only) const {
  const EntryTables::Found found = contents_.tables.Random(prng, volatile_only);
  return EntryRef(found.item, found.at);
}

EntryRef Db::Random(Prng& prng, const Moment& moment) {
  constexpr int kHiddenMax = 100;
  int hidden = 0;
  for (;;) {
    const EntryRef ref = Sample(prng, false);
    if (!ref || !ref->ExpiredAt(moment.expired_up_to_ms())) return ref;
    // Where expired keys stay, a database may hold nothing else: after some tries one of them is as good as none.
    if (!moment.deletes_expired) {
      if (++hidden == kHiddenMax) return {};
      continue;
    }
    DeleteExpired(ref, Table::kMayShrink);
  }
}

bool Db::IsUnchangedSince(const ExpiryPass& pass) const {
  return pass.changes == keyspace_->stats().changes && pass.deadlines == DeadlineCount();
}

void Db::EndExpiryPass(int64_t now_ms) {
  // The next pass comes by then anyway: it keeps the average TTL current, and finds what a table that shrank has hidden from this one.
  constexpr int64_t kPassIntervalMaxMs = 10'000;
  ExpiryPass& pass = expiry_pass_;
  if (pass.met == 0 || !IsUnchangedSince(pass)) return;
  pass.complete = true;
  pass.earliest_ms = std::min(pass.earliest_ms, now_ms + kPassIntervalMaxMs);
  average_ttl_ms_ =
      pass.deadline_sum_ms / static_cast<double>(pass.met) - static_cast<double>(now_ms);
}

int64_t Db::NextExpiryMs() const {
  const std::optional<FieldExpiryIndex::Item> field = contents_.field_expiry.Next(std::nullopt);
  const int64_t of_fields_ms = field ? field->time_ms() : INT64_MAX;
  if (DeadlineCount() == 0) return of_fields_ms;
  if (!expiry_pass_.complete || !IsUnchangedSince(expiry_pass_)) return 0;
  return std::min(of_fields_ms, expiry_pass_.earliest_ms);
}

size_t Db::ExpireSome(size_t buckets, int64_t now_ms) {
  constexpr size_t kLinesAtOnce = 8;
  size_t deleted = 0, met = 0;
  double ttl_sum_ms = 0;  // deadlines may be near the end of int64
  bool went_round = false;
  while (buckets > 0 && DeadlineCount() > 0 && !went_round) {
    if (expire_walk_.AtStart()) {
      expiry_pass_ = {.changes = keyspace_->stats().changes, .deadlines = DeadlineCount()};
    }
    std::array<EntryRef, 7 * kLinesAtOnce> due;
    size_t due_count = 0;
    const size_t work = contents_.tables.VisitMarked(
        &expire_walk_, std::min(buckets, kLinesAtOnce),
        [&](Entry& entry, EntryTables::Position at) {
          if (keyspace_->Hides(entry.key())) return;
          ++met;
          if (entry.ExpiredAt(now_ms)) {
            due[due_count++] = EntryRef(&entry, at);
          } else {
            ttl_sum_ms += static_cast<double>(entry.deadline_ms()) - static_cast<double>(now_ms);
            expiry_pass_.earliest_ms = std::min(expiry_pass_.earliest_ms, entry.deadline_ms());
            expiry_pass_.deadline_sum_ms += static_cast<double>(entry.deadline_ms());
            ++expiry_pass_.met;
          }
        });
    const SlotId slot = due_count == 0 ? SlotId() : contents_.tables.SlotOf(*due[0]);
    for (size_t i = 0; i < due_count; ++i) DeleteExpired(due[i], Table::kKeepSize);
    contents_.tables.CompactSlot(slot, due_count / 8 + 1);
    deleted += due_count;
    buckets -= std::min(buckets, work);
    went_round = expire_walk_.AtStart();
  }
  if (met > deleted) {
    const double mean_ms = ttl_sum_ms / static_cast<double>(met - deleted);
    average_ttl_ms_ = average_ttl_ms_ == 0 ? mean_ms : average_ttl_ms_ * 0.98 + mean_ms * 0.02;
  }
  if (met > 0) {
    double& stale = keyspace_->stats().expired_stale_percent;
    stale = stale * 0.95 + 100.0 * static_cast<double>(deleted) / static_cast<double>(met) * 0.05;
  }
  if (went_round) EndExpiryPass(now_ms);
  return deleted;
}

EntryRef Db::FindTimed(const FieldExpiryIndex::Item& item) const {
  const Key key{.bytes = {}, .hash = item.key_hash(), .slot = item.slot()};
  const EntryTables::Found found =
      contents_.tables.FindByHash(key.slot, key.hash, [&](const Entry& entry) {
        const int64_t time_ms = FieldExpiryOf(entry);
        return time_ms != kNoDeadline && FieldExpiryIndex::Item(time_ms, key) == item;
      });
  return EntryRef(found.item, found.at);
}

void Db::CompactSome(size_t segments) { contents_.tables.CompactSome(segments); }

size_t Db::UsedBytesOf(const Entry& entry) const {
  const size_t table_share = Size() == 0 ? 0 : OverheadBytes() / Size();
  return entry.SizeBytes() + entry.OutsideBytes() + table_share;
}

size_t Db::PlainBytesOf(const Entry& entry) const {
  return UsedBytesOf(entry) - entry.SizeBytes() - entry.OutsideBytes() + entry.PlainBytes();
}

void Db::CheckInvariants() const {
  contents_.tables.CheckInvariants();
  contents_.pool.CheckInvariants();
  uint64_t entry_bytes = 0, outside_bytes = 0, outside_count = 0, deadlines = 0, timed = 0;
  CompressedSums compressed;
  SumsByType named_sums;
  const auto add = [&](const Entry& entry) {
    if (entry.IsCompressed()) compressed.Add(entry);
    entry_bytes += entry.SizeBytes();
    outside_bytes += entry.OutsideBytes();
    outside_count += entry.encoding() >= Encoding::kOutside ? 1 : 0;
    if (entry.type() == ValueType::kNamed) named_sums.Add(entry.object()->Sums());
    const int64_t field_expiry_ms = FieldExpiryOf(entry);
    if (field_expiry_ms == kNoDeadline) return;
    CHECK(contents_.field_expiry.Contains({field_expiry_ms, keyspace_->MakeKey(entry.key())}));
    ++timed;
  };
  ForEach([&](const Entry& entry) {
    add(entry);
    deadlines += entry.has_deadline() ? 1 : 0;
  });
  if (contents_.tables.slots() != nullptr) contents_.tables.slots()->ForEachDetached(add);
  CHECK(entry_bytes == contents_.pool.UsedBytes());
  CHECK(outside_bytes == contents_.outside_bytes);
  CHECK(outside_count == contents_.outside_count);
  CHECK(named_sums == contents_.named_sums);
  CHECK(compressed == contents_.compressed);
  CHECK(deadlines == DeadlineCount());
  CHECK(timed == TimedObjectCount());
  contents_.field_expiry.CheckInvariants();
}

}  // namespace norn
