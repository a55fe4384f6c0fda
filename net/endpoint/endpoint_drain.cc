#include "net/endpoint/endpoint_drain.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/pubsub/feeds.h"
#include "engine/session/peer_link.h"
#include "net/client/connection.h"
#include "net/endpoint/client.h"

namespace norn::net {
namespace {

using endpoint::StopPhase;

// A shutdown that fails at once costs no connection. One that saves a large snapshot must not keep clients from other endpoints.
constexpr Duration kDrainedClientsStay = Duration::Seconds(1);
// For reads that still run, and then for the other endpoints to close their links.
constexpr Duration kLastReadsWait = Duration::Millis(100);
constexpr Duration kLinksCloseWait = Duration::Millis(900);
constexpr Duration kFeedsCloseWait = Duration::Millis(100);
constexpr Duration kLinksClosePoll = Duration::Millis(1);

// Requires the handle of an endpoint's client or of a forwarded session.
const Connection& ConnectionOf(const ClientHandle& handle) {
  return static_cast<const Connection&>(handle);
}

}  // namespace

EndpointDrain::EndpointDrain(Node& node, endpoint::Endpoint& endpoint, Ports ports)
    : node_(node), endpoint_(endpoint), ports_(std::move(ports)), busy_(node.executor_count()) {}

void EndpointDrain::StopAccepting() {
  began_ = true;
  ports_.close(/*only_endpoint=*/true);
}

size_t EndpointDrain::SumIn(StopPhase phase, const std::function<size_t(uint32_t)>& count) {
  std::vector<size_t> counts(node_.executor_count());
  const NodeClients::InPlace in_place(node_.clients());
  OnEveryExecutor(node_.env().executor(), node_.executor_count(), [&](uint32_t i) {
    endpoint_.hub(i).set_stop_phase(phase);
    counts[i] = count(i);
  });
  return std::accumulate(counts.begin(), counts.end(), size_t{0});
}

size_t EndpointDrain::PollIn(StopPhase phase) {
  CHECK(began_);
  return SumIn(phase, [this](uint32_t i) { return PollClients(i) + PollForwarded(i); });
}

size_t EndpointDrain::PollLast() {
  if (!std::exchange(closes_clients_, true)) CloseClientsLater();
  return PollIn(StopPhase::kDrained);
}

size_t EndpointDrain::PollClients(uint32_t executor) {
  size_t busy = 0;
  for (const auto& [id, handle] : node_.clients().registry(executor)) {
    endpoint::Client* const client = endpoint::Client::Of(handle->session());
    if (client == nullptr) continue;
    const bool only_listens = handle->session().client_class == ClientClass::kPubSub &&
                              handle->session().resp == Resp::k2;
    if (client->PollStop() || (ConnectionOf(*handle).HasUnsentReplies() && !only_listens)) ++busy;
  }
  return busy;
}

size_t EndpointDrain::PollForwarded(uint32_t executor) {
  const ClientRegistry& registry = node_.clients().registry(executor);
  std::optional<std::vector<ClientId>>& busy = busy_[executor];
  if (!busy) {
    busy.emplace();
    for (const auto& [id, handle] : registry) {
      if (handle->session().endpoint.forwarded) busy->push_back(ClientId{id});
    }
  }
  std::erase_if(*busy, [&](ClientId id) {
    ClientHandle* const handle = registry.Find(id);
    if (handle == nullptr) return true;
    if (endpoint::ReturnBlockedCommand(handle->session())) return false;
    const Connection& connection = ConnectionOf(*handle);
    return !connection.HasUnsentReplies() &&
           (!connection.runs_commands() || connection.command_waits());
  });
  return busy->size();
}

// Tells whether each forwarded command that has run here has its whole reply in the outbox of its link.
bool EndpointDrain::HasAnsweredForwarded(uint32_t executor) {
  return std::ranges::none_of(node_.clients().registry(executor), [](const auto& entry) {
    const Session& session = entry.second->session();
    if (!session.endpoint.forwarded) return false;
    const Connection& connection = ConnectionOf(*entry.second);
    return session.close_after_reply || connection.runs_commands() || connection.HasUnsentReplies();
  });
}

void EndpointDrain::CloseClientsLater() {
  SpawnFiber(node_.env().executor(), [this, calls_off = calls_off_] {
    env::Env& env = node_.env();
    const Instant until = env.clock().Now() + kDrainedClientsStay;
    while (env.clock().Now() < until) env.executor().Park(until);
    if (calls_off == calls_off_) CloseClients();
  });
}

void EndpointDrain::CloseClients() {
  node_.clients().Kill(
      [](const ClientInfo& info) { return info.session.endpoint.client != nullptr; },
      /*self=*/{});
}

// The clients do not wait for the feeds, which an endpoint that does not answer keeps open.
void EndpointDrain::Close() {
  FinishLinks();
  if (began_) CloseClients();
  FinishFeeds();
}

// D4. Writes and PUBLISH are held by now. An endpoint closes its feed when it has read the goodbye.
void EndpointDrain::FinishFeeds() {
  ByteBuffer goodbye;
  ReplyWriter writer(goodbye, Resp::k3);
  writer.Push(1);
  writer.Bulk(feed_word::kGoodbye);
  const auto say_goodbye = [&](uint32_t i) {
    size_t feeds = 0;
    for (const auto& [id, handle] : node_.clients().registry(i)) {
      const PeerLink* const peer = PeerOf(handle->session());
      if (peer == nullptr || peer->kind() != LinkKind::kEndpoint) continue;
      if (handle->session().replica != nullptr) continue;  // a standby's relay
      node_.pubsub().registry(i).Send(*handle, goodbye.view());
      ++feeds;
    }
    return feeds;
  };
  env::Env& env = node_.env();
  const StopPhase phase = endpoint_.hub(0).stop_phase();
  const Instant until = env.clock().Now() + kFeedsCloseWait;
  while (SumIn(phase, say_goodbye) > 0 && env.clock().Now() < until) {
    ports_.close(/*only_endpoint=*/false);
    env.executor().Park(env.clock().Now() + kLinksClosePoll);
  }
}

// An exit with unread input resets a link, which may lose the replies in it.
void EndpointDrain::FinishLinks() {
  env::Env& env = node_.env();
  const auto links = [this](uint32_t i) { return endpoint_.hub(i).incoming_links().size(); };
  if (SumIn(StopPhase::kDrained, links) == 0) return;
  ports_.close(/*only_endpoint=*/false);
  const Instant reads_until = env.clock().Now() + kLastReadsWait;
  for (const Instant until = reads_until + kLinksCloseWait; env.clock().Now() < until;) {
    const bool late = env.clock().Now() >= reads_until;
    const size_t open = SumIn(StopPhase::kClosing, [&](uint32_t i) {
      const bool answered = HasAnsweredForwarded(i);
      if (answered || late) endpoint_.hub(i).FinishIncomingLinks(answered);
      return links(i);
    });
    if (open == 0) return;
    env.executor().Park(env.clock().Now() + kLinksClosePoll);
  }
}

void EndpointDrain::CallOff() {
  if (!std::exchange(began_, false)) return;
  ++calls_off_;
  closes_clients_ = false;
  SumIn(StopPhase::kNone, [this](uint32_t i) {
    busy_[i].reset();
    return 0;
  });
  ports_.reopen();
}

}  // namespace norn::net
