#pragma once
// The controller's decisions: from what is and what should be, the steps to take now.
//
// The problem. Nodes fail, arrive late and are changed by operators while the controller works, and the controller itself may be
// replaced at any moment, or go on for a while after it was.
//
// The design. There is no plan that lasts: each round starts from a new survey, and what an earlier round began shows in it as a shard
// with a replica too many, a primary without slots, or slots on their way. Each such state has one next step, whichever node finds it.
// All that a controller remembers is for how long conditions have held (timers.h), which can only delay a step.
//
//   P1  Steps never decide who is a primary after a failure; voters do. No slot moves while a shard has none.
//   P2  Spare nodes go to missing replicas first, then to new shards, then to a witness, and last to what is only untidy.
//   P3  While a node of an older release is a member, or the operator has paused it, the plan has no steps.
//   P4  No step leaves a slot with fewer copies, or a cluster with replicas with fewer than kVotersMin voters, unless it had no more
//       before or the goals ask for it. If that takes a node which is not there, the plan waits. A node that loses its vote with its
//       role keeps it as a witness where it is needed (A4 of net/services/elastic/agent.h).
//
// Pure.

#include "engine/elastic/plan.h"
#include "engine/elastic/survey.h"
#include "engine/elastic/timers.h"

namespace norn::elastic {

Plan MakePlan(const Survey& survey, Timers& timers);

}  // namespace norn::elastic
