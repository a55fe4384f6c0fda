#include "engine/exec/run/blocking.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/command/errors.h"
#include "engine/exec/admit/held_writes.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

// One entry of a stream is copied for each reader. Returns true if the next reader is to serve itself (B2), once these have left.
bool HasRepliedMuch(ExecutorState& state, ValueType type) {
  BudgetView& budget = state.budget;
  if (!budget.tight || type != ValueType::kStream ||
      budget.gathered_push_bytes < budget.budget_bytes / 16)
    return false;
  RefreshBudget(state);
  // The count stays: XREADGROUP makes its key ready again, so the caller comes back at once.
  if (budget.free_bytes < budget.budget_bytes / 4) return true;
  budget.gathered_push_bytes = 0;
  return false;
}

void AwaitSentReplies(ExecutorState& state, Session& session, const bool& ended,
                      Instant timeout_at) {
  const Instant deadline = std::min(timeout_at, state.env.clock().Now() + Duration::Seconds(5));
  RefreshBudget(state);
  AwaitRelief(
      "memory", state, session, deadline, [&] { return state.budget.awaits_relief; }, ended);
}

// Most slots have moved sooner. Their waiters get -MOVED, as in Valkey.
constexpr Duration kRetryInMigratingSlot = Duration::Seconds(1);

// 0: never.
Instant EndOfWait(int64_t wait_ms, Instant now) {
  if (wait_ms == 0) return Instant::Never();
  const int64_t room_ms = (Instant::Never() - now).millis();
  return wait_ms >= room_ms ? Instant::Never() : now + Duration::Millis(wait_ms);
}

}  // namespace

// ---- serving ----

// What waiters are served from: the partitions whose locks the caller holds, and those that were free when a waiter needed them.
class BlockedCommand::Serving {
 public:
  Serving(ExecutorState& state, std::span<const uint32_t> held)
      : state_(state),
        held_(held.begin(), held.end()),
        taken_(state.env.executor(), state.partitions) {
    state.serving_waiters = true;
  }
  Serving(const Serving&) = delete;
  Serving& operator=(const Serving&) = delete;
  ~Serving() { state_.serving_waiters = false; }

  ExecutorState& state() const { return state_; }

  // Whether the locks of `wanted` are held now. Never waits for one: the caller holds some, in whatever order.
  bool Reaches(std::span<const uint32_t> wanted) {
    for (const uint32_t partition : wanted) {
      const auto at = std::ranges::lower_bound(held_, partition);
      if (at != held_.end() && *at == partition) continue;
      if (!taken_.TryTake(partition)) return false;
      held_.insert(at, partition);
    }
    return true;
  }

  // Serves all whose keys are ready, and then those whose keys a served command made ready; gives back what was taken.
  void ServeReady() {
    std::vector<std::pair<uint32_t, DbKey>> ready;
    do {
      ready.clear();
      for (const uint32_t partition : held_) {
        while (std::optional<DbKey> key = state_.keyspaces[partition]->waits().TakeReady()) {
          ready.emplace_back(partition, *std::move(key));
        }
      }
      for (const auto& [partition, key] : ready) ServeKey(*this, partition, key);
    } while (!ready.empty() && !NORN_PLANTED("deep-waiters"));
    Runner(state_).Settle();
    taken_.Release();
  }

 private:
  ExecutorState& state_;
  std::vector<uint32_t> held_;  // ascending
  LockSet taken_;               // of those
};

void ServeWaiters(ExecutorState& state, std::span<const uint32_t> held) {
  if (state.serving_waiters)
    return;  // what a served command made ready is found by the loop that served it
  BlockedCommand::Serving(state, held).ServeReady();
}

void BlockedCommand::ServeKey(Serving& serving, uint32_t partition, const DbKey& key,
                              KeyWaiter* first) {
  ExecutorState& here = serving.state();
  Keyspace& keyspace = *here.keyspaces[partition];
  KeyWaits::Queue* queue = keyspace.waits().Find(key.db, key.key);
  if (queue == nullptr) return;
  const Key name = keyspace.MakeKey(key.key);
  auto at = first == nullptr ? queue->begin() : std::ranges::find(*queue, first);
  for (int served = 0; at != queue->end(); ++served) {
    if (NORN_PLANTED("deep-waiters") && served == 16) return;
    BlockedCommand& waiter = Of(**at++);
    const EntryRef found = keyspace.db(key.db).Peek(name);
    // An expired key is as good as none, and goes when somebody else meets it. S9 of sync_keeper.h: the waiter does.
    const bool present = found && (!found->ExpiredAt(here.env.clock().Wall().unix_ms()) ||
                                   here.options().target_sync_replicas != 0);
    const bool filled = present && found->type() == waiter.type;
    const bool at_target = !present && here.routes.migrating.contains(name.slot);  // B7
    if (!filled && !at_target && !waiter.on_any_change) continue;
    if (HasRepliedMuch(here, waiter.type) || !serving.Reaches(waiter.partitions_) ||
        FindHeldValue(waiter.command_, waiter.db_, waiter.partitions_, here)) {
      waiter.WakeFor(here, key.db, key);
      return;  // B1
    }
    if (!waiter.Serve(here)) continue;
    if (keyspace.waits().Find(key.db, key.key) == nullptr) return;  // it was the last
  }
}

