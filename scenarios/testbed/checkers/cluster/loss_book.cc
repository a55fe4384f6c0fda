#include "scenarios/testbed/checkers/cluster/loss_book.h"

#include <algorithm>

namespace norn::scenarios {

bool LossBook::MayLackWrites(NodeNumber node) {
  forced_ns_[node].push_back(seen_.now_ns());
  // sync-unclean-recovery may act in a node whose start still waits for its disk.
  bool has_copy = seen_.view(node) != nullptr && seen_.view(node)->self().history.has_data;
  // A former primary that waits for its full copy has data, but not that of its successor.
  for (NodeNumber i = 0; i < seen_.size() && has_copy; ++i) {
    const bool leads =
        seen_.Runs(i) && seen_[i].primary_with_slots && seen_[i].shard == seen_[node].shard;
    has_copy = !leads || seen_.host(i).data().history == seen_.host(node).data().history;
  }
  if (!has_copy) emptied_ns_[node].push_back(seen_.now_ns());
  return has_copy;
}

bool LossBook::IsForced(NodeNumber node) const {
  const auto forced = forced_ns_.find(node);
  return forced != forced_ns_.end() && seen_.now_ns() - forced->second.back() < kOrderNs;
}

bool LossBook::MayLeadOldData(NodeNumber node, int64_t from_ns, int64_t to_ns) const {
  return Has(emptied_ns_, node, from_ns, to_ns) || Has(outlived_ns_, node, from_ns, to_ns);
}

bool LossBook::Has(const Times& times, NodeNumber node, int64_t from_ns, int64_t to_ns) {
  const auto within = [&](int64_t at_ns) { return from_ns <= at_ns && at_ns <= to_ns; };
  const auto of_node = times.find(node);
  return of_node != times.end() && std::ranges::any_of(of_node->second, within);
}

}  // namespace norn::scenarios
