#pragma once
// Index: the documents of one definition, with a structure for each field. It knows no keyspace and no lock: any number of searches
// may run at once, but none beside a change.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "engine/search/definition.h"
#include "engine/search/document.h"
#include "engine/search/tag_index.h"

namespace norn::search {

class Index {
 public:
  struct Doc {
    std::string key;
    int64_t deadline_ms = Document::kNeverExpires;
    uint64_t fingerprint = 0;
  };

  // Uses the members that the field's type needs.
  struct Column {
    explicit Column(const Field& field);
    bool Has(DocId doc) const { return doc < present.size() && present[doc]; }

    const FieldType type;
    const bool sorts_by_text;
    std::vector<bool> present;
    NumberIndex numbers;
    TagIndex tags;
    std::optional<VectorIndex> vectors;
    std::deque<std::string> sort_texts;
    size_t sort_text_bytes = 0;
  };

  explicit Index(const Definition& definition) { Extend(definition); }

  // Adds the fields that the definition has gained. Documents lack them until they are put again.
  void Extend(const Definition& definition);
  // Adds or replaces. Requires that the document has no more fields than the index.
  void Put(std::string_view key, const Document& document, Pace& pace);
  void Erase(std::string_view key, Pace& pace);
  // Frees a part of an index that is no longer used. Returns true when the rest is quick to destroy.
  bool FreeSome();

  size_t size() const { return docs_.size() - free_.size(); }
  size_t UsedBytes() const;
  size_t VectorBytes() const;
  // The values of all documents in all fields.
  size_t RecordCount() const;

  // One above the highest document.
  DocId doc_limit() const { return static_cast<DocId>(docs_.size()); }
  bool has_deadlines() const { return timed_ > 0; }
  // Requires doc < doc_limit().
  bool IsLive(DocId doc, int64_t now_ms) const {
    return used_[doc] && (timed_ == 0 || docs_[doc].deadline_ms > now_ms);
  }
  const Doc& doc(DocId doc) const { return docs_[doc]; }
  std::optional<DocId> Find(std::string_view key) const;
  const Column& column(size_t field) const { return *columns_[field]; }

 private:
  // Many tables, so that growing one is a short pause.
  static constexpr size_t kTables = 64;

  DocId Allocate(std::string_view key);
  void SetDeadline(Doc& doc, int64_t deadline_ms);
  static void SetValues(Column& column, DocId doc, const FieldValues& values, uint64_t key_hash,
                        Pace& pace);

  std::deque<Doc> docs_;
  std::vector<bool> used_;
  std::vector<DocId> free_;
  std::array<absl::flat_hash_map<std::string_view, DocId>, kTables> by_key_;  // keys lie in docs_
  std::vector<std::unique_ptr<Column>> columns_;
  size_t key_bytes_ = 0;
  size_t timed_ = 0;  // documents with a deadline
};

}  // namespace norn::search
