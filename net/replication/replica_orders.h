#pragma once
// Sends orders through the replication stream, and waits for their acknowledgement. An order is a command that changes no keys,
// such as CLUSTER SETSLOT.
//
// Executor 0.

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/replication/primary.h"
#include "net/replication/feed_directory.h"
#include "net/replication/sync_replication.h"

namespace norn::net {

class ReplicaOrders {
 public:
  enum class Told : uint8_t { kAll, kNobodyThere, kAllLeft, kTooLate };
  // Tells whether a replica that was online may lack the order.
  static bool Missed(Told told) { return told == Told::kAllLeft || told == Told::kTooLate; }

  // `request_acks` puts GETACK into the stream. Neither function may park.
  ReplicaOrders(Node& node, PrimaryStream& stream, SyncReplication& sync,
                const FeedDirectory& feeds, std::function<bool()> is_primary,
                std::function<void()> request_acks)
      : node_(node),
        stream_(stream),
        sync_(sync),
        feeds_(feeds),
        is_primary_(std::move(is_primary)),
        request_acks_(std::move(request_acks)),
        acked_(node.env().executor()) {}

  // Puts an order into the stream. Never parks.
  void Append(std::span<const std::string_view> words);
  // Sends an order to replicas of Valkey 8's level or later, and parks until each of those that are online now has it. With
  // synchronous replication it is also committed. `timeout` zero: no limit.
  Told Tell(std::span<const std::string_view> words, Duration timeout);
  // A replica's acknowledgement has been recorded in the stream's table.
  void OnAck() { acked_.WakeAll(); }
  // The client ids of the replicas that get the stream.
  std::set<uint64_t> OnlineReplicas() const;

 private:
  Told TellOnline(std::span<const std::string_view> words, Duration timeout);
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  PrimaryStream& stream_;
  SyncReplication& sync_;
  const FeedDirectory& feeds_;
  const std::function<bool()> is_primary_;
  const std::function<void()> request_acks_;
  WaitQueue acked_;
};

}  // namespace norn::net
