#pragma once
// The kinds of service that a node may have, in the order in which NodeHost creates and calls them.

#include <memory>
#include <span>

#include "absl/status/status.h"
#include "engine/config/config.h"
#include "net/services/service.h"

namespace norn::net {

struct ServiceKind {
  // Returns null if this node has no such service.
  std::unique_ptr<Service> (*make)(const ServiceContext& context);
  // Refuses options that contradict each other, also on a node without the service. May be null.
  absl::Status (*check_options)(const config::Options& options) = nullptr;
  // It is called at the start, and for a CONFIG SET with one of these effects; with any, if there are none.
  std::span<const config::Effect> checked_effects = {};
};

std::span<const ServiceKind> ServiceKinds();

}  // namespace norn::net
