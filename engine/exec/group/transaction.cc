#include "engine/exec/group/transaction.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <span>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "engine/command/access.h"
#include "engine/command/errors.h"
#include "engine/command/exec_conditions.h"
#include "engine/command/latency_bucket.h"
#include "engine/command/table.h"
#include "engine/exec/admit/access_gate.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/admit/script_flags.h"
#include "engine/exec/group/command_group.h"
#include "engine/exec/group/script_run.h"
#include "engine/exec/memory/group_caps.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/partition_prefetch.h"
#include "engine/exec/run/key_prefetch.h"
#include "engine/families/linked_keys.h"

namespace norn {
namespace {

Key KeyOf(const WatchedKey& watched) { return Key{watched.key, watched.hash, watched.slot}; }

uint32_t ShardOf(const WatchedKey& watched, const ExecutorState& state) {
  return state.key_map.ShardOf(KeyOf(watched));
}

std::vector<uint32_t> PartitionsOfWatches(const Session& session, const ExecutorState& state) {
  std::vector<uint32_t> partitions;
  for (const WatchedKey& watched : session.watched) partitions.push_back(ShardOf(watched, state));
  std::sort(partitions.begin(), partitions.end());
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  return partitions;
}

Db& DbOf(const WatchedKey& watched, ExecutorState& state) {
  return state.keyspaces[ShardOf(watched, state)]->db(watched.db);
}

// Requires the locks of all watched keys.
void Unwatch(Session& session, ExecutorState& state) {
  for (const WatchedKey& watched : session.watched) DbOf(watched, state).Unwatch(KeyOf(watched));
  constexpr size_t kKeptWatchesMax = 64;
  session.watched.clear();
  if (session.watched.capacity() > kKeptWatchesMax) session.watched.shrink_to_fit();
  session.watched_bytes = 0;
  session.watched_by_hash.reset();
}

// Takes the locks for Unwatch. Parks.
void EndWatches(Session& session, ExecutorState& state) {
  if (session.watched.empty()) return;
  LockSet locks(state.env.executor(), state.partitions);
  AwaitLocks(locks, PartitionsOfWatches(session, state), /*refusable=*/false, session);
  Unwatch(session, state);
}

bool IsWatched(const Session& session, const Key& key) {
  const auto is_it = [&](const WatchedKey& one) {
    return one.db == session.db && one.key == key.bytes;
  };
  if (session.watched_by_hash == nullptr) return std::ranges::any_of(session.watched, is_it);
  const auto [first, end] = session.watched_by_hash->equal_range(key.hash);
  return std::any_of(first, end,
                     [&](const auto& row) { return is_it(session.watched[row.second]); });
}

void AddWatched(Session& session, const Key& key, uint64_t version) {
  constexpr size_t kUnindexedMax = 16;
  session.watched.push_back({session.db, std::string(key.bytes), key.hash, key.slot, version});
  // The key also has a row in the session's index, and one with its name in the database's table.
  constexpr size_t kWatchedKeyBytes = 256;
  session.watched_bytes += kWatchedKeyBytes + 2 * key.bytes.size();
  if (session.watched.size() <= kUnindexedMax) return;
  auto& index = session.watched_by_hash;
  if (index == nullptr) index = std::make_shared<std::multimap<uint64_t, size_t>>();
  for (size_t at = index->size(); at < session.watched.size(); ++at) {
    index->emplace(session.watched[at].hash, at);
  }
}

// Tells whether writes of the key go to another node, so that this one would not see them.
bool IsWrittenElsewhere(const WatchedKey& watched, ExecutorState& state, const Moment& moment) {
  const cluster::SlotRoutes& routes = state.routes;
  if (!state.slot_rules || routes.importing.contains(watched.slot)) return false;
  if (!routes.ShardServes(watched.slot)) return true;
  if (!routes.migrating.contains(watched.slot)) return false;
  const EntryRef found = DbOf(watched, state).Peek(KeyOf(watched));
  return !found || found->ExpiredAt(moment.now_ms);
}

bool WatchesHold(const Session& session, ExecutorState& state, const Moment& moment) {
  for (const WatchedKey& watched : session.watched) {
    if (DbOf(watched, state).ChangedSince(KeyOf(watched), watched.version, moment)) return false;
    if (IsWrittenElsewhere(watched, state, moment)) return false;
  }
  return true;
}

// Tells whether EXEC's conditions hold. Sets `*refusal` if one compares a value that is no string.
// Requires the locks of their keys.
bool ConditionsHold(const CommandRef& command, std::span<const ExecCondition> conditions,
                    const Session& session, ExecutorState& state, const Moment& moment,
                    std::string* refusal) {
  using Kind = ExecCondition::Kind;
  for (const ExecCondition& condition : conditions) {
    const Key key = state.view().MakeKey(command.words[condition.key_at]);
    const EntryRef found = state.view().DbFor(key, session.db).Find(key, moment);
    bool matches = static_cast<bool>(found);
    if (found && condition.compares()) {
      if (!found->IsString()) {
        *refusal = kWrongType;
        return false;
      }
      StringScratch scratch;
      matches = found->String(scratch) == command.words[condition.key_at + 1];
    }
    if (matches != (condition.kind == Kind::kEquals || condition.kind == Kind::kExists))
      return false;
  }
  return true;
}

// Returns the row of any command with this flag, for ConditionText.
CommandSpec SpecWith(CommandFlag flag) {
  CommandSpec spec{};
  spec.flags = flag;
  return spec;
}

// Returns the error for EXEC's conditions. They are reads, so they are refused where GET would be,
// and by rights that changed while EXEC waited for its locks.
std::string RefusalOfConditions(const CommandRef& command, const Session& session,
                                ExecutorState& state) {
  std::string text = ConditionText(SpecWith(kReadonly), session, state.condition);
  if (!text.empty() || command.rights == session.rights || session.unrestricted) return text;
  return LateAccessText(command, session, state);
}

void CloseTransaction(Session& session) { session.transaction = Transaction(); }

// A queued command, with its arguments as the views that handlers take.
class QueuedWords {
 public:
  explicit QueuedWords(const QueuedCommand& queued) : spec_(queued.spec) {
    views_.reserve(queued.words.size());
    for (const std::string& word : queued.words) views_.push_back(word);
    bytes_ = queued.bytes;
  }
  CommandRef Ref() const {
    return CommandRef{.spec = spec_,
                      .words = views_.data(),
                      .word_count = static_cast<uint32_t>(views_.size()),
                      .request_bytes = bytes_};
  }

