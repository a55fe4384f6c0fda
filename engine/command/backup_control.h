#pragma once
// What the command SNAPSHOT asks of a node (net/backup/service/snapshot_offer.h).

#include <string_view>

#include "engine/session/session.h"

namespace norn {

class BackupControl {
 public:
  // Writes exactly one reply. Any executor; requires no token. Parks.
  virtual void Run(std::string_view verb, const Session& session, ReplyWriter& reply) = 0;

 protected:
  ~BackupControl() = default;
};

}  // namespace norn
