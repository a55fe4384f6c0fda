#include "net/services/sentinel/sentinel_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/config/table.h"
#include "engine/exec/admit/gates.h"
#include "net/services/sentinel/sentinel_replies.h"

namespace norn::net {
namespace {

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
void ReplySentinelConfig(std::span<const std::string_view> args, const config::Options& options,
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
void ReplyIsDown(std::span<const std::string_view> args, const SentinelView& view,
                 ReplyWriter& reply) {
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

// Returns false if the subcommand needs the primary's name, or the options.
bool ReplyWithoutName(SentinelOrder order, std::span<const std::string_view> args,
                      const SentinelView& view, ReplyWriter& reply) {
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

std::optional<SentinelOrder> ParseSentinelOrder(std::span<const std::string_view> args,
                                                ReplyWriter& reply) {
  CHECK(args.size() >= 2);
  const auto named = [&](const SentinelOrderRow& row) { return WordIs(args[1], row.name); };
  const SentinelOrderRow* const row = std::ranges::find_if(kSentinelOrders, named);
  if (row == std::end(kSentinelOrders)) {
    reply.Error(UnknownCommandText(args, true));
    return std::nullopt;
  }
  if (args.size() >= row->args_min && args.size() <= row->args_max) return row->order;
  reply.Error(fmt::format("ERR wrong number of arguments for 'sentinel|{}' command", row->name));
  return std::nullopt;
}

bool AnswerSentinelOrder(SentinelOrder order, std::span<const std::string_view> args,
                         const SentinelView& view, const config::Options& options,
                         ReplyWriter& reply) {
  if (ReplyWithoutName(order, args, view, reply)) return true;
  if (order == SentinelOrder::kConfig) {
    ReplySentinelConfig(args, options, reply);
  } else if (args[2] != view.name || !view.primary) {
    order == SentinelOrder::kAddress ? reply.NullArray()
                                     : reply.Error("ERR No such master with that name");
  } else if (order == SentinelOrder::kQuorum) {
    ReplyQuorum(view, reply);
  } else if (!view.hears_majority) {
    reply.Error("NOQUORUM This node hears no majority: ask another Sentinel");
  } else if (order == SentinelOrder::kPrimary) {
    ReplyPrimaryEntry(view, reply);
  } else if (order == SentinelOrder::kReplicas) {
    ReplyReplicaEntries(view, reply);
  } else if (order == SentinelOrder::kSentinels) {
    ReplySentinelEntries(view, reply);
  } else if (order == SentinelOrder::kAddress) {
    reply.Array(2);
    reply.Bulk(view.primary->host);
    reply.BulkInteger(view.primary->port);
  } else {
    CHECK(order == SentinelOrder::kFailover);
    return false;
  }
  return true;
}

}  // namespace norn::net
