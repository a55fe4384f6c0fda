#pragma once
// Which nodes an in-sync set lets lead. A set names a node together with a data id (S6 of sync_keeper.h). The id that a node shows is
// not enough to go by: a node that dropped it without cause would excuse the outage that follows. So the book also counts the ids that
// a node had before a restart that, by the manual, keeps its data.

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "engine/cluster/names/sync_set.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

// Whether the files of a node whose process ends must hold all that it acknowledged.
enum class FilesKeep : uint8_t { kSome, kAll };

class InSyncBook {
 public:
  // `data_id`: 0 if the node has none.
  void See(NodeNumber node, uint64_t data_id);
  void Died(NodeNumber node, FilesKeep files);
  bool IsMember(NodeNumber node, const cluster::NodeId& id, const cluster::SyncSet& set) const;

 private:
  struct Page {
    std::optional<uint64_t> shown;  // last, in this life
    std::set<uint64_t> data_ids;    // all that name its present data
  };

  std::map<NodeNumber, Page> pages_;
};

}  // namespace norn::scenarios
