#include "scenarios/testbed/checkers/cluster/in_sync_book.h"

#include <algorithm>

namespace norn::scenarios {

void InSyncBook::See(NodeNumber node, uint64_t data_id) {
  Page& page = pages_[node];
  if (page.shown == data_id) return;
  if (page.shown) page.data_ids.clear();  // a full copy replaces its data
  page.shown = data_id;
  page.data_ids.insert(data_id);
}

void InSyncBook::Died(NodeNumber node, FilesKeep files) {
  Page& page = pages_[node];
  page.shown.reset();
  if (files == FilesKeep::kSome) page.data_ids.clear();
}

bool InSyncBook::IsMember(NodeNumber node, const cluster::NodeId& id,
                          const cluster::SyncSet& set) const {
  const auto page = pages_.find(node);
  if (page == pages_.end()) return false;
  return std::ranges::any_of(page->second.data_ids, [&](uint64_t data_id) {
    return set.Has({id, data_id});
  });
}

}  // namespace norn::scenarios
