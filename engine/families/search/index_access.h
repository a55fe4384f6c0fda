#pragma once
// What the FT handlers share: finding an index, the user's right to its keys, and errors.

#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "engine/command/command.h"
#include "engine/families/search_control.h"
#include "engine/search/definition.h"

namespace norn::search {

enum class KeyRight : uint8_t { kRead, kWrite };

inline HeldTokens TokensOf(const CommandContext& c) {
  return c.next == nullptr ? HeldTokens::kAll : HeldTokens::kNone;
}

// Returns null, with the error replied, where there are no indexes to be had.
SearchControl* NeedSearch(CommandContext& c);
// Replies an error and returns true if a client asks a node of a cluster, which would answer for its own shard only.
bool RefusesInCluster(CommandContext& c);

// Returns whether the user has the right to every key that the definition's prefixes cover.
bool HasRight(const CommandContext& c, const Definition& definition, KeyRight right);
// The same; replies NOPERM and logs the denial if not.
bool NeedRight(CommandContext& c, const Definition& definition, KeyRight right);

struct OpenIndex {
  SearchControl& control;
  std::shared_ptr<const Catalog> catalog;
  const CatalogEntry& entry;  // lies in the catalog

  const Definition& definition() const { return *entry.definition; }
};

// Finds an index by its name or alias. Returns nullopt with the error replied.
std::optional<OpenIndex> Open(CommandContext& c, std::string_view name, KeyRight right);

// Queries and expressions are parsed and run recursively, and a connection's stack has room for a few levels only.
// Runs the handler on a larger stack.
void RunOnLargeStack(CommandContext& c, Handler handler);
// The same, but only if the query in argument 2 or an expression may be nested deeply.
void RunWithRoomToNest(CommandContext& c, Handler handler);

void ReplyError(CommandContext& c, const absl::Status& status);
void ReplyError(CommandContext& c, std::string_view message);

}  // namespace norn::search
