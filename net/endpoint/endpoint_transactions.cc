// The commands of EndpointService that depend on earlier ones: transactions and WAIT.
//
// A transaction is queued at the endpoint, and goes to its node in one piece at EXEC. So it can be repeated like one command. A watch
// lives at the node that took WATCH; if that node cannot run the EXEC, the client is told that a key has changed.

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/errors.h"
#include "engine/shard/transaction.h"
#include "net/endpoint/endpoint_service.h"
#include "net/wire/reply_parser.h"

namespace norn::net::endpoint {
namespace {

constexpr std::string_view kBoundToConnection =
    "EXECABORT Transaction discarded because of: an endpoint runs commands for the connection or "
    "the server only in transactions without data";

// It would act on the stand-in or on the owner, and not on the client or its endpoint.
bool IsBoundToConnection(const QueuedCommand& queued) {
  const CommandSpec& spec = *queued.spec;
  if (NeedsData(spec) || spec.Has(kBlocking) || spec.group == "scripting") return false;
  if (spec.placement == Placement::kDispatcher) return spec.Has(kSetsDurability);
  return spec.Has(kNoScript) || spec.Has(kAdmin) || spec.placement == Placement::kChannels;
}

// What WAIT or WAITAOF has counted: the least of all nodes.
struct Acks {
  int64_t local = INT64_MAX;
  int64_t replicas = INT64_MAX;

  // Returns false if the reply is no count.
  bool Add(std::string_view bytes) {
    const std::optional<Reply> reply = ParseReply(bytes);
    if (!reply || reply->IsError()) return false;
    const auto count = [](const Reply& number) { return ParseInt64(number.text).value_or(0); };
    const bool is_pair = reply->elements.size() == 2;
    replicas = std::min(replicas, count(is_pair ? reply->elements[1] : *reply));
    if (is_pair) local = std::min(local, count(reply->elements[0]));
    return true;
  }
};

// Tells whether the node that answered is still the primary that took the writes.
bool SpeaksForWrites(const Job& job, const Client::Written& written) {
  const std::string_view reply = job.exchange.reply;
  if (job.outcome != Call::Outcome::kAnswered || job.exchange.life != written.life) return false;
  return !reply.starts_with('-') ||
         (reply.find(kUnblockedByRole) == std::string_view::npos &&
          reply.find("with replica instances") == std::string_view::npos);
}

}  // namespace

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
  Errand errand = ErrandTo(Target::PrimaryOf(slot));
  errand.repeatable = true;
  const Job& job = RunErrand(errand);
  const bool here = job.place == Job::Place::kHere;
  const bool watches = here ? !session_->watched.empty() : job.exchange.reply.starts_with('+');
  Emit(job.exchange.reply);
  Client::Watch now{.slot = slot, .node = job.node, .asking = job.options.asking};
  courier_.EndRound();
  // After an error a node may or may not watch these keys.
  if (!watches && !watch) return;
  now.broken = !watches || (watch && (watch->broken || watch->node != now.node));
  if (watch && watch->node != now.node) {
    client_->Unwatch();
    if (!here) AbandonTransaction(*session_, state_);
  }
  watch = now;
}

void EndpointService::Exec() {
  const Transaction& transaction = session_->transaction;
  const std::optional<Client::Watch>& watch = client_->watch();
  KeySlots slots;
  if (watch) slots.Add(watch->slot);
  bool needs_data = false;
  bool reads_only = true;
  for (const QueuedCommand& queued : transaction.queue) {
    if (queued.spec->placement == Placement::kChannels) continue;
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    slots.Add(*queued.spec, words, state_.slot_rules);
    needs_data |= NeedsData(*queued.spec);
    reads_only &= queued.spec->Has(kReadonly);
  }
  if (transaction.broken || (!slots.first && !needs_data)) return RunHere();
  if (slots.several || std::ranges::any_of(transaction.queue, IsBoundToConnection)) {
    EndTransaction();
    return Refuse(slots.several ? kCrossSlot : kBoundToConnection);
  }
  if (!watch) return ExecAt(Target::PrimaryOf(slots.first.value_or(AnySlot())), reads_only);
  const bool holds =
      watch->node == hub_.map().self() || client_->FindStream(watch->node) != nullptr;
  if (holds && !watch->broken) return ExecAt(Target::Node(watch->node), /*repeatable=*/false);
  EndTransaction();
  own_reply_.NullArray();
}

void EndpointService::ExecAt(const Target& to, bool repeatable) {
  const std::vector<QueuedCommand> queue = std::move(session_->transaction.queue);
  session_->transaction.queue.clear();
  Errand errand = ErrandTo(to);
  errand.repeatable = repeatable;
  errand.options.queue = &queue;
  errand.options.at_primary = true;
  errand.options.asking = client_->watch() && client_->watch()->asking;
  errand.once = client_->watch().has_value();
  const Job& job = RunErrand(errand);
  if (errand.once && job.outcome == Call::Outcome::kNotRun) {
    own_reply_.NullArray();
  } else {
    Emit(job.exchange.reply);
  }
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
  courier_.EndRound();
  EndTransaction();
}

void EndpointService::EndTransaction() {
  AbandonTransaction(*session_, state_);
  client_->Unwatch();
}

// A node that has restarted or stepped down since cannot tell what became of the writes. Unless an earlier WAIT covered them, they count
// as acknowledged by none, once.
void EndpointService::Wait() {
  std::vector<Client::Written>& written = client_->written();
  std::erase_if(written, [this](const Client::Written& one) {
    const MapNode* const node = hub_.map().Find(one.node);
    return one.awaited && (node == nullptr || node->slots.empty());
  });
  sink_->Drain();
  for (const Client::Written& one : written) {
    Errand errand = ErrandTo(Target::Node(one.node));
    errand.options.at_primary = true;
    errand.options.after_writes = true;
    errand.blocks = errand.apart = true;
    courier_.Add(errand);
  }
  courier_.RunRound(Instant::Never());
  Acks acks;
  std::string error;
  std::vector<Client::Written> kept;
  for (size_t i = 0; i < written.size(); ++i) {
    const Job& job = courier_.jobs()[i];
    if (!SpeaksForWrites(job, written[i])) {
      if (!written[i].awaited) acks = {0, 0};
      continue;
    }
    const bool counted = acks.Add(job.exchange.reply);
    if (!counted) error = job.exchange.reply;
    kept.push_back({written[i].node, written[i].life, counted || written[i].awaited});
  }
  courier_.EndRound();
  written = std::move(kept);
  if (!error.empty()) return Emit(error);
  if (acks.replicas == INT64_MAX) {
    Errand errand = ErrandTo(Target::PrimaryOf(AnySlot()));
    errand.blocks = errand.repeatable = true;
    Emit(RunErrand(errand).exchange.reply);
    return courier_.EndRound();
  }
  if (spec_->name == "waitaof") {
    own_reply_.Array(2);
    own_reply_.Integer(acks.local);
  }
  own_reply_.Integer(acks.replicas);
}

}  // namespace norn::net::endpoint
