#pragma once
// PeerPool: the links over which a node sends commands to the client ports of its cluster, as a node (login.h).
//
// A link carries one request at a time, so a slow request delays no other. Each executor keeps its own links, and closes those that
// stay idle.
//
//   L1  A link is used again only for the same node, kind, database and durability, and while TLS and the credentials are the same.
//   L2  A link is closed after any failure or error reply, so the next request logs in again.
//
// Not for commands that must run at most once, or that leave state in their connection.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/time.h"
#include "engine/node/node.h"
#include "net/peer/directory.h"
#include "net/peer/peer_error.h"
#include "net/wire/reply_parser.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

struct PeerTarget {
  std::string node;  // its id
  uint32_t db = 0;
  bool durable = false;             // as in Login
  const bool* abandoned = nullptr;  // once it is true, Ask soon closes the link and fails
  LinkKind kind = LinkKind::kQuery;
};

using PeerCommand = std::vector<std::string>;

class PeerPool {
 public:
  // All arguments outlive it.
  PeerPool(Node& node, TlsEndpoint& tls, PeerDirectory& directory);
  ~PeerPool();

  PeerDirectory& directory() const { return directory_; }

  // Sends the commands as a pipeline, and returns one reply for each. Requires at least one. If a kept link turns out to be closed,
  // or a link stays silent after an outage, all are sent again, so they may run twice.
  // Gives up when the cluster suspects the node.
  // The message of an error continues a sentence that begins with the node: "did not answer in time". PeerErrorOf has its cause.
  // Runs on a fiber of any executor; parks.
  absl::StatusOr<std::vector<Reply>> Ask(const PeerTarget& target,
                                         std::span<const PeerCommand> commands, Instant deadline);

 private:
  class Links;

  env::Executor& executor_;
  PeerDirectory& directory_;
  std::vector<std::unique_ptr<Links>> links_;  // by executor
};

}  // namespace norn::net
