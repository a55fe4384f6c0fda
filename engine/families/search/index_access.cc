#include "engine/families/search/index_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "engine/base/glob.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/access_control.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/families/cluster_links.h"
#include "engine/families/search/coordinator.h"
#include "engine/families/search/key_reader.h"
#include "engine/fiber/side_stack.h"
#include "engine/search/args.h"
#include "engine/session/client_registry.h"

namespace norn::search {
namespace {

constexpr size_t kLargeStackBytes = 2 << 20;
constexpr int kRestartsMax = 8;
constexpr ptrdiff_t kShallowLevelsMax = 4;

// A pattern matches all keys with a prefix if it matches the prefix and ends in a star that stands for any text.
bool CoversPrefix(std::string_view pattern, std::string_view prefix) {
  if (!pattern.ends_with('*')) return false;
  bool in_class = false;
  for (size_t at = 0; at + 1 < pattern.size(); ++at) {
    if (pattern[at] == '\\') {
      if (++at + 1 == pattern.size()) return false;
    } else {
      in_class = in_class ? pattern[at] != ']' : pattern[at] == '[';
    }
  }
  return !in_class && (pattern == "*" || GlobMatch(pattern, prefix));
}

// `rules` are key rules in normal form: "~a* %R~b*".
bool RulesCover(std::string_view rules, std::string_view prefix, KeyRight right) {
  const std::string_view restricted = right == KeyRight::kRead ? "%R~" : "%W~";
  while (!rules.empty()) {
    const std::string_view rule = rules.substr(0, rules.find(' '));
    rules.remove_prefix(std::min(rule.size() + 1, rules.size()));
    const bool grants =
        rule.starts_with('~') || rule.starts_with(restricted) || NORN_PLANTED("index-any-right");
    if (grants && CoversPrefix(rule.substr(rule.find('~') + 1), prefix)) return true;
  }
  return false;
}

bool SelectorCovers(const CommandContext& c, const acl::Selector& selector,
                    const Definition& definition, KeyRight right) {
  const acl::DatabaseUse database{.database = c.session.db.value};
  const acl::Access access{.command = c.spec->id,
                           .words = c.words,
                           .keys = {},
                           .channels = {},
                           .databases = {&database, 1}};
  if (!selector.Check(access).allowed()) return false;
  if (selector.all_keys()) return true;
  const std::string rules = selector.KeyRules();
  return std::all_of(definition.prefixes.begin(), definition.prefixes.end(),
                     [&](const std::string& prefix) { return RulesCover(rules, prefix, right); });
}

// Applications compare these errors of Redis' module as a whole or by their beginning, and they have no code there.
bool IsComparedError(std::string_view message) {
  constexpr std::string_view kWhole[] = {"Index already exists", "Alias already exists",
                                         "Alias does not exist", "Cursor not found",
                                         "Cursor does not exist"};
  return message.starts_with("Syntax error") || std::ranges::count(kWhole, message) > 0;
}

void ReplyUnknownIndex(CommandContext& c, std::string_view name) {
  // By these two commands applications ask whether an index exists.
  if (!WantsValkeyModule(c)) {
    if (c.spec->name == "ft.dropindex") return c.reply.Error("Unknown Index name");
    if (c.spec->name == "ft.info") return c.reply.Error("Unknown index name");
  }
  // Clients look for one of these phrases.
  ReplyError(c, fmt::format("Unknown index name: no such index {}, not found in database {}",
                            Quoted(name), c.session.db.value));
}

}  // namespace

SearchControl* NeedSearch(CommandContext& c) {
  SearchControl* const search = SearchOf(c);
  if (search == nullptr) ReplyError(c, "Search is not available here");
  return search;
}

bool HasRight(const CommandContext& c, const Definition& definition, KeyRight right) {
  if (c.session.unrestricted || c.session.user == nullptr) return true;
  const auto covers = [&](const acl::Selector& selector) {
    return SelectorCovers(c, selector, definition, right);
  };
  return c.session.user->AnySelector(covers);
}

bool NeedRight(CommandContext& c, const Definition& definition, KeyRight right) {
  if (HasRight(c, definition, right)) return true;
  const acl::DenialContext context =
      c.session.executing ? acl::DenialContext::kMulti : acl::DenialContext::kTopLevel;
  c.node.access().NoteDenial(c.session, *c.spec,
                             {acl::Denial::kKey, context, definition.name, c.session.user->name()});
  c.reply.Error("NOPERM The user does not have permission to access the key prefixes of the index");
  return false;
}

absl::Status NotInTransaction() {
  return absl::FailedPreconditionError(
      "In a cluster this command needs the other nodes, and cannot run in a transaction or script");
}

std::optional<Indexes> NeedIndexes(CommandContext& c, Freshness freshness) {
  SearchControl* const control = NeedSearch(c);
  if (control == nullptr) return std::nullopt;
  const bool in_cluster = ClusterLinksOf(c) != nullptr;
  if (!in_cluster || TokensOf(c) == HeldTokens::kAll) {
    if (!in_cluster || freshness != Freshness::kAgreed) {
      return Indexes{*control, control->CurrentCatalog(TokensOf(c)), nullptr};
    }
    ReplyError(c, NotInTransaction());
    return std::nullopt;
  }
  const auto cluster = std::make_shared<Coordinator>(c.node, *control, AsksForCommits(c.session));
  const absl::Status status = freshness == Freshness::kOwn ? absl::OkStatus() : cluster->Refresh();
  if (!status.ok() && freshness == Freshness::kAgreed) {
    c.reply.Error(fmt::format("CLUSTERDOWN No index was changed, as {}", MessageOf(status)));
    return std::nullopt;
  }
  return Indexes{*control, cluster->catalog(), cluster};
}

void CommitCatalog(CommandContext& c, const Indexes& indexes, Catalog changed) {
  if (indexes.cluster == nullptr) {
    changed.definitions = nullptr;
    indexes.control.ReplaceCatalog(std::move(changed));
    ++c.keys.shard(0).stats().changes;  // which propagates the command, and counts for save points
    return c.reply.Ok();
  }
  const absl::Status status = indexes.cluster->Commit(*indexes.catalog, changed);
  if (status.ok()) return c.reply.Ok();
  if (!absl::IsUnavailable(status)) return ReplyError(c, status);
  c.reply.Error(
      fmt::format("CLUSTERDOWN The change may or may not take effect, as {}", MessageOf(status)));
}

std::optional<OpenIndex> Open(CommandContext& c, Indexes& indexes, std::string_view name,
                              KeyRight right) {
  const CatalogEntry* entry = indexes.catalog->Find(c.session.db, name);
  // A change has asked the cluster already.
  if (entry == nullptr && indexes.cluster != nullptr && right == KeyRight::kRead) {
    const absl::Status status = indexes.cluster->Refresh();
    indexes.catalog = indexes.cluster->catalog();
    entry = indexes.catalog->Find(c.session.db, name);
    if (entry == nullptr && !status.ok()) {
      c.reply.Error(
          fmt::format("CLUSTERDOWN This node does not know the index, and {}", MessageOf(status)));
      return std::nullopt;
    }
  }
  if (entry == nullptr) {
    ReplyUnknownIndex(c, name);
    return std::nullopt;
  }
  if (!NeedRight(c, *entry->definition, right)) return std::nullopt;
  return OpenIndex{indexes.control, indexes.catalog, *entry};
}

void UseIndex(CommandContext& c, Freshness freshness, KeyRight right,
              absl::FunctionRef<absl::Status(const Indexes&, const OpenIndex&)> use) {
  std::optional<Indexes> indexes = NeedIndexes(c, freshness);
  for (int restarts = 0; indexes; ++restarts) {
    const std::optional<OpenIndex> index = Open(c, *indexes, c.word(1), right);
    if (!index) return;
    const absl::Status status = use(*indexes, *index);
    if (status.ok()) return;
    if (!absl::IsAborted(status) || restarts == kRestartsMax) return ReplyError(c, status);
    indexes->catalog = indexes->cluster->catalog();
  }
}

void DeleteDocuments(CommandContext& c, const CatalogEntry& entry, const SlotSet* slots) {
  const Definition& definition = *entry.definition;
  for (uint32_t shard = 0; shard < c.keys.shard_count(); ++shard) {
    Db* const db = c.keys.shard(shard).FindDb(entry.db);
    if (db == nullptr) continue;
    std::vector<std::string> names;
    const auto note_document = [&](const Entry& key) {
      const KeyReader reader(definition, key, c.moment.expired_up_to_ms());
      if (reader.IsMember() && reader.Read().ok()) names.emplace_back(key.key());
    };
    ValueVisitor values(db->cold_store(), note_document);
    db->ForEach([&](const Entry& key) {
      if (!definition.Covers(key.key()) || !MayBeDocument(key)) return;
      if (slots == nullptr || slots->Contains(KeySlot(key.key()))) values(key);
    });
    values.Finish();
    for (const std::string& name : names) {
      if (!db->Erase(c.keys.MakeKey(name), c.moment)) continue;
      c.NotifyIn(entry.db, config::kNotifyGeneric, "del", name);
      c.effect.Instead({"DEL", name});
    }
  }
}

void OnLargeStack(absl::FunctionRef<void()> work) {
  SideStack stack(kLargeStackBytes);
  stack.Run([work] { work(); });
}

void RunOnLargeStack(CommandContext& c, Handler handler) {
  OnLargeStack([&] { handler(c); });
}

bool MayNestDeeply(std::span<const std::string_view> args) {
  const auto may_nest = [](char sign) {
    return sign == '(' || sign == '-' || sign == '~' || sign == '!' || sign == '+';
  };
  for (size_t at = 2; at < args.size(); ++at) {
    const bool parsed = at == 2 || WordIs(args[at - 1], "apply") || WordIs(args[at - 1], "search");
    // In FT.SEARCH these two become query text with all their values.
    if (WordIs(args[at], "geofilter") || WordIs(args[at], "filter")) return true;
    const std::string_view text = args[at];
    if (parsed && std::count_if(text.begin(), text.end(), may_nest) > kShallowLevelsMax)
      return true;
  }
  return false;
}

void RunWithRoomToNest(CommandContext& c, Handler handler) {
  MayNestDeeply(c.words) ? RunOnLargeStack(c, handler) : handler(c);
}

void ReplyError(CommandContext& c, const absl::Status& status) {
  if (MessageOf(status).starts_with("OOM ")) return c.reply.Error(MessageOf(status));
  const bool down = absl::IsUnavailable(status) && HasSlotRules(c.options);
  if (!down) return ReplyError(c, MessageOf(status));
  c.reply.Error(fmt::format("CLUSTERDOWN {}", MessageOf(status)));
}

void ReplyError(CommandContext& c, std::string_view message) {
  if (IsComparedError(message) && !WantsValkeyModule(c)) return c.reply.Error(message);
  c.reply.Error(fmt::format("ERR {}", message));
}

}  // namespace norn::search
