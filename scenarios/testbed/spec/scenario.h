#pragma once
// A story as data: what a scenario file says, checked and in numbers. scenario_file.h reads it; the runner plays it.
//
// Most values are ranges: [low, high] in the file, or one number for both. Each seed draws its own value from the range
// before anything runs, so that one file covers small and large, fast and slow.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <algorithm>
#include "engine/base/prng.h"
#include "engine/command/drawn_form.h"
#include "faults/budget.h"
#include "faults/plan.h"
#include "faults/rules.h"

namespace norn::scenarios {

using faults::FaultKind;
using faults::FaultRow;
using faults::FaultRule;
using faults::kFaultKinds;
using faults::kFaultRows;
using faults::NameOf;
using faults::Range;

// An option of the node: one of the values is drawn per seed.
struct OptionChoice {
  std::string name;
  std::vector<std::string> values;
  uint32_t line = 0;  // of the file, for messages
};

struct NodeSection {
  Range threads{1, 1};
  Range drift_ppm{0, 0};  // of the node's clocks
  bool spins = true;
  std::vector<OptionChoice> options;
  Range replicas{0, 0};                       // more nodes, which replicate the first
  std::vector<OptionChoice> replica_options;  // theirs, after `options`
  int64_t zones = 3;                          // nodes lie in them in turn; so do those of a shard
  // How much longer these take (nodes/data_delays.h). Each load, save and sync draws anew.
  Range load_time_ns{0, 0};
  Range save_time_ns{0, 0};
  Range full_sync_time_ns{0, 0};
};

struct ClientSection {
  Range count{20, 20};
  Range think_time_ns{0, 5'000'000};
  Range pipeline{1, 8};
  Range timeout_ns{2'000'000'000, 2'000'000'000};
  Range groups{4, 4};
  Range keys_per_group{3, 3};
  Range databases{2, 2};
  Range value_bytes{1, 40};
  int64_t resp3_percent = 50;
  bool newer_commands = true;   // typed commands that redis-server 7.0 does not know
  bool module_commands = true;  // typed commands of types that other servers have from modules
  bool varied = false;          // clients draw their connections' state and their keys' attributes