 private:
  const CommandSpec* spec_;
  size_t bytes_;
  absl::InlinedVector<std::string_view, 6> views_;
};

void RunQueue(std::vector<QueuedWords>& queue, CommandGroup& group, Session& session,
              ReplyWriter& reply) {
  reply.Array(queue.size());
  for (QueuedWords& queued : queue) {
    const CommandRef command = queued.Ref();
    if (command.spec->placement ==
        Placement::kDispatcher) {  // a queued UNWATCH: nothing is watched by now
      reply.Ok();
      continue;
    }
    if (reply.out().exceeded() && command.spec->Has(kReadonly)) continue;  // the client is closed
    reply.set_resp(session.resp);
    group.Run(command, reply);
  }
}

// Tells whether the whole queue may run under maxmemory. A transaction must not be refused halfway.
bool FitsMemory(const std::vector<QueuedWords>& queue, CommandGroup& group, const Session& session,
                ExecutorState& state, Runner& runner) {
  const CommandSpec* neediest = nullptr;
  for (const QueuedWords& queued : queue) {
    const CommandSpec* const spec = queued.Ref().spec;
    if (spec->placement == Placement::kHome) continue;
    if (spec->placement == Placement::kScript && !session.from_primary && !group.MakeRoom() &&
        (FlagsWithScripts(queued.Ref(), session, state) & kDenyOom) != 0) {
      return false;
    }
    if (neediest == nullptr || MayGrowData(*spec, state)) neediest = spec;
  }
  if (neediest == nullptr) return true;
  const bool is_local_write = state.condition.replica && !session.from_primary;
  if (is_local_write && neediest->Has(kDenyOom) && !DataMayGrow(state, 1)) return false;
  return runner.FitsMemory(*neediest, group.partitions());
}

// As FitsMemory, for the caps of key groups. Returns the error; empty: the queue may run.
std::string RefusalByCaps(const std::vector<QueuedWords>& queue, CommandGroup& group,
                          const Session& session, ExecutorState& state) {
  if (!state.has_caps || session.from_primary || group.partitions().empty()) return {};
  GroupSet grown = 0;
  DbIndex db = session.db;
  for (const QueuedWords& queued : queue) {
    const CommandRef command = queued.Ref();
    if ((FlagsWithScripts(command, session, state) & kDenyOom) != 0)
      grown |= CappedGroupsGrownBy(*command.spec, command.Words(), db, state);
    db = DbAfter(*command.spec, command.Words(), db, state.options().databases);
  }
  const GroupSet full = group.FullAmong(grown);
  return full == 0 ? ""
                   : RefuseForCap(state, full, group.partitions().front(), CapError::kExecAbort);
}

// Takes the locks of the watched keys, the conditions and the queue. RENAME needs every partition
// only for a value that links to other keys. So it gets only its own partitions, unless those may
// have such a value or the queue may restore one.
GateResult LockForQueue(PreparedCommand& exec, std::span<const ExecCondition> conditions,
                        const std::vector<QueuedWords>& queue, std::vector<uint32_t>* partitions,
                        LockSet& locks, CommandGate& gate, Session& session, ExecutorState& state,
                        WallTime now) {
  const CommandRef& command = exec.ref;
  const auto may_restore = [](const QueuedWords& queued) {
    const CommandSpec& spec = *queued.Ref().spec;
    return spec.placement == Placement::kScript || spec.Has(kTakesPayload);
  };
  PartitionSet wanted(state.shard_count);
  wanted.Add(PartitionsOfWatches(session, state));
  for (const ExecCondition& condition : conditions)
    wanted.Add(state.view().ShardOf(state.view().MakeKey(command.words[condition.key_at])));
  bool renames = false;
  bool has_script = false;
  for (const QueuedWords& queued : queue) {
    const CommandRef ref = queued.Ref();
    if (ref.spec->placement == Placement::kScript) {
      has_script = true;
      wanted.Add(PartitionsOf(ref, state.view()));
      if (state.single())
        wanted.AddAll();  // there is no script lock, and it may have declared no key
      // A transaction cannot start again for lack of memory, so under a tight budget the script
      // lock makes such transactions take turns.
      const bool takes_turns = state.budget.tight && !session.from_primary;
      if (takes_turns || !QueuedScriptKeepsToKeys(ref, state)) locks.AllowGrowth(now);
    } else if (MayFollowLinks(*ref.spec, state.key_map) && ref.spec->Has(kRenamesKey)) {
      wanted.Add(OwnPartitionsOf(ref, state.view()));
      renames = true;
    } else {
      wanted.Add(PartitionsOf(ref, state.view()));
    }
  }
  *partitions = wanted.Ascending();
  // Making room for the scripts takes a lock, and any will do.
  if (partitions->empty() && has_script && HasDataLimit(state))
    partitions->push_back(state.index % state.shard_count);
  const GateResult result = gate.Lock(exec, *partitions, locks, session);
  if (result != GateResult::kRun || !renames || partitions->size() == state.shard_count)
    return result;
  const auto has_links = [&](uint32_t partition) {
    return MayHaveLinkedKeys(*state.keyspaces[partition]);
  };
  if (std::ranges::none_of(*partitions, has_links) && std::ranges::none_of(queue, may_restore)) {
    return GateResult::kRun;
  }
  locks.Release();
  *partitions = EveryPartition(state.shard_count);
  return gate.Lock(exec, *partitions, locks, session);
}

// Prefetches the keys of the first queued commands. Requires the locks of `partitions`.
void PrefetchQueue(const std::vector<QueuedWords>& queue, std::span<const uint32_t> partitions,
                   DbIndex db, ExecutorState& state) {
  constexpr size_t kPrefetchedCommandsMax = 32;
  if (partitions.size() < 2) return;
  absl::InlinedVector<CommandRef, kPrefetchedCommandsMax> first;
  for (size_t i = 0; i < queue.size() && i < kPrefetchedCommandsMax; ++i) {
    CommandRef command = queue[i].Ref();
    if (command.spec->placement != Placement::kKeys || !command.spec->simple_keys) continue;
    RouteToOnePartition(command, state.view());
    first.push_back(command);
  }
  PrefetchKeys(first.data(), first.size(), state, db);
}

void RefuseMalformedExec(const CommandRef& command, Session& session, ExecutorState& state,
                         Runner& runner, ReplyWriter& reply) {
  AbandonTransaction(session, state);
  const std::string_view reason =
      command.word_count == 2 ? "wrong number of arguments for 'exec' command" : "syntax error";
  runner.Refuse(command.spec, fmt::format("{}{}", kExecAbortedBecause, reason), reply);
}

// Counts the call of EXEC. `took` includes the queued commands, which have counted their own bytes.
void CountExec(const CommandRef& command, Duration took, ExecutorState& state) {
  CommandStats& stats = state.stats.commands[command.spec->id];
  ++stats.calls;
  stats.nanos += static_cast<uint64_t>(took.ns);
  ++stats.latency[LatencyBucket(took.ns)];
  ++state.stats.commands_processed;
  if (state.slot_counters == nullptr || !command.has_slot()) return;
  constexpr std::string_view kMulti = "*1\r\n$5\r\nMULTI\r\n";
  SlotCost& cost = state.slot_counters->slots[command.slot];
  cost.cpu_nanos += static_cast<uint64_t>(took.ns);
  cost.input_bytes += kMulti.size() + command.request_bytes;
}

// Returns the error by which the node's condition, or the user's rights, refuse the transaction as
// a whole; empty: it may run.
std::string RefusalOfExec(const CommandRef& command, const Session& session, ExecutorState& state) {
  std::string text = ConditionText(*command.spec, session, state.condition);
  if (text.empty() && state.condition.replica &&
      (FlagsWithScripts(command, session, state) & kWrite) != 0) {
    text = ConditionText(SpecWith(kWrite), session, state.condition);
  }
  const bool has_conditions = command.word_count > 1;
  return text.empty() && has_conditions ? RefusalOfConditions(command, session, state) : text;
}

// Checks the watches and conditions, and runs the queue. Requires the locks of `group`, and a fresh
// clock.
void ExecLocked(const CommandRef& command, std::span<const ExecCondition> conditions,
                std::vector<QueuedWords>& queue, CommandGroup& group, Session& session,
                ExecutorState& state, Runner& runner, ReplyWriter& reply) {
  const size_t reply_begin = reply.out().size();
  const Instant began = runner.instant();
  const Runner::StoppedClock stopped(runner);
  Refusal redirect = runner.SlotRefusal(command, session, runner.MomentOf(command, session));
  if (redirect.empty())
    redirect.text = RedirectToPrimaryText(*command.spec, session, state.condition);
  std::string refusal = RefusalOfExec(command, session, state);
  const Moment now{.now_ms = runner.wall().unix_ms()};
  bool hold = WatchesHold(session, state, now);
  const bool broken = session.transaction.broken;
  if (hold && !broken && redirect.empty() && refusal.empty()) {
    refusal = FitsMemory(queue, group, session, state, runner)
                  ? RefusalByCaps(queue, group, session, state)
                  : std::string(OutOfMemoryText(state));
    hold = WatchesHold(session, state, now);  // making room may have evicted a watched key
    if (!hold || !refusal.empty()) group.PassOnDeletions();
  }
  group.Spare(command);
  for (const WatchedKey& watched : session.watched) group.Spare(watched.hash);
  for (const QueuedWords& queued : queue) group.Spare(queued.Ref());
  const uint64_t cold_bytes =
      state.tier == nullptr ? 0 : ColdBytesOfGroup(command, session, group.partitions(), state);
  const std::vector<QueuedCommand> words_owner = std::move(session.transaction.queue);
  Unwatch(session, state);
  CloseTransaction(session);
  if (!redirect.empty()) return runner.Refuse(command.spec, redirect, reply);
  if (broken) {
    return runner.Fail(*command.spec, "EXECABORT Transaction discarded because of previous errors.",
                       reply);
  }
  // The conditions come after making room, which may have evicted their keys.
  if (hold && refusal.empty() && !conditions.empty()) {
    const Moment moment = runner.MomentOf(command, session);
    hold =
        ConditionsHold(command, conditions, session, state, moment, &refusal) || !refusal.empty();
    group.PassOnDeletions();
  }
  if (hold && !refusal.empty()) {
    return runner.Refuse(command.spec, fmt::format("{}{}", kExecAbortedBecause, refusal), reply);
  }
  if (hold) {
    group.Begin();
    if (!group.TakeForColdValues(cold_bytes)) {
      group.End();
      return runner.Refuse(command.spec, fmt::format("{}{}", kExecAbortedBecause, kNoRoomInProcess),
                           reply);
    }
    session.executing = true;
    RunQueue(queue, group, session, reply);
    session.executing = false;
    group.End();
    group.locks().Release();
    if (group.wrote() && !session.from_primary) AnswerIfKept(reply_begin, session, state, reply);
  } else {
    reply.NullArray();
  }
  CountExec(command, runner.instant() - began, state);
}

void Exec(const CommandRef& command, CommandGate& gate, Session& session, ExecutorState& state,
          Runner& runner, ReplyWriter& reply) {
  const auto conditions = ParseExecConditions(command.Words());
  if (!conditions) return RefuseMalformedExec(command, session, state, runner, reply);
  const Transaction& transaction = session.transaction;
  if (!transaction.open) return runner.Fail(*command.spec, "ERR EXEC without MULTI", reply);
  std::vector<QueuedWords> queue;
  queue.reserve(transaction.queue.size());
  for (const QueuedCommand& queued : transaction.queue) queue.emplace_back(queued);
  std::vector<uint32_t> partitions;
  LockSet locks(state.env.executor(), state.partitions);
  PreparedCommand exec{.ref = command};
  const GateResult result = LockForQueue(exec, *conditions, queue, &partitions, locks, gate,
                                         session, state, runner.wall());
  if (result == GateResult::kRefused) return RefuseCommand(exec, session, state, runner, reply);
  if (result == GateResult::kClosed) return;
  if (partitions.size() > 1) ++state.stats.multi_shard_commands;
  PrefetchQueue(queue, partitions, session.db, state);
  CommandGroup group(state, runner, locks, partitions, session);
  runner.Perform(
      [&] { ExecLocked(exec.ref, *conditions, queue, group, session, state, runner, reply); });
}

// Prefetches the entries of WATCH's first keys, so that their cache misses overlap. Requires the
// locks.
void PrefetchWatched(const CommandRef& command, DbIndex db, const KeyspaceView& view) {
  constexpr size_t kKeysMax = 32;
  if (command.word_count < 3) return;
  absl::InlinedVector<Key, kKeysMax> keys;
  for (const std::string_view word : command.Words().subspan(1) | std::views::take(kKeysMax))
    keys.push_back(view.MakeKey(word));
  for (const Key& key : keys) view.DbFor(key, db).PrefetchBucket(key);
  for (const Key& key : keys) view.DbFor(key, db).PrefetchEntry(key);
}

// Runs WATCH. Returns false if it has replied an error.
bool Watch(const CommandRef& command, Session& session, ExecutorState& state, Runner& runner,
           ReplyWriter& reply) {
  const std::vector<uint32_t> partitions = PartitionsOf(command, state.view());
  PrefetchPartitions(partitions, state);
  LockSet locks(state.env.executor(), state.partitions);
  // Valkey: serves WATCH during a busy script. Here the script's locks also guard the table of
  // watchers.
  Refusal refusal(std::string(AwaitLocks(locks, partitions, /*refusable=*/true, session)));
  if (refusal.empty()) {
    runner.Perform([&] {
      const bool paused = state.PauseInForce().mode != PauseMode::kNone;
      const Moment moment{
          .now_ms = runner.wall().unix_ms(),
          .deletes_expired = !state.condition.replica && !state.options().import_mode && !paused};
      refusal = runner.SlotRefusal(command, session, moment);
      if (!refusal.empty()) return;
      PrefetchWatched(command, session.db, state.view());
      for (const std::string_view word : command.Words().subspan(1)) {
        const Key key = state.view().MakeKey(word);
        if (IsWatched(session, key)) continue;
        AddWatched(session, key, state.view().DbFor(key, session.db).Watch(key, moment));
      }
      runner.RecordDeletions(partitions);
    });
  }
  if (!refusal.empty()) runner.Refuse(command.spec, refusal, reply);
  return refusal.empty();
}

}  // namespace

void QueueCommand(const CommandRef& command, Session& session, ReplyWriter& reply) {
  Transaction& transaction = session.transaction;
  if (!transaction.broken) {
    constexpr size_t kUsualCommands = 4;
    if (transaction.queue.empty()) transaction.queue.reserve(kUsualCommands);
    QueuedCommand queued;
    queued.spec = command.spec;
    queued.bytes = command.request_bytes;
    queued.words.reserve(command.word_count);
    for (const std::string_view word : command.Words()) queued.words.emplace_back(word);
    transaction.queued_bytes += queued.bytes;
    transaction.queued_args += command.word_count + 2;
    transaction.queue.push_back(std::move(queued));
  }
  reply.Simple("QUEUED");
}

void BreakTransaction(Session& session) {
  Transaction& transaction = session.transaction;
  if (!transaction.open) return;
  transaction.broken = true;
  transaction.queue.clear();
  transaction.queued_bytes = transaction.queued_args = 0;
}

void RefuseCommand(PreparedCommand& prepared, Session& session, ExecutorState& state,
                   Runner& runner, ReplyWriter& reply) {
  const CommandSpec* spec = prepared.ref.spec;
  BreakTransaction(session);
  if (spec != nullptr && spec->Has(kRunsMulti)) {
    AbandonTransaction(session, state);
    if (!prepared.redirected) {
      std::string_view reason = prepared.refusal.text;
      if (reason.starts_with("ERR ")) reason.remove_prefix(4);
      prepared.refusal.text = fmt::format("{}{}", kExecAbortedBecause, reason);
    }
  }
  runner.Refuse(spec, prepared.refusal, reply);
}

void AnswerIfKept(size_t reply_begin, Session& session, ExecutorState& state, ReplyWriter& reply) {
  if (AwaitLeaveToWrite(session, state)) return;
  reply.out().Truncate(reply_begin);
  session.close_after_reply = true;
}

void AbandonTransaction(Session& session, ExecutorState& state) {
  EndWatches(session, state);
  CloseTransaction(session);
}

void RunExec(const CommandRef& command, CommandGate& gate, Session& session, ExecutorState& state,
             Runner& runner, ReplyWriter& reply) {
  Exec(command, gate, session, state, runner, reply);
  if (state.monitored) runner.TellMonitors(command, session, session.db);
}

void RunTransactionCommand(const CommandRef& command, Session& session, ExecutorState& state,
                           Runner& runner, ReplyWriter& reply) {
  const CommandSpec& spec = *command.spec;
  CHECK(!spec.Has(kRunsMulti));
  if (state.monitored) runner.TellMonitors(command, session, session.db);
  if (spec.Has(kDropsMulti) && !session.transaction.open) {
    return runner.Fail(spec, "ERR DISCARD without MULTI", reply);
  }
  if (spec.Has(kOpensMulti)) {
    session.transaction.open = true;
  } else if (spec.Has(kDropsMulti)) {
    AbandonTransaction(session, state);
  } else if (spec.Has(kWatches)) {
    if (!Watch(command, session, state, runner, reply)) return;
  } else {  // UNWATCH
    EndWatches(session, state);
  }
  ++state.stats.commands[spec.id].calls;
  ++state.stats.commands_processed;
  reply.Ok();
}

}  // namespace norn
