// The part of Runner that makes room for a command which needs much memory at once (growth.h).
//
// A handler cannot evict, because it holds references to entries. So it replies that it lacks
// memory, and changes nothing. The runner then evicts, takes the reply back and runs the command
// again, from its first check: the fiber may have yielded.

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/command/access.h"
#include "engine/command/command_budget.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/run/runner.h"

namespace norn {
namespace {

// A command that builds its result element by element learns its size only gradually.
constexpr uint8_t kGrowthRetriesMax = 12;

bool EndsWithLackOfMemory(std::string_view replies) {
  if (!replies.ends_with("\r\n")) return false;
  replies.remove_suffix(2);
  return replies.ends_with(kNoRoomInProcess);
}

}  // namespace

bool Runner::MakeRoomFor(Growth growth) {
  growth.spared = options_.spared;
  const bool has_room = norn::MakeRoomFor(state_, *this, options_.locked, growth);
  RestartClock();
  return has_room;
}

void Runner::CompactFor(uint64_t bytes) {
  if (NeedsCompaction(state_, bytes)) Compact(state_, *this, {});
}

bool Runner::MakeRoomForCommand(const CommandRef& command, DbIndex db, uint64_t bytes) {
  if (retries_ == kGrowthRetriesMax || !EvictsForGrowth(state_)) return false;
  // A group that began before the node could evict has not listed its keys.
  if (options_.effects != nullptr && options_.spared == nullptr) return false;
  const std::span<const uint32_t> held = HeldBy(command);
  SparedKeys own;
  Growth growth{.bytes = bytes,
                .data_bytes_min = command.spec->Has(kTakesPayload) ? DataLimit(state_) / 2 : 0,
                .spared = options_.spared != nullptr ? options_.spared : &own};
  for (const KeyPosition& position : FindKeysForAccess(*command.spec, command.Words())) {
    const Key key = state_.view().MakeKey(command.words[position.word]);
    if (own.Has(key.hash)) continue;
    own.Add(key.hash);
    if (std::ranges::count(held, state_.view().ShardOf(key)) == 0) continue;
    const EntryRef found = state_.view().DbFor(key, db).Peek(key);
    if (found && (position.flags & kKeyOw) == 0) growth.source_bytes += found->OutsideBytes();
  }
  // A result that was refused before is still growing, so it gets more if that is possible.
  for (const uint64_t more : {bytes / 2, bytes / 8}) {
    growth.bytes = bytes + more;
    if (retries_ > 0 && norn::MakeRoomFor(state_, *this, held, growth)) return true;
  }
  growth.bytes = bytes;
  return norn::MakeRoomFor(state_, *this, held, growth);
}

[[gnu::noinline]] bool Runner::RetryWithRoom(const CommandRef& command, CommandContext& context,
                                             size_t reply_before, uint64_t changes_before) {
  const uint64_t bytes = std::exchange(state_.budget.refused_bytes, 0);
  ByteBuffer& out = context.reply.out();
  if (bytes == 0 || !EndsWithLackOfMemory(out.view())) return false;
  if (context.session.from_primary) {
    if (!context.may_await_room) return false;
    Compact(state_, *this, HeldBy(command));
  } else {
    // A write without keys may hold no lock, so its changes are not counted.
    const bool has_changed = command.spec->Has(kWrite) && (command.spec->key_spec_count == 0 ||
                                                           Changes(command) != changes_before);
    const bool is_in_steps = context.next != nullptr && context.next->begun;
    if (has_changed || is_in_steps || !MakeRoomForCommand(command, context.session.db, bytes))
      return false;
  }
  out.Truncate(out.size() - (out.whole_bytes() - reply_before));
  RunAgain(command, context.session, context.reply);
  return true;
}

[[gnu::noinline]] bool Runner::RunsWithRoomForIndexes(const CommandRef& command, Session& session,
                                                      ReplyWriter& reply) {
  if (session.from_primary) return false;  // its indexing waits for memory instead
  // The ordinary check of maxmemory covers a write that costs less.
  const uint64_t small_bytes = state_.budget.budget_bytes / 16;
  const uint64_t bytes =
      state_.indexes->BytesForWrite(*command.spec, command.Words(), session.db, small_bytes);
  if (bytes <= small_bytes || BudgetAllowsGrowth(state_, bytes)) return false;
  RunWithRoomFor(bytes, command, session, reply);
  return true;
}

// V9 of engine/tier/rules.md. MGET settles its values key by key.
[[gnu::noinline]] bool Runner::RunsWithRoomForColdValues(const CommandRef& command,
                                                         Session& session, ReplyWriter& reply) {
  const CommandSpec& spec = *command.spec;
  const bool has_one_key = spec.simple_keys && spec.first_key == spec.last_key;
  if (has_one_key || spec.Has(kPausesBetweenKeys) || session.from_primary || !state_.budget.on())
    return false;
  const uint64_t bytes = ColdBytesOf(command, session.db, HeldBy(command), state_);
  if (bytes <= state_.budget.budget_bytes / 16 || BudgetAllowsGrowth(state_, bytes)) return false;
  RunWithRoomFor(bytes, command, session, reply);
  return true;
}

void Runner::RunWithRoomFor(uint64_t bytes, const CommandRef& command, Session& session,
                            ReplyWriter& reply) {
  if (MakeRoomForCommand(command, session.db, bytes)) return RunAgain(command, session, reply);
  Refuse(command.spec, kNoRoomInProcess, reply);
}

[[gnu::noinline]] void Runner::SettleLateValues(const CommandRef& command) {
  for (const uint32_t partition : TouchedBy(command))
    state_.keyspaces[partition]->SettleLateValues();
}

bool Runner::AwaitTierIfAllowed(uint64_t bytes, std::span<const uint32_t> held,
                                const SparedKeys* spared) {
  bool has_room = false;
  if (yields())
    Aside([&] { has_room = state_.tier->AwaitRoomLending(state_, bytes, held, spared); });
  return has_room;
}

[[gnu::noinline]] void Runner::RunAgain(const CommandRef& command, Session& session,
                                        ReplyWriter& reply) {
  ++retries_;
  const absl::Cleanup end = [this] { --retries_; };
  RestartClock();
  Run(command, session, reply);
}

}  // namespace norn
