#include "net/cluster/routed_links.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/status.h"
#include "engine/keyspace/effect_log.h"
#include "engine/shard/dispatcher.h"
#include "engine/shard/gather.h"
#include "net/cluster/cluster.h"
#include "net/peer/login.h"
#include "net/wire/resp_client.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {
namespace {

constexpr Duration kPeerConnectMax = Duration::Seconds(2);
constexpr Duration kPeerIdleMax = Duration::Seconds(10);
// While a reply is awaited, the view is asked this often whether its node still lives.
constexpr Duration kPeerHealthPeriod = Duration::Millis(100);
// An idle connection does not keep the buffer of a longer reply.
constexpr size_t kPeerKeptBytesMax = 16 * 1024;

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

absl::Status RefusalOfPeer(std::string_view error) {
  const bool login =
      error.starts_with("NOAUTH") || error.starts_with("NOPERM") || error.starts_with("WRONGPASS");
  return absl::UnavailableError(fmt::format("replied {}{}", error.substr(0, error.find(", with")),
                                            login ? " (primaryuser, primaryauth)" : ""));
}

absl::StatusOr<std::string> TextOfReply(std::optional<Reply> reply) {
  if (!reply) return absl::UnavailableError("sent a malformed reply");
  if (reply->IsError()) return RefusalOfPeer(reply->text);
  return std::move(reply->text);
}

}  // namespace

// The links of one executor.
class RoutedLinks::Pool final : private ReplySink {
 public:
  Pool(ExecutorState& state, Cluster& cluster, TlsEndpoint& tls)
      : state_(state), executor_(state.env.executor()), cluster_(cluster), tls_(tls) {}

  // Parks.
  absl::StatusOr<std::string> Ask(const Call& call, Instant deadline) {
    const std::vector<std::string_view> args(call.args.begin(), call.args.end());
    absl::StatusOr<std::string> reply =
        IsSelf(call.node) ? AskSelf(call.db, args) : AskOther(call, args, deadline);
    if (reply.ok()) return reply;
    return absl::UnavailableError(
        fmt::format("node {} {}", call.node.substr(0, 8), MessageOf(reply.status())));
  }

 private:
  // What a connection was made with. One that no longer fits the options is not used again.
  struct Terms {
    bool operator==(const Terms&) const = default;

    bool tls;
    Credentials credentials;
    uint32_t db;
    bool durable;
  };
  struct Connection {
    std::string node;
    Terms terms;
    RespClient client = {};  // closed after a failure
    Instant used_at = {};
  };

  bool Drain() override { return true; }
  Instant Now() { return state_.env.clock().Now(); }

  // May park.
  bool IsSelf(const std::string& node) {
    const cluster::SlotRoutes& routes = state_.routes;
    if (routes.self != cluster::kNoRoute) return routes.nodes[routes.self].id.view() == node;
    bool self = false;
    OnExecutor(executor_, 0, [&] { self = cluster_.member()->view().self().id.view() == node; });
    return self;
  }

  // Runs the command through the gates that a peer's would pass: pauses, the role, the fence.
  absl::StatusOr<std::string> AskSelf(uint32_t db, const std::vector<std::string_view>& args) {
    Session session;
    session.LogIn(nullptr);
    session.db = DbIndex{db};
    session.executor = state_.index;
    ByteBuffer bytes;
    ReplyWriter reply(bytes, Resp::k2);
    const RawCommand command{args.data(), static_cast<uint32_t>(args.size()), 0};
    std::make_unique<Dispatcher>(state_)->Run({&command, 1}, session, reply, *this);
    return TextOfReply(ParseReply(bytes.view()));
  }

  absl::StatusOr<std::string> AskOther(const Call& call, const std::vector<std::string_view>& args,
                                       Instant deadline) {
    const std::string& node = call.node;
    const Terms terms{tls_.Secures(PeerLinkPurpose(tls_)), NodeCredentials(state_.options()),
                      call.db, call.durable};
    const auto kept = std::find_if(idle_.rbegin(), idle_.rend(), [&](const auto& idle) {
      return idle->node == node && idle->terms == terms;
    });
    if (kept != idle_.rend()) {
      std::unique_ptr<Connection> connection = std::move(*kept);
      idle_.erase(std::next(kept).base());
      absl::StatusOr<std::string> reply = Exchange(*connection, args, deadline);
      Keep(std::move(connection));
      // The other side may have closed an idle connection. Every call may be repeated.
      if (!absl::IsAborted(reply.status())) return reply;
    }
    auto connection = std::make_unique<Connection>(Connection{node, terms});
    if (absl::Status status = Connect(*connection, deadline); !status.ok()) return status;
    absl::StatusOr<std::string> reply = Exchange(*connection, args, deadline);
    Keep(std::move(connection));
    return reply;
  }

