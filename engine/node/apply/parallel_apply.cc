#include "engine/node/apply/parallel_apply.h"

#include <algorithm>
#include <new>
#include <span>
#include <string_view>
#include <utility>
#include <vector>
#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/held_writes.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/key_prefetch.h"
#include "engine/exec/run/runner.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/reply_errors.h"
#include "engine/structs/prefetch.h"

namespace norn {
namespace {

// Less work does not pay for waking a thread.
constexpr Knob kBytesPerHelper("parallel-apply-bytes", size_t{32} * 1024);
// Executor 0 parses for all, so more threads would only wait.
constexpr size_t kApplyThreadsMax = 8;
constexpr size_t kPartsPerThread = 4;
constexpr size_t kPrefetchedSteps = 16;

// Shared with the helpers. One that starts late finds all parts claimed, and touches nothing else.
class ApplyJob : public std::enable_shared_from_this<ApplyJob> {
 public:
  ApplyJob(ExecutorState* const* states, std::span<const ApplyPlan::Step> steps,
           std::vector<ApplyPlan::Part> parts)
      : states_(states),
        executor_(states[0]->env.executor()),
        fiber_(executor_.Self()),
        steps_(steps),
        parts_(parts.size()),
        unfinished_(parts.size()) {
    for (size_t i = 0; i < parts.size(); ++i) parts_[i].steps = std::move(parts[i]);
  }

  // Parks until all parts have run.
  void Run(absl::FunctionRef<void()> meanwhile) {
    for (size_t helper = 1; helper < parts_.size() / kPartsPerThread; ++helper) {
      PostCall(executor_, helper, [job = shared_from_this()] { job->StartHelper(); });
    }
    meanwhile();
    unfinished_ -= RunUnclaimed();
    while (unfinished_ > 0) executor_.Park(Instant::Never());
  }

  // Moves the parts' effects to executor 0.
  ParallelResult Finish() {
    ParallelResult result{.applied = true};
    EffectLog& effects = states_[0]->effects;
    effects.BeginGroup();  // P3
    for (Part& part : parts_) {
      effects.TakeFrom(part.effects);
      if (part.failed == nullptr || (result.failed != nullptr && result.failed < part.failed))
        continue;
      result.failed = part.failed;
      result.error = std::move(part.error);
    }
    effects.EndGroup();
    return result;
  }

 private:
  static constexpr uint64_t kUnclaimed = 0;
  static constexpr uint64_t kClaimed = 1;

  struct alignas(64) Part {
    env::SharedWord claim;
    ApplyPlan::Part steps;
    EffectLog effects;
    const ApplyPlan::Step* failed = nullptr;
    std::string error;
  };

  void StartHelper() {
    try {
      SpawnFiber(executor_, [job = shared_from_this()] {
        const size_t finished = job->RunUnclaimed();
        if (finished == 0) return;
        PostCall(job->executor_, 0, [job, finished] {
          job->unfinished_ -= finished;
          job->executor_.Wake(job->fiber_);
        });
      });
    } catch (const std::bad_alloc&) {  // P4
    }
  }

  // Begins with this executor's own parts. Returns how many it has run.
  size_t RunUnclaimed() {
    const size_t here = executor_.Current();
    size_t finished = 0;
    for (size_t i = 0; i < parts_.size(); ++i) {
      Part& part = parts_[(here * kPartsPerThread + i) % parts_.size()];
      if (executor_.CompareAndSwap(&part.claim, kUnclaimed, kClaimed) != kUnclaimed) continue;
      if (!part.steps.empty()) RunPart(part, *states_[here]);
      ++finished;
    }
    return finished;
  }

  void PrefetchSteps(std::span<const uint32_t> indexes, ExecutorState& state) const {
    absl::InlinedVector<CommandRef, kPrefetchedSteps> commands;
    for (const uint32_t i : indexes.first(std::min(indexes.size(), kPrefetchedSteps)))
      commands.push_back(steps_[i].command);
    // Executor 0 has just written the arguments.
    for (const CommandRef& command : commands)
      Prefetch(command.words[command.word_count - 1].data());
    PrefetchKeys(commands.data(), commands.size(), state, steps_[indexes[0]].db);
  }

