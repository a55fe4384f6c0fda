#include "engine/families/slot_erasure.h"

#include <string>
#include <vector>

#include "engine/base/key_slot.h"
#include "engine/base/work.h"

namespace norn {
namespace {

// Outside a cluster, where only a primary or a log asks for it, a database has no tables of slots.
std::vector<std::string> KeysInSlots(const KeyMap& map, const Db& db, uint32_t shard,
                                     const SlotSet& slots) {
  std::vector<std::string> names;
  if (!map.slots) {
    db.ForEach([&](const Entry& entry) {
      if (slots.Contains(KeySlot(entry.key()))) names.emplace_back(entry.key());
    });
    return names;
  }
  for (const SlotId slot : slots) {
    if (map.ShardOfSlot(slot) != shard) continue;
    db.VisitSlot(slot, SIZE_MAX, [&](const Entry& entry) { names.emplace_back(entry.key()); });
  }
  return names;
}

}  // namespace

// An effect is bound to the session's database, so the deletions are propagated like those of expired keys.
void EraseSlots(CommandContext& c, const SlotSet& slots, SlotErasure how) {
  const ExcusedWork in_one_piece;
  c.effect.Nothing();
  for (uint32_t shard = 0; shard < c.keys.map().shard_count; ++shard) {
    Keyspace& keyspace = c.keys.shard(shard);
    for (uint32_t index = 0; index < keyspace.database_count(); ++index) {
      Db* const db = keyspace.FindDb(DbIndex{index});
      if (db == nullptr || (!how.every_db && index != c.session.db.value)) continue;
      for (const std::string& name : KeysInSlots(c.keys.map(), *db, shard, slots)) {
        const Key key = c.keys.MakeKey(name);
        db->Erase(key, db->Peek(key));
        const std::string_view args[] = {"UNLINK", name};
        keyspace.RecordRemoval(db->index(), args);
        if (how.notifies) c.NotifyIn(db->index(), config::kNotifyGeneric, "del", name);
      }
    }
  }
}

}  // namespace norn
