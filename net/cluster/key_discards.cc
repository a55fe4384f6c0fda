#include "net/cluster/key_discards.h"

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/command/errors.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/token_set.h"

namespace norn::net {
namespace {

constexpr Duration kDiscardCommitMax = Duration::Seconds(1);
// CLUSTER SYNCSLOTS verb source slot [db key ...]
constexpr size_t kFenceArgs = 5;

}  // namespace

bool KeyDiscards::Run(const cluster::ClusterCall& call) {
  const bool fences = WordIs(call.words[2], "fence") && call.words.size() == kFenceArgs;
  const bool discards = (WordIs(call.words[2], "discard") || WordIs(call.words[2], "reconcile")) &&
                        call.words.size() > kFenceArgs + 1;
  if (!fences && !discards) return false;
  const std::optional<uint64_t> number = ParseUint64(call.words[4]);
  std::string_view error = "ERR Invalid or out of range slot";
  std::vector<std::string_view> kept;
  if (number && *number < kSlotCount) {
    error = RunUnderToken(call, SlotId{static_cast<uint16_t>(*number)}, &kept);
  }
  // Also if nothing was deleted: an earlier attempt may have done that.
  if (error.empty() && discards) {
    ground_.node.AwaitAnswerable();
    ground_.node.journal().Settle();
    const bool committed =
        ground_.replication.sync().AwaitCommitted(ground_.Now() + kDiscardCommitMax);
    if (!committed || !ground_.MayWrite()) error = "ERR replicas do not answer";
  }
  if (!error.empty()) {
    call.reply.Error(error);
  } else if (kept.empty()) {
    call.reply.Ok();
  } else {
    call.reply.Array(kept.size());
    for (const std::string_view key : kept) call.reply.Bulk(key);
  }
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

void KeyDiscards::NoteWritten(SlotId slot, DbIndex db, std::string_view key) {
  if (NORN_PLANTED("source-always-counts")) return;
  auto& written = FencesBeside(slot)[slot].written[db.value];
  if (!written.contains(key)) written.emplace(key);
}

void KeyDiscards::OnRoutes(const cluster::SlotRoutes& routes) {
  const std::set<SlotId> before = std::exchange(imported_, {});
  for (const auto& [slot, source] : routes.importing) {
    if (routes.is_primary) imported_.insert(slot);
  }
  for (const SlotId slot : before) {
    if (imported_.contains(slot)) continue;
    SpawnFiber(ground_.node.env().executor(), [this, slot] {
      ExecutorState& state = ground_.node.state(0);
      TokenSet tokens(state.env.executor(), state.shards);
      tokens.Collect({state.key_map.ShardOfSlot(slot)});
      const auto fence = FencesBeside(slot).find(slot);
      if (fence != FencesBeside(slot).end()) fence->second.written.clear();
    });
  }
}

std::map<SlotId, KeyDiscards::SlotFence>& KeyDiscards::FencesBeside(SlotId slot) {
  const auto executor = static_cast<uint32_t>(ground_.node.env().executor().Current());
  return fences_[ground_.node.state(executor).key_map.ShardOfSlot(slot)];
}

std::string_view KeyDiscards::RunUnderToken(const cluster::ClusterCall& call, SlotId slot,
                                            std::vector<std::string_view>* kept) {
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
    return current ? Discard(call, slot, kept) : kMoveOvertaken;
  }
  if (call.session.id < fence.client) return kMoveOvertaken;
  fence.client = call.session.id;
  fence.may_discard = true;
  return {};
}

std::string_view KeyDiscards::Discard(const cluster::ClusterCall& call, SlotId slot,
                                      std::vector<std::string_view>* kept) {
  const std::optional<uint64_t> number = ParseUint64(call.words[kFenceArgs]);
  const auto names = call.words.subspan(kFenceArgs + 1);
  const auto is_of_slot = [slot](std::string_view name) { return KeySlot(name) == slot; };
  if (!number || *number > UINT32_MAX || !std::ranges::all_of(names, is_of_slot))
    return kSyntaxError;
  const DbIndex db{static_cast<uint32_t>(*number)};
  const auto& written = FencesBeside(slot)[slot].written;
  const auto newer = WordIs(call.words[2], "reconcile") ? written.find(db.value) : written.end();
  std::vector<std::string_view> stale;
  for (const std::string_view name : names) {
    (newer != written.end() && newer->second.contains(name) ? *kept : stale).push_back(name);
  }
  if (const size_t dropped = ground_.DropKeys(slot, db, stale); dropped > 0) {
    ground_.log().Notice("Deleted {} keys of slot {} whose move broke off: node {} still has them.",
                         dropped, slot.value, call.words[3]);
  }
  return {};
}

}  // namespace norn::net
