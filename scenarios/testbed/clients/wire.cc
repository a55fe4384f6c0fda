#include "scenarios/testbed/clients/wire.h"

#include <utility>

#include "engine/replication/handshake.h"

namespace norn::scenarios {
bool Wire::Connect(env::Env& env, Duration timeout) {
  if (connected()) return true;
  auto stream = env.network().Connect(address_, env.clock().Now() + timeout);
  if (!stream.ok()) return false;
  client_ = net::RespClient(*std::move(stream));
  readonly = false;
  return true;
}

std::optional<std::vector<net::Reply>> Wire::Call(env::Env& env, const std::vector<Words>& commands,
                                                  Duration timeout) {
  std::string output;
  for (const Words& words : commands) output += RespCommand(words);
  const Instant deadline = env.clock().Now() + timeout;
  if (!client_.Send(output, deadline)) return std::nullopt;
  std::vector<net::Reply> replies;
  while (replies.size() < commands.size()) {
    std::optional<net::Reply> reply = client_.Read(deadline);
    if (!reply) return std::nullopt;
    replies.push_back(*std::move(reply));
  }
  return replies;
}

}  // namespace norn::scenarios
