#include "net/cluster/routed_links.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "engine/base/status.h"
#include "engine/exec/dispatcher.h"
#include "engine/fiber/gather.h"
#include "net/cluster/cluster_view.h"
#include "net/peer/peer_pool.h"

namespace norn::net {
namespace {

constexpr Duration kWantedLookPeriod = Duration::Millis(100);

// Returns the slots by owner.
std::map<cluster::RouteIndex, cluster::SlotSet> SlotsByRoute(const cluster::SlotRoutes& routes) {
  std::map<cluster::RouteIndex, cluster::SlotSet> slots;
  const std::vector<cluster::RouteIndex>& owners = routes.owners;
  for (size_t first = 0, end = 0; first < owners.size(); first = end) {
    while (end < owners.size() && owners[end] == owners[first]) ++end;
    if (owners[first] == cluster::kNoRoute) continue;
    slots[owners[first]].SetRange(
        {SlotId{static_cast<uint16_t>(first)}, SlotId{static_cast<uint16_t>(end - 1)}});
  }
  return slots;
}

absl::StatusOr<std::string> TextOfReply(std::optional<Reply> reply) {
  if (!reply) return absl::UnavailableError("sent a malformed reply");
  if (reply->IsError()) return RefusalOfPeer(reply->text);
  return std::move(reply->text);
}

// Leaves the whole reply in its buffer.
class KeepingSink final : public ReplySink {
 public:
  bool Drain() override { return true; }
};

}  // namespace

ExecutorState& RoutedLinks::state() {
  return node_.state(static_cast<uint32_t>(node_.env().executor().Current()));
}

std::map<std::string, SlotSet> RoutedLinks::Owners() {
  const cluster::SlotRoutes& routes = state().routes;
  std::map<std::string, SlotSet> owners;
  for (const auto& [route, slots] : SlotsByRoute(routes)) {
    owners[routes.nodes[route].id.str()] = slots;
  }
  return owners;
}

PeerLinks::Holding RoutedLinks::Held(Use use) {
  const ExecutorState& here = state();
  const cluster::SlotRoutes& routes = here.routes;
  // A manual failover gives the lease up while writes are paused. Reads go on, as those of keys do.
  const bool reads_in_pause = use == Use::kRead && !here.fence.reads &&
                              (here.write_holds & static_cast<uint8_t>(WriteHold::kFailover)) != 0;
  const Instant now = node_.env().clock().Now();
  // So do reads at a primary whose lease has lapsed while it or its voters were busy.
  const bool reads_in_lapse = use == Use::kRead && !here.fence.reads && here.fence.Awaits(now);
  const bool up = routes.state.ok && (reads_in_pause || reads_in_lapse || now < here.fence.until);
  const bool reads_anyway = use == Use::kRead && here.options().cluster_allow_reads_when_down;
  if (!routes.is_primary || here.condition.replica || !(up || reads_anyway)) return {};
  cluster::SlotSet owned = up ? here.stable_slots : SlotsByRoute(routes)[routes.self];
  Holding holding;
  for (const auto& [slot, target] : routes.migrating) {
    if (!routes.ShardServes(slot) || routes.held.Contains(slot)) continue;
    owned.Set(slot);
    holding.migrating[slot.value] = routes.nodes[target].id.str();
  }
  for (const auto& [slot, source] : routes.importing) {
    if (!routes.held.Contains(slot)) holding.importing.Set(slot);
    if (routes.ShardServes(slot)) owned.Set(slot);
  }
  owned -= routes.held;
  holding.owned = owned;
  return holding;
}

bool RoutedLinks::Keeps(SlotId slot) {
  const cluster::SlotRoutes& routes = state().routes;
  return routes.is_primary && routes.ShardServes(slot) && !routes.migrating.contains(slot) &&
         !routes.held.Contains(slot);
}

SlotSet RoutedLinks::OfOwnShard() {
  const cluster::SlotRoutes& routes = state().routes;
  cluster::SlotSet slots = SlotsByRoute(routes)[routes.is_primary ? routes.self : routes.primary];
  for (const auto& [slot, source] : routes.importing) slots.Set(slot);
  return slots;
}

PeerLinks::Members RoutedLinks::ListMembers() {
  Members members;
  if (state().routes.owners.empty()) return members;  // the data is loaded before the view is there
  OnExecutor(node_.env().executor(), 0, [&] {
    const cluster::Topology& view = cluster_.view();
    members.self = view.self().id.str();
    for (const auto& [id, node] : view.nodes()) {
      if (node.is_primary()) members.primaries.push_back(id.str());
    }
    std::sort(members.primaries.begin(), members.primaries.end());
  });
  return members;
}

struct RoutedLinks::Outgoing {
  // A command notices that its client has gone by the closed link, or on this node by its session.
  void Abandon() {
    abandoned = true;
    if (session != nullptr) session->close_after_reply = true;
  }

