#include "engine/search/index.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/hash.h"
#include "engine/base/plant.h"
#include "engine/search/text/text_index.h"

namespace norn::search {
namespace {

constexpr size_t kTableEntryBytes = 16;
constexpr size_t kSlotEntryBytes = 16;
constexpr size_t kReviewEntryBytes = 96;
constexpr size_t kStepsPerField = 16;

// Its low bits choose the table, which gets the high ones.
uint64_t HashOfKey(std::string_view key) { return HashBytes(key, 0); }
uint32_t HighHalf(uint64_t hash) { return static_cast<uint32_t>(hash >> 32); }

text::FieldOptions TextOptionsOf(const Field& field) {
  return {.weight = static_cast<text::Frequency>(std::lround(field.weight * text::kOneOccurrence)),
          .stemmed = !field.no_stem,
          .by_suffix = field.suffix_trie,
          .index_empty = field.index_empty};
}

}  // namespace

Index::Column::Column(const Field& field, bool full_vectors)
    : type(field.type),
      sorts_by_text(field.sortable && (type == FieldType::kTag || type == FieldType::kText)),
      numbers(type == FieldType::kGeo ? 2 : 1) {
  if (type != FieldType::kVector) return;
  VectorOptions options = field.vector;
  options.compact &= !full_vectors;
  vectors.emplace(options);
}

Index::Index(const Definition& definition)
    : Index(definition, {.by_slot = false, .level_seed = 0, .full_vectors = false}) {}

Index::Index(const Definition& definition, const Settings& settings)
    : settings_(settings),
      default_language_(definition.text.language),
      default_score_(definition.score),
      has_score_field_(!definition.score_field.empty()),
      slots_(settings.by_slot ? std::make_unique<SlotCounts>() : nullptr),
      score_max_(definition.score) {
  Extend(definition);
}

Index::~Index() = default;

void Index::CountInSlot(std::string_view key, int change) {
  if (slots_ == nullptr) return;
  const uint16_t slot = KeySlot(key).value;
  uint32_t& count = slots_->documents[slot];
  count += static_cast<uint32_t>(change);
  if (count > 0) {
    slots_->occupied.Set(SlotId{slot});
  } else {
    slots_->occupied.Clear(SlotId{slot});
    slots_->documents.erase(slot);
  }
}

bool Index::Exceeds(const Scope& scope) const {
  return slots_ == nullptr || !scope.excluded.empty() || !slots_->occupied.IsSubsetOf(scope.slots);
}

void Index::Extend(const Definition& definition) {
  for (size_t at = columns_.size(); at < definition.fields.size(); ++at) {
    const Field& field = definition.fields[at];
    columns_.push_back(std::make_unique<Column>(field, settings_.full_vectors));
    if (!field.has_words()) continue;
    if (text_ == nullptr) text_ = std::make_unique<text::TextIndex>(definition.text);
    text_->AddField(at, TextOptionsOf(field));
  }
}

std::optional<DocId> Index::Find(std::string_view key) const {
  const uint64_t hash = HashOfKey(key);
  const KeyTable& table = by_key_[hash % kTables];
  const auto found = table.find(Sought{*this, key, HighHalf(hash)});
  return found == table.end() ? std::nullopt : std::optional(found->doc);
}

DocId Index::Allocate(std::string_view key) {
  const DocId doc = docs_.LowestFree();
  docs_.Add(doc) = {.key = std::string(key), .addition = additions_++};
  const uint64_t hash = HashOfKey(key);
  by_key_[hash % kTables].insert(Listed{doc, HighHalf(hash)});
  CountInSlot(key, 1);
  key_bytes_ += kTableEntryBytes + StringHeapBytes(key.size());
  return doc;
}

// Requires that the document has no values any more.
void Index::Release(DocId doc) {
  const std::string& key = docs_[doc].key;
  CountInSlot(key, -1);
  key_bytes_ -= kTableEntryBytes + StringHeapBytes(key.size());
  const uint64_t hash = HashOfKey(key);
  KeyTable& table = by_key_[hash % kTables];
  table.erase(Listed{doc, HighHalf(hash)});
  if (table.size() * 4 < table.capacity()) table.rehash(0);
  SetDeadline(docs_[doc], Document::kNeverExpires);
  SetReview(doc, Document::kNeverExpires);
  docs_.Erase(doc);
  TrimTo(scores_, doc_limit());
  for (const auto& column : columns_) TrimTo(column->present, doc_limit());
}

void Index::SetDeadline(Doc& doc, int64_t deadline_ms) {
  if (doc.deadline_ms != Document::kNeverExpires) --timed_;
  doc.deadline_ms = deadline_ms;
  if (doc.deadline_ms != Document::kNeverExpires) ++timed_;
}

void Index::SetReview(DocId doc, int64_t review_ms) {
  if (const auto old = review_times_.extract(doc)) reviews_.erase({old.mapped(), doc});
  if (review_ms == Document::kNeverExpires) return;
  review_times_[doc] = review_ms;
  reviews_.emplace(review_ms, doc);
}

std::vector<std::string> Index::KeysToReview(int64_t now_ms, size_t count_max) const {
  std::vector<std::string> keys;
  for (const auto& [review_ms, doc] : reviews_) {
    if (review_ms > now_ms || keys.size() == count_max) break;
    keys.push_back(docs_[doc].key);
  }
  return keys;
}

void Index::SetScore(DocId doc, double score) {
  scores_.resize(doc_limit());
  scores_[doc] = score;
  score_max_ = std::max(score_max_, score);
}

void Index::SetText(DocId doc, const Document& document, Pace& pace) {
  if (text_ == nullptr) return;
  absl::InlinedVector<text::TextIndex::FieldText, 4> values;
  for (size_t field = 0; field < document.fields.size(); ++field) {
    for (const std::string& text : document.fields[field].texts) values.push_back({field, text});
  }
  text_->Set(doc, {values.data(), values.size()}, document.language.value_or(default_language_),
             pace);
}

void Index::SetVectors(Column& column, DocId doc, std::string_view stored, uint64_t key_hash,
                       Pace& pace) {
  VectorIndex& first = *column.vectors;
  const size_t first_bytes = std::min(first.full_space().stored_bytes(), stored.size());
  stored.empty() ? first.Erase(doc, pace)
                 : first.Put(doc, stored.substr(0, first_bytes), key_hash, pace);
  if (column.further == nullptr && stored.size() == first_bytes) return;
  if (column.further == nullptr) column.further = std::make_unique<FurtherVectors>(first.options());
  column.further->Set(doc, stored.substr(first_bytes), key_hash, pace);
  if (column.further->size() == 0) column.further = nullptr;
}

void Index::SetValues(Column& column, DocId doc, const FieldValues& values, uint64_t key_hash,
                      Pace& pace) {
  if (doc >= column.present.size()) column.present.resize(size_t{doc} + 1);
  column.present[doc] = values.present;
  column.numbers.Set(doc, values.numbers);
  column.tags.Set(doc, values.tags);
  if (column.vectors) SetVectors(column, doc, values.bytes, key_hash, pace);
  if (column.sorts_by_text) {
    std::string& text = column.sort_texts.Add(doc);
    column.sort_text_bytes += StringHeapBytes(values.bytes.size()) - StringHeapBytes(text.size());
    std::string(values.bytes).swap(text);  // assigning would keep the capacity
    if (!values.present) column.sort_texts.Erase(doc);
  }
  pace.Step(kStepsPerField * (1 + values.numbers.size() + values.tags.size()));
}

void Index::Put(std::string_view key, const Document& document, Pace& pace) {
  CHECK(document.fields.size() <= columns_.size());
  const std::optional<DocId> found = Find(key);
  const DocId doc = found ? *found : Allocate(key);
  const bool persists = found && document.deadline_ms == Document::kNeverExpires;
  int64_t deadline_ms = document.deadline_ms;
  if (NORN_PLANTED("search-persist")) deadline_ms = persists ? docs_[doc].deadline_ms : deadline_ms;
  SetDeadline(docs_[doc], deadline_ms);
  SetReview(doc, document.review_ms);
  const uint64_t fingerprint = document.Fingerprint();
  pace.Step(kStepsPerField + document.Bytes() / 256);
  // A deadline or a field outside the index has changed.
  if (std::exchange(docs_[doc].fingerprint, fingerprint) == fingerprint && found) return;
  for (size_t i = 0; i < document.fields.size(); ++i) {
    SetValues(*columns_[i], doc, document.fields[i], HashBytes(key, settings_.level_seed), pace);
  }
  SetText(doc, document, pace);
  if (has_score_field_) SetScore(doc, document.score.value_or(default_score_));
}

void Index::Erase(std::string_view key, Pace& pace) {
  const std::optional<DocId> doc = Find(key);
  if (!doc) return;
  for (const auto& column : columns_) SetValues(*column, *doc, {}, 0, pace);
  SetText(*doc, {}, pace);
  Release(*doc);
  pace.Step(kStepsPerField);
}

bool Index::FreeSome() {
  for (const auto& column : columns_) {
    if (column->vectors && !column->vectors->FreeSome()) return false;
    if (column->further != nullptr && !column->further->FreeSome()) return false;
    column->further = nullptr;
  }
  if (text_ != nullptr && !text_->FreeSome()) return false;
  for (Pace pace; pace.steps() < Pace::kStepsPerPause && size() > 0; pace.Step(kStepsPerField)) {
    for (const auto& column : columns_) SetValues(*column, doc_limit() - 1, {}, 0, pace);
    Release(doc_limit() - 1);
  }
  return size() == 0;
}

bool Index::Move(uint32_t number, Mover& mover) {
  if (Doc* const doc = docs_.Move(number, mover)) mover.Move(doc->key);
  if (number < kTables) mover.MoveTable(by_key_[number]);
  bool more = number < kTables || number < doc_limit();
  for (const auto& column : columns_) {
    more |= column->numbers.Move(number, mover);
    more |= column->tags.Move(number, mover);
    if (column->vectors) column->vectors->Move(number, mover);
    if (column->further != nullptr) more |= column->further->Move(number, mover);
    if (std::string* const text = column->sort_texts.Move(number, mover)) mover.Move(*text);
  }
  if (text_ != nullptr) more |= text_->Move(number, mover);
  return more;
}

size_t Index::DocBytes() const {
  return docs_.UsedBytes() + scores_.size() * sizeof(double) + reviews_.size() * kReviewEntryBytes;
}

size_t Index::ValueBytes() const {
  size_t bytes = 0;
  for (const auto& column : columns_) {
    bytes += column->numbers.UsedBytes() + column->tags.UsedBytes() +
             column->sort_texts.UsedBytes() + column->sort_text_bytes + column->present.size() / 8;
  }
  return bytes;
}

size_t Index::VectorBytes() const {
  size_t bytes = 0;
  for (const auto& column : columns_) {
    if (column->vectors) bytes += column->vectors->UsedBytes();
    if (column->further != nullptr) bytes += sizeof(FurtherVectors) + column->further->UsedBytes();
  }
  return bytes;
}

size_t Index::UsedBytes() const {
  size_t bytes = sizeof(*this) + DocBytes() + KeyBytes() + ValueBytes() + VectorBytes();
  if (text_ != nullptr) bytes += text_->UsedBytes();
  if (slots_ != nullptr) bytes += sizeof(SlotCounts) + slots_->documents.size() * kSlotEntryBytes;
  return bytes + columns_.size() * sizeof(Column);
}

size_t Index::RecordCount() const {
  size_t count = text_ == nullptr ? 0 : text_->postings();
  for (const auto& column : columns_) {
    count += column->numbers.size() + column->tags.ids().size() +
             (column->vectors ? column->vectors->size() : 0) +
             (column->further != nullptr ? column->further->size() : 0);
  }
  return count;
}

}  // namespace norn::search
