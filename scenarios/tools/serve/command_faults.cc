#include "scenarios/tools/serve/command_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <optional>
#include <string>
#include <utility>

namespace norn::scenarios {
namespace {

// With `appendfsync everysec`, a write is synced by then.
constexpr Duration kLogSyncedAfter = Duration::Millis(1200);
// On top of some node timeouts: an election that has failed is repeated by then.
constexpr Duration kElectionRetryMax = Duration::Seconds(6);
// A primary waits for a confirmation for a node timeout and at least this long, and replies within the margin.
constexpr Duration kCommitWaitMin = Duration::Seconds(4);
constexpr Duration kCommitWaitMargin = Duration::Millis(250);

// Runs the steps one after another, from the first poll on. Their answers are ignored: a test may have faults of its own, under which
// the cluster does not settle.
OrderPending InSequence(std::vector<std::function<OrderPending()>> steps) {
  return [steps = std::move(steps), next = size_t{0},
          current = OrderPending()]() mutable -> std::optional<OrderAnswer> {
    while (current == nullptr || current()) {
      if (next == steps.size()) return OrderAnswer{};
      current = steps[next++]();
    }
    return std::nullopt;
  };
}

OrderPending DoneWhen(std::function<bool()> done) {
  return [done = std::move(done)] { return done() ? std::optional(OrderAnswer{}) : std::nullopt; };
}

Trap TrapOfPoint(const FaultPoint& point) {
  using Kind = CommandFault::Kind;
  const Kind kind = point.fault->kind;
  Trap trap;
  trap.said = "fault " + point.Text();
  trap.number = point.number;
  if (kind == Kind::kDropRequest) trap.action = Trap::Action::kCutRequest;
  if (kind == Kind::kDropReply || kind == Kind::kKillAfter) trap.action = Trap::Action::kCutReply;
  return trap;
}

}  // namespace

struct CommandFaults::Victim {
  size_t primary = 0;
  std::vector<size_t> replicas;
  std::optional<faults::Wires::Id> blocked;
  bool syncs_slowly = false;
  bool crashed = false;
};

void CommandFaults::Set(const FaultPoint& point) {
  Trap trap = TrapOfPoint(point);
  if (point.fault->kind == CommandFault::Kind::kLateReply)
    trap.reply_delay = cluster_.form().fault_time;
  trap.work = [this, point](size_t node) { return InSequence(StepsOf(point, VictimOf(node))); };
  cluster_.relay().Set(std::move(trap));
}

CommandFaults::Steps CommandFaults::StepsOf(const FaultPoint& point, const VictimPtr& victim) {
  using Kind = CommandFault::Kind;
  switch (point.fault->kind) {
    case Kind::kKillBefore:
    case Kind::kKillAfter:
      return {Settle(), Crash(victim, sim::UnsyncedFate::kAll), Recover(victim)};
    case Kind::kLoseWrite:
    case Kind::kLoseLater: {
      const uint64_t last = point.number + (point.fault->kind == Kind::kLoseLater ? 1 : 0);
      return {MakeDurable(victim), DelayDurability(victim), CrashAtReply(point, last, victim)};
    }
    case Kind::kOutage:
      return {Settle(), Crash(victim, sim::UnsyncedFate::kAll), BeginOutage(victim)};
    case Kind::kStaleRead:
      return {Settle(), DelayDurability(victim)};
    case Kind::kUncommitted:
      return {Settle(), BlockConfirmations(victim)};
    case Kind::kDropReply:
    case Kind::kDropRequest:
    case Kind::kLateReply:
      break;  // the relay does all of it
  }
  return {};
}

CommandFaults::VictimPtr CommandFaults::VictimOf(size_t node) const {
  auto victim = std::make_shared<Victim>();
  victim->primary = cluster_.PrimaryOf(node).value_or(node);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.PrimaryOf(i) == victim->primary) victim->replicas.push_back(i);
  }
  return victim;
}

CommandFaults::Step CommandFaults::Settle() {
  return [this] {
    const Duration limit = cluster_.node_timeout() * 6 + kElectionRetryMax;
    return cluster_.relay().hands().give({"wait", "settled", fmt::format("{}ms", limit.millis())});
  };
}

CommandFaults::Step CommandFaults::MakeDurable(const VictimPtr& victim) {
  if (!victim->replicas.empty()) return Settle();
  return [this] {
    return DoneWhen([this, at = cluster_.now() + kLogSyncedAfter] { return cluster_.now() >= at; });
  };
}

CommandFaults::Step CommandFaults::DelayDurability(const VictimPtr& victim) {
  return [this, victim] {
    // Short enough that the primary keeps its lease. For an idle client it is stretched to the fault's time.
    const Duration fault_time = cluster_.form().fault_time;
    const Duration delay = std::min(cluster_.node_timeout() / 4, fault_time);
    cluster_.SetIdleSpeed(delay.seconds() / fault_time.seconds());
    Block(*victim, {victim->primary});
    victim->syncs_slowly = victim->replicas.empty();
    if (victim->syncs_slowly) {
      sim::DiskOptions slow;
      slow.sync_latency = {delay, delay, 1};
      cluster_.host(victim->primary).disk().SetOptions(slow);
    }
    // An unblocked link delivers what it has held, so after a crash it stays blocked until the failover.
    cluster_.world().After(delay, [this, victim] {
      if (!victim->crashed) EndDelay(*victim);
    });
    return nullptr;
  };
}

