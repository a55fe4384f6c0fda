#include "net/migration/migration_context.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/exec/indexes/index_service.h"

namespace norn::net {

using cluster::ClusterNode;
using cluster::MigrationRow;
using cluster::MigrationState;
using cluster::SlotSet;

bool MigrationContext::Leads() {
  return member()->view().self().is_primary() && !replication.following();
}

bool MigrationContext::MayWrite() { return Leads() && Now() < member()->Fence().until; }

size_t MigrationContext::DropKeys(SlotId slot, DbIndex index,
                                  std::span<const std::string_view> names) {
  CHECK(node.env().executor().Current() == 0);
  ExecutorState& state = node.state(0);
  const uint32_t shard = state.key_map.ShardOfSlot(slot);
  Keyspace& keyspace = *state.keyspaces[shard];
  Db* const db = index.value < keyspace.database_count() ? keyspace.FindDb(index) : nullptr;
  if (db == nullptr) return 0;
  size_t dropped = 0;
  for (const std::string_view name : names) {
    const Key key = keyspace.MakeKey(name);
    const EntryRef found = db->Peek(key);
    if (!found) continue;
    keyspace.RecordDeletion(index, "DEL", name);
    db->Erase(key, found);
    ++dropped;
  }
  if (dropped == 0) return 0;
  if (state.condition.replica) replication.sync().NoteUnownedKeysDropped();
  if (!keyspace.deletions().empty()) state.effects.TakeFrom(keyspace.deletions());
  if (!state.effects.empty() && state.effect_sink != nullptr)
    state.effect_sink->Accept(state.effects);
  if (state.indexes->active()) state.indexes->Publish(std::vector<uint32_t>{shard});
  return dropped;
}

std::string_view MigrationContext::OutcomeOf(const SlotSet& slots, const ClusterNode* source,
                                             uint64_t epoch) {
  size_t kept = 0;
  size_t passed_on = 0;
  for (const SlotId slot : slots) {
    const ClusterNode* owner = view().OwnerOf(slot);
    // The slot belongs to a node other than the one that gave it up: this shard took it, and may have passed it on. Or this node
    // itself took it, though it may be in the same shard (RejoinShard).
    bool his = owner == nullptr || source == nullptr ||
               (owner->shard == source->shard && owner != &view().self());
    if (!his && epoch != 0) {
      const std::optional<uint64_t> claimed = view().ClaimedWith(slot);
      if (!claimed) return {};
      // The claim predates the source's ownership: this node was partitioned meanwhile (slot_migration.h, G4).
      his = *claimed <= epoch;
    }
    ++(his ? kept : passed_on);
  }
  if (kept == 0) return kSlotsTaken;
  return passed_on > 0 ? kSlotsMixed : kSlotsDropped;
}

// Looks for a replica that may become this shard's next primary and would miss what is sent to replicas now.
bool MigrationContext::LacksReplica() {
  const cluster::Topology& view = member()->view();
  const auto living = std::ranges::count_if(
      view.ReplicasOf(view.self().id),
      [](const ClusterNode* node) { return node->health != cluster::Health::kFailed; });
  return static_cast<ptrdiff_t>(replication.OnlineReplicas().size()) < living;
}

// A command for this node's replicas: CLUSTER SYNCSLOTS verb [node] range ...
std::vector<std::string_view> SlotOrder(std::string_view verb, const SlotSet& slots,
                                        std::string_view node, std::vector<std::string>& room) {
  room.clear();
  for (const cluster::SlotRange& range : slots.Ranges()) {
    room.push_back(fmt::format("{}-{}", range.first.value, range.last.value));
  }
  std::vector<std::string_view> words = {"CLUSTER", "SYNCSLOTS", verb, node};
  words.insert(words.end(), room.begin(), room.end());
  return words;
}

// Called once per migration, when it has finished.
void MigrationContext::CountEnded(const MigrationRow& row) {
  switch (row.state) {
    case MigrationState::kSuccess:
      ++totals.done;
      return;
    case MigrationState::kCancelled:
      ++totals.cancelled;
      return;
    default:
      ++totals.failed;
      totals.last_error = fmt::format("{}: {}", row.name, row.message);
      return;
  }
}

}  // namespace norn::net