  Call call;
  bool abandoned = false;
  std::unique_ptr<Session> session = {};  // of a call to this node
};

std::vector<absl::StatusOr<std::string>> RoutedLinks::Send(std::vector<Call> calls,
                                                           Instant deadline) {
  // Shared, because the fibers of a node that ends are unwound in any order.
  struct Round {
    std::vector<Outgoing> calls;
    std::vector<absl::StatusOr<std::string>> replies;
    size_t outstanding;
  };
  env::Executor& executor = node_.env().executor();
  const size_t count = calls.size();
  const auto round = std::make_shared<Round>(Round{{}, {}, count});
  for (Call& call : calls) round->calls.push_back({std::move(call)});
  round->replies.resize(count);
  for (size_t i = 0; i < count; ++i) {
    SpawnFiber(executor, [this, &executor, round, i, deadline, waiter = executor.Self()] {
      round->replies[i] = Ask(round->calls[i], deadline);
      if (--round->outstanding == 0) executor.Wake(waiter);
    });
  }
  while (round->outstanding > 0) {
    executor.Park(node_.env().clock().Now() + kWantedLookPeriod);
    for (Outgoing& outgoing : round->calls) {
      const bool asks = round->outstanding > 0 && outgoing.call.is_wanted != nullptr;
      if (asks && !outgoing.call.is_wanted()) outgoing.Abandon();
    }
  }
  return std::move(round->replies);
}

absl::StatusOr<std::string> RoutedLinks::Ask(Outgoing& outgoing, Instant deadline) {
  const Call& call = outgoing.call;
  absl::StatusOr<std::string> reply =
      IsSelf(call.node) ? AskSelf(outgoing) : AskOther(outgoing, deadline);
  if (reply.ok()) return reply;
  return absl::UnavailableError(
      fmt::format("node {} {}", call.node.substr(0, 8), MessageOf(reply.status())));
}

bool RoutedLinks::IsSelf(const std::string& node) {
  const cluster::SlotRoutes& routes = state().routes;
  if (routes.self != cluster::kNoRoute) return routes.nodes[routes.self].id.view() == node;
  bool self = false;
  OnExecutor(node_.env().executor(), 0, [&] { self = cluster_.view().self().id.view() == node; });
  return self;
}

// Runs the command through the gates that a peer's would pass: pauses, the role, the fence.
absl::StatusOr<std::string> RoutedLinks::AskSelf(Outgoing& outgoing) {
  const Call& call = outgoing.call;
  outgoing.session = std::make_unique<Session>();
  Session& session = *outgoing.session;
  session.LogIn(nullptr);
  session.db = DbIndex{call.db};
  session.executor = state().index;
  ByteBuffer bytes;
  ReplyWriter reply(bytes, Resp::k2);
  KeepingSink sink;
  const std::vector<std::string_view> args(call.args.begin(), call.args.end());
  const RawCommand command{args.data(), static_cast<uint32_t>(args.size()), 0};
  std::make_unique<Dispatcher>(state())->Run({&command, 1}, session, reply, sink);
  return TextOfReply(ParseReply(bytes.view()));
}

absl::StatusOr<std::string> RoutedLinks::AskOther(const Outgoing& outgoing, Instant deadline) {
  const Call& call = outgoing.call;
  auto replies =
      pool_.Ask({call.node, call.db, call.durable, &outgoing.abandoned}, {&call.args, 1}, deadline);
  if (!replies.ok()) return replies.status();
  return TextOfReply(std::move(replies->front()));
}

}  // namespace norn::net
