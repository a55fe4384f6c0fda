#include "net/endpoint/cache_release.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn::net::endpoint {
namespace {

// The new owner tells all nodes at once. This is below the time that an endpoint waits for an answer on a feed.
constexpr Duration kReleaseWait = Duration::Millis(700);
// Endpoints ask for the status of a node each second.
constexpr Duration kEndpointsKnowAfter = Duration::Seconds(2);

SlotSet SlotsOwnedBy(const cluster::SlotRoutes& routes) {
  SlotSet slots;
  if (!routes.is_primary || routes.self == cluster::kNoRoute) return slots;
  const auto begin = routes.owners.begin();
  const auto end = routes.owners.end();
  const auto slot_at = [begin](auto at) { return SlotId{static_cast<uint16_t>(at - begin)}; };
  for (auto first = std::find(begin, end, routes.self); first != end;) {
    const auto gap = std::find_if(first, end, [&](auto owner) { return owner != routes.self; });
    slots.SetRange({slot_at(first), slot_at(gap - 1)});
    first = std::find(gap, end, routes.self);
  }
  return slots;
}

}  // namespace

CacheRelease::CacheRelease(Node& node) : node_(node), finished_(node.env().executor()) {
  node.invalidations().set_await_release([this](const SlotSet& slots) { return Await(slots); });
}

void CacheRelease::Update(const cluster::Member& member) {
  const ExecutorState& state = node_.state(0);
  const SlotSet owned = SlotsOwnedBy(state.routes);
  if (const SlotSet lost = std::exchange(owned_, owned) - owned; !lost.empty()) {
    const bool handed_over = lost.IsSubsetOf(leaving_) || member.election().holds_writes() ||
                             (state.write_holds & static_cast<uint8_t>(WriteHold::kFailover)) != 0;
    Start({.slots = lost, .everything = !state.routes.is_primary && !handed_over});  // G1, G2
  }
  leaving_ = state.routes.held;
  for (const auto& [slot, target] : state.routes.migrating) leaving_.Set(slot);

  const cluster::ClusterNode& self = member.view().self();
  const bool unused =
      self.data.link_broken && self.history.has_data && member.AnswersOnLink(self.primary);
  const Instant now = node_.env().clock().Now();
  const bool begins = !std::exchange(unused_replica_, unused) && unused;
  if (begins || (unused && now >= drop_again_at_)) {
    drop_again_at_ = begins ? now + kEndpointsKnowAfter : Instant::Never();
    Start({.slots = {}, .everything = true, .at_replica = true});  // G3
  }
}

void CacheRelease::Start(const Release& release) {
  ++running_;
  SpawnFiber(node_.env().executor(), [this, release] {
    Invalidate(release);
    --running_;
    finished_.WakeAll();
  });
}

void CacheRelease::Invalidate(const Release& release) {
  ExecutorState& state = node_.state(0);
  // From then on no executor serves a read by the old routes.
  OnEveryExecutor(node_.env().executor(), node_.executor_count(), [](uint32_t) {});
  LockSet tokens(node_.env().executor(), state.partitions);
  tokens.Collect(EveryPartition(state.shard_count));
  if (release.everything) {
    node_.pubsub().feeds().TellChanges(
        {.changes = {{.everything = true}}, .cause = {}, .at_replica = release.at_replica});
    return node_.invalidations().InvalidateAll(release.at_replica);
  }
  ChangeTrackedKeys(state, release.slots);
  std::vector<TrackingTable*> tables(state.shard_count);
  for (uint32_t i = 0; i < state.shard_count; ++i) tables[i] = &state.keyspaces[i]->tracking();
  // The keys were read at a primary, whatever this node is now.
  node_.invalidations().Tell(tables, ClientId{}, /*at_replica=*/false);
}

bool CacheRelease::Await(const SlotSet& slots) {
  const Instant deadline = node_.env().clock().Now() + kReleaseWait;
  while (running_ > 0 || owned_.Intersects(slots)) {
    if (node_.env().clock().Now() >= deadline) return false;
    finished_.Wait(deadline);
  }
  return true;
}

}  // namespace norn::net::endpoint
