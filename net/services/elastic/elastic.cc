#include "net/services/elastic/elastic.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "engine/base/one_line.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "engine/command/shared_config_control.h"
#include "engine/command/table.h"
#include "engine/config/table.h"
#include "engine/fiber/spawn.h"
#include "engine/session/peer_link.h"
#include "net/services/elastic/kubernetes/founders.h"
#include "net/services/elastic/providers.h"

namespace norn::net::elastic {
namespace {

constexpr Duration kAgentTick = Duration::Seconds(1);
constexpr Duration kStatusAskMax = Duration::Seconds(4);
constexpr Duration kDrainAskMax = Duration::Seconds(60);
constexpr size_t kShownNameBytesMax = 128;

// Excludes a node that was reset, which has left on purpose, and an unknown node whose old claims could win a slot.
bool MayMeetAgain(const Context& context, const planning::Request& hello) {
  if (context.Controller() == nullptr) return false;
  for (const SlotId slot : cluster::ToSet(hello.slots)) {
    const cluster::ClusterNode* const owner = context.view().OwnerOf(slot);
    if (owner == nullptr || owner->config_epoch <= hello.epoch) return false;
  }
  return true;
}

}  // namespace

absl::Status CheckElasticOptions(const config::Options& options) {
  if (!options.elastic_shards.on()) return absl::OkStatus();
  if (!options.cluster_enabled) {
    return absl::InvalidArgumentError("elastic-shards needs cluster-enabled");
  }
  if (options.cluster_single_shard && options.elastic_shards.most > 1) {
    return absl::InvalidArgumentError("cluster-single-shard allows only elastic-shards 1..1");
  }
  return absl::OkStatus();
}

Elastic::Elastic(const ServiceContext& service)
    : context_{service.node, *service.cluster, service.replication, *service.peers,
               [this](const std::string& from, const planning::Request& request) {
                 return Respond(from, request);
               }},
      drain_turn_(service.node.env().executor()) {}

absl::Status Elastic::Prepare() {
  absl::StatusOr<std::unique_ptr<Provider>> provider =
      MakeProvider(context_.node, context_.cluster.peers());
  if (!provider.ok()) return provider.status();
  controller_.SetProvider(*std::move(provider));
  return context_.on() ? agent_.Load() : absl::OkStatus();
}

absl::Status Elastic::Start() {
  started_ = true;
  if (context_.on()) StartFibers();
  return StartRaisingToFounders(context_.node, context_.view());
}

absl::Status Elastic::OnOptions(config::Effect /*effect*/, const config::Options& after) {
  if (started_ && after.elastic_shards.on()) StartFibers();
  return absl::OkStatus();
}

void Elastic::StartFibers() {
  if (std::exchange(running_, true)) return;
  SpawnFiber(context_.executor(), [this] { controller_.Run(); });
  SpawnFiber(context_.executor(), [this] {
    bool was_on = false;  // the option takes effect a moment after OnOptions
    while (!context_.ended) {
      const Instant next = context_.Now() + kAgentTick;
      if (std::exchange(was_on, context_.on()) && !was_on) agent_.DropDuty();
      if (context_.on()) agent_.Tick();
      while (context_.Now() < next) context_.executor().Park(next);
    }
  });
}

void Elastic::OnClusterCommand(ClusterOrder order) {
  constexpr std::array kManual = {ClusterOrder::kFailover, ClusterOrder::kMigrateSlots,
                                  ClusterOrder::kReplicate, ClusterOrder::kSetSlot};
  if (order == ClusterOrder::kReset) {
    controller_.OnReset();
    agent_.DropDuty();
  }
  if (context_.on() && std::ranges::count(kManual, order) > 0) agent_.NoteManualOrder();
}

std::string Elastic::ClusterInfoLines() { return context_.on() ? controller_.Info() : ""; }

// ---- CLUSTER ELASTIC ----

bool Elastic::RunClusterCommand(ClusterOrder order, std::span<const std::string_view> args,
                                Session& session, ReplyWriter& reply) {
  if (order != ClusterOrder::kElastic) return false;
  Run(args, session, reply);
  return true;
}

void Elastic::Run(std::span<const std::string_view> args, Session& session, ReplyWriter& reply) {
  if (!started_) return reply.Error(kStillLoading);
  const auto is = [&](std::string_view verb, size_t count) {
    return WordIs(args[2], verb) && args.size() == count;
  };
  if (is("peer", 4)) return AnswerPeer(args[3], session, reply);
  if (is("status", 3)) return reply.Verbatim("txt", Status());
  std::string error;
  if (is("pause", 3) || is("resume", 3)) {
    error = Share("elastic-paused", is("pause", 3) ? "yes" : "no");
  } else if (is("shards", 4)) {
    error = SetShards(args[3]);
  } else if (is("drain", 4) || is("undrain", 4)) {
    error = Drain(args[3], is("drain", 4));
  } else {
    error =
        "ERR syntax error: try STATUS, PAUSE, RESUME, SHARDS least..most, DRAIN node or UNDRAIN "
        "node";
  }
  error.empty() ? reply.Ok() : reply.Error(OnOneLine(error));
}

std::string Elastic::Status() {
  if (!started_) return StatusText("unknown", "this node is starting");
  const cluster::ClusterNode* const controller = context_.Controller();
  if (!context_.on() && (controller == nullptr || controller == &context_.view().self())) {
    return StatusText("off", "elastic-shards is not set");
  }
  if (controller == nullptr) {
    const auto owns = [](const auto& entry) { return entry.second.owns_slots(); };
    return StatusText("unknown", std::ranges::any_of(context_.view().nodes(), owns)
                                     ? "no slot has a primary that is up"
                                     : "the cluster is not founded yet: see INFO cluster");
  }
  const std::string name = ShownNameOf(*controller);
  const auto response =
      context_.Ask(controller->id.str(), {.kind = planning::Request::Kind::kStatus},
                   context_.Now() + kStatusAskMax);
  if (response.ok()) return response->text;
  if (!context_.on()) return StatusText("off", "elastic-shards is not set");
  return StatusText("unknown",
                    fmt::format("the controller, {}, {}", name, MessageOf(response.status())));
}

std::string Elastic::SetShards(std::string_view range) {
  config::Options after = context_.options();
  const auto& form = std::get<config::SpecialKind>(config::FindOption("elastic-shards")->kind);
  const config::Reason malformed = form.set(after, std::array{std::string(range)}, false);
  if (!malformed.empty()) return "ERR " + malformed;
  const absl::Status fits = CheckElasticOptions(after);
  return fits.ok() ? Share("elastic-shards", range) : fmt::format("ERR {}", MessageOf(fits));
}

std::string Elastic::Drain(std::string_view name, bool drains) {
  if (!context_.on()) return "ERR The controller is off: elastic-shards is not set";
  std::string entry(name);
  size_t matches = 0;
  for (const auto& [id, node] : context_.view().nodes()) {
    if (name != id.view() && name != ShownNameOf(node)) continue;
    if (drains && &node == &context_.view().self() && context_.options().endpoint_only) {
      return "ERR This node is only an endpoint, and has no role to hand on";
    }
    const std::string stable = StableNameOf(node);
    const bool plain = std::ranges::all_of(stable, [](char c) { return c > ' ' && c < 0x7f; });
    // A node that is listed by name stays drained when it returns with a new id.
    entry = plain && !stable.empty() ? stable : id.str();
    ++matches;
  }
  const std::vector<std::string> drained = DrainedNames(context_.options());
  if (!drains && std::ranges::count(drained, name) > 0) {
    entry = name;
  } else if (matches == 0) {
    return fmt::format("ERR Unknown node {}: give its name or its id",
                       name.substr(0, kShownNameBytesMax));
  }
  const cluster::ClusterNode* const controller = context_.Controller();
  if (controller == nullptr) return "CLUSTERDOWN No slot has a primary that is up";
  const auto kind = drains ? planning::Request::Kind::kDrain : planning::Request::Kind::kUndrain;
  const auto response = context_.Ask(controller->id.str(), {.kind = kind, .name = entry},
                                     context_.Now() + kDrainAskMax);
  if (!response.ok())
    return fmt::format("TRYAGAIN The controller {}", MessageOf(response.status()));
  return response->text;
}

// One at a time, or two changes of the list would undo each other.
std::string Elastic::ChangeDrained(const std::string& name, bool drains) {
  while (changing_drained_) drain_turn_.Wait(Instant::Never());
  changing_drained_ = true;
  std::vector<std::string> names = DrainedNames(context_.options());
  std::erase(names, name);
  if (drains) names.push_back(name);
  std::string error = Share("elastic-drain", fmt::format("{}", fmt::join(names, " ")));
  changing_drained_ = false;
  drain_turn_.WakeOne();
  return error;
}

std::string Elastic::Share(std::string_view option, std::string_view value) {
  Session session;
  session.LogIn(nullptr);
  ByteBuffer bytes;
  ReplyWriter reply(bytes, Resp::k2);
  context_.node.shared_config()->Run(
      *FindByFullName("config|set"),
      std::array<std::string_view, 4>{"CONFIG", "SET", option, value}, session, reply);
  return ErrorIn(bytes.view());
}

// ---- other nodes ----

void Elastic::AnswerPeer(std::string_view bytes, const Session& session, ReplyWriter& reply) {
  const PeerLink* const link = PeerOf(session);
  if (link == nullptr || link->kind() != LinkKind::kShared) {
    return reply.Error("NOPERM This command is for the nodes of the cluster");
  }
  const std::optional<planning::Request> request = planning::DecodeRequest(bytes);
  if (!request) return reply.Error("ERR The request is malformed, or of a later release");
  const std::string from = link->node();
  const planning::Response response = Respond(from, *request);
  // An error ends the link, whose login may name an id that its node has dropped since.
  if (response.verdict == planning::Response::Verdict::kStranger &&
      request->kind != planning::Request::Kind::kHello) {
    return reply.Error("TRYAGAIN the sender is not a member here");
  }
  reply.Bulk(planning::Encode(response));
}

planning::Response Elastic::Respond(const std::string& from, const planning::Request& request) {
  using Kind = planning::Request::Kind;
  if (context_.Find(from) == nullptr) {
    if (request.kind == Kind::kHello && !MayMeetAgain(context_, request))
      return Refusal("not wanted");
    return {.verdict = planning::Response::Verdict::kStranger};
  }
  std::string why;
  switch (request.kind) {
    case Kind::kReport:
      return {.report = agent_.MakeReport(request.weigh)};
    case Kind::kStatus:
      return {.text = controller_.Status()};
    case Kind::kStep:
      why = agent_.Do(from, request.ticket, request.step);
      break;
    case Kind::kDrain:
    case Kind::kUndrain:
      why = ChangeDrained(request.name, request.kind == Kind::kDrain);
      break;
    case Kind::kRelease:
      why = agent_.Release(from);
      break;
    case Kind::kHello:
      break;
  }
  return why.empty() ? planning::Response{} : Refusal(std::move(why));
}

}  // namespace norn::net::elastic
