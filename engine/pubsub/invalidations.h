#pragma once
// Tells clients that what they cached has changed (CLIENT TRACKING): those that read a key, and those that listen to its prefix.
//
// The way of a change: the shard keeps who read the key (engine/keyspace/tracking.h). Whoever changed it passes the change on, under
// the same token, to the executors of the clients; there they are found by id, and are gone or still there.
//
//   N1  A client hears of a change after the reply of the read that it invalidates, and never before the change can be read: the
//       change is posted under the token under which the read was answered earlier, and posts keep the order of cause and effect
//       (executor.h, O1).
//   N2  Who is told is decided at the client's executor, where its options are: no client hears of anything once it was answered
//       that tracking is off.
//
// A client of an endpoint is known to the owners of its keys by its id alone. Their changes come by feeds (feeds.h) to executor 0, and
// go on from there. They may overtake the reply, but a connection sends no push while it has a command under way, so N1 holds.
//
//   N3  When a change may have been missed (net/endpoint/push/feed_hub.h), the client is told that all keys have changed.
//
// Only TellRedirected and AwaitRelease park.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/slot_set.h"
#include "engine/env/executor.h"
#include "engine/keyspace/tracking.h"
#include "engine/pubsub/prefix_index.h"
#include "engine/pubsub/pubsub.h"
#include "engine/session/client_registry.h"

namespace norn {

class Invalidations {
 public:
  // A client of the current executor; null: it has gone.
  using Find = std::function<ClientHandle*(ClientId)>;
  // An invalidation for a client of another node, which CLIENT TRACKING REDIRECT named.
  struct Relayed {
    ClientId from;  // the client that tracks
    std::string node;
    uint32_t executor = 0;
    ClientId to;
    std::vector<std::string> keys;  // none: all of them
  };

  Invalidations(env::Executor& executor, PubSub& pubsub, Find find);

  // ---- the client's executor ----
  // The client tracks from now on, or does so in another way. Requires every token if it listens to prefixes or is a client of
  // the endpoint.
  void Begin(Session& session, ClientTracking tracking);
  // It does not, or has gone. True: it listened to prefixes, and ForgetEndedPrefixes is to be called, and
  // TrackingTable::RemoveListener in each shard.
  bool End(Session& session);
  // Requires every token.
  void ForgetEndedPrefixes();
  // Depart takes a client that moves from the current executor, and Arrive gives it to the current executor. Both require every
  // lock, and that no change is on its way to an executor.
  void Depart(Session& session);
  void Arrive(Session& session);
  // Must be called when the connection of a client ends.
  void Forget(const Session& session);
  // Clients of this executor that track, and the prefixes that they listen to.
  size_t clients() const { return Here().size(); }
  size_t prefixes() const { return listeners_[executor_.Current()].prefixes; }

  // ---- any executor, with the tokens of `tables` ----
  // Passes on what changed there, together. `cause` and `at_replica` are those of KeyChanges.
  void Tell(std::span<TrackingTable* const> tables, ClientId cause, bool at_replica);

  // ---- any executor ----
  // Sends to a client of `executor` what another node relayed. `keys`: null: all. False: the client has gone. Parks.
  bool TellRedirected(uint32_t executor, ClientId to, const std::vector<std::string_view>* keys);
  // Tells the clients of the normal port that listen to prefixes that all keys have changed.
  void InvalidatePrefixesOfNormalPort();

  // ---- executor 0, for the clients of the endpoint ----
  bool has_endpoint_clients() const { return !endpoint_clients_.empty(); }
  // What changed at another node. The executors of its readers are ignored.
  void Hear(KeyChanges batch);
  // N3. `at_replica`: only the clients that read from replicas are told.
  void InvalidateAll(bool at_replica);
  // Closes the clients whose invalidations go to that node: no other way tells them in both protocols that some may be lost.
  void CloseRedirectsTo(const std::string& node);
  // The client that gets the invalidations of `client` has gone.
  void BreakRedirect(ClientId client);
  void set_relay(std::function<void(const Relayed&)> relay) { relay_ = std::move(relay); }
  // Returns true once this node is not the primary of any of the slots, and has invalidated what clients of endpoints have read of them
  // here (net/endpoint/cache_release.h). False: that has not happened in time.
  bool AwaitRelease(const SlotSet& slots) { return !await_release_ || await_release_(slots); }
  void set_await_release(std::function<bool(const SlotSet&)> await) {
    await_release_ = std::move(await);
  }

 private:
  // By id: the order in which clients are told.
  using Clients = std::map<uint64_t, ClientHandle*>;

  // The clients of one executor that listen to prefixes.
  struct Listeners {
    PrefixIndex<uint64_t, bool> by_prefix;  // their ids
    size_t prefixes = 0;
    std::vector<std::string> ended;  // prefixes that listening_executors_ still counts
    std::vector<uint64_t> closed;    // clients that moved_readers_ still has
  };

  void AddListener(ClientId client, const ClientTracking& tracking);
  void RemoveListener(ClientId client, const ClientTracking& tracking);
  Clients& Here() { return clients_[executor_.Current()]; }
  const Clients& Here() const { return clients_[executor_.Current()]; }
  // Gives the readers that have moved their present executor.
  void FollowMoves(TrackingTable::Change& change) const;
  void CountWants(Session& session, const ClientTracking& tracking, int change);
  void PassToEndpoints(const std::shared_ptr<const KeyChanges>& batch);
  void Deliver(const KeyChanges& batch, Hearers hearers);
  void DeliverToListeners(const KeyChanges& batch, Hearers hearers);
  void SendOfPrefix(ClientHandle& client, std::string_view prefix, const KeyChanges& batch);
  // `keys`: null: all of them.
  void Send(ClientHandle& client, const std::vector<std::string_view>* keys);
  void Redirect(ClientId from, uint32_t executor, ClientId to, std::string message2,
                std::string message3);
  // On the target's executor. False: it has gone.
  bool SendRedirected(ClientId to, std::string_view message2, std::string_view message3);
  void TellBrokenRedirect(ClientId client);

  env::Executor& executor_;
  PubSub& pubsub_;
  const Find find_;
  std::vector<Clients> clients_;      // that track, by executor
  std::vector<Listeners> listeners_;  // by executor
  // For each prefix, how many clients each executor has. Changes under every token.
  PrefixIndex<uint32_t, uint32_t> listening_executors_;
  std::set<uint64_t> own_tags_;  // of the endpoint's clients; changes under every token
  // By id, the executor of each client that is not at its Session::tracked_at. Changes under every lock.
  std::map<uint64_t, uint32_t> moved_readers_;
  // ---- executor 0's own ----
  std::map<uint64_t, uint32_t> endpoint_clients_;  // that track: their executors, by id
  std::function<void(const Relayed&)> relay_;
  std::function<bool(const SlotSet&)> await_release_;  // null: no endpoint has used this node
};

}  // namespace norn
