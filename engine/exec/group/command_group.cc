#include "engine/exec/group/command_group.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/command/access.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/group/script_run.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/group_caps.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/pubsub/tracking_word.h"

namespace norn {

CommandGroup::CommandGroup(ExecutorState& state, Runner& runner, LockSet& locks,
                           std::vector<uint32_t>& partitions, Session& session)
    : state_(state),
      runner_(runner),
      locks_(locks),
      partitions_(partitions),
      session_(session),
      client_(TrackedId(session)),
      spares_(EvictsForGrowth(state) && !session.from_primary),
      planned_bytes_(runner.permit().bytes()),
      next_step_bytes_(kSmallRequestBytes.value()) {
  runner.grown_bytes_ = 0;
}

void CommandGroup::Begin() {
  options().locked = partitions_;
  options().effects = &effects_;
  options().spared = spares_ ? &spared_ : nullptr;
  options().has_written = wrote_;
  runner_.BeginGroup();
  effects_.BeginGroup();
}

bool CommandGroup::MakeRoom(bool for_any_partition) {
  // It is not known yet to which groups a script will write.
  if (state_.has_caps && !full_groups_ && !partitions_.empty())
    PropagateAllOf([this] { full_groups_ = runner_.FullGroups(kAllGroups, partitions_); });
  if (has_room_) return *has_room_;
  if (state_.options().maxmemory == 0) return has_room_.emplace(runner_.HasRoom({}));
  if (partitions_.empty()) return runner_.HasRoom({});
  // Memory that was granted in advance to the held partitions says nothing about the others.
  if ((for_any_partition || locks_.may_grow()) && partitions_.size() < state_.shard_count)
    TakeBackRoom(state_, partitions_.front());
  bool has_room = false;
  PropagateAllOf([&] { has_room = runner_.HasRoom(partitions_); });
  return has_room_.emplace(has_room);
}

void CommandGroup::PropagateAllOf(absl::FunctionRef<void()> evict) {
  const bool to_log = to_log_;
  const bool to_replicas = to_replicas_;
  SetPropagation(true, true);
  evict();
  SetPropagation(to_log, to_replicas);
}

std::string CommandGroup::RefusalByCap(const CommandRef& command) {
  // The groups may have changed while Aside had released the locks.
  const GroupSet at_cap = state_.has_caps ? full_groups_.value_or(0) : 0;
  if (at_cap == 0) return {};
  const GroupSet full =
      at_cap & CappedGroupsGrownBy(*command.spec, command.Words(), session_.db, state_);
  return full == 0 ? "" : RefuseForCap(state_, full, partitions_.front(), CapError::kOom);
}

// Evictions reach the replicas ahead of the group's effects. That would change the result of a write
// that has used keys without naming them, such as SWAPDB or SORT with a pattern and STORE.
void CommandGroup::SpareKeysOf(const CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  const bool only_flushes = spec.Has(kWholeDbs) && !spec.Has(kSwapsDbs);
  if (spec.Has(kWrite) && !only_flushes &&
      spec.PlacementOf(command.Words()) == Placement::kAllShards) {
    spared_.AddAll();
  }
  if (command.has_first_key_hash && spec.simple_keys && spec.first_key == spec.last_key)
    return spared_.Add(command.first_key_hash);
  for (const KeyPosition& position : FindKeysForAccess(spec, command.Words()))
    spared_.Add(state_.view().MakeKey(command.words[position.word]).hash);
}

bool CommandGroup::TakeForColdValues(uint64_t bytes) {
  CHECK(!options().has_written);
  if (!state_.budget.on() || session_.from_primary || bytes <= kSmallRequestBytes.value())
    return true;
  if (!AwaitPermit(planned_bytes_ + bytes)) return false;
  planned_bytes_ += bytes;
  return true;
}

bool CommandGroup::TakeForStep(const CommandRef& command) {
  // A group that takes at most this much more than it has planned is never stopped half way.
  constexpr uint64_t kUnplannedBytesMax = uint64_t{6} << 20;
  FollowAllocations(state_);
  uint64_t command_bytes = 0;  // a transaction has planned for its own commands
  if (options().in_script) {
    command_bytes = RequestCost(state_, command.request_bytes, command.word_count);
    if (state_.effect_sink != nullptr) queued_bytes_ += kQueuedArgBytes * (command.word_count + 2);
  }
  const uint64_t effect_bytes = effects_.bytes() + aside_.bytes();
  const uint64_t allocated = runner_.grown_bytes_ + effect_bytes;
  if (allocated + queued_bytes_ + command_bytes < next_step_bytes_) return true;
  // Once the group has ended, its effects are copied twice on their way to the AOF, and once more
  // for replicas. A replica with the same limit needs as many copies.
  const uint64_t copies = kCopiesOfEffects - (state_.condition.replicas != 0 ? 1 : 2);
  const uint64_t step_bytes = kSmallRequestBytes.value();
  const uint64_t later = copies * (effect_bytes + step_bytes) + queued_bytes_ + command_bytes;
  const uint64_t bytes = std::max(later, SaturatingSub(planned_bytes_, allocated));
  const uint64_t unplanned = SaturatingSub(allocated + later, planned_bytes_ + planned_bytes_ / 4);
  if (unplanned == 0 || !AwaitPermit(bytes)) {
    const uint64_t unplanned_max =
        options().has_written ? std::min(kUnplannedBytesMax, state_.budget.budget_bytes / 4) : 0;
    if (unplanned > unplanned_max) return false;
    runner_.permit().Force(bytes);
  }
  next_step_bytes_ = allocated + queued_bytes_ + step_bytes;
  return true;
}

void CommandGroup::WaitWithoutPermit(absl::FunctionRef<void()> wait) {
  const uint64_t bytes = permit_bytes();
  runner_.permit().Release();
  wait();
  // The effects so far will be copied whatever happens next.
  if (bytes != 0 && !AwaitPermit(bytes)) runner_.permit().Force(bytes);
}

// The group keeps its locks, so all its waits together are short.
bool CommandGroup::AwaitPermit(uint64_t bytes) {
  constexpr Duration kWaitMax = Duration::Seconds(2);
  constexpr Duration kPoll = Duration::Millis(1);
  MemoryPermit& permit = runner_.permit();
  env::Clock& clock = state_.env.clock();
  while (!permit.Restate(bytes, Ceiling::kMax)) {
    if (waited_ >= kWaitMax || !FitsAtRest(state_, bytes)) {
      // An eighth more saves passes of defragmentation for the next writes.
      MakeRoomFor(SaturatingSub(bytes, permit.bytes()) + bytes / 8);
      return permit.Restate(bytes, Ceiling::kMax);
    }
    const Instant began = clock.Now();
    runner_.Settle();
    AwaitJournal(state_, session_);
    Wait("memory", session_, [&] { state_.env.executor().Park(clock.Now() + kPoll); });
    CountMemoryWait(state_, began);
    waited_ = waited_ + (clock.Now() - began);
    runner_.ServeVisits(partitions_);
    runner_.RestartClock();
  }
  return true;
}

void CommandGroup::MakeRoomFor(uint64_t bytes) {
  // Before the first write only moves to tier-dir are allowed: the group may still be refused whole.
  if (!spares_ || (!options().has_written && state_.tier == nullptr)) return;
  env::Executor& executor = state_.env.executor();
  const uint64_t before = state_.memory->NodeBytes(executor);
  const uint64_t allowed =
      options().has_written ? std::min(before + evicted_bytes_, DataLimit(state_)) / 5 * 2 : 0;
  runner_.MakeRoomFor(
      {.bytes = bytes, .evicted_bytes_max = SaturatingSub(allowed, evicted_bytes_)});
  evicted_bytes_ += SaturatingSub(before, state_.memory->NodeBytes(executor));
}

void CommandGroup::PassOnDeletions() {
  runner_.RecordDeletions(partitions_);
  runner_.Settle();
  runner_.TellTrackers(partitions_, ClientId{});
}

BusyWith CommandGroup::Grow(std::span<const uint32_t> wanted, bool refusable,
                            absl::FunctionRef<void()> while_waiting) {
  if (NORN_PLANTED("script-lets-go")) Aside([] {});
  runner_.Settle();
  BusyWith busy = BusyWith::kNothing;
  for (const uint32_t partition : wanted) {
    const auto at = std::ranges::lower_bound(partitions_, partition);
    if (at != partitions_.end() && *at == partition) continue;
    Wait("lock", session_, [&] { busy = locks_.Grow(partition, refusable, while_waiting); });
    if (busy != BusyWith::kNothing) break;
    partitions_.insert(at, partition);
  }
  options().locked = partitions_;
  CHECK(runner_.stopped_.has_value());
  runner_.time_.Lap();  // U1 of run/runner.h; the wall clock stands still in a script
  return busy;
}

void CommandGroup::Aside(absl::FunctionRef<void()> wait) {
  const bool to_log = to_log_;
  const bool to_replicas = to_replicas_;
  End();
  locks_.Release();
  wait();
  CollectAgain();
  runner_.RestartClock();
  Begin();
  SetPropagation(to_log, to_replicas);
}

void CommandGroup::AfterYield(bool advances_time) {
  runner_.RestartClock();
  if (advances_time) runner_.told_ = runner_.time_.wall();
}

void CommandGroup::Run(CommandRef command, ReplyWriter& reply) {
  CHECK(options().effects != nullptr);  // the group has begun
  if (command.spec->placement == Placement::kScript) return RunScript(command, reply);
  RouteToOnePartition(command, state_.view());
  if (command.spec->Has(kTakesTokens)) return Aside([&] { runner_.Run(command, session_, reply); });
  const bool writes = command.spec->Has(kWrite);
  if (writes && !TakeFor(command)) return runner_.Refuse(command.spec, kNoRoomInProcess, reply);
  runner_.Run(command, session_, reply);
  options().has_written |= writes;
}

void CommandGroup::RunScript(const CommandRef& command, ReplyWriter& reply) {
  if (state_.monitored) runner_.TellMonitors(command, session_, session_.db);
  std::optional<ScriptCall> call = ScriptCall::Resolve(command, session_, state_, runner_, reply);
  if (!call || call->Run(*this, session_, state_, runner_, reply)) return;
  runner_.Fail(*command.spec, kStrayedText, reply);
}

void CommandGroup::SetPropagation(bool to_log, bool to_replicas) {
  if (to_log == to_log_ && to_replicas == to_replicas_) return;
  TakeAside();
  to_log_ = to_log;
  to_replicas_ = to_replicas;
  options().effects = to_log && to_replicas ? &effects_ : &aside_;
}

void CommandGroup::TakeAside() {
  if (aside_.empty()) return;
  // The log and the replicas agree on what neither gets, but a snapshot has it.
  state_.node.NoteUnreplicatedChange();
  if (to_log_ || to_replicas_) {
    effects_.TakeFrom(aside_, to_log_ ? EffectLog::Audience::kLog : EffectLog::Audience::kReplicas);
  }
  aside_.Clear();
}

void CommandGroup::CollectAgain() {
  // What the primary sent is no client's, and a snapshot may wait for its end.
  const bool may_wait = client_ != ClientId{};
  for (;;) {
    Wait("lock", session_, [this] { locks_.Collect(partitions_); });
    if (!may_wait || state_.write_holds == 0) return;
    locks_.Release();
    state_.waits.Wait("write_hold", session_);
  }
}

void CommandGroup::End() {
  state_.PassEventStop(session_);
  SetPropagation(true, true);
  effects_.EndGroup();
  options().effects = nullptr;
  options().spared = nullptr;
  options().locked = {};
  options().has_written = false;
  wrote_ |= !effects_.empty();
  if (!effects_.empty()) state_.effects.TakeFrom(effects_);
  runner_.EndGroup(partitions_, client_);
}

}  // namespace norn
