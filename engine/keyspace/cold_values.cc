#include "engine/keyspace/cold_values.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/work.h"
#include "engine/keyspace/cold_size.h"
#include "engine/keyspace/entry_builder.h"
#include "engine/structs/timed_listpack.h"

namespace norn {
namespace {

constexpr Knob kColdBatchBytes("tier-batch-bytes", size_t{2} << 20);

}  // namespace

ColdStore::ColdStore(env::Env* env, uint64_t size_bytes, tier::TierFile::OnUnreadable on_unreadable,
                     const ColdCodec& codec, uint64_t hash_seed)
    : file_(env, size_bytes, std::move(on_unreadable)),
      codec_(codec),
      hash_seed_(hash_seed),
      value_bytes_max_(file_.page_bytes() / 2) {}

Movable ColdStore::SizesOf(const Entry& entry) const {
  if (entry.IsCold() || entry.encoding() == Encoding::kInt) return {};
  size_t stored_bytes = 0;
  size_t encoded_bytes = 0;
  if (entry.encoding() == Encoding::kObject) {
    const Object& object = *entry.object();
    if (object.FieldExpiryMs() != kNoDeadline) return {};
    if (entry.type() == ValueType::kNamed && !codec_.TagOf(*object.Sums().type)) return {};
    stored_bytes = object.UsedBytes();
    encoded_bytes = object.EncodedBytesMax() + ColdCodec::kFrameBytesMax;
  } else {
    const ValueView value = entry.value();
    const std::string_view bytes =
        value.encoding == Encoding::kOutside ? value.block()->view() : value.embedded;
    if (entry.type() == ValueType::kHash && TimedListpack::EarliestOf(bytes) != kNoDeadline)
      return {};
    stored_bytes = bytes.size();
    encoded_bytes = entry.IsCompressed() ? entry.StringLength() : bytes.size();
  }
  const size_t record_bytes = tier::RecordBytes(entry.key().size(), encoded_bytes);
  if (stored_bytes > value_bytes_max_ || record_bytes > file_.record_bytes_max()) return {};
  return {std::max({entry.OutsideBytes(), stored_bytes, size_t{1}}), record_bytes};
}

Movable ColdStore::MovableOutside(const Entry& entry) const {
  return entry.OutsideBytes() >= kMovableBytesMin ? SizesOf(entry) : Movable();
}

ObjectSums ColdStore::SumsOf(const Entry& cold) const {
  return {.type = &codec_.TypeOfTag(AddressOf(cold).tag()), .objects = 1};
}

void ColdStore::AppendRecord(const Entry& entry, std::string* records) const {
  const bool is_object = entry.encoding() == Encoding::kObject;
  StringScratch scratch;
  ByteBuffer payload;
  if (is_object) codec_.Encode(entry, payload);
  const std::string_view value = is_object          ? payload.view()
                                 : entry.IsString() ? entry.String(scratch)
                                                    : entry.packed();
  NoteWork(1 + (is_object ? entry.object()->FreeEffort() : value.size() / 100));
  CHECK(tier::RecordBytes(entry.key().size(), value.size()) <= SizesOf(entry).record_bytes);
  tier::AppendRecord(is_object ? tier::RecordForm::kPayload : tier::RecordForm::kBytes, entry.key(),
                     value, records);
}

DetachedValue ColdStore::Decode(const tier::Record& record, ValueType type) const {
  if (record.form == tier::RecordForm::kPayload) return codec_.Decode(record.value, hash_seed_);
  return DetachedValue::Packed(type, record.value);
}

DetachedValue ColdStore::ReadNow(const Entry& cold) {
  const tier::ColdAddress address = AddressOf(cold);
  DetachedValue value;
  file_.Read({&address, 1}, tier::Reading::kBlocks, [&](size_t, const tier::Record& record) {
    CHECK(record.key == cold.key());
    value = Decode(record, cold.type());
  });
  return value;
}

ColdValue ColdValue::Of(ColdStore& store, DbIndex db, const Entry& cold) {
  return {.ref = tier::ColdRef(store.file(), AddressOf(cold)),
          .deadline_ms = cold.deadline_ms(),
          .db = db,
          .access = cold.access(),
          .type = cold.type(),
          .modified = cold.value().modified};
}

void ColdValue::Visit(std::string_view key, const DetachedValue& value,
                      absl::FunctionRef<void(const Entry&)> visit) const {
  ValueView view = value.View();
  view.modified = modified;
  visit(*EntryBuilder::NewLoose(key, deadline_ms, access, view));
}

void ColdBatch::Add(DbIndex db, const Entry& cold) {
  values_.push_back(ColdValue::Of(*store_, db, cold));
  bytes_ += cold.ColdBytes();
  largest_bytes_ = std::max(largest_bytes_, cold.ColdBytes() + ReturnedBytesOf(cold));
}

void ColdBatch::TakeFrom(ColdBatch& other) {
  std::vector<ColdValue> values = std::exchange(other.values_, {});
  std::ranges::move(values, std::back_inserter(values_));
  bytes_ += std::exchange(other.bytes_, 0);
  largest_bytes_ = std::max(largest_bytes_, std::exchange(other.largest_bytes_, 0));
}

uint64_t ColdBatch::ReadingBytes() const { return tier::kReadBatchBytes + largest_bytes_; }

bool ColdBatch::IsFull() const { return bytes_ >= kColdBatchBytes.value(); }

void ColdBatch::ReadValues(tier::Reading reading, TakeValue take) {
  if (empty()) return;
  std::vector<ColdValue> values = std::exchange(values_, {});
  bytes_ = largest_bytes_ = 0;
  std::stable_sort(values.begin(), values.end(), [](const ColdValue& a, const ColdValue& b) {
    return a.ref.address().word() < b.ref.address().word();
  });
  std::vector<tier::ColdAddress> addresses;
  addresses.reserve(values.size());
  for (const ColdValue& value : values) addresses.push_back(value.ref.address());
  store_->file().Read(addresses, reading, [&](size_t index, const tier::Record& record) {
    take(values[index], record.key, store_->Decode(record, values[index].type));
  });
}

void ColdBatch::ReadEntries(tier::Reading reading,
                            absl::FunctionRef<void(DbIndex, const Entry&)> visit) {
  ReadValues(reading, [&](const ColdValue& cold, std::string_view key, const DetachedValue& value) {
    cold.Visit(key, value, [&](const Entry& entry) { visit(cold.db, entry); });
  });
}

void ValueVisitor::operator()(const Entry& entry) {
  if (!entry.IsCold()) return visit_(entry);
  batch_.Add(DbIndex{0}, entry);
  if (batch_.IsFull()) Finish();
}

void ValueVisitor::Finish() {
  batch_.ReadEntries(tier::Reading::kBlocks,
                     [this](DbIndex, const Entry& entry) { visit_(entry); });
}

}  // namespace norn
