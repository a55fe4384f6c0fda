#pragma once
// Coordinator: runs one search command across a cluster, at the node that received it.
//
// Queries are gathered from all slots (engine/command/slot_gather.h). Of a slot that moves key by key, the source lists the keys that it
// has counted, and the target answers for all others.
//
//   C1  All answers come from the same definition of the index.
//
// Definitions. A change first merges the definition tables (engine/search/definition_table.h) of a majority of the shards, and is acknowledged once a majority
// has it. Primaries also exchange definition tables with each other in turn, and whenever a query meets a difference.
//
// Every call parks, and requires that no token is held.

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/request_budget.h"
#include "engine/command/node_control.h"
#include "engine/command/peer_links.h"
#include "engine/env/env.h"
#include "engine/families/search/query_pace.h"
#include "engine/families/search_control.h"
#include "engine/search/definition_table.h"
#include "engine/search/part.h"

namespace norn::search {

class Coordinator {
 public:
  // Requires node.peers(). `durable`: as in PeerLinks::Call.
  Coordinator(NodeControl& node, SearchControl& control, bool durable = false);

  // The node's own, merged with what other nodes have told this coordinator.
  const std::shared_ptr<const Catalog>& catalog() const { return catalog_; }

  // Merges the definitions of all primaries that answer. Unavailable: those are no majority of the shards.
  absl::Status Refresh();
  // Applies to the cluster what differs between the catalogs. Requires a successful Refresh. AlreadyExists: a concurrent change has
  // won. Unavailable: the change may or may not take effect.
  absl::Status Commit(const Catalog& before, const Catalog& changed);
  // Exchanges definitions with one other primary, the next for each `turn`. Does nothing at a replica.
  void Spread(uint64_t turn);

  struct Question {
    PartRequest::Kind kind;
    const CatalogEntry& entry;
    std::string_view name;  // by which the client named the index
    std::span<const std::string_view> args;
    Instant deadline;
    bool may_be_partial;
    bool wants_statistics = false;  // as in PartRequest
    std::string_view statistics = {};
    const SlotSet* slots = nullptr;   // null: all
    RequestBudget* budget = nullptr;  // from which the bytes of the payloads are taken
    ClientWatch* client = nullptr;    // Cancelled ends the question when it has gone
  };
  struct Gathered {
    std::vector<std::string> nodes;     // of each payload; a node may have several
    std::vector<std::string> payloads;  // in the same order at every node, while no slot moves
    std::string warning;                // says what is missing
    bool timed_out = false;
  };
  // Aborted: catalog() has newer definitions, with which the command must begin again. Unavailable: some slots have no answer.
  // ResourceExhausted: the budget is spent. Other errors are those of the command at a shard.
  absl::StatusOr<Gathered> Gather(const Question& question);

 private:
  class Gathering;

  // Returns whether any of it was new.
  absl::StatusOr<bool> Learn(std::string_view encoded);
  using Statuses = std::map<std::string, absl::Status>;  // by node
  // Both learn the definition tables of the nodes. Push sends its own first.
  Statuses Pull(const std::vector<std::string>& nodes);
  Statuses Push(const std::vector<std::string>& nodes);
  Statuses Exchange(const std::vector<std::string>& nodes, const std::vector<std::string>& args);
  absl::Status NeedMajority(const Statuses& statuses);

  env::Env& env_;
  SearchControl& control_;
  PeerLinks& links_;
  const bool durable_;
  std::shared_ptr<const Catalog> catalog_;
};

inline absl::Status DamagedAnswer() { return absl::InternalError("A node sent a damaged answer"); }

// Makes a catalog of a definition table on a stack that has room for it.
absl::StatusOr<Catalog> CatalogOf(const DefinitionTable& definitions, const Catalog& before);

}  // namespace norn::search
