#include "net/services/sentinel/sentinel_session.h"

#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/base/number.h"
#include "engine/base/version.h"
#include "engine/base/words.h"
#include "engine/command/access.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/config/table.h"
#include "engine/families/connection/authentication.h"
#include "engine/shard/gates.h"
#include "net/services/sentinel/sentinel_replies.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <initializer_list>
#include <utility>
#include <vector>

namespace norn::net {
namespace {

constexpr std::string_view kLacksUsers =
    "LOADING This node has not caught up with the users of its cluster";

bool IsAnyOf(std::string_view arg, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [arg](std::string_view name) { return WordIs(arg, name); });
}

// The time depends only on the length of `given`. Requires a secret.
bool IsSentinelPassword(std::string_view given, std::string_view secret) {
  CHECK(!secret.empty());
  size_t differs = given.size() ^ secret.size();
  for (size_t i = 0; i < given.size(); ++i) {
    differs |= static_cast<uint8_t>(given[i] ^ secret[i % secret.size()]);
  }
  return differs == 0;
}

void ReplyArity(std::string_view command, ReplyWriter& reply) {
  reply.Error(fmt::format("ERR wrong number of arguments for '{}' command", command));
}

enum class SentinelOrder : uint8_t {
  kAddress,
  kConfig,
  kFailover,
  kFlushConfig,
  kHelp,
  kId,
  kInfoCache,
  kIsDown,
  kPendingScripts,
  kPrimaries,
  kPrimary,
  kQuorum,
  kReplicas,
  kReset,
  kSentinels,
  kRefused,
};

struct SentinelOrderRow {
  std::string_view name;
  SentinelOrder order;
  size_t args_min = 3;
  size_t args_max = 3;
};

constexpr SentinelOrderRow kSentinelOrders[] = {
    {"get-master-addr-by-name", SentinelOrder::kAddress},
    {"get-primary-addr-by-name", SentinelOrder::kAddress},
    {"failover", SentinelOrder::kFailover, 3, 4},
    {"help", SentinelOrder::kHelp, 2, 2},
    {"myid", SentinelOrder::kId, 2, 2},
    {"masters", SentinelOrder::kPrimaries, 2, 2},
    {"primaries", SentinelOrder::kPrimaries, 2, 2},
    {"master", SentinelOrder::kPrimary},
    {"primary", SentinelOrder::kPrimary},
    {"ckquorum", SentinelOrder::kQuorum},
    {"replicas", SentinelOrder::kReplicas},
    {"slaves", SentinelOrder::kReplicas},
    {"sentinels", SentinelOrder::kSentinels},
    {"config", SentinelOrder::kConfig, 4, SIZE_MAX},
    {"flushconfig", SentinelOrder::kFlushConfig, 2, 2},
    {"info-cache", SentinelOrder::kInfoCache, 3, SIZE_MAX},
    {"is-master-down-by-addr", SentinelOrder::kIsDown, 6, 6},
    {"is-primary-down-by-addr", SentinelOrder::kIsDown, 6, 6},
    {"pending-scripts", SentinelOrder::kPendingScripts, 2, 2},
    {"reset", SentinelOrder::kReset},
    {"debug", SentinelOrder::kRefused, 2, SIZE_MAX},
    {"monitor", SentinelOrder::kRefused, 2, SIZE_MAX},
    {"remove", SentinelOrder::kRefused, 2, SIZE_MAX},
    {"simulate-failure", SentinelOrder::kRefused, 2, SIZE_MAX},
    {"set", SentinelOrder::kRefused, 2, SIZE_MAX},
};

constexpr std::string_view kSentinelHelp[] = {
    "SENTINEL <subcommand> [<arg> ...]. Subcommands are:",
    "GET-MASTER-ADDR-BY-NAME <name>: the host and port of the primary.",
    "MASTER <name>, MASTERS: the primary.",
    "REPLICAS <name>: its replicas.",
    "SENTINELS <name>: the other nodes that answer as Sentinels.",
    "CKQUORUM <name>: whether enough voters answer for a failover.",
    "FAILOVER <name> [COORDINATED]: let the best replica take over, without losing a write.",
    "MYID: this node's id.",
    "CONFIG GET <pattern> ...: this node's settings, by Sentinel's names.",
    "INFO-CACHE <name>: the roles and offsets of the servers.",
    "IS-MASTER-DOWN-BY-ADDR <host> <port> <epoch> <id>: whether this node misses that primary.",
    "RESET <pattern>, FLUSHCONFIG, PENDING-SCRIPTS: accepted; there is nothing to do.",
};

constexpr std::string_view kOnlyOwnShard =
    "ERR This node reports only its own shard: change that with CLUSTER and CONFIG on the data "
    "port";

// Nodes do not log in on this port, so there is no sentinel-user.
void ReplySentinelConfig(SentinelSession::Args args, const config::Options& options,
                         ReplyWriter& reply) {
  if (!WordIs(args[2], "get")) return reply.Error(kOnlyOwnShard);
  const std::string uses_names = options.cluster_announce_hostname.empty() ? "no" : "yes";
  std::vector<std::pair<std::string_view, std::string>> settings = {
      {"resolve-hostnames", uses_names},
      {"announce-hostnames", uses_names},
      {"announce-ip", options.cluster_announce_ip},
      {"announce-port", "0"},
      {"sentinel-user", ""},
      {"sentinel-pass", ""},
      {"loglevel", config::Format(*config::FindOption("loglevel"), options)}};
  std::erase_if(settings, [&](const auto& setting) {
    return std::ranges::none_of(args.subspan(3), [&](std::string_view pattern) {
      return GlobMatch(Lower(pattern), setting.first);
    });
  });
  reply.Map(settings.size());
  for (const auto& [name, value] : settings) {
    reply.Bulk(name);
    reply.Bulk(value);
  }
}

// The reply has no vote: elections are the cluster's.
void ReplyIsDown(SentinelSession::Args args, const SentinelView& view, ReplyWriter& reply) {
  const std::optional<int64_t> port = ParseInt64(args[3]);
  if (!port || !ParseInt64(args[4]))
    return reply.Error("ERR value is not an integer or out of range");
  const bool is_primary =
      view.primary && view.primary->host == args[2] && view.primary->port == *port;
  reply.Array(3);
  reply.Integer(is_primary && view.primary->down ? 1 : 0);
  reply.Bulk("*");
  reply.Integer(0);
}

// Returns false if the subcommand needs the primary's name.
bool ReplyWithoutName(SentinelOrder order, SentinelSession::Args args, const SentinelView& view,
                      ReplyWriter& reply) {
  if (order == SentinelOrder::kHelp) {
    reply.Array(std::size(kSentinelHelp));
    for (const std::string_view line : kSentinelHelp) reply.Simple(line);
  } else if (order == SentinelOrder::kId) {
    reply.Bulk(view.own_id);
  } else if (order == SentinelOrder::kPrimaries) {
    // After an error redis-py would not ask the next Sentinel.
    reply.Array(view.reliable() ? 1 : 0);
    if (view.reliable()) ReplyPrimaryEntry(view, reply);
  } else if (order == SentinelOrder::kInfoCache) {
    const bool named = view.primary && std::ranges::count(args.subspan(2), view.name) > 0;
    named ? ReplyInfoCache(view, reply) : reply.Array(0);
  } else if (order == SentinelOrder::kIsDown) {
    ReplyIsDown(args, view, reply);
  } else if (order == SentinelOrder::kPendingScripts) {
    reply.Array(0);
  } else if (order == SentinelOrder::kFlushConfig) {
    reply.Ok();  // nodes.conf is saved at each change
  } else if (order == SentinelOrder::kReset) {
    reply.Integer(view.primary && GlobMatch(args[2], view.name) ? 1 : 0);  // each view is made anew
  } else if (order == SentinelOrder::kRefused) {
    reply.Error(kOnlyOwnShard);
  } else {
    return false;
  }
  return true;
}

}  // namespace

