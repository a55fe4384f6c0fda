#include "net/client/listener_mover.h"

#include <array>
#include <new>
#include <utility>

#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/partition_set.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

// These limits keep the wait of other commands near a millisecond.
constexpr size_t kGroupClientsMax = 64;
constexpr size_t kGroupSubscriptionsMax = 1000;
// Other commands run for this time between two groups.
constexpr Duration kGroupPause = Duration::Millis(1);
// A client that could not leave may ask again with its next message, and would stop the node each time.
constexpr Duration kRefusalAfterFailure = Duration::Millis(100);

}  // namespace

void ListenerMover::Add(Connection& connection, uint32_t to) {
  if (state_.env.clock().Now() < refuses_until_) return connection.CancelMove();
  if (!has_fiber_) {
    try {
      SpawnFiber(state_.env.executor(), [this] {
        for (MoveGroup(); !waiting_.empty(); MoveGroup())
          state_.env.executor().Park(state_.env.clock().Now() + kGroupPause);
        has_fiber_ = false;
      });
    } catch (const std::bad_alloc&) {
      return connection.CancelMove();
    }
    has_fiber_ = true;
  }
  waiting_[to].push_back(&connection);
}

void ListenerMover::MoveGroup() {
  env::Executor& executor = state_.env.executor();
  PubSub& pubsub = node_.pubsub();
  const uint32_t to = waiting_.begin()->first;
  // The locks are held until both threads have answered, so their long steps must end first.
  OnExecutors(executor, std::array{0U, to}, [](uint32_t) {});
  LockSet locks(executor, state_.partitions);
  if (locks.TryCollect(EveryPartition(state_.shard_count)) != BusyWith::kNothing) {
    for (const auto& [to, queue] : std::exchange(waiting_, {})) {
      for (Connection* const connection : queue) connection->CancelMove();
    }
    return;
  }
  OnExecutor(executor, 0, [&pubsub] { pubsub.HoldRemoteMessages(); });
  std::vector<Departure> group = Depart(to);
  if (group.empty()) {
    refuses_until_ = state_.env.clock().Now() + kRefusalAfterFailure;
  } else {
    OnExecutor(executor, to, [&] { Arrive(to, group); });
  }
  OnExecutor(executor, 0, [&pubsub] { pubsub.ReleaseRemoteMessages(); });
}

std::vector<ListenerMover::Departure> ListenerMover::Depart(uint32_t to) {
  node_.pubsub().registry(state_.index).FlushGathered();
  std::deque<Connection*>& queue = waiting_.at(to);
  std::vector<Departure> group;
  size_t subscriptions = 0;
  while (!queue.empty() && group.size() < kGroupClientsMax &&
         subscriptions < kGroupSubscriptionsMax) {
    Connection& connection = *queue.front();
    queue.pop_front();
    if (!connection.TryDepart(to)) continue;
    Session& session = connection.session();
    node_.invalidations().Depart(session);
    group.push_back({host_.Release(connection), node_.pubsub().Depart(session)});
    subscriptions += group.back().subscriptions.size();
  }
  if (queue.empty()) waiting_.erase(to);
  return group;
}

void ListenerMover::Arrive(uint32_t to, std::vector<Departure>& group) {
  for (Departure& departure : group) {
    Session& session = departure.connection->session();
    node_.pubsub().Arrive(session, std::move(departure.subscriptions));
    node_.invalidations().Arrive(session);
    host_.Receive(std::move(departure.connection));
  }
  // New routes may have reached this thread before the clients, and their old thread after them.
  EndLostShardChannels(node_.state(to));
}

}  // namespace norn::net
