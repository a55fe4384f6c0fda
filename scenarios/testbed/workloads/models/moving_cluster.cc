#include "scenarios/testbed/workloads/models/moving_cluster.h"

#include <utility>

#include "engine/base/key_slot.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kMovedWithin = Duration::Seconds(30);
constexpr Duration kCallWithin = Duration::Seconds(10);

}  // namespace

MovingCluster::MovingCluster(Site& site, size_t tags) : site_(site) {
  const ClusterLayout& layout = site.settings().layout;
  for (size_t shard = 0; shard < layout.shards; ++shard) shards_.push_back({shard, 0});
  for (size_t node = layout.shards; node < site.nodes(); ++node) {
    shards_[layout.ShardOf(static_cast<NodeNumber>(node))].replica = node;
  }
  for (size_t tag = 0; tag < tags; ++tag) {
    size_t shard = 0;
    while (layout.SlotsOf(shard).last < KeySlot(Tag(tag))) ++shard;
    owners_.push_back(shard);
  }
}

MovingCluster::Links MovingCluster::NewLinks() {
  Links links;
  // The callers expect the RESP2 replies of searches and time series.
  constexpr ConnectionStates kFixed = connection::kProtocol | connection::kUser;
  links.router = std::make_unique<Router>(site_.RouterSettingsWith(kCallWithin, kFixed),
                                          site_.world(), site_.world().PrngOf("router"));
  while (links.size() < site_.nodes())
    links.emplace_back(site_, links.size(), Link::Errors::kAllPass);
  return links;
}

uint32_t MovingCluster::Deaths() const {
  uint32_t deaths = 0;
  for (size_t node = 0; node < site_.nodes(); ++node) deaths += site_.host(node).deaths();
  return deaths;
}

void MovingCluster::BetweenKills(const std::function<void()>& write) {
  while (killing_) site_.Sleep(Duration::Millis(20));
  ++calls_;
  write();
  --calls_;
}

Reply MovingCluster::Call(Links& links, size_t tag, const Words& command) {
  const SlotId slot = KeySlot(Tag(tag));
  Reply reply;
  BetweenKills([&] {
    if (links.deaths != Deaths()) links.router->Close();
    links.deaths = Deaths();
    const Instant deadline = site_.Now() + kMovedWithin;
    for (std::string_view code = "first"; !code.empty() && code != "ERR";) {
      if (code != "MOVED") links.router->Prefer(slot, site_.AddressOf(PrimaryOf(tag)));
      RouterAttempt attempt =
          links.router->Try(site_.env(), slot, {command.begin(), command.end()}, {command});
      if (attempt.replies.empty()) {
        site_.Abort(CheckId::kConnection,
                    fmt::format("{} does not reply to {}", attempt.node, Shown(command)));
      }
      site_.CountCommand();
      reply = std::move(attempt.replies[0]);
      code = reply.IsError() ? ErrorCode(reply.text) : "";
      if (site_.Now() > deadline) site_.Abort(CheckId::kErrorsJustified, reply.text);
      if (!code.empty() && code != "ERR" && code != "ASK") site_.Sleep(Duration::Millis(1));
    }
  });
  return reply;
}

std::optional<Reply> MovingCluster::AskAnyNode(Links& links, const Words& command) {
  const size_t node = site_.prng().Below(site_.nodes());
  if (killing_ && node == victim_) return std::nullopt;
  const size_t edges = failover_edges_;
  const int counted = killing_ ? 0 : 1;
  calls_ += counted;
  const auto asked = asked_.insert(node);
  Reply reply = links[node].Call(command);
  asked_.erase(asked);
  calls_ -= counted;
  if (!reply.IsError()) return reply;
  const std::string_view code = ErrorCode(reply.text);
  const bool troubled = edges % 2 == 1 || edges != failover_edges_;
  if (!troubled || (code != "CLUSTERDOWN" && code != "LOADING")) site_.JudgeError(node, reply.text);
  return std::nullopt;
}

