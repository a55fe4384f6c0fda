#pragma once
// Faults that stay until a caller repairs them by name, so that wrong advice leaves an outage in place.

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "faults/wires.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

class LastingFaults {
 public:
  explicit LastingFaults(Site& site) : site_(site), wires_(site.world().fabric()) {}

  // Blocks the connections between two nodes to that listening port; 0: to every port.
  void Cut(size_t one, size_t other, uint16_t port);
  // Kills the process, and in half of the cases silences its host. The disk keeps all. With `for_good`, the node cannot start again.
  void Crash(size_t node, bool for_good = false);
  void FillDisk(size_t node);

  // Each returns false if there was nothing to repair, or the node is lost for good.
  bool RepairLinks(size_t node);
  bool Restart(size_t node);
  bool FreeDisk(size_t node);

  bool Runs(size_t node) const { return !crashed_.contains(node); }
  std::vector<size_t> RunningNodes() const;
  bool has_cuts() const { return !cuts_.empty(); }

  // Adds a line to the account of faults and repairs, which the report of a failure shows.
  void Note(const std::string& line);
  const std::string& account() const { return account_; }

 private:
  struct CutLink {
    size_t one;
    size_t other;
    faults::Wires::Id rule;
  };

  Site& site_;
  faults::Wires wires_;
  std::vector<CutLink> cuts_;
  std::set<size_t> crashed_;
  std::set<size_t> lost_;
  std::set<size_t> full_disks_;
  std::string account_;
};

}  // namespace norn::scenarios::workloads
