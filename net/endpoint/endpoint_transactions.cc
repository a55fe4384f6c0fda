// The commands of EndpointService for transactions.
//
// A transaction is queued at the endpoint, and goes to its node in one piece at EXEC. So it can be repeated like one command. A watch
// lives at the node that took WATCH; if that node cannot run the EXEC, the client is told that a key has changed.
//
// While a slot moves key by key, a watch at the target says nothing about the other keys of the transaction. So they are watched too, by
// way of the source, before EXEC follows. If the keys are on both nodes, the null reply waits until they are on one: the client's next
// attempt would fail like this one.

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/shard/transaction.h"
#include "net/endpoint/endpoint_service.h"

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

}  // namespace

void EndpointService::QueueFacts::Add(const CommandSpec& spec,
                                      std::span<const std::string_view> args,
                                      const ExecutorState& state) {
  // The primary of a single shard is the server that clients see.
  bound_to_connection |=
      IsBoundToConnection(spec) && !(state.single_server && spec.full_name == "config|get");
  if (spec.placement == Placement::kChannels) return;
  slots.Add(spec, args, state.slot_rules);
  needs_data |= NeedsData(spec) || spec.full_name == "script|load";
  only_reads &= spec.Has(kReadonly);
}

void EndpointService::Queue() {
  // The dispatcher refuses it.
  if (spec_->place != nullptr && spec_->PlacementOf(args()) == Placement::kHome) return RunHere();
  const RawCommand& command = commands_[at_];
  QueueCommand({.spec = spec_,
                .words = command.words,
                .word_count = command.word_count,
                .request_bytes = command.request_bytes},
               *session_, own_reply_);
}

void EndpointService::Watch(SlotId slot) {
  std::optional<Client::Watch>& watch = client_->watch();
  if (watch && watch->slot != slot) return Refuse(kCrossSlot);
  ForwardRequest request = ForwardRequestTo(Target::PrimaryOf(slot));
  request.repeatable = true;
  const Job& job = RunRequest(request);
  const bool here = job.place == Job::Place::kHere;
  const bool watches = here ? !session_->watched.empty() : job.exchange.reply.starts_with('+');
  EmitReplyOf(job);
  NoteWatch(job, slot, watches);
  if (!watch || !state_.slot_rules) return;
  for (const std::string_view key : args().subspan(1)) watch->keys.emplace(key);
}

// Ends the job's round.
void EndpointService::NoteWatch(const Job& job, SlotId slot, bool watches) {
  std::optional<Client::Watch>& watch = client_->watch();
  const bool here = job.place == Job::Place::kHere;
  Client::Watch now{.slot = slot, .node = job.node, .asking = job.options.asking};
  forwarder_.EndRound();
  // After an error a node may or may not watch these keys.
  if (!watches && !watch) return;
  now.broken = !watches || (watch && (watch->broken || watch->node != now.node));
  if (watch) now.keys = std::move(watch->keys);
  if (watch && watch->node != now.node) {
    client_->Unwatch();
    if (!here) AbandonTransaction(*session_, state_);
  }
  watch = std::move(now);
}

void EndpointService::WatchQueue(const std::vector<QueuedCommand>& queue,
                                 std::set<std::string> more) {
  for (const QueuedCommand& queued : queue) {
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    const auto keys = FindKeys(*queued.spec, words);
    if (!keys) continue;
    for (const KeyPosition& key : *keys) more.emplace(words[key.word]);
  }
  if (more.empty()) return;
  const SlotId slot = client_->watch()->slot;
  Call call{.to = Target::PrimaryOf(slot), .args = {"WATCH"}, .repeatable = true};
  call.args.insert(call.args.end(), more.begin(), more.end());
  // This node may run it, and would refuse it inside MULTI.
  Transaction transaction = std::exchange(session_->transaction, {});
  const Job& job = RunRequest(ForwardRequestOf(call));
  NoteWatch(job, slot, job.exchange.reply.starts_with('+'));
  session_->transaction = std::move(transaction);
}

