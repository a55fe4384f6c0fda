#pragma once
// One client of `sentinel-port`: its login, its subscriptions, and the replies to its commands, in the shapes of Valkey's Sentinel.
// It shares no command or channel with the data port. Its default user has a password of its own; the others are those of the data port.
// Without that password, queries and subscriptions need no login, and administration needs that of the data port.

#include "engine/acl/users.h"
#include "engine/base/byte_buffer.h"
#include "engine/command/node_control.h"
#include "engine/config/options.h"
#include "engine/session/reply.h"
#include "net/services/sentinel/sentinel_view.h"

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace norn::net {

// Limits for each client.
inline constexpr size_t kSentinelSubscriptionsMax = 128;
inline constexpr size_t kSentinelNameBytesMax = 256;  // of a channel, a pattern or the client

// What a session asks of its node.
class SentinelHost {
 public:
  virtual ~SentinelHost() = default;
  virtual SentinelView View(const SentinelAudience& audience) = 0;
  // Empty: there is none.
  virtual std::string_view Password() = 0;
  // A second password that is accepted in addition to the first.
  virtual std::string_view PreviousPassword() = 0;
  // Those of the data port. Valid until the fiber parks.
  virtual const acl::Users& Users() = 0;
  // Tells whether this node may have missed a change of those users.
  virtual bool MayLackUsers() = 0;
  virtual const config::Options& Options() = 0;
  // The clients of this port, in the order of their ids.
  virtual std::vector<ClientInfo> Clients() = 0;
  virtual void Kill(ClientId client) = 0;
  // Holds back the commands of this port's clients.
  virtual void Pause(Duration time) = 0;
  // Returns the section "clients", "stats" or "cpu" of INFO, or the lines that "server" has about the process.
  virtual std::string InfoSection(std::string_view name) = 0;
  // Runs the data port's handler of a command that needs no token. Requires its arity. May park.
  virtual void RunHandler(const CommandSpec& spec, std::span<const std::string_view> args,
                          Session& session, ReplyWriter& reply) = 0;
  // Starts a planned failover. Returns the error, or nothing. Parks.
  virtual std::string Failover() = 0;
};

class SentinelSession {
 public:
  using Args = std::span<const std::string_view>;

  SentinelSession(SentinelHost& host, SentinelAudience audience, uint64_t id);

  // Appends the reply to `out`. Requires at least one arg. May park.
  void Run(Args args, ByteBuffer& out);
  // Appends the message once for each subscription that it matches.
  void Deliver(const SentinelMessage& message, ByteBuffer& out) const;

  // Addresses and times are left to the host.
  ClientInfo Describe() const;

  const SentinelAudience& audience() const { return audience_; }
  bool authenticated() const { return authenticated_; }
  bool subscribed() const { return !channels_.empty() || !patterns_.empty(); }
  // The connection is to be closed after the replies so far.
  bool ended() const { return ended_; }

 private:
  using Names = std::set<std::string, std::less<>>;
  struct Command;
  static const Command* Find(std::string_view name);

  void Dispatch(Args args, ReplyWriter& reply);
  void Auth(Args args, ReplyWriter& reply);
  void Hello(Args args, ReplyWriter& reply);
  void Info(Args args, ReplyWriter& reply);
  void Ping(Args args, ReplyWriter& reply);
  void Publish(Args args, ReplyWriter& reply);
  void Quit(Args args, ReplyWriter& reply);
  void Role(Args args, ReplyWriter& reply);
  void Sentinel(Args args, ReplyWriter& reply);
  void Subscribe(Args args, ReplyWriter& reply);
  void Unsubscribe(Args args, ReplyWriter& reply);

  void Acl(Args args, ReplyWriter& reply);
  void Client(Args args, ReplyWriter& reply);
  void Commands(Args args, ReplyWriter& reply);
  void RefuseAdministration(Args args, ReplyWriter& reply);
  void ListOrKill(bool kills, Args args, ReplyWriter& reply);
  void Pause(Args args, ReplyWriter& reply);
  void Track(const CommandSpec& spec, Args args, ReplyWriter& reply);

  // Both write a reply only on an error, and then return false.
  bool LogIn(std::string_view user, std::string_view password, ReplyWriter& reply);
  bool IsDataPassword(std::string_view password);
  bool SetName(std::string_view name, ReplyWriter& reply);
  // Tells whether the user could run that command on the data port, and replies the error if not. A client that has given
  // sentinel-password may run all, unless the command `needs_data_login`.
  bool MayRun(std::string_view full_name, Args args, ReplyWriter& reply,
              bool needs_data_login = false);
  void Failover(Args args, const SentinelView& view, ReplyWriter& reply);
  int64_t SubscriptionCount() const { return std::ssize(channels_) + std::ssize(patterns_); }

  SentinelHost& host_;
  const SentinelAudience audience_;
  Session client_;  // its id, name, protocol and the settings of CLIENT
  bool authenticated_;
  bool has_sentinel_password_ = false;  // it has logged in with that
  bool ended_ = false;
  std::string user_{acl::kDefaultUser};
  std::string password_;  // with which the default user has logged in
  Names channels_;
  Names patterns_;
};

}  // namespace norn::net
