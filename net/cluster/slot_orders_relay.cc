#include "net/cluster/slot_orders_relay.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/words.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"

namespace norn::net {
namespace {

// Tells whether the replica is a norn node of this cluster.
bool IsNornNode(const cluster::RecordedMember& member, const ReplicaFacts& replica) {
  for (const auto& [id, node] : member->view().nodes()) {
    const cluster::NodeEndpoint& endpoint = node.endpoint;
    const bool same_port =
        endpoint.port == replica.listening_port || endpoint.tls_port == replica.listening_port;
    const bool found = endpoint.ip == replica.ip() && same_port;
    if (found && node.told.norn_level > 0) return true;
  }
  return false;
}

}  // namespace

void SlotOrdersRelay::RunSetSlot(const cluster::ClusterCall& call) {
  // The tokens are not held while it waits for replicas.
  LockSet tokens(context_.node.env().executor(), context_.state().partitions);
  tokens.Collect(EveryPartition(context_.state().shard_count));
  if (call.session.from_primary) {
    if (told_slots_.RunOrderForSet(call.words, context_.Now())) return call.reply.Ok();
    told_slots_.OnOrder(call.words, context_.Now());
  } else {
    const std::optional<Duration> timeout = cluster::CheckSetSlot(call);
    tokens.Release();
    if (!timeout || !context_.migrations.imports().durability().SaveBeforeSetSlot(call)) return;
    ++slot_orders_;
    using Told = Replication::Told;
    const Told told = context_.replication.TellReplicas(call.words, *timeout);
    // With its last slot a shard goes to whoever got it, and its replicas may hear of that first. A node that follows says so below.
    const cluster::Topology& view = context_.member->view();
    const bool leads = view.self().is_primary() && !view.ReplicasOf(view.self().id).empty();
    const bool dissolves = told == Told::kAllLeft && view.self().slot_count == 1;
    const bool refused = Replication::Missed(told) && leads && !dissolves;
    if (!refused) tokens.Collect(EveryPartition(context_.state().shard_count));
    --slot_orders_;
    const SlotId slot{static_cast<uint16_t>(ParseUint64(call.words[2]).value_or(0))};
    // Another node's claim may close the slot here before TellOpenSlots has seen it open.
    const bool opens = WordIs(call.words[3], "migrating") || WordIs(call.words[3], "importing");
    open_at_replicas_.Clear(slot);
    if (opens || refused) open_at_replicas_.Set(slot);
    if (refused) {
      // Replicas have the order, or will get it. They are told again how the slots stand.
      told_replicas_.clear();
      return call.reply.Error("NOREPLICAS Not enough good replicas to write.");
    }
  }
  cluster::ClusterCall later{call};
  later.now = context_.Now();
  later.wall = context_.Wall();
  cluster::RunClusterCommand(later);
}

StreamOffset SlotOrdersRelay::KnownAt() const {
  const bool told = std::ranges::includes(told_replicas_, context_.replication.OnlineReplicas());
  return told ? open_slots_told_at_ : INT64_MAX;
}

// A replica that came since does not know of the slots that were opened before. Not while an order is on its way that may close one
// of them: this would come behind it, and open the slot at the replicas for good.
void SlotOrdersRelay::TellOpenSlots() {
  if (slot_orders_ > 0) return;
  const std::set<uint64_t> before =
      std::exchange(told_replicas_, context_.replication.OnlineReplicas());
  cluster::SlotSet closed = std::exchange(open_at_replicas_, {});
  if (!context_.member->view().self().is_primary()) return;
  open_at_replicas_ = told_slots_.OpenByKey();
  // Closed by another node's claim, or opened by an order that was refused here: the stream does not say so.
  closed -= open_at_replicas_;
  const bool linked = !std::ranges::includes(before, told_replicas_);
  if (closed.empty() && !linked) return;
  const bool as_sets = std::ranges::all_of(told_replicas_, [this](uint64_t id) {
    return IsNornNode(context_.member,
                      context_.replication.stream().replicas().Find(ClientId{id})->facts);
  });
  told_slots_.TellClosed(closed, as_sets);
  if (!linked) return;
  told_slots_.TellOpen(as_sets);
  context_.migrations.RepeatGrants();
  open_slots_told_at_ = context_.replication.stream().offset();
}

}  // namespace norn::net
