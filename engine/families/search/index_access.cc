#include "engine/families/search/index_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "engine/base/glob.h"
#include "engine/command/access_control.h"
#include "engine/command/node_control.h"
#include "engine/fiber/side_stack.h"
#include "engine/search/args.h"

namespace norn::search {
namespace {

constexpr size_t kLargeStackBytes = 2 << 20;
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
    const bool grants = rule.starts_with('~') || rule.starts_with(restricted);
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

}  // namespace

SearchControl* NeedSearch(CommandContext& c) {
  SearchControl* const search = SearchOf(c);
  if (search == nullptr) ReplyError(c, "Search is not available here");
  return search;
}

bool RefusesInCluster(CommandContext& c) {
  if (!c.options.cluster_enabled || c.session.from_primary) return false;
  ReplyError(
      c, "Search is not supported in cluster mode yet: a node would answer for its own shard only");
  return true;
}

bool HasRight(const CommandContext& c, const Definition& definition, KeyRight right) {
  if (c.session.unrestricted || c.session.user == nullptr) return true;
  const auto covers = [&](const acl::Selector& selector) {
    return SelectorCovers(c, selector, definition, right);
  };
  const std::span<const acl::Selector> extra = c.session.user->extra_selectors();
  return covers(c.session.user->root()) || std::any_of(extra.begin(), extra.end(), covers);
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

std::optional<OpenIndex> Open(CommandContext& c, std::string_view name, KeyRight right) {
  SearchControl* const search = NeedSearch(c);
  if (search == nullptr) return std::nullopt;
  std::shared_ptr<const Catalog> catalog = search->CurrentCatalog(TokensOf(c));
  const CatalogEntry* const entry = catalog->Find(c.session.db, name);
  if (entry == nullptr) {
    // Clients look for one of these phrases.
    ReplyError(c, fmt::format("Unknown index name: no such index {}, not found in database {}",
                              Quoted(name), c.session.db.value));
    return std::nullopt;
  }
  if (!NeedRight(c, *entry->definition, right)) return std::nullopt;
  return OpenIndex{*search, std::move(catalog), *entry};
}

void RunOnLargeStack(CommandContext& c, Handler handler) {
  SideStack stack(kLargeStackBytes);
  stack.Run([&] { handler(c); });
}

void RunWithRoomToNest(CommandContext& c, Handler handler) {
  const auto may_nest = [](char sign) {
    return sign == '(' || sign == '-' || sign == '~' || sign == '!' || sign == '+';
  };
  for (size_t at = 2; at < c.count(); ++at) {
    const bool parsed = at == 2 || WordIs(c.word(at - 1), "apply");
    // In FT.SEARCH these two become query text with all their values.
    const bool rewritten = WordIs(c.word(at), "geofilter") || WordIs(c.word(at), "filter");
    const std::string_view text = c.word(at);
    if (rewritten ||
        (parsed && std::count_if(text.begin(), text.end(), may_nest) > kShallowLevelsMax)) {
      return RunOnLargeStack(c, handler);
    }
  }
  handler(c);
}

void ReplyError(CommandContext& c, const absl::Status& status) {
  ReplyError(c, std::string(status.message()));
}

void ReplyError(CommandContext& c, std::string_view message) {
  c.reply.Error(fmt::format("ERR {}", message));
}

}  // namespace norn::search