void MovingCluster::MoveSlot(size_t tag, bool by_key, const std::function<void()>& between) {
  const uint16_t slot = KeySlot(Tag(tag)).value;
  const size_t to = (owners_[tag] + 1 + site_.prng().Below(shards_.size() - 1)) % shards_.size();
  Link source(site_, PrimaryOf(tag));
  Link target(site_, shards_[to].primary);
  const std::string source_id = source.Call("CLUSTER MYID").text;
  const std::string target_id = target.Call("CLUSTER MYID").text;
  // It refuses the slot while it still deletes the keys of an earlier move.
  site_.Await(CheckId::kErrorsJustified, kMovedWithin, [&] {
    return target.Info("cluster", "slot_migrations_out") == "0" ? "" : "a move does not end";
  });
  if (by_key) {
    target.Call(Args("CLUSTER SETSLOT {} IMPORTING {}", slot, source_id));
    source.Call(Args("CLUSTER SETSLOT {} MIGRATING {}", slot, target_id));
    for (Reply keys;
         !(keys = source.Call(Args("CLUSTER GETKEYSINSLOT {} 1", slot))).elements.empty();) {
      between();
      source.Call(Args("MIGRATE {} {} {} 0 5000{}", site_.host(target.node()).node()->ip(),
                       kServerPort, keys.elements[0].text,
                       site_.settings().users ? " AUTH2 admin admin-password" : ""));
    }
    target.Call(Args("CLUSTER SETSLOT {} NODE {}", slot, target_id));
    source.Call(Args("CLUSTER SETSLOT {} NODE {}", slot, target_id));
  } else {
    source.Call(Args("CLUSTER MIGRATESLOTS SLOTSRANGE {0} {0} NODE {1}", slot, target_id));
  }
  owners_[tag] = to;
  AwaitOwner(tag);
}

void MovingCluster::AwaitOwner(size_t tag) {
  for (Link& link : NewLinks()) {
    site_.Await(CheckId::kErrorsJustified, kMovedWithin, [&] {
      const Reply reply = link.Call(Words{"DEL", Tag(tag)});
      const bool moved = reply.IsError() && ErrorCode(reply.text) == "MOVED";
      const bool right = moved ? reply.text.ends_with(" " + site_.AddressOf(PrimaryOf(tag)))
                               : !reply.IsError() && link.node() == PrimaryOf(tag);
      return right ? "" : fmt::format("node{} replies {}", link.node(), reply.text);
    });
  }
}

void MovingCluster::FailOver(size_t tag, bool kills, const Words& probe) {
  ++failover_edges_;
  ShardNodes& shard = shards_[owners_[tag]];
  Link replica(site_, shard.replica);
  if (kills) {  // replication is asynchronous, so the replica has to catch up first
    killing_ = true;
    victim_ = shard.primary;
    site_.Await(CheckId::kConnection, kMovedWithin,
                [&] { return calls_ == 0 && !asked_.contains(victim_) ? "" : "a command hangs"; });
    AwaitReplica(site_, shard.primary, shard.replica);
    site_.Kill(shard.primary);
  } else {
    // A replica refuses the order until its bus link to a restarted primary is up again.
    Link order(site_, shard.replica, Link::Errors::kAllPass);
    site_.Await(CheckId::kErrorsJustified, kMovedWithin, [&] {
      const Reply reply = order.Call("CLUSTER FAILOVER");
      if (!reply.IsError()) return std::string();
      if (!reply.text.contains("Master is down"))
        site_.Abort(CheckId::kErrorsJustified, reply.text);
      return reply.text;
    });
  }
  site_.Await(CheckId::kErrorsJustified, kMovedWithin,
              [&] { return replica.Info("replication", "role") == "master" ? "" : "no failover"; });
  std::swap(shard.primary, shard.replica);
  if (kills) site_.Start(shard.replica);
  AwaitReplica(site_, shard.primary, shard.replica);
  for (size_t each = 0; each < owners_.size(); ++each) AwaitOwner(each);
  for (Link& link : probe.empty() ? Links() : NewLinks()) {
    site_.Await(CheckId::kErrorsJustified, kMovedWithin, [&] {
      const Reply reply = link.Call(probe);
      return reply.IsError() ? reply.text : "";
    });
  }
  killing_ = false;
  ++failover_edges_;
}

void MovingCluster::AwaitReplicas() {
  for (const ShardNodes& shard : shards_) AwaitReplica(site_, shard.primary, shard.replica);
}

}  // namespace norn::scenarios::workloads
