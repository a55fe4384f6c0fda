#include "engine/exec/admit/command_gate.h"

#include <algorithm>
#include <utility>

#include "engine/base/key_slot.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/config/node_timeout.h"
#include "engine/exec/admit/access_gate.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/held_replies.h"
#include "engine/exec/admit/held_writes.h"
#include "engine/exec/admit/lease_wait.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/admit/script_flags.h"
#include "engine/exec/admit/simple_keys.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/partition/partition_prefetch.h"
#include "engine/families/keys/restored_value.h"

namespace norn {
namespace {

// Tells whether a command of kBlocking may block with these arguments.
bool MayWaitForKeys(const CommandRef& command) {
  if (!command.spec->Has(kBlockIsOptional)) return true;
  for (const std::string_view word : command.Words().subspan(1)) {
    if (WordIs(word, "streams")) return false;
    if (WordIs(word, "block")) return true;
  }
  return false;
}

bool FailsOver(const ExecutorState& state) {
  return (state.write_holds & static_cast<uint8_t>(WriteHold::kFailover)) != 0;
}

// Tells whether the runner will check the command's lease under its locks, with a clock that it
// reads anyway.
bool IsFencedLater(const CommandRef& command, const Session& session, const ExecutorState& state) {
  const Placement placement = command.spec->placement;
  return command.has_slot() && !session.transaction.open && placement != Placement::kScript &&
         placement != Placement::kDispatcher &&
         state.fence.refusal == cluster::WriteFence::Refusal::kNone;
}

// With synchronous replication, a command on the whole keyspace needs the lease too.
bool AwaitsLeaseWithoutSlot(const CommandRef& command, const Session& session,
                            const ExecutorState& state) {
  return state.fence.reads && state.routes.is_primary && !command.has_slot() &&
         NeedsLease(command, session) && state.fence.Awaits(state.env.clock().Now());
}

// Tells whether an endpoint serves the command while its own node loads data or lacks its primary:
// PING and channels.
bool IgnoresCondition(const CommandSpec& spec) {
  return spec.Has(kPubSub) || (spec.placement == Placement::kHome && spec.Has(kFast) &&
                               (spec.flags & (kWrite | kReadonly)) == 0);
}

bool IsPlainWithSlot(const CommandRef& command) {
  return command.has_slot() && command.spec->placement == Placement::kKeys &&
         (command.spec->flags & (kPubSub | kAsksCluster)) == 0;
}

bool MayPark(const CommandRef& command) {
  return HasLongPayload(*command.spec, command.Words()) || MayGoOn(command) ||
         (command.spec->Has(kBlocking) && MayWaitForKeys(command));
}

// Tells whether another client may wait for memory. Each waiter keeps a stack and a work area, so
// thousands of them would take the memory that they wait for.
bool HasRoomForWaiter(ExecutorState& state) {
  const size_t waiters = state.memory_queues.writes.size() + state.memory_queues.reads.size();
  if (waiters * kWaiterBytes * state.env.executor().Count() < state.budget.budget_bytes / 8)
    return true;
  RefreshBudget(state);
  return state.budget.pressure == MemoryPressure::kNone;
}

// Tells whether it takes less memory to run the command, and as many like it, than to keep its
// client waiting.
bool IsCheaperToRun(const CommandRef& command, const Session& session, size_t commands_behind) {
  constexpr size_t kCheapBytesMax = size_t{8} * 1024;
  constexpr size_t kCommandBytesMin = 512;
  const size_t bytes = command.request_bytes + session.transaction.queued_bytes;
  return std::max(bytes, kCommandBytesMin) * (commands_behind + 1) <= kCheapBytesMax;
}

}  // namespace

GateResult RefuseForMemory(PreparedCommand& prepared, std::string_view error, Session& session) {
  // A pipelined transaction behind a refused WATCH would run without its condition.
  if (prepared.ref.spec->Has(kWatches)) session.close_after_reply = true;
  prepared.refusal = Refusal(std::string(error));
  return GateResult::kRefused;
}

bool MayGoOn(const CommandRef& command) {
  if (!command.spec->Has(kInSteps)) return false;
  return command.spec->placement == Placement::kScan ||
         (command.word_count > 2 && command.words[2].starts_with('-'));
}

[[gnu::noinline]] const CommandSpec* CommandGate::Resolve(std::span<const std::string_view> words,
                                                          const Session& session,
                                                          PreparedCommand* out) {
  Resolved resolved = state_.names.Resolve(words);
  // A primary propagates some commands (DEL of an expired key) under the table's names, whatever
  // clients call them.
  if (resolved.spec == nullptr && session.from_primary) resolved = ResolveCommand(words);
  if (resolved.spec == nullptr || resolved.unknown_subcommand) {
    out->refused = true;
    out->refusal =
        Refusal(session.authenticated ? UnknownCommandText(words, resolved.unknown_subcommand)
                                      : std::string(kNotLoggedIn));
    return nullptr;
  }
  const CommandSpec* const spec = resolved.spec;
  if (spec->parent == nullptr && spec->subcommands.empty()) names_.Remember(words[0], spec);
  return spec;
}

void CommandGate::Prepare(const RawCommand& raw, const Session& session, PreparedCommand* out) {
  const std::span<const std::string_view> words(raw.words, raw.word_count);
  const CommandSpec* spec = names_.Find(words[0]);
  out->ref.words = raw.words;
  out->ref.word_count = raw.word_count;
  out->ref.request_bytes = raw.request_bytes;
  out->ref.has_first_key_hash = false;
  out->ref.slot = CommandRef::kNoSlot;
  out->may_join_wave = false;
  if (spec == nullptr) spec = Resolve(words, session, out);
  out->ref.spec = spec;
  if (spec == nullptr) return;
  if (state_.cluster_mode && RouteInStableSlot(session, out->ref)) {
    out->refused = out->redirected = false;
    out->may_join_wave = true;
    return;
  }
  Ask(session, out);
  if (out->refused) return;
  if (__builtin_expect(HasOneKeyFirst(*spec), 1)) {
    const Key key = state_.key_map.MakeKey(words[1]);
    out->ref.RouteByKey(key, state_.key_map);
    out->may_join_wave = true;
  } else {
    out->may_join_wave = RouteToOnePartition(out->ref, state_.view());
  }
  if ((spec->flags & (kBlocking | kInSteps | kTakesPayload | kPubSub)) != 0 &&
      (MayPark(out->ref) || (spec->Has(kPubSub) && state_.budget.tight)))  // PacePublisher
    out->may_join_wave = false;
  // A wave checks the lease only for a command with a slot.
  if (AwaitsLeaseWithoutSlot(out->ref, session, state_)) out->may_join_wave = false;
}

bool CommandGate::RouteInStableSlot(const Session& session, CommandRef& command) const {
  const CommandSpec& spec = *command.spec;
  if (!HasOneKeyFirst(spec) ||
      (spec.flags & (kBlocking | kInSteps | kTakesPayload | kPubSub | kAsksCluster)) != 0)
    return false;
  if (!session.unrestricted || session.from_primary || !state_.condition.usual()) return false;
  // The runner checks the lease (IsFencedLater).
  if (state_.fence.reads && state_.fence.refusal != cluster::WriteFence::Refusal::kNone)
    return false;
  if (command.word_count < 2 || !PassesGates(spec, command.word_count, session)) return false;
  const Key key = state_.key_map.MakeKey(command.words[1]);
  // A single shard does not store its keys by slot, and a command may reach beyond its key there.
  const bool is_single = state_.single_server;
  if (is_single && (spec.Has(kFollowsLinks) || spec.place != nullptr)) return false;
  const SlotId slot = is_single ? KeySlot(key.bytes) : key.slot;
  if (!state_.stable_slots.Contains(slot)) return false;
  command.rights = session.rights;
  command.slot = slot.value;
  command.spans_slots = false;
  command.RouteByKey(key, state_.key_map);
  return true;
}

void CommandGate::Ask(const Session& session, PreparedCommand* out) {
  const CommandSpec& spec = *out->ref.spec;
  const bool usual = (!state_.cluster_mode && state_.condition.usual()) || session.from_primary;
  out->ref.rights = session.rights;
  out->refused = !usual || !PassesGates(spec, out->ref.word_count, session);
  out->redirected = false;
  if (out->refused || !session.unrestricted) AskClosely(session, out);
}

[[gnu::noinline]] void CommandGate::AskClosely(const Session& session, PreparedCommand* out) {
  const CommandSpec& spec = *out->ref.spec;
  if (!out->refused && session.authenticated && MayRun(out->ref, session, state_)) return;
  // In a cluster nearly every command gets here, and only its slot can refuse it.
  if (state_.cluster_mode && session.unrestricted && state_.condition.usual() &&
      !state_.fence.reads && PassesGates(spec, out->ref.word_count, session)) {
    Refusal refusal = RedirectBeforeLocks(out->ref, session, state_);
    out->redirected = !refusal.empty();
    out->refused = out->redirected || (own_keys_only_ && !IsPlainWithSlot(out->ref));
    if (out->redirected) out->refusal = std::move(refusal);
    return;
  }
  // The fast check has failed, but the full checks decide: they may still allow a protected
  // command.
  out->refusal = Refusal(RefusalText(spec, out->ref.Words(), session, state_));
  if (out->refusal.empty() && !MayRun(out->ref, session, state_))
    out->refusal.text = is_tentative_ ? "NOPERM" : AccessText(out->ref, session, state_);
  // An endpoint runs a subscriber's refused command at its own node, and its clients get no redirects.
  if (out->refusal.empty() && session.endpoint.client != nullptr) {
    out->refusal.text = SubscriberText(spec, session);
  }
  if (out->refusal.empty() && state_.cluster_mode) {
    out->refusal = RedirectBeforeLocks(out->ref, session, state_);
    out->redirected = !out->refusal.empty();
  }
  if (out->refusal.empty()) {
    out->refusal.text = RedirectToPrimaryText(spec, session, state_.condition);
    out->redirected = !out->refusal.empty();
  }
  if (out->refusal.empty()) out->refusal.text = SubscriberText(spec, session);
  if (out->refusal.empty() && !(out->ref.has_slot() && AwaitsRole(spec, state_)) &&
      !(session.endpoint.client != nullptr && IgnoresCondition(spec))) {
    out->refusal.text = ConditionText(spec, session, state_.condition);
  }
  if (out->refusal.empty()) out->refusal.text = HealthText(spec, session, state_);
  if (state_.fence.reads && out->refusal.empty() && !IsFencedLater(out->ref, session, state_)) {
    out->refusal.text = EarlyFenceText(out->ref, session);
  }
  out->refused = !out->refusal.empty() || (own_keys_only_ && !IsPlainWithSlot(out->ref));
}

std::string CommandGate::EarlyFenceText(const CommandRef& command, const Session& session) const {
  if (session.from_primary || !NeedsLease(command, session)) return {};
  if (FailsOver(state_) || IsHeld(command, session)) return {};  // checked after its wait
  // A transaction is refused whole, so its scripts cannot run until they write.
  const bool write = (FlagsWithQueue(*command.spec, session) & kWrite) != 0 ||
                     (state_.fence.StopsCommits() && command.spec->Has(kRunsMulti) &&
                      QueuesWritingScript(session, state_));
  return FenceText(write, session, state_, state_.env.clock().Now());
}

// ---- waiting ----

std::optional<CommandGate::Hold> CommandGate::FindHold(const CommandRef& command,
                                                       const Session& session) const {
  const Pause pause = state_.PauseInForce();
  if (pause.mode != PauseMode::kNone && IsPaused(command, session, pause.mode))
    return Hold{"pause", pause.until};
  if (IsHeld(command, session) && !IsQueued(*command.spec, session)) return Hold{"slot"};
  return std::nullopt;
}

GateResult CommandGate::AwaitHolds(PreparedCommand& prepared, Session& session) {
  while (const std::optional<Hold> hold = FindHold(prepared.ref, session)) {
    if (hold->reason == "slot") {
      const GateResult result = AwaitSlot(prepared, session);
      if (result != GateResult::kRun) return result;
    } else if (!state_.waits.Wait(hold->reason, session, hold->until)) {
      return GateResult::kClosed;
    } else if (state_.slot_rules && !state_.condition.usual()) {
      // The node may have become a replica, whose redirect precedes its other errors.
      Ask(session, &prepared);
      if (prepared.refused) return GateResult::kRefused;
    }
  }
  return GateResult::kRun;
}

GateResult CommandGate::Admit(PreparedCommand& prepared, size_t commands_behind, Session& session,
                              const ReplySink& sink) {
  if (session.from_primary) return GateResult::kRun;
  if (!AwaitMemory(prepared.ref, commands_behind, session, sink)) return GateResult::kClosed;
  const CommandSpec& spec = *prepared.ref.spec;
  if (state_.budget.exhausted && MayKeepMemory(spec) && !IsQueued(spec, session))
    return RefuseForMemory(prepared, OutOfMemoryText(state_), session);
  return AwaitHolds(prepared, session);
}

GateResult CommandGate::Lock(PreparedCommand& prepared, const std::vector<uint32_t>& partitions,
                             LockSet& locks, Session& session) {
  const CommandRef& command = prepared.ref;
  const bool is_client = !session.from_primary;
  // An EXEC with watches cannot be refused with BUSY, because ending the watches needs the locks
  // too.
  const bool refusable = is_client && (!command.spec->Has(kRunsMulti) || session.watched.empty());
  PrefetchPartitions(partitions, state_);
  if (command.spec->placement == Placement::kKeys) locks.KeepCopies();
  // A command waits for tier-dir once, so that a full node cannot starve it.
  for (bool may_await_tier = state_.tier != nullptr;;) {
    const std::string_view busy = AwaitLocks(locks, partitions, refusable, session);
    if (!busy.empty()) {
      prepared.refusal = Refusal(std::string(busy));
      return GateResult::kRefused;
    }
    if (is_client) PrefetchTables(partitions, state_, session.db);
    if (std::exchange(may_await_tier, false) &&
        AwaitTier(command, session, partitions, locks, state_))
      continue;
    if (AwaitHeldValue(command, session, partitions, locks, state_)) {
      if (is_client && session.close_after_reply) return GateResult::kClosed;
      continue;
    }
    // A pause or a handover waits only for the commands that held their locks when it began.
    if (!is_client || !FindHold(command, session)) return GateResult::kRun;
    locks.Release();
    const GateResult result = AwaitHolds(prepared, session);
    if (result != GateResult::kRun) return result;
  }
}

std::string_view AwaitLocks(LockSet& locks, const std::vector<uint32_t>& partitions, bool refusable,
                            Session& session) {
  BusyWith busy = BusyWith::kNothing;
  Wait("lock", session, [&] { busy = locks.TryCollect(partitions, refusable); });
  return busy == BusyWith::kNothing ? std::string_view() : BusyText(busy);
}

bool CommandGate::AwaitMemory(const CommandRef& command, size_t commands_behind, Session& session,
                              const ReplySink& sink) {
  if (!state_.budget.writes_wait || IsQueued(*command.spec, session)) return true;
  if (command.spec->Has(kImportsSlots)) PaceImport(state_, session, command.request_bytes);
  if (IsCheaperToRun(command, session, commands_behind) && !HasRoomForWaiter(state_)) return true;
  AwaitWriteRoom(state_, session, *command.spec, FlagsWithScripts(command, session, state_),
                 commands_behind + command.word_count, [&sink] { return sink.Gone(); });
  return !sink.Gone();
}

bool CommandGate::IsPaused(const CommandRef& command, const Session& session,
                           PauseMode mode) const {
  // A failover takes the lease away, which reads need too under synchronous replication.
  if (state_.fence.reads && FailsOver(state_) && NeedsLease(command)) return true;
  return HeldByPause(FlagsWithScripts(command, session, state_), mode);
}

bool CommandGate::IsHeld(const CommandRef& command, const Session& session) const {
  if (session.from_primary) return false;
  if (!command.has_slot()) return AwaitsLeaseWithoutSlot(command, session, state_);
  return AwaitsLease(command, session, state_) || IsHeldApartFromLease(command, session);
}

bool CommandGate::IsHeldApartFromLease(const CommandRef& command, const Session& session) const {
  if (AwaitsRole(*command.spec, state_)) return true;
  if (state_.single_server && !ReasonToWait(command, session, state_).empty()) return true;
  return !state_.routes.held.empty() && state_.routes.held.Contains(SlotId{command.slot});
}

GateResult CommandGate::AwaitSlot(PreparedCommand& prepared, Session& session) {
  const Instant began = state_.env.clock().Now();
  while (IsHeld(prepared.ref, session)) {
    const bool has_slot = prepared.ref.has_slot();
    const bool awaits_lease = !has_slot || AwaitsLease(prepared.ref, session, state_);
    Instant until = awaits_lease ? state_.fence.awaited_until : Instant::Never();
    std::string reason =
        state_.single_server && has_slot ? ReasonToWait(prepared.ref, session, state_) : "";
    if (!reason.empty() && !awaits_lease) {
      until = began + config::LongNodeTimeout(state_.options());
      if (state_.env.clock().Now() >= until) {
        session.close_after_reply = MayBeReplaced(state_);
        prepared.refused = true;
        prepared.refusal = Refusal(std::move(reason));
        return session.close_after_reply ? GateResult::kClosed : GateResult::kRefused;
      }
    }
    if (!state_.waits.Wait("slot", session, until)) return GateResult::kClosed;
    Ask(session, &prepared);
    if (prepared.refused) return GateResult::kRefused;
  }
  return GateResult::kRun;
}

}  // namespace norn
