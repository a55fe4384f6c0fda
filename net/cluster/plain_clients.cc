#include "net/cluster/plain_clients.h"

#include "engine/base/plant.h"
#include "engine/config/node_timeout.h"
#include "engine/exec/admit/redirect.h"
#include "engine/fiber/spawn.h"
#include "engine/session/peer_link.h"

namespace norn::net {
namespace {

// A client that said SHUTDOWN waits for the end of the process.
bool IsPlainClient(const Session& session) {
  const bool stops = session.last_command != nullptr && session.last_command->name == "shutdown";
  const bool server =
      session.from_primary || session.replica != nullptr || PeerOf(session) != nullptr;
  return !session.endpoint.routed && !server && !stops;
}

bool LeadsShard(const cluster::SlotRoutes& routes) {
  return routes.is_primary && routes.self != cluster::kNoRoute;
}

}  // namespace

void PlainClients::OnRoutes(const cluster::SlotRoutes& next) {
  ExecutorState& state = node_.state(0);
  if (!state.single_server || !LeadsShard(state.routes) || next.is_primary) return;
  if (NORN_PLANTED("single-clients-stay")) return;
  state.log.Notice("This node is no longer the primary: closing its clients.");
  const auto close_all = [this](uint32_t executor) {
    for (const auto& [id, client] : node_.clients().registry(executor)) {
      if (IsPlainClient(client->session())) client->Kill(/*after_reply=*/false);
    }
  };
  close_all(0);
  env::Executor& executor = node_.env().executor();
  for (uint32_t i = 1; i < node_.executor_count(); ++i) {
    PostCall(executor, i, [close_all, i] { close_all(i); });
  }
  // A connection that moves between executors is in no registry.
  SpawnFiber(executor, [this, now = node_.env().clock().Now()] {
    const auto was_there = [now](const ClientInfo& client) {
      return client.session.created < now && IsPlainClient(client.session);
    };
    node_.clients().Kill(was_there, ClientId{});
  });
}

void PlainClients::Tick(Instant now) {
  const ExecutorState& state = node_.state(0);
  if (!state.single_server) return;
  if (!LeadsShard(state.routes) || !MayBeReplaced(state) || state.fence.Awaits(now))
    return in_doubt_since_.reset();
  if (!in_doubt_since_) in_doubt_since_ = now;
  if (now - *in_doubt_since_ < config::LongNodeTimeout(state.options())) return;
  in_doubt_since_ = now;
  SpawnFiber(node_.env().executor(), [this] {
    const auto only_waits = [](const ClientInfo& client) {
      const Session& session = client.session;
      return IsPlainClient(session) &&
             (session.blocked || session.client_class == ClientClass::kPubSub);
    };
    node_.clients().Kill(only_waits, ClientId{});
  });
}

}  // namespace norn::net
