// Deletes the keys of slots that this node does not own any more, in portions between which clients are served, or all keys at once.

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/plant.h"
#include "engine/shard/index_service.h"
#include "engine/shard/routing.h"
#include "engine/shard/token_set.h"
#include "net/cluster/cluster.h"

namespace norn::net {
namespace {

// Keys for whose deletion clients wait at once.
constexpr size_t kDropKeys = 1000;

// Up to `count_max` of the slot's keys, of all databases, told to replicas and log key by key. Returns how many went.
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
      db->Erase(key, db->FindAny(key));
    }
    cleared += some.size();
  }
  return cleared;
}

}  // namespace

// Only keys of a slot that is not open are dropped (MayDrop), so those that are left would become part of the next import.
bool Cluster::IsChangingHands(SlotId slot) {
  if (migrations_.Busy(cluster::SlotSet::OfRange({slot, slot}))) return true;
  const auto has_it = [slot](const cluster::SlotSet* slots) { return slots->Contains(slot); };
  const auto drops_it = [slot](const cluster::MemberAction& next) {
    const auto* drop = std::get_if<cluster::member_action::DropSlots>(&next);
    return drop != nullptr && cluster::ToSet(drop->slots).Contains(slot);
  };
  return keys_.KeysInSlot(slot, std::nullopt) > 0 &&
         (std::ranges::any_of(dropping_, has_it) || std::ranges::any_of(actions_, drops_it) ||
          std::ranges::any_of(turns_, drops_it));
}

// Clients are let in again and again: meanwhile a slot may have become this node's, or be on its way here.
bool Cluster::MayDrop(SlotId slot) const {
  if (NORN_PLANTED("keys-stay")) return false;
  const cluster::ClusterNode* owner = member_->view().OwnerOf(slot);
  return owner != &member_->view().self() && !member_->slots().importing().contains(slot) &&
         !member_->slots().migrating().contains(slot);
}

void Cluster::DropSlots(const cluster::SlotSet& slots, Spare spare) {
  if (state().single_server) return;  // keys are not kept by slot, and none is served now
  const auto running = dropping_.insert(dropping_.end(), &slots);
  const absl::Cleanup ended = [&] { dropping_.erase(running); };
  uint64_t dropped = 0;
  std::optional<SlotId> next = slots.NextFrom(0);
  while (next) {
    TokenSet tokens(node_.env().executor(), state().shards);
    tokens.Collect(EveryShard(state().shard_count));
    const cluster::SlotSet imports =
        spare == Spare::kImports ? migrations_.imports().importing() : cluster::SlotSet();
    for (size_t left = kDropKeys; next && left > 0;) {
      const SlotId slot = *next;
      Keyspace& keyspace = keys_.KeyspaceOf(slot);
      const bool may = MayDrop(slot) && !imports.Contains(slot);
      const size_t cleared = may ? ClearSomeOf(keyspace, slot, left) : 0;
      if (cleared > 0 && state().condition.replica) node_.NoteUnreplicatedChange();
      if (!keyspace.deletions().empty()) state().effects.TakeFrom(keyspace.deletions());
      dropped += cleared;
      left -= cleared;
      if (left > 0) next = slots.NextFrom(slot.value + 1u);
    }
    if (!state().effects.empty() && state().effect_sink != nullptr) {
      state().effect_sink->Accept(state().effects);
    }
    if (state().indexes->active()) state().indexes->Publish(EveryShard(state().shard_count));
  }
  if (dropped > 0) {
    state().log.Notice("Deleted {} keys in {} slots that are no longer owned by this node.",
                       dropped, slots.count());
  }
}

void Cluster::DropAllKeys() {
  const std::string_view words[] = {"FLUSHALL"};
  const StreamCommand flush{.words = words};
  replication_.sync().data_id().Discard();
  replication_.RunAsOrder({&flush, 1});
  replication_.sync().data_id().Renew();
}

}  // namespace norn::net
