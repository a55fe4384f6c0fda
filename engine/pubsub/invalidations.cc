#include "engine/pubsub/invalidations.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/acl/user.h"
#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/visit.h"
#include "engine/pubsub/remote_answers.h"
#include "engine/session/endpoint_ids.h"

namespace norn {
namespace {

constexpr std::string_view kChannel = "__redis__:invalidate";

bool MayHear(const ClientTracking& tracking, const TrackingTable::Change& change, ClientId client,
             ClientId cause) {
  return change.unasked || !tracking.no_loop || client != cause;
}

// A client that listens to prefixes hears of keys that it never asked for.
bool MayKnow(const Session& session, std::string_view key) {
  return session.unrestricted || session.user == nullptr || session.user->MayReadKey(key);
}

// Tells whether the client hears of changes that do not name it as a reader. A client of the endpoint hears of them from the primaries;
// if it reads from replicas, also from those, since it may read the old value there once more.
bool HearsOfAny(const Session& session, const KeyChanges& batch, Hearers hearers) {
  if (!IsAmong(session, hearers)) return false;
  if (!IsEndpointClient(session)) return true;
  return !batch.at_replica || session.tracking->reads_at_replicas;
}

// Tells whether its CLIENT TRACKING ON is still under way. The links to other nodes may come up during it.
bool HasNothingCached(const Session& session) {
  return session.endpoint.remote_answers != nullptr &&
         session.endpoint.remote_answers->begins_tracking;
}

// As a push; in RESP2, which has none, as a message of a channel, for clients that listen to it in the place of others.
std::string Encode(Resp resp, const std::vector<std::string_view>* keys) {
  ByteBuffer out;
  ReplyWriter writer(out, resp);
  if (resp == Resp::k3) {
    writer.Push(2);
    writer.Bulk("invalidate");
  } else {
    writer.Push(3);
    writer.Bulk("message");
    writer.Bulk(kChannel);
  }
  if (keys == nullptr) {
    writer.Null();
  } else {
    writer.Array(keys->size());
    for (const std::string_view key : *keys) writer.Bulk(key);
  }
  return std::string(out.view());
}

// BCAST without a prefix listens to every key.
std::vector<std::string> ListenedPrefixes(const ClientTracking& tracking) {
  if (!tracking.broadcast) return {};
  return tracking.prefixes.empty() ? std::vector<std::string>(1) : tracking.prefixes;
}

}  // namespace

Invalidations::Invalidations(env::Executor& executor, PubSub& pubsub, Find find)
    : executor_(executor),
      pubsub_(pubsub),
      find_(std::move(find)),
      clients_(executor.Count()),
      listeners_(executor.Count()) {}

void Invalidations::Begin(Session& session, ClientTracking tracking) {
  CHECK(session.handle != nullptr);
  CountWants(session, tracking, 1);  // first, so that the wants which stay never end
  if (session.tracking != nullptr) {
    CountWants(session, *session.tracking, -1);
    RemoveListener(session.id, *session.tracking);
  }
  AddListener(session.id, tracking);
  if (tracking.broadcast) ForgetEndedPrefixes();
  session.tracking = std::make_shared<ClientTracking>(std::move(tracking));
  session.tracked_at = session.ReaderExecutor();  // rows of the tables outlive CLIENT TRACKING OFF
  Here()[session.id.value] = session.handle;
  if (!IsEndpointClient(session)) return;
  session.pinned = true;  // the changes of other nodes reach it without a lock
  own_tags_.insert(TagOfId(session.id.value));
  PostCall(executor_, 0, [this, id = session.id.value, executor = session.executor] {
    endpoint_clients_[id] = executor;
  });
}

bool Invalidations::End(Session& session) {
  const std::shared_ptr<ClientTracking> tracking = std::exchange(session.tracking, nullptr);
  if (tracking == nullptr || tracking->stands_in()) return false;
  CountWants(session, *tracking, -1);
  RemoveListener(session.id, *tracking);
  Here().erase(session.id.value);
  if (IsEndpointClient(session)) {
    PostCall(executor_, 0, [this, id = session.id.value] { endpoint_clients_.erase(id); });
  }
  return tracking->broadcast;
}

void Invalidations::CountWants(Session& session, const ClientTracking& tracking, int change) {
  if (!IsEndpointClient(session)) return;
  Wants& wants = pubsub_.wants();
  wants.Count(session, {WantKind::kReaders, std::to_string(TagOfId(session.id.value))}, change);
  if (!tracking.broadcast) return;
  const auto count = [&](const std::string& prefix) {
    wants.Count(session, {WantKind::kPrefix, prefix}, change);
    if (tracking.reads_at_replicas)
      wants.Count(session, {WantKind::kReplicaPrefix, prefix}, change);
  };
  if (tracking.prefixes.empty()) count("");
  for (const std::string& prefix : tracking.prefixes) count(prefix);
}

void Invalidations::AddListener(ClientId client, const ClientTracking& tracking) {
  const auto here = static_cast<uint32_t>(executor_.Current());
  for (const std::string& prefix : ListenedPrefixes(tracking)) {
    listeners_[here].by_prefix.Add(prefix, client.value) = true;
    ++listeners_[here].prefixes;
    ++listening_executors_.Add(prefix, here);
  }
}

void Invalidations::RemoveListener(ClientId client, const ClientTracking& tracking) {
  Listeners& listeners = listeners_[executor_.Current()];
  for (std::string& prefix : ListenedPrefixes(tracking)) {
    listeners.by_prefix.Remove(prefix, client.value);
    --listeners.prefixes;
    listeners.ended.push_back(std::move(prefix));
  }
}

void Invalidations::ForgetEndedPrefixes() {
  const auto here = static_cast<uint32_t>(executor_.Current());
  for (const std::string& prefix : std::exchange(listeners_[here].ended, {})) {
    uint32_t& clients = listening_executors_.Add(prefix, here);
    CHECK(clients > 0);
    if (--clients == 0) listening_executors_.Remove(prefix, here);
  }
  for (const uint64_t id : std::exchange(listeners_[here].closed, {})) moved_readers_.erase(id);
}

void Invalidations::Depart(Session& session) {
  if (session.tracking != nullptr) {
    RemoveListener(session.id, *session.tracking);
    Here().erase(session.id.value);
  }
  ForgetEndedPrefixes();
}

void Invalidations::Arrive(Session& session) {
  ForgetEndedPrefixes();
  if (session.ReaderExecutor() == session.executor) {
    moved_readers_.erase(session.id.value);
  } else {
    moved_readers_[session.id.value] = session.executor;
  }
  if (session.tracking == nullptr) return;
  AddListener(session.id, *session.tracking);
  Here()[session.id.value] = session.handle;
}

void Invalidations::Forget(const Session& session) {
  if (session.ReaderExecutor() != session.executor)
    listeners_[session.executor].closed.push_back(session.id.value);
}

void Invalidations::FollowMoves(TrackingTable::Change& change) const {
  if (NORN_PLANTED("moved-reader")) return;
  for (TrackingTable::Reader& reader : change.readers) {
    const auto moved = moved_readers_.find(reader.client.value);
    if (moved != moved_readers_.end()) reader.executor = moved->second;
  }
}

void Invalidations::Tell(std::span<TrackingTable* const> tables, ClientId cause, bool at_replica) {
  std::vector<TrackingTable::Change> changes;
  bool everything = false;  // each shard says so, and clients hear it once
  for (TrackingTable* const table : tables) {
    for (TrackingTable::Change& change : table->Take()) {
      if (change.everything && std::exchange(everything, true)) continue;
      FollowMoves(change);
      changes.push_back(std::move(change));
    }
  }
  auto batch =
      std::make_shared<const KeyChanges>(KeyChanges{std::move(changes), cause, at_replica});
  PassToEndpoints(batch);
  std::set<uint32_t> reached;
  if (everything) {
    const auto has_no_client = [this](uint32_t i) { return clients_[i].empty(); };
    reached.insert_range(VisitSleeping(executor_, clients_.size(), has_no_client));
  }
  for (const TrackingTable::Change& change : batch->changes) {
    for (const TrackingTable::Reader& reader : change.readers) {
      if (reader.executor != TrackingTable::kAtEndpoint) reached.insert(reader.executor);
    }
    listening_executors_.ForEachPrefixOf(change.key, [&](std::string_view, uint32_t executor,
                                                         uint32_t) { reached.insert(executor); });
  }
  const bool all = everything || !listening_executors_.empty();
  for (const uint32_t i : reached) {
    if (i == executor_.Current()) {
      Deliver(*batch, Hearers::kAll);
    } else if (all || !NORN_PLANTED("cache-own-thread")) {
      PostCall(executor_, i, [this, batch] { Deliver(*batch, Hearers::kAll); });
    }
  }
}

// A command of this node's own endpoint may have run for a stand-in too.
void Invalidations::PassToEndpoints(const std::shared_ptr<const KeyChanges>& batch) {
  if (!pubsub_.feeds().empty()) pubsub_.feeds().TellChanges(*batch);
  if (own_tags_.empty()) return;
  for (const TrackingTable::Change& change : batch->changes) {
    for (const TrackingTable::Reader& reader : change.readers) {
      if (reader.executor != TrackingTable::kAtEndpoint) continue;
      if (!own_tags_.contains(TagOfId(reader.client.value))) continue;
      KeyChanges own{{{.unasked = change.unasked, .key = change.key, .readers = {reader}}},
                     batch->cause,
                     batch->at_replica};
      own.for_readers_only = true;
      PostCall(executor_, 0, [this, own = std::move(own)]() mutable { Hear(std::move(own)); });
    }
  }
}

void Invalidations::Hear(KeyChanges batch) {
  const Wants::Counts& wants = pubsub_.wants().counts();
  const auto prefix = wants.lower_bound({WantKind::kPrefix, ""});
  const bool listeners = prefix != wants.end() && prefix->first.kind == WantKind::kPrefix;
  const bool all = (listeners && !batch.for_readers_only) ||
                   std::ranges::any_of(batch.changes, &TrackingTable::Change::everything);
  std::vector<char> reached(clients_.size(), all ? 1 : 0);
  for (TrackingTable::Change& change : batch.changes) {
    for (TrackingTable::Reader& reader : change.readers) {
      const auto client = endpoint_clients_.find(reader.client.value);
      reader.executor =
          client == endpoint_clients_.end() ? TrackingTable::kAtEndpoint : client->second;
      if (client != endpoint_clients_.end()) reached[client->second] = 1;
    }
  }
  const auto shared = std::make_shared<const KeyChanges>(std::move(batch));
  for (uint32_t i = 0; i < reached.size(); ++i) {
    if (reached[i])
      PostCall(executor_, i, [this, shared] { Deliver(*shared, Hearers::kOfEndpoint); });
  }
}

void Invalidations::InvalidateAll(bool at_replica) {
  if (NORN_PLANTED("endpoint-cache-kept")) return;
  Hear({.changes = {{.everything = true}}, .cause = {}, .at_replica = at_replica});
}

void Invalidations::InvalidatePrefixesOfNormalPort() {
  for (uint32_t i = 0; i < clients_.size(); ++i) {
    PostCall(executor_, i, [this] {
      for (const auto& [id, client] : Here()) {
        const Session& session = client->session();
        if (session.tracking->broadcast && !IsEndpointClient(session)) Send(*client, nullptr);
      }
    });
  }
}

void Invalidations::CloseRedirectsTo(const std::string& node) {
  for (uint32_t i = 0; i < clients_.size(); ++i) {
    PostCall(executor_, i, [this, node] {
      for (const auto& [id, client] : Here()) {
        if (client->session().tracking->redirect_node == node) client->Kill(false);
      }
    });
  }
}

void Invalidations::BreakRedirect(ClientId client) {
  const auto found = endpoint_clients_.find(client.value);
  if (found == endpoint_clients_.end()) return;
  PostCall(executor_, found->second, [this, client] { TellBrokenRedirect(client); });
}

void Invalidations::Deliver(const KeyChanges& batch, Hearers hearers) {
  const size_t here = executor_.Current();
  for (const TrackingTable::Change& change : batch.changes) {
    if (change.everything) {
      for (const auto& [id, client] : Here()) {
        const Session& session = client->session();
        if (HearsOfAny(session, batch, hearers) && !HasNothingCached(session))
          Send(*client, nullptr);
      }
      continue;
    }
    const std::vector<std::string_view> key = {change.key};
    for (const TrackingTable::Reader& reader : change.readers) {
      if (reader.executor != here) continue;
      const auto client = Here().find(reader.client.value);
      if (client == Here().end()) continue;
      const ClientTracking& tracking = *client->second->session().tracking;
      if (tracking.broadcast || !MayHear(tracking, change, reader.client, batch.cause)) continue;
      Send(*client->second, &key);
    }
  }
  if (!batch.for_readers_only) DeliverToListeners(batch, hearers);
}

// As Valkey: a message for each prefix.
void Invalidations::DeliverToListeners(const KeyChanges& batch, Hearers hearers) {
  const Listeners& listeners = listeners_[executor_.Current()];
  if (listeners.prefixes == 0) return;
  std::set<std::pair<uint64_t, std::string_view>> matches;  // client and prefix
  for (const TrackingTable::Change& change : batch.changes) {
    if (change.everything) continue;
    const std::string_view key = change.key;
    listeners.by_prefix.ForEachPrefixOf(key, [&](std::string_view prefix, uint64_t client, bool) {
      matches.emplace(client, key.substr(0, prefix.size()));
    });
  }
  for (const auto& [id, prefix] : matches) {
    const auto client = Here().find(id);  // sending may have ended its tracking
    if (client == Here().end() || !HearsOfAny(client->second->session(), batch, hearers)) continue;
    SendOfPrefix(*client->second, prefix, batch);
  }
}

void Invalidations::SendOfPrefix(ClientHandle& client, std::string_view prefix,
                                 const KeyChanges& batch) {
  const Session& session = client.session();
  std::vector<std::string_view> keys;
  for (const TrackingTable::Change& change : batch.changes) {
    const bool heard = !change.everything && change.key.starts_with(prefix) &&
                       MayHear(*session.tracking, change, session.id, batch.cause) &&
                       MayKnow(session, change.key);
    if (heard) keys.push_back(change.key);
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (!keys.empty()) Send(client, &keys);
}

void Invalidations::Send(ClientHandle& client, const std::vector<std::string_view>* keys) {
  const Session& session = client.session();
  const ClientTracking& tracking = *session.tracking;
  if (!tracking.redirect_node.empty()) {
    Relayed relayed{
        session.id, tracking.redirect_node, tracking.redirect_executor, tracking.redirect, {}};
    if (keys != nullptr) relayed.keys.assign(keys->begin(), keys->end());
    return PostCall(executor_, 0, [this, relayed = std::move(relayed)] { relay_(relayed); });
  }
  if (tracking.redirect.value != 0) {
    return Redirect(session.id, tracking.redirect_executor, tracking.redirect,
                    Encode(Resp::k2, keys), Encode(Resp::k3, keys));
  }
  // RESP2 has no place for it on this connection.
  if (session.resp != Resp::k3) return;
  pubsub_.registry(static_cast<uint32_t>(executor_.Current())).Send(client, Encode(Resp::k3, keys));
}

void Invalidations::Redirect(ClientId from, uint32_t executor, ClientId to, std::string message2,
                             std::string message3) {
  const auto home = static_cast<uint32_t>(executor_.Current());
  PostCall(executor_, executor,
           [this, from, home, to, message2 = std::move(message2), message3 = std::move(message3)] {
             if (SendRedirected(to, message2, message3)) return;
             PostCall(executor_, home, [this, from] { TellBrokenRedirect(from); });
           });
}

bool Invalidations::TellRedirected(uint32_t executor, ClientId to,
                                   const std::vector<std::string_view>* keys) {
  const std::string message2 = Encode(Resp::k2, keys);
  const std::string message3 = Encode(Resp::k3, keys);
  std::optional<bool> found;
  PostCall(executor_, executor, [&, home = executor_.Current(), fiber = executor_.Self()] {
    const bool sent = SendRedirected(to, message2, message3);
    PostCall(executor_, home, [this, &found, sent, fiber] {
      found = sent;
      executor_.Wake(fiber);
    });
  });
  while (!found) executor_.Park(Instant::Never());
  return *found;
}

bool Invalidations::SendRedirected(ClientId to, std::string_view message2,
                                   std::string_view message3) {
  ClientHandle* const target = find_(to);
  if (target == nullptr) return false;
  const Session& session = target->session();
  if (session.resp != Resp::k3 && session.client_class != ClientClass::kPubSub) return true;
  pubsub_.registry(static_cast<uint32_t>(executor_.Current()))
      .Send(*target, session.resp == Resp::k3 ? message3 : message2);
  return true;
}

void Invalidations::TellBrokenRedirect(ClientId client) {
  const auto found = Here().find(client.value);
  if (found == Here().end()) return;
  Session& session = found->second->session();
  session.tracking->redirect_broken = true;
  if (session.resp != Resp::k3) return;
  ByteBuffer out;
  ReplyWriter writer(out, Resp::k3);
  writer.Push(2);
  writer.Bulk("tracking-redir-broken");
  writer.Integer(static_cast<int64_t>(session.tracking->redirect.value));
  pubsub_.registry(static_cast<uint32_t>(executor_.Current())).Send(*found->second, out.view());
}

}  // namespace norn
