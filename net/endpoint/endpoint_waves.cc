// The waves of EndpointService: which commands of a pipeline are sent together (E1 to E3), and how they are answered.
//
// A wave passes over its commands twice. The first pass routes them, and predicts what SELECT and CLIENT CACHING do to the session. The
// second one writes the replies, and runs what belongs to this node.

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/command/table.h"
#include "engine/families/reach.h"
#include "engine/shard/transaction.h"
#include "net/endpoint/endpoint_service.h"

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

bool EndpointService::RunWave(Plan plan) {
  const size_t begin = at_;
  reply_mode_ = std::exchange(session_->reply_mode, ReplyMode::kOn);
  const bool skips_one = reply_mode_ != ReplyMode::kOn && reply_mode_ != ReplyMode::kOff;
  size_t request_bytes = 0;
  while (JoinWave(plan)) {
    for (size_t i = 0; i < items_.back().commands; ++i)
      request_bytes += commands_[at_++].request_bytes;
    if (at_ == commands_.size() || items_.size() >= kEndpointWaveCommands.value()) break;
    if (request_bytes >= kWaveRequestBytes || skips_one) break;
    plan = MakePlan();
    if (NewScript(plan)) break;
  }
  const bool runs = !items_.empty();
  if (runs) {
    forwarder_.Send(Instant::Never());
    forwarder_.Await();
    at_ = begin;
    AnswerWave();
    forwarder_.EndRound();
    items_.clear();
    calls_.clear();
    queues_.clear();
    channels_.clear();
    wave_ = {};
    if (skips_one) reply_mode_ = ReplyMode::kOn;
  }
  session_->reply_mode = std::exchange(reply_mode_, ReplyMode::kOn);
  return runs;
}

// ---- the first pass ----

bool EndpointService::JoinWave(const Plan& plan) {
  Item item{.spec = plan.spec, .hook = plan.hook, .state = PipelineState::Of(*session_)};
  switch (plan.way) {
    case Way::kBySlot:
    case Way::kSplit:
    case Way::kForward:
      if (!JoinCommand(plan, &item)) return false;
      break;
    case Way::kPublish:
      if (channels_.size() >= kPublishesAtOnce.value()) return false;
      item.kind = Item::Kind::kPublish;
      channels_.push_back(args()[1]);
      break;
    case Way::kHere:
      if (!(spec_->Has(kOpensMulti) ? JoinTransaction(&item) : JoinLocalCommand(&item)))
        return false;
      break;
    default:
      return false;
  }
  if (session_->tracking != nullptr && !item.spec->Has(kKeepsCaching))
    session_->tracking->caching = false;
  wave_.ordered |= item.jobs == 0;  // E2
  items_.push_back(item);
  return true;
}

bool EndpointService::JoinCommand(const Plan& plan, Item* item) {
  if (!channels_.empty() && MayPublish(*spec_)) return false;  // E3
  const size_t calls = calls_.size();
  item->jobs = 1;
  if (plan.way == Way::kSplit) {
    plan.hook->Split(*this, &calls_);
    CHECK(calls_.size() > calls);
    for (size_t i = calls; i < calls_.size(); ++i) forwarder_.Add(ForwardRequestOf(calls_[i]));
    item->kind = Item::Kind::kSplit;
    item->jobs = calls_.size() - calls;
  } else if (plan.way == Way::kForward) {
    Target to = plan.slot ? Target::Slot(*plan.slot) : Target::PrimaryOf(AnySlot());
    if (plan.hook != nullptr) to = Target::PrimaryOf(plan.hook->SlotOfPrimary(*this));
    forwarder_.Add(ForwardRequestTo(to)).ordered = true;
    item->kind = Item::Kind::kForward;
  } else {
    forwarder_.Add(ForwardRequestTo(Target::Slot(*plan.slot)));
  }
  if (KeepJobs(item->jobs, spec_->Has(kReadonly))) return true;
  calls_.resize(calls);
  return false;
}

