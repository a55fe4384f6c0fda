// REPLICAOF, ROLE and FAILOVER; and what replicas say: REPLCONF, PSYNC, SYNC. The latter only note what was
// said: the connection turns into a feed when its commands have run.

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/access.h"
#include "engine/command/arguments.h"
#include "engine/command/backup_control.h"
#include "engine/command/node_control.h"
#include "engine/command/replication_control.h"
#include "engine/command/table.h"
#include "engine/config/config.h"
#include "engine/families/connection/client_filter.h"
#include "engine/families/reach.h"
#include "engine/families/server/server_handlers.h"
#include "engine/session/peer_link.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

namespace norn::handlers {
namespace {

constexpr size_t kHostBytesMax = 255;
constexpr int64_t kPortMax = 65535;

void ReplyLine(CommandContext& c, std::string_view line) {
  if (line.starts_with('-')) return c.reply.Error(line.substr(1));
  c.reply.Simple(line.substr(1));
}

ReplicaSide& SideOf(Session& session) {
  if (session.replica == nullptr) session.replica = std::make_shared<ReplicaSide>();
  return *session.replica;
}

// The address without its port: "10.0.0.1:5", "[::1]:5".
std::string HostOf(std::string_view address) {
  address = address.substr(0, address.rfind(':'));
  if (address.starts_with('[') && address.ends_with(']')) {
    address = address.substr(1, address.size() - 2);
  }
  return std::string(address);
}

// "8.1.0" as a number; nothing for any other form.
std::optional<int32_t> ParseVersion(std::string_view text) {
  int32_t version = 0;
  for (int part = 0; part < 3; ++part) {
    const size_t dot = part < 2 ? text.find('.') : text.size();
    if (dot == std::string_view::npos) return std::nullopt;
    const std::optional<uint64_t> number = ParseUint64(text.substr(0, dot));
    if (!number || *number > 255) return std::nullopt;
    version = version << 8 | static_cast<int32_t>(*number);
    text.remove_prefix(part < 2 ? dot + 1 : dot);
  }
  return version;
}

// Tells whether the session's user may run that command.
bool MayRun(CommandContext& c, std::string_view full_name, std::span<const std::string_view> args) {
  const CommandLineOf line{*FindByFullName(full_name), args, c.session.db.value,
                           static_cast<uint32_t>(c.options.databases)};
  return c.session.unrestricted || CheckAccess(*c.session.user, line).allowed();
}

// A relay has the rights of a node, so the endpoint checks who may promote a standby. Returns false after an error reply.
bool MayPromoteStandby(CommandContext& c) {
  constexpr std::string_view kFailover[] = {"failover"};
  if (MayRun(c, "failover", kFailover)) return true;
  c.reply.Error("NOPERM A switchover needs the right to run FAILOVER");
  return false;
}

// ---- REPLCONF ----

void SetCapability(CommandContext& c, std::string_view name, ReplicaFacts& facts) {
  if (WordIs(name, "eof")) facts.capa_eof = true;
  if (WordIs(name, "psync2")) facts.capa_psync2 = true;
  if (WordIs(name, kRedisSpansCapability)) facts.capa_redis_spans = true;
  const bool dual = c.node.config().options.dual_channel_replication_enabled &&
                    c.node.config().options.repl_diskless_sync && !ServesEndpoint(c.session);
  if (WordIs(name, "dual-channel") && dual) facts.capa_dual_channel = true;
}

bool SetAddress(CommandContext& c, std::string_view address, ReplicaFacts& facts) {
  if (address.size() < kHostBytesMax) {
    facts.announced_ip = std::string(address);
    return true;
  }
  c.reply.Error(
      fmt::format("ERR REPLCONF ip-address provided by replica instance is too long: {} bytes",
                  address.size()));
  return false;
}

bool SetVersion(CommandContext& c, std::string_view text, ReplicaFacts& facts) {
  const std::optional<int32_t> version = ParseVersion(text);
  if (version) {
    facts.version = *version;
    return true;
  }
  c.reply.Error(fmt::format("ERR Unrecognized version format: {}", UpToNul(text)));
  return false;
}

bool SetSwitch(CommandContext& c, size_t at, bool& value) {
  const std::optional<int64_t> number = IntegerWithin(c, at, 0, 1);
  if (number) value = *number == 1;
  return number.has_value();
}

bool SetCopyClient(CommandContext& c, size_t at, ReplicaFacts& facts) {
  const std::optional<int64_t> number = IntegerAt(c, at);
  if (!number) return false;
  const norn::ClientId id{static_cast<uint64_t>(*number)};
  if (c.node.replication().KnowsCopyClient(id)) {
    facts.copy_client = id;
    return true;
  }
  c.reply.Error(fmt::format("ERR Unrecognized RDB client id {}", *number));
  return false;
}

bool SetContent(CommandContext& c, std::string_view value, ReplicaFacts& facts) {
  if (!value.empty() && !WordIs(value, "functions")) {
    c.reply.Error(fmt::format("ERR Unsupported rdb-filter-only option: {}", UpToNul(value)));
    return false;
  }
  facts.content = value.empty() ? CopyContent::kNothing : CopyContent::kFunctions;
  return true;
}

bool SetStandby(CommandContext& c, std::string_view id, ReplicaFacts& facts) {
  constexpr size_t kIdBytesMax = 64;
  if (!ServesEndpoint(c.session) && PeerOf(c.session) == nullptr) {
    c.reply.Error("ERR A standby replicates through endpoint-port");
    return false;
  }
  const auto is_plain = [](char one) {
    return absl::ascii_isalnum(one) || one == '.' || one == ':';
  };
  if (id.empty() || id.size() > kIdBytesMax || !std::ranges::all_of(id, is_plain)) {
    c.reply.Error("ERR Invalid standby id");
    return false;
  }
  facts.standby = id;
  return true;
}

// net/cluster/upstream.h
void AnswerUpstream(CommandContext& c) {
  ReplicaFacts& facts = SideOf(c.session).facts;
  facts.asked_upstream = true;
  if (c.word(2) != "?") facts.member = c.word(2);
  const ReplicationView view = c.node.replication().View();
  if (facts.member.empty() || view.standby_record.empty()) return c.reply.Simple(view.upstream);
  c.reply.Simple(fmt::format("{} {}", view.upstream, view.standby_record));
}

// A standby takes the reply for a bound of all acknowledged writes, so a primary that may have been replaced gives none.
void AnswerTerms(CommandContext& c) {
  const ReplicationView view = c.node.replication().View();
  if (!ServesEndpoint(c.session)) return c.reply.Simple(view.terms);
  if (!view.has_lease) return c.reply.Error("NOMASTERLINK The shard's primary has no lease");
  c.reply.Simple(fmt::format("{} {}", view.terms, view.following ? kShardFollows : kShardWrites));
}

// One option and its value at `at`. False: an error was replied, or nothing may be.
bool SetReplicaOption(CommandContext& c, size_t at, ReplicaFacts& facts) {
  const std::string_view name = c.word(at);
  const std::string_view value = c.word(at + 1);
  if (WordIs(name, "listening-port")) {
    const std::optional<int64_t> port = IntegerAt(c, at + 1);
    if (port) facts.listening_port = *port;
    return port.has_value();
  }
  if (WordIs(name, "ip-address")) return SetAddress(c, value, facts);
  if (WordIs(name, "capa")) {
    SetCapability(c, value, facts);
    return true;
  }
  if (WordIs(name, "version")) return SetVersion(c, value, facts);
  if (WordIs(name, "standby")) return SetStandby(c, value, facts);
  if (ServesEndpoint(c.session) && Lower(name).contains("rdb-")) {
    c.reply.Error(fmt::format("ERR REPLCONF {} is not available at an endpoint", UpToNul(name)));
    return false;
  }
  if (WordIs(name, "rdb-only")) return SetSwitch(c, at + 1, facts.snapshot_only);
  if (WordIs(name, "rdb-filter-only")) return SetContent(c, value, facts);
  if (WordIs(name, "rdb-channel")) return SetSwitch(c, at + 1, facts.rdb_channel);
  if (WordIs(name, "set-rdb-client-id")) return SetCopyClient(c, at + 1, facts);
  // Of a connection that is no replica these mean nothing, and are never answered.
  if (WordIs(name, "ack") || WordIs(name, "getack")) return false;
  c.reply.Error(fmt::format("ERR Unrecognized REPLCONF option: {}", UpToNul(name)));
  return false;
}

// ---- FAILOVER ----

// Replies a syntax error itself.
std::optional<FailoverRequest> ParseFailover(CommandContext& c) {
  FailoverRequest request;
  for (size_t i = 1; i < c.count(); ++i) {
    const std::string_view word = c.word(i);
    if (WordIs(word, "timeout") && i + 1 < c.count() && request.timeout_ms == 0) {
      const std::optional<int64_t> timeout = IntegerAt(c, ++i);
      if (!timeout) return std::nullopt;
      if (*timeout <= 0) {
        c.reply.Error("ERR FAILOVER timeout must be greater than 0");
        return std::nullopt;
      }
      request.timeout_ms = *timeout;
    } else if (WordIs(word, "to") && i + 2 < c.count() && request.host.empty()) {
      const std::optional<int64_t> port = IntegerAt(c, i + 2);
      if (!port) return std::nullopt;
      request.host = std::string(c.word(i + 1));
      request.port = *port;
      i += 2;
    } else if (WordIs(word, "force") && !request.force) {
      request.force = true;
    } else {
      c.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  return request;
}

}  // namespace

void ReplicaOf(CommandContext& c) {
  const bool force = c.count() == 4 && WordIs(c.word(3), "force");
  if (c.count() > 3 && !force) {
    return c.reply.Error("ERR wrong number of arguments for 'replicaof' command");
  }
  if (HasSlotRules(c.options)) {
    return c.reply.Error("ERR REPLICAOF not allowed in cluster mode.");
  }
  const bool nobody = WordIs(c.word(1), "no") && WordIs(c.word(2), "one");
  std::string host;
  int64_t port = 0;
  if (!nobody) {
    const std::optional<int64_t> number = IntegerAt(c, 2, "ERR Invalid master port");
    if (!number) return;
    if (*number < 0 || *number > kPortMax) return c.reply.Error("ERR Invalid master port");
    host = std::string(c.word(1));
    port = *number;
  }
  const std::string who =
      fmt::format("id={} addr={} name={}", c.session.id.value, c.session.peer_address,
                  ForLog(c.session.name, c.node.config().options));
  ReplyLine(
      c, c.node.replication().ReplicaOf({.host = host, .port = port, .force = force, .who = who}));
}

void Role(CommandContext& c) {
  const ReplicationView view = c.node.replication().View();
  if (view.following) {
    c.reply.Array(5);
    c.reply.Bulk("slave");
    c.reply.Bulk(view.primary_host);
    c.reply.Integer(view.primary_port);
    c.reply.Bulk(view.link_state);
    return c.reply.Integer(view.offset);
  }
  // Clients parse only three roles, and send no data commands to the third.
  if (!c.node.replication().InactiveRole().empty()) {
    c.reply.Array(2);
    c.reply.Bulk("sentinel");
    return c.reply.Array(0);
  }
  c.reply.Array(3);
  c.reply.Bulk("master");
  c.reply.Integer(view.offset);
  c.reply.Array(view.replicas.size());
  for (const ReplicaAddress& replica : view.replicas) {
    c.reply.Array(3);
    c.reply.Bulk(replica.ip);
    c.reply.BulkInteger(replica.port);
    c.reply.BulkInteger(replica.acked);
  }
}

void Failover(CommandContext& c) {
  if (HasSlotRules(c.options)) {
    return c.reply.Error("ERR FAILOVER not allowed in cluster mode.");
  }
  FailoverRequest request;
  if (c.count() == 2 && WordIs(c.word(1), "abort")) {
    request.abort = true;
  } else {
    std::optional<FailoverRequest> parsed = ParseFailover(c);
    if (!parsed) return;
    request = *std::move(parsed);
  }
  ReplyLine(c, c.node.replication().Failover(request));
}

static bool MayListUsers(CommandContext& c) {
  constexpr std::string_view kAclList[] = {"acl", "list"};
  return MayRun(c, "acl|list", kAclList);
}

void Snapshot(CommandContext& c) {
  const auto databases = static_cast<uint32_t>(c.options.databases);
  if (!c.session.unrestricted &&
      !MayReadEveryKey(*c.session.user, {*c.spec, c.words, c.session.db.value, databases})) {
    return c.reply.Error("NOPERM SNAPSHOT needs the right to read every key");
  }
  if (WordIs(c.word(1), "settings") && !MayListUsers(c)) {
    return c.reply.Error("NOPERM SNAPSHOT SETTINGS needs the right to run ACL LIST");
  }
  if (c.node.backup() == nullptr) return c.reply.Error("ERR this node gives no snapshots");
  c.node.backup()->Run(c.word(1), c.session, c.reply);
}

void ReplConf(CommandContext& c) {
  if (c.count() % 2 == 0) return c.reply.Error(kSyntaxError);
  const auto asks = [&c](std::string_view name) {
    return c.count() == 3 && WordIs(c.word(1), name);
  };
  const bool at_endpoint = ServesEndpoint(c.session);
  if (asks("terms")) return AnswerTerms(c);
  if (asks("upstream") && !at_endpoint) return AnswerUpstream(c);
  if (asks("switchover") && at_endpoint) {
    if (MayPromoteStandby(c)) c.reply.Ok();
    return;
  }
  ReplicaFacts& facts = SideOf(c.session).facts;
  const bool knew_spans = facts.capa_redis_spans;
  for (size_t at = 1; at < c.count(); at += 2) {
    if (!SetReplicaOption(c, at, facts)) return;
  }
  if (facts.capa_redis_spans == knew_spans) return c.reply.Ok();
  c.reply.Simple(at_endpoint ? fmt::format("OK {} {}", kEndpointCapability, kRedisSpansCapability)
                             : fmt::format("OK {}", kRedisSpansCapability));
}

void PSync(CommandContext& c) {
  SyncRequest request;
  const std::optional<int64_t> offset = IntegerAt(c, 2);
  if (!offset) return;
  request.id = std::string(c.word(1));
  request.at = *offset < 1 ? -1 : *offset - 1;
  request.failover = c.count() > 3 && WordIs(c.word(3), "failover");
  request.resume_only = c.count() > 3 && WordIs(c.word(3), "resume");
  const bool at_endpoint = ServesEndpoint(c.session);
  if (at_endpoint && request.failover && !MayPromoteStandby(c)) return;
  ReplicaSide& side = SideOf(c.session);
  side.facts.peer_ip = HostOf(c.session.peer_address);
  // Valkey and norn 0.7.0 tell no id.
  if (at_endpoint && side.facts.standby.empty()) {
    side.facts.standby =
        fmt::format("{}:{}", side.facts.peer_ip.substr(0, side.facts.peer_ip.find('%')),
                    static_cast<uint16_t>(side.facts.listening_port));
  }
  side.request = std::move(request);
}

void Sync(CommandContext& c) {
  ReplicaSide& side = SideOf(c.session);
  side.facts.peer_ip = HostOf(c.session.peer_address);
  side.facts.acknowledges = side.facts.rdb_channel;
  side.request = SyncRequest{.psync = false, .id = "?", .at = -1, .failover = false};
}

}  // namespace norn::handlers
