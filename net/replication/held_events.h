#pragma once
// Keyspace notifications, and messages of scripts and transactions, under synchronous replication or appendfsync always: subscribers
// hear of a write only when it is committed or synced.
//
// Events go to executor 0 in the order of their shard's token. There they wait until their command is over, so that its effects are in
// the stream, and then for the commit. Events of writes that a full copy takes back are dropped. So are messages beyond a bound:
// clients can publish while nothing is committed.

#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/replication/commit_gate.h"

#include <cstdint>
#include <optional>
#include <string>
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
  void Hold(const ChannelMessage& message, uint64_t number) override;

 private:
  struct Message {
    bool sharded = false;
    std::string channel;
    std::string text;
    uint32_t executor = 0;
    uint64_t number = 0;

    size_t bytes() const { return sizeof(Message) + channel.size() + text.size(); }
  };
  struct Batch {
    uint32_t shard = 0;
    uint64_t generation = 0;
    std::vector<KeyEvent> events = {};
    std::optional<Message> message = {};
  };

  void Post(Batch batch);
  void Tell(const Batch& batch);
  void Release(const Message& message);
  void Run();
  bool AwaitCommit(uint64_t generation);

  Node& node_;
  CommitGate& gate_;
  std::vector<Batch> batches_;
  size_t message_bytes_ = 0;  // that wait
  WaitQueue arrived_;
};

}  // namespace norn::net
