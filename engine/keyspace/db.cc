#include "engine/keyspace/db.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/keyspace/deleted_string.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/value_views.h"
#include "engine/structs/prefetch.h"

namespace norn {
namespace {

// A packed value that shrinks goes back into its entry only when it is well below what made it leave.
constexpr size_t kReembedBytesMax = kEmbeddedBytesMax / 2;

// False for short plain values, whose writes then save the calls that would do nothing.
bool IsCountedApart(const Entry& entry) {
  return entry.encoding() >= Encoding::kOutside || entry.IsCompressed();
}

void ZeroFrom(std::span<char> bytes, size_t from) {
  if (bytes.size() > from) std::memset(bytes.data() + from, 0, bytes.size() - from);
}

}  // namespace

Db::Db(Keyspace& keyspace, DbIndex index)
    : keyspace_(&keyspace), index_(index), contents_(keyspace.hash_seed(), keyspace.slot_share()) {
  contents_.cold_store = keyspace.cold_store();
  AdoptGroups();
}

Db::~Db() = default;

// ---- lookup ----

// Reading a cold value back changes nothing that a caller can see.
EntryRef Db::FindAny(const Key& key) const { return const_cast<Db*>(this)->Use(Peek(key)); }

EntryRef Db::Peek(const Key& key) const {
  const EntryTables::Found found = contents_.tables.Find(key);
  return EntryRef(found.item, found.at);
}

void Db::PrefetchErase(const Key& key) const {
  const EntryRef found = Peek(key);
  if (!found) return;
  if (found->encoding() == Encoding::kOutside) Prefetch(found->value().block());
  if (found->encoding() == Encoding::kObject) Prefetch(found->object());
  keyspace_->PrefetchObservers();
  contents_.pool.PrefetchFree(found.entry_, found->SizeBytes());
  Prefetch(&contents_.outside_bytes);
  Prefetch(&contents_.cold_store);
}

EntryRef Db::FindByHash(SlotId slot, uint64_t hash) const {
  const EntryTables::Found found =
      contents_.tables.FindByHash(slot, hash, [](const Entry&) { return true; });
  return EntryRef(found.item, found.at);
}

EntryRef Db::Lookup(const Key& key, const Moment& moment) {
  const EntryRef ref = Peek(key);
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

EntryRef Db::Find(const Key& key, const Moment& moment) { return Use(FindKey(key, moment)); }

EntryRef Db::FindForWrite(const Key& key, const Moment& moment) {
  return Use(FindKeyForWrite(key, moment));
}

EntryRef Db::FindKey(const Key& key, const Moment& moment) {
  const EntryRef ref = Lookup(key, moment);
  KeyspaceStats& stats = keyspace_->stats();
  if (contents_.groups != nullptr && moment.count) [[unlikely]]
    ++(CountersOf(key).*(ref ? &GroupCounters::hits : &GroupCounters::misses));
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

EntryRef Db::FindKeyForWrite(const Key& key, const Moment& moment) {
  const EntryRef ref = Lookup(key, moment);
  if (ref && moment.touch) Touch(ref.entry_, moment.now_ms);
  return ref;
}

// ---- life ----

void Db::TellReads(std::string_view key, const Entry* before) {
  OpenReads& reads = keyspace_->open_reads();
  if (__builtin_expect(reads.empty(), 1)) return;
  // To a read, the saved mark means that the value only becomes cold (V1 of engine/tier/rules.md).
  if (before != nullptr) EntryBuilder::ClearSaved(const_cast<Entry*>(before));
  reads.BeforeWrite(index_, keyspace_->MakeKey(key), before);
}

void Db::BeforeWrite(const Entry& entry, EntryTables::Position at) {
  TellReads(entry.key(), &entry);
  contents_.tables.BeforeWrite(entry, at);
  EntryBuilder::ClearSaved(const_cast<Entry*>(&entry));
}

void Db::BeforeObjectWrite(EntryRef found) {
  BeforeWrite(*found, found.at_);
  HeldValues& held = keyspace_->held();
  if (__builtin_expect(!held.empty(), 0)) held.Finish(*found);
}

std::shared_ptr<HeldValue> Db::HoldBeforeWrite(const Key& key) {
  if (!keyspace_->MayHoldValues()) return nullptr;
  const EntryRef found = Peek(key);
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
  contents_.FreeEntry(entry);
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
  if (contents_.groups != nullptr) ++CountersOf(key).evicted_keys;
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
  if (contents_.groups != nullptr) [[unlikely]]
    contents_.groups->ReplaceEntry(*old, *entry);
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
    if (contents_.groups != nullptr) [[unlikely]]
      contents_.groups->AddEntry(*entry, key);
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

// ---- strings ----

void Db::SetString(const Key& key, std::string_view value, const SetStringOptions& options,
                   const Moment& moment) {
  SetString(key, FindKeyForWrite(key, moment), value, options, moment);
}

void Db::SetString(const Key& key, EntryRef found, std::string_view value,
                   const SetStringOptions& options, const Moment& moment) {
  NoteChange(key);
  int64_t deadline_ms = options.deadline_ms;
  if (options.keep_deadline) deadline_ms = found ? found->deadline_ms() : kNoDeadline;
  const uint32_t access = found ? 0 : InitialAccess(moment.now_ms, keyspace_->access_policy());
  if (const std::optional<int64_t> integer = CanonicalInteger(value))
    return Store(key, found, IntegerView(*integer), deadline_ms, access);
  if (value.size() >= keyspace_->compression().bytes_min &&
      StoreCompressed(key, found, value, deadline_ms, access, keyspace_->compression())) {
    return;
  }
  if (value.size() <= kEmbeddedBytesMax) {
    Store(key, found, EmbeddedView(value), deadline_ms, access);
  } else if (!found || !OverwriteBlock(found, value, deadline_ms)) {
    Store(key, found, BlockView(StringBlock::New(value)), deadline_ms, access);
  }
}

void Db::SetBlock(const Key& key, EntryRef found, StringBlock* block,
                  const SetStringOptions& options, const Moment& moment) {
  CHECK(block->size_bytes > kEmbeddedBytesMax);
  NoteChange(key);
  int64_t deadline_ms = options.deadline_ms;
  if (options.keep_deadline) deadline_ms = found ? found->deadline_ms() : kNoDeadline;
  const uint32_t access = found ? 0 : InitialAccess(moment.now_ms, keyspace_->access_policy());
  StoreOrCompress(key, found, BlockView(block), deadline_ms, access);
}

// A string that was changed in place is likely to be changed again.
void Db::StoreOrCompress(const Key& key, EntryRef found, const ValueView& value,
                         int64_t deadline_ms, uint32_t access) {
  const compression::CompressionPolicy& policy = keyspace_->compression();
  if (policy.on() && value.type == ValueType::kString && value.encoding != Encoding::kInt &&
      !value.modified && !value.compressed) {
    const std::string_view text =
        value.encoding == Encoding::kOutside ? value.block()->view() : value.embedded;
    if (text.size() >= policy.bytes_min &&
        StoreCompressed(key, found, text, deadline_ms, access, policy))
      return EntryBuilder::FreeOutside(value);
  }
  Store(key, found, value, deadline_ms, access);
}

bool Db::StoreCompressed(const Key& key, EntryRef found, std::string_view value,
                         int64_t deadline_ms, uint32_t access,
                         const compression::CompressionPolicy& policy) {
  const std::string_view bytes =
      policy.compressor->Compress(value, CompressedBytesMax(value.size()), policy);
  if (bytes.empty()) return false;
  Store(key, found, CompressedView(bytes), deadline_ms, access);
  return true;
}

void Db::CompressAgain(const Key& key) {
  const EntryRef found = Peek(key);
  if (!found || !found->IsString() || found->IsCompressed() || found->IsCold() ||
      found->StringLength() <= kEmbeddedBytesMax)
    return;
  StoreCompressed(key, found, found->value().block()->view(), found->deadline_ms(), 0,
                  keyspace_->compression().ForShortage());
}

EntryRef Db::Expand(const Key& key, EntryRef found) {
  CHECK(found->IsCompressed());
  StringScratch scratch;
  ValueView plain = EmbeddedOrNewBlock(found->String(scratch));
  plain.modified = true;
  Store(key, found, plain, found->deadline_ms(), 0);
  return Peek(key);
}

// A long string over one in a block of the very size that it would get anyway: no allocation.
bool Db::OverwriteBlock(EntryRef found, std::string_view value, int64_t deadline_ms) {
  Entry* entry = found.entry_;
  if (!entry->IsString() || entry->IsCompressed() || entry->encoding() != Encoding::kOutside)
    return false;
  if (entry->has_deadline() != (deadline_ms != kNoDeadline)) return false;
  StringBlock* block = entry->value().block();
  if (AllocationBytes(sizeof(StringBlock) + value.size()) != block->UsedBytes()) return false;
  BeforeWrite(*found, found.at_);  // first: a snapshot may borrow the block
  if (block->IsLent() && !NORN_PLANTED("lent-value")) return false;
  std::memmove(block->bytes(), value.data(), value.size());
  if (contents_.cold_store != nullptr) contents_.RemoveColdOrMovable(*entry);
  block->size_bytes = value.size();
  if (contents_.cold_store != nullptr) contents_.AddColdOrMovable(*entry);
  EntryBuilder::Overwrite(entry, BlockView(block));
  if (entry->has_deadline()) EntryBuilder::OverwriteDeadline(entry, deadline_ms);
  return true;
}

void Db::SetInteger(const Key& key, EntryRef found, int64_t value) {
  CHECK(found->IsString());
  NoteChange(key);
  Store(key, found, IntegerView(value), found->deadline_ms(), 0);
}

std::span<char> Db::ResizeString(const Key& key, EntryRef found, size_t size_bytes,
                                 const Moment& moment) {
  NoteChange(key);
  has_expanded_ = found && found->IsCompressed();
  if (!found) {
    const uint32_t access = InitialAccess(moment.now_ms, keyspace_->access_policy());
    Store(key, {}, EmbeddedView(""), kNoDeadline, access);
    found = Peek(key);
  } else if (has_expanded_) {
    found = Expand(key, found);
  }
  CHECK(found->IsString());
  BeforeWrite(*found, found.at_);
  if (found->encoding() == Encoding::kOutside) return ResizeBlock(found, size_bytes);
  return ResizeEmbedded(found, size_bytes);
}

std::span<char> Db::ResizeBlock(EntryRef found, size_t size_bytes) {
  Entry* entry = found.entry_;
  contents_.RemoveOutside(*entry);
  StringBlock* block = entry->value().block();
  const size_t old_bytes = block->size_bytes;
  block = StringBlock::Resize(block, size_bytes);
  EntryBuilder::SetWord(entry, reinterpret_cast<uint64_t>(block));
  EntryBuilder::SetModified(entry);
  contents_.AddOutside(*entry);
  const std::span<char> bytes(block->bytes(), size_bytes);
  ZeroFrom(bytes, old_bytes);
  return bytes;
}

// From an embedded string or an integer to an embedded string or a block.
std::span<char> Db::ResizeEmbedded(EntryRef found, size_t size_bytes) {
  Entry* entry = found.entry_;
  StringScratch scratch;
  const std::string_view old = entry->String(scratch);
  const size_t kept_bytes = std::min(old.size(), size_bytes);
  if (size_bytes > kEmbeddedBytesMax) {
    StringBlock* block = StringBlock::NewZeroed(size_bytes);
    std::memcpy(block->bytes(), old.data(), kept_bytes);
    entry = Rebuild(found, BlockView(block), entry->deadline_ms());
    EntryBuilder::SetModified(entry);
    contents_.AddOutside(*entry);
    return {block->bytes(), size_bytes};
  }
  char resized[kEmbeddedBytesMax];
  std::memcpy(resized, old.data(), kept_bytes);
  ZeroFrom({resized, size_bytes}, kept_bytes);
  ValueView view = EmbeddedView({resized, size_bytes});
  view.modified = true;
  if (!EntryBuilder::Overwrite(entry, view)) {
    entry = Rebuild(found, view, entry->deadline_ms());
  }
  return EntryBuilder::EmbeddedBytes(entry);
}

// ---- packed values: a hash of five short fields costs one allocation, as a string does ----

EntryRef Db::SetPacked(const Key& key, EntryRef found, ValueType type, std::string_view bytes,
                       const Moment& moment) {
  CHECK(type != ValueType::kString);
  Store(key, found, EmbeddedOrNewBlock(bytes, type), kNoDeadline,
        found ? 0 : InitialAccess(moment.now_ms, keyspace_->access_policy()));
  return Peek(key);
}

EntryRef Db::Pack(const Key& key, EntryRef found, std::string_view bytes) {
  CHECK(!found->IsString());
  Store(key, found, EmbeddedOrNewBlock(bytes, found->type()), found->deadline_ms(), 0);
  return Peek(key);
}

std::span<char> Db::SplicePacked(EntryRef* found, size_t at, size_t removed, size_t inserted) {
  Entry* entry = found->entry_;
  const std::string_view before = entry->packed();
  CHECK(at + removed <= before.size());
  const size_t size_bytes = before.size() - removed + inserted;
  BeforeWrite(*entry, found->at_);
  if (entry->encoding() == Encoding::kOutside && size_bytes > kReembedBytesMax) {
    contents_.RemoveOutside(*entry);
    StringBlock* const block = StringBlock::Splice(entry->value().block(), at, removed, inserted);
    EntryBuilder::SetWord(entry, reinterpret_cast<uint64_t>(block));
    contents_.AddOutside(*entry);
    return {block->bytes(), size_bytes};
  }
  if (size_bytes > kEmbeddedBytesMax) {
    StringBlock* block = StringBlock::New(size_bytes);
    CopyAround(before, at, removed, inserted, block->bytes());
    found->entry_ = Rebuild(*found, BlockView(block, entry->type()), entry->deadline_ms());
    contents_.AddOutside(*found->entry_);
    return {block->bytes(), size_bytes};
  }
  char spliced[kEmbeddedBytesMax] = {};
  CopyAround(before, at, removed, inserted, spliced);
  DropOutside(entry);
  const ValueView view = EmbeddedView({spliced, size_bytes}, entry->type());
  if (!EntryBuilder::Overwrite(entry, view)) {
    found->entry_ = Rebuild(*found, view, entry->deadline_ms());
  }
  return EntryBuilder::EmbeddedBytes(found->entry_);
}

// ---- objects ----

EntryRef Db::SetObject(const Key& key, EntryRef found, ValueType type,
                       std::unique_ptr<Object> object, const Moment& moment) {
  const ValueView value = ObjectView(std::move(object), type);
  Store(key, found, value, kNoDeadline, InitialAccess(moment.now_ms, keyspace_->access_policy()));
  return Peek(key);
}

void Db::ChangeObject(EntryRef found, absl::FunctionRef<void(Object&)> change) {
  BeforeObjectWrite(found);
  Object& object = *found->object();
  const int64_t field_expiry_ms = FieldExpiryOf(*found);
  const bool is_named = found->type() == ValueType::kNamed;
  if (is_named) contents_.named_sums.Remove(object.Sums());
  const size_t bytes_before = object.UsedBytes();
  if (contents_.cold_store != nullptr) contents_.RemoveColdOrMovable(*found);
  change(object);
  if (contents_.cold_store != nullptr) contents_.AddColdOrMovable(*found);
  contents_.NoteResized(*found, bytes_before);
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
  const ValueView value = ObjectView(std::move(object), entry->type());
  BeforeWrite(*entry, found.at_);
  const int64_t field_expiry_ms = FieldExpiryOf(*entry);
  DropOutside(entry);
  if (!EntryBuilder::Overwrite(entry, value)) entry = Rebuild(found, value, entry->deadline_ms());
  contents_.AddOutside(*entry);
  Reindex(entry->key(), field_expiry_ms, FieldExpiryOf(*entry));
  return EntryRef(entry, found.at_);
}

// ---- values between keys ----

DetachedValue Db::Take(const Key& key, EntryRef found) {
  CHECK(!found->IsCold());
  BeforeObjectWrite(found);
  DetachedValue value = DetachedValue::TakeFrom(*found);
  keyspace_->NoteKeyChange(index_, key.bytes);
  Reindex(key.bytes, FieldExpiryOf(*found), kNoDeadline);
  contents_.RemoveOutside(*found);
  keyspace_->BeforeKeyCountChange();
  contents_.tables.Erase(*found, found.at_);
  contents_.FreeEntry(found.entry_);
  return value;
}

void Db::Put(const Key& key, DetachedValue value, int64_t deadline_ms, const Moment& moment) {
  const EntryRef found = Lookup(key, moment);
  NoteChange(key);
  if (found) found.entry_->set_access(value.access());
  StoreOrCompress(key, found, value.View(), deadline_ms, value.access());
  value.Release();
}

bool Db::Load(const Key& key, DetachedValue value, int64_t deadline_ms, OnDuplicate on_duplicate) {
  if (!Load(key, value.View(), value.access(), deadline_ms, on_duplicate)) return false;
  value.Release();
  return true;
}

bool Db::Load(const Key& key, const ValueView& value, uint32_t access, int64_t deadline_ms,
              OnDuplicate on_duplicate) {
  const EntryRef found = Peek(key);
  if (found && on_duplicate == OnDuplicate::kRefuse) return false;
  if (found) found.entry_->set_access(access);
  StoreOrCompress(key, found, value, deadline_ms, access);
  return true;
}

// ---- WATCH ----

// A replica or a pause keeps a key that has expired. The lowest bit of the version notes that, since the later deletion of such a key is
// no change.
uint64_t Db::Watch(const Key& key, const Moment& moment) {
  const bool expired = !Lookup(key, moment) && Peek(key);
  return keyspace_->watch().Watch(index_, key.bytes) << 1 | (expired ? 1 : 0);
}

bool Db::ChangedSince(const Key& key, uint64_t version, const Moment& moment) const {
  const uint64_t changes = keyspace_->watch().Version(index_, key.bytes) - (version >> 1);
  const EntryRef ref = Peek(key);
  const bool had_expired = (version & 1) != 0;
  if (had_expired) return changes != (ref ? 0 : 1);
  return changes != 0 || (ref && ref->ExpiredAt(moment.expired_up_to_ms()));
}

void Db::Unwatch(const Key& key) { keyspace_->watch().Unwatch(index_, key.bytes); }

// ---- the whole ----

bool Db::IsBlank() const {
  return Size() == 0 && contents_.UsedBytes() == 0 && !contents_.tables.snapshot_running();
}

void Db::Clear(Free when) {
  keyspace_->tracking().ChangedAll();
  keyspace_->NoteDbChange(index_);
  if (IsBlank()) return;
  keyspace_->watch().BumpIf(index_, [this](std::string_view key) {
    return static_cast<bool>(Peek(keyspace_->MakeKey(key)));
  });
  keyspace_->waits().TouchAll(index_);
  if (!NORN_PLANTED("flush-unheard")) keyspace_->open_reads().BeforeAll();
  keyspace_->stats().changes += Size();
  keyspace_->BeforeKeyCountChange();
  DbContents old(std::move(contents_));
  if (contents_.groups != nullptr) contents_.groups->Restart();
  old.held = &keyspace_->held();
  expire_walk_ = {};
  expiry_ = {};
  const bool snapshot_needs_it = old.tables.snapshot_running();
  if (when == Free::kLater || snapshot_needs_it) {
    keyspace_->reclaimer().Discard(std::move(old));
  } else {
    contents_.pool.ReuseSlabOf(old.pool);
  }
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
    return key.slot == slot && Peek(key);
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
  if (contents_.groups != nullptr) contents_.groups->OnSlotCleared();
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
    contents_.FreeEntry(&entry);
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

ExpiryForecast::Version Db::ExpiryVersion() const {
  return {.changes = keyspace_->stats().changes, .deadlines = DeadlineCount()};
}

int64_t Db::NextExpiryMs() const {
  const std::optional<FieldExpiryIndex::Item> field = contents_.field_expiry.Next(std::nullopt);
  const int64_t of_fields_ms = field ? field->time_ms() : INT64_MAX;
  if (DeadlineCount() == 0) return of_fields_ms;
  return std::min(of_fields_ms, expiry_.NextPassMs(ExpiryVersion()));
}

size_t Db::ExpireSome(size_t buckets, int64_t now_ms) {
  constexpr size_t kLinesAtOnce = 8;
  size_t deleted = 0, met = 0;
  double ttl_sum_ms = 0;  // deadlines may be near the end of int64
  bool went_round = false;
  while (buckets > 0 && DeadlineCount() > 0 && !went_round) {
    if (expire_walk_.AtStart()) expiry_.BeginPass(ExpiryVersion());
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
            expiry_.Add(entry.deadline_ms());
          }
        });
    const SlotId slot = due_count == 0 ? SlotId() : contents_.tables.SlotOf(*due[0]);
    for (size_t i = 0; i < due_count; ++i) DeleteExpired(due[i], Table::kKeepSize);
    contents_.tables.CompactSlot(slot, due_count / 8 + 1);
    deleted += due_count;
    buckets -= std::min(buckets, work);
    went_round = expire_walk_.AtStart();
  }
  if (met > deleted) expiry_.EndStep(ttl_sum_ms / static_cast<double>(met - deleted));
  if (met > 0) {
    double& stale = keyspace_->stats().expired_stale_percent;
    stale = stale * 0.95 + 100.0 * static_cast<double>(deleted) / static_cast<double>(met) * 0.05;
  }
  if (went_round) expiry_.EndPass(ExpiryVersion(), now_ms);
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
  contents_.CheckInvariants([this](std::string_view key) { return keyspace_->MakeKey(key); });
}

}  // namespace norn