  // What typed commands do without (DrawnFormFlag).
  uint8_t without() const {
    return static_cast<uint8_t>((newer_commands ? 0 : kNewer | kOfRedis8) |
                                (module_commands ? 0 : kModule));
  }
};

// What happens between the nodes, beside the faults.
struct ReplicationSection {
  Range quiet_every_ns{200'000'000, 800'000'000};  // between two moments without writes
  int64_t chained_percent = 0;                     // replicas that begin as replica of a replica
  int64_t handover_percent = 0;                    // of promotions that begin with FAILOVER
  Range witnesses{0, 0};                           // writers that WAIT and set deadlines
  bool primary_dies = false;  // for good, at the end; the best replica takes over
  bool primary_ends = false;  // likewise, but in order: every replica has all that it acknowledged
  bool primary_is_lost() const { return primary_dies || primary_ends; }
  bool rewrites = false;       // roles outlive a node by CONFIG REWRITE alone
  int64_t full_syncs_max = 0;  // for each replica in the whole run; 0: not judged
};

// scenarios/testbed/checkers/resume_checker.h
struct ResumeSection {
  bool samples = false;
  bool forbids_full_syncs = false;
};

struct NetworkSection {
  Range latency_ns{20'000, 100'000};
  Range jitter_ns{0, 100'000};
  bool backoff = true;  // sim::FabricOptions::backoff
};

// A cluster instead of one primary with replicas (scenarios/cluster); `shards` 0: none.
struct ClusterSection {
  Range shards{0, 0};
  Range replicas{1, 1};  // of each shard
  Range node_timeout_ns{1'000'000'000, 2'000'000'000};
  bool seed_config = false;    // nodes find their nodes.conf; else an operator makes the cluster
  bool begins_in_step = true;  // with seed_config: the story waits for the replicas' first copies
  std::string layout;          // zones of each shard's nodes (shard_zones.h); "": by node.zones
  int64_t replica_reads_percent = 0;  // clients that read from replicas
  int64_t wait_percent = 0;           // writes after which the client waits for all replicas
  Range failover_every_ns{0, 0};      // CLUSTER FAILOVER, in all its forms; 0: never
  int64_t takeover_percent = 0;       // of those, without asking anybody
  Range membership_every_ns{0, 0};    // a node is forgotten, reset, met again; 0: never
  Range move_every_ns{0, 0};          // a replica is given to another shard; 0: never
  Range bump_every_ns{0, 0};          // CLUSTER BUMPEPOCH of a primary; 0: never
  Range old_nodes{0, 0};              // that speak the bus as before 7.0
  bool form_in_trouble = false;       // faults begin before the operator makes the cluster
  bool restarts_keep = false;         // loss_model allows no loss by who comes back empty
  int64_t outage_timeouts = 1;        // bounded_outage: that many node timeouts and outage_extra
  int64_t outage_extra_ns = 1'000'000'000;
  Range reshard_every_ns{0, 0};  // a slot is moved to another shard, as redis-cli does it; 0: never
  Range migrate_slots_every_ns{0,
                               0};  // CLUSTER MIGRATESLOTS; 0: never; with the one before: in turns
  int64_t drain_percent = 0;        // of both: a shard gives all its slots away
  bool moves_slots() const { return reshard_every_ns.high > 0 || migrate_slots_every_ns.high > 0; }
  bool enabled() const { return shards.high > 0; }
};

// A cluster of two releases (scenarios/testbed/nodes); `from` empty: of this one only.
struct UpgradeSection {
  std::string from;
  std::string to = "this";
  Range every_ns{0, 0};    // between two nodes that change; 0: none does, and the cluster is mixed
  bool hands_over = true;  // replicas change first, and primaries after CLUSTER FAILOVER
  bool replaces = false;   // nodes come back without their data, as new ones
  int64_t back_percent = 0;  // runs that go back, half way or after the last node
  bool ends_story = false;   // `duration` is its time limit
  bool enabled() const { return !from.empty(); }
};

// A scripted exercise instead of clients with a workload and drawn faults (scenarios/testbed/workloads); `kind` empty: none.
struct DrillSection {
  std::string kind;
  int64_t rounds = 3;
  int64_t users_percent = 0;  // runs in which the default user is off, and clients and nodes log in
  int64_t events_max = 0;     // a run that takes more fails; 0: no limit
  std::vector<std::string> knobs;  // steps.h
  // Of the drill `script`; steps.h.
  std::vector<std::string> steps;
  std::vector<std::string> watchers;
  bool witness = false;  // the last replica is one
  Range proxies{0, 0};   // further nodes, with endpoint-only
  bool enabled() const { return !kind.empty(); }
};

// The machines of a cluster whose controller is on, for the drill `script` (scenarios/testbed/workloads/fleet); `machines` 0: none.
struct FleetSection {
  int64_t machines = 0;
  Range arrival_ns{1'000'000'000, 1'000'000'000};
  bool founds = false;     // the first nodes start empty, and found the cluster
  int64_t neighbours = 0;  // nodes of another cluster
  int64_t link_bytes_per_second = 0;
  int64_t value_bytes = 8192;
  int64_t rest_within_ns = 60'000'000'000;
  bool enabled() const { return machines > 0; }
};

// How a cluster's run ends.
enum class Ending : uint8_t {
  kHealAll,
  kHealQuorum,  // the rest stays dead
  kSlo,         // nothing heals: the level of service was the matter
};

struct EndingSection {
  Ending kind = Ending::kHealAll;
  int64_t converge_within_ns = 30'000'000'000;
  int64_t serve_within_ns = 20'000'000'000;
  // service_level: of 1000 requests so many are answered so soon.
  int64_t answered_of_1000 = 990;
  int64_t answered_within_ns = 1'000'000'000;
};

// The families of the workload, in the order of the table in workload.cc.
enum class Family : uint8_t {
  kRead,
  kWrite,
  kCounter,
  kExpiry,
  kMultiKey,
  kTransaction,
  kWatch,
  kScan,
  kFlush,
  kToken,
  kSelect,
  kLedger,
  kSave,
  kBgSave,
  kRewrite,
  kTyped,
  kScript,
  kPast,
  kPublish,
};
inline constexpr size_t kFamilies = 19;

// A check that a story does without, and why.
struct CheckException {
  std::string check;
  std::string reason;
};

struct Scenario {
  std::string name;
  std::string description;
  int64_t duration_ns = 10'000'000'000;
  bool swarm = false;               // each seed switches a random subset of the fault kinds off
  std::vector<std::string> checks;  // what is judged
  // The file says `checks = "all"`: those are what applies (check_choice.h) without `except`.
  bool judges_all = false;
  std::vector<CheckException> except;
  NodeSection node;
  ClientSection clients;
  NetworkSection network;
  ReplicationSection replication;
  ResumeSection resume;
  ClusterSection cluster;
  UpgradeSection upgrade;
  EndingSection ending;
  DrillSection drill;
  FleetSection fleet;
  int64_t weights[kFamilies] = {};
  faults::FaultRules faults{};
  faults::Budget budget;  // of what is drawn by those rules
  // Instead of what the seed would draw by those rules.
  std::optional<faults::FaultPlan> plan;
  int64_t seed = 1;  // when nobody asks for another

  // Some nodes may run an earlier release.
  bool HasReleases() const {
    return upgrade.enabled() ||
           std::ranges::count(node.options, "release", &OptionChoice::name) > 0;
  }
  // kNoted if so, since those keep only a part of what such commands do; else 0.
  uint8_t NotedForms() const { return HasReleases() ? kNoted : 0; }
  // What typed commands do without (DrawnFormFlag).
  uint8_t UndrawnForms() const { return clients.without() | NotedForms(); }
  bool HasFault(FaultKind kind) const {
    return plan ? faults::KindsOf(*plan)[static_cast<size_t>(kind)]
                : faults[static_cast<size_t>(kind)].enabled();
  }
  bool Checks(const std::string& name) const {
    for (const std::string& check : checks) {
      if (check == name) return true;
    }
    return false;
  }
};

}  // namespace norn::scenarios
