#pragma once
// The provider that `elastic-provider` names.

#include <memory>

#include "absl/status/statusor.h"
#include "engine/node/node.h"
#include "net/peer/directory.h"
#include "net/services/elastic/provider/provider.h"

namespace norn::net::elastic {

// Returns null for `none`. An error says why the server must not start. Both arguments outlive the provider. Never parks.
absl::StatusOr<std::unique_ptr<Provider>> MakeProvider(Node& node, PeerDirectory& peers);

}  // namespace norn::net::elastic
