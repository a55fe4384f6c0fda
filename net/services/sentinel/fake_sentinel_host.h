#pragma once
// A SentinelHost without a node, for tests and the fuzzer. It has no other clients, and a handler replies its command's name.

#include <string>
#include <vector>

#include "engine/command/command.h"
#include "net/services/sentinel/sentinel_session.h"

namespace norn::net {

class FakeSentinelHost : public SentinelHost {
 public:
  const config::Options& Options() override { return options_; }
  std::vector<ClientInfo> Clients() override { return {}; }
  void Kill(ClientId) override {}
  void Pause(Duration) override {}
  std::string InfoSection(std::string_view) override { return {}; }
  void RunHandler(const CommandSpec& spec, std::span<const std::string_view>, Session&,
                  ReplyWriter& reply) override {
    reply.Simple(spec.full_name);
  }

 private:
  config::Options options_;
};

}  // namespace norn::net
