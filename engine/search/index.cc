#include "engine/search/index.h"

#include <algorithm>
#include <cmath>

#include "engine/base/check.h"
#include "engine/base/hash.h"
#include "engine/base/plant.h"
#include "engine/search/text/text_index.h"

namespace norn::search {
namespace {

constexpr size_t kTableEntryBytes = 40;
constexpr size_t kSlotEntryBytes = 16;
constexpr size_t kStepsPerField = 16;
constexpr size_t kDocsFreedAtOnce = 512;

uint64_t HashOfKey(std::string_view key) { return HashBytes(key, 0); }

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
  const auto& table = by_key_[HashOfKey(key) % kTables];
  const auto found = table.find(key);
  return found == table.end() ? std::nullopt : std::optional(found->second);
}

DocId Index::Allocate(std::string_view key) {
  if (free_.empty()) {
    CHECK(docs_.size() < UINT32_MAX);
    free_.push_back(doc_limit());
    docs_.emplace_back();
    used_.push_back(false);
  }
  const DocId doc = free_.back();
  free_.pop_back();
  used_[doc] = true;
  docs_[doc].key = key;
  docs_[doc].addition = additions_++;
  by_key_[HashOfKey(key) % kTables].emplace(docs_[doc].key, doc);
  CountInSlot(key, 1);
  key_bytes_ += kTableEntryBytes + key.size();
  return doc;
}

void Index::SetDeadline(Doc& doc, int64_t deadline_ms) {
  if (doc.deadline_ms != Document::kNeverExpires) --timed_;
  doc.deadline_ms = deadline_ms;
  if (doc.deadline_ms != Document::kNeverExpires) ++timed_;
}

void Index::SetScore(DocId doc, double score) {
  scores_.resize(docs_.size());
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

void Index::SetValues(Column& column, DocId doc, const FieldValues& values, uint64_t key_hash,
                      Pace& pace) {
  if (doc >= column.present.size()) column.present.resize(size_t{doc} + 1);
  column.present[doc] = values.present;
  column.numbers.Set(doc, values.numbers);
  column.tags.Set(doc, values.tags);
  if (column.vectors && values.present) column.vectors->Put(doc, values.bytes, key_hash, pace);
  if (column.vectors && !values.present) column.vectors->Erase(doc, pace);
  if (column.sorts_by_text) {
    if (doc >= column.sort_texts.size()) column.sort_texts.resize(size_t{doc} + 1);
    column.sort_text_bytes += values.bytes.size() - column.sort_texts[doc].size();
    std::string(values.bytes).swap(column.sort_texts[doc]);  // assigning would keep the capacity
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
  docs_[doc].fingerprint = document.Fingerprint();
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
  CountInSlot(key, -1);
  key_bytes_ -= kTableEntryBytes + key.size();
  by_key_[HashOfKey(key) % kTables].erase(key);
  SetDeadline(docs_[*doc], Document::kNeverExpires);
  std::string().swap(docs_[*doc].key);
  used_[*doc] = false;
  free_.push_back(*doc);
}

bool Index::FreeSome() {
  for (const auto& column : columns_) {
    if (column->vectors && !column->vectors->FreeSome()) return false;
  }
  if (text_ != nullptr && !text_->FreeSome()) return false;
  free_.clear();
  Pace pace;
  for (size_t i = 0; i < kDocsFreedAtOnce && !docs_.empty(); ++i) {
    for (const auto& column : columns_) SetValues(*column, doc_limit() - 1, {}, 0, pace);
    by_key_[HashOfKey(docs_.back().key) % kTables].erase(docs_.back().key);
    docs_.pop_back();
  }
  return docs_.empty();
}

size_t Index::VectorBytes() const {
  size_t bytes = 0;
  for (const auto& column : columns_) bytes += column->vectors ? column->vectors->UsedBytes() : 0;
  return bytes;
}

size_t Index::UsedBytes() const {
  size_t bytes = sizeof(*this) + DocBytes() + KeyBytes() + VectorBytes();
  if (text_ != nullptr) bytes += text_->UsedBytes();
  if (slots_ != nullptr) bytes += sizeof(SlotCounts) + slots_->documents.size() * kSlotEntryBytes;
  for (const auto& column : columns_) {
    bytes += sizeof(Column) + column->numbers.UsedBytes() + column->tags.UsedBytes() +
             column->sort_texts.size() * sizeof(std::string) + column->sort_text_bytes;
  }
  return bytes;
}

size_t Index::RecordCount() const {
  size_t count = text_ == nullptr ? 0 : text_->postings();
  for (const auto& column : columns_) {
    count += column->numbers.size() + column->tags.ids().size() +
             (column->vectors ? column->vectors->size() : 0);
  }
  return count;
}

}  // namespace norn::search
