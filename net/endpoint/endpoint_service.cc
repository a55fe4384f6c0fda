#include "net/endpoint/endpoint_service.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/command/shared_config_control.h"
#include "engine/session/client_login.h"
#include "engine/shard/access_gate.h"
#include "engine/shard/billing.h"
#include "engine/shard/gates.h"
#include "engine/shard/transaction.h"
#include "net/endpoint/read_position.h"

namespace norn::net::endpoint {
namespace {

// So many bytes of replies leave before the next wave is sent.
constexpr size_t kWaveReplyBytes = 256 * 1024;
constexpr size_t kKeptOwnBytes = 16 * 1024;

// No hook is asked about it if its keys lie in one slot.
bool IsPlainData(const CommandSpec& spec) {
  return (spec.placement == Placement::kKeys || spec.placement == Placement::kScript) &&
         !spec.Has(kAsksCluster) && !spec.Has(kPubSub);
}

bool TellsOfOutage(std::string_view reply) {
  return reply.starts_with("-UNCOMMITTED") || reply.starts_with("-CLUSTERDOWN");
}

}  // namespace

EndpointService::EndpointService(Hub& hub)
    : hub_(hub),
      state_(hub.state()),
      local_(state_, hub.around().replication),
      forwarder_(hub, local_),
      own_reply_(own_bytes_, Resp::k2) {}

void EndpointService::Run(std::span<const RawCommand> commands, Session& session,
                          ReplyWriter& reply, ReplySink& sink) {
  commands_ = commands;
  session_ = &session;
  client_ = Client::Of(session);
  sink_ = &sink;
  local_.Begin(session, reply, sink);
  forwarder_.Begin(*client_);
  client_->set_running(true);
  RunCommands(reply);
  client_->set_running(false);
}

void EndpointService::RunCommands(ReplyWriter& reply) {
  const std::span<const RawCommand> commands = commands_;
  Session& session = *session_;
  ReplySink& sink = *sink_;
  for (at_ = 0; at_ < commands.size() && !session.close_after_reply;) {
    if (!AwaitAdmission()) return;
    if (BeginsWithOwnKey()) {
      at_ += local_.RunOwnKeys(commands.subspan(at_));
      if (session.wrote || session.wrote_before)
        client_->NoteWrite(hub_.map().self(), hub_.own_life());
      if (at_ == commands.size() || session.close_after_reply || sink.Gone()) return;
    }
    own_bytes_.set_limit(reply.out().limit());
    own_reply_.set_resp(session.resp);
    Plan plan = MakePlan();
    if (const std::optional<std::string_view> script = NewScript(plan)) {
      hub_.node().shared_config()->CacheScript(*script);
      if (session.close_after_reply) return;
      plan = MakePlan();  // its rights may have changed meanwhile
    }
    if (!RunWave(plan)) RunAlone(plan);
    if (std::vector<NodeId>& nodes = client_->written_while_caching(); !nodes.empty()) {
      for (const std::unique_ptr<Hook>& hook : hub_.hooks()) hook->AfterWrites(session, nodes);
      nodes.clear();
    }
    client_->ReleaseReplies();
    if (!kept_.empty()) kept_.clear();
    const bool much = reply.out().whole_bytes() >= kWaveReplyBytes || reply.out().exceeded();
    if (much && !sink.Drain()) return;
  }
}

// A stop lets a batch finish that has begun, while there is time.
bool EndpointService::AwaitAdmission() {
  while (!session_->close_after_reply) {
    if (hub_.stopping() && (at_ == 0 || hub_.stop_phase() != StopPhase::kDraining)) {
      if (!sink_->Drain()) return false;
      client_->AwaitStop();
    } else if (hub_.node().shared_config()->IsCurrent()) {
      return !client_->TakeIsNew() || DecideLogin();
    } else if (!AwaitSharedUsers()) {
      return false;
    }
  }
  return false;
}

bool EndpointService::DecideLogin() {
  if (ClientLogin::Of(*session_)->kind != ClientLogin::Kind::kPending) return true;
  const std::string_view refusal = hub_.around().decide_login(*session_);
  if (refusal.empty()) return true;
  own_reply_.Error(refusal);
  EmitOwnReply();
  session_->close_after_reply = true;
  return false;
}

// A refused MULTI, EXEC or DISCARD would leave the client wrong about its transaction, so such a client is closed.
bool EndpointService::AwaitSharedUsers() {
  Session& session = *session_;
  client_->set_running(false);  // a stop does not wait for it
  const bool current =
      hub_.node().shared_config()->AwaitCurrent(state_.env.clock().Now() + hub_.timeout());
  client_->set_running(true);
  if (current) return !session.close_after_reply;
  bool in_transaction = session.transaction.open;
  for (; at_ < commands_.size(); ++at_) {
    spec_ = Resolve(args());
    in_transaction |= spec_ != nullptr && spec_->Has(kOpensMulti);
    runner_.Refuse(spec_, kNotCurrent, own_reply_);
  }
  reply_mode_ = session.reply_mode == ReplyMode::kOff ? ReplyMode::kOff : ReplyMode::kOn;
  EmitOwnReply();
  reply_mode_ = ReplyMode::kOn;
  session.close_after_reply |= in_transaction;
  return false;
}

std::optional<std::string_view> EndpointService::NewScript(const Plan& plan) const {
  if (plan.way == Way::kRefused) return std::nullopt;
  const CommandSpec& spec = *plan.spec;
  const bool loads = plan.way == Way::kQueue && spec.full_name == "script|load";
  const bool evaluates =
      spec.placement == Placement::kScript && !spec.Has(kNamesScript) && !spec.Has(kCallsFunction);
  if (!loads && !evaluates) return std::nullopt;
  const std::string_view body = args()[loads ? 2 : 1];
  return hub_.node().shared_config()->IsNewScript(body) ? std::optional(body) : std::nullopt;
}

const CommandSpec* EndpointService::Resolve(std::span<const std::string_view> args) {
  if (const CommandSpec* const known = names_.Find(args[0])) return known;
  const Resolved resolved = state_.names.Resolve(args);
  if (resolved.spec == nullptr || resolved.unknown_subcommand) return nullptr;
  if (resolved.spec->parent == nullptr && resolved.spec->subcommands.empty()) {
    names_.Remember(args[0], resolved.spec);
  }
  return resolved.spec;
}

bool EndpointService::PassesOwnGates(const CommandSpec& spec, const RawCommand& command) const {
  const Session& session = *session_;
  if (session.unrestricted && PassesGates(spec, command.word_count, session)) return true;
  const CommandRef ref{.spec = &spec, .words = command.words, .word_count = command.word_count};
  return RefusalText(spec, ref.Words(), session, state_).empty() &&
         SubscriberText(spec, session).empty() &&
         (session.unrestricted || spec.Has(kNoAuth) || MayRun(ref, session, state_));
}

// The dispatcher would log what it refuses to a user, and that command comes to it again.
bool EndpointService::BeginsWithOwnKey() {
  if (!session_->unrestricted || client_->reads_at_replicas()) return false;
  if (state_.routes.self == cluster::kNoRoute) return false;
  const RawCommand& command = commands_[at_];
  const CommandSpec* const spec = names_.Find(command.words[0]);
  if (spec == nullptr || !spec->simple_keys || spec->first_key <= 0) return false;
  return static_cast<uint32_t>(spec->first_key) < command.word_count &&
         state_.stable_slots.Contains(KeySlot(command.words[spec->first_key]));
}

EndpointService::Plan EndpointService::MakePlan() {
  spec_ = Resolve(args());
  Plan plan;
  plan.spec = spec_;
  if (spec_ == nullptr || !PassesOwnGates(*spec_, commands_[at_])) return plan;
  KeySlots slots;
  slots.Add(*spec_, args(), state_.slot_rules);
  plan.slot = slots.first;
  plan.way = WayOfUnclaimed(slots);
  const bool is_own =
      (spec_->placement == Placement::kDispatcher && !spec_->Has(kSetsDurability)) ||
      plan.way == Way::kWait || (slots.first && !slots.several && IsPlainData(*spec_));
  if (is_own) return plan;
  for (const std::unique_ptr<Hook>& hook : hub_.hooks()) {
    const Claim claim = hook->Claims(*this);
    if (claim == Claim::kNone) continue;
    if (claim == Claim::kSplit && session_->transaction.open) break;
    plan.way = claim == Claim::kSplit ? Way::kSplit : Way::kHook;
    if (claim == Claim::kAtPrimary) plan.way = Way::kForward;
    if (claim == Claim::kPublishes) plan.way = Way::kPublish;
    plan.hook = hook.get();
    break;
  }
  return plan;
}

EndpointService::Way EndpointService::WayOfUnclaimed(const KeySlots& slots) const {
  const CommandSpec& spec = *spec_;
  const bool in_multi = session_->transaction.open;
  if (spec.placement == Placement::kChannels) return in_multi ? Way::kQueue : Way::kHere;
  if (spec.Has(kRunsMulti)) return in_multi ? Way::kExec : Way::kHere;
  if (slots.several) return Way::kCrossSlot;
  if (in_multi && !spec.Has(kNotQueued)) return Way::kQueue;
  if (in_multi) return Way::kHere;
  if (!slots.first) {
    if (spec.Has(kBlocking) && spec.placement == Placement::kHome) return Way::kWait;
    return NeedsData(spec) ? Way::kForward : Way::kHere;
  }
  if (spec.Has(kWatches)) return Way::kWatch;
  if (spec.Has(kPubSub)) return spec.Has(kNoScript) ? Way::kHere : Way::kForward;
  return spec.Has(kBlocking) && FindTimeout(spec, args()) ? Way::kBlock : Way::kBySlot;
}

// ---- commands that run alone ----

void EndpointService::RunAlone(const Plan& plan) {
  Session& session = *session_;
  const bool was_in_multi = session.transaction.open;
  reply_mode_ = std::exchange(session.reply_mode, ReplyMode::kOn);
  ran_here_ = false;
  owes_bill_ = plan.way == Way::kHook || plan.way == Way::kWait;
  Follow(plan);
  if (owes_bill_) BillCommand();
  EmitOwnReply();
  if (!ran_here_) {
    CountCommand();
    if (reply_mode_ != ReplyMode::kOff) reply_mode_ = ReplyMode::kOn;
    if (session.tracking != nullptr && !session.transaction.open && !spec_->Has(kKeepsCaching)) {
      session.tracking->caching = false;
    }
  }
  session.reply_mode = std::exchange(reply_mode_, ReplyMode::kOn);
  const bool unwatches = plan.way != Way::kRefused && !session.transaction.open &&
                         (spec_->Has(kResetsClient) || spec_->name == "unwatch");
  if (unwatches || (was_in_multi && !session.transaction.open)) client_->Unwatch();
  ++at_;
}

void EndpointService::Follow(const Plan& plan) {
  switch (plan.way) {
    case Way::kRefused:
    case Way::kHere:
      return RunHere();
    case Way::kBySlot:
    case Way::kSplit:
    case Way::kForward:
    case Way::kPublish:
      CHECK_MSG(false, "a command that always begins a wave");
      return;
    case Way::kHook:
      return plan.hook->Run(*this);
    case Way::kBlock:
      return Forward(Target::Slot(*plan.slot));
    case Way::kCrossSlot:
      return Refuse(kCrossSlot);
    case Way::kQueue:
      return Queue();
    case Way::kWatch:
      return Watch(*plan.slot);
    case Way::kExec:
      return Exec();
    case Way::kWait:
      return Wait();
  }
}

void EndpointService::RunHere() {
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

void EndpointService::Forward(const Target& to) {
  owes_bill_ = false;
  ForwardRequest request = ForwardRequestTo(to);
  request.blocks = FindTimeout(*spec_, args()).has_value();
  const auto repeat_args = request.blocks ? ArgsForRepeat(to) : std::vector<std::string>();
  if (repeat_args) request.repeat_args = *repeat_args;
  request.repeatable &= repeat_args.has_value();
  EmitReplyOf(RunRequest(request));
  forwarder_.EndRound();
}

std::optional<std::vector<std::string>> EndpointService::ArgsForRepeat(const Target& to) {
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

Job& EndpointService::RunRequest(ForwardRequest request) {
  EmitOwnReply();
  if (request.blocks) sink_->Drain();  // what stands before it in the pipeline is answered
  Job& job = forwarder_.Add(request);
  forwarder_.RunRound(Instant::Never());
  return job;
}

void EndpointService::Ask(std::span<Call> calls, Instant deadline) {
  for (const Call& call : calls) forwarder_.Add(ForwardRequestOf(call));
  forwarder_.RunRound(deadline);
  TellOutcomes(forwarder_.jobs(), calls);
  forwarder_.EndRound();
  client_->ReleaseReplies();
}

bool EndpointService::TakeNextAlike() {
  if (at_ + 1 == commands_.size() || reply_mode_ != ReplyMode::kOn) return false;
  const RawCommand& next = commands_[at_ + 1];
  if (session_->close_after_reply || Resolve({next.words, next.word_count}) != spec_) return false;
  if (!PassesOwnGates(*spec_, next)) return false;
  if (!std::exchange(ran_here_, false)) CountCommand();
  if (std::exchange(owes_bill_, true)) BillCommand();
  ++at_;
  return true;
}

void EndpointService::Refuse(std::string_view error) {
  owes_bill_ = false;
  BreakTransaction(*session_);
  runner_.Refuse(spec_, error, own_reply_);
}

ForwardRequest EndpointService::ForwardRequestTo(const Target& to) const {
  return {.command = commands_[at_],
          .spec = spec_,
          .to = to,
          .options = {.at_primary = to.kind == Target::Kind::kPrimary,
                      .scripted = spec_->placement == Placement::kScript},
          .repeatable = spec_->Has(kReadonly),
          .apart = reply_mode_ != ReplyMode::kOn};
}

ForwardRequest EndpointService::ForwardRequestOf(const Call& call) {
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

SlotId EndpointService::AnySlot() const {
  const ClusterMap& map = hub_.map();
  const MapNode* const self = map.Find(map.self());
  if (self != nullptr && !self->slots.empty()) return self->slots[0].first;
  for (const MapNode* shard : map.shards()) {
    if (shard->health == cluster::Health::kUp) return shard->slots[0].first;
  }
  return {};
}

void EndpointService::Emit(std::string_view bytes) {
  if (reply_mode_ == ReplyMode::kOn && !bytes.empty()) local_.Append(bytes);
}

// An answer with such a code is a script's own, unless it has the text of an owner whose commit has failed.
void EndpointService::EmitReplyOf(const Job& job) {
  const std::string_view reply = job.exchange.reply;
  if (state_.single_server &&
      (job.outcome == Call::Outcome::kAnswered ? reply == kUncommitted : TellsOfOutage(reply))) {
    session_->close_after_reply = true;
    return;
  }
  Emit(reply);
}

// An operator's command keeps its error, which names the node or the change that has failed.
void EndpointService::EmitOwnReply() {
  if (own_bytes_.empty()) return;
  if (state_.single_server && TellsOfOutage(own_bytes_.view()) &&
      (spec_ == nullptr || !spec_->Has(kAdmin))) {
    session_->close_after_reply = true;
  } else {
    Emit(own_bytes_.view());
  }
  own_bytes_.Release(kKeptOwnBytes);
}

// For CLIENT LIST. Statistics and logs have the command where it runs.
void EndpointService::CountCommand() {
  session_->last_command = spec_;
  ++session_->commands_processed;
}

void EndpointService::BillCommand() {
  Bill(state_, *session_, *spec_, commands_[at_].request_bytes + own_bytes_.size(), Duration());
}

}  // namespace norn::net::endpoint
