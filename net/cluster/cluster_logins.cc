#include "net/cluster/cluster_logins.h"

namespace norn::net {

NodeKeys ClusterLogins::Keys() const {
  NodeKeys keys = keys_;
  if (member_ != nullptr) keys.id = member_->view().self().id.str();
  return keys;
}

void ClusterLogins::NoteRefused(std::string_view address, std::string_view why) {
  state_.log.Warning("Refused a link with {}: {}.", address, why);
}

}  // namespace norn::net