bool BlockedCommand::Serve(ExecutorState& here) {
  CHECK(!served_);  // B4
  Runner runner(here);
  ReplyWriter reply(reply_, session_.resp);
  KeyWait again;
  RunOptions options{.key_wait = &again, .skip_monitor = true};
  if (partitions_.size() > 1) options.locked = partitions_;
  runner.Run(command_, options, session_, reply);
  retry_ms_ = again.retry_ms;
  if (again.asked) return false;
  if (here.budget.tight) here.budget.gathered_push_bytes += reply_.size();
  if (!NORN_PLANTED("served-first")) runner.Settle();  // B3
  env::Task::run = ServedAtHome;
  if (NORN_PLANTED("served-late")) here.env.executor().Post(state_.index, this);
  LeaveQueues();
  served_ = true;
  if (!NORN_PLANTED("served-late")) here.env.executor().Post(state_.index, this);
  return true;
}

void BlockedCommand::ServedAtHome(env::Task* task) {
  BlockedCommand& served = *static_cast<BlockedCommand*>(task);
  served.served_here_ = true;
  served.Wake();
}

void BlockedCommand::WakeFor(ExecutorState& here, DbIndex db, const DbKey& key) {
  CHECK(db == db_);
  for (Wanted& wanted : wanted_) {
    if (wanted.key != key.key || wanted.woken) continue;
    NORN_COVER("waiter_across_shards");
    wanted.woken = true;
    ++wanted.wakes;
    PostCall(here.env.executor(), state_.index, [this] {
      ++wakes_arrived_;
      woken_ = true;
      Wake();
    });
  }
}

// ---- waiting ----

BlockedCommand::BlockedCommand(ExecutorState& state, const CommandRef& command, Session& session,
                               KeyWait wait, std::vector<uint32_t> partitions)
    : state_(state),
      command_(command),
      words_(command.Words().begin(), command.Words().end()),
      session_(session),
      db_(session.db),
      partitions_(std::move(partitions)),
      deadline_(EndOfWait(wait.timeout_ms, state.env.clock().Now())),
      fiber_(state.env.executor().Self()) {
  KeyWaiter::type = wait.type;
  KeyWaiter::on_any_change = wait.on_any_change;
  reread_.reserve(wait.reread.size());
  for (auto& [at, text] : wait.reread) words_[at] = reread_.emplace_back(std::move(text));
  command_.words = words_.data();
  if (partitions_.size() == 1) command_.partition = partitions_[0];
  absl::flat_hash_set<std::string_view> seen;  // never iterated
  for (const std::string_view key : wait.keys) {
    if (wait.keys.size() > 1 && !seen.insert(key).second) continue;
    const uint32_t partition = state.key_map.ShardOf(state.key_map.MakeKey(key));
    Wanted wanted{.key = std::string(key), .partition = partition, .place = {}};
    wanted.place = state.keyspaces[partition]->waits().Add(db_, key, *this);
    wanted_.push_back(std::move(wanted));
  }
  retry_at_ = NextRetry(wait.retry_ms);
  listed_ = state.blocked_commands.insert(state.blocked_commands.end(), this);
  session_.blocked = true;
  session_.blocked_call = this;
}

BlockedCommand::~BlockedCommand() {
  // Nothing is under way to this object any more, unless the node ends.
  CHECK(wakes_arrived_ == wakes_sent_ || std::uncaught_exceptions() > 0);
  state_.blocked_commands.erase(listed_);
  session_.blocked = false;
  session_.blocked_call = nullptr;
}

void BlockedCommand::CopyArgs() {
  for (const std::string_view arg : words_) copied_args_ += arg;
  size_t at = 0;
  for (std::string_view& arg : words_) {
    arg = std::string_view(copied_args_).substr(at, arg.size());
    at += arg.size();
  }
  reread_ = std::vector<std::string>();
}

Instant BlockedCommand::DueAt() const {
  return served_here_ || ended_ || woken_ ? Instant::Past() : std::min(deadline_, retry_at_);
}

void BlockedCommand::Wake() {
  if (suspended_in_ != nullptr) return suspended_in_->WakeSuspended();
  state_.env.executor().Wake(fiber_);
}

