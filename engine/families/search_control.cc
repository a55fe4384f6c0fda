#include "engine/families/search_control.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn {

SearchControl* SearchOf(const CommandContext& c) {
  auto* const listener = dynamic_cast<SearchListener*>(c.keys.shard(0).change_listener());
  return listener == nullptr ? nullptr : &listener->control();
}

std::string SearchInfo(const CommandContext& c) {
  const auto asks = [](std::string_view arg) {
    return WordIs(arg, "search") || WordIs(arg, "modules") || WordIs(arg, "everything");
  };
  if (std::none_of(c.words.begin() + 1, c.words.end(), asks)) return {};
  SearchControl* const search = SearchOf(c);
  if (search == nullptr) return {};
  return SearchFigures(search->Sum());
}

std::string SearchFigures(const SearchControl::Totals& totals) {
  const auto count = [&](SearchEvent event) { return totals.events[static_cast<size_t>(event)]; };
  const std::pair<std::string_view, uint64_t> fields[] = {
      {"number_of_indexes", totals.indexes},
      {"total_indexed_documents", totals.documents},
      {"used_memory_bytes", totals.used_bytes},
      {"backfilling_indexes", totals.backfilling},
      {"rebuilding_indexes", totals.rebuilding},
      {"paused_backfills", totals.paused},
      {"indexing_failures", totals.failures},
      {"query_timeouts", count(SearchEvent::kTimeout)},
      {"partial_replies", count(SearchEvent::kPartialReply)},
      {"shard_failures", count(SearchEvent::kShardFailure)},
      {"repeated_rounds", count(SearchEvent::kRepeatedPart)}};
  std::string text = "# search\r\n";
  for (const auto& [name, value] : fields) text += fmt::format("search_{}:{}\r\n", name, value);
  return text;
}

void DropIndexesOf(const CommandContext& c, std::optional<DbIndex> db) {
  SearchControl* const search = SearchOf(c);
  if (search == nullptr) return;
  search::Catalog catalog = *search->CurrentCatalog(HeldTokens::kAll);
  const auto flushed = [&](const search::CatalogEntry& entry) { return !db || entry.db == *db; };
  if (std::none_of(catalog.entries.begin(), catalog.entries.end(), flushed)) return;
  if (HasSlotRules(c.options)) {
    for (search::CatalogEntry& entry : catalog.entries) {
      if (flushed(entry)) entry.live = nullptr;
    }
  } else {
    c.keys.shard(0).stats().changes += std::erase_if(catalog.entries, flushed);
  }
  search->ReplaceCatalog(std::move(catalog));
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
