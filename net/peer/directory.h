#pragma once
// What links to other nodes ask of the cluster. A peer is a node id: an address is only where the cluster bus has that node now.
//
// Calls come from a fiber of any executor, and may park.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/cluster/names/redirect.h"
#include "engine/replication/offset.h"
#include "engine/session/peer_proof.h"

namespace norn::net {

class LinkMonitor;

struct PeerNode {
  std::string id = {};
  std::string ip = {};  // empty: not known
  uint16_t port = 0;
  uint16_t tls_port = 0;
  bool up = false;  // not suspected to have failed
  bool norn = false;
  bool busy = false;                    // it answers no ping, but sends signs of life
  Instant asked_at = Instant::Never();  // when the bus sent the ping that is still unanswered
  StreamOffset offset = 0;              // of its replication stream, as it last told the bus
};

class PeerDirectory {
 public:
  virtual std::optional<PeerNode> Find(std::string_view id) = 0;
  // Returns the node that clients know by this address or host name. Of several, it is one that answers on the bus.
  virtual std::optional<PeerNode> FindAt(std::string_view host, int64_t port) = 0;
  // Returns the node that a redirect means, also if it names no host, or one that several nodes share.
  virtual std::optional<PeerNode> FindTarget(const cluster::Redirect& to) {
    return FindAt(to.host(), to.port());
  }
  // Tells whether the cluster bus reaches that node at this address now.
  virtual bool AnswersOnBus(std::string_view id, std::string_view ip) = 0;
  // Returns what this node logs in with.
  virtual NodeKeys Keys() = 0;
  // Returns a nonce for one login.
  virtual std::string NewNonce() = 0;
  // Logs a warning, but the same one at most once a minute.
  virtual void Warn(std::string text) = 0;
  // Never parks.
  virtual LinkMonitor& links() = 0;

 protected:
  ~PeerDirectory() = default;
};

}  // namespace norn::net
