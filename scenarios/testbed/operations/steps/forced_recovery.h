#pragma once
// The step `force-recovery`: an operator follows "A majority is lost for good" of server/manual/recovery.md, and takes the nodes that
// are down for lost. Other steps have stopped those nodes, and start them again with their files.
//
// The step then writes to every node that claims a slot, until the lost nodes have reached a survivor for longer than any bounded wait.
// Unless a later step disturbs the survivors, each forced primary must serve, stay the primary, and keep its writes to the end of the
// run. one_writer applies as returned_nodes.h says, and last_copy_kept checks what the lost nodes save aside.

#include <cstddef>
#include <functional>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// `pause` lies between TAKEOVER and FORGET. Returns the check to call once the cluster has healed; null: the step had no effect.
std::function<void()> ForceRecovery(Stage& stage, Duration pause);

}  // namespace norn::scenarios::workloads
