#pragma once
// LocalClient: a request as an ordinary client of its own node, over a connection in memory. So users, protected mode, maxmemory,
// appendfsync and synchronous replication apply as they do to any client.
//
// Its functions park, and throw HttpError.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/cluster/names/redirect.h"
#include "net/client/client_entrance.h"
#include "net/peer/peer_pool.h"
#include "net/services/prometheus/call.h"
#include "net/wire/local_streams.h"
#include "net/wire/resp_client.h"

namespace norn::net {

// Returns the status for an error reply.
int StatusOfError(std::string_view error);

class LocalClient {
 public:
  // Logs in as the request says, and selects its database.
  LocalClient(HttpCall& call, const ClientEntrance& entrance, bool tls_ports);

  uint32_t db() const { return db_; }
  // From now on `turn` is released while a reply is delayed, for example by another node.
  void YieldWhileWaiting(Turn& turn) { yielding_ = &turn; }

  struct Answer {
    Reply reply;
    std::optional<cluster::Redirect> redirect = std::nullopt;
  };
  // Returns one answer for each command.
  std::vector<Answer> Pipeline(std::span<const PeerCommand> commands);
  Reply Ask(const PeerCommand& command);
  // The same, but an error reply ends the request.
  Reply Need(const PeerCommand& command);

 private:
  HttpCall& call_;
  Turn* yielding_ = nullptr;
  RespClient client_;
  const std::shared_ptr<RedirectsByCommand> redirects_ = std::make_shared<RedirectsByCommand>();
  uint64_t answered_ = 0;  // commands
  uint32_t db_ = 0;
};

}  // namespace norn::net
