// Commands.

#include "scenarios/testbed/operations/steps/orders.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <array>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {
namespace {

using enum OrderPlace;

constexpr auto kOrderForms = std::to_array<OrderForm>({
    {"CLUSTER FAILOVER", kCluster, 30},
    {"CLUSTER FAILOVER FORCE|TAKEOVER", kCluster, 20},
    {"CLUSTER MIGRATESLOTS SLOTSRANGE $slot $slot NODE $id", kCluster, 25},
    {"CLUSTER CANCELSLOTMIGRATIONS", kCluster, 4},
    {"CLUSTER REPLICATE $id", kCluster, 15},
    {"CLUSTER FORGET $id", kCluster, 10},
    {"CLUSTER MEET $ip 6379", kCluster, 3},
    {"CLUSTER RESET SOFT|HARD", kCluster, 8},
    {"CLUSTER BUMPEPOCH", kCluster, 5},
    {"CLUSTER SET-CONFIG-EPOCH 7", kCluster},
    {"CLUSTER ADDSLOTS|DELSLOTS $slot", kCluster},
    {"CLUSTER ADDSLOTSRANGE|DELSLOTSRANGE $slot $slot", kCluster},
    {"CLUSTER FLUSHSLOTS", kCluster},
    {"CLUSTER FLUSHSLOT $slot", kCluster},
    {"TRIMSLOTS RANGES 1 $slot $slot", kCluster},
    {"CLUSTER SETSLOT $slot IMPORTING|MIGRATING|NODE $id", kCluster},
    {"FAILOVER", kNoCluster, 30},
    {"FAILOVER TO $ip 6379 TIMEOUT 300", kNoCluster, 10},
    {"FAILOVER ABORT", kNoCluster, 4},
    {"REPLICAOF|SLAVEOF $ip 6379", kNoCluster, 6},
    {"REPLICAOF NO ONE", kNoCluster, 4},
    {"SWAPDB 0 1", kNoCluster},
    {"FLUSHALL|FLUSHDB SYNC|ASYNC", kAnywhere, 3},
    {"SAVE|BGSAVE|BGREWRITEAOF", kAnywhere, 15},
    {"CLIENT KILL TYPE normal|replica|master|pubsub", kAnywhere, 12},
    {"CLIENT PAUSE 50|700 WRITE|ALL", kAnywhere, 6},
    {"SHUTDOWN ABORT", kAnywhere, 2},
    {"DEBUG RELOAD", kAnywhere, 3},
});

struct OrderCost {
  std::string_view begins;  // in lower case
  Costs costs;
};

// The first that fits; all others cost nothing.
constexpr auto kOrderCosts = std::to_array<OrderCost>({
    {"cluster failover force", cost::kOutage | cost::kOverrules},
    {"cluster failover takeover", cost::kOutage | cost::kOverrules},
    {"cluster failover", cost::kHandOver},
    {"cluster migrateslots", cost::kHandOver},
    {"cluster elastic", cost::kHandOver},
    {"cluster replicate", cost::kOutage | cost::kCopy | cost::kMending},
    {"cluster reset", cost::kOutage | cost::kCopy | cost::kVote | cost::kMending},
    {"cluster forget", cost::kOutage | cost::kAway | cost::kMending},
    {"cluster set-config-epoch", cost::kRuin},
    {"cluster addslots", cost::kRuin},
    {"cluster delslots", cost::kRuin},
    {"cluster flushslots", cost::kRuin},
    {"cluster flushslot", cost::kKeys},
    {"trimslots", cost::kKeys},
    {"cluster setslot", cost::kRuin},
    {"failover abort", cost::kKeys | cost::kMending},
    {"failover", cost::kRoles},
    {"replicaof", cost::kKeys | cost::kRoles | cost::kMending},
    {"slaveof", cost::kKeys | cost::kRoles | cost::kMending},
    {"swapdb", cost::kKeys},
    {"flush", cost::kKeys},
    {"client kill type replica", cost::kOutage},
    {"client kill type master", cost::kOutage},
    {"client pause", cost::kOutage},
});

constexpr auto kChatterForms = std::to_array<std::string_view>({
    "ACL|CLIENT|CLUSTER|COMMAND|COMMANDLOG|CONFIG|FUNCTION|LATENCY|MEMORY|MODULE HELP",
    "OBJECT|PUBSUB|SCRIPT|SLOWLOG|XGROUP|XINFO|JSON.DEBUG HELP",
    "ACL CAT|GENPASS|LIST|LOAD|LOG|ROLES|SAVE|USERS|WHOAMI",
    "ACL SETROLE|GETROLE|DELROLE reader",
    "HOTKEYS GET|RESET|HELP",
    "ACL SETUSER guest on nopass +@read|-@all allkeys|resetkeys",
    "ACL USAGE",
    "ACL SETUSER guest rate=0|rate=20|rate=5000",
    "ACL GETUSER|DELUSER guest",
    "ACL DRYRUN guest GET $tagk",
    "AUTH guest any",
    "ASKING|READONLY|READWRITE|RESET|QUIT|MULTI|EXEC|DISCARD|UNWATCH|MONITOR",
    "DBSIZE|LASTSAVE|PING|RANDOMKEY|ROLE|TIME|LOLWUT|INFO|HELLO",
    "CLIENT GETNAME|GETREDIR|ID|INFO|LIST|TRACKINGINFO|UNPAUSE",
    "CLIENT NO-EVICT|NO-TOUCH|REPLY|TRACKING|IMPORT-SOURCE ON|OFF",
    "CLIENT CACHING|CAPA|SETNAME|DURABILITY yes|redirect|async",
    "CLIENT SETINFO LIB-NAME x",
    "CLIENT UNBLOCK 5|9|20|40",
    "CLUSTER INFO|LINKS|MYID|MYSHARDID|NODES|SHARDS|SLOTS|SAVECONFIG|GETSLOTMIGRATIONS",
    "CLUSTER COUNT-FAILURE-REPORTS|REPLICAS|SLAVES $id",
    "CLUSTER COUNTKEYSINSLOT|KEYSLOT $slot",
    "CLUSTER GETKEYSINSLOT $slot 3",
    "CLUSTER ELASTIC STATUS",
    "CLUSTER SLOT-STATS SLOTSRANGE $slot $slot",
    "CLUSTERSCAN|SCAN|SELECT|ECHO 0",
    "COMMAND COUNT|INFO|DOCS get|",
    "COMMAND LIST FILTERBY PATTERN xa*",
    "COMMAND GETKEYS|GETKEYSANDFLAGS GET $tagk",
    "COMMANDLOG LEN|RESET slow",
    "COMMANDLOG GET 1 slow",
    "CONFIG RESETSTAT|REWRITE",
    "CONFIG GET max*",
    "DUMP|EXPIRETIME|PEXPIRETIME|TTL|WATCH|KEYS $tagwrites",
    "HEXPIRETIME|HPEXPIRETIME|HTTL $taghash0 FIELDS 1 f1",
    "HSCAN|SSCAN|ZSCAN $taghash0|$tagset0|$tagzset0 0",
    "LCS $tagstring0 $tagstring1",
    "XIDMPRECORD $tagwrites p m 1-1",
    "SUBSTR $tagstring0 0 3",
    "OBJECT ENCODING|FREQ|IDLETIME|REFCOUNT $tagwrites",
    "MEMORY DOCTOR|MALLOC-STATS|PURGE|STATS",
    "MEMORY USAGE $tagwrites",
    "LATENCY DOCTOR|HISTOGRAM|LATEST|RESET",
    "LATENCY GRAPH|HISTORY command",
    "MODULE LIST",
    "SLOWLOG GET|LEN|RESET",
    "EVAL|EVAL_RO return~redis.call('LLEN',KEYS[1]) 1 $tagwrites",
    "EVALSHA|EVALSHA_RO e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0",
    "SCRIPT LOAD return~1",
    "SCRIPT EXISTS|SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db",
    "SCRIPT FLUSH|KILL",
    "SCRIPT DEBUG NO",
    "FUNCTION LOAD REPLACE #!lua~name=lib\nredis.register_function('f',function(k)~return~"
    "redis.call('INCR',k[1])~end)",
    "FCALL|FCALL_RO f 1 $tagcalls",
    "FUNCTION DUMP|FLUSH|KILL|LIST|STATS",
    "FUNCTION DELETE|RESTORE lib",
    "SUBSCRIBE|PSUBSCRIBE|SSUBSCRIBE|UNSUBSCRIBE|PUNSUBSCRIBE|SUNSUBSCRIBE $tagnews",
    "PUBLISH|SPUBLISH $tagnews hello",
    "PUBSUB CHANNELS|NUMPAT|NUMSUB|SHARDCHANNELS|SHARDNUMSUB",
    "WAIT 1|3 0|20",
    "WAITAOF 0|1 1 0|20",
    "BLPOP|BRPOP $tagjobs 0",
    "XREADGROUP GROUP g0 c0 BLOCK 0|700 CLAIM 60|400 STREAMS $tagr0 >",
    "FT.CREATE idx ON HASH PREFIX 1 {t SCHEMA f0 TEXT f1 TAG f2 NUMERIC",
    "FT.ALTER idx SCHEMA ADD f3 TAG",
    "FT.SEARCH|FT.AGGREGATE|FT.EXPLAIN|FT.EXPLAINCLI|FT.SPELLCHECK idx *|v1|@f1:{v1}",
    "FT.PROFILE idx SEARCH QUERY *",
    "FT.INFO|FT.SYNDUMP|FT.ALIASLIST|FT.DROPINDEX idx",
    "FT.ALIASADD|FT.ALIASUPDATE other idx",
    "FT.ALIASDEL|FT.DICTDUMP other",
    "FT.DICTADD|FT.DICTDEL other v1",
    "FT.SYNUPDATE idx group v1 v2",
    "FT.TAGVALS idx f1",
    "FT.CURSOR READ|DEL idx 1",
    "FT.CONFIG GET *",
    "FT._LIST|FT._ALIASLIST|TIMESERIES.REFRESHCLUSTER",
    "FT.HYBRID idx SEARCH v1 VSIM @vector $blob PARAMS 2 blob abcd",
    "FT.SUGADD $tagwords hello 1",
    "FT.SUGDEL|FT.SUGGET $tagwords hello|he",
    "FT.SUGLEN $tagwords",
    "BF.DEBUG|CF.DEBUG|CF.INFO|CMS.INFO|TDIGEST.INFO|TOPK.INFO|TS.INFO $tagbloom0|$tagcuckoo0",
    "BF.SCANDUMP|CF.SCANDUMP $tagbloom0|$tagcuckoo0 0",
    "BF.LOADCHUNK|CF.LOADCHUNK $tagloaded 1 junk",
    "BF.LOAD $tagloaded junk",
    "JSON.OBJLEN|JSON.RESP|JSON.STRLEN $tagjson0",
    "JSON.DEBUG DEPTH|FIELDS|MEMORY $tagjson0",
    "JSON.DEBUG MAX-DEPTH-KEY|MAX-SIZE-KEY",
    "TS.NRANGE|TS.NREVRANGE 1 $tagseries0 - +",
    "TS.QUERYLABELS LABELS",
    "TS.READ $tagseries0 0",
    "TS.MGET|TS.QUERYINDEX FILTER|l=v l=v",
    "TS.MRANGE|TS.MREVRANGE - + FILTER l=v",
});

constexpr auto kUndrawnCommands = std::to_array<Undrawn>({
    {"config|set", "the steps `set` and `set-all` send it"},
    {"memory|groups", "the watcher `groups` sends it"},
    {"memory|prefixes", "the watcher `groups` sends it"},
    {"migrate", "the step `move` sends it"},
    {"restore", "MIGRATE sends it"},
    {"restore-asking", "MIGRATE sends it"},
    {"psync", "replicas send it"},
    {"nodestatus", "norn-server --status sends it"},
    {"noderecords", "norn-server --status --bundle sends it"},
    {"snapshot", "norn-server --backup sends it"},
    {"archive", "the watcher `archive` sends its subcommand"},
    {"archive|help", "it replies a fixed text"},
    {"archive|mark", "the watcher `archive` sends it"},
    {"nodearchive", "nodes send it to each other"},
    {"sync", "replicas before Redis 2.8 send it"},
    {"replconf", "replicas send it"},
    {"cluster|syncslots", "CLUSTER MIGRATESLOTS sends it"},
    {"ft._define", "nodes send it to each other"},
    {"ft._part", "nodes send it to each other"},
    {"ft._purge", "nodes send it to each other"},
    {"ts._fetch", "nodes send it to each other"},
    {"ts._part", "nodes send it to each other"},
    {"ts._put", "nodes send it to each other"},
    {"nodeauth", "nodes send it to each other"},
    {"nodeshare", "nodes send it to each other"},
    {"nodeusage", "nodes send it to each other"},
    {"pubsub._count", "nodes send it to each other"},
    {"pubsub._patterns", "nodes send it to each other"},
    {"pubsub._relay", "nodes send it to each other"},
    {"pubsub._want", "nodes send it to each other"},
    {"slots._flush", "nodes send it to each other"},
    {"slots._read", "nodes send it to each other"},
    {"pfdebug", "it changes the encoding on one node only, so copies differ"},
    {"pfselftest", "it computes for a second, and touches no key"},
});

}  // namespace

