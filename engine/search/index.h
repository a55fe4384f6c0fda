#pragma once
// Index: the documents of one definition, with a structure for each field. It knows no keyspace and no lock: any number of searches
// may run at once, but none beside a change.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "engine/search/definition.h"
#include "engine/search/document.h"
#include "engine/search/scope.h"
#include "engine/search/tag_index.h"
#include "engine/search/vectors/further_vectors.h"

namespace norn::search {

namespace text {
class TextIndex;
}

class Index {
 public:
  struct Doc {
    std::string key;
    int64_t deadline_ms = Document::kNeverExpires;
    uint64_t fingerprint = 0;
    uint64_t addition = 0;  // additions() before it
  };

  // Uses the members that the field's type needs.
  struct Column {
    Column(const Field& field, bool full_vectors);
    bool Has(DocId doc) const { return doc < present.size() && present[doc]; }

    const FieldType type;
    const bool sorts_by_text;
    std::vector<bool> present;
    NumberIndex numbers;
    TagIndex tags;
    std::optional<VectorIndex> vectors;
    std::unique_ptr<FurtherVectors> further;  // null while no document has several
    SparseArray<std::string> sort_texts;      // of the documents that have the field
    size_t sort_text_bytes = 0;
  };

  struct Settings {
    bool by_slot;         // counts the documents of each slot, for Exceeds
    uint64_t level_seed;  // the same on all nodes, so that a key has one level in every graph
    bool full_vectors;    // no field is compact
    std::function<bool()> is_change_waiting = {};
  };

  explicit Index(const Definition& definition);
  Index(const Definition& definition, const Settings& settings);
  ~Index();

  // Adds the fields that the definition has gained. Documents lack them until they are put again.
  void Extend(const Definition& definition);
  // Adds or replaces. Requires that the document has no more fields than the index.
  void Put(std::string_view key, const Document& document, Pace& pace);
  void Erase(std::string_view key, Pace& pace);
  // Frees a part of an index that is no longer used. Returns true when the rest is quick to destroy.
  bool FreeSome();
  // Offers the mover the blocks of the document, tag and word with this number, and a share of the others. Calls from 0 upwards reach all
  // blocks; false says that no higher number has one.
  bool Move(uint32_t number, Mover& mover);

  size_t size() const { return docs_.size(); }
  size_t UsedBytes() const;
  size_t VectorBytes() const;
  size_t DocBytes() const;
  // Of tags, numbers, points, and the texts by which fields sort.
  size_t ValueBytes() const;
  size_t KeyBytes() const { return key_bytes_; }
  // The values of all documents in all fields.
  size_t RecordCount() const;

  // Returns false if it is sure that all documents lie within the scope.
  bool Exceeds(const Scope& scope) const;

  // One above the highest document.
  DocId doc_limit() const { return docs_.limit(); }
  // Counts the keys that were ever added.
  uint64_t additions() const { return additions_; }
  // Returns whether a change waits for the running searches to end.
  bool IsChangeWaiting() const {
    return settings_.is_change_waiting != nullptr && settings_.is_change_waiting();
  }
  // Returns up to `count_max` keys whose Document::review_ms is not after `now_ms`.
  std::vector<std::string> KeysToReview(int64_t now_ms, size_t count_max) const;
  bool has_deadlines() const { return timed_ > 0; }
  bool IsLive(DocId doc, int64_t now_ms) const {
    return docs_.Has(doc) && (timed_ == 0 || docs_[doc].deadline_ms > now_ms);
  }
  // Requires a document that exists.
  const Doc& doc(DocId doc) const { return docs_[doc]; }
  std::optional<DocId> Find(std::string_view key) const;
  const Column& column(size_t field) const { return *columns_[field]; }
  // Requires a VECTOR field.
  VectorIndex& vectors(size_t field) { return *columns_[field]->vectors; }
  // The words of all TEXT fields; null if there is none.
  const text::TextIndex* text() const { return text_.get(); }

  double ScoreOf(DocId doc) const { return scores_.empty() ? default_score_ : scores_[doc]; }
  // By document; empty without SCORE_FIELD.
  std::span<const double> scores() const { return scores_; }
  // No document has had a higher one.
  double score_max() const { return score_max_; }

 private:
  // Many tables, so that growing one is a short pause.
  static constexpr size_t kTables = 64;

  struct SlotCounts {
    absl::flat_hash_map<uint16_t, uint32_t> documents;
    SlotSet occupied;
  };

  // With a part of its key's hash, so that resizing a table reads no key.
  struct Listed {
    DocId doc;
    uint32_t hash;
  };
  struct Sought {
    const Index& index;
    std::string_view key;
    uint32_t hash;
  };
  struct ListedHash {
    using is_transparent = void;
    size_t operator()(const auto& entry) const { return absl::HashOf(entry.hash); }
  };
  struct ListedEqual {
    using is_transparent = void;
    bool operator()(Listed a, Listed b) const { return a.doc == b.doc; }
    bool operator()(Listed a, const Sought& b) const {
      return a.hash == b.hash && b.index.docs_[a.doc].key == b.key;
    }
  };
  using KeyTable = absl::flat_hash_set<Listed, ListedHash, ListedEqual>;

  void CountInSlot(std::string_view key, int change);
  DocId Allocate(std::string_view key);
  void Release(DocId doc);
  void SetDeadline(Doc& doc, int64_t deadline_ms);
  void SetReview(DocId doc, int64_t review_ms);
  void SetScore(DocId doc, double score);
  void SetText(DocId doc, const Document& document, Pace& pace);
  static void SetVectors(Column& column, DocId doc, std::string_view stored, uint64_t key_hash,
                         Pace& pace);
  static void SetValues(Column& column, DocId doc, const FieldValues& values, uint64_t key_hash,
                        Pace& pace);

  const Settings settings_;
  const text::Language default_language_;
  const double default_score_;
  const bool has_score_field_;
  const std::unique_ptr<SlotCounts> slots_;  // null unless by_slot
  SparseArray<Doc> docs_;
  std::array<KeyTable, kTables> by_key_;
  std::vector<std::unique_ptr<Column>> columns_;
  std::unique_ptr<text::TextIndex> text_;
  std::vector<double> scores_;
  std::map<DocId, int64_t> review_times_;
  std::set<std::pair<int64_t, DocId>> reviews_;  // the same, by time
  double score_max_;
  uint64_t additions_ = 0;
  size_t key_bytes_ = 0;
  size_t timed_ = 0;  // documents with a deadline
};

}  // namespace norn::search