bool EndpointService::KeepJobs(size_t jobs, bool only_reads) {
  const std::span<Job> all = forwarder_.jobs();
  const bool follows = all.size() > jobs;
  const bool strict = state_.options().endpoint_strict_order;
  WaveFacts with = wave_;
  with.only_reads &= only_reads;
  with.ordered |= all.back().ordered;
  for (const Job& job : all.last(jobs)) with.one_node = with.one_node && job.node == all[0].node;
  // Shard messages have an order only within a slot, so a run of them may go to several nodes.
  const bool only_messages =
      spec_->Has(kPubSub) &&
      std::ranges::all_of(items_, [&](const Item& other) { return other.spec == spec_; });
  const bool needs_one_node = strict || (with.ordered && !with.only_reads && !only_messages);
  const bool waits_for_publish =
      !channels_.empty() && (strict || (all.back().ordered && !only_reads));  // E3
  // A replica could show a write to a read that came before it.
  const bool mixes = client_->reads_at_replicas() && only_reads != wave_.only_reads;
  if ((follows && !with.one_node && (needs_one_node || mixes)) || waits_for_publish) {
    forwarder_.DropLast(jobs);
    return false;
  }
  wave_ = with;
  return true;
}

bool EndpointService::FindExec(QueueFacts* facts) {
  CHECK(session_->transaction.open);
  while (++at_ < commands_.size()) {
    const Plan plan = MakePlan();
    if (plan.way == Way::kExec) {
      facts->slots.Add(*spec_, args(), state_.slot_rules);
      return FindKeys(*spec_, args()).has_value();
    }
    if (plan.way != Way::kQueue || spec_->Has(kSelectsDb) || NewScript(plan)) return false;
    if (spec_->place != nullptr && spec_->PlacementOf(args()) == Placement::kHome) return false;
    if (!channels_.empty() && MayPublish(*spec_)) return false;  // E3
    facts->Add(*spec_, args(), state_);
  }
  return false;
}

bool EndpointService::JoinTransaction(Item* item) {
  if (session_->transaction.open || client_->watch() || !session_->watched.empty()) return false;
  if (reply_mode_ != ReplyMode::kOn && reply_mode_ != ReplyMode::kOff) return false;
  const size_t begin = at_;
  QueueFacts facts;
  session_->transaction.open = true;  // for the gates and the hooks
  const bool forwards = FindExec(&facts) && (facts.slots.first || facts.needs_data) &&
                        !facts.slots.several && !facts.bound_to_connection;
  session_->transaction.open = false;
  if (forwards) {
    ForwardRequest request =
        ForwardRequestTo(Target::PrimaryOf(facts.slots.first.value_or(AnySlot())));
    request.repeatable = facts.only_reads;
    request.ordered = true;
    forwarder_.Add(request);
  }
  const size_t exec = std::exchange(at_, begin);
  spec_ = item->spec;
  if (!forwards || !KeepJobs(1, facts.only_reads)) return false;
  std::vector<QueuedCommand>& queue = queues_.emplace_back();
  for (const RawCommand& command : commands_.subspan(begin + 1, exec - begin - 1)) {
    const std::span<const std::string_view> words(command.words, command.word_count);
    queue.push_back({Resolve(words), {words.begin(), words.end()}, command.request_bytes});
  }
  forwarder_.jobs().back().options.queue = &queue;
  item->kind = Item::Kind::kTransaction;
  item->commands = exec - begin + 1;
  item->jobs = 1;
  return true;
}

