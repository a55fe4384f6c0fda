#include "scenarios/testbed/spec/vocabulary.h"

#include <utility>

#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/names.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {
namespace {

// `checks` is written as "all" with steps, and before the parser has selected them. Otherwise it is written name by name.
bool WritesAll(const Scenario& scenario) {
  return HasSteps(scenario) || (scenario.judges_all && scenario.checks.empty());
}

// A row whose value is a Range of the scenario.
template <typename Select>
Row RangeRow(std::string section, std::string key, Form form, Range allowed, std::string doc,
             Select select) {
  return {std::move(section),
          std::move(key),
          form,
          allowed.low,
          allowed.high,
          [select](Scenario& s, const Value& v) { select(s) = v.range; },
          [select](const Scenario& s) {
            Value value;
            value.range = select(const_cast<Scenario&>(s));
            return value;
          },
          std::move(doc)};
}

// A row whose value is one whole number.
template <typename Select>
Row NumberRow(std::string section, std::string key, Form form, Range allowed, std::string doc,
              Select select) {
  return {std::move(section),
          std::move(key),
          form,
          allowed.low,
          allowed.high,
          [select](Scenario& s, const Value& v) { select(s) = v.range.low; },
          [select](const Scenario& s) {
            const int64_t number = select(const_cast<Scenario&>(s));
            Value value;
            value.range = {number, number};
            return value;
          },
          std::move(doc)};
}

// A row whose value is of any other form: `member` is that of Value, `select` that of the scenario.
template <typename Member, typename Select>
Row PlainRow(std::string section, std::string key, Form form, std::string doc, Member member,
             Select select) {
  return {std::move(section),
          std::move(key),
          form,
          0,
          0,
          [member, select](Scenario& s, const Value& v) { select(s) = v.*member; },
          [member, select](const Scenario& s) {
            Value value;
            value.*member = select(const_cast<Scenario&>(s));
            return value;
          },
          std::move(doc)};
}

void AddTopRows(std::vector<Row>& rows) {
  using S = Scenario&;
  rows.push_back(PlainRow("", "name", Form::kText, "what `norn-sim list` calls it", &Value::text,
                          [](S s) -> std::string& { return s.name; }));
  rows.push_back(PlainRow("", "description", Form::kText, "one line for `norn-sim list`",
                          &Value::text, [](S s) -> std::string& { return s.description; }));
  rows.push_back(NumberRow("", "seed", Form::kNumber, {0, INT64_MAX},
                           "played when no other is asked for",
                           [](S s) -> int64_t& { return s.seed; }));
  rows.push_back(NumberRow("", "duration", Form::kDuration, {1'000'000, kDay},
                           "virtual time in which clients are busy and faults happen",
                           [](S s) -> int64_t& { return s.duration_ns; }));
  rows.push_back(PlainRow("", "swarm", Form::kFlag,
                          "each seed switches a random subset of the fault kinds off", &Value::flag,
                          [](S s) -> bool& { return s.swarm; }));
  rows.push_back({"", "checks", Form::kChecks, 0, 0,
                  [](S s, const Value& v) {
                    s.checks = v.words;
                    s.judges_all = v.flag;
                  },
                  [](const Scenario& s) {
                    Value value;
                    value.words = s.checks;
                    value.flag = WritesAll(s);
                    return value;
                  },
                  "what is judged; \"all\": everything that can judge such a scenario. With steps, "
                  "any list means \"all\""});
  rows.push_back({"", "except", Form::kExceptions, 0, 0,
                  [](S s, const Value& v) { s.except = v.exceptions; },
                  [](const Scenario& s) {
                    Value value;
                    // A list of names lacks these already.
                    if (WritesAll(s)) value.exceptions = s.except;
                    return value;
                  },
                  "which checks `checks = \"all\"` leaves out, and why"});
  rows.push_back(PlainRow("", "plan", Form::kPlan,
                          "[[plan]] tables: the faults that happen, instead of drawing them by the "
                          "rules of [faults]; `norn-sim plan` prints those of a seed",
                          &Value::plan,
                          [](S s) -> std::optional<faults::FaultPlan>& { return s.plan; }));
}

void AddNodeRows(std::vector<Row>& rows) {
  rows.push_back(RangeRow("node", "threads", Form::kNumberRange, {1, 64}, "executors of the node",
                          [](Scenario& s) -> Range& { return s.node.threads; }));
  rows.push_back(RangeRow("node", "drift_ppm", Form::kNumberRange, {-10'000, 10'000},
                          "how many us a second the node's clocks gain",
                          [](Scenario& s) -> Range& { return s.node.drift_ppm; }));
  rows.push_back(PlainRow("node", "spins", Form::kFlag,
                          "a thread spins for a lock before it parks (default); a loaded engine "
                          "never does",
                          &Value::flag, [](Scenario& s) -> bool& { return s.node.spins; }));
  rows.push_back(PlainRow(
      "node", "options", Form::kOptions,
      "a table: option = value, or a list of which each seed takes one", &Value::options,
      [](Scenario & s) -> auto& { return s.node.options; }));
  rows.push_back(RangeRow("node", "replicas", Form::kNumberRange, {0, 8},
                          "more nodes, which replicate the first",
                          [](Scenario& s) -> Range& { return s.node.replicas; }));
  rows.push_back(PlainRow(
      "node", "replica_options", Form::kOptions, "likewise, for the replicas on top of the others",
      &Value::options, [](Scenario & s) -> auto& { return s.node.replica_options; }));
  rows.push_back(
      NumberRow("node", "zones", Form::kNumber, {1, 1000},
                "nodes lie in them in turn, in a cluster those of each shard; a fault may "
                "strike all of one",
                [](Scenario& s) -> int64_t& { return s.node.zones; }));
  constexpr Range kDataTimes{0, 60 * kSecond};
  rows.push_back(RangeRow("node", "load_time", Form::kDurationRange, kDataTimes,
                          "how long a restart loads a snapshot or an AOF, drawn for each",
                          [](Scenario& s) -> Range& { return s.node.load_time_ns; }));
  rows.push_back(RangeRow("node", "save_time", Form::kDurationRange, kDataTimes,
                          "how long a snapshot or an AOF rewrite takes, drawn for each",
                          [](Scenario& s) -> Range& { return s.node.save_time_ns; }));
  rows.push_back(RangeRow("node", "full_sync_time", Form::kDurationRange, kDataTimes,
                          "how long a full sync without TLS takes, drawn for each",
                          [](Scenario& s) -> Range& { return s.node.full_sync_time_ns; }));
}

void AddBudgetRows(std::vector<Row>& rows) {
  using S = Scenario&;
  constexpr Range kAny{0, faults::Budget::kNoBound};
  const char* const at = "budget";
  rows.push_back(NumberRow(at, "machines_down", Form::kNumber, kAny,
                           "nodes that may be dead or paused at once; what would exceed a budget "
                           "is not drawn",
                           [](S s) -> int64_t& { return s.budget.machines_down; }));
  rows.push_back(NumberRow(at, "machines_cut", Form::kNumber, kAny,
                           "nodes that may be cut off from others, or from clients, at once",
                           [](S s) -> int64_t& { return s.budget.machines_cut; }));
  rows.push_back(NumberRow(at, "clocks_wrong", Form::kNumber, kAny,
                           "nodes whose clocks may be wrong at once",
                           [](S s) -> int64_t& { return s.budget.clocks_wrong; }));
  rows.push_back(NumberRow(at, "recovery", Form::kDuration, {0, kDay},
                           "for so long after its end a fault still counts",
                           [](S s) -> int64_t& { return s.budget.recovery_ns; }));
}

void AddClientRows(std::vector<Row>& rows) {
  using R = Range&;
  using S = Scenario&;
  constexpr Form kN = Form::kNumberRange, kD = Form::kDurationRange;
  const char* const at = "clients";
  rows.push_back(RangeRow(at, "count", kN, {0, 1000}, "clients, each a host of its own",
                          [](S s) -> R { return s.clients.count; }));
  rows.push_back(RangeRow(at, "think_time", kD, {0, 3600 * kSecond}, "between two pipelines",
                          [](S s) -> R { return s.clients.think_time_ns; }));
  rows.push_back(RangeRow(at, "pipeline", kN, {1, 1000}, "operations sent without waiting",
                          [](S s) -> R { return s.clients.pipeline; }));
  rows.push_back(RangeRow(at, "timeout", kD, {1'000'000, 3600 * kSecond},
                          "after which a client gives its connection up",
                          [](S s) -> R { return s.clients.timeout_ns; }));
  rows.push_back(RangeRow(at, "groups", kN, {1, 1000}, "groups of keys in each database",
                          [](S s) -> R { return s.clients.groups; }));
  rows.push_back(RangeRow(at, "keys_per_group", kN, {1, 8}, "keys that commands combine",
                          [](S s) -> R { return s.clients.keys_per_group; }));
  rows.push_back(RangeRow(at, "databases", kN, {1, 16}, "databases in use",
                          [](S s) -> R { return s.clients.databases; }));
  rows.push_back(RangeRow(at, "value_bytes", kN, {1, 1 << 20}, "length of values written",
                          [](S s) -> R { return s.clients.value_bytes; }));
  rows.push_back(NumberRow(at, "resp3_percent", Form::kNumber, {0, 100},
                           "connections that say HELLO 3",
                           [](S s) -> int64_t& { return s.clients.resp3_percent; }));
  rows.push_back(
      PlainRow(at, "newer_commands", Form::kFlag,
               "workload.typed has commands that redis-server 7.0 does not know (default)",
               &Value::flag, [](S s) -> bool& { return s.clients.newer_commands; }));
  rows.push_back(PlainRow(at, "module_commands", Form::kFlag,
                          "workload.typed has JSON documents, Bloom filters and the like (default)",
                          &Value::flag, [](S s) -> bool& { return s.clients.module_commands; }));
  rows.push_back(PlainRow(at, "varied", Form::kFlag,
                          "clients draw the state of their connections; with steps, also the "
                          "types, sizes, TTLs and databases of keys",
                          &Value::flag, [](S s) -> bool& { return s.clients.varied; }));
}

void AddNetworkRows(std::vector<Row>& rows) {
  rows.push_back(RangeRow("network", "latency", Form::kDurationRange, {0, 3600 * kSecond},
                          "of a link, one way",
                          [](Scenario& s) -> Range& { return s.network.latency_ns; }));
  rows.push_back(RangeRow("network", "jitter", Form::kDurationRange, {0, 3600 * kSecond},
                          "on top, drawn anew for each segment",
                          [](Scenario& s) -> Range& { return s.network.jitter_ns; }));
  rows.push_back(PlainRow("network", "backoff", Form::kFlag,
                          "what a cut or a dead host has lost arrives at TCP's next retransmission "
                          "(after 0.2 s, doubling up to 120 s); else when the fault ends",
                          &Value::flag, [](Scenario& s) -> bool& { return s.network.backoff; }));
}

void AddReplicationRows(std::vector<Row>& rows) {
  using S = Scenario&;
  const char* const at = "replication";
  rows.push_back(RangeRow(at, "quiet_every", Form::kDurationRange, {1'000'000, kDay},
                          "between two moments without writes, in which all nodes are read",
                          [](S s) -> Range& { return s.replication.quiet_every_ns; }));
  rows.push_back(NumberRow(at, "chained_percent", Form::kNumber, {0, 100},
                           "replicas that begin as replica of another replica",
                           [](S s) -> int64_t& { return s.replication.chained_percent; }));
  rows.push_back(
      NumberRow(at, "handover_percent", Form::kNumber, {0, 100},
                "of the faults `promote`: the primary hands over by FAILOVER before; 100: "
                "or keeps its role",
                [](S s) -> int64_t& { return s.replication.handover_percent; }));
  rows.push_back(RangeRow(at, "witnesses", Form::kNumberRange, {0, 20},
                          "writers that WAIT, and that read keys with deadlines on every node",
                          [](S s) -> Range& { return s.replication.witnesses; }));
  rows.push_back(PlainRow(at, "primary_dies", Form::kFlag,
                          "at the end, for good; the best replica takes over", &Value::flag,
                          [](S s) -> bool& { return s.replication.primary_dies; }));
  rows.push_back(
      PlainRow(at, "rewrites", Form::kFlag,
               "each order to follow or to lead is followed by CONFIG REWRITE, and nodes "
               "start again from that file",
               &Value::flag, [](S s) -> bool& { return s.replication.rewrites; }));
  rows.push_back(PlainRow(at, "primary_ends", Form::kFlag,
                          "likewise, but it is told to end, as by SIGTERM, while clients write",
                          &Value::flag, [](S s) -> bool& { return s.replication.primary_ends; }));
  rows.push_back(NumberRow(at, "full_syncs_max", Form::kNumber, {0, 1000},
                           "full copies that a replica may ask for in a run; 0: not judged",
                           [](S s) -> int64_t& { return s.replication.full_syncs_max; }));
}

void AddResumeRows(std::vector<Row>& rows) {
  using S = Scenario&;
  rows.push_back(PlainRow("resume", "samples", Form::kFlag,
                          "the replicas' data is recorded at nearly every offset, to compare a "
                          "restarted node with; slow",
                          &Value::flag, [](S s) -> bool& { return s.resume.samples; }));
  rows.push_back(PlainRow("resume", "forbids_full_syncs", Form::kFlag,
                          "once a node has ended, replicas resume and no full sync starts",
                          &Value::flag, [](S s) -> bool& { return s.resume.forbids_full_syncs; }));
}

// Of the cluster that a story begins with.
void AddBeginningRows(std::vector<Row>& rows) {
  using S = Scenario&;
  const char* const at = "cluster";
  rows.push_back(PlainRow(at, "seed_config", Form::kFlag,
                          "nodes find a nodes.conf that makes them one cluster; else an operator "
                          "has them meet",
                          &Value::flag, [](S s) -> bool& { return s.cluster.seed_config; }));
  rows.push_back(PlainRow(at, "begins_in_step", Form::kFlag,
                          "with seed_config, clients and faults begin when every replica has its "
                          "primary's data (default); else as soon as the slots are served",
                          &Value::flag, [](S s) -> bool& { return s.cluster.begins_in_step; }));
  rows.push_back(
      PlainRow(at, "layout", Form::kText,
               "in place of replicas and node.zones: the zones of each shard's nodes, "
               "the primary's first, as \"a b c, b c, c a b\"; also witness:ZONE, endpoint:ZONE "
               "and nofailover:ZONE. With endpoint:ZONE clients use the endpoints, unless the "
               "option simulated-clients is \"cluster\"",
               &Value::text, [](S s) -> std::string& { return s.cluster.layout; }));
}

void AddClusterRows(std::vector<Row>& rows) {
  using S = Scenario&;
  using R = Range&;
  constexpr Form kN = Form::kNumberRange, kD = Form::kDurationRange;
  const char* const at = "cluster";
  rows.push_back(RangeRow(at, "shards", kN, {0, 500},
                          "primaries with slots; above 0 the nodes are a cluster",
                          [](S s) -> R { return s.cluster.shards; }));
  rows.push_back(RangeRow(at, "replicas", kN, {0, 5}, "of each shard",
                          [](S s) -> R { return s.cluster.replicas; }));
  rows.push_back(RangeRow(at, "node_timeout", kD, {100'000'000, 60 * kSecond},
                          "cluster-node-timeout",
                          [](S s) -> R { return s.cluster.node_timeout_ns; }));
  AddBeginningRows(rows);
  rows.push_back(NumberRow(at, "replica_reads_percent", Form::kNumber, {0, 100},
                           "clients that send reads to replicas",
                           [](S s) -> int64_t& { return s.cluster.replica_reads_percent; }));
  rows.push_back(NumberRow(at, "wait_percent", Form::kNumber, {0, 100},
                           "writes after which the client WAITs for all replicas",
                           [](S s) -> int64_t& { return s.cluster.wait_percent; }));
  rows.push_back(RangeRow(at, "failover_every", kD, {0, kDay},
                          "between two CLUSTER FAILOVER, with and without FORCE",
                          [](S s) -> R { return s.cluster.failover_every_ns; }));
  rows.push_back(NumberRow(at, "takeover_percent", Form::kNumber, {0, 100},
                           "of those, CLUSTER FAILOVER TAKEOVER",
                           [](S s) -> int64_t& { return s.cluster.takeover_percent; }));
  rows.push_back(RangeRow(at, "membership_every", kD, {0, kDay},
                          "between two changes of who belongs to the cluster and who follows whom",
                          [](S s) -> R { return s.cluster.membership_every_ns; }));
  rows.push_back(RangeRow(at, "move_every", kD, {0, kDay},
                          "between two replicas that are told to follow another shard's primary",
                          [](S s) -> R { return s.cluster.move_every_ns; }));
  rows.push_back(RangeRow(at, "bump_every", kD, {0, kDay},
                          "between two CLUSTER BUMPEPOCH of primaries",
                          [](S s) -> R { return s.cluster.bump_every_ns; }));
  rows.push_back(RangeRow(at, "old_nodes", kN, {0, 1000},
                          "nodes that speak the bus as servers before 7.0 (cluster-old-bus)",
                          [](S s) -> R { return s.cluster.old_nodes; }));
  rows.push_back(PlainRow(at, "form_in_trouble", Form::kFlag,
                          "faults begin before the cluster is made, not after", &Value::flag,
                          [](S s) -> bool& { return s.cluster.form_in_trouble; }));
  rows.push_back(PlainRow(at, "restarts_keep", Form::kFlag,
                          "a replica always has the data: loss_model allows none to be lost by a "
                          "primary that comes back without it",
                          &Value::flag, [](S s) -> bool& { return s.cluster.restarts_keep; }));
  rows.push_back(NumberRow(at, "outage_timeouts", Form::kNumber, {0, 100},
                           "check bounded_outage allows so many node timeouts ...",
                           [](S s) -> int64_t& { return s.cluster.outage_timeouts; }));
  rows.push_back(NumberRow(at, "outage_extra", Form::kDuration, {0, kDay}, "... and so much more",
                           [](S s) -> int64_t& { return s.cluster.outage_extra_ns; }));
  rows.push_back(RangeRow(at, "reshard_every", kD, {0, kDay},
                          "between two slots that are moved key by key to another shard",
                          [](S s) -> R { return s.cluster.reshard_every_ns; }));
  rows.push_back(RangeRow(at, "migrate_slots_every", kD, {0, kDay},
                          "between two CLUSTER MIGRATESLOTS, instead; with reshard_every: in turns",
                          [](S s) -> R { return s.cluster.migrate_slots_every_ns; }));
  rows.push_back(NumberRow(at, "drain_percent", Form::kNumber, {0, 100},
                           "of the moves in one piece: all slots of a shard, the last few by key",
                           [](S s) -> int64_t& { return s.cluster.drain_percent; }));
}

void AddUpgradeRows(std::vector<Row>& rows) {
  using S = Scenario&;
  const char* const at = "upgrade";
  rows.push_back(PlainRow(at, "from", Form::kText,
                          "the release that a cluster's nodes begin with, as 0.7.0 or last",
                          &Value::text, [](S s) -> std::string& { return s.upgrade.from; }));
  rows.push_back(PlainRow(at, "to", Form::kText,
                          "the one that they change to; \"this\": norn-sim's", &Value::text,
                          [](S s) -> std::string& { return s.upgrade.to; }));
  rows.push_back(RangeRow(at, "every", Form::kDurationRange, {0, kDay},
                          "between two nodes that change, once all is well; 0: none does, and the "
                          "cluster is mixed from the beginning",
                          [](S s) -> Range& { return s.upgrade.every_ns; }));
  rows.push_back(
      PlainRow(at, "hands_over", Form::kFlag,
               "replicas change first, and primaries after a CLUSTER FAILOVER (default); "
               "else all in any order",
               &Value::flag, [](S s) -> bool& { return s.upgrade.hands_over; }));
  rows.push_back(PlainRow(at, "replaces", Form::kFlag,
                          "nodes come back without their data, as new ones", &Value::flag,
                          [](S s) -> bool& { return s.upgrade.replaces; }));
  rows.push_back(
      PlainRow(at, "ends_story", Form::kFlag,
               "the scenario ends when the last node is back, and fails if `duration` is "
               "over before",
               &Value::flag, [](S s) -> bool& { return s.upgrade.ends_story; }));
  rows.push_back(NumberRow(at, "back_percent", Form::kNumber, {0, 100},
                           "runs that go back, half way or after the last node",
                           [](S s) -> int64_t& { return s.upgrade.back_percent; }));
}

void AddEndingRows(std::vector<Row>& rows) {
  using S = Scenario&;
  const char* const at = "ending";
  rows.push_back(PlainRow(at, "kind", Form::kEnding,
                          "of a cluster's run: everything heals; or a random quorum with a node of "
                          "each shard, and the rest stays dead; or nothing does, and "
                          "service_level tells whether clients were served well enough",
                          &Value::ending, [](S s) -> Ending& { return s.ending.kind; }));
  rows.push_back(NumberRow(at, "serve_within", Form::kDuration, {0, kDay},
                           "after the last fault every slot takes writes",
                           [](S s) -> int64_t& { return s.ending.serve_within_ns; }));
  rows.push_back(NumberRow(at, "converge_within", Form::kDuration, {0, kDay},
                           "after the last fault all live nodes agree",
                           [](S s) -> int64_t& { return s.ending.converge_within_ns; }));
  rows.push_back(
      NumberRow(at, "answered_of_1000", Form::kNumber, {0, 1000},
                "service_level: of 1000 requests so many are answered without an error ...",
                [](S s) -> int64_t& { return s.ending.answered_of_1000; }));
  rows.push_back(NumberRow(at, "answered_within", Form::kDuration, {0, kDay},
                           "... so soon, with all redirects and repetitions",
                           [](S s) -> int64_t& { return s.ending.answered_within_ns; }));
}

void AddDrillRows(std::vector<Row>& rows) {
  using S = Scenario&;
  const std::string kinds = ExclusiveWorkloadNames();
  rows.push_back(PlainRow("drill", "kind", Form::kText,
                          "an exercise with its own clients and faults: " + kinds, &Value::text,
                          [](S s) -> std::string& { return s.drill.kind; }));
  rows.push_back(NumberRow("drill", "rounds", Form::kNumber, {1, 10'000},
                           "how often it is repeated; it takes as long as it needs",
                           [](S s) -> int64_t& { return s.drill.rounds; }));
  rows.push_back(NumberRow("drill", "users_percent", Form::kNumber, {0, 100},
                           "runs in which the default user is off, and clients and nodes log in",
                           [](S s) -> int64_t& { return s.drill.users_percent; }));
  rows.push_back(NumberRow("drill", "events_max", Form::kNumber, {0, int64_t{1} << 40},
                           "a run that takes more events fails the check `work`; 0: no limit",
                           [](S s) -> int64_t& { return s.drill.events_max; }));
  rows.push_back(PlainRow("drill", "witness", Form::kFlag,
                          "drill `script`: the last replica becomes a witness first", &Value::flag,
                          [](S s) -> bool& { return s.drill.witness; }));
  rows.push_back(RangeRow("drill", "proxies", Form::kNumberRange, {0, 8},
                          "drill `script`: nodes of this release with endpoint-only join first",
                          [](S s) -> Range& { return s.drill.proxies; }));
  rows.push_back(PlainRow(
      "drill", "knobs", Form::kLines,
      "thresholds of the engine that are lowered; each a number after one of " + KnobNames(),
      &Value::words, [](S s) -> std::vector<std::string>& { return s.drill.knobs; }));
  rows.push_back(
      PlainRow("drill", "watchers", Form::kLines,
               "drill `script`: clients with a rule of their own: " + ConcurrentWorkloadNames(),
               &Value::words, [](S s) -> std::vector<std::string>& { return s.drill.watchers; }));
  rows.push_back(PlainRow("drill", "steps", Form::kLines,
                          "drill `script`: what happens; each a time and one of " + StepForms(),
                          &Value::words,
                          [](S s) -> std::vector<std::string>& { return s.drill.steps; }));
}

void AddFleetRows(std::vector<Row>& rows) {
  using S = Scenario&;
  const char* const at = "fleet";
  rows.push_back(NumberRow(at, "machines", Form::kNumber, {0, 2000},
                           "drill `script` with elastic-shards: the most nodes that a simulated "
                           "provider runs; those of [cluster] run at the start",
                           [](S s) -> int64_t& { return s.fleet.machines; }));
  rows.push_back(RangeRow(at, "arrival", Form::kDurationRange, {0, 600 * kSecond},
                          "from the request until a machine starts, drawn for each",
                          [](S s) -> Range& { return s.fleet.arrival_ns; }));
  rows.push_back(PlainRow(at, "founds", Form::kFlag,
                          "the first nodes start empty and found the cluster by cluster-seeds",
                          &Value::flag, [](S s) -> bool& { return s.fleet.founds; }));
  rows.push_back(NumberRow(at, "neighbours", Form::kNumber, {0, 9},
                           "nodes of another cluster, with the same secret and node names; each "
                           "cluster has a node of the other among its seeds",
                           [](S s) -> int64_t& { return s.fleet.neighbours; }));
  rows.push_back(NumberRow(at, "link_bytes_per_second", Form::kNumber, {0, 1'000'000'000'000},
                           "of each connection between two nodes; 0: no limit",
                           [](S s) -> int64_t& { return s.fleet.link_bytes_per_second; }));
  rows.push_back(NumberRow(at, "value_bytes", Form::kNumber, {16, 1 << 20},
                           "length of the values that the step `fill` writes",
                           [](S s) -> int64_t& { return s.fleet.value_bytes; }));
  rows.push_back(NumberRow(at, "rest_within", Form::kDuration, {0, kDay},
                           "after the last step the controller makes its last change",
                           [](S s) -> int64_t& { return s.fleet.rest_within_ns; }));
}

void AddFamilyRows(std::vector<Row>& rows) {
  for (const FamilyRow& family : kFamilyRows) {
    const size_t i = static_cast<size_t>(family.family);
    rows.push_back(NumberRow("workload", std::string(family.name), Form::kNumber, {0, 1'000'000},
                             "weight of " + std::string(family.doc),
                             [i](Scenario& s) -> int64_t& { return s.weights[i]; }));
  }
}

void AddFaultRows(std::vector<Row>& rows) {
  for (const FaultRow& fault : kFaultRows) {
    const size_t i = static_cast<size_t>(fault.kind);
    const std::string section = "faults." + std::string(fault.name);
    rows.push_back(RangeRow(section, "every", Form::kDurationRange, {0, kDay},
                            "time between two: " + std::string(fault.doc),
                            [i](Scenario& s) -> Range& { return s.faults[i].every_ns; }));
    if (fault.lasts) {
      rows.push_back(RangeRow(section, "lasts", Form::kDurationRange, {0, kDay}, "until it ends",
                              [i](Scenario& s) -> Range& { return s.faults[i].lasts_ns; }));
    }
    if (fault.latency) {
      rows.push_back(RangeRow(section, "latency", Form::kDurationRange, {0, 3600 * kSecond},
                              "added to each segment or operation",
                              [i](Scenario& s) -> Range& { return s.faults[i].latency_ns; }));
    }
    if (!fault.amount_key.empty()) {
      rows.push_back(RangeRow(section, std::string(fault.amount_key), Form::kNumberRange,
                              {0, fault.amount_max}, std::string(fault.amount_doc),
                              [i](Scenario& s) -> Range& { return s.faults[i].amount; }));
    }
  }
}

}  // namespace

std::vector<Row> Vocabulary() {
  std::vector<Row> rows;
  AddTopRows(rows);
  AddNodeRows(rows);
  AddClientRows(rows);
  AddNetworkRows(rows);
  AddReplicationRows(rows);
  AddResumeRows(rows);
  AddClusterRows(rows);
  AddUpgradeRows(rows);
  AddEndingRows(rows);
  AddDrillRows(rows);
  AddFleetRows(rows);
  AddFamilyRows(rows);
  AddBudgetRows(rows);
  AddFaultRows(rows);
  return rows;
}

}  // namespace norn::scenarios
