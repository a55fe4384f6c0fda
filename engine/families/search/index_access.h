#pragma once
// What the FT handlers share: finding an index, the user's right to its keys, and errors.

#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "engine/command/command.h"
#include "engine/families/search_control.h"
#include "engine/search/definition.h"
#include "engine/search/scope.h"

namespace norn::search {

class Coordinator;

// Is called while the index is locked. Null: all documents count.
using ScopeSource = absl::FunctionRef<const Scope*()>;

enum class KeyRight : uint8_t { kRead, kWrite };

inline HeldTokens TokensOf(const CommandContext& c) {
  return c.next == nullptr ? HeldTokens::kAll : HeldTokens::kNone;
}

// Returns null, with the error replied, where there are no indexes to be had.
SearchControl* NeedSearch(CommandContext& c);

// Returns whether the user has the right to every key that the definition's prefixes cover.
bool HasRight(const CommandContext& c, const Definition& definition, KeyRight right);
// The same; replies NOPERM and logs the denial if not.
bool NeedRight(CommandContext& c, const Definition& definition, KeyRight right);

// The indexes as one command sees them.
struct Indexes {
  SearchControl& control;
  std::shared_ptr<const Catalog> catalog;
  // Null unless the command may ask the other nodes of a cluster, which transactions and scripts may not.
  std::shared_ptr<Coordinator> cluster;
};

enum class Freshness : uint8_t {
  kOwn,     // the node's own catalog
  kLatest,  // with what the other nodes that answer have
  kAgreed,  // the same, and they must be a majority: for a change
};

// Returns nullopt with the error replied.
std::optional<Indexes> NeedIndexes(CommandContext& c, Freshness freshness);
// Makes `changed` the catalog of the node, or of its cluster, and replies. Requires indexes of Freshness::kAgreed.
void CommitCatalog(CommandContext& c, const Indexes& indexes, Catalog changed);

struct OpenIndex {
  SearchControl& control;
  std::shared_ptr<const Catalog> catalog;
  const CatalogEntry& entry;  // lies in the catalog

  const Definition& definition() const { return *entry.definition; }
};

// Finds an index by its name or alias. Asks the cluster before it gives up. Returns nullopt with the error replied.
std::optional<OpenIndex> Open(CommandContext& c, Indexes& indexes, std::string_view name,
                              KeyRight right);
// Opens the index in argument 1 and calls `use`, which replies unless it returns an error. Calls it again if that is Aborted: the cluster
// has a newer definition.
void UseIndex(CommandContext& c, Freshness freshness, KeyRight right,
              absl::FunctionRef<absl::Status(const Indexes&, const OpenIndex&)> use);
// Returns the error for a command that needs other nodes, but has no Indexes::cluster.
absl::Status NotInTransaction();

// Deletes the keys that are in the index, or will be when its backfill is over; with `slots` only those there. Replicas and the log are
// told each key. Requires every token.
void DeleteDocuments(CommandContext& c, const CatalogEntry& entry, const SlotSet* slots);

// Queries and expressions are parsed and run recursively, and a connection's stack has room for a few levels only.
// Both run their function on a larger stack.
void OnLargeStack(absl::FunctionRef<void()> work);
void RunOnLargeStack(CommandContext& c, Handler handler);
// The same, but only if the query in argument 2 or an expression may be nested deeply.
void RunWithRoomToNest(CommandContext& c, Handler handler);
bool MayNestDeeply(std::span<const std::string_view> args);

// Unavailable becomes CLUSTERDOWN in a cluster. A message that begins with "OOM " has its code already, also if another node sent it.
void ReplyError(CommandContext& c, const absl::Status& status);
void ReplyError(CommandContext& c, std::string_view message);

}  // namespace norn::search
