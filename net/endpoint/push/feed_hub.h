#pragma once
// FeedHub: a node's feeds, one to each other node. They are opened when a client of the endpoint first needs one, and then kept.
//
// A feed is "sure" while it is ready and no command has waited on it for two seconds. Each is pinged once a second. Clients that cache
// are told to drop everything (N3 of engine/pubsub/invalidations.h):
//
//   H1  when a slot has another owner, unless the former one confirms that it has invalidated the slot's keys (cache_release.h).
//       A primary that may be importing a slot must confirm the same when it becomes a replica;
//   H2  when the feed of a node with data ceases or begins to be sure;
//   H3  each second while such a feed is not sure, if the node's shard has slots and the cluster has not declared the node failed.
//       Reads may still reach it. This also covers older nodes, which have no feeds.
//
// The feed of a replica concerns only the clients that read from replicas. That of a primary without slots concerns only those that
// were redirected to it, or track prefixes: it may be importing a slot.
//
// A subscriber that may have missed a message is disconnected, as one server would do. Any node may run PUBLISH, so every feed counts:
//
//   H4  All subscribers, when a ready feed ends without the node's goodbye.
//   H5  All subscribers, when a feed begins and its node has published since the previous feed ended. Likewise one client, when a node
//       learns of its subscription late, and has published since the subscription was confirmed.
//   H6  All subscribers, each time that a node has had no feed for the node timeout, unless the cluster has declared it failed.
//
// Its state belongs to executor 0.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/fiber/wait_queue.h"
#include "engine/pubsub/invalidations.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/push/feed_link.h"

namespace norn::net::endpoint {

class FeedHub {
 public:
  // Tells which nodes are meant; empty: all.
  using Among = std::function<bool(const NodeId&)>;
  struct Answer {
    NodeId node;
    Reply reply;
  };

  // `hub` is executor 0's, and outlives it.
  explicit FeedHub(Hub& hub);

  // ---- a fiber of any executor that holds no token; all park ----
  // Sends a command to the other nodes, and returns the replies that are no errors. Waits one second at most, and not for a node that is
  // down or already late.
  std::vector<Answer> Ask(std::span<const std::string_view> args, const Among& among = {});
  // Returns once those nodes know this node's wants, and what they had to push is with the clients' executors.
  void Settle(const Among& among = {});
  // Settle for a client that has subscribed, and H5 for the nodes that have not answered.
  void SettleSubscriber(ClientId client);

  // A client that caches was redirected to a node without slots. Any executor; never parks.
  void NoteReadsAt(const NodeId& node);

 private:
  struct Peer {
    std::shared_ptr<FeedLink> link;  // null between two attempts
    bool sure = false;
    bool is_new = true;             // no link to it has been sure or has failed
    uint64_t reader_notes = 0;      // how often the next field was set
    bool may_have_readers = false;  // though it has no slots
    Duration backoff = {};          // zero: no attempt has failed since the last link was ready
    Instant retry_at = Instant::Past();
    Instant pinged_at = Instant::Past();
    Instant doubted_at = Instant::Past();  // when its clients last dropped their caches
    // Since when subscribers may have missed its messages without notice; Never: they have not.
    Instant gap_since = Instant::Never();
    Instant tolerated_since = Instant::Past();  // H6
    bool is_awaited = false;  // questions wait for this attempt, although earlier ones have failed
  };
  // Who is to drop their caches.
  enum class Doubt : uint8_t { kNone, kReadersOfReplicas, kAll };

  Instant Now() const { return hub_.node().env().clock().Now(); }
  std::vector<Answer> AskHere(std::span<const std::string_view> args, const Among& among);
  [[noreturn]] void Run();
  // Brings the feeds in line with the map, and applies H1 to H3. Never parks.
  void Look();
  void LookSoon();
  void Tend(const MapNode& node, Peer& peer);
  void StartLink(const MapNode& node, Peer& peer);
  void EndLink(const MapNode& node, Peer& peer);
  // Whether a client tracks prefixes, and could miss writes to a slot that the node imports.
  bool MayImport(const Peer& peer) const;
  Doubt Judge(const MapNode& node, Peer& peer);
  Doubt AdoptMap();
  // H1. Returns false if the former owner cannot be asked.
  bool ConfirmRelease(const NodeId& owner, const SlotSet& slots);
  void OnRelease(bool confirmed);
  void DropCaches(Doubt doubt);
  // H5. Closes `client`, or all subscribers if it is nullopt.
  void CloseIfPublished(const NodeId& node, FeedLink& link, Instant since,
                        std::optional<ClientId> client);
  void CloseSubscribers(const NodeId& node, std::optional<ClientId> client = std::nullopt);
  bool HasSubscribers() const;
  void Relay(const Invalidations::Relayed& relayed);

  Hub& hub_;
  std::shared_ptr<const ClusterMap> map_;  // as of the last Look; null before the first
  std::map<NodeId, Peer> peers_;
  bool look_posted_ = false;
  size_t unconfirmed_ = 0;  // releases
  WaitQueue confirmed_;
};

}  // namespace norn::net::endpoint
