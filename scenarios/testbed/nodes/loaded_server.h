#pragma once
// A server whose engine was loaded from a shared object.

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/nodes/loaded_engine.h"
#include "scenarios/testbed/nodes/loaded_view.h"
#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

class LoadedServer final : public Server {
 public:
  LoadedServer(LoadedEngine engine, env::Env& env, ServerOptions options);
  ~LoadedServer() override;

  absl::Status Start() override;
  void Stop(std::function<void()> refused) override;
  std::string_view release() const override { return {engine_.release.data, engine_.release.size}; }
  const NodeView* view() override;
  DataPlace data() override;
  // Tells only that a key is absent, because releases need not agree on the digest of a value.
  std::optional<KeyState> Peek(int64_t db, std::string_view key) override;
  std::vector<std::string> PeekList(std::string_view key) override;

 private:
  const abi::Engine& engine_;
  const abi::Inspection* const inspection_;
  const ServerOptions options_;
  const abi::World world_;
  void* node_ = nullptr;
  std::function<void()> refused_;
  std::optional<LoadedView> view_;  // once it is started, in a cluster
};

}  // namespace norn::scenarios
