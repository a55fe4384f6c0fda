#include "faults/network_faults.h"

#include <algorithm>
#include <vector>

namespace norn::faults {
namespace {

// After a client's patience everybody has noticed what they will notice.
constexpr Duration kNotice = Duration::Seconds(1);

// Of more than half: all.
uint64_t OneInOf(int64_t percent) {
  return percent <= 0 ? 0 : std::max<uint64_t>(1, 100 / static_cast<uint64_t>(percent));
}

}  // namespace

NetworkFaults::NetworkFaults(const Targets& targets, MachineSet& machines, FaultTracker& tracker)
    : targets_(targets),
      machines_(machines),
      tracker_(tracker),
      own_wires_(targets_.world->fabric()),
      wires_(targets_.wires != nullptr ? *targets_.wires : own_wires_) {}

bool NetworkFaults::Fire(const PlannedFault& fault) {
  switch (fault.kind) {
    case FaultKind::kReset:
      return FireReset(fault);
    case FaultKind::kSlowLink:
      return FireSlowLink(fault);
    case FaultKind::kHalfOpen:
      return FireHalfOpen(fault);
    case FaultKind::kPartition:
      return FirePartition(fault);
    case FaultKind::kPartitionBoth:
    case FaultKind::kLoss:
    case FaultKind::kBandwidth:
      return FireWholeLink(fault);
    case FaultKind::kPartialPartition:
      return FirePartialPartition(fault);
    case FaultKind::kSplit:
      return FireSplit(fault);
    case FaultKind::kMajoritiesRing:
      return FireMajoritiesRing(fault);
    case FaultKind::kIsolate:
      return FireIsolate(fault);
    case FaultKind::kSwizzle:
      return FireSwizzle(fault);
    case FaultKind::kRefused:
      return FireRefused(fault);
    case FaultKind::kCorrupt:
      return FireCorrupt(fault);
    case FaultKind::kClientsCut:
      return FireClientsCut(fault);
    default:
      return false;
  }
}

void NetworkFaults::Heal() {
  while (!faulty_links_.empty()) {
    const Link link = faulty_links_.begin()->second.link;
    RestoreLink(link);
  }
  ++heals_;
}

// ---- the link that a fault selects ----

// In the order (1, 0), (2, 0), (2, 1), (3, 0) ...
NetworkFaults::Link NetworkFaults::PairNumber(uint64_t number) const {
  size_t i = 1;
  for (uint64_t left = number; left >= i; ++i) left -= i;
  const uint64_t before = uint64_t{i} * (i - 1) / 2;
  const auto j = static_cast<size_t>(number - before);
  return {ClientLinks() + number, targets_.machines[i].node->index(),
          targets_.machines[j].node->index()};
}

NetworkFaults::Link NetworkFaults::ClientNumber(uint64_t number) const {
  const Bystander& client = targets_.clients[number % targets_.clients.size()];
  const Machine& machine = targets_.machines[number / targets_.clients.size()];
  return {number, client.host->index(), machine.node->index(), &client};
}

uint64_t NetworkFaults::ClientLinks() const {
  return targets_.clients.size() * (targets_.clients_reach_all ? targets_.machines.size() : 1);
}

// Those of clients come first.
std::optional<NetworkFaults::Link> NetworkFaults::LinkOf(const PlannedFault& fault) const {
  const uint64_t clients = ClientLinks();
  const uint64_t machines = targets_.machines.size();
  const uint64_t links = clients + machines * (machines - 1) / 2;
  if (links == 0) return std::nullopt;
  const uint64_t number = PickOf(fault.target, links);
  return number < clients ? ClientNumber(number) : PairNumber(number - clients);
}

std::optional<NetworkFaults::Link> NetworkFaults::PairOf(const PlannedFault& fault) const {
  const uint64_t machines = targets_.machines.size();
  if (machines < 2) return std::nullopt;
  return PairNumber(PickOf(fault.target, machines * (machines - 1) / 2));
}

std::optional<NetworkFaults::Link> NetworkFaults::HealthyLinkOf(const PlannedFault& fault) const {
  std::optional<Link> link = LinkOf(fault);
  if (link && faulty_links_.contains(link->number)) return std::nullopt;
  return link;
}

// ---- one connection, or one direction of a link ----

bool NetworkFaults::FireReset(const PlannedFault& fault) {
  sim::Fabric& fabric = targets_.world->fabric();
  const std::vector<uint64_t> connections = fabric.Connections();
  if (connections.empty()) return false;
  const uint64_t before = fabric.counters().resets_seen;
  if (!fabric.Reset(connections[fault.target % connections.size()])) return false;
  if (fabric.counters().resets_seen > before) tracker_.CountEffect(FaultKind::kReset);
  return true;
}

bool NetworkFaults::FireHalfOpen(const PlannedFault& fault) {
  sim::Fabric& fabric = targets_.world->fabric();
  const std::vector<uint64_t> connections = fabric.Connections();
  if (connections.empty()) return false;
  const uint64_t connection = connections[fault.target % connections.size()];
  const sim::End vanishing = fault.other ? sim::End::kClient : sim::End::kServer;
  const uint64_t lost = ConnectionsLost();
  if (!fabric.HalfOpen(connection, vanishing)) return false;
  const uint64_t swallowed = fabric.counters().bytes_swallowed;
  tracker_.After(targets_.client_patience + kNotice, [this, swallowed, lost] {
    const bool sent_into_nothing = targets_.world->fabric().counters().bytes_swallowed > swallowed;
    if (ConnectionsLost() > lost || sent_into_nothing) tracker_.CountEffect(FaultKind::kHalfOpen);
  });
  return true;
}

uint64_t NetworkFaults::ConnectionsLost() const {
  uint64_t lost = 0;
  for (const Bystander& client : targets_.clients) lost += client.connections_lost();
  return lost;
}

// Clients can tell whether they got an answer; of machines it is known only that they talked.
bool NetworkFaults::FireSlowLink(const PlannedFault& fault) {
  const std::optional<Link> link = HealthyLinkOf(fault);
  if (!link) return false;
  Ail(*link, fault.other, {.latency = fault.latency});
  const auto answers = [this, client = link->client, way = OneWay(*link, fault.other)] {
    return client != nullptr ? client->pipelines()
                             : targets_.world->fabric().CountersOf(way.from, way.to).sent;
  };
  tracker_.After(fault.lasts, [this, link = *link, answers, before = answers()] {
    RestoreLink(link);
    if (answers() > before) tracker_.CountEffect(FaultKind::kSlowLink);
  });
  return true;
}

bool NetworkFaults::FirePartition(const PlannedFault& fault) {
  const std::optional<Link> link = HealthyLinkOf(fault);
  if (!link) return false;
  Ail(*link, fault.other, {.blocked = true});
  const Direction way = OneWay(*link, fault.other);
  const uint64_t held = targets_.world->fabric().CountersOf(way.from, way.to).held;
  tracker_.After(fault.lasts, [this, link = *link, way, held] {
    const bool held_some = targets_.world->fabric().CountersOf(way.from, way.to).held > held;
    if (held_some) tracker_.CountEffect(FaultKind::kPartition);
    RestoreLink(link);
  });
  return true;
}

Direction NetworkFaults::OneWay(const Link& link, bool other) const {
  return other ? Direction{link.host, link.server} : Direction{link.server, link.host};
}

void NetworkFaults::Ail(const Link& link, bool other, const Ailment& ailment) {
  faulty_links_[link.number] = {link, wires_.Add({OneWay(link, other)}, ailment)};
}

void NetworkFaults::RestoreLink(const Link& link) {
  const auto active = faulty_links_.extract(link.number);
  if (active.empty()) return;
  Directions both;
  AddBothWays(link.host, link.server, &both);
  wires_.Remove(active.mapped().ailment, both);
}

// ---- faults that the tracker ends ----

// Noticed if that counter of those directions moved.
bool NetworkFaults::Ail(const PlannedFault& fault, Directions directions, const Ailment& ailment,
                        uint64_t sim::LinkCounters::*counter) {
  if (directions.empty()) return false;
  const Wires::Id id = wires_.Add(std::move(directions), ailment);
  tracker_.Track(
      fault.kind, fault.lasts, [this, id, counter] { return wires_.Met(id).*counter > 0; },
      [this, id] { wires_.Remove(id); });
  return true;
}

bool NetworkFaults::Cut(const PlannedFault& fault, Directions directions) {
  return Ail(fault, std::move(directions), {.blocked = true}, &sim::LinkCounters::held);
}

bool NetworkFaults::FireWholeLink(const PlannedFault& fault) {
  const std::optional<Link> link = LinkOf(fault);
  if (!link) return false;
  Directions both;
  AddBothWays(link->host, link->server, &both);
  if (fault.kind == FaultKind::kPartitionBoth) return Cut(fault, std::move(both));
  if (fault.amount <= 0) return false;
  if (fault.kind == FaultKind::kLoss) {
    return Ail(fault, std::move(both),
               {.late_one_in = OneInOf(fault.amount), .late = fault.latency},
               &sim::LinkCounters::late);
  }
  return Ail(fault, std::move(both), {.bytes_per_second = static_cast<uint64_t>(fault.amount)},
             &sim::LinkCounters::transmit_ns);
}

bool NetworkFaults::FirePartialPartition(const PlannedFault& fault) {
  const std::optional<Link> pair = PairOf(fault);
  if (!pair) return false;
  Directions both;
  AddBothWays(pair->host, pair->server, &both);
  return Cut(fault, std::move(both));
}

Directions NetworkFaults::AcrossSides() const {
  Directions across;
  for (size_t i = 0; i < machines_.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      const Machine& one = *machines_[i].machine;
      const Machine& other = *machines_[j].machine;
      if (!one.side || !other.side || one.side() == other.side()) continue;
      AddBothWays(machines_[i].index(), machines_[j].index(), &across);
    }
  }
  return across;
}

