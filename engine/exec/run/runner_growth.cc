// The part of Runner that asks for a command's memory (request_memory.h), and makes room for its
// data (growth.h, group_caps.h).
//
// A handler cannot evict, because it holds references to entries. So it replies that it lacks
// memory, and changes nothing. The runner then evicts, takes the reply back and runs the command
// again, from its first check: the fiber may have yielded.

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/cover.h"
#include "engine/command/access.h"
#include "engine/command/command_budget.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/command_gate.h"
#include "engine/exec/admit/command_service.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/group_caps.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/run/runner.h"

namespace norn {
namespace {

// Tells whether the command adds data, or runs a transaction that does.
bool AddsData(const CommandSpec& spec, const Session& session) {
  return (FlagsWithQueue(spec, session) & kDenyOom) != 0 && !session.from_primary;
}

uint64_t CostOfRegistrations(const CommandSpec& spec, uint64_t bytes, uint64_t args) {
  // A registration is a watched key, a subscription, a wait for a key, a rule or a definition. It
  // takes more than a stored element, and keeps its name in several places.
  constexpr uint64_t kRegistrationBytes = 352;
  constexpr uint64_t kCopiesOfName = 5;
  const bool only_names_data = spec.placement == Placement::kKeys ||
                               spec.placement == Placement::kScript ||
                               spec.placement == Placement::kChannel;
  if (only_names_data && !spec.Has(kBlocking)) return 0;
  return (spec.Has(kHearsPatterns) ? 2 : 1) * kRegistrationBytes * args + kCopiesOfName * bytes;
}

// Tells whether debug-refuse-permits refuses this request for memory.
bool DrawsRefusal(ExecutorState& state, const CommandSpec& spec, const Session& session) {
  const auto odds = static_cast<uint64_t>(state.options().debug_refuse_permits);
  if (odds == 0 || !AddsData(spec, session) || !state.eviction_random.OneIn(odds)) return false;
  NORN_COVER("permit_refused");
  return true;
}

}  // namespace

// ---- the permit of a request ----

[[gnu::noinline]] uint64_t Runner::CostOfRequest(const CommandRef& command,
                                                 const Session& session) const {
  const CommandSpec& spec = *command.spec;
  if (session.from_primary || IsQueued(spec, session)) return 0;
  uint64_t bytes = RequestCost(state_, command.request_bytes, command.word_count);
  bytes += CostOfRegistrations(spec, command.request_bytes, command.word_count);
  bytes += CostOfParsing(spec, command.request_bytes);
  if (spec.Has(kRunsMulti)) {
    bytes += RequestCost(state_, session.transaction.queued_bytes, session.transaction.queued_args);
    for (const QueuedCommand& queued : session.transaction.queue) {
      bytes += CostOfParsing(*queued.spec, queued.bytes);
      if (!queued.spec->Has(kBlocking))  // it cannot wait in a transaction
        bytes += CostOfRegistrations(*queued.spec, queued.bytes, queued.words.size());
    }
  }
  const bool is_drawn = state_.options().debug_refuse_permits != 0 && AddsData(spec, session);
  return is_drawn || bytes > std::max(state_.budget.step_bytes, kSmallRequestBytes.value()) ? bytes
                                                                                            : 0;
}

bool Runner::TakePermit(const CommandRef& command, Session& session, const ReplySink& sink) {
  const CommandSpec& spec = *command.spec;
  const uint64_t bytes = CostOfRequest(command, session);
  const uint64_t input_bytes = command.request_bytes + session.transaction.queued_bytes;
  if (!DrawsRefusal(state_, spec, session)) {
    if (AwaitPermit(state_, session, permit_, bytes, input_bytes, [&] { return sink.Gone(); }))
      return true;
    const bool is_plain_write = spec.Has(kDenyOom) && spec.placement == Placement::kKeys;
    if (is_plain_write && !sink.Gone()) {
      SparedKeys own;
      for (const KeyPosition& position : FindKeysForAccess(spec, command.Words()))
        own.Add(state_.view().MakeKey(command.words[position.word]).hash);
      RestartClock();
      norn::MakeRoomFor(state_, *this, {},
                        {.bytes = bytes,
                         .data_bytes = input_bytes,
                         .evicted_bytes_max = DataLimit(state_) / 2,
                         .spared = &own});
      Settle();
      if (permit_.Restate(bytes, Ceiling::kMax)) return true;
    }
  }
  ++state_.stats.requests_rejected_memory;
  return false;
}

// ---- the permit of a handler ----

uint64_t Runner::HandlerMemory::Reserve(uint64_t needed, std::string* error) {
  asked_bytes = needed;
  const uint64_t small_bytes = kSmallRequestBytes.value();
  if (needed <= small_bytes) return small_bytes;
  const Session& session = context->session;
  const RunOptions& options = runner_.options_;
  bool is_refused = false;
  if (session.from_primary) {
    // A primary's command is refused once if its memory lies in sparse pages.
    is_refused = context->data_bytes != 0 && state_.condition.replica && runner_.retries_ == 0 &&
                 NeedsCompaction(state_, needed);
    if (!is_refused) return UINT64_MAX;
  } else if (context->data_bytes != 0 || context->spec->Has(kDenyOom)) {
    // A cache evicts for what is stored. Another node must leave room for its buffers for good.
    const uint64_t stored = context->data_bytes != 0 ? context->data_bytes : needed;
    const bool must_fit = !EvictsForGrowth(state_) && !(options.in_script && options.has_written);
    const uint64_t others = state_.memory->requests().Load(state_.env.executor());
    is_refused =
        (must_fit && !DataMayGrow(state_, stored + SaturatingSub(others, reserved_bytes()))) ||
        (!session.executing && DrawsRefusal(state_, *context->spec, session));
  }
  if (is_refused) {
    if (error->empty() && !session.from_primary) ++state_.stats.requests_rejected_memory;
    *error = kNoRoomInProcess;
    return 0;
  }
  uint64_t request_bytes = 0;
  for (const std::string_view word : context->words) request_bytes += word.size();
  request_bytes += CostOfParsing(*context->spec, request_bytes);
  terms() = {.is_capped = false,
             .has_written = options.has_written,
             .has_turn = runner_.permit_.bytes() != 0 || runner_.retries_ != 0,
             .covered_bytes = std::min(request_bytes, runner_.permit_.bytes())};
  return RequestMemory::Reserve(needed, error);
}

[[gnu::noinline]] bool Runner::TakeForIndexesAndTier(CommandContext& context,
                                                     const CommandRef& command) {
  if (context.session.from_primary)
    return true;  // its indexing and its gate wait for memory instead
  const CommandSpec& spec = *command.spec;
  const DbIndex db = context.session.db;
  // The ordinary check of maxmemory covers a command that costs less.
  const uint64_t small_bytes = state_.budget.budget_bytes / 16;
  uint64_t bytes = 0;
  if (spec.Has(kWrite) && state_.indexes != nullptr && state_.indexes->active())
    bytes = state_.indexes->BytesForWrite(spec, command.Words(), db, small_bytes);
  // V9 of engine/tier/rules.md. MGET settles its values key by key.
  const bool has_one_key = spec.simple_keys && spec.first_key == spec.last_key;
  if (state_.tier != nullptr && !has_one_key && !spec.Has(kPausesBetweenKeys))
    bytes += ColdBytesOf(command, db, HeldBy(command), state_);
  return bytes <= small_bytes || TakeForData(context, bytes);
}

[[gnu::noinline]] bool Runner::RetryWithRoom(const CommandRef& command, CommandContext& context,
                                             size_t reply_before, uint64_t changes_before) {
  const CommandSpec& spec = *command.spec;
  const uint64_t bytes = std::exchange(handler_memory_.asked_bytes, 0);
  // The data counts before its permit ends, since its pages may not be resident yet.
  if (spec.Has(kWrite) && state_.budget.on()) CountWrite(TouchedBy(command));
  handler_memory_.End();
  if (context.data_bytes == 0 || retries_ != 0) return false;
  if (context.session.from_primary) {
    Compact(state_, *this, HeldBy(command));
  } else {
    // A write without keys may hold no lock, so its changes are not counted.
    const bool has_changed =
        spec.Has(kWrite) && (spec.key_spec_count == 0 || Changes(command) != changes_before);
    const bool is_in_steps = context.next != nullptr && context.next->begun;
    if (!state_.budget.on() || has_changed || is_in_steps ||
        !MakeRoomForCommand(command, context.session.db,
                            {.bytes = bytes, .data_bytes = context.data_bytes}))
      return false;
  }
  ByteBuffer& out = context.reply.out();
  if (!out.exceeded()) out.Truncate(out.size() - (out.whole_bytes() - reply_before));
  ++retries_;
  const absl::Cleanup end = [this] { --retries_; };
  RestartClock();
  Run(command, context.session, context.reply);
  return true;
}

// ---- the caps of key groups ----

[[gnu::noinline]] bool Runner::FitsCaps(const CommandRef& command, const Session& session,
                                        ReplyWriter& reply) {
  if (session.from_primary) return true;
  const GroupSet grown = CappedGroupsGrownBy(*command.spec, command.Words(), session.db, state_);
  const std::span<const uint32_t> held = HeldBy(command);
  const GroupSet full = grown == 0 || held.empty() ? 0 : FullGroups(grown, held);
  if (full == 0) return true;
  Refuse(command.spec, RefuseForCap(state_, full, held.front(), CapError::kOom), reply);
  return false;
}

GroupSet Runner::FullGroups(GroupSet groups, std::span<const uint32_t> partitions) {
  // Nothing is evicted during a pause. A paused write checks its memory after the pause.
  if (state_.condition.replica || state_.PauseInForce().mode != PauseMode::kNone) return 0;
  const Room room = MakeRoomInGroups(state_, *this, partitions, groups,
                                     EvictionLimit(state_.options().maxmemory_eviction_tenacity),
                                     RoomFor::kGrowth);
  evicted_units_ += room.units;
  return room.full_groups;
}

// ---- making room ----

bool Runner::MakeRoomFor(Growth growth) {
  growth.spared = options_.spared;
  const bool has_room = norn::MakeRoomFor(state_, *this, options_.locked, growth);
  RestartClock();
  return has_room;
}

void Runner::CompactFor(uint64_t bytes) {
  if (NeedsCompaction(state_, bytes)) Compact(state_, *this, {});
}

bool Runner::MakeRoomForCommand(const CommandRef& command, DbIndex db, Growth growth) {
  // A group that began before the node could evict has not listed its keys.
  if (!EvictsForGrowth(state_) || (options_.effects != nullptr && options_.spared == nullptr))
    return false;
  const std::span<const uint32_t> held = HeldBy(command);
  SparedKeys own;
  growth.spared = options_.spared != nullptr ? options_.spared : &own;
  for (const KeyPosition& position : FindKeysForAccess(*command.spec, command.Words())) {
    const Key key = state_.view().MakeKey(command.words[position.word]);
    if (own.Has(key.hash)) continue;
    own.Add(key.hash);
    if (std::ranges::count(held, state_.view().ShardOf(key)) == 0) continue;
    const EntryRef found = state_.view().DbFor(key, db).Peek(key);
    if (found && (position.flags & kKeyOw) == 0) growth.source_bytes += found->OutsideBytes();
  }
  return norn::MakeRoomFor(state_, *this, held, growth);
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

}  // namespace norn
