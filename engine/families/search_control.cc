#include "engine/families/search_control.h"

#include <utility>

namespace norn {

SearchControl* SearchOf(const CommandContext& c) {
  auto* const listener = dynamic_cast<SearchListener*>(c.keys.shard(0).change_listener());
  return listener == nullptr ? nullptr : &listener->control();
}

void DropIndexesOf(const CommandContext& c, std::optional<DbIndex> db) {
  SearchControl* const search = SearchOf(c);
  if (search == nullptr) return;
  search::Catalog catalog = *search->CurrentCatalog(HeldTokens::kAll);
  const size_t dropped = std::erase_if(
      catalog.entries, [&](const search::CatalogEntry& entry) { return !db || entry.db == *db; });
  c.keys.shard(0).stats().changes += dropped;
  if (dropped > 0) search->ReplaceCatalog(std::move(catalog));
}

void SwapIndexesOf(const CommandContext& c, DbIndex a, DbIndex b) {
  SearchControl* const search = SearchOf(c);
  if (search == nullptr) return;
  search::Catalog catalog = *search->CurrentCatalog(HeldTokens::kAll);
  for (search::CatalogEntry& entry : catalog.entries) {
    entry.db = entry.db == a ? b : entry.db == b ? a : entry.db;
  }
  if (!catalog.entries.empty()) search->ReplaceCatalog(std::move(catalog));
}

}  // namespace norn
