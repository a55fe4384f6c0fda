// The workload `order_waits`: bounds on how long an operator's order, or a client beside it, waits in a cluster without faults.

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>

#include "engine/base/key_slot.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// An order that has waited for a timeout, or for a node timeout, takes longer.
constexpr Duration kOrderWaitMax = Duration::Millis(500);
constexpr Duration kOrderDoneWithin = Duration::Seconds(10);
constexpr Duration kWritePause = Duration::Millis(5);

class OrderWaitsDrill {
 public:
  explicit OrderWaitsDrill(Site& site)
      : site_(site), key_(site.TagOf(0)), slot_(KeySlot(key_).value) {}

  void Run() {
    const size_t replica = ReplicaOf(0);
    AwaitReplica(site_, 0, replica);
    WriteBeside("a manual failover", replica,
                [&] { Link(site_, replica).Call("CLUSTER FAILOVER"); });
    AwaitReplica(site_, replica, 0);
    site_.Sleep(site_.settings().node_timeout);
    WriteBeside("a slot move", 1, [&] {
      Link(site_, replica)
          .Call(Args("CLUSTER MIGRATESLOTS SLOTSRANGE {0} {0} NODE {1}", slot_, IdOf(1)));
    });
    SetSlotWhileReplicaLeaves(1);
  }

 private:
  // Writes the key from the order until node `next` has taken a write of it. A client may only be redirected.
  void WriteBeside(std::string_view what, size_t next, const std::function<void()>& order) {
    const Instant began = site_.Now();
    Instant written = began;
    order();
    for (size_t node = writer_; writer_ != next; site_.Sleep(kWritePause)) {
      const Reply reply = Link(site_, node, Link::Errors::kAllPass).Call(Args("INCR {}", key_));
      ExpectShortWait(fmt::format("a write beside {}", what), written);
      if (reply.text.starts_with("MOVED")) {
        node = node == next ? writer_ : next;
        continue;
      }
      const std::string due = std::to_string(++count_);
      site_.Judge(
          CheckId::kRepliesTrue,
          reply.text == due ? "" : fmt::format("beside {}, INCR replies {}", what, reply.text));
      writer_ = node;
      written = site_.Now();
      if (written - began > kOrderDoneWithin)
        site_.Abort(CheckId::kOptionsHold, fmt::format("{} does not end", what));
    }
  }

  // SETSLOT waits until the replicas have it, but not for one that has disconnected meanwhile.
  void SetSlotWhileReplicaLeaves(size_t primary) {
    const size_t replica = ReplicaOf(primary);
    AwaitReplica(site_, primary, replica);
    const Words order = Args("CLUSTER SETSLOT {} STABLE TIMEOUT 20000", slot_);
    Link link(site_, primary, Link::Errors::kAllPass);
    site_.Block(primary, replica, true);
    link.Send({order});
    site_.Sleep(kOrderWaitMax);
    const bool waits = Link(site_, primary).Call("CLIENT LIST").text.find("cmd=cluster|setslot") !=
                       std::string::npos;
    site_.Judge(CheckId::kOptionsHold, waits ? "" : "SETSLOT is not listed while it waits");
    site_.Kill(replica);
    site_.Block(primary, replica, false);
    const Instant left = site_.Now();
    link.Read(order);
    ExpectShortWait("SETSLOT whose replica has left", left);
    site_.Start(replica);
  }

  void ExpectShortWait(std::string_view who, Instant since) {
    const Duration waited = site_.Now() - since;
    site_.Judge(CheckId::kOptionsHold,
                waited <= kOrderWaitMax ? "" : fmt::format("{} waits {} ms", who, waited.millis()));
  }

  std::string IdOf(size_t node) const { return site_.host(node).view()->self().id.str(); }

  size_t ReplicaOf(size_t shard) const {
    const ClusterLayout& layout = site_.settings().layout;
    size_t node = layout.shards;
    while (layout.ShardOf(static_cast<NodeNumber>(node)) != shard) ++node;
    return node;
  }

  Site& site_;
  const std::string key_;
  const uint16_t slot_;
  size_t writer_ = 0;  // the node that took the last write
  int64_t count_ = 0;
};

}  // namespace

void OrderWaits(Site& site) { OrderWaitsDrill(site).Run(); }

}  // namespace norn::scenarios::workloads