void BlockedCommand::Await() {
  env::Executor& executor = state_.env.executor();
  suspended_in_ = nullptr;
  fiber_ = executor.Self();
  while (!served_here_ && !ended_) {
    if (std::exchange(woken_, false)) {
      TryUnderAllLocks();
    } else if (executor.Park(std::min(deadline_, retry_at_)) == env::ParkResult::kDeadline) {
      if (retry_at_ < deadline_) {
        Retry();
      } else {
        ended_ = true;
      }
    }
  }
  if (!served_here_) {
    LockSet locks(executor, state_.partitions);
    locks.Collect(partitions_);
    if (!served_) {
      LeaveQueues();
      ServeWaiters(state_, partitions_);
    }
  }
  // What is under way to this object comes before it goes. Where a lock is free it is had at once, sooner than what its last
  // holder on this executor posted comes.
  while ((served_ && !served_here_) || wakes_arrived_ < wakes_sent_) {
    executor.Park(Instant::Never());
  }
}

// A pause that began while it held no lock has not waited for it.
void BlockedCommand::CollectAfterPause(LockSet& locks) {
  for (locks.Collect(partitions_); !served_ && !ended_; locks.Collect(partitions_)) {
    const Pause pause = state_.PauseInForce();
    if (pause.mode == PauseMode::kNone) return;
    locks.Release();
    state_.waits.Of("pause").WaitUnless(ended_, std::min(pause.until, deadline_));
    ended_ |= state_.env.clock().Now() >= deadline_;
  }
}

bool BlockedCommand::AwaitHeldValues(LockSet& locks) {
  while (!served_ && AwaitHeldValue(command_, session_, partitions_, locks, state_)) {
    ended_ |= session_.close_after_reply;
    CollectAfterPause(locks);
    if (ended_) return false;
  }
  return !served_;
}

Instant BlockedCommand::NextRetry(int64_t retry_ms) const {
  const bool migrates =
      state_.slot_rules && state_.routes.migrating.contains(SlotId{command_.slot});
  if (retry_ms == 0 && !migrates) return Instant::Never();
  const Instant now = state_.env.clock().Now();
  return std::min(EndOfWait(retry_ms, now),
                  migrates ? now + kRetryInMigratingSlot : Instant::Never());
}

void BlockedCommand::Retry() {
  retry_at_ = Instant::Never();
  LockSet locks(state_.env.executor(), state_.partitions);
  CollectAfterPause(locks);
  if (ended_ || !AwaitHeldValues(locks)) return;
  Serving serving(state_, partitions_);
  if (!Serve(state_)) retry_at_ = NextRetry(retry_ms_);
  serving.ServeReady();
}

void BlockedCommand::TryUnderAllLocks() {
  const bool waits = state_.budget.tight && type == ValueType::kStream;
  if (waits) AwaitSentReplies(state_, session_, ended_, deadline_);
  if (ended_) return;
  LockSet locks(state_.env.executor(), state_.partitions);
  if (waits && command_.spec->Has(kWrite)) {
    CollectAfterPause(locks);
    if (ended_) return;
  } else {
    locks.Collect(partitions_);
  }
  if (!AwaitHeldValues(locks)) return;
  if (waits) state_.budget.gathered_push_bytes = 0;
  Serving serving(state_, partitions_);
  for (Wanted& wanted : wanted_) {
    if (served_ || !std::exchange(wanted.woken, false)) continue;
    ServeKey(serving, wanted.partition, {db_, wanted.key}, this);  // B5
  }
  serving.ServeReady();
}

void BlockedCommand::LeaveQueues() {
  for (const Wanted& wanted : wanted_) {
    KeyWaits& waits = state_.keyspaces[wanted.partition]->waits();
    waits.Remove(wanted.place);
    wakes_sent_ += wanted.wakes;
    if (wanted.woken) waits.Touch(db_, wanted.key);  // those who waited behind it for its turn
  }
}

void BlockedCommand::Unblock(End end) {
  if (ended_ || served_here_) return;
  // A replica serves this client too. An endpoint's client is routed anew.
  const bool reads_replicas = session_.readonly &&
                              (state_.cluster_mode || session_.follows_redirects) &&
                              !session_.endpoint.routed && session_.endpoint.client == nullptr;
  if (end == End::kRoleChange && reads_replicas && !command_.spec->Has(kWrite)) return;
  ended_ = true;
  end_ = end;
  if (end == End::kError) error_.text = kUnblockedByClient;
  Wake();
}

void BlockedCommand::AskForRedirect() {
  if (ended_ || served_here_) return;
  const SlotId slot = KeySlot(wanted_.front().key);
  Refusal refusal = RedirectOfBlocked(slot, command_.spec->Has(kWrite), session_, state_);
  // A key that is missing here is made at the target from now on. The endpoint sends the command again, and follows -ASK.
  const bool migrates = state_.routes.is_primary && state_.routes.migrating.contains(slot);
  if (refusal.empty() && migrates && session_.endpoint.routed && wanted_.size() == 1) {
    refusal.text = "TRYAGAIN The slot has begun to move";
  }
  if (refusal.empty()) {
    if (const Instant retry_at = NextRetry(0); retry_at < retry_at_) {
      retry_at_ = retry_at;
      Wake();
    }
    return;
  }
  Unblock(End::kError);
  error_ = std::move(refusal);
}

}  // namespace norn
