// CLIENT and its subcommands: what clients tell about themselves and do to each other.

#include <algorithm>
#include <climits>
#include <optional>
#include <string>

#include "engine/command/access_control.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/command/replication_control.h"
#include "engine/command/replies.h"
#include "engine/config/config.h"
#include "engine/families/connection/authentication.h"
#include "engine/families/connection/client_filter.h"
#include "engine/families/connection/connection_handlers.h"

#include <fmt/format.h>

namespace norn::handlers {
namespace {

// Replies a line for each client that passes, ascending by id.
void ReplyClientLines(CommandContext& c, const ClientFilter& filter) {
  std::string lines;
  ClientControl& clients = c.node.clients();
  const auto& ids = filter.required.ids;
  for (norn::ClientInfo& client : ids ? clients.ListAmong(*ids) : clients.List()) {
    if (!filter.Matches(client, c.session.id)) continue;
    if (client.session.id == c.session.id) {
      for (std::string_view word : c.words) client.argument_bytes += word.size();
      client.session.last_command = c.spec;
    }
    const std::string line = ClientLine(client);
    // Only long names ask for their copies, since an operator needs this list when memory is short.
    constexpr size_t kUsualLineBytesMax = 1024;
    if (line.size() > kUsualLineBytesMax && !c.memory.Take(3 * line.size()))
      return c.reply.Error(c.memory.error());
    lines.append(line).push_back('\n');
  }
  c.reply.Verbatim("txt", lines);
}

// Closes the clients that pass and returns their count; the caller's own connection ends after its reply.
size_t Kill(CommandContext& c, const ClientFilter& filter) {
  const norn::ClientId self = c.session.id;
  bool kills_self = false;  // written on the home executor only: a client is judged on its own
  const auto wanted = [&](const norn::ClientInfo& client) {
    if (!filter.Matches(client, self)) return false;
    if (client.session.id == self) kills_self = true;
    return true;
  };
  ClientControl& clients = c.node.clients();
  const auto& ids = filter.required.ids;
  const size_t killed = ids ? clients.KillAmong(*ids, wanted, self) : clients.Kill(wanted, self);
  if (kills_self) c.session.close_after_reply = true;
  return killed;
}

// The link to the primary is no client and not listed; it is known by its type alone, or by its address alone.
bool KillsPrimaryLink(CommandContext& c, const ClientFilter& filter) {
  if (c.count() > 4) return false;
  const config::ReplicaOf& primary = c.node.config().options.replicaof;
  const bool by_address =
      !primary.host.empty() &&
      filter.required.peer_address == fmt::format("{}:{}", primary.host, primary.port);
  return (by_address || filter.required.type == norn::ClientType::kPrimary) &&
         c.node.replication().DropPrimaryLink();
}

Instant PauseEnd(Instant now, int64_t timeout_ms) {
  constexpr int64_t kNanosPerMilli = 1000000;
  if (timeout_ms > (INT64_MAX - now.ns) / kNanosPerMilli) return Instant::Never();
  return now + Duration::Millis(timeout_ms);
}

}  // namespace

void ClientId(CommandContext& c) { c.reply.Integer(static_cast<int64_t>(c.session.id.value)); }

void ClientInfo(CommandContext& c) {
  ClientFilter only_self;
  only_self.required.ids = {c.session.id.value};
  ReplyClientLines(c, only_self);
}

void ClientList(CommandContext& c) {
  ClientFilter filter;
  // An option alone has no value.
  if (c.count() == 3) return c.reply.Error(kSyntaxError);
  const std::string error =
      ParseClientFilter(c.words.subspan(2), c.node.access().users(), c.options.databases, filter);
  if (!error.empty()) return c.reply.Error(error);
  ReplyClientLines(c, filter);
}

void ClientKill(CommandContext& c) {
  ClientFilter filter;
  const bool by_address_alone = c.count() == 3;
  if (by_address_alone) {
    filter.required.peer_address = c.word(2);
    if (!KillsPrimaryLink(c, filter) && Kill(c, filter) == 0)
      return c.reply.Error("ERR No such client");
    return c.reply.Ok();
  }
  filter.skip_self = true;
  const std::string error =
      ParseClientFilter(c.words.subspan(2), c.node.access().users(), c.options.databases, filter);
  if (!error.empty()) return c.reply.Error(error);
  if (KillsPrimaryLink(c, filter)) return c.reply.Integer(1);
  c.reply.Integer(static_cast<int64_t>(Kill(c, filter)));
}

void ClientSetName(CommandContext& c) {
  if (!IsClientAttribute(c.word(2))) return c.reply.Error(kBadClientName);
  if (c.word(2).size() > kClientAttributeBytesMax) return c.reply.Error(kLongClientAttribute);
  c.session.name = c.word(2);
  c.reply.Ok();
}

void ClientGetName(CommandContext& c) {
  if (c.session.name.empty()) return c.reply.Null();
  c.reply.Bulk(c.session.name);
}

void ClientSetInfo(CommandContext& c) {
  const bool is_name = WordIs(c.word(2), "lib-name");
  if (!is_name && !WordIs(c.word(2), "lib-ver")) {
    return c.reply.Error(fmt::format("ERR Unrecognized option '{}'", UpToNul(c.word(2))));
  }
  if (!IsClientAttribute(c.word(3))) {
    return c.reply.Error(fmt::format(
        "ERR {} cannot contain spaces, newlines or special characters.", UpToNul(c.word(2))));
  }
  if (c.word(3).size() > kClientAttributeBytesMax) return c.reply.Error(kLongClientAttribute);
  (is_name ? c.session.library_name : c.session.library_version) = c.word(3);
  if (is_name) c.session.library = LibraryOf(c.word(3));
  c.reply.Ok();
}

// The one command that may leave its client without an answer.
void ClientReply(CommandContext& c) {
  if (WordIs(c.word(2), "on")) {
    c.session.reply_mode = ReplyMode::kOn;
    c.reply.Ok();
  } else if (WordIs(c.word(2), "off")) {
    c.session.reply_mode = ReplyMode::kOff;
  } else if (WordIs(c.word(2), "skip")) {
    if (c.session.reply_mode != ReplyMode::kOff) c.session.reply_mode = ReplyMode::kSkipNext;
  } else {
    c.reply.Error(kSyntaxError);
  }
}

void ClientNoEvict(CommandContext& c) {
  const std::optional<bool> on = OnOffAt(c, 2);
  if (!on) return;
  c.session.no_evict = *on;
  c.reply.Ok();
}

void ClientNoTouch(CommandContext& c) {
  const std::optional<bool> on = OnOffAt(c, 2);
  if (!on) return;
  c.session.no_touch = *on;
  c.reply.Ok();
}

void ClientImportSource(CommandContext& c) {
  if (!c.options.import_mode && !WordIs(c.word(2), "off")) {
    return c.reply.Error("ERR Server is not in import mode");
  }
  const std::optional<bool> on = OnOffAt(c, 2);
  if (!on) return;
  c.session.import_source = *on;
  c.reply.Ok();
}

// A second pause never shortens a running one, nor softens ALL to WRITE.
void ClientPause(CommandContext& c) {
  Pause pause{PauseMode::kAll, c.instant};
  if (c.count() == 4) {
    if (WordIs(c.word(3), "write")) {
      pause.mode = PauseMode::kWrite;
    } else if (!WordIs(c.word(3), "all")) {
      return c.reply.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
    }
  }
  const auto timeout_ms = IntegerAt(c, 2, "ERR timeout is not an integer or out of range");
  if (!timeout_ms) return;
  if (*timeout_ms < 0) return c.reply.Error("ERR timeout is negative");
  if (*timeout_ms > INT64_MAX - c.now.unix_ms()) {
    return c.reply.Error("ERR timeout is out of range");
  }
  pause.until = PauseEnd(c.instant, *timeout_ms);
  const Pause running = c.node.clients().GetPause();
  if (running.mode != PauseMode::kNone && running.until > c.instant) {
    pause.until = std::max(pause.until, running.until);
    if (running.mode == PauseMode::kAll) pause.mode = PauseMode::kAll;
  }
  c.node.clients().SetPause(pause);
  c.reply.Ok();
}

void ClientUnpause(CommandContext& c) {
  c.node.clients().SetPause(Pause{});
  c.reply.Ok();
}

void ClientUnblock(CommandContext& c) {
  const bool with_error = c.count() == 4 && WordIs(c.word(3), "error");
  if (c.count() == 4 && !with_error && !WordIs(c.word(3), "timeout")) {
    return c.reply.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const std::optional<int64_t> id = IntegerAt(c, 2);
  if (!id) return;
  const bool unblocked = c.node.clients().Unblock({static_cast<uint64_t>(*id)}, with_error);
  c.reply.Integer(unblocked ? 1 : 0);
}

// Capabilities that norn does not know are no error.
void ClientCapa(CommandContext& c) {
  for (const std::string_view capability : c.words.subspan(2)) {
    if (WordIs(capability, "redirect")) c.session.follows_redirects = true;
  }
  c.reply.Ok();
}

void ClientHelp(CommandContext& c) {
  ReplyHelp(c, {
                   "CACHING (YES|NO)",
                   "    For the next command of a tracking client: track its keys, or not.",
                   "CAPA <option> [options...]",
                   "    Tell the server what this client can do. Options are:",
                   "    * REDIRECT",
                   "      It follows redirections during a failover outside of a cluster.",
                   "GETREDIR",
                   "    The client ID that tracking messages are redirected to.",
                   "GETNAME",
                   "    The name of this connection.",
                   "ID",
                   "    The ID of this connection.",
                   "INFO",
                   "    What CLIENT LIST shows, for this connection only.",
                   "KILL <ip:port>",
                   "    Close the connection from <ip:port>.",
                   "KILL <option> <value> [<option> <value> [...]]",
                   "    Close the connections that match all options. Options are:",
                   "    * ADDR (<ip:port>|<unixsocket>:0)",
                   "      By the address they come from.",
                   "    * LADDR (<ip:port>|<unixsocket>:0)",
                   "      By the address they came to.",
                   "    * TYPE (NORMAL|PRIMARY|REPLICA|PUBSUB)",
                   "      By type.",
                   "    * USER <username>",
                   "      By the user they are authenticated as.",
                   "    * SKIPME (YES|NO)",
                   "      Spare the connection that asks (default: yes).",
                   "    * ID <client-id> [<client-id>...]",
                   "      By ID.",
                   "    * MAXAGE <maxage>",
                   "      Older than this many seconds.",
                   "    * IDLE <seconds>, IP <ip>, NAME <name>, LIB-NAME <name>, LIB-VER <ver>",
                   "    * DB <number>, FLAGS <letters>, CAPA <letters>, ENDPOINT (YES|NO)",
                   "      By the field that LIST shows: at least that idle, with all letters.",
                   "    NOT- before any option but SKIPME, MAXAGE and IDLE inverts it.",
                   "LIST [options ...]",
                   "    One line for each connection. Options are those of KILL; SKIPME is off by",
                   "    default.",
                   "UNPAUSE",
                   "    End a pause.",
                   "PAUSE <timeout> [WRITE|ALL]",
                   "    Hold back all commands, or those that write, for <timeout> milliseconds.",
                   "REPLY (ON|OFF|SKIP)",
                   "    Whether the server answers this connection.",
                   "SETNAME <name>",
                   "    Name this connection.",
                   "SETINFO <option> <value>",
                   "    Tell about the client library. Options are:",
                   "    * LIB-NAME: its name.",
                   "    * LIB-VER: its version.",
                   "UNBLOCK <clientid> [TIMEOUT|ERROR]",
                   "    End a blocking command of another client.",
                   "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]",
                   "         [OPTIN] [OPTOUT] [NOLOOP]",
                   "    Tell this client, or another, when keys that it cached change.",
                   "TRACKINGINFO",
                   "    The tracking state of this connection.",
                   "NO-EVICT (ON|OFF)",
                   "    Keep this connection when clients are evicted for memory.",
                   "DURABILITY (SYNC|ASYNC)",
                   "    Control whether the replies of this connection wait for the in-sync set.",
                   "NO-TOUCH (ON|OFF)",
                   "    Commands of this connection leave the LRU and LFU clocks of keys alone.",
                   "IMPORT-SOURCE (ON|OFF)",
                   "    In import mode: commands of this connection see keys that have expired.",
               });
}

}  // namespace norn::handlers
