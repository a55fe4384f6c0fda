#include "net/cluster/slot_dropper.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/plant.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/partition/lock_set.h"

namespace norn::net {
namespace {

// The number of keys that are deleted in one batch, while clients wait.
constexpr size_t kDropKeys = 1000;

// Deletes up to `count_max` of the slot's keys, in all databases, and sends each deletion to the replicas and the log.
// Returns the number deleted.
size_t ClearSomeOf(Keyspace& keyspace, SlotId slot, size_t count_max) {
  size_t cleared = 0;
  for (uint32_t i = 0; i < keyspace.database_count() && cleared < count_max; ++i) {
    Db* db = keyspace.FindDb(DbIndex{i});
    if (db == nullptr) continue;
    const bool whole = db->CountInSlot(slot) <= count_max - cleared;
    std::vector<std::string> some;
    db->VisitSlot(slot, count_max - cleared, [&](const Entry& entry) {
      keyspace.RecordDeletion(DbIndex{i}, "DEL", entry.key());
      if (!whole) some.emplace_back(entry.key());
    });
    if (whole) cleared += db->ClearSlot(slot, Db::Free::kLater);
    for (const std::string& name : some) {
      const Key key = keyspace.MakeKey(name);
      db->Erase(key, db->Peek(key));
    }
    cleared += some.size();
  }
  return cleared;
}

}  // namespace

bool SlotDropper::IsDropping(SlotId slot) const {
  return std::ranges::any_of(
      dropping_, [slot](const cluster::SlotSet* slots) { return slots->Contains(slot); });
}

// Clients run between batches: meanwhile this node may have become a slot's owner, or begun to import it.
bool SlotDropper::MayDrop(SlotId slot) const {
  if (NORN_PLANTED("keys-stay")) return false;
  const cluster::ClusterNode* owner = context_.member->view().OwnerOf(slot);
  return owner != &context_.member->view().self() &&
         !context_.member->slots().importing().contains(slot) &&
         !context_.member->slots().migrating().contains(slot);
}

void SlotDropper::DropSlots(const cluster::SlotSet& slots, Spare spare) {
  if (context_.state().single_server) return;  // keys are not kept by slot, and none is served now
  const auto running = dropping_.insert(dropping_.end(), &slots);
  const absl::Cleanup ended = [&] { dropping_.erase(running); };
  uint64_t dropped = 0;
  std::optional<SlotId> next = slots.NextFrom(0);
  while (next) {
    LockSet tokens(context_.node.env().executor(), context_.state().partitions);
    tokens.Collect(EveryPartition(context_.state().shard_count));
    const cluster::SlotSet imports =
        spare == Spare::kImports ? context_.migrations.imports().importing() : cluster::SlotSet();
    for (size_t left = kDropKeys; next && left > 0;) {
      const SlotId slot = *next;
      Keyspace& keyspace = keys_.KeyspaceOf(slot);
      const bool may = MayDrop(slot) && !imports.Contains(slot);
      const size_t cleared = may ? ClearSomeOf(keyspace, slot, left) : 0;
      if (cleared > 0 && context_.state().condition.replica) {
        context_.replication.sync().NoteUnownedKeysDropped();
      }
      if (!keyspace.deletions().empty()) context_.state().effects.TakeFrom(keyspace.deletions());
      dropped += cleared;
      left -= cleared;
      if (left > 0) next = slots.NextFrom(slot.value + 1u);
    }
    if (!context_.state().effects.empty() && context_.state().effect_sink != nullptr) {
      context_.state().effect_sink->Accept(context_.state().effects);
    }
    if (context_.state().indexes->active())
      context_.state().indexes->Publish(EveryPartition(context_.state().shard_count));
  }
  if (dropped > 0) {
    context_.state().log.Notice(
        "Deleted {} keys in {} slots that are no longer owned by this node.", dropped,
        slots.count());
  }
}

void SlotDropper::DropAllKeys() {
  const std::string_view words[] = {"FLUSHALL"};
  const StreamCommand flush{.words = words};
  context_.replication.sync().data_id().Discard();
  context_.replication.RunAsOrder({&flush, 1});
  context_.replication.sync().data_id().Renew();
}

}  // namespace norn::net
