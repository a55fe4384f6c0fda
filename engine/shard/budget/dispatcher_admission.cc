// The dispatcher's part in admission.h: commands that wait for memory, or start again in turn.

#include <algorithm>
#include <vector>

#include "engine/shard/budget/admission.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/dispatcher.h"
#include "engine/shard/long_read.h"
#include "engine/shard/routing.h"
#include "engine/shard/script_run.h"

namespace norn {
namespace {

// The data of a slot migration waits as a write does, but for less than its source's timeout.
void PaceImport(ExecutorState& state, const CommandRef& command) {
  constexpr size_t kControlBytesMax = 1024;
  constexpr Duration kImportWaitMax = Duration::Seconds(2);
  if (command.request_bytes <= kControlBytesMax) return;
  const Instant began = state.env.clock().Now();
  for (Instant now = began; state.budget.writes_wait && now - began < kImportWaitMax;
       now = state.env.clock().Now()) {
    state.env.executor().Park(now + Duration::Millis(1));
    RefreshBudget(state);
  }
  CountMemoryWait(state, began);
}

// A waiting client keeps a stack and a work area, so thousands of them would take the memory that they wait for.
bool HasRoomForWaiter(ExecutorState& state) {
  const size_t waiters = state.memory_queues.writes.size() + state.memory_queues.reads.size();
  if (waiters * kWaiterBytes * state.env.executor().Count() < state.budget.budget_bytes / 8)
    return true;
  RefreshBudget(state);
  return state.budget.pressure == MemoryPressure::kNone;
}

// Tells whether it takes less memory to run the command, and as many like it, than to keep its client waiting.
bool IsCheaperToRun(const CommandRef& command, const Session& session, size_t commands_behind) {
  constexpr size_t kCheapBytesMax = size_t{8} * 1024;
  constexpr size_t kCommandBytesMin = 512;
  const size_t bytes = command.request_bytes + session.transaction.queued_bytes;
  return std::max(bytes, kCommandBytesMin) * (commands_behind + 1) <= kCheapBytesMax;
}

}  // namespace

bool Dispatcher::AwaitMemory(const CommandRef& command, const Session& session) {
  const bool is_queued = session.transaction.open && !command.spec->Has(kNotQueued);
  if (session.from_primary || is_queued) return true;
  if (command.spec->full_name == "cluster|syncslots") PaceImport(state_, command);
  if (IsCheaperToRun(command, session, behind_.size()) && !HasRoomForWaiter(state_)) return true;
  AwaitWriteRoom(state_, *command.spec, FlagsWithScripts(command, session, state_),
                 behind_.size() + command.word_count, [this] { return sink_->Gone(); });
  runner_.RestartClock();
  return !sink_->Gone();
}

void Dispatcher::RunLongRead(CommandRef command, Session& session, ReplyWriter& reply) {
  const std::vector<uint32_t> shards = ShardsOf(command, state_.view());
  const size_t begin = reply.out().size();
  MemoryTurn turn;
  bool lacks_turn = false;
  bool has_waited = false;
  int start = 1;
  for (bool done = false; !done;) {
    if (lacks_turn) {
      if (reply.out().empty()) reply.out().Release();
      session.handle->OnReplyGrowth();
      turn.AwaitForReply(state_, [this] { return sink_->Gone(); });
      has_waited = true;
    }
    TokenSet tokens(state_.env.executor(), state_.shards);
    if (!TakeTokens(command, shards, tokens, session, reply)) break;
    if (shards.size() > 1) ++state_.stats.multi_shard_commands;
    runner_.RestartClock();
    runner_.HoldShards(shards);
    LongRead read(state_, runner_, tokens, shards, command, session, reply,
                  start == LongRead::kStartsMax);
    read.set_turn(&turn, /*may_wait=*/!has_waited);
    try {
      runner_.Run(command, session, reply);
      done = true;
    } catch (const ReadIsOutdated&) {
      reply.out().Truncate(begin);
      lacks_turn = read.lacks_turn();
      if (!lacks_turn) ++start;
    }
    runner_.HoldShards({});
    runner_.Settle();
  }
  turn.Release(state_);
}

void Dispatcher::RunWithOwnTokens(const CommandRef& command, Session& session, ReplyWriter& reply) {
  constexpr int kAttemptsMax = 4;
  const std::string_view name = command.spec->full_name;
  const bool may_repeat = name == "ft.search" || name == "ft.aggregate" || name == "ft.hybrid";
  const size_t begin = reply.out().size();
  MemoryTurn turn;
  for (int attempt = 1;; ++attempt) {
    if (may_repeat && (attempt > 1 || RequestsTakeTurns(state_))) {
      turn.AwaitForRequest(state_, [this] { return sink_->Gone(); });
      runner_.RestartClock();
    }
    const uint64_t contended = state_.budget.contended_requests;
    NextStep without_tokens;
    runner_.Run(command, session, reply, nullptr, &without_tokens);
    turn.Release(state_);
    if (!may_repeat || attempt == kAttemptsMax || contended == state_.budget.contended_requests)
      return;
    if (reply.out().exceeded() || !reply.out().view().substr(begin).starts_with("-OOM ")) return;
    reply.out().Truncate(begin);
  }
}

}  // namespace norn
