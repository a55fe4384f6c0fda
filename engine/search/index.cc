#include "engine/search/index.h"

#include "engine/base/check.h"
#include "engine/base/hash.h"

namespace norn::search {
namespace {

constexpr size_t kTableEntryBytes = 40;
constexpr size_t kStepsPerField = 16;
constexpr size_t kDocsFreedAtOnce = 512;

// The same on all nodes, so that a key has one level in every graph.
uint64_t HashOfKey(std::string_view key) { return HashBytes(key, 0); }

}  // namespace

Index::Column::Column(const Field& field)
    : type(field.type),
      sorts_by_text(field.sortable && (type == FieldType::kTag || type == FieldType::kText)),
      numbers(type == FieldType::kGeo ? 2 : 1) {
  if (type == FieldType::kVector) vectors.emplace(field.vector);
}

void Index::Extend(const Definition& definition) {
  while (columns_.size() < definition.fields.size()) {
    columns_.push_back(std::make_unique<Column>(definition.fields[columns_.size()]));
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
  by_key_[HashOfKey(key) % kTables].emplace(docs_[doc].key, doc);
  key_bytes_ += kTableEntryBytes + key.size();
  return doc;
}

void Index::SetDeadline(Doc& doc, int64_t deadline_ms) {
  if (doc.deadline_ms != Document::kNeverExpires) --timed_;
  doc.deadline_ms = deadline_ms;
  if (doc.deadline_ms != Document::kNeverExpires) ++timed_;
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
  SetDeadline(docs_[doc], document.deadline_ms);
  docs_[doc].fingerprint = document.Fingerprint();
  for (size_t i = 0; i < document.fields.size(); ++i) {
    SetValues(*columns_[i], doc, document.fields[i], HashOfKey(key), pace);
  }
}

void Index::Erase(std::string_view key, Pace& pace) {
  const std::optional<DocId> doc = Find(key);
  if (!doc) return;
  for (const auto& column : columns_) SetValues(*column, *doc, {}, 0, pace);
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
  size_t bytes = sizeof(*this) + docs_.size() * sizeof(Doc) + key_bytes_ + VectorBytes();
  for (const auto& column : columns_) {
    bytes += sizeof(Column) + column->numbers.UsedBytes() + column->tags.UsedBytes() +
             column->sort_texts.size() * sizeof(std::string) + column->sort_text_bytes;
  }
  return bytes;
}

size_t Index::RecordCount() const {
  size_t count = 0;
  for (const auto& column : columns_) {
    count += column->numbers.size() + column->tags.ids().size() +
             (column->vectors ? column->vectors->size() : 0);
  }
  return count;
}

}  // namespace norn::search
