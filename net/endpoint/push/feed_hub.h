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
// Its state belongs to executor 0.

#include <functional>
#include <map>
#include <memory>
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

  // ---- a fiber of any executor that holds no token; both park ----
  // Sends a command to the other nodes, and returns the replies that are no errors. Waits one second at most, and not for a node that is
  // down or already late.
  std::vector<Answer> Ask(std::span<const std::string_view> args, const Among& among = {});
  // Returns once those nodes know this node's wants, and what they had to push is with the clients' executors.
  void Settle(const Among& among = {});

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
  void EndLink(const MapNode& node, Peer& peer);
  // Whether a client tracks prefixes, and could miss writes to a slot that the node imports.
  bool MayImport(const Peer& peer) const;
  Doubt Judge(const MapNode& node, Peer& peer);
  Doubt AdoptMap();
  // H1. Returns false if the former owner cannot be asked.
  bool ConfirmRelease(const NodeId& owner, const SlotSet& slots);
  void OnRelease(bool confirmed);
  void DropCaches(Doubt doubt);
  void Relay(const Invalidations::Relayed& relayed);

  Hub& hub_;
  std::shared_ptr<const ClusterMap> map_;  // as of the last Look; null before the first
  std::map<NodeId, Peer> peers_;
  bool look_posted_ = false;
  size_t unconfirmed_ = 0;  // releases
  WaitQueue confirmed_;
};

}  // namespace norn::net::endpoint
