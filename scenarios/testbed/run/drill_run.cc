#include "scenarios/testbed/run/drill_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "scenarios/testbed/checkers/inner_rules.h"
#include "scenarios/testbed/checkers/short_turns.h"
#include "scenarios/testbed/nodes/tls_room.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/world_run.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/drill_rows.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/workloads/models/drills.h"

namespace norn::scenarios {
namespace {

// Every wait of a drill has a shorter bound of its own.
constexpr Duration kDrillMax = Duration::Seconds(86400);

struct NamedDrill {
  std::string_view name;  // of its row in kDrillRows
  void (*play)(workloads::Site&);
};

constexpr auto kDrills = std::to_array<NamedDrill>({
    {"long_reads", workloads::LongReads},
    {"big_values", workloads::BigValues},
    {"big_slots", workloads::BigSlots},
    {"first_and_last_slots", workloads::FirstAndLastSlots},
    {"propagation", workloads::Propagation},
    {"contention", workloads::Contention},
    {"undeclared_keys", workloads::UndeclaredKeys},
    {"memory", workloads::Memory},
    {"memory_budget", workloads::MemoryBudget},
    {"housekeeping", workloads::Housekeeping},
    {"caches", workloads::Caches},
    {"subscribers", workloads::Subscribers},
    {"functions", workloads::Functions},
    {"scans", workloads::Scans},
    {"edits", workloads::Edits},
    {"damaged_files", workloads::DamagedFiles},
    {"connections", workloads::Connections},
    {"moving_clients", workloads::MovingClients},
    {"users", workloads::Users},
    {"certificates", workloads::Certificates},
    {"refusals", workloads::Refusals},
    {"cluster_options", workloads::ClusterOptions},
    {"shared_state", workloads::SharedState},
    {"metering", workloads::Metering},
    {"typed_slots", workloads::TypedSlots},
    {"addresses", workloads::Addresses},
    {"seeds", workloads::Seeds},
    {"witness", workloads::WitnessVotes},
    {"empty_primaries", workloads::EmptyPrimaries},
    {"log_switches", workloads::LogSwitches},
    {"data_transcripts", workloads::DataTranscripts},
    {"server_transcripts", workloads::ServerSessions},
    {"cluster_transcripts", workloads::ClusterSessions},
    {"sync_windows", workloads::SyncWindows},
    {"sync_changes", workloads::SyncChanges},
    {"sync_mass_loss", workloads::SyncMassLoss},
    {"sync_minimum", workloads::SyncMinimum},
    {"sync_old_nodes", workloads::SyncOldNodes},
    {"sync_forced", workloads::SyncForced},
    {"sync_voters", workloads::SyncVoters},
    {"sync_expiry", workloads::SyncExpiry},
    {"sync_clean_slots", workloads::SyncCleanSlots},
    {"sync_off", workloads::SyncOff},
    {"search_upgrade", workloads::SearchUpgrade},
    {"search_cluster", workloads::SearchCluster},
    {"search_definitions", workloads::SearchDefinitions},
    {"search_failover", workloads::SearchFailover},
    {"search_graph", workloads::SearchGraph},
    {"search_queries", workloads::SearchQueries},
    {"search_long_queries", workloads::SearchLongQueries},
    {"series_cluster", workloads::SeriesCluster},
    {"series_queries", workloads::SeriesQueries},
    {"script", workloads::Script},
});

constexpr bool HasOneDrill(const DrillRow& row) {
  return std::ranges::count(kDrills, row.name, &NamedDrill::name) == 1;
}
static_assert(std::ranges::all_of(kDrillRows, HasOneDrill), "a row of kDrillRows needs one drill");
static_assert(kDrills.size() == kDrillRows.size(), "a drill needs one row of kDrillRows");

class DrillRun final : private WorldRun {
 public:
  DrillRun(const Scenario& scenario, const ServerFactory& factory, const RunOptions& options)
      : WorldRun(scenario, factory, options), layout_{drawn_.shards, drawn_.shard_replicas} {
    users_ = scenario.drill.kind == "users" ||
             world_.PrngOf("users").Between(0, 99) < scenario.drill.users_percent;
    if (users_) result_.drawn += " users";
    result_.drawn += drawn_.Kinds();
    Knob::SetAll(ParseKnobs(scenario.drill.knobs).value());
  }
  ~DrillRun() {
    EndNodes();
    hosts_.clear();
    Knob::SetAll({});
  }

