#pragma once
// What a Member is told by those around it (options, links, replication), and what it tells of itself for reports.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/cluster/member/member_actions.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

// How one end of a link is seen.
struct LinkFacts {
  std::string peer_ip;
  std::string local_ip;
};

struct MemberOptions {
  TopologyOptions topology;
  ElectionOptions election;
  bool no_failover = false;
  // As servers before 7.0: says nothing that they do not say, and takes what they do not know as they do.
  bool old_bus = false;
  bool allow_replica_migration = true;
  uint32_t migration_barrier = 1;
  // What is announced of this node; ports as others must use them. ip empty: they take the connection's.
  NodeEndpoint announced;
  std::string hostname;
  std::string human_name;
  std::string client_ipv4;
  std::string client_ipv6;
  bool tls = false;
  enum class Endpoint : uint8_t { kIp, kHostname, kUnknown };
  Endpoint preferred_endpoint = Endpoint::kIp;
  bool witness = false;      // votes without slots
  uint16_t client_port = 0;  // 0, as the next: clients are told the announced one
  uint16_t client_tls_port = 0;
  bool endpoint_only = false;
  bool single_shard = false;
  SentinelFacts sentinel = {};
  std::string zone = {};  // plain text of at most PingExtensions::kTextCharsMax
  // Not 0: the node timeout while all members are norn nodes. Otherwise it is
  // election.long_default. The member sets both fields `node_timeout` accordingly.
  Duration short_default = {};
};

// Where a node's data stands by its term history (engine/replication/term_history.h).
struct DataPosition {
  ClusterShardId shard = {};  // empty: it is no state of any shard
  uint64_t term = 0;
  StreamOffset offset = 0;
  bool known = true;  // false: the files did not tell, and term and offset are 0
};

// What replication tells the member about this node, before each event (cheap to make).
struct DataFacts {
  bool has_data = false;      // false: it was dropped for a full sync, or is about to be
  StreamOffset offset = 0;    // of the stream
  Duration data_age = {};     // since the last byte of the primary's link, or kUnknownDataAge
  bool synced_since = false;  // the link to the present primary has been up since it was followed
  bool link_up = false;       // it is up now
  // The files hold this data or an earlier state of it, and not what a full sync has replaced.
  bool files_are_current = true;
  std::optional<SyncFacts> sync = {};  // once this node has a data id
  bool may_join_set = true;            // its options let it be a member of an in-sync set
  bool rebuilds_indexes = false;  // a search index cannot answer yet: no planned failover goes here
  std::optional<DataPosition> position = {};  // nullopt while it loads
  bool loading = false;                       // its files, at the start
  bool keeps_files = false;
  bool keeps_log = false;
  // For how long the disk has kept writes from being acknowledged, or the load has made no progress.
  Duration disk_stalled_for = {};
  // Grows when the files may get writes that a replica lacks: with the first write after it has disconnected, and with each snapshot.
  uint64_t replica_gaps = 0;
  // Of a replica: where its primary's stream ended when it resumed. 0 after a full sync, and if the primary has not told it.
  StreamOffset resume_target = 0;
  bool files_are_leftover = false;  // with keeps_files: the node has neither save points nor an AOF
  bool thread_is_stuck = false;     // an executor other than 0 has run no task for BusyTimeMax
  bool cannot_save = false;         // the disk of nodes.conf fails or hangs
  bool refuses_sync = false;        // DataState::refuses_sync
};

// A row of CLUSTER LINKS.
struct LinkRow {
  LinkId link;
  bool outgoing = false;
  NodeId node;
  int64_t created_unix_ms = 0;
};

// Counters of CLUSTER INFO, by BusType's name.
struct BusCounters {
  std::map<std::string_view, uint64_t> sent;
  std::map<std::string_view, uint64_t> received;
};

}  // namespace norn::cluster
