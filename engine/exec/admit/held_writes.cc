#include "engine/exec/admit/held_writes.h"

#include <algorithm>
#include <exception>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/access.h"
#include "engine/exec/admit/queued_commands.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/families/linked_keys.h"
#include "engine/fiber/spawn.h"
#include "engine/session/client_registry.h"

namespace norn {
namespace {

// The end of a copy wakes its waiters. They also wake this often, to check their time limits and
// the free memory.
constexpr Duration kHeldValueRecheck = Duration::Millis(50);
constexpr Duration kHeldValuePatience = Duration::Seconds(5);
// Eviction is slow during a snapshot, which must first take what is evicted.
constexpr Duration kSnapshotReliefWaitMax = Duration::Seconds(30);
// A waiting writer is disconnected after this time. Most clients have given up by then, and their
// connections would pile up.
constexpr Duration kHeldValueWaitMax = Duration::Seconds(60);

// Looks for held values in the partitions whose locks the caller has.
class HeldValueSearch {
 public:
  HeldValueSearch(std::span<const uint32_t> partitions, ExecutorState& state)
      : partitions_(partitions), state_(state) {}

  bool MayFind() const {
    return std::ranges::any_of(partitions_, [this](uint32_t partition) {
      return state_.keyspaces[partition]->MayHoldValues();
    });
  }

  AwaitedValue OfCommand(const CommandSpec& spec, std::span<const std::string_view> args,
                         DbIndex db) const {
    if (!spec.Has(kWrite) && spec.placement != Placement::kScript) return {};
    const bool follows_links = spec.Has(kFollowsLinks) || spec.placement == Placement::kScript;
    for (const KeyPosition& position : FindKeysForAccess(spec, args)) {
      // A value that is only read, deleted or overwritten does not change in place.
      if ((position.flags & kKeyRw) == 0) continue;
      if (AwaitedValue awaited = OfKey(args[position.word], db, follows_links)) return awaited;
    }
    return {};
  }

 private:
  AwaitedValue OfKey(std::string_view name, DbIndex index, bool follows_links) const {
    const Key key = state_.view().MakeKey(name);
    const uint32_t partition = state_.view().ShardOf(key);
    if (std::ranges::find(partitions_, partition) == partitions_.end()) return {};
    Db* const db = state_.keyspaces[partition]->FindDb(index);
    if (db == nullptr) return {};
    if (std::shared_ptr<HeldValue> value = db->HoldBeforeWrite(key)) return {value, partition};
    const EntryRef found = follows_links ? db->Peek(key) : EntryRef();
    if (!found) return {};
    for (const std::string& linked : LinkedKeysOf(*found)) {
      if (AwaitedValue awaited = OfKey(linked, index, false)) return awaited;
    }
    return {};
  }

  const std::span<const uint32_t> partitions_;
  ExecutorState& state_;
};

// Makes a long write wait for memory during a snapshot. Such a write copies several times its size
// into the snapshot, and many may have queued for their locks since the gate admitted them. Returns
// true if it has released the locks and waited.
bool AwaitSnapshotRoom(const CommandRef& command, Session& session, LockSet& locks,
                       ExecutorState& state) {
  constexpr size_t kLongWriteBytes = size_t{16} * 1024;
  const bool is_long =
      command.spec->Has(kRunsMulti)
          ? session.transaction.queued_bytes >= kLongWriteBytes
          : command.spec->Has(kDenyOom) && command.request_bytes >= kLongWriteBytes;
  if (!state.budget.tight || !is_long || session.from_primary || command.spec->Has(kAdmin))
    return false;
  const auto gives_up = [&] {
    const Duration patience =
        state.budget.awaits_relief ? kSnapshotReliefWaitMax : kHeldValuePatience;
    return session.close_after_reply ||
           state.env.clock().Now() - session.last_interaction >= patience;
  };
  RefreshBudget(state);
  if (!state.budget.writes_wait || gives_up()) return false;
  locks.Release();
  AwaitWriteRoom(state, session, *command.spec, kWrite | kDenyOom, SIZE_MAX, gives_up);
  return true;
}

// Parks a writer until another fiber, of any thread, has encoded a held value.
class EncodingWaiter {
 public:
  EncodingWaiter(const AwaitedValue& awaited, LockSet& locks, ExecutorState& state)
      : awaited_(awaited), locks_(locks), state_(state) {}

  // Requires the value's lock, and that the value has not ended. Releases all locks while it is
  // parked, and then takes that one again.
  void Park() {
    if (alive_ == nullptr) WakeAtEnd();
    locks_.Release();
    state_.waits.Of("held_value").Wait(state_.env.clock().Now() + kHeldValueRecheck);
    locks_.Collect({awaited_.partition});
  }

