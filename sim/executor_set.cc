#include "sim/executor_set.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "engine/base/work.h"
#include "engine/fiber/no_park.h"
#include "engine/fiber/sanitizer.h"
#include "sim/seed.h"

namespace norn::sim {
namespace {

// Event::arg: incarnation 32 | what 4 | x 14 | y 14.
constexpr int kFieldBits = 14;
constexpr uint64_t kFieldMask = (uint64_t{1} << kFieldBits) - 1;

// Enough for a post to be answered over three executors, and for a command that waited to run and reply.
constexpr uint64_t kOvertakingStepsMax = 16;

}  // namespace

void ExecutorSet::TaskQueue::Push(env::Task* task) {
  task->next = nullptr;
  if (head == nullptr) {
    head = task;
  } else {
    tail->next = task;
  }
  tail = task;
}

env::Task* ExecutorSet::TaskQueue::Pop() {
  env::Task* task = head;
  head = task->next;
  task->next = nullptr;
  return task;
}

ExecutorSet::ExecutorSet(Scheduler& scheduler, Trace& trace, SimClock& clock, NodeIndex node,
                         const ExecutorOptions& options, uint64_t seed, StopHandler& stop_handler)
    : scheduler_(scheduler),
      trace_(trace),
      clock_(clock),
      node_(node),
      options_(options),
      stop_handler_(stop_handler),
      step_prng_(PrngFor(seed, "step")),
      post_prng_(PrngFor(seed, "post")),
      choice_prng_(PrngFor(seed, "choice")),
      preempt_prng_(PrngFor(seed, "preempt")),
      load_seed_(SeedFor(seed, "load")) {
  CHECK(options.executors > 0);
  CHECK(options.executors < kFieldMask);
  size_t cores = options.cores;
  if (cores == 0) cores = options.policy == SchedulePolicy::kPct ? 1 : options.executors;
  lanes_.resize(options.executors + 1);
  cores_.resize(std::min(cores, options.executors) + 1);
  for (size_t i = 0; i < lanes_.size(); ++i) cores_[CoreOf(i)].lanes.push_back(i);
}

size_t ExecutorSet::CoreOf(size_t lane) const {
  const size_t shared = cores_.size() - 1;
  return lane == Spare() ? shared : lane % shared;
}

ExecutorSet::~ExecutorSet() {
  if (running_) Kill();
}

// ---- env::Executor ----

size_t ExecutorSet::Current() const {
  CHECK(current_ != kNone);
  return current_;
}

ExecutorSet::Lane& ExecutorSet::CurrentLane() {
  CHECK(current_ != kNone);
  return lanes_[current_];
}

void ExecutorSet::Post(size_t to, env::Task* task) {
  shared_writes_.posts += current_ != kNone && current_ != to ? 1 : 0;
  CHECK(to < lanes_.size());
  if (!running_ || killing_) {  // the harness after the end, or what ends is unwinding
    if (task->drop != nullptr) task->drop(task);
    return;
  }
  Lane& lane = lanes_[to];
  const size_t from = current_;
  Inbound& inbound = lane.inbound;
  if (from == kNone || (from == to && inbound.tasks.empty())) {
    lane.inbox.Push(task);
    ++lane.tasks_in;
    BecameRunnable(to);
    return;
  }
  const Duration latency = from == to ? Duration{0} : options_.post_latency.Draw(post_prng_);
  // executor.h, O1: never before what was posted earlier, whoever posted it.
  inbound.last_arrival = std::max(inbound.last_arrival, scheduler_.now() + latency);
  inbound.tasks.Push(task);
  trace_.Add(TraceKind::kPost, node_, static_cast<uint16_t>(from), to,
             static_cast<uint64_t>(latency.ns));
  scheduler_.At(inbound.last_arrival, this, Pack(What::kArrive, to, 0));
  MeetOthers();
}

void ExecutorSet::Spawn(void (*body)(void*), void (*drop)(void*), void* argument) {
  CurrentLane().fibers->Spawn(body, drop, argument);
  trace_.Add(TraceKind::kSpawn, node_, static_cast<uint16_t>(current_), 0, 0);
}

env::FiberId ExecutorSet::Self() const {
  CHECK(current_ != kNone);
  return lanes_[current_].fibers->Self();
}

env::ParkResult ExecutorSet::Park(Instant deadline) { return CurrentLane().fibers->Park(deadline); }

void ExecutorSet::Wake(env::FiberId fiber) {
  CurrentLane().fibers->Wake(fiber);
  MeetOthers();
}

void ExecutorSet::Yield() {
  Lane& lane = CurrentLane();
  const uint64_t tasks = lane.tasks_in;
  do {
    lane.fibers->Yield();
  } while (lane.tasks_out < tasks);
}

uint64_t ExecutorSet::CompareAndSwap(env::SharedWord* word, uint64_t expected, uint64_t desired) {
  const uint64_t every = options_.takings_per_preemption;
  if (expected == 0 && Count() > 1 && every > 0 && current_ != kNone && !killing_) {
    Lane& lane = CurrentLane();
    if (lane.fibers->InFiber() && preempt_prng_.Below(every) == 0) {
      trace_.Add(TraceKind::kPreempt, node_, static_cast<uint16_t>(current_), 0, 0);
      lane.preempted = true;
      lane.preempted_at = lane.fibers->ReadyCount();
      lane.fibers->Yield();
    }
  }
  if (expected != 0) MeetOthers();
  ++shared_writes_.looks;
  const uint64_t found = word->Exchange(expected, desired);
  if (found != expected || desired == expected) return found;
  ++shared_writes_.words;
  MeetOthers();
  return found;
}

bool ExecutorSet::Spin(Duration /*span*/) {
  constexpr uint64_t kSpinsPerPark = 6;
  if (Count() == 1 || !options_.spins) return false;
  MeetOthers();
  return !preempt_prng_.OneIn(kSpinsPerPark);
}

std::optional<uint64_t> ExecutorSet::StepsOf(size_t executor) {
  const Lane& lane = lanes_[executor];
  if (!lane.inbox.empty() || !lane.inbound.tasks.empty()) return std::nullopt;
  return lane.steps;
}

bool ExecutorSet::RunIfAsleep(size_t executor, absl::FunctionRef<void()> task) {
  CHECK(executor != Current());
  Lane& lane = lanes_[executor];
  // During an overtaking, another executor is half way through a step.
  if (overtaking_ || killing_ || lane.blocked || lane.HasWork() || !lane.inbound.tasks.empty() ||
      choice_prng_.OneIn(4))
    return false;
  trace_.Add(TraceKind::kTaskStep, node_, static_cast<uint16_t>(executor), 0, 0);
  ++lane.steps;
  const size_t visitor = std::exchange(current_, executor);
  overtaking_ = true;
  const absl::Cleanup leave = [&] {
    overtaking_ = false;
    current_ = visitor;
    if (lane.Runnable()) BecameRunnable(executor);  // X2
  };
  task();
  return true;
}

Duration ExecutorSet::BusyTime() {
  constexpr Duration kSpell = Duration::Millis(400);
  constexpr uint64_t kSpellsPerOverload = 6;
  constexpr int64_t kCalmDivisor = 20;
  constexpr Duration kOwedMax = Duration::Millis(200);
  Lane& lane = CurrentLane();
  const Instant now = scheduler_.now();
  const Duration passed = now - std::exchange(lane.busy_until, now);
  if (measures_) {
    const Duration worked = std::min(passed, lane.owed);
    lane.owed = std::min(lane.owed - worked, kOwedMax);
    return lane.busy = lane.busy + worked;
  }
  const auto spell = static_cast<uint64_t>(now.ns / kSpell.ns);
  const bool overloaded = Prng(load_seed_ + spell * Count() + current_).OneIn(kSpellsPerOverload);
  return lane.busy = lane.busy + (overloaded ? passed : passed / kCalmDivisor);
}

void ExecutorSet::Charge(Duration span) {
  CHECK(measures_);
  for (Lane& lane : lanes_) lane.owed = lane.owed + span;
}

// ---- overtaking ----

void ExecutorSet::MeetOthers() {
  const uint64_t every = options_.meetings_per_overtaking;
  if (every == 0 || current_ == kNone || killing_ || overtaking_) return;
  bool others_have_work = false;
  for (size_t i = 0; i < lanes_.size() && !others_have_work; ++i) {
    others_have_work = i != current_ && (lanes_[i].Runnable() || !lanes_[i].inbound.tasks.empty());
  }
  if (!others_have_work || preempt_prng_.Below(every) != 0) return;
  // The exceptions in flight are the thread's: other executors would take them for their own.
  if (std::uncaught_exceptions() == 0) Overtake();
}

void ExecutorSet::Overtake() {
  const size_t overtaken = current_;
  const NoPark::OnOtherExecutor no_promise;
#ifdef NORN_ASAN
  SanitizerContext* const side_stack = std::exchange(SanitizerSideStack::innermost, nullptr);
#endif
  overtaking_ = true;
  const uint64_t steps = 1 + preempt_prng_.Below(kOvertakingStepsMax);
  trace_.Add(TraceKind::kPreempt, node_, static_cast<uint16_t>(overtaken), steps, 0);
  for (uint64_t step = 0; step < steps && !stop_requested_; ++step) {
    const size_t index = ChooseOvertaker(overtaken);
    if (index == kNone) break;
    lanes_[index].waiting = false;
    RunOne(index);
    ArmAlarm(index);
  }
  for (size_t i = 0; i < lanes_.size(); ++i) {
    if (i != overtaken && lanes_[i].Runnable()) BecameRunnable(i);  // X2
  }
  overtaking_ = false;
  current_ = overtaken;
#ifdef NORN_ASAN
  SanitizerSideStack::innermost = side_stack;
#endif
}

// Delivers the posts that are under way to the other executors; returns one of these that can run, or kNone.
size_t ExecutorSet::ChooseOvertaker(size_t overtaken) {
  size_t chosen = kNone;
  uint64_t runnable = 0;
  for (size_t i = 0; i < lanes_.size(); ++i) {
    if (i == overtaken) continue;
    Lane& lane = lanes_[i];
    for (; !lane.inbound.tasks.empty(); ++lane.inbound.early, ++lane.tasks_in) {
      lane.inbox.Push(lane.inbound.tasks.Pop());
    }
    if (lane.Runnable() && preempt_prng_.Below(++runnable) == 0) chosen = i;
  }
  return chosen;
}

// ---- an incarnation ----

void ExecutorSet::Boot(void (*body)(void*), void (*drop)(void*), void* argument) {
  CHECK(!running_);
  running_ = true;
  paused_ = false;
  stop_requested_ = false;
  ++incarnation_;
  for (Lane& lane : lanes_) lane.fibers = std::make_unique<FiberSet>(options_.stack_bytes);
  for (Core& core : cores_) {
    core.free_at = scheduler_.now();
    core.scheduled = false;
  }
  if (options_.policy == SchedulePolicy::kPct) DrawPriorities();
  trace_.Add(TraceKind::kBoot, node_, incarnation_, Count());
  lanes_[0].fibers->Spawn(body, drop, argument);
  BecameRunnable(0);
}

void ExecutorSet::Kill() {
  CHECK(running_);
  CHECK(current_ == kNone);
  trace_.Add(TraceKind::kStop, node_, incarnation_, FiberCount());
  killing_ = true;
  ++incarnation_;  // X4
  DropTasks();     // first: a task may lie on the stack of a fiber that waits for it
  for (size_t i = 0; i < lanes_.size(); ++i) {
    current_ = i;
    lanes_[i].fibers->KillAll();
  }
  current_ = kNone;
  for (Lane& lane : lanes_) {
    lane.fibers.reset();
    lane.alarms_at_ns.clear();
    lane.waiting = false;
    lane.preempted = false;
    lane.blocked = false;
  }
  sleeps_.clear();
  killing_ = false;
  running_ = false;
}

// What dropping posts is dropped at once: killing_ is set.
void ExecutorSet::DropTasks() {
  const auto drop_all = [](TaskQueue& queue) {
    while (!queue.empty()) {
      env::Task* task = queue.Pop();
      if (task->drop != nullptr) task->drop(task);
    }
  };
  for (size_t i = 0; i < lanes_.size(); ++i) {
    current_ = i;
    drop_all(lanes_[i].inbox);
    drop_all(lanes_[i].inbound.tasks);
    lanes_[i].inbound.last_arrival = Instant::Past();
    lanes_[i].inbound.early = 0;
    lanes_[i].tasks_out = lanes_[i].tasks_in;  // or a Yield of the next life waits for them
  }
}

void ExecutorSet::Pause() {
  CHECK(running_);
  paused_ = true;
  trace_.Add(TraceKind::kPause, node_, incarnation_, 0);
}

void ExecutorSet::Resume() {
  CHECK(running_);
  paused_ = false;
  trace_.Add(TraceKind::kResume, node_, incarnation_, 0);
  for (size_t i = 0; i < lanes_.size(); ++i) {
    if (lanes_[i].Runnable()) BecameRunnable(i);
  }
}

void ExecutorSet::SetBlocked(size_t executor, bool blocked) {
  CHECK(!in_step());
  CHECK(executor < lanes_.size());
  if (!running_) return;
  lanes_[executor].blocked = blocked;
  trace_.Add(blocked ? TraceKind::kPause : TraceKind::kResume, node_,
             static_cast<uint16_t>(executor), incarnation_, 1);
  if (lanes_[executor].Runnable()) BecameRunnable(executor);  // X2
}

void ExecutorSet::RequestStop() {
  if (!running_ || killing_) return;
  if (in_step()) {
    stop_requested_ = true;
  } else {
    stop_handler_.StopNow();
  }
}

size_t ExecutorSet::FiberCount() const {
  size_t count = 0;
  for (const Lane& lane : lanes_) count += lane.fibers == nullptr ? 0 : lane.fibers->Count();
  return count;
}

// ---- events ----

uint64_t ExecutorSet::Pack(What what, size_t x, size_t y) const {
  return static_cast<uint64_t>(incarnation_) << 32 |
         static_cast<uint64_t>(what) << (2 * kFieldBits) | x << kFieldBits | y;
}

void ExecutorSet::Fire(uint64_t arg) {
  if (arg >> 32 != incarnation_ || !running_) return;  // X4
  const size_t x = (arg >> kFieldBits) & kFieldMask;
  const size_t y = arg & kFieldMask;
  switch (static_cast<What>((arg >> (2 * kFieldBits)) & 0xf)) {
    case What::kStep:
      return Step(x);
    case What::kArrive:
      return Arrive(x);
    case What::kAlarm:
      return Alarm(x);
    case What::kWakeup:
      return Wakeup(x << kFieldBits | y);
  }
}

void ExecutorSet::Arrive(size_t to) {
  Lane& lane = lanes_[to];
  if (lane.inbound.early > 0) {
    --lane.inbound.early;
    return;
  }
  CHECK(!lane.inbound.tasks.empty());
  lane.inbox.Push(lane.inbound.tasks.Pop());
  ++lane.tasks_in;
  trace_.Add(TraceKind::kArrive, node_, static_cast<uint16_t>(to), 0, 0);
  BecameRunnable(to);
}

void ExecutorSet::Alarm(size_t index) {
  Lane& lane = lanes_[index];
  CHECK(!lane.alarms_at_ns.empty());
  CHECK(lane.alarms_at_ns.back() == scheduler_.now().ns);
  lane.alarms_at_ns.pop_back();
  const Instant local = clock_.Now();
  if (lane.fibers->NextDeadline() <= local) {
    trace_.Add(TraceKind::kTimer, node_, static_cast<uint16_t>(index),
               static_cast<uint64_t>(local.ns), 0);
    lane.fibers->FireDeadlines(local);
    BecameRunnable(index);
  }
  ArmAlarm(index);
}

// Only ever adds an alarm that is earlier than all that are pending: alarms_at_ns stays sorted and
// short, and a deadline that was moved back costs one alarm that finds nothing due.
void ExecutorSet::ArmAlarm(size_t index) {
  Lane& lane = lanes_[index];
  const Instant deadline = lane.fibers->NextDeadline();
  if (deadline == Instant::Never()) return;
  const Instant at = clock_.WorldTimeOf(deadline);
  if (at == Instant::Never()) return;
  if (!lane.alarms_at_ns.empty() && lane.alarms_at_ns.back() <= at.ns) return;
  lane.alarms_at_ns.push_back(at.ns);
  scheduler_.At(at, this, Pack(What::kAlarm, index, 0));
}

void ExecutorSet::RearmAll() {
  if (!running_) return;
  for (size_t i = 0; i < lanes_.size(); ++i) ArmAlarm(i);
}

// ---- steps ----

void ExecutorSet::BecameRunnable(size_t index) {
  Lane& lane = lanes_[index];
  if (!lane.waiting) {
    lane.waiting = true;
    lane.waiting_since = scheduler_.now();
  }
  ScheduleStep(CoreOf(index));
}

void ExecutorSet::ScheduleStep(size_t index) {
  Core& core = cores_[index];
  if (core.scheduled || paused_) return;  // X1
  core.scheduled = true;
  scheduler_.AtShuffled(std::max(core.free_at, scheduler_.now()), this,
                        Pack(What::kStep, index, 0));
}

void ExecutorSet::Step(size_t index) {
  Core& core = cores_[index];
  // An executor that overtook may have done already what this step was scheduled for.
  const auto runnable = [this](size_t lane) { return lanes_[lane].Runnable(); };
  if (paused_ || std::ranges::none_of(core.lanes, runnable)) {
    core.scheduled = false;
    return;
  }
  const size_t chosen = Choose(core);
  lanes_[chosen].waiting = false;
  // Still marked as scheduled: what the step makes runnable is looked at below.
  core.free_at = scheduler_.now() + RunOne(chosen);
  core.scheduled = false;
  if (stop_requested_) {
    stop_requested_ = false;
    stop_handler_.StopNow();
    return;
  }
  ArmAlarm(chosen);
  for (const size_t lane : core.lanes) {
    if (lanes_[lane].Runnable()) BecameRunnable(lane);  // X2
  }
}

bool ExecutorSet::HasPendingTasks() const {
  return std::ranges::any_of(
      lanes_, [](const Lane& lane) { return !lane.inbox.empty() || !lane.inbound.tasks.empty(); });
}

Duration ExecutorSet::RunOne(size_t index) {
  Lane& lane = lanes_[index];
  const Duration cost = options_.step_cost.Draw(step_prng_);
  bool run_task = !lane.inbox.empty();
  if (run_task && lane.fibers->HasReady()) run_task = (choice_prng_.Next() & 1) != 0;
  if (lane.preempted) run_task = false;
  current_ = index;
  ++lane.steps;
  ++steps_;
  const uint64_t earlier_work = lane.preempted ? lane.preempted_work : 0;
  const WorkMeter work(earlier_work);
  if (run_task) {
    trace_.Add(TraceKind::kTaskStep, node_, static_cast<uint16_t>(index),
               static_cast<uint64_t>(cost.ns), lane.tasks_in - lane.tasks_out);
    env::Task* task = lane.inbox.Pop();
    ++lane.tasks_out;
    task->run(task);
  } else {
    trace_.Add(TraceKind::kFiberStep, node_, static_cast<uint16_t>(index),
               static_cast<uint64_t>(cost.ns), lane.fibers->ReadyCount());
    lane.fibers->RunOne(std::exchange(lane.preempted, false) ? lane.preempted_at : 0);
  }
  lane.preempted_work = work.units();
  work_units_ += work.units() - earlier_work;
  if (measures_) lane.owed = lane.owed + cost;
  if (work.units() > longest_turn_.units) longest_turn_ = {work.units(), index, scheduler_.now()};
  current_ = kNone;
  return cost;
}

size_t ExecutorSet::Choose(const Core& core) {
  if (core.lanes.size() == 1) return core.lanes[0];
  if (options_.policy == SchedulePolicy::kPct) return ChoosePct(core);
  size_t runnable = 0;
  for (const size_t lane : core.lanes) runnable += lanes_[lane].Runnable() ? 1 : 0;
  CHECK(runnable > 0);  // X2
  size_t skip = static_cast<size_t>(choice_prng_.Below(runnable));
  for (const size_t lane : core.lanes) {
    if (!lanes_[lane].Runnable()) continue;
    if (skip == 0) return lane;
    --skip;
  }
  CHECK(false);
  return 0;
}

size_t ExecutorSet::ChoosePct(const Core& core) {
  if (++pct_step_ > options_.pct_horizon_steps) DrawPriorities();
  const Instant starved_since = scheduler_.now() - options_.starvation_max;
  auto highest = [&]() -> size_t {
    size_t best = kNone;
    for (const size_t lane : core.lanes) {
      if (!lanes_[lane].Runnable()) continue;
      if (lanes_[lane].waiting_since <= starved_since) return lane;
      if (best == kNone || lanes_[lane].priority > lanes_[best].priority) best = lane;
    }
    CHECK(best != kNone);  // X2
    return best;
  };
  size_t chosen = highest();
  while (!pct_change_at_.empty() && pct_change_at_.back() <= pct_step_) {
    pct_change_at_.pop_back();
    lanes_[chosen].priority = --pct_lowest_;
    chosen = highest();
  }
  return chosen;
}

void ExecutorSet::DrawPriorities() {
  pct_step_ = 0;
  pct_lowest_ = 0;
  // A random permutation of 1..n.
  for (size_t i = 0; i < Count(); ++i) {
    const size_t other = static_cast<size_t>(choice_prng_.Below(i + 1));
    lanes_[i].priority = lanes_[other].priority;
    lanes_[other].priority = static_cast<int64_t>(i) + 1;
  }
  pct_change_at_.clear();
  for (int i = 0; i < options_.pct_change_points; ++i) {
    pct_change_at_.push_back(choice_prng_.Below(options_.pct_horizon_steps) + 1);
  }
  std::sort(pct_change_at_.rbegin(), pct_change_at_.rend());
}

// ---- from outside ----

void ExecutorSet::WakeOn(size_t lane, env::FiberId fiber) {
  if (!running_) return;
  lanes_[lane].fibers->Wake(fiber);
  if (!killing_ && lanes_[lane].fibers->HasReady()) BecameRunnable(lane);
}

// Takes a slot for the time of one sleep, also when the fiber is killed in it.
struct ExecutorSet::SleepSlot {
  explicit SleepSlot(ExecutorSet& set) : set(set) {
    std::vector<WorldSleep>& sleeps = set.sleeps_;
    while (index < sleeps.size() && sleeps[index].used) ++index;
    if (index == sleeps.size()) sleeps.emplace_back();
    sleeps[index] = WorldSleep{set.Current(), set.Self(), false, true};
  }
  ~SleepSlot() {
    if (index < set.sleeps_.size()) set.sleeps_[index].used = false;
  }
  ExecutorSet& set;
  size_t index = 0;
};

void ExecutorSet::SleepWorld(Duration span) {
  SleepSlot slot(*this);
  scheduler_.At(scheduler_.now() + span, this,
                Pack(What::kWakeup, slot.index >> kFieldBits, slot.index & kFieldMask));
  while (!sleeps_[slot.index].done) Park(Instant::Never());
}

void ExecutorSet::Wakeup(size_t slot) {
  WorldSleep& sleep = sleeps_[slot];
  CHECK(sleep.used);
  sleep.done = true;
  WakeOn(sleep.lane, sleep.fiber);
}

}  // namespace norn::sim
