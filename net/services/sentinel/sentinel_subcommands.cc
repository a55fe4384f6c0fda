// ACL, CLIENT and COMMAND on Sentinel's port. The command table says which subcommands a Sentinel has. Those that concern only the
// connection or the table run the data port's handlers.

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "engine/base/glob.h"
#include "engine/base/number.h"
#include "engine/command/access.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/families/connection/client_filter.h"
#include "engine/pubsub/remote_answers.h"
#include "engine/shard/gates.h"
#include "net/services/sentinel/sentinel_session.h"

namespace norn::net {
namespace {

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
  reply.Error(fmt::format("ERR wrong number of arguments for '{}' command", spec.full_name));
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
