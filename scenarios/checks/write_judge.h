#pragma once
// What must hold of the writes of a cluster's clients: within a reign one order that all replies show (one_order); between
// reigns the declared loss: if the primary was hurt, what its successor did not have is gone, and it is the end of what it took
// (loss_model), without what every replica had (waited_survives), and for good (no_resurrection); and no two nodes took
// writes of a slot by turns (one_writer). Pure: reads a history and the reigns, complains into the tallies.

#include <cstdint>
#include <functional>
#include <optional>

#include "scenarios/history/cluster_history.h"
#include "scenarios/history/reigns.h"
#include "scenarios/spec/checks.h"

namespace norn::scenarios {

// What became of acknowledged writes.
struct WriteFate {
  uint64_t survived = 0;  // in the last list that was seen of their key
  uint64_t lost = 0;
};

struct JudgeOptions {
  // Whether what `node` had in memory at `from_ns` may be gone at `to_ns`: its process ended in between.
  std::function<bool(NodeNumber node, int64_t from_ns, int64_t to_ns)> forgot;
  // Whether something happened to that primary (nullopt: to any) from then to then that may cost writes which it had acknowledged:
  // its process died without being told to, or others could not reach it. Nothing else is an excuse.
  std::function<bool(std::optional<NodeNumber> node, int64_t from_ns, int64_t to_ns)> hurt;
  // A node that comes back empty may keep its role: then a loss without a change of primary is allowed.
  bool restarts_lose = false;
  // Whether the node's process ended at that time because it was told to: then nothing may be lost, whatever leads next.
  std::function<bool(NodeNumber node, int64_t at_ns)> ended_in_order = nullptr;
  // Whether that node was allowed in that time to lead with old data, by order or as the last one left. If it then leads a slot, its
  // data of that slot is back.
  std::function<bool(NodeNumber node, int64_t from_ns, int64_t to_ns)> may_lead_old_data = nullptr;
};

WriteFate JudgeWrites(const ClusterHistory& history, const Reigns& reigns,
                      const JudgeOptions& options, CheckTallies& tallies);

}  // namespace norn::scenarios
