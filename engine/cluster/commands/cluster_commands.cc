// Who carries out which order, and the orders that change membership, roles and epochs.

#include "engine/cluster/commands/cluster_commands.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/cluster/commands/cluster_command_rows.h"
#include "engine/command/errors.h"
#include "engine/command/replies.h"
#include "engine/config/table.h"
#include "engine/config/validate.h"

namespace norn::cluster {
namespace {

namespace cc = cluster_command;

struct Row {
  ClusterOrder order;
  void (*run)(const ClusterCall& call);
  AnswerWhen answer = AnswerWhen::kSaved;
  size_t words_max =
      SIZE_MAX;  // of an order with optional words; the command table knows the fewest
};

constexpr AnswerWhen kSaved = AnswerWhen::kSaved;
constexpr AnswerWhen kAtOnce = AnswerWhen::kAtOnce;

// By order. Migrations of slots are carried out by somebody else.
constexpr Row kRows[] = {
    {ClusterOrder::kAddSlots, cc::AddSlots, kAtOnce},
    {ClusterOrder::kAddSlotsRange, cc::AddSlotsRange, kAtOnce},
    {ClusterOrder::kBumpEpoch, cc::BumpEpoch},
    {ClusterOrder::kCountFailureReports, cc::CountFailureReports, kAtOnce},
    {ClusterOrder::kCountKeysInSlot, cc::CountKeysInSlot, kAtOnce},
    {ClusterOrder::kDelSlots, cc::DelSlots, kAtOnce},
    {ClusterOrder::kDelSlotsRange, cc::DelSlotsRange, kAtOnce},
    {ClusterOrder::kFailover, cc::Failover, kSaved, 5},
    {ClusterOrder::kFlushSlots, cc::FlushSlots, kAtOnce},
    {ClusterOrder::kForget, cc::Forget},
    {ClusterOrder::kGetKeysInSlot, cc::GetKeysInSlot, kAtOnce},
    {ClusterOrder::kInfo, cc::Info, kAtOnce},
    {ClusterOrder::kKeySlot, cc::KeySlot, kAtOnce},
    {ClusterOrder::kLinks, cc::Links, kAtOnce},
    {ClusterOrder::kMeet, cc::Meet, kSaved, 5},
    {ClusterOrder::kMyId, cc::MyId, kAtOnce},
    {ClusterOrder::kMyShardId, cc::MyShardId, kAtOnce},
    {ClusterOrder::kNodes, cc::Nodes, kAtOnce},
    {ClusterOrder::kReplicas, cc::Replicas, kAtOnce},
    {ClusterOrder::kReplicate, cc::Replicate, kSaved, 4},
    {ClusterOrder::kReset, cc::Reset, kSaved, 3},
    {ClusterOrder::kSaveConfig, cc::SaveConfig},
    {ClusterOrder::kSetConfigEpoch, cc::SetConfigEpoch},
    {ClusterOrder::kSetSlot, cc::SetSlot},
    {ClusterOrder::kShards, cc::Shards, kAtOnce},
    {ClusterOrder::kSlotStats, cc::SlotStats, kAtOnce},
    {ClusterOrder::kSlots, cc::Slots, kAtOnce},
    {ClusterOrder::kScan, cc::ClusterScan, kAtOnce},
};

constexpr int64_t kPortMax = 65535;
constexpr int64_t kBusPortOffset = 10000;

bool IsPort(int64_t value) { return value > 0 && value <= kPortMax; }

bool IsIp(std::string_view text) {
  const config::Options& unused = config::Defaults();
  return !text.empty() &&
         (config::CheckIpv4(unused, text).empty() || config::CheckIpv6(unused, text).empty());
}

}  // namespace

std::string_view SingleShardRefusal(const Member& member, ClusterOrder order) {
  if (!member.options().single_shard) return {};
  const Topology& view = member.view();
  switch (order) {
    case ClusterOrder::kAddSlots:
    case ClusterOrder::kAddSlotsRange:
      for (const auto& [id, node] : view.nodes()) {
        if (!node.owns_slots() || &node == &view.self()) continue;
        return "ERR cluster-single-shard allows no second shard: another node owns slots";
      }
      return {};
    case ClusterOrder::kMigrateSlots:
    case ClusterOrder::kSetSlot:
    case ClusterOrder::kSyncSlots:
      return "ERR cluster-single-shard allows no second shard: slots cannot move";
    case ClusterOrder::kCountKeysInSlot:
    case ClusterOrder::kGetKeysInSlot:
    case ClusterOrder::kScan:
    case ClusterOrder::kSlotStats:
      return "ERR With cluster-single-shard keys are not kept by slot";
    default:
      return {};
  }
}

void RunClusterCommand(const ClusterCall& call) {
  const Row* const row = std::ranges::find(kRows, call.order, &Row::order);
  CHECK(row != std::end(kRows));
  if (call.words.size() > row->words_max) return cc::ReplySyntax(call);
  call.answer = row->answer;
  row->run(call);
}

namespace cluster_command {

const ClusterNode* NodeAt(const ClusterCall& call, size_t at) {
  const std::optional<NodeId> id = NodeId::Parse(call.words[at]);
  const ClusterNode* node = id ? call.member->view().Find(*id) : nullptr;
  if (node == nullptr) {
    call.reply.Error(fmt::format("ERR Unknown node {}", UpToNul(call.words[at])));
  }
  return node;
}

void ReplySyntax(const ClusterCall& call) {
  constexpr size_t kShownBytesMax = 128;
  call.reply.Error(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try CLUSTER HELP.",
                  UpToNul(call.words[1]).substr(0, kShownBytesMax)));
}

void BumpEpoch(const ClusterCall& call) {
  const bool bumped = call.member.Do(input::BumpEpoch{});
  call.reply.Simple(
      fmt::format("{} {}", bumped ? "BUMPED" : "STILL", call.member->view().self().config_epoch));
}

void CountFailureReports(const ClusterCall& call) {
  const ClusterNode* node = NodeAt(call, 2);
  if (node != nullptr) {
    call.reply.Integer(call.member.Do(input::CountReports{.id = node->id, .now = call.now}));
  }
}

void Failover(const ClusterCall& call) {
  ManualMode mode = ManualMode::kNormal;
  if (call.words.size() > 3) {
    // A primary of Valkey 9 that shuts down sends FORCE REPLICAID <id> to all its replicas.
    const bool names_one = call.words.size() == 5 && WordIs(call.words[3], "replicaid");
    if (!names_one || !call.session.from_primary) return ReplySyntax(call);
    if (call.words[4] != call.member->view().self().id.view()) return call.reply.Ok();
  }
  if (call.words.size() >= 3) {
    if (WordIs(call.words[2], "force")) {
      mode = ManualMode::kForce;
    } else if (WordIs(call.words[2], "takeover")) {
      mode = ManualMode::kTakeover;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  const ClusterNode& self = call.member->view().self();
  const Election& election = call.member->election();
  const auto start = [&] {
    const bool lossy = election.MayLackWrites(mode);
    call.member.Do(input::Failover{.mode = mode, .now = call.now});
    call.reply.Simple(lossy ? "OK This node may lack acknowledged writes: those will be lost"
                            : "OK");
  };
  if (call.member->stop().phase() == StopPhase::kEnding)
    return call.reply.Error("ERR This node is shutting down");
  const bool waits = election.LacksData() || election.holds_back();
  if (waits && mode != ManualMode::kNormal) return start();
  if (mode == ManualMode::kTakeover && election.LacksQuorum(call.now)) return start();
  if (self.is_primary()) {
    return call.reply.Error("ERR You should send CLUSTER FAILOVER to a replica");
  }
  const ClusterNode* primary = call.member->view().Find(self.primary);
  if (primary == nullptr) {
    return call.reply.Error("ERR I'm a replica but my master is unknown to me");
  }
  const bool reachable =
      primary->health != Health::kFailed && call.member->report().LineOf(*primary).connected;
  if (mode == ManualMode::kNormal && !reachable) {
    return call.reply.Error("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
  }
  // Valkey: takes the order, and empties the shard.
  if (mode == ManualMode::kNormal && !self.history.has_data) {
    return call.reply.Error("ERR This replica has no copy of its master's data yet");
  }
  if (mode == ManualMode::kNormal && election.known_set().live() && !call.host.MayJoinSyncSet()) {
    return call.reply.Error(
        "ERR This replica cannot join the in-sync set: set target-sync-replicas and sync-eligible "
        "on it");
  }
  if (mode == ManualMode::kNormal && call.member->data().rebuilds_indexes) {
    return call.reply.Error(
        "ERR This replica is rebuilding its search indexes: wait until INFO has "
        "search_rebuilding_indexes:0, or use CLUSTER FAILOVER FORCE");
  }
  start();
}

void Forget(const ClusterCall& call) {
  const Topology& view = call.member->view();
  const std::optional<NodeId> id = NodeId::Parse(call.words[2]);
  // Another node's order, told by gossip, came first.
  const bool gone = id && view.Find(*id) == nullptr && view.IsForgotten(*id, call.now);
  if (gone) return call.reply.Ok();
  const ClusterNode* node = NodeAt(call, 2);
  if (node == nullptr) return;
  if (node == &view.self()) {
    return call.reply.Error("ERR I tried hard but I can't forget myself...");
  }
  if (view.self().primary == node->id) return call.reply.Error("ERR Can't forget my master!");
  call.member.Do(input::Forget{.id = *id, .now = call.now});
  call.reply.Ok();
}

void Meet(const ClusterCall& call) {
  const std::optional<int64_t> port = ParseInt64(call.words[3]);
  if (!port) {
    return call.reply.Error(
        fmt::format("ERR Invalid base port specified: {}", UpToNul(call.words[3])));
  }
  const bool names_bus = call.words.size() == 5;
  const std::optional<int64_t> bus_port =
      names_bus ? ParseInt64(call.words[4]) : std::min(*port, kPortMax) + kBusPortOffset;
  if (!bus_port) {
    return call.reply.Error(
        fmt::format("ERR Invalid bus port specified: {}", UpToNul(call.words[4])));
  }
  if (!IsIp(call.words[2]) || !IsPort(*port) || !IsPort(*bus_port)) {
    return call.reply.Error(fmt::format("ERR Invalid node address specified: {}:{}",
                                        UpToNul(call.words[2]), UpToNul(call.words[3])));
  }
  const bool tls = call.member->options().tls;
  NodeEndpoint endpoint;
  endpoint.ip = call.words[2];
  (tls ? endpoint.tls_port : endpoint.port) = static_cast<uint16_t>(*port);
  endpoint.bus_port = static_cast<uint16_t>(*bus_port);
  call.member.Do(input::Meet{
      .endpoint = endpoint, .now = call.now, .wall = call.wall});  // false: it is under way already
  call.reply.Ok();
}

void Replicate(const ClusterCall& call) {
  if (call.words.size() == 4) {
    if (!WordIs(call.words[2], "no") || !WordIs(call.words[3], "one")) return ReplySyntax(call);
    if (call.member->view().self().is_primary()) return call.reply.Ok();
    const ClusterShardId shard = ClusterShardId::Random(call.entropy);
    call.member.Do(input::LeaveShard{.fresh_shard = shard, .now = call.now});
    return call.reply.Ok();
  }
  const ClusterNode* node = NodeAt(call, 2);
  if (node == nullptr) return;
  const ClusterNode& self = call.member->view().self();
  if (node == &self) return call.reply.Error("ERR Can't replicate myself");
  if (!node->is_primary()) {
    return call.reply.Error("ERR I can only replicate a master, not a replica.");
  }
  for (const std::string_view refusal : {RefusalOfData(self), RefusalOfData(*node)}) {
    if (self.primary != node->id && !refusal.empty()) return call.reply.Error(refusal);
  }
  if (self.is_primary() && (call.member->view().HoldsSlots(self) || call.keys.KeyCount() > 0)) {
    return call.reply.Error(
        "ERR To set a master the node must be empty and without assigned slots.");
  }
  call.member.Do(input::Replicate{.primary = node->id, .now = call.now});
  call.reply.Ok();
}

void Reset(const ClusterCall& call) {
  bool hard = false;
  if (call.words.size() == 3) {
    hard = WordIs(call.words[2], "hard");
    if (!hard && !WordIs(call.words[2], "soft")) return call.reply.Error(kSyntaxError);
  }
  if (call.member->view().self().is_primary() && call.keys.KeyCount() > 0) {
    return call.reply.Error("ERR CLUSTER RESET can't be called with master nodes containing keys");
  }
  const NodeId id = NodeId::Random(call.entropy);
  const ClusterShardId shard = ClusterShardId::Random(call.entropy);
  call.member.Do(input::Reset{.hard = hard, .fresh_id = id, .fresh_shard = shard, .now = call.now});
  call.reply.Ok();
}

void SaveConfig(const ClusterCall& call) {
  call.member.Do(input::SaveNow{});
  call.reply.Ok();
}

void SetConfigEpoch(const ClusterCall& call) {
  const std::optional<int64_t> epoch = ParseInt64(call.words[2]);
  if (!epoch) return call.reply.Error(kNotAnInteger);
  if (*epoch < 0) {
    return call.reply.Error(fmt::format("ERR Invalid config epoch specified: {}", *epoch));
  }
  if (call.member->report().Lines().size() > 1) {
    return call.reply.Error(
        "ERR The user can assign a config epoch only when the node does not know any other "
        "node.");
  }
  if (call.member->view().self().config_epoch != 0) {
    return call.reply.Error("ERR Node config epoch is already non-zero");
  }
  call.member.Do(input::SetConfigEpoch{.epoch = static_cast<uint64_t>(*epoch)});
  call.reply.Ok();
}

}  // namespace cluster_command
}  // namespace norn::cluster
