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
  database_ = 0;
  return true;
}

bool Wire::Greet(env::Env& env, Duration timeout) {
  return profile_.Greet(env, client_, env.clock().Now() + timeout);
}

// The reply is awaited, because a write behind a refused SELECT would go to the wrong database.
bool Wire::Select(env::Env& env, int64_t database, Duration timeout) {
  if (std::exchange(database_, database) == database) return true;
  const auto replies = Call(env, {{"SELECT", std::to_string(database)}}, timeout);
  if (replies && replies->front().IsError()) Close();
  return connected();
}

std::optional<std::vector<net::Reply>> Wire::Call(env::Env& env, const std::vector<Words>& commands,
                                                  Duration timeout) {
  std::string output;
  for (const Words& words : commands) output += RespCommand(words);
  const Instant deadline = env.clock().Now() + timeout;
  if (!profile_.Send(env, client_, output, deadline)) return std::nullopt;
  std::vector<net::Reply> replies;
  while (replies.size() < commands.size()) {
    std::optional<net::Reply> reply = profile_.Read(client_, deadline);
    if (!reply) return std::nullopt;
    replies.push_back(*std::move(reply));
  }
  return replies;
}

}  // namespace norn::scenarios
