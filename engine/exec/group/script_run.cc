#include "engine/exec/group/script_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/key_slot.h"
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/command/errors.h"
#include "engine/command/status_control.h"
#include "engine/exec/admit/access_gate.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/cross_slot.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/admit/script_flags.h"
#include "engine/exec/group/debug_session.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/request_memory.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/partition/script_keys.h"
#include "engine/families/linked_keys.h"
#include "engine/families/reach.h"
#include "engine/families/scripting/compile_cost.h"
#include "engine/families/scripting/script_errors.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

constexpr uint8_t kMemoryRetriesMax = 3;

constexpr size_t kFirstKey = 3;

// Thrown if the script must start again under the script lock (R2).
struct NeedsScriptLock {};

// Thrown if a script that has changed nothing needs a lock of a busy script. Its client gets BUSY,
// as for a command.
struct MetBusyScript {
  BusyWith with;
};

// Thrown if the script's first write would change a held value (R6).
struct ChangesCopiedValue {
  AwaitedValue awaited;
};

// Thrown if the fence of synchronous replication refuses a script that has not written. Its client
// gets the error that a command would get, whatever the script has read.
struct Fenced {
  std::string text;
};

// Restores the session after a script, which may choose its own database.
class BorrowedSession {
 public:
  explicit BorrowedSession(Session& session)
      : session_(session), db_(session.db), executing_(session.executing) {
    session.executing = session.in_script = true;
  }
  ~BorrowedSession() {
    session_.db = db_;
    session_.executing = executing_;
    session_.in_script = false;
  }
  BorrowedSession(const BorrowedSession&) = delete;
  BorrowedSession& operator=(const BorrowedSession&) = delete;

 private:
  Session& session_;
  const DbIndex db_;
  const bool executing_;
};

class InScript {
 public:
  InScript(CommandGroup& group, ExecutorState& state)
      : options_(group.options()), executor_(state.env.executor()) {
    options_.in_script = true;
    if (group.locks().may_grow()) options_.script_lock = state.partitions[0]->script_lock();
  }
  ~InScript() {
    options_.in_script = false;
    if (ScriptLock* lock = std::exchange(options_.script_lock, nullptr))
      lock->SetGrowth(executor_, 0);
  }
  InScript(const InScript&) = delete;
  InScript& operator=(const InScript&) = delete;

 private:
  RunOptions& options_;
  env::Executor& executor_;
};

}  // namespace

// ---- finding the script ----

namespace {

std::optional<size_t> ReadKeyCount(const CommandRef& command, Runner& runner, ReplyWriter& reply) {
  const bool function = command.spec->Has(kCallsFunction);
  const std::optional<int64_t> count = ParseInt64(command.words[2]);
  std::string_view error;
  if (!count) {
    error = function ? "ERR Bad number of keys provided" : kNotAnInteger;
  } else if (*count > static_cast<int64_t>(command.word_count) - static_cast<int64_t>(kFirstKey)) {
    error = "ERR Number of keys can't be greater than number of args";
  } else if (*count < 0) {
    error = "ERR Number of keys can't be negative";
  }
  if (error.empty()) return static_cast<size_t>(*count);
  runner.Fail(*command.spec, error, reply);
  return std::nullopt;
}

bool NamesScriptBySha(const CommandSpec& spec) { return spec.Has(kNamesScript); }

// Tells whether there is room to compile and cache the text of an EVAL. The cache limits the number of
// its scripts, and so the memory of short ones.
bool MayCompile(std::string_view text, ExecutorState& state) {
  constexpr size_t kShortScriptBytes = 4096;
  if (text.size() <= kShortScriptBytes || state.scripts->FindByText(text) != nullptr) return true;
  RequestMemory memory(state);
  memory.terms().is_capped = false;
  return DataMayGrow(state, text.size()) && memory.Take(BytesToCompile(text));
}

// Returns the error for a script whose declared flags do not let it run now. Empty: it may run.
std::string RefusalByFlags(const CommandSpec& spec, const ScriptFlags& flags,
                           const Session& session, const ExecutorState& state) {
  if (flags.no_cluster && state.slot_rules) {
    return "ERR Can not run script on cluster, 'no-cluster' flag is set.";
  }
  if (!state.condition.usual()) {
    CommandSpec declared = spec;
    declared.flags = RowFlags(spec.flags, flags);
    const std::string refusal = ConditionText(declared, session, state.condition);
    if (!refusal.empty()) return refusal;
  }
  if (spec.Has(kReadonly) && !flags.no_writes) {
    return "ERR Can not execute a script with write flag using *_ro command.";
  }
  return {};
}

}  // namespace