struct SentinelSession::Command {
  std::string_view name;
  void (SentinelSession::*run)(Args, ReplyWriter&);
  size_t args_min = 1;
  size_t args_max = SIZE_MAX;
  bool before_login = false;
  bool while_subscribed = false;  // in RESP2
};

const SentinelSession::Command* SentinelSession::Find(std::string_view name) {
  static constexpr Command kCommands[] = {
      {"acl", &SentinelSession::Acl, 2},
      {"auth", &SentinelSession::Auth, 2, 3, true},
      {"client", &SentinelSession::Client, 2},
      {"command", &SentinelSession::Commands},
      {"hello", &SentinelSession::Hello, 1, SIZE_MAX, true},
      {"info", &SentinelSession::Info},
      {"ping", &SentinelSession::Ping, 1, 2, false, true},
      {"psubscribe", &SentinelSession::Subscribe, 2, SIZE_MAX, false, true},
      {"publish", &SentinelSession::Publish, 3, 3},
      {"punsubscribe", &SentinelSession::Unsubscribe, 1, SIZE_MAX, false, true},
      {"quit", &SentinelSession::Quit, 1, SIZE_MAX, true, true},
      {"role", &SentinelSession::Role, 1, 1},
      {"sentinel", &SentinelSession::Sentinel, 2},
      {"shutdown", &SentinelSession::RefuseAdministration},
      {"subscribe", &SentinelSession::Subscribe, 2, SIZE_MAX, false, true},
      {"unsubscribe", &SentinelSession::Unsubscribe, 1, SIZE_MAX, false, true},
  };
  for (const Command& command : kCommands) {
    if (WordIs(name, command.name)) return &command;
  }
  return nullptr;
}

