#include "net/replication/held_events.h"

#include "engine/base/plant.h"
#include "engine/command/cluster_control.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"

#include <algorithm>
#include <utility>

namespace norn::net {
namespace {

constexpr size_t kMessageBytesMax = 64 * 1024 * 1024;

}  // namespace

HeldEvents::HeldEvents(Node& node, CommitGate& gate)
    : node_(node), gate_(gate), arrived_(node.env().executor()) {}

void HeldEvents::Start() {
  SpawnFiber(node_.env().executor(), [this] { Run(); });
}

void HeldEvents::Hold(uint32_t shard, std::vector<KeyEvent> events) {
  Post({.shard = shard, .generation = gate_.generation(), .events = std::move(events)});
}

void HeldEvents::Hold(const ChannelMessage& message, uint64_t number) {
  Post({.shard = node_.pubsub().ShardOf(message.channel),
        .generation = gate_.generation(),
        .message = Message{.sharded = message.sharded,
                           .channel = std::string(message.channel),
                           .text = std::string(message.text),
                           .executor = static_cast<uint32_t>(node_.env().executor().Current()),
                           .number = number}});
}

void HeldEvents::Post(Batch batch) {
  PostCall(node_.env().executor(), 0, [this, batch = std::move(batch)]() mutable {
    if (batch.message) {
      const uint64_t budget_share = node_.state(0).budget.allowance_bytes / 4;
      if (message_bytes_ >= std::min<uint64_t>(kMessageBytesMax, budget_share)) return;
      message_bytes_ += batch.message->bytes();
    }
    batches_.push_back(std::move(batch));
    arrived_.WakeAll();
  });
}

// Returns false if the writes were taken back.
bool HeldEvents::AwaitCommit(uint64_t generation) {
  constexpr Duration kRetry = Duration::Millis(100);
  if (NORN_PLANTED("sync-early-event")) return true;
  if (node_.state(0).ReadsAwaitLog()) node_.AwaitAnswerable();
  if (generation == 0) return true;  // synchronous replication was never on
  for (;;) {
    const CommitGate::Outcome outcome =
        gate_.Await({.whole_keyspace = true, .generation = generation});
    if (outcome != CommitGate::Outcome::kUnconfirmed) {
      return outcome == CommitGate::Outcome::kCommitted;
    }
    node_.env().executor().Park(node_.env().clock().Now() + kRetry);
  }
}

void HeldEvents::Run() {
  ExecutorState& state = node_.state(0);
  for (;;) {
    while (batches_.empty()) arrived_.Wait(Instant::Never());
    const std::vector<Batch> batches = std::exchange(batches_, {});
    std::vector<uint32_t> shards;
    for (const Batch& batch : batches) shards.push_back(batch.shard);
    std::sort(shards.begin(), shards.end());
    shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
    EventBarrier::Pass(state, shards);
    const Batch* judged = nullptr;
    bool committed = false;
    for (const Batch& batch : batches) {
      if (judged == nullptr || judged->generation != batch.generation) {
        committed = AwaitCommit(batch.generation);
        judged = &batch;
      }
      if (committed) Tell(batch);
      if (batch.message) Release(*batch.message);
    }
  }
}

void HeldEvents::Tell(const Batch& batch) {
  ExecutorState& state = node_.state(0);
  LockSet token(state.env.executor(), state.partitions);
  token.Collect({batch.shard});
  node_.pubsub().TellEvents(batch.shard, batch.events, state.options().notify_keyspace_events);
  if (!batch.message) return;
  const Message& message = *batch.message;
  node_.pubsub().Publish(message.sharded, message.channel, message.text);
  if (node_.cluster() != nullptr)
    node_.cluster()->Publish(message.sharded, message.channel, message.text);
}

void HeldEvents::Release(const Message& message) {
  message_bytes_ -= message.bytes();
  PostCall(node_.env().executor(), message.executor,
           [&state = node_.state(message.executor), number = message.number] {
             state.messages_released = number;
           });
}

}  // namespace norn::net
