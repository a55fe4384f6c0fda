#pragma once
// WriteForwarder: forwards remote writes to the primaries that own their series, as `primaryuser`.
//
// A stalled primary must not delay the writes for the others. So only a few requests wait for one node, and none for long; while a node
// is unresponsive, further requests are refused at once. Prometheus retries them.

#include <map>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/peer/peer_pool.h"
#include "net/services/prometheus/local_client.h"
#include "net/services/prometheus/turns.h"

namespace norn::net {

class WriteForwarder {
 public:
  explicit WriteForwarder(PeerPool& pool) : pool_(pool) {}

  // Returns one answer for each command. The commands may run twice. The message of an error continues a sentence that begins with
  // the node. Parks, and throws as HttpCall::Check does.
  absl::StatusOr<std::vector<LocalClient::Answer>> Forward(HttpCall& call,
                                                           const cluster::Redirect& to, uint32_t db,
                                                           std::span<const PeerCommand> commands);

 private:
  static constexpr size_t kForwardsPerNode = 6;

  struct Primary {
    bool IsSilent(Instant now) const;

    Turns turns{kForwardsPerNode};
    Instant asked_at = {};                  // last
    Instant owes_since = Instant::Never();  // an answer
  };

  PeerPool& pool_;
  std::map<std::string, Primary> primaries_;  // by id
};

}  // namespace norn::net
