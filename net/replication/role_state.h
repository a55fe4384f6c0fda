#pragma once
// RoleState: whether a node is a primary or a replica, how current its data is, and which replicas it may serve. Replication carries a
// change of the role out, on links and executors. The exhaustive check (scenarios/tools/exhaustive) runs this class on a model of those.
//
// No I/O and no clock; executor 0.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/cluster/vote/write_fence.h"
#include "engine/replication/primary.h"
#include "engine/replication/replica.h"
#include "net/replication/cluster_hooks.h"

namespace norn::net {

// S6 of sync_keeper.h. A full sync replaces what a replica has acknowledged, so with an in-sync set it waits for the primary's lease.
bool FenceAllowsFullSync(const cluster::WriteFence& fence, Instant now);

class RoleState {
 public:
  struct DataPosition {
    bool synced = false;   // of a replica: the link to the present primary has been up
    bool link_up = false;  // the link is up now
    StreamOffset offset = 0;
    // Of a replica: the time since the primary's last byte. Unknown for data from files.
    std::optional<Duration> age;
  };

  // Begins as a primary. Keeps both references.
  RoleState(PrimaryStream& stream, const LinkStatus& link) : stream_(stream), link_(link) {}
  RoleState(const RoleState&) = delete;
  RoleState& operator=(const RoleState&) = delete;

  // Keeps the reference. Call it before the node follows a primary or serves a replica.
  void SetHooks(ClusterHooks& hooks) { hooks_ = &hooks; }
  ClusterHooks& hooks() const { return *hooks_; }
  PrimaryStream& stream() const { return stream_; }
  const LinkStatus& link() const { return link_; }

  bool is_primary() const { return primary_host_.empty(); }
  const std::string& primary_host() const { return primary_host_; }
  int64_t primary_port() const { return primary_port_; }
  bool link_up() const { return link_up_; }
  DataPosition Position(Instant now) const;

  // ---- changes of the role ----

  // Keeps the age of the data, which the present role and link determine. Call it before the link is stopped for Follow.
  void SaveDataAge(Instant now) { current_at_ = LastCurrent(now); }
  // A former primary's stream is demoted by the caller, once the last write is in it. Requires: a host.
  void Follow(std::string host, int64_t port);
  // Requires: a replica whose link is stopped.
  void Promote(Instant now);

  // ---- the data ----

  // This node serves as a primary, or has caught up with one. Until then, the data that it has loaded is of unknown age.
  void NoteDataIsCurrent(Instant now) { current_at_ = now; }
  void OnLinkUp(bool up, Instant now);
  // The data is no state of the primary's, until the next full sync.
  void OnDataMissed() { synced_ = false; }

  // ---- this node's replicas ----

  // Returns the error line for a replica that may not sync now; empty if it may.
  std::string_view SyncRefusal(const SyncRequest& request, const ReplicaFacts& facts) const;
  // A shutdown has stopped waiting for replicas, or was called off. E7 of engine/node/shutdown.h.
  void SetLeaving(bool leaving) { leaving_ = leaving; }
  void OnReplicaLeft() { replica_left_ = true; }
  // Call it at least for the first bytes that the stream gets after OnReplicaLeft.
  void OnStreamGrew();

 private:
  // Returns when the data was last known to be current; Past(): not since the start.
  Instant LastCurrent(Instant now) const;

  PrimaryStream& stream_;
  const LinkStatus& link_;
  ClusterHooks standalone_;
  ClusterHooks* hooks_ = &standalone_;
  std::string primary_host_;  // empty: this node is a primary
  int64_t primary_port_ = 0;
  bool link_up_ = false;
  bool synced_ = false;  // link_up_ was true since this primary is followed
  bool leaving_ = false;
  bool replica_left_ = false;             // and nothing was written since
  Instant current_at_ = Instant::Past();  // the data was a primary's, or fresh from one
};

}  // namespace norn::net
