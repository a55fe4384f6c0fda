#pragma once
// DefinitionTable: the index definitions of a cluster, in a form that nodes can merge in any order. Each name has one record with a version, and
// the highest version wins. A dropped name keeps a record too, so that a node which was away does not bring the index back.
//
//   I1  Merging is commutative, associative and idempotent while no more than kDroppedMax names are dropped.
//
// Snapshots and logs store its bytes.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/search/catalog.h"

namespace norn::search {

class DefinitionTable {
 public:
  // Of more dropped names, the oldest are forgotten.
  static constexpr size_t kDroppedMax = 1024;

  // Returns the catalog's definition table. Indexes that were made outside a cluster get version 0.
  static DefinitionTable Of(const Catalog& catalog);
  // Returns the records that turn `before` into `after`. Requires a version above all of `before`.
  static DefinitionTable Changes(const Catalog& before, const Catalog& after, uint64_t version);
  static absl::StatusOr<DefinitionTable> Decode(std::string_view bytes);

  bool operator==(const DefinitionTable&) const = default;
  bool empty() const { return records_.empty(); }
  uint64_t LastVersion() const;
  std::string Encode() const;
  uint64_t Digest() const;

  // Takes the records of `other` that win, and returns them.
  DefinitionTable Merge(const DefinitionTable& other);
  // Returns whether a different record here wins over one of `other`.
  bool Overrides(const DefinitionTable& other) const;

  // Returns the catalog that the records describe. An index of `before` that is unchanged or has gained fields keeps its contents.
  // Parses definitions, which may recurse deeply.
  absl::StatusOr<Catalog> ToCatalog(const Catalog& before) const;

 private:
  using Name = std::pair<uint32_t, std::string>;  // with its database

  struct Record {
    enum class Kind : uint8_t { kIndex, kAlias, kDropped };

    bool operator==(const Record&) const = default;
    bool WinsOver(const Record& other) const;

    uint64_t version = 0;
    Kind kind = Kind::kDropped;
    uint64_t index_id = 0;
    bool skips_scan = false;
    std::vector<std::string> args = {};  // Definition::args; of an alias: the name of its index
  };

  // Ignores the catalog's own definition table. Indexes without an id get `version` for one.
  static DefinitionTable Describe(const Catalog& catalog, uint64_t version);
  void ForgetOldDrops();

  std::map<Name, Record> records_;
};

// Returns a hash by which two nodes tell whether they mean the same index with the same fields.
uint64_t StampOf(const CatalogEntry& entry);

}  // namespace norn::search
