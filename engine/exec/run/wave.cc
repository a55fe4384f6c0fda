#include "engine/exec/run/wave.h"

#include <algorithm>
#include <utility>
#include "engine/base/check.h"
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

// A longer reply ends a wave of several clients, because the memory budget does not count their
// replies until they are sent.
constexpr size_t kSharedReplyBytesMax = size_t{16} * 1024;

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
  const size_t begin = reply.out().size();
  try {
    if (__builtin_expect(MayFollowLinks(*command.spec, state_.key_map), 0)) {
      NextStep with_every_partition;
      runner_.Run(command, {.next_step = &with_every_partition}, session, reply);
      return with_every_partition.asked ? Need::kRerun : Need::kNothing;
    }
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

Wave::End Wave::Run(std::span<CommandRef> commands, std::span<const Sender> senders) {
  CHECK(senders.size() == 1 || senders.size() == commands.size());
  const size_t sender_step = senders.size() == 1 ? 0 : 1;
  runner_.RestartClock();
  runner_.TakeGaveWay();
  bool uses_copies = std::ranges::all_of(
      senders, [this](const Sender& sender) { return copies_.IsUsable(sender.session); });
  // Later groups are prefetched while the one before them runs.
  if (!uses_copies && !state_.single() && commands.size() > 1) {
    for (const CommandRef& command : commands.first(std::min(commands.size(), WaveLocks::kMax)))
      PrefetchPartition(command.partition, state_);
  }
  End end;
  for (bool stops = false; end.ran < commands.size() && !stops && end.next == Need::kNothing;) {
    const size_t together = TakeLocks(commands.subspan(end.ran), uses_copies);
    const Sender* sender = &senders[end.ran * sender_step];
    if (together == 0) {
      NoteCommand(commands[end.ran], state_, sender->session);
      return {.ran = end.ran, .next = Need::kWait};
    }
    if (together > 1) PrefetchKeys(&commands[end.ran], together, state_, sender->session.db);
    for (const CommandRef& command : commands.subspan(end.ran, together)) {
      const auto [session, reply] = *std::exchange(sender, sender + sender_step);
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
              state_.budget.writes_wait ||
              (sender_step != 0 && reply.out().size() > kSharedReplyBytesMax);
      if (stops) break;
    }
    if (NORN_PLANTED("release-first")) locks_.Release();
    runner_.Settle();
    locks_.Release();
  }
  return end;
}

}  // namespace norn
