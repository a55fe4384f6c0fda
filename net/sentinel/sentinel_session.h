#pragma once
// One client of `sentinel-port`: its login, its subscriptions, and the replies to its commands, in the shapes of Valkey's Sentinel.
// It shares no command or channel with the data port. Its default user has a password of its own; the others are those of the data port.

#include "engine/acl/users.h"
#include "engine/base/byte_buffer.h"
#include "engine/session/reply.h"
#include "net/sentinel/sentinel_view.h"

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace norn::net {

// For each client.
inline constexpr size_t kSentinelSubscriptionsMax = 128;
inline constexpr size_t kSentinelNameBytesMax = 256;  // of a channel, a pattern or the client

// What a session asks of its node.
class SentinelHost {
 public:
  virtual ~SentinelHost() = default;
  virtual SentinelView View(const SentinelAudience& audience) = 0;
  // Empty: there is none.
  virtual std::string_view Password() = 0;
  // A second one, beside a first.
  virtual std::string_view PreviousPassword() = 0;
  // Returns a user of the data port; null if there is none.
  virtual acl::UserRef FindUser(std::string_view name) = 0;
  // Tells whether this node may have missed a change of those users.
  virtual bool MayLackUsers() = 0;
  // Returns the text of CLIENT LIST.
  virtual std::string ClientLines() = 0;
  // Starts a planned failover. Returns the error, or nothing. Parks.
  virtual std::string Failover() = 0;
};

class SentinelSession {
 public:
  using Args = std::span<const std::string_view>;

  SentinelSession(SentinelHost& host, SentinelAudience audience, uint64_t id);

  // Appends the reply to `out`. Requires at least one arg. Parks only for SENTINEL FAILOVER.
  void Run(Args args, ByteBuffer& out);
  // Appends the message once for each subscription that it matches.
  void Deliver(const SentinelMessage& message, ByteBuffer& out) const;

  // Returns its line of CLIENT LIST.
  std::string Line() const;

  const SentinelAudience& audience() const { return audience_; }
  bool authenticated() const { return authenticated_; }
  bool subscribed() const { return !channels_.empty() || !patterns_.empty(); }
  // The connection is to be closed after the replies so far.
  bool ended() const { return ended_; }

 private:
  using Names = std::set<std::string, std::less<>>;
  struct Command;
  static const Command* Find(std::string_view name);

  void Auth(Args args, ReplyWriter& reply);
  void Client(Args args, ReplyWriter& reply);
  void Commands(Args args, ReplyWriter& reply);
  void Hello(Args args, ReplyWriter& reply);
  void Info(Args args, ReplyWriter& reply);
  void Ping(Args args, ReplyWriter& reply);
  void Publish(Args args, ReplyWriter& reply);
  void Quit(Args args, ReplyWriter& reply);
  void Role(Args args, ReplyWriter& reply);
  void Sentinel(Args args, ReplyWriter& reply);
  void Subscribe(Args args, ReplyWriter& reply);
  void Unsubscribe(Args args, ReplyWriter& reply);

  // Both reply only an error, and return false then.
  bool LogIn(std::string_view user, std::string_view password, ReplyWriter& reply);
  bool SetName(std::string_view name, ReplyWriter& reply);
  // Tells whether the user could run that command on the data port.
  bool MayRun(std::string_view full_name, Args args);
  void Failover(Args args, const SentinelView& view, ReplyWriter& reply);
  int64_t SubscriptionCount() const { return std::ssize(channels_) + std::ssize(patterns_); }

  SentinelHost& host_;
  const SentinelAudience audience_;
  const uint64_t id_;
  Resp resp_ = Resp::k2;
  bool authenticated_;
  bool ended_ = false;
  std::string user_{acl::kDefaultUser};
  std::string name_;
  Names channels_;
  Names patterns_;
};

}  // namespace norn::net