// A command that would fail runs alone, like one that nothing precedes.
bool EndpointService::JoinLocalCommand(Item* item) {
  if (items_.empty()) return false;
  item->kind = Item::Kind::kSetsState;
  if (spec_->Has(kSelectsDb)) {
    const int64_t db = ParseInt64(args()[1]).value_or(-1);
    if (db < 0 || db >= state_.options().databases) return false;
    session_->db = DbIndex{static_cast<uint32_t>(db)};
    return true;
  }
  if (spec_->full_name == "client|caching") {
    ClientTracking* const tracking = session_->tracking.get();
    if (tracking == nullptr || !(tracking->opt_in || tracking->opt_out)) return false;
    if (!WordIs(args()[2], tracking->opt_in ? "yes" : "no")) return false;
    tracking->caching = true;
    return true;
  }
  item->kind = Item::Kind::kHere;
  if (spec_->name == "time" && state_.options().endpoint_strict_order) return false;
  return HasNoEffect(*spec_) || (spec_->name == "unwatch" && !client_->watch());
}

// ---- the second pass ----

void EndpointService::AnswerWave() {
  const PipelineState after = PipelineState::Of(*session_);
  std::span<Job> jobs = forwarder_.jobs();
  std::span<Call> calls = calls_;
  for (size_t i = 0; i < items_.size() && !session_->close_after_reply; ++i) {
    const Item& item = items_[i];
    spec_ = item.spec;
    item.state.ApplyTo(*session_);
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
        if (!std::exchange(wave_.counted_receivers, true))
          item.hook->CountReceivers(*session_, channels_);
        [[fallthrough]];
      case Item::Kind::kHere:
        AnswerHere();
        break;
      case Item::Kind::kSetsState:
        AnswerAdmitted();
        break;
    }
    jobs = jobs.subspan(item.jobs);
    at_ += item.commands;
  }
  session_->endpoint.remote_answers.reset();
  after.ApplyTo(*session_);
}

void EndpointService::RunJobsHere(std::span<const Item> items, std::span<Job> jobs) {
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
  forwarder_.RunHere(jobs.first(count), commands_.subspan(at_, count));
}

void EndpointService::AnswerJob(Job& job) {
  if (session_->close_after_reply) return;
  forwarder_.Finish(job);
  if (job.place != Job::Place::kHere) CountCommand();
  EmitReplyOf(job);
}

void EndpointService::AnswerSplit(const Item& item, std::span<Job> jobs, std::span<Call> calls) {
  forwarder_.RunApart(jobs);
  for (Job& job : jobs) forwarder_.Finish(job);
  TellOutcomes(jobs, calls);
  item.hook->Merge(*this, calls);
  CountCommand();
  BillCommand();
  EmitOwnReply();
}

void EndpointService::AnswerTransaction(const Item& item, Job& job) {
  AnswerAdmitted();
  const size_t queued = item.commands - 2;
  for (size_t i = 0; i < queued; ++i) Emit("+QUEUED\r\n");
  session_->commands_processed += queued;
  spec_ = job.spec;
  AnswerJob(job);
  EndTransaction();
}

void EndpointService::AnswerHere() {
  session_->reply_mode = reply_mode_;
  local_.Run(commands_.subspan(at_, 1), LocalRunner::Leave::kLater);  // E1
  session_->reply_mode = ReplyMode::kOn;
  if (const std::unique_ptr<Returned> returned = local_.TakeReturned()) {
    runner_.Refuse(spec_, returned->error, own_reply_);
    EmitOwnReply();
  }
}

// Runs MULTI, SELECT or CLIENT CACHING. Later commands have relied on it, so no gate may refuse it any more.
void EndpointService::AnswerAdmitted() {
  const RawCommand& raw = commands_[at_];
  CommandRef command{.spec = spec_,
                     .words = raw.words,
                     .word_count = raw.word_count,
                     .request_bytes = raw.request_bytes};
  command.rights = session_->rights;
  runner_.RestartClock();
  if (spec_->Has(kOpensMulti)) {
    RunTransactionCommand(command, *session_, state_, runner_, own_reply_);
  } else {
    runner_.Run(command, *session_, own_reply_);
  }
  CountCommand();
  EmitOwnReply();
}

}  // namespace norn::net::endpoint
