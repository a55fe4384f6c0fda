#pragma once
// What commands ask of the node's search indexes. Implemented by engine/exec/indexes/index_service.h, and reached through the change listener
// of the keyspaces, so that data which is being loaded has indexes of its own.

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/command/command.h"
#include "engine/search/catalog.h"

namespace norn {

namespace search {
class Cursors;
class Index;
class Pace;
struct WalkScratch;
}  // namespace search

// Outside of transactions and scripts, the dispatcher gives these commands no token; they take one at a time. In a cluster, those that
// change definitions wait for other nodes, and take none.
inline bool TakesOwnTokens(const CommandSpec& spec, bool in_cluster) {
  return spec.placement == Placement::kAllShards && spec.group == "search" &&
         (spec.Has(kReadonly) || (in_cluster && !spec.Has(kAdmin)));
}

// What INFO counts.
enum class SearchEvent : uint8_t { kTimeout, kPartialReply, kShardFailure, kRepeatedPart };
inline constexpr size_t kSearchEvents = 4;

// Which tokens a caller holds.
enum class HeldTokens : uint8_t { kNone, kAll };

class SearchControl {
 public:
  // Parks unless every token is held.
  virtual std::shared_ptr<const search::Catalog> CurrentCatalog(HeldTokens held) = 0;
  // Makes the indexes that are new in `catalog`, extends those with a new definition and drops those that it lacks. Requires every
  // token. Never parks.
  virtual void ReplaceCatalog(search::Catalog catalog) = 0;

  struct View {
    const search::Index& index;
    search::WalkScratch& scratch;
    uint64_t mark;   // for VisitShard
    double scanned;  // the share of the keys that the backfill has read
    bool backfilling;
    bool paused;        // for lack of memory
    uint64_t failures;  // keys left out for a wrong value
    const std::string& last_failure;
    const std::string& last_failed_key;
  };
  // Calls `read` while the index holds every write that was complete before, and does not change. `read` must not wait for a token.
  // NotFound: the index was dropped. Parks.
  virtual absl::Status Read(const search::CatalogEntry& entry, HeldTokens held,
                            absl::FunctionRef<void(const View&)> read) = 0;
  // Helps to fill an index, until its first `fields` fields are complete or the pace stops.
  // ResourceExhausted: it waits for memory. Parks.
  virtual absl::Status AwaitRebuild(const search::CatalogEntry& entry, size_t fields,
                                    HeldTokens held, search::Pace& pace) = 0;

  // Reads these keys into the index again, without the fields of hashes that have expired by then. Returns false if the index was
  // dropped. Parks.
  virtual bool Review(const search::CatalogEntry& entry, HeldTokens held,
                      std::span<const std::string> keys, int64_t expired_up_to_ms) = 0;

  // Calls `visit` under the shard's token. `unchanged`: no indexed key of the shard has changed since the View with this mark. Parks.
  virtual void VisitShard(uint32_t shard, HeldTokens held, uint64_t mark,
                          absl::FunctionRef<void(bool unchanged)> visit) = 0;

  // Calls `use`, which must not park, with the node's cursors. Parks.
  virtual void UseCursors(absl::FunctionRef<void(search::Cursors&)> use) = 0;

  struct Totals {
    uint64_t indexes = 0;
    uint64_t backfilling = 0;
    uint64_t rebuilding = 0;  // those of them that were loaded, and cannot answer yet
    uint64_t paused = 0;
    uint64_t documents = 0;
    uint64_t failures = 0;
    uint64_t used_bytes = 0;
    std::array<uint64_t, kSearchEvents> events = {};
  };
  // Requires every token. Never parks.
  virtual Totals Sum() = 0;
  virtual void Count(SearchEvent event) = 0;

 protected:
  ~SearchControl() = default;
};

class SearchListener : public ChangeListener {
 public:
  virtual SearchControl& control() = 0;
};

// Returns null where keyspaces belong to no node. Needs no token: the listener does not change while a node runs.
SearchControl* SearchOf(const CommandContext& c);

// Returns INFO's lines about search.
std::string SearchFigures(const SearchControl::Totals& totals);
// Returns those lines of INFO, if its arguments ask for them. Requires every token.
std::string SearchInfo(const CommandContext& c);

// Indexes go with their keys. Both require every token.
// Drops the indexes of one database, or of all, after their keys were deleted. In a cluster they stay, empty.
void DropIndexesOf(const CommandContext& c, std::optional<DbIndex> db);
void SwapIndexesOf(const CommandContext& c, DbIndex a, DbIndex b);

}  // namespace norn
