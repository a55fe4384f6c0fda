#pragma once
// TLS in a simulated room: certificates that all machines there trust, and clients that speak it. Nodes speak it by their options,
// as real ones do.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/env/env.h"
#include "engine/tls/context.h"
#include "engine/tls/handshake_turns.h"
#include "engine/tls/stream.h"
#include "scenarios/testbed/nodes/wrapped_env.h"

namespace norn::scenarios {

// With which a node speaks nothing but TLS, on the port that clients know. They name files that WriteIdentity makes.
std::vector<std::pair<std::string, std::string>> TlsOptions();

enum class TlsIdentity : uint8_t { kFirst, kSecond };
// A certificate, its key and the CA of both identities, one file after the other. Parks.
void WriteIdentity(env::Disk& disk, TlsIdentity identity);

// A world whose streams are TLS; all else is the plain one's.
class TlsEnv : public WrappedEnv {
 public:
  explicit TlsEnv(env::Env& plain);

 private:
  class SecureListener;

  absl::StatusOr<std::unique_ptr<env::Listener>> Listen(std::string_view address,
                                                        const env::ListenOptions& options) override;
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address,
                                                       Instant deadline) override;
  absl::StatusOr<std::unique_ptr<env::Stream>> Secure(std::unique_ptr<env::Stream> transport,
                                                      tls::Stream::Side side, Instant deadline);

  std::shared_ptr<const tls::Context> context_;
  std::vector<std::unique_ptr<tls::HandshakeTurns>> turns_;  // by executor
};

// A client's first fiber; with `tls` its connections speak it.
std::function<void(env::Env&)> InTls(bool tls, std::function<void(env::Env&)> body);

}  // namespace norn::scenarios
