#include "net/wire/accept_loop.h"

#include <utility>

namespace norn::net {

void RunAcceptLoop(env::Env& env, env::Listener& listener,
                   absl::FunctionRef<void(std::unique_ptr<env::Stream>)> on_stream,
                   absl::FunctionRef<void(const absl::Status&)> on_exhausted) {
  constexpr Duration kExhaustedPause = Duration::Millis(100);
  for (;;) {
    auto stream = listener.Accept();
    if (stream.ok()) {
      on_stream(*std::move(stream));
      continue;
    }
    if (!absl::IsResourceExhausted(stream.status())) return;
    on_exhausted(stream.status());
    env.executor().Park(env.clock().Now() + kExhaustedPause);
  }
}

}  // namespace norn::net
