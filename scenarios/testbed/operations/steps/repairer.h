#pragma once
// What an operator does, by the manual, about what the steps of a script may have left undone. Only what a step has caused is repaired.

#include <cstddef>
#include <vector>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

class Repairer {
 public:
  explicit Repairer(Stage& stage)
      : stage_(stage), site_(stage.site), caller_(stage.site, kOrderTimeout), began_(site_.Now()) {}

  // One look at all nodes, and the orders that follow from it.
  void Round();
  // Makes a node without a role a replica of the primary that has the fewest. `listed`: its CLUSTER NODES.
  void Rejoin(size_t node, const std::vector<ListedNode>& listed);

 private:
  void Reunite();
  void Force(size_t node);
  void RestoreRoles();

  Stage& stage_;
  Site& site_;
  Caller caller_;
  const Instant began_;
};

}  // namespace norn::scenarios::workloads
