#include "net/tools/compare/server_link.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "engine/keyspace/effect_log.h"

namespace norn::net::compare {
namespace {

constexpr Duration kServerRepliesWithin = Duration::Seconds(20);

}  // namespace

absl::StatusOr<ServerLink> ServerLink::Open(env::Env& env, const Dialer& dialer,
                                            std::string address) {
  auto stream = dialer.connect(address, env.clock().Now() + kServerRepliesWithin);
  if (!stream.ok()) return stream.status();
  ServerLink link(env, std::move(address), *std::move(stream));
  // The replies to AUTH are not shown: a server without that command echoes its arguments.
  for (const Credentials& login : dialer.credentials) {
    const Command auth = login.user.empty() ? Command{"AUTH", login.password}
                                            : Command{"AUTH", login.user, login.password};
    if (!link.Ask(auth).IsError()) break;
  }
  const Reply pong = link.Ask({"PING"});
  if (!link.status().ok()) {
    return absl::UnavailableError(
        fmt::format("{} does not answer. For TLS, give --tls-replication yes", link.address()));
  }
  if (!pong.text.starts_with("NOAUTH")) return link;
  return absl::UnauthenticatedError(fmt::format(
      "{} {}. Give a file with requirepass, or with masterauth and masteruser", link.address(),
      dialer.credentials.empty() ? "wants a password" : "refuses the password"));
}

std::vector<Reply> ServerLink::AskAll(const std::vector<Command>& commands) {
  ByteBuffer bytes;
  for (const Command& command : commands) AppendCommand(&bytes, command);
  const auto deadline = [this] { return env_->clock().Now() + kServerRepliesWithin; };
  if (client_.connected() && !commands.empty()) client_.Send(bytes.view(), deadline());
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    std::optional<Reply> reply = client_.connected() ? client_.Read(deadline()) : std::nullopt;
    if (!reply) {
      status_ = absl::UnavailableError(fmt::format("{} does not answer", address_));
      reply = Reply{.type = ReplyType::kError, .text = "no reply", .elements = {}};
    }
    replies.push_back(*std::move(reply));
  }
  return replies;
}

}  // namespace norn::net::compare
