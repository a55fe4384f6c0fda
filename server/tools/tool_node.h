#pragma once
// What the tools of norn-server (--check, --repair, --backup, --restore, --compare, --status) run in.

#include <algorithm>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include "engine/config/config.h"
#include "engine/node/node.h"
#include "server/env/real_env.h"

namespace norn::server {

// Runs `tool` on a fiber, beside a node that is made and not started. Returns the tool's exit code.
inline int RunWithIdleNode(const config::Config& given, const std::function<int(Node&)>& tool) {
  // fiber-stack-size is meant for many connections. A tool has few fibers, and deep calls.
  constexpr int64_t kToolStackBytes = int64_t{1024} * 1024;
  config::Config config = given;
  config.options.save.clear();  // or a FLUSHALL that is replayed would start a snapshot
  RealEnv env(RealEnvOptions{
      .executors = 1,
      .stack_bytes =
          static_cast<size_t>(std::max(config.options.fiber_stack_size, kToolStackBytes)),
      .logfile = "",
      .log_sink = [](env::LogLevel, std::string_view) {},
  });
  std::unique_ptr<Node> node;
  return env.Run([&](env::Env& world) {
    node = std::make_unique<Node>(world, config, HostFacts{});
    world.Exit(tool(*node));
  });
}

inline void PrintLine(const std::string& line) {
  std::printf("%s\n", line.c_str());
  std::fflush(stdout);
}

}  // namespace norn::server
