#include "net/migration/key_discards.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/errors.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

constexpr Duration kDiscardCommitMax = Duration::Seconds(1);
// CLUSTER SYNCSLOTS verb source slot [db key ...]
constexpr size_t kFenceArgs = 5;
constexpr Duration kCountKeysMax = Duration::Seconds(2);

// Unimplemented: the node does not know the command. Unauthenticated: it does not allow it.
absl::StatusOr<uint64_t> AskCount(RespClient& client, std::span<const std::string_view> args,
                                  Instant deadline) {
  const std::optional<Reply> reply = AskPeer(client, args, deadline);
  if (!reply) return absl::UnavailableError("it does not answer");
  if (const std::optional<uint64_t> count = ParseUint64(reply->text)) return *count;
  if (reply->text.starts_with("NOPERM") || reply->text.starts_with("NOAUTH")) {
    return absl::UnauthenticatedError(reply->text);
  }
  if (reply->text.starts_with("ERR syntax") || reply->text.starts_with("ERR unknown")) {
    return absl::UnimplementedError(reply->text);
  }
  return absl::UnavailableError(reply->text);
}

}  // namespace

bool KeyDiscards::Run(const cluster::ClusterCall& call) {
  const bool fences = WordIs(call.words[2], "fence") && call.words.size() == kFenceArgs;
  const bool discards = WordIs(call.words[2], "reconcile") && call.words.size() > kFenceArgs + 1;
  if (!fences && !discards) return false;
  const std::optional<uint64_t> number = ParseUint64(call.words[4]);
  std::string_view error = "ERR Invalid or out of range slot";
  std::vector<std::string_view> kept;
  if (number && *number < kSlotCount) {
    error = RunUnderToken(call, SlotId{static_cast<uint16_t>(*number)}, &kept);
  }
  // Also if nothing was deleted: an earlier attempt may have done that.
  if (error.empty() && discards) {
    context_.node.AwaitAnswerable();
    context_.node.journal().Settle();
    const bool committed =
        context_.replication.sync().AwaitCommitted(context_.Now() + kDiscardCommitMax);
    if (!committed || !context_.MayWrite()) error = "ERR replicas do not answer";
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
  const auto executor = static_cast<uint32_t>(context_.node.env().executor().Current());
  SlotFence& fence = FencesBeside(slot)[slot];
  auto& written =
      (context_.node.state(executor).routes.is_primary ? fence.written : fence.inherited)[db.value];
  if (!written.contains(key)) written.emplace(key);
}

void KeyDiscards::OnRoutes(const cluster::SlotRoutes& routes) {
  const std::set<SlotId> before = std::exchange(imported_, {});
  const bool inherits = !std::exchange(has_routes_, true) || !routes.is_primary;
  std::erase_if(may_lack_keys_, [&](SlotId slot) { return !routes.importing.contains(slot); });
  for (const auto& [slot, source] : routes.importing) {
    imported_.insert(slot);
    if (inherits) may_lack_keys_.insert(slot);
  }
  const bool is_demoted = std::exchange(was_primary_, routes.is_primary) && !routes.is_primary;
  for (const SlotId slot : before) {
    const bool is_open = imported_.contains(slot);
    if (is_open && !is_demoted) continue;
    SpawnFiber(context_.node.env().executor(), [this, slot, is_open] {
      ExecutorState& state = context_.node.state(0);
      LockSet tokens(state.env.executor(), state.partitions);
      tokens.Collect({state.key_map.ShardOfSlot(slot)});
      const auto fence = FencesBeside(slot).find(slot);
      if (fence == FencesBeside(slot).end()) return;
      KeysByDatabase written = std::exchange(fence->second.written, {});
      if (!is_open) return fence->second.inherited.clear();
      for (auto& [db, names] : written) fence->second.inherited[db].merge(names);
    });
  }
}

std::map<SlotId, KeyDiscards::SlotFence>& KeyDiscards::FencesBeside(SlotId slot) {
  const auto executor = static_cast<uint32_t>(context_.node.env().executor().Current());
  return fences_[context_.node.state(executor).key_map.ShardOfSlot(slot)];
}

std::string_view KeyDiscards::RunUnderToken(const cluster::ClusterCall& call, SlotId slot,
                                            std::vector<std::string_view>* kept) {
  ExecutorState& state = context_.node.state(0);
  LockSet tokens(state.env.executor(), state.partitions);
  tokens.Collect({state.key_map.ShardOfSlot(slot)});
  if (!context_.MayWrite() || state.write_holds != 0) return "ERR this node cannot write now";
  const cluster::ClusterNode* const owner = context_.view().OwnerOf(slot);
  if (owner == nullptr || owner == &context_.view().self() || owner->id.view() != call.words[3]) {
    return "ERR the slot has another owner";  // F3
  }
  if (context_.list.Busy(cluster::SlotSet::OfRange({slot, slot}))) {
    return "ERR the slot is being moved by CLUSTER MIGRATESLOTS";
  }
  if (assigning_.contains(slot)) return "ERR the slot is being assigned to this node";  // F5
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

// F4
bool KeyDiscards::HasNewerCopy(SlotId slot, DbIndex db, std::string_view name) {
  const auto is_among = [&](const KeysByDatabase& keys) {
    const auto names = keys.find(db.value);
    return names != keys.end() && names->second.contains(name);
  };
  const SlotFence& fence = FencesBeside(slot)[slot];
  if (is_among(fence.written)) return true;
  if (!is_among(fence.inherited)) return false;
  const ExecutorState& state = context_.node.state(0);
  const Keyspace& keyspace = *state.keyspaces[state.key_map.ShardOfSlot(slot)];
  const Db* const found = keyspace.FindDb(db);
  return found != nullptr && found->Peek(keyspace.MakeKey(name));
}

std::string_view KeyDiscards::Discard(const cluster::ClusterCall& call, SlotId slot,
                                      std::vector<std::string_view>* kept) {
  const std::optional<uint64_t> number = ParseUint64(call.words[kFenceArgs]);
  const auto names = call.words.subspan(kFenceArgs + 1);
  const auto is_of_slot = [slot](std::string_view name) { return KeySlot(name) == slot; };
  if (!number || *number > UINT32_MAX || !std::ranges::all_of(names, is_of_slot))
    return kSyntaxError;
  const DbIndex db{static_cast<uint32_t>(*number)};
  std::vector<std::string_view> stale;
  for (const std::string_view name : names) {
    (HasNewerCopy(slot, db, name) ? *kept : stale).push_back(name);
  }
  if (!stale.empty()) may_lack_keys_.insert(slot);
  if (const size_t dropped = context_.DropKeys(slot, db, stale); dropped > 0) {
    context_.log().Notice(
        "Deleted {} keys of slot {} whose move broke off: node {} still has them.", dropped,
        slot.value, call.words[3]);
  }
  return {};
}

// ---- F5 ----

KeyDiscards::Assignment::Assignment(KeyDiscards& discards, const cluster::ClusterCall& call)
    : discards_(discards), slot_(discards.AssignedSlot(call)) {
  if (!slot_) return;
  discards_.assigning_.insert(*slot_);
  const std::string error = discards_.CheckOwnerIsEmpty(*slot_);
  refused_ = !error.empty();
  if (refused_) call.reply.Error(error);
}

KeyDiscards::Assignment::~Assignment() {
  if (slot_) discards_.assigning_.erase(discards_.assigning_.find(*slot_));
}

std::optional<SlotId> KeyDiscards::AssignedSlot(const cluster::ClusterCall& call) {
  if (call.order != ClusterOrder::kSetSlot || call.session.from_primary) return std::nullopt;
  const bool to_self = call.words.size() > 4 && WordIs(call.words[3], "node") &&
                       call.words[4] == context_.view().self().id.view();
  const std::optional<uint64_t> number = ParseUint64(call.words[2]);
  if (!to_self || !number || *number >= kSlotCount) return std::nullopt;
  const SlotId slot{static_cast<uint16_t>(*number)};
  return imported_.contains(slot) ? std::optional(slot) : std::nullopt;
}

std::string KeyDiscards::CheckOwnerIsEmpty(SlotId slot) {
  if (!may_lack_keys_.contains(slot) || context_.view().OwnShardHas(slot)) return {};
  const cluster::ClusterNode* const node = context_.view().OwnerOf(slot);
  const std::optional<PeerNode> owner =
      node == nullptr ? std::nullopt : context_.peers.Find(node->id.view());
  if (!owner || !owner->norn) return {};  // other servers have no keys dropped
  const absl::StatusOr<uint64_t> count = CountKeysAt(*owner, slot);
  if (count.ok() && *count == 0) return {};
  if (absl::IsUnauthenticated(count.status()) || absl::IsUnimplemented(count.status())) {
    context_.peers.Warn(
        fmt::format("Taking slot {} without checking that node {} has no keys of it left: {}",
                    slot.value, owner->id, MessageOf(count.status())));
    return {};
  }
  const std::string reason =
      count.ok() ? fmt::format("node {} still has {} of its keys. Move them with MIGRATE first.",
                               owner->id, *count)
                 : fmt::format(
                       "node {} may still have keys of it ({}). Try again, or give them up by "
                       "running CLUSTER SETSLOT {} STABLE first.",
                       owner->id, MessageOf(count.status()), slot.value);
  context_.peers.Warn(fmt::format("Refused to take slot {}: {}", slot.value, reason));
  return fmt::format("ERR Can't assign hashslot {} to this node: {}", slot.value, reason);
}

absl::StatusOr<uint64_t> KeyDiscards::CountKeysAt(const PeerNode& owner, SlotId slot) {
  const Instant deadline = context_.Now() + kCountKeysMax;
  absl::StatusOr<RespClient> client = DialPeer(
      tls_, context_.peers, owner,
      {.credentials = NodeCredentials(context_.options()), .kind = LinkKind::kKeys}, deadline);
  if (!client.ok()) return client.status();
  const std::string self = context_.view().self().id.str();
  const std::string number = std::to_string(slot.value);
  const std::string_view remaining[] = {"CLUSTER", "SYNCSLOTS", "REMAINING", self, number};
  return AskCount(*client, remaining, deadline);
}

}  // namespace norn::net
