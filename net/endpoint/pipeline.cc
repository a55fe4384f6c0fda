#include "net/endpoint/pipeline.h"

#include <memory>

#include "engine/base/check.h"
#include "engine/exec/admit/access_gate.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/group/transaction.h"
#include "engine/exec/run/billing.h"
#include "engine/families/reach.h"
#include "net/endpoint/read_position.h"

namespace norn::net::endpoint {
namespace {

constexpr size_t kKeptOwnBytes = 16 * 1024;

bool TellsOfOutage(std::string_view reply) {
  return reply.starts_with("-UNCOMMITTED") || reply.starts_with("-CLUSTERDOWN");
}

}  // namespace

bool ChangesCluster(const CommandSpec& spec) {
  if (spec.Has(kReadonly)) return false;
  return spec.Has(kWrite) || spec.Has(kMayReplicate) || spec.placement == Placement::kScript ||
         ReachOf(spec) == Reach::kSpread;
}

Pipeline::Pipeline(Hub& hub)
    : hub_(hub),
      state_(hub.state()),
      local_(state_, hub.around().replication),
      forwarder_(hub, local_),
      own_reply_(own_bytes_, Resp::k2) {}

void Pipeline::Begin(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
                     ReplySink& sink) {
  commands_ = commands;
  at_ = 0;
  session_ = &session;
  client_ = Client::Of(session);
  sink_ = &sink;
  local_.Begin(session, reply, sink);
  forwarder_.Begin(*client_);
}

void Pipeline::BeginStep(ReplyWriter& reply) {
  own_bytes_.set_limit(reply.out().limit());
  own_reply_.set_resp(session_->resp);
}

void Pipeline::EndStep() {
  client_->ReleaseReplies();
  if (!kept_.empty()) kept_.clear();
}

const CommandSpec* Pipeline::Resolve(std::span<const std::string_view> args) {
  return state_.names.Find(args, names_);
}

bool Pipeline::PassesOwnGates(const CommandSpec& spec, const RawCommand& command) const {
  const Session& session = *session_;
  if (session.unrestricted && PassesGates(spec, command.word_count, session)) return true;
  const CommandRef ref{.spec = &spec, .words = command.words, .word_count = command.word_count};
  return RefusalText(spec, ref.Words(), session, state_).empty() &&
         SubscriberText(spec, session).empty() &&
         (session.unrestricted || spec.Has(kNoAuth) || MayRun(ref, session, state_));
}

bool Pipeline::TakeNextAlike() {
  if (at_ + 1 == commands_.size() || reply_mode_ != ReplyMode::kOn) return false;
  const RawCommand& next = commands_[at_ + 1];
  if (session_->close_after_reply || Resolve({next.words, next.word_count}) != spec_) return false;
  if (!PassesOwnGates(*spec_, next)) return false;
  if (!std::exchange(ran_here_, false)) CountCommand();
  if (std::exchange(owes_bill_, true)) BillCommand();
  ++at_;
  return true;
}

// ---- on this node ----

// The dispatcher would log what it refuses to a user, and that command comes to it again.
bool Pipeline::BeginsWithOwnKey() {
  if (!session_->unrestricted || !client_->MayRunOwnKeys()) return false;
  const RawCommand& command = commands_[at_];
  const CommandSpec* const spec = names_.Find(command.words[0]);
  if (spec == nullptr || !spec->simple_keys || spec->first_key <= 0) return false;
  return static_cast<uint32_t>(spec->first_key) < command.word_count &&
         state_.stable_slots.Contains(KeySlot(command.words[spec->first_key]));
}

void Pipeline::RunOwnKeys() {
  at_ += local_.RunOwnKeys(commands_.subspan(at_));
  client_->NoteOwnWrites();
}

void Pipeline::RunHere() {
  Session& session = *session_;
  EmitOwnReply();
  const bool wrote = session.wrote;
  session.reply_mode = reply_mode_;
  local_.RunAsIs(commands_[at_]);
  reply_mode_ = std::exchange(session.reply_mode, ReplyMode::kOn);
  own_reply_.set_resp(session.resp);
  ran_here_ = true;
  owes_bill_ = false;
  // The dispatcher takes MULTI and its kin for writes, and WAIT would ask this node.
  if (spec_ != nullptr && spec_->placement == Placement::kDispatcher && !spec_->Has(kRunsMulti)) {
    session.wrote = wrote;
  }
}

void Pipeline::RunInWave() {
  session_->reply_mode = reply_mode_;
  local_.Run(commands_.subspan(at_, 1), LocalRunner::Leave::kLater);
  session_->reply_mode = ReplyMode::kOn;
  if (const std::unique_ptr<Returned> returned = local_.TakeReturned()) {
    runner_.Refuse(spec_, returned->error, own_reply_);
    EmitOwnReply();
  }
}

void Pipeline::RunAdmitted() {
  const RawCommand& raw = commands_[at_];
  CommandRef command{.spec = spec_,
                     .words = raw.words,
                     .word_count = raw.word_count,
                     .request_bytes = raw.request_bytes};
  command.rights = session_->rights;
  runner_.Perform([&] {
    if (!spec_->Has(kOpensMulti)) return runner_.Run(command, *session_, own_reply_);
    RunTransactionCommand(command, *session_, state_, runner_, own_reply_);
  });
  CountCommand();
  EmitOwnReply();
}

void Pipeline::Refuse(std::string_view error) {
  owes_bill_ = false;
  BreakTransaction(*session_);
  runner_.Refuse(spec_, error, own_reply_);
}

// A refused MULTI, EXEC or DISCARD would leave the client wrong about its transaction, so such a client is closed.
void Pipeline::RefuseRest(std::string_view error) {
  Session& session = *session_;
  bool in_transaction = session.transaction.open;
  for (; at_ < commands_.size(); ++at_) {
    spec_ = Resolve(args());
    in_transaction |= spec_ != nullptr && spec_->Has(kOpensMulti);
    runner_.Refuse(spec_, error, own_reply_);
    if (spec_ != nullptr && ChangesCluster(*spec_)) client_->Halt(kAfterUnservedWrite);
  }
  reply_mode_ = session.reply_mode == ReplyMode::kOff ? ReplyMode::kOff : ReplyMode::kOn;
  EmitOwnReply();
  reply_mode_ = ReplyMode::kOn;
  session.close_after_reply |= in_transaction;
}

// ---- on any node ----

void Pipeline::Forward(const Target& to) {
  owes_bill_ = false;
  ForwardRequest request = ForwardRequestTo(to);
  request.blocks = FindTimeout(*spec_, args()).has_value();
  const auto repeat_args = request.blocks ? ArgsForRepeat(to) : std::vector<std::string>();
  if (repeat_args) request.repeat_args = *repeat_args;
  request.repeatable &= repeat_args.has_value();
  EmitReplyOf(RunRequest(request));
  forwarder_.EndRound();
}

std::optional<std::vector<std::string>> Pipeline::ArgsForRepeat(const Target& to) {
  const std::vector<RelativePosition> positions = FindRelativePositions(*spec_, args());
  if (positions.empty()) return std::vector<std::string>();
  std::vector<Call> lookups;
  lookups.reserve(positions.size());
  for (const RelativePosition& position : positions) {
    lookups.push_back({.to = to, .args = position.lookup, .as_node = true});
    ForwardRequest request = ForwardRequestOf(lookups.back());
    request.options.billing = Billing::kNone;
    forwarder_.Add(request);
  }
  forwarder_.RunRound(Instant::Never());
  std::optional<std::vector<std::string>> fixed(std::in_place, args().begin(), args().end());
  for (size_t i = 0; i < positions.size() && fixed; ++i) {
    std::string& arg = (*fixed)[positions[i].at];
    if (auto absolute = AbsolutePosition(*spec_, arg, forwarder_.jobs()[i].exchange.reply)) {
      arg = *std::move(absolute);
    } else {
      fixed.reset();
    }
  }
  forwarder_.EndRound();
  client_->ReleaseReplies();
  return fixed;
}

Job& Pipeline::RunRequest(ForwardRequest request) {
  EmitOwnReply();
  if (request.blocks) sink_->Drain();  // what stands before it in the pipeline is answered
  Job& job = forwarder_.Add(request);
  forwarder_.RunRound(Instant::Never());
  return job;
}

void Pipeline::Ask(std::span<Call> calls, Instant deadline) {
  for (const Call& call : calls) forwarder_.Add(ForwardRequestOf(call));
  forwarder_.RunRound(deadline);
  TellOutcomes(forwarder_.jobs(), calls);
  forwarder_.EndRound();
  client_->ReleaseReplies();
}

ForwardRequest Pipeline::ForwardRequestTo(const Target& to) const {
  return {.command = commands_[at_],
          .spec = spec_,
          .to = to,
          .options = {.at_primary = to.kind == Target::Kind::kPrimary,
                      .scripted = spec_->placement == Placement::kScript},
          .repeatable = spec_->Has(kReadonly),
          .apart = reply_mode_ != ReplyMode::kOn};
}

ForwardRequest Pipeline::ForwardRequestOf(const Call& call) {
  CHECK(!call.args.empty());
  const CommandSpec* const spec = Resolve(call.args);
  size_t bytes = 0;
  for (const std::string_view arg : call.args) bytes += arg.size();
  return {
      .command = {call.args.data(), static_cast<uint32_t>(call.args.size()), bytes},
      .spec = spec,
      .to = call.to,
      .options =
          {.as_node = call.as_node,
           .at_primary = call.to.kind == Target::Kind::kPrimary,
           .scripted = spec != nullptr && spec->placement == Placement::kScript,
           // Calls by node have short deadlines, which must not pass in a user's wait for its rate.
           .billing = call.to.kind == Target::Kind::kNode ? Billing::kNone : Billing::kPart},
      .repeatable = call.repeatable || (!call.once && spec != nullptr && spec->Has(kReadonly)),
      .apart = true};
}

SlotId Pipeline::AnySlot() const {
  const ClusterMap& map = hub_.map();
  const MapNode* const self = map.Find(map.self());
  if (self != nullptr && !self->slots.empty()) return self->slots[0].first;
  for (const MapNode* shard : map.shards()) {
    if (shard->health == cluster::Health::kUp) return shard->slots[0].first;
  }
  return {};
}

// ---- replies and accounting ----

void Pipeline::RestoreReplyMode(bool ends_skip) {
  if (ends_skip && skips_reply()) reply_mode_ = ReplyMode::kOn;
  session_->reply_mode = std::exchange(reply_mode_, ReplyMode::kOn);
}

void Pipeline::BeginAlone(bool owes_bill) {
  TakeReplyMode();
  ran_here_ = false;
  owes_bill_ = owes_bill;
}

void Pipeline::EndAlone() {
  Session& session = *session_;
  if (owes_bill_) BillCommand();
  EmitOwnReply();
  if (!ran_here_) {
    CountCommand();
    if (session.tracking != nullptr && !session.transaction.open && !spec_->Has(kKeepsCaching)) {
      session.tracking->caching = false;
    }
  }
  RestoreReplyMode(/*ends_skip=*/!ran_here_);
}

void Pipeline::Emit(std::string_view bytes) {
  if (reply_mode_ == ReplyMode::kOn && !bytes.empty()) local_.Append(bytes);
}

// An answer with such a code is a script's own, unless it has the text of an owner whose commit has failed.
void Pipeline::EmitReplyOf(const Job& job) {
  const std::string_view reply = job.exchange.reply;
  if (job.outcome == Call::Outcome::kAnswered ? reply == kUncommitted : TellsOfOutage(reply)) {
    if (state_.single_server) {
      session_->close_after_reply = true;
      return;
    }
    if (!job.repeatable) HaltAfter(reply);
  }
  Emit(reply);
}

// With cluster-require-full-coverage no, the other shards serve while one is down.
void Pipeline::HaltAfter(std::string_view reply) {
  if (reply.starts_with("-UNCOMMITTED")) return client_->Halt(kAfterUnknownWrite);
  if (state_.options().cluster_require_full_coverage) client_->Halt(kAfterUnservedWrite);
}

// An operator's command keeps its error, which names the node or the change that has failed.
void Pipeline::EmitOwnReply() {
  if (own_bytes_.empty()) return;
  const bool is_outage = TellsOfOutage(own_bytes_.view());
  if (is_outage && spec_ != nullptr && ChangesCluster(*spec_)) HaltAfter(own_bytes_.view());
  if (state_.single_server && is_outage && (spec_ == nullptr || !spec_->Has(kAdmin))) {
    session_->close_after_reply = true;
  } else {
    Emit(own_bytes_.view());
  }
  own_bytes_.Release(kKeptOwnBytes);
}

// For CLIENT LIST. Statistics and logs have the command where it runs.
void Pipeline::CountCommand() {
  session_->last_command = spec_;
  ++session_->commands_processed;
}

void Pipeline::BillCommand() {
  Bill(state_, *session_, *spec_, commands_[at_].request_bytes + own_bytes_.size(), Duration());
}

}  // namespace norn::net::endpoint
