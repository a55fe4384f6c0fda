#include "net/services/sentinel/sentinel_session.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/base/number.h"
#include "engine/base/version.h"
#include "engine/base/words.h"
#include "engine/command/access.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/exec/admit/gates.h"
#include "engine/families/connection/authentication.h"
#include "engine/families/connection/client_filter.h"
#include "engine/pubsub/remote_answers.h"
#include "net/services/sentinel/sentinel_command.h"
#include "net/services/sentinel/sentinel_replies.h"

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

// Returns null, and replies the error, if a Sentinel has no such subcommand or its arity is wrong.
const CommandSpec* FindSentinelRow(SentinelSession::Args args, ReplyWriter& reply) {
  const Resolved resolved = ResolveCommand(args);
  CHECK(resolved.spec != nullptr);
  const CommandSpec& spec = *resolved.spec;
  if (resolved.unknown_subcommand || !spec.Has(kSentinel)) {
    reply.Error(UnknownCommandText(args, true));
    return nullptr;
  }
  if (spec.arity > 0 ? std::ssize(args) == spec.arity : std::ssize(args) >= -spec.arity)
    return &spec;
  ReplyArity(spec.full_name, reply);
  return nullptr;
}

// COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]
void ListSentinelCommands(SentinelSession::Args args, ReplyWriter& reply) {
  const auto filters = [args](std::string_view by) {
    return args.size() == 5 && WordIs(args[2], "filterby") && WordIs(args[3], by);
  };
  if (args.size() > 2 && !filters("module") && !filters("aclcat") && !filters("pattern"))
    return reply.Error(kSyntaxError);
  std::vector<std::string_view> names;
  for (uint32_t id = 0; id < CommandIdCount() && !filters("module"); ++id) {
    const CommandSpec& spec = CommandById(id);
    if (!spec.Has(kSentinel)) continue;
    if (filters("aclcat") && (spec.acl_bits & AclCatalog().CategoryBit(args[4])) == 0) continue;
    if (!filters("pattern") || GlobMatch(Lower(args[4]), spec.full_name))
      names.push_back(spec.full_name);
  }
  reply.Array(names.size());
  for (const std::string_view name : names) reply.Bulk(name);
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
  has_sentinel_password_ = user == acl::kDefaultUser && !host_.Password().empty();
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

bool SentinelSession::IsDataPassword(std::string_view password) {
  const acl::UserRef user = acl::Find(host_.Users(), acl::kDefaultUser);
  return user != nullptr && !user->needs_no_password() && user->Accepts(password);
}

void SentinelSession::Auth(Args args, ReplyWriter& reply) {
  if (args.size() == 2 && host_.Password().empty() && !IsDataPassword(args[1])) {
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
  const std::optional<SentinelOrder> order = ParseSentinelOrder(args, reply);
  if (!order) return;
  const SentinelView view = host_.View(audience_);
  if (!AnswerSentinelOrder(*order, args, view, host_.Options(), reply)) Failover(args, view, reply);
}

bool SentinelSession::MayRun(std::string_view full_name, Args args, ReplyWriter& reply,
                             bool needs_data_login) {
  const bool is_default = user_ == acl::kDefaultUser;
  if (has_sentinel_password_ && !needs_data_login) return true;
  if ((is_default || needs_data_login) && host_.MayLackUsers()) {
    reply.Error(kLacksUsers);
    return false;
  }
  const acl::UserRef user = acl::Find(host_.Users(), user_);
  const bool is_logged_in = user != nullptr && (!is_default || user->Accepts(password_));
  if (is_logged_in && CheckAccess(*user, {*FindByFullName(full_name), args}).allowed()) return true;
  if (!is_logged_in && !needs_data_login) {
    reply.Error(
        "NOAUTH This command needs a login. Send AUTH with sentinel-password or, if that is not "
        "set, with the login of the data port.");
    return false;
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

// ---- ACL, CLIENT and COMMAND ----
//
// The command table says which subcommands a Sentinel has. Those that concern only the connection or the table run the data port's
// handlers.

// NOLINTNEXTLINE(readability-convert-member-functions-to-static): a row of the command table
void SentinelSession::RefuseAdministration(Args, ReplyWriter& reply) {
  reply.Error("ERR This Sentinel is part of a server: send the command to its data port");
}

void SentinelSession::Acl(Args args, ReplyWriter& reply) {
  constexpr std::string_view kPublic[] = {"cat", "genpass", "help"};
  constexpr std::string_view kReports[] = {"dryrun", "getuser", "list", "log", "users"};
  const CommandSpec* const spec = FindSentinelRow(args, reply);
  if (spec == nullptr) return;
  if (spec->name == "whoami") return reply.Bulk(user_);
  if (std::ranges::count(kPublic, spec->name) == 0) {
    if (std::ranges::count(kReports, spec->name) == 0) return RefuseAdministration(args, reply);
    if (!MayRun(spec->full_name, args, reply, /*needs_data_login=*/true)) return;
  }
  host_.RunHandler(*spec, args, client_, reply);
}

void SentinelSession::Commands(Args args, ReplyWriter& reply) {
  constexpr std::string_view kInfo[] = {"command", "info"};
  if (args.size() == 1) args = kInfo;
  const CommandSpec* const spec = FindSentinelRow(args, reply);
  if (spec == nullptr) return;
  if (spec->name == "list") return ListSentinelCommands(args, reply);
  std::vector<std::string_view> asked(args.begin(), args.end());
  if (spec->name == "info" || spec->name == "docs" || spec->name == "count") {
    if (asked.size() > CommandIdCount()) return reply.Error("ERR Too many command names");
    for (std::string_view& name : std::span(asked).subspan(2)) {
      if (Find(name.substr(0, name.find('|'))) == nullptr) name = "";
    }
    for (uint32_t id = 0; id < CommandIdCount() && args.size() == 2; ++id) {
      const CommandSpec& row = CommandById(id);
      if (row.parent == nullptr && row.Has(kSentinel)) asked.push_back(row.name);
    }
  }
  if (spec->name == "count") return reply.Integer(std::ssize(asked) - 2);
  host_.RunHandler(*spec, asked, client_, reply);
}

void SentinelSession::Client(Args args, ReplyWriter& reply) {
  const CommandSpec* const spec = FindSentinelRow(args, reply);
  if (spec == nullptr) return;
  const std::string_view name = spec->name;
  if (spec->Has(kAdmin) && name != "no-evict" && !MayRun(spec->full_name, args, reply)) return;
  if (name == "setname") {
    if (SetName(args[2], reply)) reply.Ok();
  } else if (name == "info") {
    const std::string id = std::to_string(client_.id.value);
    const std::string_view list[] = {"client", "list", "id", id};
    ListOrKill(/*kills=*/false, list, reply);
  } else if (name == "list" || name == "kill") {
    ListOrKill(name == "kill", args, reply);
  } else if (name == "pause") {
    Pause(args, reply);
  } else if (name == "unpause") {
    reply.Ok();  // it runs only when no pause holds it
  } else if (name == "unblock") {
    // No command of this port blocks.
    ParseInt64(args[2]) ? reply.Integer(0)
                        : reply.Error("ERR value is not an integer or out of range");
  } else if (name == "tracking") {
    Track(*spec, args, reply);
  } else {
    host_.RunHandler(*spec, args, client_, reply);
  }
}

void SentinelSession::ListOrKill(bool kills, Args args, ReplyWriter& reply) {
  ClientFilter filter;
  const bool by_address = args.size() == 3;
  if (by_address && !kills) return reply.Error(kSyntaxError);
  filter.skip_self = kills && !by_address;
  if (by_address) {
    filter.required.peer_address = args[2];
  } else if (const std::string error = ParseClientFilter(args.subspan(2), host_.Users(), 1, filter);
             !error.empty()) {
    return reply.Error(error);
  }
  std::string lines;
  int64_t count = 0;
  for (const ClientInfo& client : host_.Clients()) {
    if (!filter.Matches(client, client_.id)) continue;
    ++count;
    if (!kills) {
      lines += ClientLine(client) + '\n';
    } else if (client.session.id == client_.id) {
      ended_ = true;
    } else {
      host_.Kill(client.session.id);
    }
  }
  if (!kills) return reply.Verbatim("txt", lines);
  if (!by_address) return reply.Integer(count);
  count > 0 ? reply.Ok() : reply.Error("ERR No such client");
}

// This port has no writes to hold.
void SentinelSession::Pause(Args args, ReplyWriter& reply) {
  const bool all = args.size() == 3 || WordIs(args[3], "all");
  if (args.size() > 4) return reply.Error(kSyntaxError);
  if (!all && !WordIs(args[3], "write"))
    return reply.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  const std::optional<int64_t> timeout_ms = ParseInt64(args[2]);
  if (!timeout_ms || *timeout_ms > INT32_MAX)
    return reply.Error("ERR timeout is not an integer or out of range");
  if (*timeout_ms < 0) return reply.Error("ERR timeout is negative");
  // Paused clients count towards the maxclients of the whole node.
  if (all && !MayRun("client|pause", args, reply, /*needs_data_login=*/true)) return;
  if (all) host_.Pause(Duration::Millis(*timeout_ms));
  reply.Ok();
}

void SentinelSession::Track(const CommandSpec& spec, Args args, ReplyWriter& reply) {
  size_t prefixes = client_.tracking == nullptr ? 0 : client_.tracking->prefixes.size();
  for (size_t at = 3; at + 1 < args.size(); ++at) {
    if (WordIs(args[at], "prefix")) {
      if (++prefixes <= kSentinelSubscriptionsMax && args[++at].size() <= kSentinelNameBytesMax)
        continue;
      return reply.Error(fmt::format("ERR A client may have {} prefixes of {} bytes each",
                                     kSentinelSubscriptionsMax, kSentinelNameBytesMax));
    }
    if (!WordIs(args[at], "redirect")) continue;
    const auto is_target = [id = ParseUint64(args[at + 1])](const ClientInfo& client) {
      return client.session.id.value == id;
    };
    if (std::ranges::none_of(host_.Clients(), is_target))
      return reply.Error("ERR The client ID you want redirect to does not exist");
  }
  // The handler must not look for the target among the clients of the data port.
  client_.endpoint.remote_answers = std::make_shared<RemoteAnswers>();
  client_.endpoint.remote_answers->redirect = RemoteAnswers::Place();
  host_.RunHandler(spec, args, client_, reply);
  client_.endpoint.remote_answers.reset();
}

}  // namespace norn::net
