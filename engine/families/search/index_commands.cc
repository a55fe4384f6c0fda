// The commands that change the catalog. They hold every token; in a cluster they hold none, and go through its coordinator.

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/families/json/path_value.h"
#include "engine/families/search/coordinator.h"
#include "engine/families/search/index_access.h"
#include "engine/families/search/query_run.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"
#include "engine/session/redis_source.h"

namespace norn::handlers {
namespace {

using search::Freshness;
using search::KeyRight;

constexpr size_t kAliasesMax = 1024;  // of one index

// Replies the error and returns false unless the definition is usable.
bool IsUsable(CommandContext& c, const absl::StatusOr<search::Definition>& definition) {
  if (!definition.ok()) {
    search::ReplyError(c, definition.status());
    return false;
  }
  if (!definition->json) return true;
  std::vector<std::string_view> paths = {definition->score_field, definition->language_field};
  std::erase(paths, "");
  for (const search::Field& field : definition->fields) paths.push_back(field.identifier);
  for (const std::string_view path : paths) {
    // An index follows its paths as valkey-json does.
    if (c.session.redis != nullptr && path.find('?') != std::string_view::npos) {
      c.reply.Error(fmt::format("{}a filter in the path of a field may find other values here",
                                kUnknownInRedis));
      return false;
    }
    if (json::IsValidPath(path)) continue;
    search::ReplyError(c, "Invalid JSONPath " + search::Quoted(path));
    return false;
  }
  return true;
}

// Replies the error and returns false if a client has used an argument that norn cannot carry out.
bool AdmitsInexact(CommandContext& c, InexactSet used) {
  if (const std::string_view refusal = RefusalOf(used);
      !refusal.empty() && !c.session.from_primary) {
    search::ReplyError(c, refusal);
    return false;
  }
  c.node.WarnOnce(used);
  return true;
}

// Redis propagates forms that do nothing where their change is there already. Replies and returns true for such a command.
bool SkipsAsInRedis(CommandContext& c, bool is_there) {
  if (c.session.redis == nullptr || !is_there) return false;
  c.reply.Ok();
  return true;
}

// Propagates the command with the definition's portable arguments from `first` on, after the first `kept` of its own.
void PropagatePortably(CommandContext& c, const search::Indexes& indexes, size_t kept,
                       const search::Definition& definition, size_t first) {
  if (indexes.cluster != nullptr) return;  // FT._DEFINE is
  std::vector<std::string_view> args(c.words.begin(),
                                     c.words.begin() + static_cast<ptrdiff_t>(kept));
  const std::vector<std::string> portable = definition.args.ToVector();
  args.insert(args.end(), portable.begin() + static_cast<ptrdiff_t>(first), portable.end());
  if (!std::ranges::equal(args, c.words)) c.effect.Instead(args);
}

// Gives the index in argument 1 a definition that extends its own.
void Redefine(CommandContext& c, const search::Indexes& indexes, search::Definition definition) {
  search::Catalog catalog = *indexes.catalog;
  catalog.Find(c.session.db, c.word(1))->definition =
      std::make_shared<const search::Definition>(std::move(definition));
  CommitCatalog(c, indexes, std::move(catalog));
}

void SetAlias(CommandContext& c, bool may_move) {
  const std::string alias(c.word(1));
  std::optional<search::Indexes> indexes = NeedIndexes(c, Freshness::kAgreed);
  if (!indexes) return;
  const auto index = Open(c, *indexes, c.word(2), KeyRight::kWrite);
  if (!index) return;
  search::Catalog catalog = *index->catalog;
  std::vector<std::string>& aliases = catalog.Find(c.session.db, c.word(2))->aliases;
  if (search::CatalogEntry* before = catalog.Find(c.session.db, alias)) {
    if (before->name == alias) return search::ReplyError(c, "An index has this name already");
    if (SkipsAsInRedis(c, !may_move && &before->aliases == &aliases)) return;
    if (!may_move) return search::ReplyError(c, "Alias already exists");
    if (!search::NeedRight(c, *before->definition, KeyRight::kWrite)) return;
    std::erase(before->aliases, alias);
  }
  if (aliases.size() >= kAliasesMax) {
    return search::ReplyError(c, fmt::format("An index has at most {} aliases", kAliasesMax));
  }
  aliases.push_back(alias);
  CommitCatalog(c, *indexes, std::move(catalog));
}

void CreateIndex(CommandContext& c) {
  absl::StatusOr<search::Definition> definition = search::ParseDefinition(c.words.subspan(1));
  if (!IsUsable(c, definition) || !search::NeedRight(c, *definition, KeyRight::kWrite)) return;
  const std::optional<search::Indexes> indexes = NeedIndexes(c, Freshness::kAgreed);
  if (!indexes) return;
  search::Catalog catalog = *indexes->catalog;
  if (catalog.Find(c.session.db, c.word(1)) != nullptr) {
    if (SkipsAsInRedis(c, catalog.Find(c.session.db, c.word(1))->name == c.word(1))) return;
    return search::ReplyError(c, "Index already exists");
  }
  if (!c.session.from_primary &&
      catalog.entries.size() >= static_cast<size_t>(c.options.search_max_indexes)) {
    return search::ReplyError(c, "The number of indexes has reached search.max-indexes");
  }
  if (!AdmitsInexact(c, definition->inexact)) return;
  PropagatePortably(c, *indexes, 1, *definition, 0);
  catalog.entries.push_back(
      {.db = c.session.db,
       .name = std::string(c.word(1)),
       .definition = std::make_shared<const search::Definition>(*std::move(definition))});
  CommitCatalog(c, *indexes, std::move(catalog));
}

void AlterIndex(CommandContext& c) {
  std::optional<search::Indexes> indexes = NeedIndexes(c, Freshness::kAgreed);
  if (!indexes) return;
  const auto index = Open(c, *indexes, c.word(1), KeyRight::kWrite);
  if (!index) return;
  search::Args args(c.words.subspan(2));
  const bool skips_scan = args.Accept("skipinitialscan");
  if (!args.Accept("schema") || !args.Accept("add")) {
    return search::ReplyError(c, "FT.ALTER needs SCHEMA ADD and a field");
  }
  // Redis' primary adds `title AS other` beside a field `title`, although its own replicas then skip the command.
  const auto added = c.words.subspan(skips_scan ? 5 : 4);
  const size_t name_at = added.size() > 2 && WordIs(added[1], "as") ? 2 : 0;
  const auto is_first_added = [&](const search::Field& field) {
    return !added.empty() && field.name == added[name_at];
  };
  if (SkipsAsInRedis(c, std::ranges::any_of(index->definition().fields, is_first_added))) return;
  absl::StatusOr<search::Definition> definition = search::WithFields(index->definition(), added);
  if (!IsUsable(c, definition)) return;
  definition->skip_initial_scan = skips_scan;
  if (skips_scan) definition->inexact.Add(Inexact::kSkipScan);
  if (!AdmitsInexact(c, definition->inexact)) return;
  PropagatePortably(c, *indexes, skips_scan ? 5 : 4, *definition, index->definition().args.size());
  Redefine(c, *indexes, *std::move(definition));
}

absl::Status DropIndex(CommandContext& c, const search::Indexes& indexes,
                       const search::OpenIndex& index, bool deletes) {
  // The documents go first, so that the command can be repeated if a shard does not answer.
  if (deletes && indexes.cluster != nullptr) {
    const auto purged = indexes.cluster->Gather({search::PartRequest::Kind::kPurge,
                                                 index.entry,
                                                 c.word(1),
                                                 {},
                                                 DeadlineOf(c, search::Request()),
                                                 /*may_be_partial=*/false});
    if (!purged.ok()) return purged.status();
  }
  search::Catalog catalog = *index.catalog;
  catalog.entries.erase(catalog.entries.begin() + (&index.entry - index.catalog->entries.data()));
  CommitCatalog(c, indexes, std::move(catalog));
  if (indexes.cluster != nullptr) return absl::OkStatus();
  c.effect.Instead({"FT.DROPINDEX", index.entry.name});
  if (deletes) DeleteDocuments(c, index.entry, nullptr);
  return absl::OkStatus();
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
  if (c.session.redis != nullptr) {
    const std::optional<search::Indexes> own = NeedIndexes(c, Freshness::kOwn);
    if (!own || SkipsAsInRedis(c, own->catalog->Find(c.session.db, c.word(1)) == nullptr)) return;
  }
  UseIndex(c, Freshness::kAgreed, KeyRight::kWrite,
           [&](const search::Indexes& indexes, const search::OpenIndex& index) {
             return DropIndex(c, indexes, index, deletes);
           });
}

void FtSynUpdate(CommandContext& c) {
  const size_t first = WordIs(c.word(3), "skipinitialscan") ? 4 : 3;
  if (first == c.count()) return search::ReplyError(c, "FT.SYNUPDATE needs a term");
  if (first == 4 && !AdmitsInexact(c, Inexact::kSkipSynonymScan)) return;
  UseIndex(c, Freshness::kAgreed, KeyRight::kWrite,
           [&](const search::Indexes& indexes, const search::OpenIndex& index) {
             auto definition = WithSynonyms(index.definition(), c.word(2), c.words.subspan(first));
             if (!definition.ok()) return definition.status();
             Redefine(c, indexes, *std::move(definition));
             return absl::OkStatus();
           });
}

void FtAliasAdd(CommandContext& c) { SetAlias(c, /*may_move=*/false); }

void FtAliasUpdate(CommandContext& c) { SetAlias(c, /*may_move=*/true); }

void FtAliasDel(CommandContext& c) {
  const std::optional<search::Indexes> indexes = NeedIndexes(c, Freshness::kAgreed);
  if (!indexes) return;
  search::Catalog catalog = *indexes->catalog;
  search::CatalogEntry* const entry = catalog.Find(c.session.db, c.word(1));
  if (SkipsAsInRedis(c, entry == nullptr)) return;
  if (entry == nullptr || entry->name == c.word(1))
    return search::ReplyError(c, "Alias does not exist");
  if (!search::NeedRight(c, *entry->definition, KeyRight::kWrite)) return;
  std::erase(entry->aliases, c.word(1));
  CommitCatalog(c, *indexes, std::move(catalog));
}

}  // namespace norn::handlers
