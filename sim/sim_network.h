#pragma once
// A node's env::Network: thin handles over the fabric's connections and listening queues.

#include <functional>
#include <memory>
#include <utility>

#include "engine/env/network.h"
#include "sim/fabric.h"

namespace norn::sim {

class SimNetwork final : public env::Network {
 public:
  SimNetwork(Fabric& fabric, NodeIndex node) : fabric_(fabric), node_(node) {}

  absl::StatusOr<std::unique_ptr<env::Listener>> Listen(std::string_view address,
                                                        const env::ListenOptions& options) override;
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address,
                                                       Instant deadline) override;

  // From now on, Connect returns what `wrap` makes of each new stream.
  using StreamWrapper = std::function<std::unique_ptr<env::Stream>(std::unique_ptr<env::Stream>)>;
  void WrapConnections(StreamWrapper wrap) { wrap_ = std::move(wrap); }

 private:
  Fabric& fabric_;
  const NodeIndex node_;
  StreamWrapper wrap_;
};

}  // namespace norn::sim