std::optional<ScriptCall> ScriptCall::Resolve(const CommandRef& command, Session& session,
                                              ExecutorState& state, Runner& runner,
                                              ReplyWriter& reply) {
  ScriptCall call;
  call.command_ = command;
  const CommandSpec& spec = *command.spec;
  ScriptHome& home = *state.scripts;
  if (spec.Has(kCallsFunction)) {
    call.function_ = home.libraries().FindFunction(command.words[1]);
    if (call.function_.function == nullptr) {
      runner.Fail(spec, "ERR Function not found", reply);
      return std::nullopt;
    }
    call.flags_ = call.function_.function->flags;
    call.declares_flags_ = true;
  }
  const std::optional<size_t> key_count = ReadKeyCount(command, runner, reply);
  if (!key_count) return std::nullopt;
  call.key_count_ = *key_count;
  if (!spec.Has(kCallsFunction)) {
    if (!session.from_primary && !MayCompile(command.words[1], state)) {
      runner.Refuse(&spec, kNoRoomInProcess, reply);
      return std::nullopt;
    }
    absl::StatusOr<ScriptPtr> script = NamesScriptBySha(spec) ? home.UseScript(command.words[1])
                                                              : home.FindOrKeep(command.words[1]);
    if (!script.ok() || *script == nullptr) {
      const bool as_redis = state.options().extended_redis_compatibility;
      runner.Fail(spec,
                  script.ok() ? std::string(as_redis ? kNoScriptFoundOfRedis : kNoScriptFound)
                              : fmt::format("ERR {}", MessageOf(script.status())),
                  reply);
      return std::nullopt;
    }
    call.script_ = *std::move(script);
    call.flags_ = call.script_->flags;
    call.declares_flags_ = call.script_->declares_flags;
  }
  call.read_only_ = spec.Has(kReadonly) || (call.declares_flags_ && call.flags_.no_writes);
  std::string refusal;
  if (call.declares_flags_) {
    refusal = RefusalByFlags(spec, call.flags_, session, state);
  } else if (state.condition.stale && !session.from_primary) {
    refusal = "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  }
  if (refusal.empty()) return call;
  runner.Refuse(&spec, refusal, reply);
  return std::nullopt;
}

std::vector<uint32_t> ScriptCall::Partitions(const ExecutorState& state) const {
  if (state.single()) return {0};
  std::vector<uint32_t> partitions = PartitionsOf(command_, state.view());
  // Checking for full memory needs a lock, and any lock will do.
  if (partitions.empty() && NeedsRoom() && state.options().maxmemory != 0) {
    partitions.push_back(state.index % state.shard_count);
  }
  return partitions;
}

bool ScriptCall::NeedsLock(const ExecutorState& state) const {
  if (state.single()) return false;
  if (needs_lock_) return true;
  if (function_.function != nullptr) return !state.scripts->KeepsToKeys(*function_.library);
  const ScriptHome::Known* known = state.scripts->Find(script_->sha);
  return known != nullptr && known->needs_lock;
}

static void PrefetchScriptKeys(std::span<const std::string_view> keys, ScriptCall::Part part,
                               const Session& session, const ExecutorState& state) {
  constexpr size_t kKeysMax = 4;
  const KeyspaceView view = state.view();
  for (const std::string_view word : keys.first(std::min(keys.size(), kKeysMax))) {
    const Key key = view.MakeKey(word);
    const Db& db = view.DbFor(key, session.db);
    part == ScriptCall::Part::kPlaces ? db.PrefetchBucket(key) : db.PrefetchEntry(key);
  }
}

void ScriptCall::Prefetch(Part part, const Session& session, const ExecutorState& state) const {
  PrefetchScriptKeys(command_.Words().subspan(kFirstKey, key_count_), part, session, state);
}

void ScriptCall::PrefetchNext(std::span<const std::string_view> words, const Session& session,
                              const ExecutorState& state) {
  if (words.size() <= kFirstKey) return;
  const std::optional<uint64_t> count = ParseUint64(words[kFirstKey - 1]);
  if (!count || *count > words.size() - kFirstKey) return;
  PrefetchScriptKeys(words.subspan(kFirstKey, *count), Part::kPlaces, session, state);
}

bool QueuedScriptKeepsToKeys(const CommandRef& command, const ExecutorState& state) {
  if (state.single()) return true;
  // A function's library may be replaced before EXEC has its locks.
  if (command.spec->Has(kCallsFunction)) return false;
  const bool by_sha = NamesScriptBySha(*command.spec);
  const std::optional<ScriptSha> sha = by_sha ? ShaFrom(command.words[1]) : std::nullopt;
  const ScriptHome::Known* known = sha      ? state.scripts->Find(*sha)
                                   : by_sha ? nullptr
                                            : state.scripts->FindByText(command.words[1]);
  return known != nullptr && known->declared_keys_only;
}

// ---- a run ----

class ScriptRun final : public ScriptHost, public ScriptProgress, private ReplyPace {
 public:
  // `alone`: the script is neither part of a transaction nor debugged.
  ScriptRun(const ScriptCall& call, CommandGroup& group, Session& session, ExecutorState& state,
            Runner& runner, DebugSession* debug, bool alone)
      : call_(call),
        group_(group),
        session_(session),
        state_(state),
        runner_(runner),
        debug_(debug),
        may_write_(HoldsAll() || group.locks().may_grow()),
        may_begin_again_(alone && call.script_ != nullptr),
        refusable_(alone && !session.from_primary),
        began_with_paused_slots_(state.slot_rules && !state.routes.held.empty()),
        memory_(state) {
    memory_.terms() = {.is_exact = true,
                       .has_written = group.options().has_written,
                       .has_turn = call.turn_ != nullptr && call.turn_->held()};
    if (!session.from_primary) {
      reply_limit_.bytes_max = RequestBytesMax(state.options());
      reply_.set_limit(&reply_limit_);
      reply_.set_pace(this);
    }
    is_function = call.function_.function != nullptr;
    from_primary = session.from_primary;
    name = is_function ? std::string_view(call.function_.function->name) : View(call.script_->sha);
    words = call.command_.Words();
    began = paused_at_ = runner.instant();
    slots_.declared = words.subspan(kFirstKey, call.key_count_);
    slots_.db = session.db;
    slots_.one_only = call.declares_flags_ && !call.flags_.allow_cross_slot_keys;
    if (slots_.one_only && state.slot_rules && call.key_count_ > 0) {
      slots_.served.push_back(KeySlot(words[kFirstKey]));
    }
    if (is_function) {
      may_write_ |= state.scripts->KeepsToKeys(*call.function_.library);
    } else if (!may_write_) {
      const ScriptHome::Known* known = state.scripts->Find(call.script_->sha);
      may_write_ = known != nullptr && known->declared_keys_only;
    }
    if (group.locks().may_grow()) ++state.stats.serialized_scripts;
    state.scripts->Enter(*this);
  }
  ~ScriptRun() { state_.scripts->Leave(*this); }

  std::string_view Call(std::span<const std::string_view> args, Resp resp) override;
  std::optional<bool> MayCall(std::span<const std::string_view> args) override;
  void Log(ScriptLogLevel level, std::string_view text) override;
  void SetPropagation(bool to_aof, bool to_replicas) override {
    if (debug_ == nullptr || !debug_->apart()) group_.SetPropagation(to_aof, to_replicas);
  }
  RequestBudget* budget() override { return from_primary ? nullptr : &memory_; }
  bool MayRetryForMemory() const {
    return memory_.was_contended() && may_begin_again_ && !busy_ && !killed;
  }
  size_t KeptBytesMax() override {
    constexpr size_t kKeptSteps = 8;  // all threads together: an eighth of the memory budget
    constexpr size_t kKeptBytesMin = size_t{256} * 1024;
    const BudgetView& view = state_.budget;
    return view.on() ? std::max<size_t>(view.step_bytes * kKeptSteps, kKeptBytesMin) : SIZE_MAX;
  }
  DebugConsole* console() override { return debug_; }
  Duration ProcessorTime() override { return state_.env.clock().Now() - Instant(); }
  Verdict Interrupt() override;
  bool IsOverdue() override { return runner_.instant() - paused_at_ >= kTurn; }
  std::span<const SlotId> slots() const { return slots_.served; }  // used so far, in a cluster
  SlotSpread spread;  // of the keys that the script has used, where no slot rules apply

 private:
  // A script yields after its commands have taken this long.
  static constexpr Duration kTurn = Duration::Millis(1);

  // Returns the reply for Call. A zero byte follows it, which Lua's parser of replies needs.
  std::string_view Reply() {
    ByteLimit* const limit = reply_.limit();
    reply_.set_limit(nullptr);  // the reply is complete, and stays so
    *reply_.Reserve(1) = '\0';
    reply_.set_limit(limit);
    return reply_.view();
  }
  // Counts the growing reply of a command against the script's memory.
  void OnStep() override;
  void DropLongReply();
  // Replaces a reply that was cut off with an error.
  void RefuseReply(Resp resp);
  const CommandSpec* FindSpec(std::span<const std::string_view> args);
  // Returns the error if the script may not run this command now. Empty: it may.
  std::string Refusal(const CommandRef& command);
  // Takes the command's locks, and makes the checks that need them. If it cannot get the locks,
  // throws NeedsScriptLock, or returns an error if the script has written. Parks.
  std::string RefusalByLocks(CommandRef& command);
  // Asks for the memory of a command that writes or publishes. Requires its locks. Parks.
  bool TakeFor(const CommandRef& command);
  std::string RefusalByMemory(const CommandRef& command);
  std::string RefusalByPausedSlot(const CommandRef& command) const;
  // These two take the locks that the script may take, and return whether all are held. They park,
  // and may throw MetBusyScript.
  bool AcquireFor(CommandRef& command);
  bool Acquire(std::span<const uint32_t> partitions);
  bool HoldsAll() const { return group_.partitions().size() == state_.shard_count; }
  // Declares the run busy once it has passed busy-reply-threshold.
  void CheckBusy();
  // Lets large scripts that cannot start again run one at a time, while they hold much memory
  // together. Parks.
  void AwaitLease();
  void AwaitMemoryTurn();
  void TellBusyIfAllHeld();
  BusyWith Kind() const { return is_function ? BusyWith::kFunction : BusyWith::kScript; }

  const ScriptCall& call_;
  CommandGroup& group_;
  Session& session_;
  ExecutorState& state_;
  Runner& runner_;
  DebugSession* const debug_;  // null: not debugged
  bool may_write_;             // R1
  bool may_begin_again_;       // R6
  bool refusable_;             // it may still end with BUSY
  const bool began_with_paused_slots_;
  bool busy_ = false;
  uint64_t next_heap_check_bytes_ = uint64_t{1} << 20;
  Instant paused_at_;
  ScriptSlots slots_;
  RequestMemory memory_;
  Duration waited_for_turn_;
  Duration waited_for_lease_;
  bool takes_turns_ = true;
  ByteLimit reply_limit_;
  ByteBuffer reply_;
  size_t reply_taken_bytes_ = 0;  // of memory_
};

void ScriptRun::OnStep() {
  if (reply_.size() <= reply_taken_bytes_) return;
  // The reply exists twice while its buffer grows, and again while Lua copies it.
  if (memory_.Take(2 * reply_.size() - reply_taken_bytes_)) {
    memory_.Give(reply_.size());
    reply_taken_bytes_ = reply_.size();
  } else {
    reply_limit_.bytes_max = 0;
  }
}

void ScriptRun::DropLongReply() {
  reply_.Release();
  memory_.Give(std::exchange(reply_taken_bytes_, 0));
  reply_limit_ = {.bytes_max = RequestBytesMax(state_.options())};
}

void ScriptRun::RefuseReply(Resp resp) {
  // A reply that announces its length is cut off before the budget has seen it.
  if (reply_limit_.bytes_max != 0) CHECK(!memory_.Take(UINT64_MAX));
  DropLongReply();
  const std::string_view reason = std::string_view(memory_.error()).substr(sizeof("OOM"));
  ReplyWriter reply(reply_, resp);
  runner_.Refuse(nullptr, fmt::format("ERR The reply of the command is too long: {}", reason),
                 reply);
}

// Returns null for an unknown command.
const CommandSpec* ScriptRun::FindSpec(std::span<const std::string_view> args) {
  NameCache& names = state_.scripts->names();
  if (const CommandSpec* known = names.Find(args[0])) return known;
  const Resolved resolved = state_.names.Resolve(args);
  if (resolved.spec == nullptr || resolved.unknown_subcommand) return nullptr;
  if (resolved.spec->parent == nullptr && resolved.spec->subcommands.empty()) {
    names.Remember(args[0], resolved.spec);
  }
  return resolved.spec;
}

std::string_view ScriptRun::Call(std::span<const std::string_view> args, Resp resp) {
  if (__builtin_expect(reply_taken_bytes_ != 0 || reply_limit_.bytes_max == 0, 0)) DropLongReply();
  reply_.Clear();
  ReplyWriter reply(reply_, resp);
  const CommandSpec* const spec = FindSpec(args);
  if (spec == nullptr) {
    runner_.Refuse(nullptr, "ERR Unknown command called from script", reply);
    return Reply();
  }
  CommandRef command{
      .spec = spec, .words = args.data(), .word_count = static_cast<uint32_t>(args.size())};
  for (const std::string_view word : args) command.request_bytes += word.size();
  std::string refusal = Refusal(command);
  if (refusal.empty()) refusal = ScriptAccessText(&command, session_, state_);
  if (refusal.empty()) refusal = RefusalByLocks(command);
  if (refusal.empty() && debug_ != nullptr) refusal = debug_->OnCommand(command);
  if (!refusal.empty()) {
    runner_.Refuse(command.spec, refusal, reply);
    return Reply();
  }
  const bool changes = (command.spec->flags & (kWrite | kMayReplicate)) != 0;
  CHECK(!changes || may_write_);  // R1
  if (changes && std::exchange(may_begin_again_, false) && !busy_) {
    CHECK(!wrote);  // R6
    AwaitedValue awaited = FindHeldValue(command, session_.db, group_.partitions(), state_);
    if (awaited) throw ChangesCopiedValue{std::move(awaited)};
  }
  group_.Spare(command);
  const uint64_t permit_bytes = group_.permit_bytes();
  if (changes && !TakeFor(command)) {
    ++state_.stats.requests_rejected_memory;
    runner_.Refuse(command.spec, kNoRoomInProcess, reply);
    return Reply();
  }
  if (changes) refusable_ = false;
  wrote |= command.spec->Has(kWrite);
  memory_.terms().has_written |= wrote;
  runner_.Run(command, session_, reply);
  group_.options().has_written |= wrote;
  // The script is now overdue, so that Interrupt decides whether it must wait for its turn.
  if (group_.permit_bytes() > permit_bytes && state_.budget.tight)
    paused_at_ = runner_.instant() - kTurn;
  if (__builtin_expect(reply_limit_.exceeded || reply_limit_.bytes_max == 0, 0)) RefuseReply(resp);
  return Reply();
}

std::string ScriptRun::Refusal(const CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  const int count = static_cast<int>(command.word_count);
  if ((spec.arity > 0 && spec.arity != count) || count < -spec.arity) {
    return "ERR Wrong number of args calling command from script";
  }
  // Valkey: lets a script change slots and roles; here that would wait for locks that the script
  // holds.
  const bool denied = spec.Has(kNoScript) && !state_.scripts->calls_all();
  const bool barred = denied || spec.Has(kTakesTokens) || spec.handler == nullptr;
  if (barred) return "ERR This Redis command is not allowed from script";
  if (ServesEndpoint(session_) && spec.key_spec_count == 0) {
    std::string refusal = EndpointRefusal(spec, state_.options(), /*in_group=*/true);
    if (!refusal.empty()) return refusal;
  }
  if (runner_.began_in().stale && !spec.Has(kStale) && !session_.from_primary) {
    return "ERR Can not execute the command on a stale replica";
  }
  if (call_.read_only_ && (spec.flags & (kWrite | kMayReplicate)) != 0) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  if (wrote || !spec.Has(kWrite)) return {};  // R5
  const NodeCondition& condition = runner_.began_in();
  return condition.usual() ? std::string() : ConditionText(spec, session_, condition);
}

bool ScriptRun::TakeFor(const CommandRef& command) {
  if (state_.budget.tight) memory_.NoteAllocated();
  if (state_.tier != nullptr && command.spec->Has(kWrite) && !group_.options().has_written &&
      call_.turn_ != nullptr &&  // EXEC has asked for the scripts of its transaction
      !group_.TakeForColdValues(
          ColdBytesOfGroup(call_.command_, session_, group_.partitions(), state_)))
    return false;
  return group_.TakeFor(command);
}

std::string ScriptRun::RefusalByMemory(const CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  const bool allows_oom = call_.declares_flags_ && call_.flags_.allow_oom;
  if (wrote || call_.read_only_ || session_.from_primary || spec.placement == Placement::kHome)
    return {};
  // Eviction also precedes a read, because the script may rely on the result.
  const bool has_room = group_.MakeRoom();
  // Any write lets the script add data afterwards. That must end before the process is full.
  const bool is_beyond_limit =
      state_.budget.pressure != MemoryPressure::kNone && !group_.options().has_written;
  const bool is_refused =
      (MayGrowData(spec, state_) && !allows_oom) || (is_beyond_limit && spec.Has(kWrite));
  const bool is_local_write = state_.condition.replica && spec.Has(kDenyOom);
  if ((!has_room && is_refused) || (is_local_write && !DataMayGrow(state_, 1)))
    return std::string(OutOfMemoryText(state_));
  return spec.Has(kDenyOom) && !allows_oom ? group_.RefusalByCap(command) : "";
}

// The source of a slot migration waits only for scripts that began before it paused the slot. A
// later one must keep out of it.
std::string ScriptRun::RefusalByPausedSlot(const CommandRef& command) const {
  if (!began_with_paused_slots_) return {};
  for (const KeyPosition& key : FindKeysForAccess(*command.spec, command.Words())) {
    const SlotId slot = KeySlot(command.words[key.word]);
    const bool declared = !slots_.declared.empty() && KeySlot(slots_.declared[0]) == slot;
    if (!declared && state_.routes.held.Contains(slot)) {
      return "ERR Script attempted to access an undeclared key in a slot that is being moved";
    }
  }
  return {};
}

bool ScriptRun::Acquire(std::span<const uint32_t> partitions) {
  const auto is_held = [this](uint32_t at) {
    return std::ranges::binary_search(group_.partitions(), at);
  };
  if (std::ranges::all_of(partitions, is_held)) return true;
  if (!group_.locks().may_grow()) return false;
  waits = true;
  const BusyWith busy = group_.Grow(partitions, refusable_, [this] {
    CheckBusy();
    group_.locks().ServeVisits();
  });
  waits = false;
  if (busy != BusyWith::kNothing) {
    CHECK(!wrote);  // R5
    throw MetBusyScript{busy};
  }
  if (busy_) TellBusyIfAllHeld();
  return true;
}

bool ScriptRun::AcquireFor(CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  // SCAN goes on into the partitions behind that of its cursor.
  const bool one_partition =
      RouteToOnePartition(command, state_.view()) && spec.placement != Placement::kScan;
  if (HoldsAll() || spec.placement == Placement::kHome) return true;
  const bool follows_links = MayFollowLinks(spec, state_.key_map);
  if (one_partition && !follows_links) return Acquire({&command.partition, 1});
  std::vector<uint32_t> own = OwnPartitionsOf(command, state_.view());
  // The command has no keys, but the runner looks at this partition all the same.
  if (own.empty() && group_.locks().may_grow()) own.push_back(command.partition);
  if (!Acquire(own)) return false;
  const auto has_links = [&](uint32_t at) { return MayHaveLinkedKeys(*state_.keyspaces[at]); };
  if (!follows_links || std::ranges::none_of(own, has_links)) return true;
  return Acquire(EveryPartition(state_.shard_count));
}

std::string ScriptRun::RefusalByLocks(CommandRef& command) {
  const bool held = AcquireFor(command);
  const bool changes = (command.spec->flags & (kWrite | kMayReplicate)) != 0;
  const bool may_run = held && (!changes || may_write_);
  std::string refusal = may_run ? RefusalByMemory(command) : std::string();
  if (!refusal.empty()) return refusal;
  // The check of an open slot looks at the keys, which needs their lock.
  const bool has_open_slots = !state_.routes.migrating.empty() || !state_.routes.importing.empty();
  if (state_.cluster_mode && !session_.from_primary && (held || !has_open_slots)) {
    if (!wrote && (changes || state_.fence.reads)) AwaitLease();
    refusal = RefusalByPausedSlot(command);
    if (!refusal.empty()) return refusal;
    slots_.wrote = wrote;
    refusal = RedirectInScript(command, session_, state_, runner_.MomentOf(command, session_),
                               runner_.instant(), &slots_);
    if (slots_.fenced && debug_ == nullptr) {
      CHECK(!wrote);  // R5
      throw Fenced{std::move(refusal)};
    }
    if (!refusal.empty()) return refusal;
  }
  if (may_run) spread.AddCall(command, session_, state_);
  if (may_run) return {};
  if (wrote) return std::string(kStrayedText);
  throw NeedsScriptLock();
}

std::optional<bool> ScriptRun::MayCall(std::span<const std::string_view> args) {
  const Resolved resolved = state_.names.Resolve(args);
  if (resolved.spec == nullptr || resolved.unknown_subcommand) return std::nullopt;
  const CommandRef command{.spec = resolved.spec,
                           .words = args.data(),
                           .word_count = static_cast<uint32_t>(args.size())};
  return MayRun(command, session_, state_);
}

void ScriptRun::Log(ScriptLogLevel level, std::string_view text) {
  const auto write = [&](env::LogLevel as) {
    if (state_.log.Wants(as)) LogUserData(state_.node, as, text);
  };
  switch (level) {
    case ScriptLogLevel::kDebug:
      return write(env::LogLevel::kDebug);
    case ScriptLogLevel::kVerbose:
      return write(env::LogLevel::kVerbose);
    case ScriptLogLevel::kNotice:
      return write(env::LogLevel::kNotice);
    case ScriptLogLevel::kWarning:
      return write(env::LogLevel::kWarning);
  }
}

ScriptHost::Verdict ScriptRun::Interrupt() {
  if (killed) return Verdict::kKill;
  CheckBusy();
  runner_.ServeVisits(group_.partitions());
  state_.env.executor().Yield();
  if (state_.budget.tight) {
    AwaitMemoryTurn();
    // The interpreter's allocator cannot evict, so a cache makes room ahead of it.
    if (wrote && memory_.used() >= next_heap_check_bytes_) {
      next_heap_check_bytes_ = memory_.used() + memory_.used() / 4;
      group_.MakeRoomFor(memory_.used());
    }
  }
  state_.PassEventStop(session_);
  // Valkey: TIME stands still in a script until it is busy.
  group_.AfterYield(/*advances_time=*/busy_);
  paused_at_ = runner_.instant();
  return killed ? Verdict::kKill : Verdict::kContinue;
}

// The lease may have lapsed while the script computed. A second run would be as slow, so the script
// waits with its locks, none of which the next lease needs.
void ScriptRun::AwaitLease() {
  env::Executor& executor = state_.env.executor();
  while (!killed && state_.routes.is_primary && state_.fence.Awaits(runner_.instant())) {
    const Instant now = state_.env.clock().Now();
    if (!Wait("lease", session_, [&] { executor.Park(now + kTurn); })) return;
    waited_for_lease_ = waited_for_lease_ + (state_.env.clock().Now() - now);
    Interrupt();
  }
}

// Unlike other waiters (A1 of admission.h), a script keeps its locks. So it stops waiting for good
// once the other requests make no progress.
void ScriptRun::AwaitMemoryTurn() {
  constexpr uint64_t kLargeRunBytes = uint64_t{256} * 1024;
  constexpr Duration kStallMax = Duration::Seconds(5);
  constexpr Duration kWaitMax = Duration::Seconds(30);
  const bool is_large = memory_.used() >= kLargeRunBytes || group_.permit_bytes() != 0;
  if (call_.turn_ == nullptr || may_begin_again_ || !is_large) return;
  env::Executor& executor = state_.env.executor();
  uint64_t others = 0;
  const auto must_wait = [&](bool has_waited) {
    if (killed || busy_ || !takes_turns_) return false;
    const uint64_t permits = state_.memory->permits().Load(executor);
    others = SaturatingSub(state_.memory->requests().Load(executor) + permits,
                           memory_.used() + group_.permit_bytes());
    // A script that has given up its permit goes on only with the turn, or all would go on together.
    const bool is_short = has_waited || (others >= state_.budget.budget_bytes / 8 &&
                                         RequestsTakeTurns(state_, permits));
    return is_short && !call_.turn_->TryForReply(state_);
  };
  if (!must_wait(/*has_waited=*/false)) return;
  group_.WaitWithoutPermit([&] {
    uint64_t others_before = 0;
    Instant progress_at;
    do {
      const Instant now = state_.env.clock().Now();
      if (std::exchange(others_before, others) != others) progress_at = now;
      Wait("memory_turn", session_, [&] { executor.Park(now + kTurn); });
      runner_.ServeVisits(group_.partitions());
      waited_for_turn_ = waited_for_turn_ + (state_.env.clock().Now() - now);
      takes_turns_ = now - progress_at < kStallMax && waited_for_turn_ < kWaitMax;
    } while (must_wait(/*has_waited=*/true));
  });
}

void ScriptRun::CheckBusy() {
  const Duration took = state_.env.clock().Now() - began - waited_for_turn_ - waited_for_lease_;
  const int64_t threshold_ms = state_.options().busy_reply_threshold;
  if (busy_ || threshold_ms <= 0 || took.millis() < threshold_ms) return;
  busy_ = true;
  state_.log.Warning(
      "Slow {} detected: {} has been running for {} ms. {} KILL terminates it unless it has "
      "written",
      is_function ? "function" : "script", name, took.millis(),
      is_function ? "FUNCTION" : "SCRIPT");
  if (state_.partitions == nullptr) return;  // no client waits for a loading dataset
  group_.locks().MarkBusy(Kind());
  TellBusyIfAllHeld();
}

void ScriptRun::TellBusyIfAllHeld() {
  if (HoldsAll()) state_.scripts->TellBusy(BusyText(Kind()));
}

bool ScriptCall::Run(CommandGroup& group, Session& session, ExecutorState& state, Runner& runner,
                     ReplyWriter& reply, DebugSession* debug) {
  const CommandSpec& spec = *command_.spec;
  if (NeedsRoom() && !session.from_primary) {
    const bool has_room = group.MakeRoom(/*for_any_partition=*/key_count_ == 0);
    const std::string refusal =
        has_room ? group.RefusalByCap(command_) : std::string(OutOfMemoryText(state));
    if (!refusal.empty()) {
      runner.Refuse(&spec, refusal, reply);
      return true;
    }
  }
  const std::span<const std::string_view> words = command_.Words().subspan(kFirstKey);
  const ScriptInput input{.keys = words.first(key_count_), .args = words.subspan(key_count_)};
  const Instant began = runner.instant();
  const size_t reply_before = reply.out().size();
  reply.ResetErrors();
  const bool alone = !session.executing && debug == nullptr;
  ScriptOutcome outcome;
  CommandRef counted = command_;
  const auto begin_again = [&] {
    reply.out().Truncate(reply_before);
    group.SetPropagation(true, true);
    return false;
  };
  try {
    const Runner::StoppedClock stopped(runner);  // R4
    const WallTime started = runner.wall();
    CHECK(group.options().effects != nullptr);  // R3
    const BorrowedSession borrowed(session);
    const InScript in_script(group, state);
    group.Spare(command_);
    Prefetch(Part::kEntries, session, state);
    ScriptRun run(*this, group, session, state, runner, debug, alone);
    Interpreter& lua = state.scripts->interpreter();
    outcome = script_ != nullptr ? lua.Run(script_, input, run, reply)
                                 : lua.Call(function_, input, run, reply);
    CHECK(runner.wall() == started);  // R4
    if (run.MayRetryForMemory() && memory_retries_ < kMemoryRetriesMax && !reply.out().exceeded()) {
      CHECK(!run.wrote);  // R6
      ++memory_retries_;
      return begin_again();
    }
    if (run.spread.AddKeys(input.keys, session, state)) CountCrossSlot(spec, state);
    // A script without declared keys counts for the slot that it has used, if it used only one.
    if (!counted.has_slot() && run.slots().size() == 1) counted.slot = run.slots()[0].value;
  } catch (const Fenced& fenced) {
    reply.out().Truncate(reply_before);
    reply.Error(fenced.text);
    fenced_ = true;
  } catch (const ChangesCopiedValue& change) {
    awaited_ = change.awaited;
    return begin_again();
  } catch (const MetBusyScript& busy) {
    reply.out().Truncate(reply_before);
    group.SetPropagation(true, true);
    runner.Refuse(&spec, BusyText(busy.with), reply);
    return true;
  } catch (const NeedsScriptLock&) {  // R2
    ScriptHome::Known* known = script_ != nullptr ? state.scripts->Find(script_->sha) : nullptr;
    if (known != nullptr) known->needs_lock = true;
    needs_lock_ = true;
    return begin_again();
  }
  if (!state.scripts->busy_text().empty() && group.partitions().size() == state.shard_count)
    state.scripts->TellBusy({});
  group.SetPropagation(true, true);
  runner.FinishScript(counted, session, began, reply_before, reply, outcome.error_was_counted);
  return true;
}

bool ScriptCall::AwaitCopy(Session& session, LockSet& locks, ExecutorState& state) {
  if (!awaited_) return true;
  AwaitEncoded(std::exchange(awaited_, {}), session, locks, state);
  return session.from_primary || !session.close_after_reply;
}

}  // namespace norn
