#include "engine/exec/partition/local_keys.h"

#include <algorithm>

#include "engine/command/access.h"
#include "engine/command/command.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/keyspace/keyspace.h"
#include "engine/session/session.h"

namespace norn {
namespace {

constexpr uint64_t kLocalKeyOverheadBytes = 80;  // the estimated size of a std::set node

}  // namespace

void LocalKeys::Add(DbIndex db, std::string_view key) {
  if (keys_.emplace(key, db.value).second) used_bytes_ += kLocalKeyOverheadBytes + key.size();
}

std::set<LocalKeys::Name>::iterator LocalKeys::Erase(std::set<Name>::iterator at) {
  used_bytes_ -= kLocalKeyOverheadBytes + at->first.size();
  return keys_.erase(at);
}

void LocalKeys::Remove(std::string_view key) {
  if (keys_.empty()) return;
  auto at = keys_.lower_bound(Name(key, 0));
  while (at != keys_.end() && at->first == key) at = Erase(at);
}

void LocalKeys::Clear() {
  keys_.clear();
  used_bytes_ = 0;
}

LocalKeys::Sweep LocalKeys::ExpireSome(Keyspace& keyspace, int64_t now_ms, size_t count) {
  const Moment moment{.now_ms = now_ms, .touch = false, .count = false};
  Sweep sweep;
  auto at = keys_.lower_bound(cursor_);
  for (; at != keys_.end() && sweep.visited < count; ++sweep.visited) {
    Db* const db = keyspace.FindDb(DbIndex{at->second});
    const KeyMap key_map{.hash_seed = keyspace.hash_seed(), .slots = keyspace.slots()};
    if (db != nullptr && db->Find(key_map.MakeKey(at->first), moment)) {
      ++at;
    } else {
      at = Erase(at);
      ++sweep.removed;
    }
  }
  cursor_ = at == keys_.end() ? Name() : *at;
  return sweep;
}

void NoteReplicaWrite(ExecutorState& state, const CommandSpec& spec,
                      std::span<const std::string_view> args, const Session& session,
                      std::span<const uint32_t> held) {
  const auto has_none = [&](uint32_t partition) {
    return state.partitions[partition]->local_keys().empty();
  };
  if (session.from_primary && std::ranges::all_of(held, has_none)) return;
  if (spec.Has(kSwapsDbs)) {
    for (const uint32_t partition : held) state.partitions[partition]->local_keys().Clear();
    return;
  }
  const KeyspaceView keys = state.view();
  for (const KeyPosition& position : FindKeysForAccess(spec, args)) {
    const Key key = keys.MakeKey(args[position.word]);
    const uint32_t partition = keys.ShardOf(key);
    if (std::ranges::find(held, partition) == held.end()) continue;
    LocalKeys& local = state.partitions[partition]->local_keys();
    if (session.from_primary) {
      local.Remove(key.bytes);
      continue;
    }
    const Db* const db = std::as_const(*state.keyspaces[partition]).FindDb(session.db);
    if (db == nullptr || !db->Peek(key)) local.Add(session.db, key.bytes);
  }
}

}  // namespace norn