SentinelSession::SentinelSession(SentinelHost& host, SentinelAudience audience, uint64_t id)
    : host_(host), audience_(std::move(audience)), authenticated_(host.Password().empty()) {
  client_.id = ClientId{id};
}

void SentinelSession::Run(Args args, ByteBuffer& out) {
  CHECK(!args.empty());
  ReplyWriter reply(out, client_.resp);
  ReplyMode& mode = client_.reply_mode;
  if (mode == ReplyMode::kSkipNext) mode = ReplyMode::kSkipThis;
  const size_t begin = out.size();
  const CommandSpec* const spec = client_.last_command = ResolveCommand(args).spec;
  Dispatch(args, reply);
  ++client_.commands_processed;
  const bool pushes = spec != nullptr && spec->ChangesSubscriptions();
  if ((mode == ReplyMode::kOff || mode == ReplyMode::kSkipThis) && !pushes) out.Truncate(begin);
  if (mode == ReplyMode::kSkipThis) mode = ReplyMode::kOn;
  if (client_.tracking != nullptr && (spec == nullptr || !spec->Has(kKeepsCaching)))
    client_.tracking->caching = false;
}

void SentinelSession::Dispatch(Args args, ReplyWriter& reply) {
  const Command* const command = Find(args[0]);
  // As on the data port, a user that is deleted loses its connections.
  const bool deleted = user_ != acl::kDefaultUser && acl::Find(host_.Users(), user_) == nullptr;
  if (deleted || IsHttp(args[0])) {
    ended_ = true;
    return;
  }
  // It may be a command for the data port, with a password among its arguments.
  if (command == nullptr) return reply.Error(UnknownCommandText(args.first(1), false));
  if (args.size() < command->args_min || args.size() > command->args_max) {
    return ReplyArity(command->name, reply);
  }
  if (!authenticated_ && !command->before_login) {
    return reply.Error("NOAUTH Authentication required.");
  }
  if (subscribed() && client_.resp == Resp::k2 && !command->while_subscribed) {
    return reply.Error(
        fmt::format("ERR Can't execute '{}': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT are "
                    "allowed in this context",
                    command->name));
  }
  (this->*command->run)(args, reply);
}

// ---- the connection ----

bool SentinelSession::LogIn(std::string_view user, std::string_view password, ReplyWriter& reply) {
  bool right = false;
  if (user == acl::kDefaultUser) {
    const std::string_view secret = host_.Password();
    const std::string_view previous = host_.PreviousPassword();
    right = secret.empty() || IsSentinelPassword(password, secret) ||
            (!previous.empty() && IsSentinelPassword(password, previous));
  } else if (host_.MayLackUsers()) {
    // At this code, clients ask the next Sentinel.
    reply.Error(kLacksUsers);
    return false;
  } else if (const acl::UserRef known = acl::Find(host_.Users(), user)) {
    right = known->on() && known->Accepts(password);
  }
  if (!right) {
    reply.Error(kWrongPassword);
    return false;
  }
  authenticated_ = true;
  user_ = user;
  password_ = user == acl::kDefaultUser ? password : "";
  return true;
}

ClientInfo SentinelSession::Describe() const {
  ClientInfo info{.session = client_,
                  .user = user_,
                  .channels = channels_.size(),
                  .patterns = patterns_.size()};
  if (subscribed()) info.session.client_class = ClientClass::kPubSub;
  return info;
}

