#pragma once
// The operator of a cluster: makes it as `redis-cli --cluster create` does, fails shards over by hand, moves replicas, sends
// nodes away and takes them back, and looks after nodes that lost their disk. Its own links are never ill.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/prng.h"
#include "engine/env/env.h"
#include "scenarios/testbed/checkers/cluster/observer.h"
#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/spec/scenario.h"
#include "sim/world.h"

namespace norn::scenarios {

class Operator {
 public:
  Operator(const Scenario& scenario, const ClusterLayout& layout, sim::World& world,
           std::vector<ServerHost*> hosts, Observer& observer);

  // The body of its fiber: from then on until the world ends.
  void Run(env::Env& env);
  // The cluster is whole and every node of it says that it is ok.
  bool formed() const { return formed_; }
  // Before that: which replica it waits for, as the beginning of a message; "": none.
  std::string Missing() const;
  // No more orders than what is needed to put things right.
  void EndBusyTime() { busy_ = false; }
  // Bounds a node's memory by CONFIG SET, or no more, within a moment. `effect` is called when a client was refused for it.
  void LimitMemory(NodeNumber node, std::optional<int64_t> bytes, std::function<void()> effect);
  // CLUSTER FAILOVER of this replica, or FAILOVER FORCE, within a moment. `done`: null, or called when the order was accepted.
  void FailOverTo(NodeNumber replica, bool force = false, std::function<void()> done = nullptr) {
    to_lead_.push_back({replica, force, std::move(done)});
  }
  // A write was refused for want of memory.
  void OutOfMemory();
  // This node never comes back.
  void GiveUp(NodeNumber node) { gone_ |= uint64_t{1} << node; }

  uint64_t orders() const { return orders_; }  // that were answered with OK
 private:
  struct LeadOrder {
    NodeNumber replica = 0;
    bool force = false;
    std::function<void()> done;
  };
  // The reply's text; nullopt: none, or an error.
  std::optional<std::string> Order(NodeNumber node, const Words& words);
  bool Answers(NodeNumber node) const;
  bool IsGone(NodeNumber node) const { return ((gone_ >> node) & 1) != 0; }
  void Pause(Duration span);

  void Form();
  bool AllKnowAll() const;
  bool AllOk() const;
  bool BeginsInStep() const;
  bool AllTakeWrites() const;
  void TendAll();
  void TakeIn(NodeNumber node);
  void Introduce(NodeNumber node);
  void ForgetTheLost(NodeNumber node, const NodeView& view);
  void FailOver();
  void FailOver(const LeadOrder& order);
  void SendAway();
  void SetMemory();
  void MoveReplica();
  void BumpEpoch();

  const Scenario& scenario_;
  const ClusterLayout& layout_;
  sim::World& world_;
  const std::vector<ServerHost*> hosts_;
  Observer& observer_;
  Prng prng_;
  std::vector<std::unique_ptr<Wire>> wires_;
  std::vector<Instant> alone_until_;  // sent away: not taken in before
  std::vector<Instant> slotless_since_;
  env::Env* env_ = nullptr;
  bool formed_ = false;
  bool busy_ = true;
  uint64_t gone_ = 0;
  struct MemoryOrder {
    NodeNumber node = 0;
    int64_t bytes = 0;  // 0: no bound
  };
  std::vector<MemoryOrder> memory_orders_;  // yet to be given
  std::vector<LeadOrder> to_lead_;          // likewise
  std::function<void()> memory_effect_;     // of the last bound; null: it had one, or there is none
  uint64_t orders_ = 0;
};

}  // namespace norn::scenarios