// Any size from one to half of them.
bool NetworkFaults::FireSplit(const PlannedFault& fault) {
  if (fault.other) {
    Directions sides = AcrossSides();
    if (!sides.empty()) return Cut(fault, std::move(sides));
  }
  const MachineList shuffled = machines_.Shuffled(fault);
  if (shuffled.size() < 2) return false;
  Prng prng = PrngFor(fault).Fork();
  const size_t few = 1 + static_cast<size_t>(prng.Below(shuffled.size() / 2));
  Directions across;
  for (size_t i = 0; i < few; ++i) {
    for (size_t j = few; j < shuffled.size(); ++j) {
      AddBothWays(shuffled[i]->index(), shuffled[j]->index(), &across);
    }
  }
  return Cut(fault, std::move(across));
}

// In a ring each talks to its nearest neighbours only, as many on both sides as make a majority with itself.
bool NetworkFaults::FireMajoritiesRing(const PlannedFault& fault) {
  const MachineList ring = machines_.Shuffled(fault);
  const size_t reach = (ring.size() / 2 + 1) / 2;
  Directions far;
  for (size_t i = 0; i < ring.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      const size_t apart = std::min(i - j, ring.size() - (i - j));
      if (apart > reach) AddBothWays(ring[i]->index(), ring[j]->index(), &far);
    }
  }
  return Cut(fault, std::move(far));
}