 private:
  void WakeAtEnd() {
    alive_ = std::make_shared<bool>(true);
    awaited_.value->CallAtEnd([&state = state_, alive = std::weak_ptr(alive_)] {
      // A stopping node abandons its copies while it unwinds its fibers, and must post nothing.
      if (alive.expired() || std::uncaught_exceptions() > 0) return;
      PostCall(state.env.executor(), state.index, [&state] { state.waits.WakeAll("held_value"); });
    });
  }

  const AwaitedValue& awaited_;
  LockSet& locks_;
  ExecutorState& state_;
  std::shared_ptr<bool> alive_;  // null until the first Park
};

void CloseWaitingWriter(const Session& session, ExecutorState& state) {
  ++state.stats.memory_budget_disconnections;
  state.log.Warning(
      "The memory budget is short: disconnecting client id={}, whose write has waited {} ms for a "
      "copy of a large value",
      session.id.value, kHeldValueWaitMax.micros() / 1000);
  session.handle->Kill(/*after_reply=*/false);
}

// Waits until the snapshot's own reader has encoded a value that is too large to exist twice. That
// reader may be disconnected if it takes too long. Returns false if the client is closed.
bool AwaitTaken(const AwaitedValue& awaited, const Session& session, EncodingWaiter& waiter,
                ExecutorState& state) {
  const auto is_too_large = [&] {
    return !awaited.value->ended() &&
           awaited.value->value_bytes() >
               std::max(CopiedValueBytesMax(state), state.budget.free_bytes / 4);
  };
  if (!is_too_large()) return true;
  const bool is_client = !session.from_primary && session.handle != nullptr;
  const auto is_closed = [&] { return is_client && session.close_after_reply; };
  env::Executor& executor = state.env.executor();
  const Instant began = state.env.clock().Now();
  SharedSum& blocked_writers = state.memory->buffers().blocked_writers;
  bool is_overdue = false;
  while (is_too_large() && !is_closed()) {
    if (is_client && state.env.clock().Now() - began >= kHeldValueWaitMax)
      CloseWaitingWriter(session, state);
    if (!is_overdue && state.env.clock().Now() - began >= kHeldValuePatience) {
      is_overdue = true;
      blocked_writers.Add(executor, 1);
      ReportShortage(state);
    }
    waiter.Park();
  }
  if (is_overdue) blocked_writers.Add(executor, -1);
  CountMemoryWait(state, began);
  return !is_closed();
}

}  // namespace

AwaitedValue FindHeldValue(const CommandRef& command, DbIndex db,
                           std::span<const uint32_t> partitions, ExecutorState& state) {
  const HeldValueSearch search(partitions, state);
  return search.MayFind() ? search.OfCommand(*command.spec, command.Words(), db) : AwaitedValue();
}

void AwaitEncoded(const AwaitedValue& awaited, Session& session, LockSet& locks,
                  ExecutorState& state) {
  env::Executor& executor = state.env.executor();
  const auto pause = [&] {
    locks.Release();
    executor.Yield();
    locks.Collect({awaited.partition});
  };
  Wait("held_value", session, [&] {
    EncodingWaiter waiter(awaited, locks, state);
    if (!AwaitTaken(awaited, session, waiter, state)) return;
    while (!awaited.value->ended() && !awaited.value->ReadForWriter(pause)) waiter.Park();
  });
  locks.Release();
}

bool AwaitHeldValue(const CommandRef& command, Session& session,
                    std::span<const uint32_t> partitions, LockSet& locks, ExecutorState& state) {
  const CommandSpec& own = *command.spec;
  if ((own.flags & (kWrite | kDenyOom | kRunsMulti)) == 0 && own.placement != Placement::kScript)
    return false;
  if (own.Has(kWholeDbs)) return false;  // a flush or SWAPDB changes no value in place
  const HeldValueSearch search(partitions, state);
  if (!search.MayFind()) return false;
  if (AwaitSnapshotRoom(command, session, locks, state)) return true;
  AwaitedValue awaited;
  ForEachCommandOf(
      command, session, state.keyspaces[0]->database_count(),
      [&](const CommandSpec& spec, std::span<const std::string_view> args, DbIndex db) {
        awaited = search.OfCommand(spec, args, db);
        return !awaited;
      });
  if (!awaited) return false;
  AwaitEncoded(awaited, session, locks, state);
  return true;
}

}  // namespace norn
