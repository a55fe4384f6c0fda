#include "scenarios/testbed/nodes/index_audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/words.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/indexes/live_index.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/families/search/key_reader.h"

namespace norn::scenarios {
namespace {

// More keys than these are compared again only after as many steps, so that a run's time does not grow with the square of its data.
constexpr size_t kKeysAStep = 256;

// Changes with the keys by counters of their own: a change that the indexes are not told of must count.
uint64_t ChangesOf(const ExecutorState& first, const search::Catalog& catalog) {
  uint64_t sum = 0;
  const auto add = [&sum](uint64_t count) { sum = sum * 1'000'003 + count; };
  for (uint32_t shard = 0; shard < first.shard_count; ++shard) {
    const Keyspace& keyspace = *first.keyspaces[shard];
    const KeyspaceStats& stats = keyspace.stats();
    add(stats.changes + stats.expired_keys + stats.expired_fields + stats.evicted_keys);
    for (const search::CatalogEntry& entry : catalog.entries) {
      const Db* const db = keyspace.FindDb(entry.db);
      add(db == nullptr ? 0 : db->Size());
    }
  }
  for (const search::CatalogEntry& entry : catalog.entries) {
    add(entry.live->StateAtRest()->index.additions());
  }
  return sum;
}

bool IsAtRest(const ExecutorState& first, const search::Catalog& catalog) {
  if (!AreAllPartitionsFree(first)) return false;
  return std::ranges::all_of(catalog.entries, [](const search::CatalogEntry& entry) {
    return entry.live != nullptr && entry.live->StateAtRest() != nullptr;
  });
}

std::optional<search::Document> DocumentOf(const search::Definition& definition, const Entry& key,
                                           int64_t expired_up_to_ms = INT64_MIN) {
  if (!definition.Covers(key.key())) return std::nullopt;
  const search::KeyReader reader(definition, key, expired_up_to_ms);
  if (!reader.IsMember()) return std::nullopt;
  absl::StatusOr<search::Document> document = reader.Read();
  if (!document.ok()) return std::nullopt;
  return *std::move(document);
}

// `complete`: the index has read every key, with all of its fields.
std::string_view FaultOf(const search::Index& index, std::optional<search::DocId> doc,
                         const search::Document& document, bool complete) {
  if (!doc) return complete ? "lacks" : "";
  if (index.doc(*doc).deadline_ms != document.deadline_ms) return "has another deadline for";
  const bool same = index.doc(*doc).fingerprint == document.Fingerprint();
  return same || !complete ? "" : "has other values for";
}

// Returns whether the index has the key as it is after one of the deadlines of its fields, which a query has had it review.
bool IsReviewed(const search::Index& index, const search::Definition& definition, const Entry& key,
                std::optional<search::Document> document) {
  const std::optional<search::DocId> doc = index.Find(key.key());
  while (document && document->review_ms != search::Document::kNeverExpires) {
    document = DocumentOf(definition, key, document->review_ms);
    if (document ? FaultOf(index, doc, *document, true).empty() : !doc) return true;
  }
  return false;
}

std::string CompareIndex(const ExecutorState& first, const search::CatalogEntry& entry,
                         size_t* keys_read) {
  const LiveIndex::State& state = *entry.live->StateAtRest();
  const bool complete = state.progress.done && !entry.definition->skip_initial_scan;
  std::string wrong;
  size_t documents = 0;
  for (uint32_t shard = 0; shard < first.shard_count; ++shard) {
    const Db* const db = std::as_const(*first.keyspaces[shard]).FindDb(entry.db);
    if (db == nullptr) continue;
    *keys_read += db->Size();
    db->ForEachValue([&](const Entry& key) {
      const std::optional<search::Document> document = DocumentOf(*entry.definition, key);
      if (!document) return;
      const std::optional<search::DocId> doc = state.index.Find(key.key());
      documents += doc ? 1 : 0;
      const std::string_view fault = FaultOf(state.index, doc, *document, complete);
      if (fault.empty() || IsReviewed(state.index, *entry.definition, key, document)) return;
      wrong = fmt::format("{} the key {}", fault, QuoteWord(key.key()));
    });
  }
  // A field that the definition has just gained may have a wrong value in a key that the backfill has not reached.
  if (wrong.empty() && complete && documents != state.index.size()) {
    wrong = fmt::format("has {} documents, and its keys give {}", state.index.size(), documents);
  }
  return wrong.empty() ? "" : fmt::format("the index {} {}", QuoteWord(entry.name), wrong);
}

}  // namespace

bool AreAllPartitionsFree(const ExecutorState& first) {
  for (uint32_t partition = 0; partition < first.shard_count; ++partition) {
    if (!first.partitions[partition]->lock().IsFreeAtRest()) return false;
  }
  return true;
}

std::optional<std::string> IndexAudit::Look(const ExecutorState& first) {
  if (first.indexes == nullptr || !first.indexes->active()) return std::nullopt;
  if (steps_to_skip_ > 0) {
    --steps_to_skip_;
    return std::nullopt;
  }
  const auto catalog = first.indexes->CurrentCatalog(HeldTokens::kAll);
  if (!IsAtRest(first, *catalog)) return std::nullopt;
  const uint64_t changes = ChangesOf(first, *catalog);
  if (std::exchange(audited_, changes) == changes) return std::nullopt;
  size_t keys_read = 0;
  for (const search::CatalogEntry& entry : catalog->entries) {
    std::string wrong = CompareIndex(first, entry, &keys_read);
    if (!wrong.empty()) return wrong;
  }
  steps_to_skip_ = keys_read > kKeysAStep ? keys_read : 0;
  return "";
}

}  // namespace norn::scenarios