  // Returns nullopt if the node is unknown, or suspected to have failed. Parks.
  std::optional<PeerNode> FindLiving(const std::string& node) {
    std::optional<PeerNode> peer = cluster_.peers().Find(node);
    return peer && peer->up ? peer : std::nullopt;
  }

  absl::Status Connect(Connection& connection, Instant deadline) {
    const std::optional<PeerNode> peer = FindLiving(connection.node);
    if (!peer) return absl::UnavailableError("is not reachable");
    const Terms& terms = connection.terms;
    Login login{.credentials = terms.credentials, .durable = terms.durable};
    if (terms.db != 0) login.db = terms.db;
    auto client = DialPeer(tls_, cluster_.peers(), *peer, std::move(login),
                           std::min(deadline, Now() + kPeerConnectMax));
    if (client.ok()) {
      connection.client = *std::move(client);
      return absl::OkStatus();
    }
    const absl::Status& why = client.status();
    if (absl::IsUnauthenticated(why) || absl::IsInvalidArgument(why))
      return RefusalOfPeer(MessageOf(why));
    return absl::UnavailableError(fmt::format("is not reachable: {}", MessageOf(why)));
  }

  // Aborted: the connection has ended. Closes it after every failure, so that the next call logs in again.
  absl::StatusOr<std::string> Exchange(Connection& connection,
                                       const std::vector<std::string_view>& args,
                                       Instant deadline) {
    ByteBuffer out;
    AppendCommand(&out, args);
    RespClient& client = connection.client;
    if (!client.Send(out.view(), std::min(deadline, Now() + kPeerIdleMax))) {
      return absl::AbortedError("closed the connection");
    }
    bool patient = true;
    std::optional<Reply> reply =
        client.Read([&] { return std::min(deadline, Now() + kPeerHealthPeriod); },
                    [&] { return patient = Now() < deadline && FindLiving(connection.node); });
    if (client.ended_there()) return absl::AbortedError("closed the connection");
    if (!patient) return absl::UnavailableError("did not answer in time");
    if (reply && reply->text.size() > kPeerKeptBytesMax) client.ReleaseBuffer();
    if (!reply || reply->IsError()) client.Close();
    return TextOfReply(std::move(reply));
  }

  void Keep(std::unique_ptr<Connection> connection) {
    if (!connection->client.connected()) return;
    connection->used_at = Now();
    idle_.push_back(std::move(connection));
    if (std::exchange(closing_, true)) return;
    SpawnFiber(executor_, [this] {
      while (!idle_.empty()) {
        executor_.Park(idle_.front()->used_at + kPeerIdleMax);
        const Instant now = Now();
        std::erase_if(idle_, [&](const auto& idle) { return idle->used_at + kPeerIdleMax <= now; });
      }
      closing_ = false;
    });
  }

  ExecutorState& state_;
  env::Executor& executor_;
  Cluster& cluster_;
  TlsEndpoint& tls_;
  std::vector<std::unique_ptr<Connection>> idle_;  // oldest first
  bool closing_ = false;                           // a fiber closes them in time
};

RoutedLinks::RoutedLinks(Node& node, Cluster& cluster, TlsEndpoint& tls)
    : node_(node), cluster_(cluster) {
  for (uint32_t i = 0; i < node.executor_count(); ++i) {
    pools_.push_back(std::make_unique<Pool>(node.state(i), cluster, tls));
  }
}

RoutedLinks::~RoutedLinks() = default;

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
  const bool up = routes.state.ok && node_.env().clock().Now() < here.fence.until;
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
    const cluster::Topology& view = cluster_.member()->view();
    members.self = view.self().id.str();
    for (const auto& [id, node] : view.nodes()) {
      if (node.is_primary()) members.primaries.push_back(id.str());
    }
    std::sort(members.primaries.begin(), members.primaries.end());
  });
  return members;
}

std::vector<absl::StatusOr<std::string>> RoutedLinks::Send(std::vector<Call> calls,
                                                           Instant deadline) {
  // Shared, because the fibers of a node that ends are unwound in any order.
  struct Round {
    std::vector<Call> calls;
    std::vector<absl::StatusOr<std::string>> replies;
    size_t outstanding;
  };
  env::Executor& executor = node_.env().executor();
  const size_t count = calls.size();
  const auto round = std::make_shared<Round>(Round{std::move(calls), {}, count});
  round->replies.resize(count);
  Pool& pool = *pools_[executor.Current()];
  for (size_t i = 0; i < count; ++i) {
    SpawnFiber(executor, [&executor, &pool, round, i, deadline, waiter = executor.Self()] {
      round->replies[i] = pool.Ask(round->calls[i], deadline);
      if (--round->outstanding == 0) executor.Wake(waiter);
    });
  }
  while (round->outstanding > 0) executor.Park(Instant::Never());
  return std::move(round->replies);
}

}  // namespace norn::net
