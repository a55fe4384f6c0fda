#pragma once
// The loop in which every port of a node accepts its connections.

#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/env/env.h"

namespace norn::net {

// Passes each new connection to `on_stream`, and returns when the listener is closed. While the process is out of descriptors or
// memory, it calls `on_exhausted` and tries again after a pause. Parks.
void RunAcceptLoop(
    env::Env& env, env::Listener& listener,
    absl::FunctionRef<void(std::unique_ptr<env::Stream>)> on_stream,
    absl::FunctionRef<void(const absl::Status&)> on_exhausted = [](const absl::Status&) {});

}  // namespace norn::net
