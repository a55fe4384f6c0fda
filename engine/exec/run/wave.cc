#include "engine/exec/run/wave.h"

#include <algorithm>
#include "engine/base/plant.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/held_replies.h"
#include "engine/exec/admit/held_writes.h"
#include "engine/exec/admit/lease_wait.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/partition_prefetch.h"
#include "engine/exec/run/key_prefetch.h"

namespace norn {
namespace {

void NoteCommand(const CommandRef& command, const ExecutorState& state, Session& session) {
  session.last_command = command.spec;
  session.wrote |= AwaitsLog(command, state.ReadsAwaitLog());
  ++session.commands_processed;
}

}  // namespace

size_t Wave::TakeLocks(std::span<CommandRef> commands, bool uses_copies) {
  if (state_.single()) return locks_.Take(0) ? commands.size() : 0;
  size_t count = 0;
  for (CommandRef& command : commands) {
    command.reads_copy = uses_copies && copies_.MayServeGet(command);
    if (!command.reads_copy && !locks_.Take(command.partition)) {
      if (count > 0) break;
      copies_.NoteContended(command);
      if (!locks_.TakeContended(command.partition)) return 0;
      runner_.RestartClock();
    }
    ++count;
  }
  for (const CommandRef& next : commands.subspan(count, std::min(count, commands.size() - count))) {
    if (!uses_copies || !copies_.MayServeGet(next)) PrefetchPartition(next.partition, state_);
  }
  return count;
}

[[gnu::always_inline]] inline Wave::Need Wave::RunOne(const CommandRef& command, Session& session,
                                                      ReplyWriter& reply) {
  NoteCommand(command, state_, session);
  if (ChangesHeldValue(command, session.db, state_)) return Need::kWait;
  if (__builtin_expect(state_.tier != nullptr, 0) && WaitsForTier(command, session.db, state_))
    return Need::kWait;
  if (__builtin_expect(runner_.instant() >= state_.fence.until, 0) && command.has_slot() &&
      AwaitsLease(command, session, state_))
    return Need::kWait;
  if (__builtin_expect(MayFollowLinks(*command.spec, state_.key_map), 0)) {
    NextStep with_every_partition;
    runner_.Run(command, {.next_step = &with_every_partition}, session, reply);
    return with_every_partition.asked ? Need::kRerun : Need::kNothing;
  }
  const size_t begin = reply.out().size();
  try {
    runner_.Run(command, session, reply);
    return Need::kNothing;
  } catch (const ReadIsLong&) {
    reply.out().Truncate(begin);
    return Need::kRerun;
  }
}

bool Wave::ServeFromCopy(const CommandRef& command, Session& session, ReplyWriter& reply) {
  // Without the key's lock, a later write to the key could otherwise reach the journal before this
  // wave's earlier writes.
  runner_.Settle();
  if (!copies_.ServeGet(command, session, reply)) return false;
  NoteCommand(command, state_, session);
  return true;
}

Wave::End Wave::Run(std::span<CommandRef> commands, Session& session, ReplyWriter& reply) {
  runner_.RestartClock();
  runner_.TakeGaveWay();
  bool uses_copies = copies_.IsUsable(session);
  // Later groups are prefetched while the one before them runs.
  if (!uses_copies && !state_.single() && commands.size() > 1) {
    for (const CommandRef& command : commands.first(std::min(commands.size(), WaveLocks::kMax)))
      PrefetchPartition(command.partition, state_);
  }
  End end;
  for (bool stops = false; end.ran < commands.size() && !stops && end.next == Need::kNothing;) {
    const size_t together = TakeLocks(commands.subspan(end.ran), uses_copies);
    if (together == 0) {
      NoteCommand(commands[end.ran], state_, session);
      return {.ran = end.ran, .next = Need::kWait};
    }
    if (together > 1) PrefetchKeys(&commands[end.ran], together, state_, session.db);
    for (const CommandRef& command : commands.subspan(end.ran, together)) {
      if (!command.reads_copy) {
        end.next = RunOne(command, session, reply);
        if (end.next != Need::kNothing) break;
        if (uses_copies) copies_.NoteRead(command, session);
      } else if (!ServeFromCopy(command, session, reply)) {
        uses_copies =
            !copies_.MayServeGet(command);  // a copy that is still there was refused by a check
        break;
      }
      ++end.ran;
      stops = runner_.TakeGaveWay() || runner_.IsTurnOver() || IsMuch(reply.out()) ||
              state_.budget.writes_wait;
      if (stops) break;
    }
    if (NORN_PLANTED("release-first")) locks_.Release();
    runner_.Settle();
    locks_.Release();
  }
  return end;
}

}  // namespace norn
