#pragma once
// The part of WriteChecker that needs the whole history and the terms of the primaries.
//
// Within a term all replies show one order (one_order). Between terms only the last writes are lost (loss_model), not those that WAIT
// found on every replica (waited_survives). A replica that has copied a primary brings none back that the primary lacked (no_resurrection);
// after overlapping faults, older data may lead again. No two nodes take writes of a slot by turns (one_writer).
// With synchronous replication the whole run is as one term, for replicas too (loss_model).

#include <cstdint>
#include <functional>

#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/checkers/history/reigns.h"
#include "scenarios/testbed/spec/checks.h"

namespace norn::scenarios {

// What became of acknowledged writes.
struct WriteFate {
  uint64_t survived = 0;  // in the last list that was seen of their key
  uint64_t lost = 0;
};

struct OrderRules {
  using NodeTest = std::function<bool(NodeNumber node, int64_t from_ns, int64_t to_ns)>;

  std::function<bool(WriteId id)> may_be_lost = nullptr;
  // Whether the node may have lost its data in that time.
  NodeTest forgot = nullptr;
  // Whether the replica followed that primary undisturbed at some moment of that time, and kept its data until the end.
  std::function<bool(NodeNumber replica, NodeNumber primary, int64_t from_ns, int64_t to_ns)>
      kept_copy = nullptr;
  // Whether a proxy has shown the voters a false end of the node's links in that time. Its lease may then overlap the next one.
  NodeTest seemed_closed = nullptr;
  bool synchronous = false;
  // By slot: later replies are left out; they are not held to the rule of synchronous replication.
  std::function<int64_t(SlotId)> checked_until_ns = [](SlotId) { return kNeverNs; };
  std::function<int64_t(SlotId)> synchronous_until_ns = [](SlotId) { return kNeverNs; };
};

WriteFate CheckWriteOrder(const ClusterHistory& history, const Reigns& reigns,
                          const OrderRules& rules, CheckTallies& tallies);

}  // namespace norn::scenarios
