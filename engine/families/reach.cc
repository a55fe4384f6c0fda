#include "engine/families/reach.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "engine/command/table.h"

namespace norn {
namespace {

struct ReachRow {
  Reach reach;
  std::string_view names;        // separated by blanks
  std::string_view reason = {};  // of a refusal
};

// clang-format off
constexpr ReachRow kReachRows[] = {
    {Reach::kSplit, "del exists json.mget mget mset touch ts.madd unlink"},
    {Reach::kAnywhere, "acl|cat acl|dryrun acl|genpass acl|getuser acl|list acl|users acl|whoami cluster|keyslot config|get echo lolwut"},
    {Reach::kAnywhere, "command command|count command|docs command|getkeys command|getkeysandflags command|info command|list"},
    {Reach::kAnywhere, "cluster|elastic"},
    {Reach::kAnywhere, "module|list pfselftest ping script|exists script|show time timeseries.refreshcluster"},
    {Reach::kAnywhere, "acl|getrole acl|roles acl|usage archive|mark"},
    {Reach::kConnection, "auth hello client|caching client|capa client|durability client|getname client|getredir client|id client|info"},
    {Reach::kConnection, "client|no-evict client|no-touch client|reply client|setinfo client|setname client|trackinginfo snapshot"},
    {Reach::kConnection, "noderecords nodestatus"},
    {Reach::kPrimary, "function|dump function|list ts.mget ts.mrange ts.mrevrange ts.queryindex ts.querylabels"},
    {Reach::kPrimary, "ft._aliaslist ft._list ft.aggregate ft.aliasadd ft.aliasdel ft.aliaslist ft.aliasupdate ft.alter ft.create ft.dropindex ft.explain"},
    {Reach::kPrimary, "ft.explaincli ft.hybrid ft.info ft.profile ft.search ft.spellcheck ft.syndump ft.synupdate ft.tagvals"},
    {Reach::kSlots, "dbsize flushall flushdb info keys randomkey scan"},
    {Reach::kNodes, "acl|log acl|save bgrewriteaof bgsave client|kill client|list client|pause client|unblock client|unpause"},
    {Reach::kNodes, "cluster|countkeysinslot cluster|getkeysinslot commandlog|get commandlog|len commandlog|reset config|resetstat"},
    {Reach::kNodes, "config|rewrite ft.config ft.cursor function|kill function|stats lastsave latency|reset memory|purge save"},
    {Reach::kNodes, "hotkeys|get hotkeys|reset memory|groups memory|prefixes script|kill slowlog|get slowlog|len slowlog|reset"},
    {Reach::kVirtual, "asking readonly readwrite role cluster|info cluster|myid cluster|myshardid cluster|nodes cluster|replicas"},
    {Reach::kVirtual, "cluster|shards cluster|slaves cluster|slots"},
    {Reach::kOneShard, "swapdb", "the shards cannot swap at one moment"},
    {Reach::kOneShard, "debug json.debug|max-depth-key json.debug|max-size-key memory|doctor memory|malloc-stats memory|stats", "it is about one node; use that node's own port"},
    {Reach::kOneShard, "latency|doctor latency|graph latency|histogram latency|history latency|latest", "it is about one node; use that node's own port"},
    {Reach::kOneShard, "failover psync replconf replicaof slaveof", "a standby needs a single shard on each side; for several, use a remote archive (archive.md)"},
    {Reach::kRefused, "client|import-source monitor script|debug shutdown", "it is about one node; use that node's own port"},
    {Reach::kRefused, "cluster|flushslot trimslots", "it is about one node; use that node's own port"},
    {Reach::kRefused, "cluster|count-failure-reports cluster|getslotmigrations cluster|links cluster|slot-stats", "it is about one node; use that node's own port"},
    {Reach::kRefused, "cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations cluster|delslots", "it changes the cluster; use a node's own port"},
    {Reach::kRefused, "cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget cluster|meet cluster|migrateslots", "it changes the cluster; use a node's own port"},
    {Reach::kRefused, "cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot", "it changes the cluster; use a node's own port"},
    {Reach::kRefused, "cluster|syncslots ft._define ft._part ft._purge nodeauth nodeshare slots._flush slots._read", "only nodes send it"},
    {Reach::kRefused, "sync", "a cluster has no single snapshot; use norn-server --backup (backup.md)"},
    {Reach::kRefused, "pubsub._count pubsub._patterns pubsub._relay pubsub._want ts._fetch ts._part", "only nodes send it"},
    {Reach::kRefused, "nodearchive nodeusage", "only nodes send it"},
    {Reach::kTransaction, "discard exec multi publish quit reset select unwatch wait waitaof"},
    {Reach::kListening, "client|tracking psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe"},
    {Reach::kListening, "pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub"},
    {Reach::kSpread, "acl|deluser acl|load acl|setuser config|set function|delete function|flush function|load function|restore"},
    {Reach::kSpread, "acl|delrole acl|setrole script|flush script|load"},
};
// clang-format on

constexpr ReachRow kByKeys{Reach::kKeys, ""};
constexpr ReachRow kOfHelp{Reach::kAnywhere, ""};
constexpr ReachRow kWithoutRow{Reach::kUndecided, "", "it is not known how far it reaches"};

const ReachRow& UnlistedRow(const CommandSpec& spec) {
  if (spec.key_spec_count > 0) return kByKeys;
  const bool is_container = spec.handler == nullptr && !spec.subcommands.empty();
  return is_container || WordIs(spec.name, "help") ? kOfHelp : kWithoutRow;
}

std::vector<const ReachRow*> ReachRowsById() {
  std::vector<const ReachRow*> rows(CommandIdCount());
  for (uint32_t id = 0; id < rows.size(); ++id) rows[id] = &UnlistedRow(CommandById(id));
  for (const ReachRow& row : kReachRows) {
    for (std::string_view rest = row.names; !rest.empty();) {
      const std::string_view name = rest.substr(0, rest.find(' '));
      rest.remove_prefix(std::min(name.size() + 1, rest.size()));
      if (const CommandSpec* const spec = FindByFullName(name)) rows[spec->id] = &row;
    }
  }
  return rows;
}

const ReachRow& ReachRowOf(const CommandSpec& spec) {
  static const std::vector<const ReachRow*> rows = ReachRowsById();
  return *rows[spec.id];
}

// These enforce slot rules if CLUSTER answers, whatever HELLO and INFO say. "valkey" is valkey-go.
bool DetectsModeByCluster(std::string_view library) {
  library = library.substr(0, library.find('('));
  return library == "valkey" || library == "valkey-go" || library == "rueidis" ||
         library.starts_with("SE.Redis");
}

// Tells whether a command of Reach::kNodes concerns only primaries, of which a single shard has one.
bool ConcernsOnlyPrimaries(const CommandSpec& spec) {
  constexpr std::string_view kNames[] = {"bgrewriteaof", "bgsave", "ft.cursor", "function|stats",
                                         "lastsave"};
  return std::ranges::find(kNames, spec.full_name) != std::end(kNames);
}

bool RunsInGroup(const CommandSpec& spec, Reach reach, bool single_shard) {
  switch (reach) {
    case Reach::kKeys:
    case Reach::kSplit:
    case Reach::kAnywhere:
    case Reach::kConnection:  // the endpoint runs their transaction itself, or refuses it
    case Reach::kPrimary:     // those that need other nodes refuse by themselves
    case Reach::kTransaction:
      return true;
    case Reach::kSlots:
    case Reach::kOneShard:
      return single_shard;
    case Reach::kNodes:
      return single_shard && ConcernsOnlyPrimaries(spec);
    case Reach::kListening:
      return spec.full_name.starts_with("pubsub|");
    case Reach::kSpread:
      return single_shard && spec.full_name == "script|load";
    default:
      return false;
  }
}

}  // namespace

Reach ReachOf(const CommandSpec& spec) { return ReachRowOf(spec).reach; }

std::string_view StandaloneRefusal(std::string_view subcommand, const Session& session,
                                   const config::Options& options) {
  const config::SingleShardMode mode = options.cluster_single_shard_mode;
  if (!options.cluster_single_shard || mode == config::SingleShardMode::kCluster) return {};
  const bool lists_slots = WordIs(subcommand, "slots") || WordIs(subcommand, "shards");
  if (!lists_slots && !WordIs(subcommand, "nodes") && !WordIs(subcommand, "info")) return {};
  // Operators and tools need NODES and INFO on the normal port.
  const bool for_all =
      mode == config::SingleShardMode::kStandalone && (lists_slots || ServesEndpoint(session));
  if (!for_all && !DetectsModeByCluster(session.library_name)) return {};
  return "ERR This instance has cluster support disabled";
}

std::string EndpointRefusal(const CommandSpec& spec, const config::DataOptions& options,
                            bool in_group) {
  const ReachRow& row = ReachRowOf(spec);
  const bool single_shard = options.cluster_single_shard;
  if (!row.reason.empty() && !(row.reach == Reach::kOneShard && single_shard)) {
    return fmt::format("ERR '{}' is not available at an endpoint: {}", spec.full_name, row.reason);
  }
  if (!in_group || RunsInGroup(spec, row.reach, single_shard)) return {};
  return fmt::format(
      "ERR '{}' is not available in a transaction or script at an endpoint: those run on one node",
      spec.full_name);
}

}  // namespace norn
