#pragma once
// Keeps the data of a member that returns after its shard went on without any (engine/cluster/member/empty_start.h).
//
// A node that begins to lead without data that another member may have draws a random mark: the origin of all data of the shard
// from then on. Every full copy carries the mark, and each node keeps it in the file `<cluster-config-file>.origin`. A member that
// has keys of the shard and gets a copy with another mark first saves them to a snapshot of their own. A member that resumes loses
// nothing, and learns the mark from REPLCONF ORIGIN.
//
// A primary that leads with its files while a member is silent draws a mark too. Its copies also carry the mark before, and the term
// and offset of those files: a member that was no further along has lost nothing, and saves nothing.
//
// A log without a replication position (engine/persist/aof_position.h) cannot be compared. It counts as the beginning of the node's
// last term, so the primary gives way to a replica that knows its own offset in that term, and saves its keys before it copies.
//
// Executor 0.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/cluster/file/nodes_file.h"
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
  // Returns the latest term that the log loaded at the start may be of. nullopt: the data is not from a log, or is not to be compared.
  std::optional<uint64_t> TermOfLog(const std::optional<cluster::NodesFile>& file);
  // Draws and saves a mark if one is due. Requires: the member has started. Never parks.
  void Tick();
  // This replica resumes from a primary with that NodeReplication::ShardOriginText. Never parks.
  void OnResume(std::string_view origin);

 private:
  std::string Path() const;
  void Set(uint64_t mark);
  void Save();
  bool HasKeysOnDisk();
  bool IsCoveredBy(const persist::RdbInfo& copy) const;
  absl::Status SaveKeysAside(std::string_view why);
  absl::Status BeforeCopy(const persist::RdbInfo& copy);

  Node& node_;
  const cluster::RecordedMember& member_;
  uint64_t mark_ = 0;  // 0: the shard never started again
  uint64_t saved_ = 0;
  uint64_t passed_over_ = 0;  // EmptyStart::passed_over, when the mark was drawn
  std::string
      start_;  // "<mark before> <term> <offset>" of the files that mark_ was drawn with, or empty
  bool saving_ = false;
  bool log_lacks_position_ = false;  // of a primary, until it leads or copies
  bool gave_way_ = false;            // with such a log
};

}  // namespace norn::net
