#include "scenarios/testbed/workloads/cluster/lasting_faults.h"

#include <fmt/format.h>

#include "engine/base/check.h"

namespace norn::scenarios::workloads {

void LastingFaults::Cut(size_t one, size_t other, uint16_t port) {
  CHECK(one != other);
  Note(fmt::format("cut between {} and {}, at {}", site_.AddressOf(one), site_.AddressOf(other),
                   port == 0 ? "every port" : fmt::format("port {}", port)));
  site_.Outside([&] {
    faults::Directions both;
    faults::AddBothWays(site_.host(one).node()->index(), site_.host(other).node()->index(), &both);
    cuts_.push_back({one, other, wires_.Add(both, {.blocked = true, .port = port})});
  });
}

void LastingFaults::Crash(size_t node, bool for_good) {
  CHECK(Runs(node));
  const bool host_alive = site_.prng().OneIn(2);
  Note(fmt::format("{} {}{}", site_.AddressOf(node), host_alive ? "is killed" : "falls silent",
                   for_good ? " for good" : ""));
  crashed_.insert(node);
  if (for_good) lost_.insert(node);
  site_.Outside([&] {
    site_.host(node).Crash({.host_alive = host_alive, .unsynced = sim::UnsyncedFate::kAll});
  });
}

void LastingFaults::FillDisk(size_t node) {
  Note(fmt::format("the disk of {} is full", site_.AddressOf(node)));
  full_disks_.insert(node);
  site_.SetDiskFull(node, true);
}

bool LastingFaults::RepairLinks(size_t node) {
  size_t repaired = 0;
  site_.Outside([&] {
    repaired = std::erase_if(cuts_, [&](const CutLink& cut) {
      const bool is_of_node = cut.one == node || cut.other == node;
      if (is_of_node) wires_.Remove(cut.rule);
      return is_of_node;
    });
  });
  if (repaired > 0) Note(fmt::format("the links of {} are repaired", site_.AddressOf(node)));
  return repaired > 0;
}

bool LastingFaults::Restart(size_t node) {
  if (Runs(node) || lost_.contains(node)) return false;
  FreeDisk(node);  // a node that cannot start says why, and the status has no part in that
  Note(fmt::format("{} is started", site_.AddressOf(node)));
  site_.Start(node);
  crashed_.erase(node);
  return true;
}

bool LastingFaults::FreeDisk(size_t node) {
  if (full_disks_.erase(node) == 0) return false;
  Note(fmt::format("the disk of {} is freed", site_.AddressOf(node)));
  site_.SetDiskFull(node, false);
  return true;
}

std::vector<size_t> LastingFaults::RunningNodes() const {
  std::vector<size_t> nodes = site_.PresentNodes();
  std::erase_if(nodes, [this](size_t node) { return !Runs(node); });
  return nodes;
}

void LastingFaults::Note(const std::string& line) {
  account_ +=
      fmt::format("  {:.3f} s: {}\n", static_cast<double>(site_.world().now().ns) / 1e9, line);
}

}  // namespace norn::scenarios::workloads
