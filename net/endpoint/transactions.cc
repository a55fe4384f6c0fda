#include "net/endpoint/transactions.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/exec/group/transaction.h"
#include "engine/families/reach.h"
#include "net/endpoint/plan.h"

namespace norn::net::endpoint {
namespace {

constexpr std::string_view kBoundToConnection =
    "EXECABORT Transaction discarded because of: an endpoint runs commands for the connection or "
    "the server only in transactions without data";

// Bounds the rate of attempts that fail for another reason than the place of the keys that they name, such as a pattern of SORT.
constexpr Duration kNullReplyDelay = Duration::Millis(50);

bool SelectsDb(const QueuedCommand& queued) { return queued.spec->Has(kSelectsDb); }

// Tells whether a slot that moves key by key may be why the job has not run.
bool MayHaveMetOpenSlot(const Job& job) {
  const Returned* const returned = job.exchange.returned.get();
  return returned != nullptr &&
         (returned->why == Returned::Why::kAsk || returned->why == Returned::Why::kLater);
}

// It would act on the stand-in or on the owner, and not on the client or its endpoint.
bool IsBoundToConnection(const CommandSpec& spec) {
  if (NeedsData(spec) || spec.Has(kBlocking) || spec.group == "scripting") return false;
  if (spec.placement == Placement::kDispatcher) return spec.Has(kSetsDurability);
  return spec.Has(kNoScript) || spec.Has(kAdmin) || spec.placement == Placement::kChannels;
}

// Ends the job's round.
void NoteWatch(Pipeline& pipeline, const Job& job, SlotId slot, bool watches) {
  std::optional<Client::Watch>& watch = pipeline.client().watch();
  const bool here = job.place == Job::Place::kHere;
  Client::Watch now{.slot = slot, .node = job.node, .asking = job.options.asking};
  pipeline.forwarder().EndRound();
  // After an error a node may or may not watch these keys.
  if (!watches && !watch) return;
  now.broken = !watches || (watch && (watch->broken || watch->node != now.node));
  if (watch) now.keys = std::move(watch->keys);
  if (watch && watch->node != now.node) {
    pipeline.client().Unwatch();
    if (!here) AbandonTransaction(pipeline.session(), pipeline.state());
  }
  watch = std::move(now);
}

// Watches the keys of `queue` as well, and `more`, without a reply to the client. Parks.
void WatchQueue(Pipeline& pipeline, const std::vector<QueuedCommand>& queue,
                std::set<std::string> more) {
  for (const QueuedCommand& queued : queue) {
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    const auto keys = FindKeys(*queued.spec, words);
    if (!keys) continue;
    for (const KeyPosition& key : *keys) more.emplace(words[key.word]);
  }
  if (more.empty()) return;
  const SlotId slot = pipeline.client().watch()->slot;
  Call call{.to = Target::PrimaryOf(slot), .args = {"WATCH"}, .repeatable = true};
  call.args.insert(call.args.end(), more.begin(), more.end());
  // This node may run it, and would refuse it inside MULTI.
  Transaction transaction = std::exchange(pipeline.session().transaction, {});
  const Job& job = pipeline.RunRequest(pipeline.ForwardRequestOf(call));
  NoteWatch(pipeline, job, slot, job.exchange.reply.starts_with('+'));
  pipeline.session().transaction = std::move(transaction);
}

// Parks until one node can serve the watched keys and those of `queue`, for at most endpoint-timeout.
// A node returns WATCH while it has only some of the keys, and the forwarder repeats it.
void AwaitKeysOnOneNode(Pipeline& pipeline, const std::vector<QueuedCommand>& queue) {
  if (!pipeline.state().slot_rules) return;
  pipeline.client().Pause(pipeline.state().env.clock().Now() + kNullReplyDelay);
  WatchQueue(pipeline, queue, std::move(pipeline.client().watch()->keys));
}

bool ReachesWatch(Pipeline& pipeline) {
  const NodeId& node = pipeline.client().watch()->node;
  return node == pipeline.hub().map().self() || pipeline.client().FindStream(node) != nullptr;
}

void ExecAt(Pipeline& pipeline, const Target& to, bool repeatable) {
  Session& session = pipeline.session();
  Client& client = pipeline.client();
  const std::vector<QueuedCommand> queue = std::move(session.transaction.queue);
  session.transaction.queue.clear();
  ForwardRequest request = pipeline.ForwardRequestTo(to);
  request.repeatable = repeatable;
  request.options.queue = &queue;
  request.options.at_primary = true;
  request.options.asking = client.watch() && client.watch()->asking;
  request.once = client.watch().has_value();
  const Job& job = pipeline.RunRequest(request);
  if (request.once && job.outcome == Call::Outcome::kNotRun) {
    const bool waits = MayHaveMetOpenSlot(job);
    pipeline.forwarder().EndRound();
    if (waits) AwaitKeysOnOneNode(pipeline, queue);
    EndTransaction(pipeline);
    return pipeline.reply().NullArray();
  }
  pipeline.EmitReplyOf(job);
  const std::string_view reply = job.exchange.reply;
  const bool ran_there =
      job.place == Job::Place::kThere && reply.starts_with('*') && !reply.starts_with("*-");
  for (const QueuedCommand& queued : queue) {
    if (!ran_there || !queued.spec->Has(kSelectsDb)) continue;
    if (Stream* const stream = client.FindStream(job.node)) stream->ForgetContext();
    const int64_t db = ParseInt64(queued.words[1]).value_or(-1);
    if (db >= 0 && static_cast<size_t>(db) < pipeline.state().keyspaces[0]->database_count()) {
      session.db = DbIndex{static_cast<uint32_t>(db)};
    }
  }
  if (job.outcome == Call::Outcome::kAnswered) client.watch().reset();
  pipeline.forwarder().EndRound();
  EndTransaction(pipeline);
}

}  // namespace

void QueueFacts::Add(const CommandSpec& spec, std::span<const std::string_view> args,
                     const ExecutorState& state) {
  // The primary of a single shard is the server that clients see. EndpointRefusal has refused the commands that need other nodes too.
  const Reach reach = ReachOf(spec);
  const bool needs_primary =
      state.single_server && (reach == Reach::kOneShard || reach == Reach::kNodes);
  const bool may_run_at_primary =
      needs_primary || (state.single_server && reach == Reach::kAnywhere);
  bound_to_connection |= IsBoundToConnection(spec) && !may_run_at_primary;
  if (spec.placement == Placement::kChannels) return;
  slots.Add(spec, args, state.slot_rules);
  const bool uses_data = NeedsData(spec) || spec.full_name == "script|load";
  needs_data |= uses_data || needs_primary;
  may_run_here &= !uses_data && (!needs_primary || reach == Reach::kOneShard);
  only_reads &= spec.Has(kReadonly);
}

void QueueForExec(Pipeline& pipeline) {
  // The dispatcher refuses it.
  if (pipeline.spec().place != nullptr &&
      pipeline.spec().PlacementOf(pipeline.args()) == Placement::kHome)
    return pipeline.RunHere();
  const RawCommand& command = pipeline.command();
  QueueCommand({.spec = &pipeline.spec(),
                .words = command.words,
                .word_count = command.word_count,
                .request_bytes = command.request_bytes},
               pipeline.session(), pipeline.reply());
}

void RunWatch(Pipeline& pipeline, SlotId slot) {
  std::optional<Client::Watch>& watch = pipeline.client().watch();
  if (watch && watch->slot != slot) return pipeline.Refuse(kCrossSlot);
  ForwardRequest request = pipeline.ForwardRequestTo(Target::PrimaryOf(slot));
  request.repeatable = true;
  const Job& job = pipeline.RunRequest(request);
  const bool here = job.place == Job::Place::kHere;
  const bool watches =
      here ? !pipeline.session().watched.empty() : job.exchange.reply.starts_with('+');
  pipeline.EmitReplyOf(job);
  NoteWatch(pipeline, job, slot, watches);
  if (!watch || !pipeline.state().slot_rules) return;
  for (const std::string_view key : pipeline.args().subspan(1)) watch->keys.emplace(key);
}

void RunExec(Pipeline& pipeline) {
  const Transaction& transaction = pipeline.session().transaction;
  std::optional<Client::Watch>& watch = pipeline.client().watch();
  QueueFacts facts;
  KeySlots& slots = facts.slots;
  if (watch) slots.Add(watch->slot);
  const auto condition_keys = FindKeys(pipeline.spec(), pipeline.args());
  if (!condition_keys) return pipeline.RunHere();  // for its error
  slots.Add(pipeline.spec(), pipeline.args(), pipeline.state().slot_rules);
  for (const QueuedCommand& queued : transaction.queue) {
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    facts.Add(*queued.spec, words, pipeline.state());
  }
  const bool stays = !facts.needs_data || (facts.bound_to_connection && facts.may_run_here);
  if (transaction.broken || (!slots.first && stays)) return pipeline.RunHere();
  if (slots.several || facts.bound_to_connection) {
    EndTransaction(pipeline);
    return pipeline.Refuse(slots.several ? kCrossSlot : kBoundToConnection);
  }
  if (!watch)
    return ExecAt(pipeline, Target::PrimaryOf(slots.first.value_or(pipeline.AnySlot())),
                  facts.only_reads);
  if (watch->asking && !watch->broken && ReachesWatch(pipeline)) {
    // WATCH covers only the database of the connection.
    watch->broken = std::ranges::any_of(transaction.queue, SelectsDb);
    std::set<std::string> more;
    for (const KeyPosition& key : *condition_keys) more.emplace(pipeline.args()[key.word]);
    if (!watch->broken) WatchQueue(pipeline, transaction.queue, std::move(more));
  }
  if (ReachesWatch(pipeline)) {
    if (!watch->broken) return ExecAt(pipeline, Target::Node(watch->node), /*repeatable=*/false);
    AwaitKeysOnOneNode(pipeline, transaction.queue);
  }
  EndTransaction(pipeline);
  pipeline.reply().NullArray();
}

void EndTransaction(Pipeline& pipeline) {
  AbandonTransaction(pipeline.session(), pipeline.state());
  pipeline.client().Unwatch();
}

}  // namespace norn::net::endpoint
