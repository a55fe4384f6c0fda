#include "net/peer/server_link.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include <algorithm>
#include "absl/strings/str_split.h"
#include "engine/base/words.h"
#include "engine/keyspace/effect_log.h"

namespace norn::net {
namespace {

constexpr Duration kServerRepliesWithin = Duration::Seconds(20);

// Returns an error if the reply is one with which a server closes a new connection, whatever the command was.
absl::Status RefusalOfConnection(std::string_view address, const Reply& reply) {
  if (!reply.IsError()) return absl::OkStatus();
  const std::string_view text = reply.text;
  if (text.starts_with("DENIED")) {
    return absl::PermissionDeniedError(
        fmt::format("{}: it is in protected mode, and admits only its own machine", address));
  }
  if (text.starts_with("ERR max number of clients"))
    return absl::ResourceExhaustedError(fmt::format("{}: it has reached maxclients", address));
  if (text.starts_with("OOM") && text.ends_with("for another client"))
    return absl::ResourceExhaustedError(fmt::format("{}: it has no memory for a client", address));
  return absl::OkStatus();
}

}  // namespace

InfoFields ParseInfoFields(const std::string& text) {
  InfoFields fields;
  const std::vector<std::string> lines = absl::StrSplit(text, "\r\n");
  for (const std::string& line : lines) {
    const size_t colon = line.find(':');
    if (colon != std::string::npos) fields[line.substr(0, colon)] = line.substr(colon + 1);
  }
  return fields;
}

absl::StatusOr<ServerLink> ServerLink::Open(env::Env& env, const Dialer& dialer,
                                            std::string address, Instant until) {
  auto stream = dialer.connect(address, std::min(until, env.clock().Now() + kServerRepliesWithin));
  if (!stream.ok()) return stream.status();
  ServerLink link(env, dialer, std::move(address), *std::move(stream));
  link.until_ = until;
  link.defers_login_ = !dialer.named_addresses.empty() &&
                       std::ranges::count(dialer.named_addresses, link.address()) == 0;
  if (!link.defers_login_) link.LogIn();
  const Reply pong = link.Ask({"PING"});
  if (absl::IsUnavailable(link.status())) {
    return absl::UnavailableError(
        fmt::format("{} does not answer. For TLS, give --tls", link.address()));
  }
  if (!link.status().ok()) return link.status();
  if (!pong.text.starts_with("NOAUTH")) return link;
  return absl::UnauthenticatedError(fmt::format(
      "{} {}. Set VALKEYCLI_AUTH or give -a, with --user for an ACL user", link.address(),
      dialer.credentials.empty() ? "wants a password" : "refuses the password"));
}

// A user for replication may lack the right to INFO, so the default user comes last: it takes any password if it has none.
// The replies to AUTH are not shown: a server without that command echoes its arguments.
void ServerLink::LogIn() {
  for (const Credentials& login : dialer_->credentials) {
    const Command auth = login.user.empty() ? Command{"AUTH", login.password}
                                            : Command{"AUTH", login.user, login.password};
    if (Ask(auth).IsError()) continue;
    user_ = login.user.empty() ? "default" : login.user;
    if (!Ask(dialer_->rights_probe).text.starts_with("NOPERM")) return;
  }
  if (user_ != "default" && !Ask({"AUTH", "default", ""}).IsError()) user_ = "default";
}

Reply ServerLink::Ask(const Command& command) {
  Reply reply = std::move(AskAll({command})[0]);
  const auto renamed = dialer_->renames.find(Lower(command[0]));
  const bool is_unknown = reply.IsError() && reply.text.starts_with("ERR unknown command");
  if (!is_unknown || renamed == dialer_->renames.end()) return reply;
  Command again = command;
  again[0] = renamed->second;
  Reply second = std::move(AskAll({again})[0]);
  // The new name is a secret, which that error would repeat.
  return second.IsError() && second.text.starts_with("ERR unknown command") ? reply : second;
}

std::vector<Reply> ServerLink::AskAll(const std::vector<Command>& commands) {
  std::vector<Reply> replies = Exchange(commands);
  const auto wants_login = [](const Reply& reply) {
    return reply.IsError() &&
           (reply.text.starts_with("NOAUTH") || reply.text.starts_with("NOPERM"));
  };
  if (!defers_login_ || std::ranges::none_of(replies, wants_login)) return replies;
  defers_login_ = false;
  LogIn();
  return Exchange(commands);
}

std::vector<Reply> ServerLink::Exchange(const std::vector<Command>& commands) {
  ByteBuffer bytes;
  for (const Command& command : commands) AppendCommand(&bytes, command);
  const auto deadline = [this] {
    return std::min(until_, env_->clock().Now() + kServerRepliesWithin);
  };
  if (client_.connected() && !commands.empty()) client_.Send(bytes.view(), deadline());
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    std::optional<Reply> reply = client_.connected() ? client_.Read(deadline()) : std::nullopt;
    if (!reply) {
      status_.Update(absl::UnavailableError(fmt::format("{} does not answer", address_)));
      reply = Reply{.type = ReplyType::kError, .text = "no reply", .elements = {}};
    }
    status_.Update(RefusalOfConnection(address_, *reply));
    replies.push_back(*std::move(reply));
  }
  return replies;
}

}  // namespace norn::net
