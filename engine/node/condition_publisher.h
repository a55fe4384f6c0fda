#pragma once
// ConditionPublisher: derives the node's NodeCondition from its role, its disk and its options, and gives it to every executor.
//
// Executor 0.

#include <functional>
#include <span>

#include "engine/exec/partition/executor_state.h"
#include "engine/node/node_replication.h"
#include "engine/node/storage/persistence.h"
#include "engine/node/writes/journal.h"

namespace norn {

class ConditionPublisher {
 public:
  // All outlive it. `on_role` is NodeHooks::on_role, and may be set later.
  ConditionPublisher(std::span<ExecutorState* const> states, Journal& journal,
                     Persistence& persistence, NodeReplication& replication,
                     const std::function<void(bool replica)>& on_role)
      : executor_(states[0]->env.executor()),
        states_(states),
        journal_(journal),
        persistence_(persistence),
        replication_(replication),
        on_role_(on_role) {}

  // Never parks: executors get it by a post.
  void Publish();
  // Parks until every executor has it. `exclusive`: it changes how commands run, so none may run meanwhile.
  void PublishAndAwait(bool exclusive);

 private:
  NodeCondition ConditionNow();

  env::Executor& executor_;
  const std::span<ExecutorState* const> states_;
  Journal& journal_;
  Persistence& persistence_;
  NodeReplication& replication_;
  const std::function<void(bool replica)>& on_role_;
  bool told_replica_ = false;  // what on_role_ was told last
};

}  // namespace norn