Directions NetworkFaults::AwayFromOthers(const MachineState& one) const {
  Directions away;
  for (const MachineState& state : machines_) {
    if (&state != &one) AddBothWays(one.index(), state.index(), &away);
  }
  return away;
}

Directions NetworkFaults::AwayFromClients(const MachineState& one) const {
  Directions away;
  for (const Bystander& client : targets_.clients) {
    AddBothWays(one.index(), client.host->index(), &away);
  }
  return away;
}

bool NetworkFaults::FireIsolate(const PlannedFault& fault) {
  const MachineState& state = machines_.Aim(fault);
  Directions away = AwayFromOthers(state);
  if (away.empty()) return false;
  const Directions clients = fault.other ? AwayFromClients(state) : Directions{};
  away.insert(away.end(), clients.begin(), clients.end());
  return Cut(fault, std::move(away));
}

bool NetworkFaults::FireClientsCut(const PlannedFault& fault) {
  return Cut(fault, AwayFromClients(machines_.Aim(fault)));
}

// They go in the first half of the time, and return in the second.
bool NetworkFaults::FireSwizzle(const PlannedFault& fault) {
  MachineList chosen = machines_.Shuffled(fault);
  if (chosen.size() < 2 || fault.amount <= 0) return false;
  chosen.resize(std::min(chosen.size(), static_cast<size_t>(fault.amount)));
  const auto count = static_cast<int64_t>(chosen.size());
  Prng prng = PrngFor(fault).Fork();
  std::vector<int64_t> turns;  // of returning
  for (int64_t i = 0; i < count; ++i) {
    const auto at = static_cast<std::ptrdiff_t>(prng.Below(turns.size() + 1));
    turns.insert(turns.begin() + at, i + 1);
  }
  const auto met = std::make_shared<bool>(false);
  const Duration half = fault.lasts / 2;
  for (int64_t i = 0; i < count; ++i) {
    const Duration begin = half * i / count;
    const Duration end = half + half * turns[static_cast<size_t>(i)] / count;
    const MachineState* const one = chosen[static_cast<size_t>(i)];
    tracker_.After(begin, [this, one, met, heals = heals_, span = end - begin] {
      if (heals == heals_) CutInTurn(*one, span, met);
    });
  }
  return true;
}