CommandFaults::Step CommandFaults::CrashAtReply(const FaultPoint& point, uint64_t number,
                                                const VictimPtr& victim) {
  Trap trap = TrapOfPoint(point);
  trap.number = number;
  trap.action = Trap::Action::kAfter;
  trap.work = [this, victim](size_t /*node*/) {
    const bool power_fails = victim->replicas.empty();
    return InSequence(
        {KeepConnections(victim),
         Crash(victim, power_fails ? sim::UnsyncedFate::kNone : sim::UnsyncedFate::kAll),
         Recover(victim)});
  };
  return [this, trap] {
    cluster_.relay().Set(trap);
    return nullptr;
  };
}

CommandFaults::Step CommandFaults::KeepConnections(const VictimPtr& victim) {
  return [this, victim] {
    const Offer offer = cluster_.form().offer;
    if (offer == Offer::kSingle) cluster_.relay().Detach(0);
    if (offer == Offer::kShard) cluster_.relay().Detach(cluster_.size());
    if (offer == Offer::kEndpoint) cluster_.relay().Detach(cluster_.size() + victim->primary);
    return nullptr;
  };
}

CommandFaults::Step CommandFaults::Crash(const VictimPtr& victim, sim::UnsyncedFate unsynced) {
  return [this, victim, unsynced] {
    victim->crashed = true;
    if (cluster_.host(victim->primary).node()->state() == sim::NodeState::kDown) return nullptr;
    cluster_.Note(fmt::format("{} crashes", cluster_.port(victim->primary)));
    cluster_.Kill(victim->primary, {.host_alive = true, .unsynced = unsynced});
    return nullptr;
  };
}

CommandFaults::Step CommandFaults::BeginOutage(const VictimPtr& victim) {
  return [this, victim] {
    std::vector<size_t> all(cluster_.size());
    std::iota(all.begin(), all.end(), 0);
    Block(*victim, all);
    cluster_.SetIdleSpeed(1);
    // Clients wait during the election, so that the outage has the same length in each run.
    cluster_.world().After(cluster_.form().fault_time, [this, victim] {
      EndDelay(*victim);
      cluster_.relay().HoldCommands(InSequence({Recover(victim)}));
    });
    return nullptr;
  };
}

CommandFaults::Step CommandFaults::BlockConfirmations(const VictimPtr& victim) {
  return [this, victim] {
    faults::Directions inbound;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (i == victim->primary) continue;
      inbound.push_back(
          {cluster_.host(i).node()->index(), cluster_.host(victim->primary).node()->index()});
    }
    if (inbound.empty()) return nullptr;
    victim->blocked = wires_.Add(std::move(inbound), {.blocked = true});
    const Duration span = std::max(cluster_.node_timeout(), kCommitWaitMin) + kCommitWaitMargin;
    cluster_.world().After(span, [this, victim] { EndDelay(*victim); });
    // The client's next command finds a healthy shard, so that this is not an outage too.
    const Step await_end = [victim] { return DoneWhen([victim] { return !victim->blocked; }); };
    cluster_.relay().HoldCommands(InSequence({await_end, Recover(victim)}));
    return nullptr;
  };
}

CommandFaults::Step CommandFaults::PromoteUnelected(const VictimPtr& victim) {
  CHECK(!victim->replicas.empty());
  return [this, victim]() -> OrderPending {
    // With synchronous replication, the shard waits for the node that has the write.
    const bool elected = std::ranges::any_of(
        victim->replicas, [this](size_t node) { return cluster_.IsPrimary(node); });
    if (elected || !victim->blocked || cluster_.HasSyncReplicas()) return nullptr;
    return cluster_.relay().hands().give(
        {"takeover", std::to_string(cluster_.port(victim->replicas.front()))});
  };
}

CommandFaults::Step CommandFaults::Recover(const VictimPtr& victim) {
  const Step restart = [this, victim] {
    EndDelay(*victim);
    cluster_.Restart(victim->primary);
    return nullptr;
  };
  const Step await_writes = [this] {
    return DoneWhen([this, until = cluster_.now() + cluster_.node_timeout() + kElectionRetryMax] {
      return cluster_.PrimariesTakeWrites() || cluster_.now() >= until;
    });
  };
  // A promoted replica still reads what reaches its link within a moment.
  const Step await_link_end = [this, victim] {
    return DoneWhen([this, victim, at = cluster_.now() + Duration::Millis(50)] {
      return !victim->blocked || cluster_.now() >= at;
    });
  };
  Steps steps = {restart, Settle(), await_writes};
  if (!victim->replicas.empty())
    steps.insert(steps.begin(), {Settle(), PromoteUnelected(victim), await_link_end});
  return [steps] { return InSequence(steps); };
}

// Blocks the links between the victim's replicas and those nodes.
void CommandFaults::Block(Victim& victim, const std::vector<size_t>& others) {
  CHECK(!victim.blocked);
  faults::Directions directions;
  for (const size_t replica : victim.replicas) {
    for (const size_t other : others) {
      if (other <= replica && std::ranges::count(victim.replicas, other) > 0) continue;
      faults::AddBothWays(cluster_.host(replica).node()->index(),
                          cluster_.host(other).node()->index(), &directions);
    }
  }
  if (!directions.empty()) victim.blocked = wires_.Add(std::move(directions), {.blocked = true});
}

void CommandFaults::EndDelay(Victim& victim) {
  if (const auto id = std::exchange(victim.blocked, std::nullopt)) wires_.Remove(*id);
  if (std::exchange(victim.syncs_slowly, false))
    cluster_.host(victim.primary).disk().SetOptions({});
  cluster_.SetIdleSpeed(std::nullopt);
}

}  // namespace norn::scenarios
