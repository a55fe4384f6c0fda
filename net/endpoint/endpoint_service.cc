#include "net/endpoint/endpoint_service.h"

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/check.h"
#include "engine/command/shared_config_control.h"
#include "engine/session/client_login.h"
#include "net/endpoint/transactions.h"
#include "net/endpoint/wait.h"

namespace norn::net::endpoint {
namespace {

// So many bytes of replies leave before the next wave is sent.
constexpr size_t kWaveReplyBytes = 256 * 1024;

// Tells whether the command, or the wave that it begins, may have an effect at another node.
bool MayWriteElsewhere(Pipeline& pipeline, const Plan& plan) {
  switch (plan.way) {
    case Way::kRefused:
    case Way::kCrossSlot:
    case Way::kHalted:
    case Way::kQueue:
    case Way::kWatch:
    case Way::kWait:
      return false;
    case Way::kHere:
      if (!plan.spec->Has(kOpensMulti)) return false;
      break;
    default:
      break;
  }
  const ClusterMap& map = pipeline.hub().map();
  if (!plan.slot && !pipeline.state().single_server) return true;
  const MapNode* const owner = map.OwnerOf(plan.slot.value_or(SlotId{0}));
  return plan.way == Way::kSplit || owner == nullptr || owner->id != map.self();
}

}  // namespace

void EndpointService::Run(std::span<const RawCommand> commands, Session& session,
                          ReplyWriter& reply, ReplySink& sink) {
  pipeline_.Begin(commands, session, reply, sink);
  pipeline_.client().set_running(true);
  RunCommands(reply);
  pipeline_.client().set_running(false);
  if (!pipeline_.client().halt().empty()) pipeline_.client().EndHaltIfAnswered(commands);
}

// A forwarded command parks, and then needs a fiber of its own anyway.
bool EndpointService::SuitsBatches(const Session& session) const {
  return !Client::Of(session)->has_streams();
}

bool EndpointService::EnterSharedWave(Session& session) {
  Client& client = *Client::Of(session);
  if (hub_.stopping() || client.is_new() || !client.MayRunOwnKeys()) return false;
  if (!hub_.node().shared_config()->IsCurrent()) return false;
  client.set_running(true);
  return true;
}

void EndpointService::LeaveSharedWave(Session& session, bool has_run) {
  Client& client = *Client::Of(session);
  client.set_running(false);
  if (has_run) client.NoteOwnWrites();
}

void EndpointService::RunCommands(ReplyWriter& reply) {
  Session& session = pipeline_.session();
  ReplySink& sink = pipeline_.sink();
  while (!pipeline_.done() && !session.close_after_reply) {
    if (!AwaitAdmission()) return;
    if (pipeline_.BeginsWithOwnKey()) {
      pipeline_.RunOwnKeys();
      if (pipeline_.done() || session.close_after_reply || sink.Gone()) return;
    }
    pipeline_.BeginStep(reply);
    Plan plan = MakePlan(pipeline_);
    if (const std::optional<std::string_view> script = NewScript(pipeline_, plan)) {
      hub_.node().shared_config()->CacheScript(*script);
      if (session.close_after_reply) return;
      plan = MakePlan(pipeline_);  // its rights may have changed meanwhile
    }
    if (pipeline_.HasUnconfirmedWrites() && MayWriteElsewhere(pipeline_, plan)) {
      if (!sink.Drain() || session.close_after_reply) return;
      plan = MakePlan(pipeline_);
    }
    if (!waves_.Run(plan)) RunAlone(plan);
    if (std::vector<NodeId>& nodes = pipeline_.client().written_while_caching(); !nodes.empty()) {
      for (const std::unique_ptr<Hook>& hook : hub_.hooks()) hook->AfterWrites(session, nodes);
      nodes.clear();
    }
    pipeline_.EndStep();
    const bool much = reply.out().whole_bytes() >= kWaveReplyBytes || reply.out().exceeded();
    if (much && !sink.Drain()) return;
  }
}

// A stop lets a batch finish that has begun, while there is time.
bool EndpointService::AwaitAdmission() {
  while (!pipeline_.session().close_after_reply) {
    if (hub_.stopping() && (pipeline_.at() == 0 || hub_.stop_phase() != StopPhase::kDraining)) {
      if (!pipeline_.sink().Drain()) return false;
      pipeline_.client().AwaitStop();
    } else if (hub_.node().shared_config()->IsCurrent()) {
      return !pipeline_.client().TakeIsNew() || DecideLogin();
    } else if (!AwaitSharedUsers()) {
      return false;
    }
  }
  return false;
}

bool EndpointService::DecideLogin() {
  Session& session = pipeline_.session();
  if (ClientLogin::Of(session)->kind != ClientLogin::Kind::kPending) return true;
  const std::string_view refusal = hub_.around().decide_login(session);
  if (refusal.empty()) return true;
  pipeline_.reply().Error(refusal);
  pipeline_.EmitOwnReply();
  session.close_after_reply = true;
  return false;
}

bool EndpointService::AwaitSharedUsers() {
  Session& session = pipeline_.session();
  pipeline_.client().set_running(false);  // a stop does not wait for it
  const bool current = hub_.node().shared_config()->AwaitCurrent(
      pipeline_.state().env.clock().Now() + hub_.timeout());
  pipeline_.client().set_running(true);
  if (current) return !session.close_after_reply;
  pipeline_.RefuseRest(kNotCurrent);
  return false;
}

void EndpointService::RunAlone(const Plan& plan) {
  Session& session = pipeline_.session();
  const bool was_in_multi = session.transaction.open;
  pipeline_.BeginAlone(/*owes_bill=*/plan.way == Way::kHook || plan.way == Way::kWait);
  Follow(plan);
  pipeline_.EndAlone();
  const bool unwatches =
      plan.way != Way::kRefused && !session.transaction.open &&
      (pipeline_.spec().Has(kResetsClient) || pipeline_.spec().name == "unwatch");
  if (unwatches || (was_in_multi && !session.transaction.open)) pipeline_.client().Unwatch();
  pipeline_.Advance(1);
}

void EndpointService::Follow(const Plan& plan) {
  switch (plan.way) {
    case Way::kRefused:
    case Way::kHere:
      return pipeline_.RunHere();
    case Way::kBySlot:
    case Way::kSplit:
    case Way::kForward:
    case Way::kPublish:
      CHECK_MSG(false, "a command that always begins a wave");
      return;
    case Way::kHook:
      return plan.hook->Run(pipeline_);
    case Way::kBlock:
      return pipeline_.Forward(Target::Slot(*plan.slot));
    case Way::kCrossSlot:
      return pipeline_.Refuse(kCrossSlot);
    case Way::kHalted:
      return pipeline_.Refuse(pipeline_.client().halt());
    case Way::kQueue:
      return QueueForExec(pipeline_);
    case Way::kWatch:
      return RunWatch(pipeline_, *plan.slot);
    case Way::kExec:
      return RunExec(pipeline_);
    case Way::kWait:
      return RunWait(pipeline_);
  }
}

}  // namespace norn::net::endpoint
