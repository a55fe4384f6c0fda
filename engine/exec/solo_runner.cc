#include "engine/exec/solo_runner.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/knob.h"
#include "engine/command/blocking.h"
#include "engine/command/errors.h"
#include "engine/exec/admit/cross_slot.h"
#include "engine/exec/admit/few_partitions.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/held_replies.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/group/command_group.h"
#include "engine/exec/group/debug_session.h"
#include "engine/exec/group/script_run.h"
#include "engine/exec/group/transaction.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/run/billing.h"
#include "engine/exec/run/blocking.h"
#include "engine/exec/run/long_read.h"
#include "engine/exec/summary/partition_summary.h"
#include "engine/exec/upkeep.h"
#include "engine/families/keys/scan_commands.h"

namespace norn {
namespace {

// A command that walks the partitions yields after this many.
constexpr int kPartitionsAtOnce = 16;
// This many blocked commands keep their fibers, so that the workers of a busy queue do not pay for
// a new fiber with each element.
constexpr Knob kBlockedFibers("blocked-fibers", 8);

}  // namespace

bool SoloRunner::Lock(CommandRef& command, const std::vector<uint32_t>& partitions, LockSet& locks,
                      Session& session, ReplyWriter& reply) {
  PreparedCommand prepared{.ref = command};
  const GateResult result = gate_.Lock(prepared, partitions, locks, session);
  if (result == GateResult::kRefused) RefuseCommand(prepared, session, state_, runner_, reply);
  command = prepared.ref;
  return result == GateResult::kRun;
}

void SoloRunner::RunWithLocks(CommandRef command, Session& session, ReplyWriter& reply) {
  const bool whole = command.spec->placement == Placement::kAllShards;
  if (whole && RunOnFewPartitions(command, session, reply)) return;
  if (HasPauses(*command.spec)) return RunLongRead(command, {}, session, reply);
  const std::vector<uint32_t> partitions = OwnPartitionsOf(command, state_.view());
  if (command.spec->Has(kWholeDbs)) {
    NextStep flush;
    RunOnPartitions(command, partitions, &flush, session, reply);
    if (flush.awaits_freeing && !session.from_primary) FreeAllDeleted(state_);
    return;
  }
  if (!MayFollowLinks(*command.spec, state_.key_map) || partitions.size() == state_.shard_count) {
    return RunOnPartitions(command, partitions, nullptr, session, reply);
  }
  NextStep with_every_partition;
  RunOnPartitions(command, partitions, &with_every_partition, session, reply);
  if (with_every_partition.asked) RunAgain(command, session, reply);
}

void SoloRunner::RunOnPartitions(CommandRef command, const std::vector<uint32_t>& partitions,
                                 NextStep* next, Session& session, ReplyWriter& reply) {
  LockSet locks(state_.env.executor(), state_.partitions);
  locks.UsePool();
  if (!Lock(command, partitions, locks, session, reply)) return;
  KeyWait wait;
  RunOptions options{.locked = partitions, .next_step = next};
  // A command on channels changes no keyspace, so the runner need not visit each partition.
  if (command.spec->Has(kPubSub) && partitions.size() == state_.shard_count)
    options.locked = options.locked.first(1);
  if (command.spec->Has(kBlocking) && !session.from_primary) options.key_wait = &wait;
  std::vector<uint32_t> occupied;
  if (command.spec->few_partitions == FewPartitions::kOccupied && state_.summary != nullptr)
    options.locked = next->occupied = occupied = state_.summary->Occupied();
  runner_.RunLocked(command, options, session, reply);
  if (!occupied.empty()) state_.summary->ForgetBlank(state_, occupied);
  if (wait.asked) AwaitKeys(command, std::move(wait), locks, session, reply);
}

void SoloRunner::RunAgain(CommandRef command, Session& session, ReplyWriter& reply) {
  const std::vector<uint32_t> partitions = PartitionsOf(command, state_.view());
  LockSet locks(state_.env.executor(), state_.partitions);
  locks.UsePool();
  if (!Lock(command, partitions, locks, session, reply)) return;
  runner_.RunLocked(command, {.locked = partitions, .skip_monitor = true}, session, reply);
}

void SoloRunner::RunLongRead(CommandRef command, RunOptions options, Session& session,
                             ReplyWriter& reply) {
  const std::vector<uint32_t> partitions = PartitionsOf(command, state_.view());
  options.locked = partitions;
  MemoryTurn turn;
  bool lacks_turn = false;
  bool has_waited = false;
  for (int start = 1;;) {
    if (lacks_turn) {
      if (reply.out().empty()) reply.out().Release();
      session.handle->OnReplyGrowth();
      turn.AwaitForReply(state_, session, [this] { return sink_->Gone(); });
      has_waited = true;
    }
    LockSet locks(state_.env.executor(), state_.partitions);
    locks.UsePool();
    if (!Lock(command, partitions, locks, session, reply)) break;
    LongRead read(state_, runner_, locks, partitions, command, session, reply,
                  start == LongRead::kStartsMax);
    read.set_turn(&turn, /*may_wait=*/!has_waited);
    options.read_pause = &read;
    if (runner_.RunLocked(command, options, session, reply)) break;
    lacks_turn = read.lacks_turn();
    if (!lacks_turn) ++start;
  }
  turn.Release(state_);
}

void SoloRunner::RunWithOwnLocks(const CommandRef& command, Session& session, ReplyWriter& reply) {
  constexpr int kAttemptsMax = 4;
  const bool may_repeat = command.spec->Has(kRetriedAfterOom);
  const size_t begin = reply.out().size();
  MemoryTurn turn;
  for (int attempt = 1;; ++attempt) {
    if (may_repeat && (attempt > 1 || RequestsTakeTurns(state_))) {
      turn.AwaitForRequest(state_, session, [this] { return sink_->Gone(); });
    }
    const uint64_t contended = state_.budget.contended_requests;
    NextStep without_locks;
    runner_.RunLocked(command, {.next_step = &without_locks}, session, reply);
    turn.Release(state_);
    if (!may_repeat || attempt == kAttemptsMax || contended == state_.budget.contended_requests)
      return;
    if (reply.out().exceeded() || !reply.out().view().substr(begin).starts_with("-OOM ")) return;
    reply.out().Truncate(begin);
  }
}

void SoloRunner::RunInSteps(CommandRef command, Session& session, ReplyWriter& reply) {
  NextStep next;
  next.shard = command.partition;
  int partitions = 0;      // since the last yield
  bool is_sparse = false;  // the scan has met an empty partition
  do {
    // A partition that fits into one step takes little time.
    const bool goes_on_there = next.begun && next.shard == command.partition;
    if (goes_on_there || ++partitions > kPartitionsAtOnce) {
      state_.env.executor().Yield();
      partitions = 0;
    }
    is_sparse |= next.met_empty_shard;
    if (is_sparse && !goes_on_there) SkipEmptyPartitions(session.db, next);
    next.asked = false;
    command.partition = next.shard;
    const size_t step_begin = reply.out().size();
    LockSet locks(state_.env.executor(), state_.partitions);
    const std::string_view busy = AwaitLocks(locks, {next.shard}, /*refusable=*/true, session);
    if (!busy.empty()) {
      if (!reply.out().exceeded()) reply.out().Truncate(reply_begin_);
      return runner_.Refuse(command.spec, busy, reply);
    }
    runner_.RunLocked(command, {.next_step = &next}, session, reply);
    if (runner_.taken_back()) return reply.out().Truncate(next.begun ? reply_begin_ : step_begin);
    if (next.begun && reply.errors() > 0 && !reply.out().exceeded()) {
      // The slot has gone, or the type has changed: the error alone is the reply.
      const std::string error(reply.out().view().substr(step_begin));
      reply.out().Truncate(reply_begin_);
      reply.Raw(error);
    }
  } while (next.asked && !sink_->Gone() && !reply.out().exceeded());
}

// ---- commands that use the summary ----

bool SoloRunner::RunOnFewPartitions(CommandRef command, Session& session, ReplyWriter& reply) {
  if (state_.summary == nullptr) return false;
  const FewPartitions which = command.spec->few_partitions;
  if (which == FewPartitions::kAll || which == FewPartitions::kOfPattern ||
      which == FewPartitions::kOccupied)
    return false;
  const bool counts_keys = which == FewPartitions::kKeyCount || which == FewPartitions::kRandomKey;
  if (!counts_keys && which != FewPartitions::kFigures) {
    const std::vector<uint32_t> partitions = FewPartitionsOf(command, session, state_.view());
    RunOnPartitions(command, partitions, nullptr, session, reply);
    return true;
  }
  LockSet locks(state_.env.executor(), state_.partitions);
  if (!RefreshSummary(command, counts_keys, locks, session, reply)) return true;
  NextStep next;
  next.key_count = state_.summary->KeyCount(session.db);
  next.shard = PartitionSummary::kGuardPartition;
  if (which == FewPartitions::kRandomKey && next.key_count > 0) {
    next.shard = state_.summary->RandomPartition(session.db, state_.keyspaces[next.shard]->prng());
    locks.Release();
    if (!Lock(command, {next.shard}, locks, session, reply)) return true;
  }
  command.partition = next.shard;
  runner_.RunLocked(command, {.next_step = &next}, session, reply);
  locks.Release();
  if (!next.asked) return true;
  // RANDOMKEY found no live key in its partition.
  RunLongRead(command, {.skip_monitor = true}, session, reply);
  return true;
}

bool SoloRunner::RefreshSummary(CommandRef& command, bool key_counts_only, LockSet& locks,
                                Session& session, ReplyWriter& reply) {
  PartitionSummary& summary = *state_.summary;
  const auto scope =
      key_counts_only ? PartitionSummary::Scope::kKeyCounts : PartitionSummary::Scope::kAllFigures;
  const std::vector<uint32_t> guard = {PartitionSummary::kGuardPartition};
  if (!Lock(command, guard, locks, session, reply)) return false;
  // Like every command, this one evicts first.
  if (CountsWrites(state_)) runner_.Perform([&] { runner_.FitsMemory(*command.spec, guard); });
  if (summary.TryRefresh(state_, scope)) return true;
  // If keys are added and removed all the time, only all locks together give the counts of one
  // moment.
  std::vector<uint32_t> partitions = summary.Outdated(scope);
  if (partitions.size() > state_.shard_count / 4) partitions = EveryPartition(state_.shard_count);
  for (;; partitions = EveryPartition(state_.shard_count)) {
    locks.Release();
    if (!Lock(command, partitions, locks, session, reply)) return false;
    if (summary.Refresh(state_, scope, partitions)) break;
  }
  locks.Release();
  return Lock(command, guard, locks, session, reply);
}

// A key that exists during the whole scan is in a partition that the summary counts or has flagged.
void SoloRunner::SkipEmptyPartitions(DbIndex db, NextStep& next) {
  if (state_.summary == nullptr) return;
  LockSet guard(state_.env.executor(), state_.partitions);
  if (!guard.TryTake(PartitionSummary::kGuardPartition)) return;
  state_.summary->TryRefresh(state_, PartitionSummary::Scope::kKeyCounts);
  const uint32_t partition =
      state_.summary->NextWithKeys(db, next.shard).value_or(state_.shard_count - 1);
  if (partition == next.shard) return;
  next.shard = partition;
  next.position = FirstScanCursorOf(partition);
}

// ---- scripts ----

void SoloRunner::RunScript(CommandRef command, std::span<const RawCommand> behind, Session& session,
                           ReplyWriter& reply) {
  if (state_.monitored) runner_.TellMonitors(command, session, session.db);
  const bool debugs =
      session.script_debug != ScriptDebug::kNo && !command.spec->Has(kCallsFunction);
  if (debugs && command.spec->Has(kNamesScript)) {
    return runner_.Fail(*command.spec, "ERR Please use EVAL instead of EVALSHA for debugging",
                        reply);
  }
  std::optional<ScriptCall> call = ScriptCall::Resolve(command, session, state_, runner_, reply);
  if (!call) return;
  runner_.permit().Release();  // the interpreter asks for the arguments itself
  bool wrote = false;
  for (bool done = false; !done;) {
    MemoryTurn turn;
    const absl::Cleanup release = [&] { turn.Release(state_); };
    call->set_turn(&turn);
    if (state_.budget.tight && !session.from_primary &&
        (call->needs_turn() || RequestsTakeTurns(state_))) {
      turn.AwaitForRequest(state_, session, [this] { return sink_->Gone(); });
    }
    std::vector<uint32_t> partitions =
        debugs ? EveryPartition(state_.shard_count) : call->Partitions(state_);
    LockSet locks(state_.env.executor(), state_.partitions);
    if (call->NeedsLock(state_)) locks.AllowGrowth(state_.env.clock().Wall());
    if (!Lock(command, partitions, locks, session, reply)) return;
    if (partitions.size() > 1) ++state_.stats.multi_shard_commands;
    CommandGroup group(state_, runner_, locks, partitions, session);
    Refusal redirect;
    runner_.Perform([&] {
      redirect = runner_.SlotRefusal(command, session, runner_.MomentOf(command, session));
      if (!redirect.empty()) return;
      call->Prefetch(ScriptCall::Part::kPlaces, session, state_);
      if (!behind.empty() && partitions.size() == state_.shard_count) {
        ScriptCall::PrefetchNext({behind[0].words, behind[0].word_count}, session, state_);
      }
      group.Begin();
      done = debugs ? DebugScript(*call, group, session, reply)
                    : call->Run(group, session, state_, runner_, reply);
      group.End();
    });
    if (!redirect.empty()) return runner_.Refuse(command.spec, redirect, reply);
    wrote = group.wrote();
    if (!call->AwaitCopy(session, locks, state_)) return;
  }
  script_fenced_ = call->fenced();
  if (script_fenced_ && !reply.out().exceeded() &&
      runner_.GivesBack(ErrorOfReply(reply.out().view().substr(reply_begin_)))) {
    return reply.out().Truncate(reply_begin_);
  }
  if (wrote && !session.from_primary && !script_fenced_)
    AnswerIfKept(reply_begin_, session, state_, reply);
}

// The client gets the debugger's lines before the reply, and is closed after the reply.
bool SoloRunner::DebugScript(ScriptCall& call, CommandGroup& group, Session& session,
                             ReplyWriter& reply) {
  ByteBuffer result;
  ReplyWriter writer(result, session.resp);
  DebugSession debug(group, session, state_, runner_, reply);
  const bool done = call.Run(group, session, state_, runner_, writer, &debug);
  reply.Raw(result.view());
  reply_begin_ = 0;
  session.script_debug = ScriptDebug::kNo;
  session.close_after_reply = true;
  return done;
}

// ---- commands that wait for keys ----

void SoloRunner::AwaitKeys(const CommandRef& command, KeyWait wait, LockSet& locks,
                           Session& session, ReplyWriter& reply) {
  auto blocked = std::make_unique<BlockedCommand>(state_, command, session, std::move(wait),
                                                  PartitionsOf(command, state_.view()));
  const bool suspends = state_.blocked_commands.size() >= kBlockedFibers.value() &&
                        CanSuspend(command.words, session, *sink_);
  if (suspends) blocked->CopyArgs();
  locks.Release();
  runner_.permit().Release();
  // Sends the replies to the earlier commands of the pipeline.
  if (!sink_->Drain()) blocked->Unblock(BlockedCall::End::kClosed);
  if (!suspends) return AwaitBlocked(*blocked, session, reply);
  reply_begin_ = reply.out().size();
  blocked->Suspend(*sink_);
  sink_->Suspend(command.words, std::move(blocked));
}

void SoloRunner::AwaitBlocked(BlockedCommand& blocked, Session& session, ReplyWriter& reply) {
  reply_begin_ = reply.out().size();
  // Await also leaves the queues of the keys, so it runs for a client that has left, too.
  Wait("keys", session, [&] { blocked.Await(); });
  runner_.Perform([&] { ReplyToBlocked(blocked, session, reply); });
}

void SoloRunner::ReplyToBlocked(const BlockedCommand& blocked, Session& session,
                                ReplyWriter& reply) {
  const CommandRef& command = blocked.command();
  session.wrote |= AwaitsLog(command, state_.ReadsAwaitLog());
  if (GivesBackBlocked(blocked)) return;
  if (blocked.served()) return reply.Raw(blocked.reply());
  switch (blocked.end()) {
    case BlockedCall::End::kClosed:
      return;
    case BlockedCall::End::kError:
      ++state_.stats.commands[command.spec->id].calls;
      return runner_.Refuse(command.spec, blocked.error(), reply);
    case BlockedCall::End::kRoleChange:
      if (const std::string redirect =
              RedirectToPrimaryText(*command.spec, session, state_.condition);
          !redirect.empty()) {
        return runner_.Refuse(command.spec, redirect, reply);
      }
      session.close_after_reply = true;
      ++state_.stats.commands[command.spec->id].calls;
      return runner_.Refuse(command.spec, kUnblockedByRole, reply);
    case BlockedCall::End::kTimeout:
      if (command.spec->Has(kRepliesAtTimeout)) return RunAgain(blocked.command(), session, reply);
      ++state_.stats.commands[command.spec->id].calls;
      ++state_.stats.commands_processed;
      Bill(state_, session, *command.spec, command.request_bytes, Duration());
      CountIfCrossSlot(command, session, state_);
      return reply.NullArray();
  }
}

// A served command's error that the sink takes back is always a refusal under the locks: no
// blocking handler replies such an error.
bool SoloRunner::GivesBackBlocked(const BlockedCommand& blocked) {
  std::string_view error;
  if (blocked.served()) {
    error = ErrorOfReply(blocked.reply());
  } else if (blocked.end() == BlockedCall::End::kError) {
    error = blocked.error().text;
  } else if (blocked.end() == BlockedCall::End::kRoleChange) {
    error = kUnblockedByRole;
  }
  return !error.empty() && runner_.GivesBack(error, blocked.command().Words());
}

}  // namespace norn
