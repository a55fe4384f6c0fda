#include "scenarios/checks/loss_book.h"

#include <algorithm>

#include "engine/base/check.h"

namespace norn::scenarios {
namespace {

// An ordered failover ends by then, one way or the other (cluster-manual-failover-timeout).
constexpr int64_t kOrderNs = 6'000'000'000;

}  // namespace

void LossBook::MayTakeOver(NodeNumber node) {
  unasked_.insert(node);
  MayLackWrites(node);
}

void LossBook::MayLackWrites(NodeNumber node) {
  CHECK(seen_.view(node) != nullptr);
  forced_ns_[node].push_back(seen_.now_ns());
  bool has_copy = seen_.view(node)->self().history.has_data;
  // A former primary that waits for its full copy has data, but not that of its successor.
  for (NodeNumber i = 0; i < seen_.size() && has_copy; ++i) {
    const bool leads =
        seen_.Runs(i) && seen_[i].primary_with_slots && seen_[i].shard == seen_[node].shard;
    has_copy = !leads || seen_.host(i).data().history == seen_.host(node).data().history;
  }
  if (!has_copy) emptied_ns_[node].push_back(seen_.now_ns());
}

bool LossBook::IsForced(NodeNumber node) const {
  const auto forced = forced_ns_.find(node);
  return forced != forced_ns_.end() && seen_.now_ns() - forced->second.back() < kOrderNs;
}

bool LossBook::WasForced(int64_t at_ns) const {
  return HasAny(forced_ns_, at_ns - kOrderNs + 1, at_ns);
}

bool LossBook::WasEmptied(int64_t at_ns) const {
  return HasAny(emptied_ns_, at_ns - kOrderNs + 1, at_ns);
}

bool LossBook::MayLeadOldData(NodeNumber node, int64_t from_ns, int64_t to_ns) const {
  return Has(emptied_ns_, node, from_ns, to_ns) || Has(outlived_ns_, node, from_ns, to_ns);
}

bool LossBook::Has(const Times& times, NodeNumber node, int64_t from_ns, int64_t to_ns) {
  const auto within = [&](int64_t at_ns) { return from_ns <= at_ns && at_ns <= to_ns; };
  const auto of_node = times.find(node);
  return of_node != times.end() && std::ranges::any_of(of_node->second, within);
}

bool LossBook::HasAny(const Times& times, int64_t from_ns, int64_t to_ns) {
  return std::ranges::any_of(
      times, [&](const auto& of_node) { return Has(times, of_node.first, from_ns, to_ns); });
}

}  // namespace norn::scenarios
