#pragma once
// The server outside the cluster that a shard with cluster-single-shard copies until it is promoted, so that a running server can move
// over. The shard's primary is that server's replica, and its own replicas are chained behind it.
//
// The problem. Whichever member leads must go on copying, also after a restart. But a member that has writes from after the promotion
// must never copy that server again: it would lose them.
//
// The design. Each member keeps the address in a file beside nodes.conf, and it travels with the data.
//
//   U1  A replica asks its primary on each link (REPLCONF UPSTREAM), and saves the answer before it takes any data.
//   U2  A primary saves a change, and closes every link that has asked, before its role changes.
//   U3  Only a shard without keys may begin to copy. So a Sentinel that still knows the primary as a replica cannot demote it.
//
// Executor 0.

#include "absl/status/status.h"
#include "engine/config/options.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/persist/state_file.h"
#include "net/migration/migration_context.h"
#include "net/replication/replication.h"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace norn::net {

// Reads "host port", or nothing for no server. Returns nullopt for any other text.
std::optional<config::ReplicaOf> ParseUpstream(std::string_view text);

class Upstream final : private RoleKeeper {
 public:
  // `on_change`: server() is another one. It must not park.
  Upstream(Node& node, Replication& replication, SlotMigrationHost& cluster,
           std::function<void()> on_change);

  // Reads the file. Errors: it cannot be read, is damaged, or names a server although the option is off. Parks.
  absl::Status Load();

  const config::ReplicaOf& server() const { return server_; }
  bool is_set() const { return !server_.host.empty(); }

  // This node is a primary: it takes writes, or copies the server. Without slots it forgets the server. Parks.
  void Lead();
  // Between these two a planned failover holds the stream still, so that the successor can reach its end. Both park.
  void Pause();
  void Resume();

 private:
  // ---- RoleKeeper ----
  std::string Order(const std::string& host, int64_t port, std::string_view who) override;
  std::string UpstreamText() const override;
  bool Learn(std::string_view text) override;

  // Returns why the order cannot be carried out now; empty: it can. Parks.
  std::string RefusalOf(const config::ReplicaOf& wanted);
  bool Leads();
  bool HasKeys();
  // Parks.
  absl::Status Set(const config::ReplicaOf& server);
  void TellExecutors();

  Node& node_;
  const persist::StateFile file_{node_.env().disk(), node_.state(0).options(), ".upstream"};
  Replication& replication_;
  SlotMigrationHost& cluster_;
  const std::function<void()> on_change_;
  config::ReplicaOf server_;
  bool ordering_ = false;
  bool paused_ = false;
  bool saving_ = false;
  WaitQueue saved_;
};

}  // namespace norn::net