// All that do it together have one effect.
void NetworkFaults::CutInTurn(const MachineState& one, Duration span,
                              const std::shared_ptr<bool>& met) {
  const Wires::Id id = wires_.Add(AwayFromOthers(one), {.blocked = true});
  const auto first_met = [this, id, met] {
    const bool first = !*met && wires_.Met(id).held > 0;
    *met |= first;
    return first;
  };
  tracker_.Track(FaultKind::kSwizzle, span, first_met, [this, id] { wires_.Remove(id); });
}

bool NetworkFaults::FireRefused(const PlannedFault& fault) {
  MachineState& state = machines_.Aim(fault);
  bool& active = state.active(fault.kind);
  if (active) return false;
  active = true;
  sim::Fabric& fabric = targets_.world->fabric();
  const sim::NodeIndex node = state.index();
  fabric.Refuse(node, true);
  const uint64_t before = fabric.RefusalsOf(node);
  tracker_.Track(
      fault.kind, fault.lasts, [&fabric, node, before] { return fabric.RefusalsOf(node) > before; },
      [&fabric, &active, node] {
        fabric.Refuse(node, false);
        active = false;
      });
  return true;
}

bool NetworkFaults::FireCorrupt(const PlannedFault& fault) {
  const std::optional<Link> pair = PairOf(fault);
  if (!pair || targets_.bus_port == 0 || fault.amount <= 0) return false;
  const sim::NodeIndex from = fault.other ? pair->host : pair->server;
  const sim::NodeIndex to = fault.other ? pair->server : pair->host;
  if (!corrupt_.emplace(from, to).second) return false;
  sim::Fabric& fabric = targets_.world->fabric();
  fabric.CorruptNext(from, to,
                     {static_cast<uint64_t>(fault.amount), targets_.bus_port, PrngFor(fault)});
  const uint64_t before = fabric.CountersOf(from, to).corrupted;
  tracker_.Track(
      fault.kind, fault.lasts,
      [&fabric, from, to, before] { return fabric.CountersOf(from, to).corrupted > before; },
      [this, &fabric, from, to] {
        fabric.CorruptNext(from, to, {});
        corrupt_.erase({from, to});
      });
  return true;
}

}  // namespace norn::faults