void SentinelSession::Auth(Args args, ReplyWriter& reply) {
  if (args.size() == 2 && host_.Password().empty()) {
    // Clients match this text, and go on.
    return reply.Error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  if (LogIn(args.size() == 3 ? args[1] : "default", args.back(), reply)) reply.Ok();
}

bool SentinelSession::SetName(std::string_view name, ReplyWriter& reply) {
  const auto printable = [](char c) { return c > ' ' && c <= '~'; };
  if (name.size() > kSentinelNameBytesMax || !std::ranges::all_of(name, printable)) {
    reply.Error(fmt::format("ERR A client name is at most {} printable characters without spaces",
                            kSentinelNameBytesMax));
    return false;
  }
  client_.name = name;
  return true;
}

void SentinelSession::Hello(Args args, ReplyWriter& reply) {
  if (args.size() > 1 && args[1] != "2" && args[1] != "3") {
    return reply.Error("NOPROTO unsupported protocol version");
  }
  std::optional<std::string_view> name;
  for (size_t at = 2; at < args.size(); at += 2) {
    if (WordIs(args[at], "auth") && at + 2 < args.size()) {
      if (!LogIn(args[at + 1], args[at + 2], reply)) return;
      ++at;
    } else if (WordIs(args[at], "setname") && at + 1 < args.size()) {
      name = args[at + 1];
    } else {
      return reply.Error(kSyntaxError);
    }
  }
  if (!authenticated_) {
    return reply.Error("NOAUTH HELLO must be called with the client already authenticated");
  }
  if (name && !SetName(*name, reply)) return;
  if (args.size() > 1) client_.resp = args[1] == "3" ? Resp::k3 : Resp::k2;
  reply.set_resp(client_.resp);
  reply.Map(6);
  reply.Bulk("server");
  reply.Bulk(kServerName);
  reply.Bulk("version");
  reply.Bulk(kValkeyVersion);
  reply.Bulk("proto");
  reply.Integer(static_cast<int64_t>(client_.resp));
  reply.Bulk("id");
  reply.Integer(static_cast<int64_t>(client_.id.value));
  reply.Bulk("mode");
  reply.Bulk("sentinel");
  reply.Bulk("modules");
  reply.Array(0);
}

void SentinelSession::Ping(Args args, ReplyWriter& reply) {
  if (subscribed() && client_.resp == Resp::k2) {
    reply.Array(2);
    reply.Bulk("pong");
    return reply.Bulk(args.size() == 2 ? args[1] : "");
  }
  args.size() == 2 ? reply.Bulk(args[1]) : reply.Simple("PONG");
}

void SentinelSession::Quit(Args, ReplyWriter& reply) {
  ended_ = true;
  reply.Ok();
}

// ---- messages ----

void SentinelSession::Publish(Args, ReplyWriter& reply) {
  reply.Error("ERR Clients cannot publish on sentinel-port");
}

void SentinelSession::Subscribe(Args args, ReplyWriter& reply) {
  const bool patterns = WordIs(args[0], "psubscribe");
  Names& names = patterns ? patterns_ : channels_;
  const Args wanted = args.subspan(1);
  const auto too_long = [](std::string_view name) { return name.size() > kSentinelNameBytesMax; };
  const auto is_new = [&](std::string_view name) { return !names.contains(name); };
  const int64_t count = SubscriptionCount() + std::ranges::count_if(wanted, is_new);
  if (std::cmp_greater(count, kSentinelSubscriptionsMax) || std::ranges::any_of(wanted, too_long)) {
    return reply.Error(fmt::format("ERR A client may have {} subscriptions of {} bytes each",
                                   kSentinelSubscriptionsMax, kSentinelNameBytesMax));
  }
  for (const std::string_view name : wanted) {
    names.emplace(name);
    reply.Push(3);
    reply.Bulk(patterns ? "psubscribe" : "subscribe");
    reply.Bulk(name);
    reply.Integer(SubscriptionCount());
  }
}

void SentinelSession::Unsubscribe(Args args, ReplyWriter& reply) {
  const bool patterns = WordIs(args[0], "punsubscribe");
  Names& names = patterns ? patterns_ : channels_;
  const auto confirm = [&](const std::string* name) {
    reply.Push(3);
    reply.Bulk(patterns ? "punsubscribe" : "unsubscribe");
    name == nullptr ? reply.Null() : reply.Bulk(*name);
    reply.Integer(SubscriptionCount());
  };
  std::vector<std::string> ended(args.begin() + 1, args.end());
  if (ended.empty()) ended.assign(names.begin(), names.end());
  if (ended.empty()) return confirm(nullptr);
  for (const std::string& name : ended) {
    names.erase(name);
    confirm(&name);
  }
}

void SentinelSession::Deliver(const SentinelMessage& message, ByteBuffer& out) const {
  ReplyWriter reply(out, client_.resp);
  if (channels_.contains(message.channel)) {
    reply.Push(3);
    reply.Bulk("message");
    reply.Bulk(message.channel);
    reply.Bulk(message.text);
  }
  for (const std::string& pattern : patterns_) {
    if (!GlobMatch(pattern, message.channel)) continue;
    reply.Push(4);
    reply.Bulk("pmessage");
    reply.Bulk(pattern);
    reply.Bulk(message.channel);
    reply.Bulk(message.text);
  }
}

// ---- the shard ----

void SentinelSession::Role(Args, ReplyWriter& reply) {
  reply.Array(2);
  reply.Bulk("sentinel");
  reply.Array(1);
  reply.Bulk(host_.View(audience_).name);
}

void SentinelSession::Info(Args args, ReplyWriter& reply) {
  const auto wants = [&](std::string_view section) {
    return args.size() == 1 || std::ranges::any_of(args.subspan(1), [&](std::string_view arg) {
             return IsAnyOf(arg, {section, "all", "default", "everything"});
           });
  };
  const SentinelView view = host_.View(audience_);
  std::vector<std::string> sections;
  if (wants("server")) {
    sections.push_back(fmt::format(
        "# Server\r\nredis_version:{}\r\nserver_name:{}\r\nvalkey_version:{}\r\nnorn_version:{}\r\n"
        "redis_mode:sentinel\r\nserver_mode:sentinel\r\nrun_id:{}\r\n{}",
        kRedisVersion, kServerName, kValkeyVersion, kVersion, view.own_id,
        host_.InfoSection("server")));
  }
  for (const std::string_view section : {"clients", "stats", "cpu"}) {
    if (wants(section)) sections.push_back(host_.InfoSection(section));
  }
  if (wants("sentinel")) sections.push_back(SentinelSection(view));
  reply.Verbatim("txt", fmt::format("{}", fmt::join(sections, "\r\n")));
}

void SentinelSession::Sentinel(Args args, ReplyWriter& reply) {
  const auto named = [&](const SentinelOrderRow& row) { return WordIs(args[1], row.name); };
  const SentinelOrderRow* const row = std::ranges::find_if(kSentinelOrders, named);
  if (row == std::end(kSentinelOrders)) return reply.Error(UnknownCommandText(args, true));
  if (args.size() < row->args_min || args.size() > row->args_max) {
    return ReplyArity(fmt::format("sentinel|{}", row->name), reply);
  }
  const SentinelView view = host_.View(audience_);
  if (row->order == SentinelOrder::kConfig)
    return ReplySentinelConfig(args, host_.Options(), reply);
  if (ReplyWithoutName(row->order, args, view, reply)) return;
  if (args[2] != view.name || !view.primary) {
    if (row->order == SentinelOrder::kAddress) return reply.NullArray();
    return reply.Error("ERR No such master with that name");
  }
  if (row->order == SentinelOrder::kQuorum) return ReplyQuorum(view, reply);
  if (!view.hears_majority) {
    return reply.Error("NOQUORUM This node hears no majority: ask another Sentinel");
  }
  if (row->order == SentinelOrder::kPrimary) return ReplyPrimaryEntry(view, reply);
  if (row->order == SentinelOrder::kReplicas) return ReplyReplicaEntries(view, reply);
  if (row->order == SentinelOrder::kSentinels) return ReplySentinelEntries(view, reply);
  if (row->order == SentinelOrder::kFailover) return Failover(args, view, reply);
  reply.Array(2);
  reply.Bulk(view.primary->host);
  reply.BulkInteger(view.primary->port);
}

bool SentinelSession::MayRun(std::string_view full_name, Args args, ReplyWriter& reply,
                             bool needs_data_login) {
  const bool is_default = user_ == acl::kDefaultUser;
  if (is_default && !needs_data_login) return true;
  if (needs_data_login && host_.MayLackUsers()) {
    reply.Error(kLacksUsers);
    return false;
  }
  const acl::UserRef user = acl::Find(host_.Users(), user_);
  if (user != nullptr && (!is_default || user->Accepts(password_)) &&
      CheckAccess(*user, {*FindByFullName(full_name), args}).allowed()) {
    return true;
  }
  reply.Error(
      fmt::format("NOPERM User {} has no permissions to run the '{}' command", user_, full_name));
  return false;
}

void SentinelSession::Failover(Args args, const SentinelView& view, ReplyWriter& reply) {
  constexpr std::string_view kOnDataPort[] = {"cluster", "failover"};
  if (!MayRun("cluster|failover", kOnDataPort, reply)) return;
  if (args.size() == 4 && !WordIs(args[3], "coordinated")) return reply.Error(kSyntaxError);
  if (view.follows_outside) {
    return reply.Error("ERR The primary is a server outside this cluster: send FAILOVER TO to it");
  }
  const std::string error = host_.Failover();
  error.empty() ? reply.Ok() : reply.Error(error);
}

}  // namespace norn::net
