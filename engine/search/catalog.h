#pragma once
// Catalog: the indexes of a node by database and name. A change makes a new catalog, so a query may keep the one that it began with.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"

namespace norn {
class LiveIndex;  // the node's handle of an index
}

namespace norn::search {

struct Definition;
class DefinitionTable;

struct CatalogEntry {
  DbIndex db;
  std::string name;
  std::vector<std::string> aliases = {};
  std::shared_ptr<const Definition> definition = {};
  std::shared_ptr<LiveIndex> live = {};  // null: still to be made
  std::optional<uint64_t> id = {};       // in a cluster: tells it from earlier indexes of its name
};

struct Catalog {
  std::vector<CatalogEntry> entries = {};  // oldest first
  std::shared_ptr<const DefinitionTable> definitions =
      {};  // in a cluster: what the entries were made from

  // Finds an index by its name or by an alias.
  const CatalogEntry* Find(DbIndex db, std::string_view name) const {
    for (const CatalogEntry& entry : entries) {
      if (entry.db != db) continue;
      if (entry.name == name || std::ranges::count(entry.aliases, name) > 0) return &entry;
    }
    return nullptr;
  }
  CatalogEntry* Find(DbIndex db, std::string_view name) {
    return const_cast<CatalogEntry*>(static_cast<const Catalog*>(this)->Find(db, name));
  }
};

}  // namespace norn::search
