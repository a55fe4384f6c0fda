#pragma once
// What a node of a ShardModel has besides its Member: files, and a process with the real PrimaryStream, RoleState and
// ShardWiring over abstract data.

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/member/member_actions.h"
#include "engine/cluster/member/shard_recovery.h"
#include "engine/cluster/names/sync_set.h"
#include "engine/replication/primary.h"
#include "net/cluster/shard_wiring.h"
#include "net/replication/role_state.h"
#include "scenarios/tools/exhaustive/fault_sequence.h"
#include "scenarios/tools/exhaustive/write_tree.h"
#include "scenarios/tools/failover/member_bus.h"

namespace norn::scenarios::exhaustive {

inline constexpr Duration kTick = Duration::Millis(50);
inline constexpr Duration kNodeTimeout = Duration::Seconds(2);
// Lower than the defaults, so that data grows too old within a wait of 12 s.
inline constexpr int64_t kValidityFactor = 3;
inline constexpr Duration kPingPeriod = Duration::Seconds(1);

// A snapshot, a log, or the payload of a full sync.
struct DataImage {
  WriteId data = 0;
  ResumePoint point = {};
  std::string terms = {};  // TermHistory::text
};

// The files other than nodes.conf.
struct DataFiles {
  std::optional<DataImage> image = {};
  uint64_t data_id = 0;  // that a start keeps (net/replication/data_id.h)
};

// A replica's end of its replication link.
struct ModelLink {
  uint64_t id = 0;  // 0: not connected
  bool up = false;  // the stream flows
  std::optional<DataImage> full_sync = {};
  Instant due_at = {};  // the end of the full sync, or the next attempt to connect
  WriteId catch_up_to = 0;
};

// The primary's end.
struct ModelFeed {
  uint64_t link_id = 0;
  cluster::SyncAck ack = {};
};

struct ModelProcess {
  // kAway: an empty primary stays off the bus. kLeaving, kEnding: a planned stop.
  enum class Phase : uint8_t { kLoading, kAway, kRunning, kLeaving, kEnding };
  static constexpr size_t kBacklogBytes = 40 * kWriteBytes;

  explicit ModelProcess(Prng ids) : stream(kBacklogBytes, ids) {}
  DataImage Image() const { return {data, stream.resume_point(), stream.terms().text()}; }
  cluster::DataPosition Position() const {
    return cluster::ShardRecovery::PositionOf(stream.terms(), stream.offset());
  }

  Phase phase = Phase::kLoading;
  Instant phase_ends_at = {};
  Instant started_at = {};
  std::optional<cluster::NodesFile> first_file;          // nodes.conf at that time
  std::vector<cluster::member_action::Follow> deferred;  // until the data is loaded

  PrimaryStream stream;
  LinkStatus link_status;
  net::RoleState role{stream, link_status};
  std::unique_ptr<net::ShardWiring> wiring;

  WriteId data = 0;
  WriteId reported = 0;  // `data` when the member was last told
  uint64_t data_id = 0;
  bool recovering = true;    // it has neither caught up nor won
  bool was_current = false;  // it has synced, been promoted or held a lease

  StreamOffset safe_offset = -1;    // what it may acknowledge
  std::optional<Instant> saved_at;  // until then the files hold what a full sync has replaced
  std::optional<Instant> log_hangs_since;

  std::optional<size_t> primary;
  ModelLink link;
  StreamOffset resume_target = 0;

  std::map<size_t, ModelFeed> feeds;  // by replica
  StreamOffset committed = -1;
  bool holds_writes = false;
  std::optional<Instant> reports_hold_by;
};

// A supervisor starts a node again and again, and the node dies in each load.
struct ModelCrashLoop {
  Duration load = {};   // from a start until the death
  Duration pause = {};  // from there until the next start
  Instant starts_at = {};
};

struct ModelNode {
  std::optional<ModelProcess> process;
  DataFiles written;  // survive the process
  DataFiles durable;  // survive a power failure
  DataFiles backup;
  bool restored = false;  // its data id is the backup's, and promises writes that its files lack
  bool lost = false;      // it never serves again, and the shard must do without it
  std::optional<ModelCrashLoop> loop;  // of a lost node
  // It has loaded or saved a file since its last start, so the others may think that it keeps files.
  bool has_files = false;
  Instant joined_at = {};    // the bus
  Instant heard_until = {};  // its last process, once that has ended; a crash loop does not count
  Instant isolated_at = {};
  Instant repaired_at = {};  // the end of its last isolation, stall or pause
};

// The nodes of one shard, numbered as on their bus.
class ModelNodes {
 public:
  // Keeps both references.
  ModelNodes(const ShardConfig& config, const MemberBus& bus)
      : config_(config), bus_(bus), nodes_(bus.size()) {}

  ModelNode& operator[](size_t node) { return nodes_[node]; }
  const ModelNode& operator[](size_t node) const { return nodes_[node]; }

  bool IsAnyLost() const { return std::ranges::any_of(nodes_, &ModelNode::lost); }
  bool IsDataNode(size_t node) const { return config_.layout[node] == 'd'; }
  bool IsLoaded(size_t node) const {
    return bus_.IsUp(node) && nodes_[node].process->phase >= ModelProcess::Phase::kRunning;
  }
  bool Reaches(size_t one, size_t other) const { return Answers(one) && Answers(other); }

  // Empty until the first node joins the bus.
  const cluster::ClusterShardId& shard() const { return shard_; }
  void set_shard(const cluster::ClusterShardId& shard) { shard_ = shard; }

 private:
  bool Answers(size_t node) const {
    return !bus_.IsIsolated(node) && !bus_.IsSilent(node) && !bus_.IsPaused(node);
  }

  const ShardConfig& config_;
  const MemberBus& bus_;
  std::vector<ModelNode> nodes_;
  cluster::ClusterShardId shard_;
};

}  // namespace norn::scenarios::exhaustive