  RunResult Play() {
    InjectFailure(checks_);
    const std::string contradiction =
        DrillContradiction(scenario_);  // of one that was made smaller
    if (contradiction.empty()) {
      AddServers();
      sim::NodeOptions machine;
      machine.name = "drill";
      // The script's clients and its checkers note their times in one history.
      if (scenario_.drill.kind == "script") machine.clock.monotonic_start = Instant{0};
      world_.Start(world_.AddNode(machine),
                   InTls(SpeaksTls(), [this](env::Env& env) { Drill(env); }));
      Watch();
    } else {
      Fail("start", contradiction);
    }
    result_.commands = result_.operations = site_ ? site_->commands() : 0;
    if (site_) result_.script = site_->script_counts();
    Summarise(checks_);
    if (site_) result_.faults = site_->fault_counts();
    for (size_t kind = 0; kind < kFaultKinds; ++kind) {
      if (drawn_.kinds[kind]) result_.faults[kind].armed = 1;
    }
    return std::move(result_);
  }

 private:
  void Hear(size_t server, env::LogLevel level, std::string_view line) override {
    WorldRun::Hear(server, level, line);
    if (site_) site_->Hear(server, line);
  }

  bool HasOption(std::string_view name) const {
    return std::ranges::any_of(drawn_.options, [name](const auto& option) {
      return option.first == name && !option.second.empty();
    });
  }

  // Proxies follow them, and then the nodes of the other cluster.
  size_t DataNodes() const {
    return std::max(layout_.nodes(), static_cast<size_t>(scenario_.fleet.machines));
  }
  size_t Neighbours() const { return static_cast<size_t>(scenario_.fleet.neighbours); }

  ServerOptions OptionsOf(size_t node) const {
    const bool cluster = layout_.shards > 0;
    ServerOptions options = node == 0 || cluster ? drawn_.options : drawn_.replica_options;
    if (cluster) {
      options.emplace_back("cluster-enabled", "yes");
      options.emplace_back("cluster-node-timeout", std::to_string(drawn_.node_timeout.millis()));
    } else if (node > 0) {
      options.emplace_back("replicaof", fmt::format("{} {}", hosts_[0]->node()->ip(), kServerPort));
    }
    if (cluster && node >= DataNodes() && node + Neighbours() <= drawn_.replicas) {
      options.emplace_back("endpoint-only", "yes");
      // The release of the other nodes may then have no endpoints.
      if (!HasOption("endpoint-port")) {
        options.emplace_back(kReleaseOption, kThisRelease);
        options.emplace_back("endpoint-port", workloads::kProxyPort);
      }
    }
    if (users_) {
      // Without a secret, only a user with all rights may speak for others, or hold their writes for a mark.
      const bool needs_links = HasOption("endpoint-port") || scenario_.drill.proxies.high > 0 ||
                               HasOption("archive-url");
      const std::string user = needs_links && !HasOption("cluster-secret") ? "admin" : "link";
      options.emplace_back("aclfile", workloads::kAclFile);
      options.emplace_back("primaryuser", user);
      options.emplace_back("primaryauth", user + "-password");
    }
    return options;
  }

  void AddServers() {
    std::vector<std::string> ips;
    for (size_t node = 0; node <= drawn_.replicas; ++node) {
      AddServer(drawn_.drift_ppm, OptionsOf(node));
      ips.push_back(hosts_.back()->node()->ip());
    }
    const SeededConfig config(layout_, ips, {}, world_.PrngOf("cluster names"), SpeaksTls());
    for (NodeNumber node = 0; node < hosts_.size(); ++node) {
      const bool is_new = node >= layout_.nodes() || scenario_.fleet.founds;
      const std::string nodes_conf = is_new ? "" : cluster::NodesFileText(config.FileOf(node));
      hosts_[node]->PrepareWith([this, nodes_conf](env::Env& env) {
        if (users_) CHECK(env.disk().Replace(workloads::kAclFile, workloads::kAclText).ok());
        if (nodes_conf.empty()) return;
        CHECK(
            cluster::SaveNodesFile(env.disk(), {"nodes.conf", "nodes.conf.tmp"}, nodes_conf).ok());
      });
    }
    if (options_.timeline == nullptr) return;
    recorder_ =
        std::make_unique<Recorder>(scenario_, world_, *options_.timeline, Servers(), checks_,
                                   [](size_t) { return std::optional<Timeline::State>(); });
  }

