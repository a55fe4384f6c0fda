#include "scenarios/testbed/checkers/cluster/copy_book.h"

#include <utility>

namespace norn::scenarios {

void CopyBook::See(NodeNumber node, const cluster::ClusterShardId& shard, bool is_primary,
                   std::string_view primary) {
  Data& data = data_[node];
  if (!primary.empty() && data.here.view() == primary) data.here = shard;
  if (!primary.empty() && data.on_disk.view() == primary) data.on_disk = shard;
  data.shard = shard;
  if (data.here.empty()) data.here = shard;
  if (std::exchange(data.disk_as_here, false)) data.on_disk = data.here;
  // Whatever a primary has is its shard's data from then on.
  if (is_primary && data.here != shard) data.here = data.on_disk = shard;
}

void CopyBook::Hear(NodeNumber node, std::string_view line) {
  const bool copied = line.starts_with("PRIMARY <-> REPLICA sync: finished with success");
  // It goes on where it left that shard, and so does its log.
  const bool resumed = line.starts_with("Successful partial resynchronization");
  const bool rewritten = line.starts_with("Background AOF rewrite finished successfully");
  const bool saved = line.starts_with("DB saved on disk");
  if (!copied && !resumed && !rewritten && !saved) return;
  Data& data = data_[node];
  if (copied || resumed) data.here = data.shard;
  data.has_log |= rewritten;
  if (!rewritten && !(data.has_log ? resumed : saved)) return;
  data.on_disk = data.here;
  data.disk_as_here = data.here.empty();
}

void CopyBook::Died(NodeNumber node) {
  Data& data = data_[node];
  if (data.disk_as_here || !data.on_disk.empty()) data.here = data.on_disk;
  data.shard = {};
}

bool CopyBook::HasOthersData(NodeNumber node, const cluster::ClusterShardId& shard) const {
  const auto found = data_.find(node);
  return found != data_.end() && !found->second.here.empty() && found->second.here != shard;
}

}  // namespace norn::scenarios
