#pragma once
// The client of a FleetServer: `elastic-provider local`.

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/env/env.h"
#include "net/services/elastic/provider/fleet_protocol.h"
#include "net/services/elastic/provider/provider.h"

namespace norn::net::elastic {

class LocalProvider final : public Provider {
 public:
  // `secrets` returns the secrets that are currently valid; the server may still have an earlier one.
  LocalProvider(env::Env& env, std::string address,
                std::function<std::vector<std::string>()> secrets)
      : env_(env), address_(std::move(address)), secrets_(std::move(secrets)) {}

  absl::StatusOr<Fleet> Read(Instant deadline) override { return Ask({}, deadline); }
  absl::Status Resize(const Fleet& seen, uint32_t size, Instant deadline) override {
    return Ask({.size = size, .version = seen.version}, deadline).status();
  }

 private:
  absl::StatusOr<Fleet> Ask(const FleetRequest& request, Instant deadline);
  // Unauthenticated: the server closed the connection, as it does for a wrong proof.
  absl::StatusOr<Fleet> AskWith(const std::string& secret, const FleetRequest& request,
                                Instant deadline);

  env::Env& env_;
  const std::string address_;
  const std::function<std::vector<std::string>()> secrets_;
};

}  // namespace norn::net::elastic