  void Drill(env::Env& env) {
    workloads::Site& site =
        site_.emplace(workloads::SiteSettings{.hosts = Servers(),
                                              .options = drawn_.options,
                                              .layout = layout_,
                                              .node_timeout = drawn_.node_timeout,
                                              .rounds = scenario_.drill.rounds,
                                              .users = users_,
                                              .tls = SpeaksTls(),
                                              .plan = drawn_.plan},
                      scenario_, world_, env, checks_);
    if (!scenario_.fleet.enabled()) StartNodes(site);  // a fleet starts its own
    std::ranges::find(kDrills, scenario_.drill.kind, &NamedDrill::name)->play(site);
    done_ = true;
  }

  void StartNodes(workloads::Site& site) const {
    // One after another, the nodes of a large cluster would start for many node timeouts and mark each other as failed.
    constexpr size_t kNodesInTurnMax = 32;
    if (site.nodes() > kNodesInTurnMax) {
      site.Together(site.nodes(), [&site](size_t node) { site.Start(node); });
    } else {
      for (size_t node = 0; node < site.nodes(); ++node) site.Start(node);
    }
    for (size_t shard = 0; shard < layout_.shards; ++shard) {
      workloads::Link link(site, shard, workloads::Link::Errors::kAllPass);
      site.Await(CheckId::kErrorsJustified, Duration::Seconds(20), [&] {
        // With cluster-single-shard, a node closes the connection instead of refusing.
        const std::optional<workloads::Reply> reply = link.TryCall({"DEL", site.TagOf(shard)});
        if (!reply) return std::string("a new cluster does not reply");
        return reply->IsError() ? "a new cluster replies " + reply->text : "";
      });
    }
  }

  void CheckInnerRules(InnerRules& rules) {
    CheckTally& tally = At(checks_, CheckId::kInnerRules);
    const auto judge = [&](const std::string& broken) {
      ++tally.examined;
      if (broken.empty()) return;
      tally.Fail(fmt::format("at {:.6f} s {}", static_cast<double>(world_.now().ns) / 1e9, broken));
    };
    for (size_t node = 0; node < hosts_.size(); ++node) {
      if (const std::optional<InnerState> state = hosts_[node]->inner()) {
        judge(rules.Look(node, hosts_[node]->deaths(), *state));
      }
      if (const std::optional<std::string> wrong = hosts_[node]->AuditIndexes()) {
        judge(wrong->empty() ? "" : fmt::format("index: on node{} {}", node, *wrong));
      }
    }
  }

  bool ExceedsWork() const {
    const int64_t limit = scenario_.drill.events_max;
    return limit > 0 && std::cmp_greater_equal(world_.events(), limit);
  }

  const ServerHost* FailedWithoutCause() const {
    for (size_t node = 0; node < hosts_.size(); ++node) {
      if (hosts_[node]->failed() && !(site_ && site_->may_fail(node))) return hosts_[node].get();
    }
    return nullptr;
  }

  void Watch() {
    const bool looks_inside = scenario_.Checks("inner_rules");
    InnerRules rules(hosts_.size());
    const auto over = [&] {
      if (recorder_ != nullptr) recorder_->Look();
      if (site_) site_->Look();
      LookAtService();
      if (looks_inside) CheckInnerRules(rules);
      return done_ || ExceedsWork() || (site_ && site_->stopped()) ||
             FailedWithoutCause() != nullptr || FirstFailedCheck(checks_, scenario_) != nullptr;
    };
    world_.RunUntil(over, world_.now() + kDrillMax);
    if (const ServerHost* const failed = FailedWithoutCause()) {
      Fail(failed->node()->exit_code() ? "exit" : "start",
           fmt::format("{}: {}", failed->node()->name(), failed->LastWords()));
    }
    for (const auto& host : hosts_) JudgeTurns(*host->node(), At(checks_, CheckId::kShortTurns));
    std::string unasked = "the drill hangs";
    for (const CheckRow& row : kChecks) {
      const CheckTally& tally = At(checks_, row.id);
      if (tally.failures == 0) continue;
      if (IsEnforced(row.id, scenario_)) Fail(std::string(row.name), tally.message);
      unasked = tally.message;
    }
    if (!done_ && ExceedsWork()) {
      Fail("work", fmt::format("at {:.6f} s the run has taken its {} events (drill.events_max)",
                               (world_.now() - Instant{0}).seconds(), world_.events()));
    }
    if (!done_) Fail("finish", unasked);
  }

  const ClusterLayout layout_;
  bool users_ = false;
  bool done_ = false;
  CheckTallies checks_;
  std::optional<workloads::Site> site_;
};

}  // namespace

RunResult RunDrill(const Scenario& scenario, const ServerFactory& server,
                   const RunOptions& options) {
  return DrillRun(scenario, server, options).Play();
}

}  // namespace norn::scenarios