std::span<const OrderForm> OrderForms() { return kOrderForms; }
std::span<const std::string_view> ChatterForms() { return kChatterForms; }
std::span<const Undrawn> UndrawnCommands() { return kUndrawnCommands; }

Words DrawForm(std::string_view form, Prng& prng, size_t nodes) {
  const uint64_t tag = prng.Below(kScriptTags);
  const uint64_t node = prng.Below(nodes);
  Words words;
  for (const std::string& item : SplitArgs(form)) {
    const std::vector<std::string> choices = absl::StrSplit(item, '|');
    std::string word = choices[prng.Below(choices.size())];
    for (const std::string_view name : {"$id", "$ip", "$slot", "$tag"}) {
      if (!word.starts_with(name)) continue;
      word.insert(name.size(), fmt::format("({})", name.starts_with("$i") ? node : tag));
    }
    if (!word.empty()) words.push_back(std::move(word));
  }
  return words;
}

Words DrawChatter(Prng& prng, size_t nodes) {
  return DrawForm(kChatterForms[prng.Below(kChatterForms.size())], prng, nodes);
}

Costs CostOfOrder(const Words& command) {
  const std::string line = absl::AsciiStrToLower(absl::StrJoin(command, " "));
  for (const OrderCost& row : kOrderCosts) {
    if (line.starts_with(row.begins)) return row.costs;
  }
  return cost::kNothing;
}

bool IsPlanned(const ScriptStep& step) {
  if (step.act == Act::kSend) return CostOfOrder(step.words) == cost::kHandOver;
  constexpr std::array kPlanned = {Act::kMove,  Act::kRekey, Act::kSwitch,  Act::kFill,
                                   Act::kWork,  Act::kHeat,  Act::kProvide, Act::kProvider,
                                   Act::kAwait, Act::kHold,  Act::kUser};
  return std::ranges::count(kPlanned, step.act) > 0;
}

}  // namespace norn::scenarios::workloads
