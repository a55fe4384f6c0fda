// The commands that change the catalog. They hold every token.

#include <fmt/format.h>

#include <utility>

#include "engine/families/search/index_access.h"
#include "engine/families/search/key_reader.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"

namespace norn::handlers {
namespace {

using search::KeyRight;

constexpr size_t kAliasesMax = 1024;  // of one index

void CommitCatalog(CommandContext& c, SearchControl& control, search::Catalog catalog) {
  control.ReplaceCatalog(std::move(catalog));
  ++c.keys.shard(0).stats().changes;  // which propagates the command, and counts for save points
  c.reply.Ok();
}

// Replies the error and returns false unless the definition is usable.
bool IsUsable(CommandContext& c, const absl::StatusOr<search::Definition>& definition) {
  if (!definition.ok()) {
    search::ReplyError(c, definition.status());
    return false;
  }
  for (const search::Field& field : definition->fields) {
    if (!definition->json || json::IsValidPath(field.identifier)) continue;
    search::ReplyError(c, "Invalid JSONPath " + search::Quoted(field.identifier));
    return false;
  }
  return true;
}

// Deletes the keys that are in the index, or will be when its backfill is over. Replicas and the log are told each key.
void DeleteDocuments(CommandContext& c, const search::Definition& definition) {
  for (uint32_t shard = 0; shard < c.keys.shard_count(); ++shard) {
    Db* const db = c.keys.shard(shard).FindDb(c.session.db);
    if (db == nullptr) continue;
    std::vector<std::string> names;
    db->ForEach([&](const Entry& entry) {
      if (!definition.Covers(entry.key())) return;
      const search::KeyReader reader(definition, entry, c.moment.expired_up_to_ms());
      if (reader.IsMember() && reader.Read().ok()) names.emplace_back(entry.key());
    });
    for (const std::string& name : names) {
      if (!db->Erase(c.keys.MakeKey(name), c.moment)) continue;
      c.Notify(config::kNotifyGeneric, "del", name);
      c.effect.Instead({"DEL", name});
    }
  }
}

void SetAlias(CommandContext& c, bool may_move) {
  const std::string alias(c.word(1));
  const auto index = search::Open(c, c.word(2), KeyRight::kWrite);
  if (!index) return;
  search::Catalog catalog = *index->catalog;
  std::vector<std::string>& aliases = catalog.Find(c.session.db, c.word(2))->aliases;
  if (search::CatalogEntry* before = catalog.Find(c.session.db, alias)) {
    if (before->name == alias) return search::ReplyError(c, "An index has this name already");
    if (!may_move) return search::ReplyError(c, "Alias already exists");
    if (!search::NeedRight(c, *before->definition, KeyRight::kWrite)) return;
    std::erase(before->aliases, alias);
  }
  if (aliases.size() >= kAliasesMax) {
    return search::ReplyError(c, fmt::format("An index has at most {} aliases", kAliasesMax));
  }
  aliases.push_back(alias);
  CommitCatalog(c, index->control, std::move(catalog));
}

void CreateIndex(CommandContext& c) {
  SearchControl* const control = search::NeedSearch(c);
  if (control == nullptr || search::RefusesInCluster(c)) return;
  absl::StatusOr<search::Definition> definition = search::ParseDefinition(c.words.subspan(1));
  if (!IsUsable(c, definition) || !search::NeedRight(c, *definition, KeyRight::kWrite)) return;
  search::Catalog catalog = *control->CurrentCatalog(HeldTokens::kAll);
  if (catalog.Find(c.session.db, c.word(1)) != nullptr) {
    return search::ReplyError(c, "Index already exists");
  }
  if (!c.session.from_primary &&
      catalog.entries.size() >= static_cast<size_t>(c.options.search_max_indexes)) {
    return search::ReplyError(c, "The number of indexes has reached search.max-indexes");
  }
  catalog.entries.push_back(
      {.db = c.session.db,
       .name = std::string(c.word(1)),
       .definition = std::make_shared<const search::Definition>(*std::move(definition))});
  CommitCatalog(c, *control, std::move(catalog));
}

void AlterIndex(CommandContext& c) {
  const auto index = search::Open(c, c.word(1), KeyRight::kWrite);
  if (!index) return;
  search::Args args(c.words.subspan(2));
  const bool skips_scan = args.Accept("skipinitialscan");
  if (!args.Accept("schema") || !args.Accept("add")) {
    return search::ReplyError(c, "FT.ALTER needs SCHEMA ADD and a field");
  }
  absl::StatusOr<search::Definition> definition =
      search::WithFields(index->definition(), c.words.subspan(skips_scan ? 5 : 4));
  if (!IsUsable(c, definition)) return;
  definition->skip_initial_scan = skips_scan;
  search::Catalog catalog = *index->catalog;
  catalog.Find(c.session.db, c.word(1))->definition =
      std::make_shared<const search::Definition>(*std::move(definition));
  CommitCatalog(c, index->control, std::move(catalog));
}

}  // namespace

void FtCreate(CommandContext& c) { search::RunOnLargeStack(c, CreateIndex); }

void FtAlter(CommandContext& c) { search::RunOnLargeStack(c, AlterIndex); }

void FtDropIndex(CommandContext& c) {
  // Some clients send an empty argument in the place of DD.
  const bool deletes = c.count() == 3 && WordIs(c.word(2), "dd");
  if (c.count() > 3 || (c.count() == 3 && !deletes && !c.word(2).empty())) {
    return search::ReplyError(c, "Unknown argument " + search::Quoted(c.words.back()));
  }
  const auto index = search::Open(c, c.word(1), KeyRight::kWrite);
  if (!index) return;
  search::Catalog catalog = *index->catalog;
  catalog.entries.erase(catalog.entries.begin() + (&index->entry - index->catalog->entries.data()));
  CommitCatalog(c, index->control, std::move(catalog));
  c.effect.Instead({"FT.DROPINDEX", index->entry.name});
  if (deletes) DeleteDocuments(c, index->definition());
}

void FtAliasAdd(CommandContext& c) { SetAlias(c, /*may_move=*/false); }

void FtAliasUpdate(CommandContext& c) { SetAlias(c, /*may_move=*/true); }

void FtAliasDel(CommandContext& c) {
  SearchControl* const control = search::NeedSearch(c);
  if (control == nullptr) return;
  search::Catalog catalog = *control->CurrentCatalog(HeldTokens::kAll);
  search::CatalogEntry* const entry = catalog.Find(c.session.db, c.word(1));
  if (entry == nullptr || entry->name == c.word(1))
    return search::ReplyError(c, "Alias does not exist");
  if (!search::NeedRight(c, *entry->definition, KeyRight::kWrite)) return;
  std::erase(entry->aliases, c.word(1));
  CommitCatalog(c, *control, std::move(catalog));
}

}  // namespace norn::handlers