  void RunPart(Part& part, ExecutorState& state) const {
    Session session;
    session.LogIn(nullptr);
    session.from_primary = true;
    session.executing = true;  // P2
    session.executor = state.index;
    Runner runner(state);
    runner.BeginGroup();
    ByteBuffer replies;
    ReplyWriter reply(replies, Resp::k2);
    std::vector<uint32_t> shards;
    for (size_t i = 0; i < part.steps.size(); ++i) {
      if (i % kPrefetchedSteps == 0) PrefetchSteps(std::span(part.steps).subspan(i), state);
      const ApplyPlan::Step& step = steps_[part.steps[i]];
      shards.clear();
      if (!step.has_one_shard) shards = PartitionsOf(step.command, state.view());
      session.db = step.db;
      CommandRef command = step.command;
      if (i + 1 < part.steps.size()) command.NoteNext(steps_[part.steps[i + 1]].command);
      runner.Run(command, {.locked = shards, .effects = &part.effects}, session, reply);
      if (reply.errors() > 0 && part.failed == nullptr) {
        std::string_view text = replies.view();
        part.failed = &step;
        part.error = TakeReply(&text).text;
      }
      replies.Clear();
    }
    state.stats.repl_parallel_commands += part.steps.size();
  }

  ExecutorState* const* const states_;
  env::Executor& executor_;
  const env::FiberId fiber_;
  const std::span<const ApplyPlan::Step> steps_;
  std::vector<Part> parts_;
  size_t unfinished_;  // executor 0's
};

bool IsLopsided(std::span<const ApplyPlan::Part> parts, size_t steps) {
  return std::ranges::any_of(
      parts, [steps](const ApplyPlan::Part& part) { return 8 * part.size() >= 7 * steps; });
}

// Such a command has to wait for a snapshot without its tokens (engine/exec/admit/held_writes.h).
bool ChangesAnyHeldValue(const ApplyPlan& plan, std::span<const uint32_t> shards,
                         ExecutorState& state) {
  if (std::ranges::none_of(shards,
                           [&](uint32_t shard) { return state.keyspaces[shard]->MayHoldValues(); }))
    return false;
  return std::ranges::any_of(plan.steps(), [&](const ApplyPlan::Step& step) {
    if (step.has_one_shard) return ChangesHeldValue(step.command, step.db, state);
    return static_cast<bool>(FindHeldValue(step.command, step.db, shards, state));
  });
}

// A wave waits for room and for cold values without its locks, and reads the values in batches.
bool WaitsForAnyTier(const ApplyPlan& plan, std::span<const uint32_t> partitions,
                     ExecutorState& state) {
  if (state.tier == nullptr) return false;
  return state.tier->LacksRoom(state, 0) ||
         std::ranges::any_of(plan.steps(), [&](const ApplyPlan::Step& step) {
           return ColdBytesOf(step.command, step.db, partitions, state) != 0;
         });
}

}  // namespace

bool MayApplyInParallel(const ExecutorState& state, size_t bytes) {
  const config::Options& options = state.options();
  return bytes >= kBytesPerHelper.value() && !state.single() && state.condition.replica &&
         !state.monitored && options.notify_keyspace_events == 0 &&
         (options.maxmemory == 0 || options.replica_ignore_maxmemory);
}

ParallelResult ApplyInParallel(ExecutorState* const* states, const ApplyPlan& plan,
                               absl::FunctionRef<void()> meanwhile) {
  ExecutorState& state = *states[0];
  env::Executor& executor = state.env.executor();
  CHECK(executor.Current() == 0);
  const size_t threads =
      std::min({executor.Count(), kApplyThreadsMax, 1 + plan.bytes() / kBytesPerHelper.value()});
  std::vector<uint32_t> shards;
  std::vector<ApplyPlan::Part> parts = plan.Split(threads * kPartsPerThread, &shards);
  if (IsLopsided(parts, plan.steps().size())) return {};
  LockSet tokens(executor, state.partitions);
  tokens.Collect(shards);  // P1
  // The options may have changed during the wait.
  if (!MayApplyInParallel(state, plan.bytes()) || ChangesAnyHeldValue(plan, shards, state) ||
      WaitsForAnyTier(plan, shards, state))
    return {};
  if (NORN_PLANTED("apply-no-prefix")) tokens.Release();
  const auto job = std::make_shared<ApplyJob>(states, plan.steps(), std::move(parts));
  job->Run(meanwhile);
  ParallelResult result = job->Finish();
  for (const CommandSpec* const marker : plan.markers()) ++state.stats.commands[marker->id].calls;
  state.stats.commands_processed += plan.markers().size();
  Runner runner(state);
  runner.EndGroup(shards, ClientId{});  // P2
  tokens.Release();
  if (runner.TakeIndexWork()) state.indexes->CatchUp();
  return result;
}

}  // namespace norn
