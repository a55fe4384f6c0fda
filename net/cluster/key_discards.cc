#include "net/cluster/key_discards.h"

#include <algorithm>

#include "engine/base/number.h"
#include "engine/command/errors.h"
#include "engine/shard/index_service.h"
#include "engine/shard/token_set.h"

namespace norn::net {
namespace {

constexpr Duration kDiscardCommitMax = Duration::Seconds(1);
// CLUSTER SYNCSLOTS verb source slot [db key ...]
constexpr size_t kFenceArgs = 5;

}  // namespace

bool KeyDiscards::Run(const cluster::ClusterCall& call) {
  const bool fences = WordIs(call.words[2], "fence") && call.words.size() == kFenceArgs;
  const bool discards = WordIs(call.words[2], "discard") && call.words.size() > kFenceArgs + 1;
  if (!fences && !discards) return false;
  const std::optional<uint64_t> number = ParseUint64(call.words[4]);
  std::string_view error = "ERR Invalid or out of range slot";
  if (number && *number < kSlotCount) {
    error = RunUnderToken(call, SlotId{static_cast<uint16_t>(*number)});
  }
  // Also if nothing was deleted: an earlier attempt may have done that.
  if (error.empty() && discards) {
    ground_.node.AwaitAnswerable();
    ground_.node.journal().Settle();
    const bool committed =
        ground_.replication.sync().AwaitCommitted(ground_.Now() + kDiscardCommitMax);
    if (!committed || !ground_.MayWrite()) error = "ERR replicas do not answer";
  }
  error.empty() ? call.reply.Ok() : call.reply.Error(error);
  return true;
}

bool KeyDiscards::AdmitKey(SlotId slot, ClientId client) {
  std::map<SlotId, SlotFence>& fences = FencesBeside(slot);
  const auto fence = fences.find(slot);
  if (fence == fences.end()) return true;
  if (client < fence->second.client) return false;  // F1
  fence->second.may_discard = false;                // F2
  return true;
}

std::map<SlotId, KeyDiscards::SlotFence>& KeyDiscards::FencesBeside(SlotId slot) {
  const auto executor = static_cast<uint32_t>(ground_.node.env().executor().Current());
  return fences_[ground_.node.state(executor).key_map.ShardOfSlot(slot)];
}

std::string_view KeyDiscards::RunUnderToken(const cluster::ClusterCall& call, SlotId slot) {
  ExecutorState& state = ground_.node.state(0);
  TokenSet tokens(state.env.executor(), state.shards);
  tokens.Collect({state.key_map.ShardOfSlot(slot)});
  if (!ground_.MayWrite() || state.write_holds != 0) return "ERR this node cannot write now";
  const cluster::ClusterNode* const owner = ground_.view().OwnerOf(slot);
  if (owner == nullptr || owner == &ground_.view().self() || owner->id.view() != call.words[3]) {
    return "ERR the slot has another owner";  // F3
  }
  if (ground_.list.Busy(cluster::SlotSet::OfRange({slot, slot}))) {
    return "ERR the slot is being moved by CLUSTER MIGRATESLOTS";
  }
  SlotFence& fence = FencesBeside(slot)[slot];
  if (call.words.size() > kFenceArgs) {
    const bool current = fence.client == call.session.id && fence.may_discard;
    return current ? Discard(call, slot) : kMoveOvertaken;
  }
  if (call.session.id < fence.client) return kMoveOvertaken;
  fence = {.client = call.session.id, .may_discard = true};
  return {};
}

std::string_view KeyDiscards::Discard(const cluster::ClusterCall& call, SlotId slot) {
  ExecutorState& state = ground_.node.state(0);
  const uint32_t shard = state.key_map.ShardOfSlot(slot);
  Keyspace& keyspace = *state.keyspaces[shard];
  const std::optional<uint64_t> number = ParseUint64(call.words[kFenceArgs]);
  const auto names = call.words.subspan(kFenceArgs + 1);
  const auto is_of_slot = [slot](std::string_view name) { return KeySlot(name) == slot; };
  if (!number || !std::ranges::all_of(names, is_of_slot)) return kSyntaxError;
  const DbIndex index{static_cast<uint32_t>(*number)};
  Db* const db = *number < keyspace.database_count() ? keyspace.FindDb(index) : nullptr;
  if (db == nullptr) return {};
  size_t dropped = 0;
  for (const std::string_view name : names) {
    const Key key = keyspace.MakeKey(name);
    const EntryRef found = db->FindAny(key);
    if (!found) continue;
    keyspace.RecordDeletion(index, "DEL", name);
    db->Erase(key, found);
    ++dropped;
  }
  if (dropped == 0) return {};
  if (!keyspace.deletions().empty()) state.effects.TakeFrom(keyspace.deletions());
  if (!state.effects.empty() && state.effect_sink != nullptr)
    state.effect_sink->Accept(state.effects);
  if (state.indexes->active()) state.indexes->Publish(std::vector<uint32_t>{shard});
  state.log.Notice("Deleted {} keys of slot {} whose move broke off: node {} still has them.",
                   dropped, slot.value, call.words[3]);
  return {};
}

}  // namespace norn::net
