#pragma once
// Keyspace notifications under synchronous replication: subscribers hear of a write only when it is committed.
//
// Events go to executor 0 in the order of their shard's token. There they wait until their command is over, so that its effects are in
// the stream, and then for the commit. Events of writes that a full copy takes back are dropped.

#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/replication/commit_gate.h"

#include <cstdint>
#include <vector>

namespace norn::net {

class HeldEvents : public EventHold {
 public:
  // Executor 0.
  HeldEvents(Node& node, CommitGate& gate);

  // Executor 0, once.
  void Start();
  // Any executor. Never parks.
  void Hold(uint32_t shard, std::vector<KeyEvent> events) override;

 private:
  struct Batch {
    uint32_t shard = 0;
    uint64_t generation = 0;
    std::vector<KeyEvent> events;
  };

  void Run();
  bool AwaitCommit(uint64_t generation);

  Node& node_;
  CommitGate& gate_;
  std::vector<Batch> batches_;
  WaitQueue arrived_;
};

}  // namespace norn::net