// A node returns WATCH while it has only some of the keys, and the forwarder repeats it.
void EndpointService::AwaitKeysOnOneNode(const std::vector<QueuedCommand>& queue) {
  if (!state_.slot_rules) return;
  client_->Pause(state_.env.clock().Now() + kNullReplyDelay);
  WatchQueue(queue, std::move(client_->watch()->keys));
}

bool EndpointService::ReachesWatch() const {
  const NodeId& node = client_->watch()->node;
  return node == hub_.map().self() || client_->FindStream(node) != nullptr;
}

void EndpointService::Exec() {
  const Transaction& transaction = session_->transaction;
  std::optional<Client::Watch>& watch = client_->watch();
  QueueFacts facts;
  KeySlots& slots = facts.slots;
  if (watch) slots.Add(watch->slot);
  const auto condition_keys = FindKeys(*spec_, args());
  if (!condition_keys) return RunHere();  // for its error
  slots.Add(*spec_, args(), state_.slot_rules);
  for (const QueuedCommand& queued : transaction.queue) {
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    facts.Add(*queued.spec, words, state_);
  }
  if (transaction.broken || (!slots.first && !facts.needs_data)) return RunHere();
  if (slots.several || facts.bound_to_connection) {
    EndTransaction();
    return Refuse(slots.several ? kCrossSlot : kBoundToConnection);
  }
  if (!watch) return ExecAt(Target::PrimaryOf(slots.first.value_or(AnySlot())), facts.only_reads);
  if (watch->asking && !watch->broken && ReachesWatch()) {
    // WATCH covers only the database of the connection.
    watch->broken = std::ranges::any_of(transaction.queue, SelectsDb);
    std::set<std::string> more;
    for (const KeyPosition& key : *condition_keys) more.emplace(args()[key.word]);
    if (!watch->broken) WatchQueue(transaction.queue, std::move(more));
  }
  if (ReachesWatch()) {
    if (!watch->broken) return ExecAt(Target::Node(watch->node), /*repeatable=*/false);
    AwaitKeysOnOneNode(transaction.queue);
  }
  EndTransaction();
  own_reply_.NullArray();
}

void EndpointService::ExecAt(const Target& to, bool repeatable) {
  const std::vector<QueuedCommand> queue = std::move(session_->transaction.queue);
  session_->transaction.queue.clear();
  ForwardRequest request = ForwardRequestTo(to);
  request.repeatable = repeatable;
  request.options.queue = &queue;
  request.options.at_primary = true;
  request.options.asking = client_->watch() && client_->watch()->asking;
  request.once = client_->watch().has_value();
  const Job& job = RunRequest(request);
  if (request.once && job.outcome == Call::Outcome::kNotRun) {
    const bool waits = MayHaveMetOpenSlot(job);
    forwarder_.EndRound();
    if (waits) AwaitKeysOnOneNode(queue);
    EndTransaction();
    return own_reply_.NullArray();
  }
  EmitReplyOf(job);
  const std::string_view reply = job.exchange.reply;
  const bool ran_there =
      job.place == Job::Place::kThere && reply.starts_with('*') && !reply.starts_with("*-");
  for (const QueuedCommand& queued : queue) {
    if (!ran_there || !queued.spec->Has(kSelectsDb)) continue;
    if (Stream* const stream = client_->FindStream(job.node)) stream->ForgetContext();
    const int64_t db = ParseInt64(queued.words[1]).value_or(-1);
    if (db >= 0 && static_cast<size_t>(db) < state_.keyspaces[0]->database_count()) {
      session_->db = DbIndex{static_cast<uint32_t>(db)};
    }
  }
  if (job.outcome == Call::Outcome::kAnswered) client_->watch().reset();
  forwarder_.EndRound();
  EndTransaction();
}

void EndpointService::EndTransaction() {
  AbandonTransaction(*session_, state_);
  client_->Unwatch();
}

}  // namespace norn::net::endpoint
