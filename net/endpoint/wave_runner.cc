#include "net/endpoint/wave_runner.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/command/table.h"
#include "engine/families/reach.h"

namespace norn::net::endpoint {
namespace {

// A transaction counts as one.
constexpr Knob kEndpointWaveCommands("endpoint-wave-commands", 256);
// PUBLISH commands that share one question to the other nodes.
constexpr Knob kPublishesAtOnce("endpoint-publishes", 256);
// A wave takes no further command once its requests are so long.
constexpr size_t kWaveRequestBytes = size_t{1024} * 1024;

bool MayPublish(const CommandSpec& spec) {
  return spec.Has(kPubSub) || spec.placement == Placement::kScript;
}

// Tells whether the command changes nothing, so that later ones may run before it.
bool HasNoEffect(const CommandSpec& spec) {
  const std::string_view name = spec.full_name;
  if (name == "config|get" || name == "client|id" || name == "client|getname") return true;
  return spec.placement == Placement::kHome && !spec.Has(kAdmin) &&
         ReachOf(spec) == Reach::kAnywhere;
}

}  // namespace

bool WaveRunner::Run(Plan plan) {
  const size_t begin = pipeline_.at();
  pipeline_.TakeReplyMode();
  size_t request_bytes = 0;
  while (JoinWave(plan)) {
    for (const RawCommand& command :
         pipeline_.commands().subspan(pipeline_.at(), items_.back().commands))
      request_bytes += command.request_bytes;
    pipeline_.Advance(items_.back().commands);
    if (pipeline_.done() || items_.size() >= kEndpointWaveCommands.value()) break;
    if (request_bytes >= kWaveRequestBytes || pipeline_.skips_reply()) break;
    plan = MakePlan(pipeline_);
    if (NewScript(pipeline_, plan)) break;
  }
  const bool runs = !items_.empty();
  if (runs) {
    forwarder_.Send(Instant::Never());
    forwarder_.Await();
    pipeline_.Seek(begin);
    AnswerWave();
    forwarder_.EndRound();
    items_.clear();
    calls_.clear();
    queues_.clear();
    channels_.clear();
    wave_ = {};
  }
  pipeline_.RestoreReplyMode(/*ends_skip=*/runs);
  return runs;
}

// ---- the first pass ----

bool WaveRunner::JoinWave(const Plan& plan) {
  Session& session = pipeline_.session();
  Item item{.spec = plan.spec, .hook = plan.hook, .state = PipelineState::Of(session)};
  switch (plan.way) {
    case Way::kBySlot:
    case Way::kSplit:
    case Way::kForward:
      if (!JoinCommand(plan, &item)) return false;
      break;
    case Way::kPublish:
      if (channels_.size() >= kPublishesAtOnce.value()) return false;
      item.kind = Item::Kind::kPublish;
      channels_.push_back(pipeline_.args()[1]);
      break;
    case Way::kHere:
      if (!(pipeline_.spec().Has(kOpensMulti) ? JoinTransaction(&item) : JoinLocalCommand(&item)))
        return false;
      break;
    default:
      return false;
  }
  if (session.tracking != nullptr && !item.spec->Has(kKeepsCaching))
    session.tracking->caching = false;
  wave_.ordered |= item.jobs == 0;  // E2
  items_.push_back(item);
  return true;
}

bool WaveRunner::JoinCommand(const Plan& plan, Item* item) {
  if (!channels_.empty() && MayPublish(pipeline_.spec())) return false;  // E3
  const size_t calls = calls_.size();
  item->jobs = 1;
  if (plan.way == Way::kSplit) {
    plan.hook->Split(pipeline_, &calls_);
    CHECK(calls_.size() > calls);
    for (size_t i = calls; i < calls_.size(); ++i)
      forwarder_.Add(pipeline_.ForwardRequestOf(calls_[i]));
    item->kind = Item::Kind::kSplit;
    item->jobs = calls_.size() - calls;
  } else if (plan.way == Way::kForward) {
    Target to = plan.slot ? Target::Slot(*plan.slot) : Target::PrimaryOf(pipeline_.AnySlot());
    if (plan.hook != nullptr) to = Target::PrimaryOf(plan.hook->SlotOfPrimary(pipeline_));
    forwarder_.Add(pipeline_.ForwardRequestTo(to)).ordered = true;
    item->kind = Item::Kind::kForward;
  } else {
    forwarder_.Add(pipeline_.ForwardRequestTo(Target::Slot(*plan.slot)));
  }
  if (KeepJobs(item->jobs, pipeline_.spec().Has(kReadonly))) return true;
  calls_.resize(calls);
  return false;
}

bool WaveRunner::KeepJobs(size_t jobs, bool only_reads) {
  const std::span<Job> all = forwarder_.jobs();
  const bool follows = all.size() > jobs;
  const bool strict = pipeline_.state().options().endpoint_strict_order;
  for (Job& job : all.last(jobs)) job.ordered |= strict;
  WaveFacts with = wave_;
  with.only_reads &= only_reads;
  with.ordered |= all.back().ordered;
  for (const Job& job : all.last(jobs)) with.one_node = with.one_node && job.node == all[0].node;
  // Without strict order, a run of shard messages may go to several nodes.
  const bool only_messages = !strict && pipeline_.spec().Has(kPubSub) &&
                             std::ranges::all_of(items_, [&](const Item& other) {
                               return other.spec == &pipeline_.spec();
                             });
  const bool needs_one_node = with.ordered && !with.only_reads && !only_messages;
  const bool waits_for_publish =
      !channels_.empty() && (strict || (all.back().ordered && !only_reads));  // E3
  // A replica could show a write to a read that came before it.
  const bool mixes = pipeline_.client().reads_at_replicas() && only_reads != wave_.only_reads;
  if ((follows && !with.one_node && (needs_one_node || mixes)) || waits_for_publish) {
    forwarder_.DropLast(jobs);
    return false;
  }
  wave_ = with;
  return true;
}

bool WaveRunner::FindExec(QueueFacts* facts) {
  CHECK(pipeline_.session().transaction.open);
  for (pipeline_.Advance(1); !pipeline_.done(); pipeline_.Advance(1)) {
    const Plan plan = MakePlan(pipeline_);
    if (plan.way != Way::kExec && plan.way != Way::kQueue) return false;
    const CommandSpec& spec = pipeline_.spec();
    if (plan.way == Way::kExec) {
      facts->slots.Add(spec, pipeline_.args(), pipeline_.state().slot_rules);
      return FindKeys(spec, pipeline_.args()).has_value();
    }
    if (spec.Has(kSelectsDb) || NewScript(pipeline_, plan)) return false;
    if (spec.place != nullptr && spec.PlacementOf(pipeline_.args()) == Placement::kHome)
      return false;
    if (!channels_.empty() && MayPublish(spec)) return false;  // E3
    facts->Add(spec, pipeline_.args(), pipeline_.state());
  }
  return false;
}

bool WaveRunner::JoinTransaction(Item* item) {
  Session& session = pipeline_.session();
  if (session.transaction.open || pipeline_.client().watch() || !session.watched.empty())
    return false;
  if (pipeline_.skips_reply()) return false;
  const size_t begin = pipeline_.at();
  QueueFacts facts;
  session.transaction.open = true;  // for the gates and the hooks
  const bool forwards = FindExec(&facts) && (facts.slots.first || facts.needs_data) &&
                        !facts.slots.several && !facts.bound_to_connection;
  session.transaction.open = false;
  if (forwards) {
    ForwardRequest request = pipeline_.ForwardRequestTo(
        Target::PrimaryOf(facts.slots.first.value_or(pipeline_.AnySlot())));
    request.repeatable = facts.only_reads;
    request.ordered = true;
    forwarder_.Add(request);
  }
  const size_t exec = pipeline_.at();
  pipeline_.Seek(begin);
  pipeline_.set_spec(item->spec);
  if (!forwards || !KeepJobs(1, facts.only_reads)) return false;
  std::vector<QueuedCommand>& queue = queues_.emplace_back();
  for (const RawCommand& command : pipeline_.commands().subspan(begin + 1, exec - begin - 1)) {
    const std::span<const std::string_view> words(command.words, command.word_count);
    queue.push_back(
        {pipeline_.Resolve(words), {words.begin(), words.end()}, command.request_bytes});
  }
  forwarder_.jobs().back().options.queue = &queue;
  item->kind = Item::Kind::kTransaction;
  item->commands = exec - begin + 1;
  item->jobs = 1;
  return true;
}

// A command that would fail runs alone, like one that nothing precedes.
bool WaveRunner::JoinLocalCommand(Item* item) {
  if (items_.empty()) return false;
  item->kind = Item::Kind::kSetsState;
  const CommandSpec& spec = pipeline_.spec();
  if (spec.Has(kSelectsDb)) {
    const int64_t db = ParseInt64(pipeline_.args()[1]).value_or(-1);
    if (db < 0 || db >= pipeline_.state().options().databases) return false;
    pipeline_.session().db = DbIndex{static_cast<uint32_t>(db)};
    return true;
  }
  if (spec.full_name == "client|caching") {
    ClientTracking* const tracking = pipeline_.session().tracking.get();
    if (tracking == nullptr || !(tracking->opt_in || tracking->opt_out)) return false;
    if (!WordIs(pipeline_.args()[2], tracking->opt_in ? "yes" : "no")) return false;
    tracking->caching = true;
    return true;
  }
  item->kind = Item::Kind::kHere;
  if (spec.name == "time" && pipeline_.state().options().endpoint_strict_order) return false;
  return HasNoEffect(spec) || (spec.name == "unwatch" && !pipeline_.client().watch());
}

// ---- the second pass ----

void WaveRunner::AnswerWave() {
  Session& session = pipeline_.session();
  const PipelineState after = PipelineState::Of(session);
  std::span<Job> jobs = forwarder_.jobs();
  std::span<Call> calls = calls_;
  for (size_t i = 0; i < items_.size() && !session.close_after_reply; ++i) {
    const Item& item = items_[i];
    pipeline_.set_spec(item.spec);
    item.state.ApplyTo(session);
    const std::string_view halt = pipeline_.client().halt();
    if (!halt.empty()) forwarder_.RefuseWrites(jobs);  // E4
    switch (item.kind) {
      case Item::Kind::kBySlot:
        if (jobs[0].place == Job::Place::kHere) RunJobsHere(std::span(items_).subspan(i), jobs);
        [[fallthrough]];
      case Item::Kind::kForward:
        AnswerJob(jobs[0]);
        break;
      case Item::Kind::kSplit:
        AnswerSplit(item, jobs.first(item.jobs), calls.first(item.jobs));
        calls = calls.subspan(item.jobs);
        break;
      case Item::Kind::kTransaction:
        AnswerTransaction(item, jobs[0]);
        break;
      case Item::Kind::kPublish:
        if (!halt.empty()) {
          pipeline_.Refuse(halt);
          pipeline_.EmitOwnReply();
          break;
        }
        if (!std::exchange(wave_.counted_receivers, true))
          item.hook->CountReceivers(session, channels_);
        [[fallthrough]];
      case Item::Kind::kHere:
        pipeline_.RunInWave();
        break;
      case Item::Kind::kSetsState:
        pipeline_.RunAdmitted();
        break;
    }
    jobs = jobs.subspan(item.jobs);
    pipeline_.Advance(item.commands);
  }
  session.endpoint.remote_answers.reset();
  after.ApplyTo(session);
}

void WaveRunner::RunJobsHere(std::span<const Item> items, std::span<Job> jobs) {
  const auto runs_with_first = [&](size_t i) {
    return items[i].kind == Item::Kind::kBySlot && items[i].state == items[0].state &&
           jobs[i].place == Job::Place::kHere && jobs[i].exchange.state == Exchange::State::kIdle &&
           jobs[i].apart == jobs[0].apart &&
           jobs[i].options.at_replica == jobs[0].options.at_replica;
  };
  size_t count = 0;
  while (count < items.size() && runs_with_first(count)) ++count;
  if (count == 0) return;
  if (jobs[0].apart) return forwarder_.RunApart(jobs.first(count));
  forwarder_.RunHere(jobs.first(count), pipeline_.commands().subspan(pipeline_.at(), count));
}

void WaveRunner::AnswerJob(Job& job) {
  if (pipeline_.session().close_after_reply) return;
  forwarder_.Finish(job);
  if (job.place != Job::Place::kHere) pipeline_.CountCommand();
  pipeline_.EmitReplyOf(job);
}

void WaveRunner::AnswerSplit(const Item& item, std::span<Job> jobs, std::span<Call> calls) {
  forwarder_.RunApart(jobs);
  for (Job& job : jobs) forwarder_.Finish(job);
  TellOutcomes(jobs, calls);
  item.hook->Merge(pipeline_, calls);
  pipeline_.CountCommand();
  pipeline_.BillCommand();
  pipeline_.EmitOwnReply();
}

void WaveRunner::AnswerTransaction(const Item& item, Job& job) {
  pipeline_.RunAdmitted();
  const size_t queued = item.commands - 2;
  for (size_t i = 0; i < queued; ++i) pipeline_.Emit("+QUEUED\r\n");
  pipeline_.session().commands_processed += queued;
  pipeline_.set_spec(job.spec);
  AnswerJob(job);
  EndTransaction(pipeline_);
}

}  // namespace norn::net::endpoint
