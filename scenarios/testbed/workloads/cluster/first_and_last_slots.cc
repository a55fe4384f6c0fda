// One shard gives away all its slots and gets them back, in turn (CLUSTER MIGRATESLOTS). Each time its primary meets a fault once the
// slots are given up. They must be served with their key while that node is still away, and the shard must be whole after its return.

#include <algorithm>
#include <optional>
#include <string>

#include "engine/base/key_slot.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kSteadyShard = 0;
constexpr size_t kEmptiedShard = 1;
// costs.md allows two node timeouts and 15 s.
constexpr Duration kSlotsServedWithin = Duration::Seconds(15);

class FirstAndLastSlotsDrill {
 public:
  explicit FirstAndLastSlotsDrill(Site& site)
      : site_(site), key_(site.TagOf(kEmptiedShard)), slot_(KeySlot(key_)) {
    // Few slots are enough from here on, and quicker to simulate.
    AwaitCalm();
    OrderMove(kEmptiedShard, site.settings().layout.SlotsOf(kEmptiedShard));
    AwaitCalm();
  }

  void Round() {
    const auto first = static_cast<uint16_t>(slot_.value - std::min<uint16_t>(slot_.value, 9));
    const cluster::SlotRange slots{SlotId{first}, slot_};
    const size_t from = HoldsSlot(kEmptiedShard) ? kEmptiedShard : kSteadyShard;
    WriteKey(from);
    const size_t victim = PrimaryOf(kEmptiedShard);
    const size_t replica = PartnerOf(victim);
    const size_t source = PrimaryOf(from);
    OrderMove(from, slots);
    AwaitGrant(source);
    // With no delay TAKE has not been sent; with some the target may be anywhere in it.
    if (site_.prng().OneIn(2)) site_.Sleep(Duration::Micros(site_.prng().Between(0, 20'000)));
    switch (site_.prng().Below(source == victim ? 5 : 3)) {
      case 0:
        Lose(victim);
        break;
      case 1:
        Restart(victim);
        break;
      case 2:
        CutOff(victim);
        break;
      case 3:
        FailOver(victim, replica);
        break;
      default:
        Stop(victim, replica);
    }
    AwaitCalm();
    if (HoldsSlot(from)) {
      OrderMove(from, slots);
      AwaitCalm();
    }
    site_.Judge(CheckId::kOptionsHold, HoldsSlot(from) ? "a move without a fault has failed" : "");
    AwaitServed(std::nullopt);
  }

 private:
  enum class Traffic : uint8_t { kBlocked, kOpen };

  // ---- faults ----

  void Lose(size_t victim) {
    site_.Kill(victim);
    AwaitServed(victim);
    site_.Start(victim);
  }

  // Without data, or from an old snapshot.
  void Restart(size_t victim) {
    site_.Kill(victim);
    site_.Start(victim);
    AwaitServed(std::nullopt);
  }

  void CutOff(size_t victim) {
    for (size_t node = 0; node < site_.nodes(); ++node) Connect(victim, node, Traffic::kBlocked);
    AwaitServed(victim);
    for (size_t node = 0; node < site_.nodes(); ++node) Connect(victim, node, Traffic::kOpen);
  }

  void FailOver(size_t victim, size_t replica) {
    const size_t target = PrimaryOf(kSteadyShard);
    Connect(victim, target, Traffic::kBlocked);
    Link(site_, replica).Call(site_.Pick({"CLUSTER FAILOVER", "CLUSTER FAILOVER FORCE"}));
    site_.Await(CheckId::kOptionsHold, Duration::Seconds(5),
                [&] { return IsPrimary(replica) ? "" : "the manual failover does not complete"; });
    Connect(victim, target, Traffic::kOpen);
    AwaitServed(std::nullopt);
  }

  void Stop(size_t victim, size_t replica) {
    const size_t target = PrimaryOf(kSteadyShard);
    Connect(victim, target, Traffic::kBlocked);
    site_.Judge(CheckId::kOptionsHold, site_.Terminate(victim) ? "" : "the source refuses to stop");
    const bool covered = IsPrimary(replica) || ViewOf(target).OwnerOf(slot_)->id == IdOf(target);
    site_.Judge(CheckId::kOptionsHold, covered ? "" : "the source stops without a successor");
    Connect(victim, target, Traffic::kOpen);
    AwaitServed(victim);
    site_.Start(victim);
  }

  void Connect(size_t one, size_t other, Traffic traffic) {
    if (one == other) return;
    site_.Block(one, other, traffic == Traffic::kBlocked);
    site_.Block(other, one, traffic == Traffic::kBlocked);
  }

  // ---- the move ----

  void WriteKey(size_t shard) {
    const size_t primary = PrimaryOf(shard);
    if (site_.prng().OneIn(3)) Link(site_, PrimaryOf(kEmptiedShard)).Call("SAVE");
    value_ += "v";
    Link(site_, primary).Call(Words{"SET", key_, value_});
    AwaitReplica(site_, primary, PartnerOf(primary));
    site_.Sleep(Duration::Millis(200));  // a replica tells the offset of its last step
  }

  void OrderMove(size_t from, cluster::SlotRange slots) {
    const size_t target = PrimaryOf(from == kEmptiedShard ? kSteadyShard : kEmptiedShard);
    Link(site_, PrimaryOf(from))
        .Call(Args("CLUSTER MIGRATESLOTS SLOTSRANGE {} {} NODE {}", slots.first.value,
                   slots.last.value, IdOf(target).view()));
  }

  void AwaitGrant(size_t source) {
    const bool granted = site_.AwaitStep(site_.Now() + Duration::Seconds(5), [&] {
      return !ViewOf(PartnerOf(source)).migrating().empty();
    });
    if (granted) return;
    site_.Abort(CheckId::kOptionsHold, "no grant: " + site_.host(source).LastWords());
  }

  // ---- checks ----

  // The first node that takes a write of the key must have its value.
  void AwaitServed(std::optional<size_t> absent) {
    site_.Await(CheckId::kOptionsHold, kSlotsServedWithin, [&] {
      for (size_t node = 0; node < site_.nodes(); ++node) {
        if (node == absent || !IsPrimary(node)) continue;
        Link link(site_, node, Link::Errors::kAllPass);
        link.Send({{"SET", key_, value_, "XX", "GET"}});
        const std::optional<Reply> reply = link.TryRead(Duration::Millis(100));
        if (!reply || reply->IsError()) continue;
        site_.Judge(CheckId::kRepliesTrue,
                    reply->text == value_
                        ? ""
                        : fmt::format("node{} has \"{}\", not \"{}\"", node, reply->text, value_));
        return std::string();
      }
      return std::string("no node serves the slots that were given up");
    });
  }

  std::string Unrest() {
    for (size_t node = 0; node < site_.nodes(); ++node) {
      const NodeView& view = ViewOf(node);
      if (!view.serves()) return fmt::format("node{} does not serve", node);
      if (!view.migrating().empty()) return fmt::format("node{} has open slots", node);
      if (view.OwnerOf(slot_)->id != ViewOf(0).OwnerOf(slot_)->id) return "the views differ";
      if (IsPrimary(node) == IsPrimary(PartnerOf(node))) {
        return fmt::format("node{} and node{} have the same role", node, PartnerOf(node));
      }
    }
    return "";
  }

  void AwaitCalm() {
    site_.Sleep(Duration::Seconds(1));
    site_.Await(CheckId::kCopiesEqual, kSlotsServedWithin, [this] { return Unrest(); });
    for (const size_t shard : {kSteadyShard, kEmptiedShard}) {
      AwaitReplica(site_, PrimaryOf(shard), PartnerOf(PrimaryOf(shard)));
    }
    site_.Sleep(Duration::Seconds(3));  // until the voter table and the in-sync sets fit
  }

  // ---- who is what; each shard has one replica ----

  const NodeView& ViewOf(size_t node) const { return *site_.host(node).view(); }
  cluster::NodeId IdOf(size_t node) const { return ViewOf(node).self().id; }
  bool IsPrimary(size_t node) const {
    return site_.host(node).serving() && ViewOf(node).self().is_primary();
  }
  size_t PartnerOf(size_t node) const {
    const ClusterLayout& layout = site_.settings().layout;
    const size_t shard = layout.ShardOf(static_cast<NodeNumber>(node));
    size_t other = 0;
    while (other == node || layout.ShardOf(static_cast<NodeNumber>(other)) != shard) ++other;
    return other;
  }
  size_t PrimaryOf(size_t shard) const { return IsPrimary(shard) ? shard : PartnerOf(shard); }
  bool HoldsSlot(size_t shard) const {
    return ViewOf(shard).OwnerOf(slot_)->id == IdOf(PrimaryOf(shard));
  }

  Site& site_;
  const std::string key_;
  const SlotId slot_;
  std::string value_;
};

}  // namespace

void FirstAndLastSlots(Site& site) {
  if (site.settings().layout.replicas != 1) {
    site.Abort(CheckId::kOptionsHold, "this drill needs one replica in each shard");
  }
  FirstAndLastSlotsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
