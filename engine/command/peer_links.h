#pragma once
// What a command that spans a cluster asks of it: which node has which slots, and a way to send commands to other nodes.
// Implemented by net/cluster/routed_links.h. Nodes go by their ids. Calls may come from any executor and use its copy of the routes.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/slot_set.h"
#include "engine/base/time.h"

namespace norn {

// The part of it that a gather needs (slot_gather.h).
class OwnerLinks {
 public:
  // Returns the slots of each node that owns any. Never parks.
  virtual std::map<std::string, SlotSet> Owners() = 0;

  struct Call {
    std::string node;  // may be this one
    std::vector<std::string> args;
    uint32_t db = 0;       // in which it runs
    bool durable = false;  // for a client that has said CLIENT DURABILITY SYNC
    // Is asked on the caller's fiber about every 100 ms. After false, the call fails and its node is made to stop. Empty: always.
    std::function<bool()> is_wanted = {};
  };
  // Sends all calls at once, and returns the text of each reply. A call may run twice. Unavailable: says which node replied an error
  // or nothing. Requires no token; parks.
  virtual std::vector<absl::StatusOr<std::string>> Send(std::vector<Call> calls,
                                                        Instant deadline) = 0;

 protected:
  ~OwnerLinks() = default;
};

class PeerLinks : public OwnerLinks {
 public:
  // ---- never park ----
  enum class Use : uint8_t { kRead, kWrite };
  struct Holding {
    SlotSet owned;
    SlotSet importing;
    std::map<uint16_t, std::string> migrating;  // of `owned`, with their targets
  };
  // Returns the slots that this node may serve now. It is empty at a replica, while the cluster is down, and without a lease,
  // except for reads during a manual failover.
  virtual Holding Held(Use use) = 0;
  // Returns whether the slot is this node's, and none of its keys can have moved away.
  virtual bool Keeps(SlotId slot) = 0;
  // Returns the slots of this node's shard, also at a replica and while the cluster is down.
  virtual SlotSet OfOwnShard() = 0;

  // ---- park; require no token ----
  struct Members {
    std::string self;
    std::vector<std::string> primaries;  // also those without slots
  };
  virtual Members ListMembers() = 0;

 protected:
  ~PeerLinks() = default;
};

}  // namespace norn
