#pragma once
// Keeps the data of a member that returns after its shard went on without any (engine/cluster/member/empty_start.h).
//
// A node that begins to lead without data that another member may have draws a random mark: the origin of all data of the shard
// from then on. Every full copy carries the mark, and each node keeps it in the file `<cluster-config-file>.origin`. A member that
// has keys of the shard and gets a copy with another mark first saves them to a snapshot of their own.
//
// Executor 0.

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/node/node.h"
#include "engine/persist/rdb_loader.h"

namespace norn::net {

class ShardOrigin {
 public:
  // Both outlive this.
  ShardOrigin(Node& node, const cluster::RecordedMember& member) : node_(node), member_(member) {}

  // Reads the mark, and attends to copies from now on. Parks.
  absl::Status Load();
  // Draws and saves a mark if one is due. Requires: the member has started. Never parks.
  void Tick();

 private:
  std::string Path() const;
  void Set(uint64_t mark);
  void Save();
  bool HasKeysOnDisk();
  absl::Status BeforeCopy(const persist::RdbInfo& copy);

  Node& node_;
  const cluster::RecordedMember& member_;
  uint64_t mark_ = 0;  // 0: the shard never started again
  uint64_t saved_ = 0;
  uint64_t passed_over_ = 0;  // EmptyStart::passed_over, when the mark was drawn
  bool saving_ = false;
};

}  // namespace norn::net
