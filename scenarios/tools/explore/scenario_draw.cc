#include "scenarios/tools/explore/scenario_draw.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <iterator>
#include "engine/base/number.h"
#include "engine/config/node_timeout.h"
#include "engine/config/table.h"
#include "scenarios/testbed/nodes/durability_options.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/run/fault_costs.h"
#include "scenarios/testbed/spec/drill_rows.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/spec/story_options.h"
#include "scenarios/tools/explore/blind_draw.h"
#include "scenarios/tools/explore/client_draw.h"
#include "scenarios/tools/explore/compression_draw.h"
#include "scenarios/tools/explore/duration_draw.h"
#include "scenarios/tools/explore/exact_draw.h"
#include "scenarios/tools/explore/fault_patterns.h"
#include "scenarios/tools/explore/path_draw.h"
#include "scenarios/tools/explore/plan_draw.h"
#include "scenarios/tools/explore/release_faults.h"
#include "scenarios/tools/explore/settings.h"
#include "scenarios/tools/explore/tier_draw.h"
#include "sim/seed.h"

namespace norn::scenarios {
namespace {

std::string MixedReleases() { return fmt::format("{} {}", kLastRelease, kThisRelease); }

struct ActWeight {
  Act act;
  int weight;
};

constexpr auto kActWeights = std::to_array<ActWeight>({
    {Act::kKill, 10},     {Act::kPower, 5},  {Act::kWipe, 4},     {Act::kTerm, 8},
    {Act::kShutdown, 5},  {Act::kPause, 6},  {Act::kIsolate, 8},  {Act::kCut, 6},
    {Act::kBlock, 3},     {Act::kSend, 36},  {Act::kSet, 8},      {Act::kSetAll, 6},
    {Act::kMove, 10},     {Act::kForget, 2}, {Act::kRestore, 3},  {Act::kRepair, 3},
    {Act::kReaddress, 2}, {Act::kSwap, 3},   {Act::kSlowDisk, 5}, {Act::kLag, 4},
    {Act::kSplit, 4},     {Act::kRekey, 12}, {Act::kSwitch, 30},  {Act::kBlockExecutor, 5},
});
static_assert(kActWeights.size() == static_cast<size_t>(Act::kFault),
              "all but `fault`, and those of the sweep, of patterns and of a fleet");

constexpr std::array kLinkActs = {Act::kIsolate, Act::kCut, Act::kBlock, Act::kLag, Act::kSplit};

// One seed in this many draws an exact run (exact.md).
constexpr uint64_t kExactOneIn = 3;
// The share of the seeds that may mix this release with the last one, and do: a quarter of all. They lack the steps of
// release_faults.h.
constexpr uint64_t kMixedPercent = 38;
// One in this many of the runs with drawn steps leaves the options of durability unset.
constexpr uint64_t kRealDefaultsOneIn = 3;

// Scenarios in which no client of an endpoint may see an error.
constexpr auto kPlannedActWeights = std::to_array<ActWeight>({
    {Act::kMove, 10},
    {Act::kSend, 20},
    {Act::kRekey, 3},
    {Act::kSwitch, 20},
});

// Scenarios with the controller on. They last three times as long as others, so there are few. No step in them needs an operator.
constexpr uint64_t kFleetOneIn = 64;
constexpr uint64_t kFleetRest = 7;
constexpr auto kFleetActWeights = std::to_array<ActWeight>({
    {Act::kKill, 10}, {Act::kPower, 5},    {Act::kWipe, 3},      {Act::kTerm, 8},
    {Act::kPause, 6}, {Act::kIsolate, 8},  {Act::kCut, 6},       {Act::kBlock, 3},
    {Act::kSend, 24}, {Act::kMove, 4},     {Act::kReaddress, 2}, {Act::kSlowDisk, 4},
    {Act::kLag, 4},   {Act::kSplit, 4},    {Act::kHeat, 4},      {Act::kProvider, 12},
    {Act::kLose, 6},  {Act::kBlackout, 6}, {Act::kShuffle, 3},   {Act::kTopple, 14},
});
constexpr auto kPlannedFleetActWeights = std::to_array<ActWeight>({
    {Act::kSend, 20},
    {Act::kMove, 4},
    {Act::kHeat, 4},
    {Act::kProvider, 10},
});
constexpr auto kFleetOrders = std::to_array<std::string_view>({
    "CLUSTER FAILOVER",
    "CLUSTER MIGRATESLOTS SLOTSRANGE $slot $slot NODE $id",
    "CLUSTER CANCELSLOTMIGRATIONS",
    "CLUSTER ELASTIC PAUSE|RESUME",
    "CLUSTER ELASTIC DRAIN|DRAIN|UNDRAIN shop-0|shop-1|shop-2",
    "CLUSTER ELASTIC SHARDS 1..1|1..3|2..3|3..3",
});

// Longer than costs.md lets a cluster wait that is able to serve, with the longest node timeout that is drawn.
constexpr Duration kOutlastsRecovery = Duration::Seconds(22);

// Some steps take no notice of the layout or the state, so that refusals are drawn too.
constexpr uint64_t kUnfitOneIn = 10;

constexpr std::string_view kShutdownForm = "|SAVE|NOSAVE |NOW |||FORCE |||SAFE|FAILOVER";

constexpr auto kTlsOptions = std::to_array<std::pair<const char*, const char*>>({
    {"tls-port", "6379"},
    {"tls-cluster", "yes"},
    {"tls-replication", "yes"},
    {"cluster-announce-tls-port", "6379"},
    {"tls-cert-file", "tls.crt"},
    {"tls-key-file", "tls.key"},
    {"tls-ca-cert-file", "ca.crt"},
    {"tls-session-caching", "no"},
});

// What a seed draws, unless it mixes releases or has a fleet. Most are lean: two clients, one thread, and no endpoints.
enum class Profile : uint8_t { kRich, kLean, kPatterns, kPhased, kExclusive };

Profile ProfileOf(uint64_t seed) {
  using enum Profile;
  constexpr std::array kCycle = {kLean,     kPatterns, kPhased,   kRich,     kPatterns,  kExclusive,
                                 kPatterns, kLean,     kPhased,   kPatterns, kExclusive, kRich,
                                 kPatterns, kPatterns, kPatterns, kExclusive};
  return kCycle[seed % kCycle.size()];
}

class ScenarioDrawer {
 public:
  ScenarioDrawer(uint64_t seed, std::string_view release)
      : prng_(seed ^ 0x6578706c6f7265ULL),
        mixed_(MixesReleases(seed, release)),
        fleet_(seed % kFleetOneIn == kFleetRest),
        release_(mixed_ ? MixedReleases() : std::string(release)) {
    scenario_.name = fmt::format("explored_{}", seed);
    scenario_.description = "drawn by norn-sim explore";
    scenario_.seed = static_cast<int64_t>(seed);
    scenario_.judges_all = true;
    profile_ = fleet_ ? Profile::kRich : ProfileOf(seed);
    // The rows describe this release.
    if (profile_ > Profile::kPatterns && !own_engine_) profile_ = Profile::kPatterns;
    if (profile_ == Profile::kPatterns && own_engine_) group_ = PatternGroupOf(seed);
    for (const config::Row& row : config::OptionTable()) {
      const bool is_known = own_engine_ || !IsNewOption(row.name);
      if (is_known && !workloads::ValuesOf(row).empty() && !IsOfCompression(row.name))
        options_.push_back(&row);
    }
  }

  Scenario Draw() {
    if (profile_ > Profile::kPatterns) {
      const WorkloadRow* const row = DrawWorkload(prng_, [this](const WorkloadRow& one) {
        // No other workload fills a node. By the seed alone, so that the other draws stay as they are.
        if (profile_ == Profile::kExclusive && scenario_.seed % 23 == 5)
          return one.name == "memory_budget";
        const bool archives =
            profile_ == Profile::kExclusive && own_engine_ && scenario_.seed % 23 == 6;
        if (archives || one.name == "archive_owners")
          return archives && one.name == "archive_owners";
        return profile_ == Profile::kPhased ? one.make != nullptr : one.exclusive != nullptr;
      });
      return DrawPlannedScenario(scenario_, *row, prng_);
    }
    scenario_.drill.kind = "script";
    scenario_.drill.events_max = kExploredEventsMax;
    scenario_.clients.count = One(2);
    scenario_.duration_ns = Duration::Millis(prng_.Between(2000, 4000)).ns;
    DrawLayout();
    DrawOptions();
    if (profile_ == Profile::kRich) DrawRichSettings();
    if (group_ == PatternGroup::kBlind) scenario_.node.threads = {1, 2};
    if (profile_ != Profile::kRich && prng_.OneIn(2))
      scenario_.network.latency_ns = One(Span(Duration::Micros(300), Duration::Millis(8)).ns);
    if (!own_engine_) SetOption(std::string(kReleaseOption), release_);
    DrawSteps();
    // The watchers take no account of a second majority.
    if (group_ != PatternGroup::kForcedRecovery) DrawConcurrentWorkloads();
    CompleteScript(&scenario_);
    // A scenario names its timeout once.
    if (std::ranges::count(scenario_.node.options, kNodeTimeoutOption, &OptionChoice::name) > 0)
      scenario_.cluster.node_timeout_ns = Scenario().cluster.node_timeout_ns;
    return std::move(scenario_);
  }

 private:
  // Steps of one kind; for orders and options, of one form or name.
  struct Kind {
    Act act = Act::kKill;
    std::string_view form = {};
    const config::Row* option = nullptr;
  };

  // By the seed alone, so that the other draws stay as they are.
  bool IsDrawn(std::string_view purpose, uint64_t one_in) const {
    return sim::PrngFor(static_cast<uint64_t>(scenario_.seed), purpose).OneIn(one_in);
  }
  static Range One(int64_t value) { return {value, value}; }
  template <typename Items>
  auto Pick(const Items& items) {
    return *(items.begin() + static_cast<std::ptrdiff_t>(prng_.Below(items.size())));
  }
  template <typename Row>
  const Row& PickWeighted(std::span<const Row> rows) {
    int64_t total = 0;
    for (const Row& row : rows) total += row.weight;
    int64_t left = prng_.Between(1, total);
    return *std::ranges::find_if(rows, [&](const Row& row) { return (left -= row.weight) <= 0; });
  }
  // From microseconds to `most`, each order of magnitude about as often.
  Duration Span(Duration least, Duration most) {
    Duration top = most;
    while (top > least * 4 && prng_.Below(5) < 2) top = top / 4;
    return Duration::Micros(prng_.Between(least.ns / 1000, top.ns / 1000));
  }

  void SetOption(std::string name, std::string value) {
    std::ranges::replace(value, '~', ' ');
    scenarios::SetOption(std::move(name), std::move(value), &scenario_.node.options);
  }

  void DrawRichSettings() {
    scenario_.node.threads = {1, prng_.OneIn(20) ? 16 : prng_.Between(1, 3)};
    DrawKnobs();
    DrawAccess();
    if (layout_.shards > 0) DrawService();
    // Every fourth client opens a connection for each command, and with TLS that takes minutes.
    scenario_.clients.count = One(tls_              ? 4
                                  : prng_.OneIn(10) ? prng_.Between(13, 60)
                                                    : prng_.Between(3, 8));
    if (fleet_) DrawFleet();
    DrawMemoryLimit();
  }

  void DrawLayout() {
    const bool patterns = profile_ == Profile::kPatterns;
    if (fleet_) return DrawFleetLayout();
    const uint64_t shape = mixed_ || patterns ? 2 + prng_.Below(10) : prng_.Below(12);
    if (shape < 2) {
      scenario_.node.replicas = One(prng_.Between(0, 2));
      nodes_ = 1 + static_cast<size_t>(scenario_.node.replicas.low);
      return;
    }
    scenario_.drill.witness = shape < 4;
    const bool blind = group_ == PatternGroup::kBlind;
    if (blind) scenario_.drill.witness = prng_.OneIn(2);
    const int64_t shards = scenario_.drill.witness || blind ? 1
                           : patterns                       ? Pick(std::array{1, 1, 2, 2, 3})
                                                            : Pick(std::array{1, 2, 2, 3, 3, 3, 4});
    int64_t replicas = scenario_.drill.witness ? 2 : Pick(std::array{0, 1, 1, 1, 1, 2, 2});
    if (patterns && !scenario_.drill.witness)
      replicas = shards == 1 ? Pick(std::array{2, 2, 4}) : shards == 2 ? Pick(std::array{1, 2}) : 1;
    if (blind) replicas = 2;
    scenario_.cluster.shards = One(shards);
    scenario_.cluster.replicas = One(replicas);
    const int timeout_ms =
        group_ == PatternGroup::kFirewall ? 2000 : Pick(std::array{500, 500, 700, 1500});
    scenario_.cluster.node_timeout_ns = One(Duration::Millis(timeout_ms).ns);
    // A single shard has the short default, whose patterns fit into a run. Beside 0.7.0 it is the same.
    if (patterns && shards == 1 && group_ == PatternGroup::kFailover &&
        IsDrawn("default timeout", 2)) {
      SetOption("cluster-single-shard", "yes");
      SetOption(std::string(kNodeTimeoutOption), std::string(kUnsetNodeTimeout));
      scenario_.cluster.node_timeout_ns = One(Duration::Millis(config::kShortNodeTimeoutMs).ns);
    }
    layout_ = {static_cast<size_t>(shards), static_cast<size_t>(replicas)};
    nodes_ = layout_.nodes();
  }

  void DrawFleetLayout() {
    layout_ = {1 + prng_.Below(2), Pick(std::array<size_t, 6>{0, 1, 1, 1, 1, 2})};
    scenario_.cluster.shards = One(static_cast<int64_t>(layout_.shards));
    scenario_.cluster.replicas = One(static_cast<int64_t>(layout_.replicas));
    scenario_.cluster.node_timeout_ns = One(Duration::Millis(Pick(std::array{700, 1500})).ns);
    nodes_ = 3 * (1 + layout_.replicas);
  }

  // Memory is plentiful and the threshold low, so that a provider in trouble causes no OOM.
  void DrawFleet() {
    FleetSection& fleet = scenario_.fleet;
    fleet.machines = 3 * static_cast<int64_t>(1 + layout_.replicas) + 12;
    fleet.arrival_ns = {0, Duration::Millis(Pick(std::array{200, 2000})).ns};
    // Each new controller waits 30 s again before it gives a retired node a role.
    fleet.rest_within_ns = Duration::Seconds(120).ns;
    fleet.founds = prng_.OneIn(4);
    // Knobs cut a slot's copy into pieces so small that it would take minutes.
    fleet.link_bytes_per_second = scenario_.drill.knobs.empty() ? 1'000'000 : 0;
    SetOption("maxmemory", "16mb");
    SetOption("elastic-grow-memory", "10");
    SetOption("elastic-shards", fmt::format("{}..3", prng_.OneIn(4) ? layout_.shards : 1));
    SetOption("elastic-replicas", std::to_string(layout_.replicas));
    SetOption("elastic-shrink-after", "2");
    SetOption("cluster-blacklist-ttl", "3");  // a forgotten node that returns waits so long
    SetOption("elastic-replace-after", Pick(std::array{"2", "4", "120"}));
    scenario_.clients.count = One(prng_.Between(2, 4));
    scenario_.duration_ns = Duration::Millis(prng_.Between(7000, 11'000)).ns;
    const bool bytes = prng_.OneIn(2);
    if (bytes) ScaleKnobsToFill();
    const auto change = [&](Duration at, int64_t tenths_of_shard) {
      scenario_.drill.steps.push_back(
          StepText({.at = at,
                    .act = bytes ? Act::kFill : Act::kWork,
                    .lasts = Span(Duration::Millis(100), Duration::Seconds(2)),
                    .words = {bytes ? fmt::format("{}kb", tenths_of_shard * 120)
                                    : std::to_string(tenths_of_shard * 6)}}));
    };
    change(Duration(), prng_.Between(12, 25));
    if (prng_.OneIn(3)) return;
    // Executor time is measured for three seconds before it counts.
    const int64_t tenths = prng_.Between(0, 3);
    change(Duration::Millis(prng_.Between(3000, 6000) + (bytes ? 0 : 3000)), tenths);
  }

  // `fill` writes megabytes where other scenarios have kilobytes. Pieces of a few bytes would then take millions of events.
  void ScaleKnobsToFill() {
    constexpr uint64_t kScale = 64;
    constexpr uint64_t kBytesMin = 1024;
    for (std::string& line : scenario_.drill.knobs) {
      const size_t blank = line.find(' ');
      if (!line.substr(0, blank).ends_with("-bytes")) continue;
      const uint64_t bytes = ParseUint64(line.substr(blank + 1)).value();
      line = fmt::format("{} {}", line.substr(0, blank), std::max(bytes * kScale, kBytesMin));
    }
  }

  // Sets the options that the group of patterns needs. Takes the kind of files that was drawn (0: none), and returns the one to use.
  uint64_t FitOptionsToGroup(uint64_t files) {
    if (group_ == PatternGroup::kFailover) return files;
    if (layout_.shards == 1 && prng_.OneIn(2)) SetOption("cluster-single-shard", "yes");
    if (group_ == PatternGroup::kCrashLoop) return std::max<uint64_t>(files, 1);
    if (group_ != PatternGroup::kCache) return files;
    if (prng_.OneIn(3)) SetOption("cluster-replica-validity-factor", "0");
    return prng_.OneIn(8) ? files : 0;
  }

  void DrawOptions() {
    for (int64_t count = prng_.Between(0, 8); count > 0; --count) {
      const config::Row& option = *Pick(options_);
      if (workloads::CostOfOption(option.name) != cost::kNothing) continue;
      if (!own_engine_ && option.name.starts_with("cluster-single-shard")) continue;
      SetOption(std::string(option.name), Pick(workloads::ValuesOf(option)));
    }
    SetOption("repl-diskless-sync-delay", "0");
    const uint64_t files = FitOptionsToGroup(Pick(std::array<uint64_t, 6>{0, 1, 1, 2, 3, 4}));
    if (group_ != PatternGroup::kCache && IsDrawn("real defaults", kRealDefaultsOneIn)) {
      promised_ = own_engine_ && layout_.replicas > 0;
      return SetOption("appendonly", std::string(kRealDefaults));
    }
    // Save points that are reached leave a node with an older snapshot, as in real life.
    SetOption("save", files != 1 ? "" : Pick(std::array{"3600 1", "1 1", "1 1", "1 1"}));
    SetOption("appendonly", files >= 2 ? "yes" : "no");
    if (files >= 3) SetOption("appendfsync", "always");
    if (layout_.replicas == 0 || group_ == PatternGroup::kCache || prng_.OneIn(2)) return;
    // The members of an in-sync set wait for no load.
    if (group_ == PatternGroup::kCrashLoop && prng_.OneIn(2)) return;
    promised_ = true;
    SetOption("target-sync-replicas", prng_.OneIn(3) ? "-1" : "1");
    if (prng_.OneIn(4)) SetOption("min-sync-replicas", "1");
    if (own_engine_ && IsDrawn("recovery", 2)) SetOption("sync-unclean-recovery", "yes");
  }

  // By the seed alone, so that the other draws stay as they are.
  void DrawMemoryLimit() {
    if (!own_engine_ || mixed_ || scenario_.seed % 5 != 3) return;
    SetOption("memory-limit", fleet_ ? "22mb" : "8mb");
    if (!fleet_) SetOption("maxmemory", "75%");
  }

  void DrawKnobs() {
    const uint64_t quarters = prng_.Below(4);
    for (const KnobRow& knob : KnobTable()) {
      if (IsOfCompression(knob.id) || IsOfTier(knob.id) || prng_.Below(4) >= quarters) continue;
      const size_t value = knob.least * Pick(std::array<size_t, 4>{1, 1, 2, 7});
      scenario_.drill.knobs.push_back(fmt::format("{} {}", knob.id, value));
    }
  }

  void DrawAccess() {
    scenario_.drill.users_percent = prng_.OneIn(6) ? 100 : 0;
    // Its handshakes make a scenario cost as much as thirty others, which is too much for a short exploration.
    tls_ = layout_.shards > 0 && prng_.OneIn(60) && own_engine_ && !fleet_ && scenario_.seed > 100;
    if (!tls_) return;
    for (const auto& [name, value] : kTlsOptions) SetOption(name, value);
  }

  Needs MetNeeds() const {
    const bool moves = std::ranges::any_of(scenario_.drill.steps, [](const std::string& line) {
      return ParseStep(line).value().act == Act::kMove;
    });
    const auto given = [](bool is_met, Needs need) { return is_met ? need : needs::kNothing; };
    return (layout_.shards > 0 ? needs::kCluster : needs::kStandalone) |
           given(promised_, needs::kSynchronous) | given(endpoints_, needs::kEndpoints) |
           given(sentinel_, needs::kSentinel) | given(!tls_, needs::kPlaintext) |
           given(!fleet_, needs::kFixedNodes) | given(own_engine_, needs::kOwnEngine) |
           given(moves, needs::kKeyMove);
  }

  // A lean scenario gets at most one, and only a cheap one.
  void DrawConcurrentWorkloads() {
    const bool rich = profile_ == Profile::kRich;
    const Needs met = MetNeeds() | (rich ? needs::kRichRun : needs::kNothing);
    std::vector<std::string>& names = scenario_.drill.watchers;
    for (int64_t count = !rich ? prng_.Between(0, 1) : endpoints_ ? 3 : 2; count > 0; --count) {
      const WorkloadRow* const row = DrawWorkload(prng_, [&](const WorkloadRow& one) {
        return one.concurrent != nullptr && (one.needs & ~met) == 0 &&
               std::ranges::count(names, one.name) == 0;
      });
      if (row == nullptr) return;
      names.emplace_back(row->name);
      ApplySettings(row->settings, prng_, &scenario_);
    }
  }

  // Draws the secret, one shard as a single server, and endpoints.
  void DrawService() {
    secret_ = prng_.OneIn(3) || fleet_;
    if (secret_) SetOption("cluster-secret", "the secret of this scenario");
    if (layout_.shards == 1 && !fleet_ && !prng_.OneIn(3)) {
      SetOption("cluster-single-shard", "yes");
      sentinel_ = !prng_.OneIn(4);
      if (sentinel_) SetOption(tls_ ? "sentinel-tls-port" : "sentinel-port", "26379");
    }
    if (!prng_.OneIn(3)) DrawEndpoints();
    const bool can_plan = layout_.shards > 1 || layout_.replicas > 0;
    planned_ = can_plan && (endpoints_ || sentinel_) && prng_.OneIn(4);
  }

  void DrawEndpoints() {
    endpoints_ = true;
    const int64_t proxies = Pick(std::array{0, 0, 1, 2});
    scenario_.drill.proxies = One(proxies);
    if (!fleet_) nodes_ += static_cast<size_t>(proxies);
    if (proxies == 0 || prng_.OneIn(2))
      SetOption("endpoint-port", std::string(workloads::kProxyPort));
    if (prng_.OneIn(3)) SetOption("endpoint-read-port", "6381");
    if (prng_.OneIn(4)) SetOption("endpoint-strict-order", "no");
    if (prng_.OneIn(2)) SetOption("endpoint-split-commands", "yes");
    if (tls_) SetOption("endpoint-tls", "yes");
  }

  Kind DrawFleetKind() {
    Kind kind{.act = planned_ ? PickWeighted<ActWeight>(kPlannedFleetActWeights).act
                              : PickWeighted<ActWeight>(kFleetActWeights).act};
    if (kind.act == Act::kSend) kind.form = Pick(kFleetOrders);
    if (kind.act == Act::kHeat) kind.form = "0|40|90";
    if (kind.act == Act::kProvider || kind.act == Act::kTopple) {
      const std::string_view form = kActRows[static_cast<size_t>(kind.act)].form;
      kind.form = form.substr(form.rfind(' ') + 1);
    }
    return kind;
  }

  bool FitsLayout(std::string_view order) const {
    const auto has = [order](std::string_view word) { return order.find(word) != order.npos; };
    if (layout_.shards == 0) return nodes_ > 1 || !(has("FAILOVER") || has("REPLICAOF"));
    if ((has("MIGRAT") || has("REPLICATE")) && layout_.shards < 2) return false;
    if (has("FORGET")) return layout_.nodes() > 2;
    return layout_.replicas > 0 || !(has("FAILOVER") || has("REPLICATE") || has("RESET"));
  }

  Kind DrawKind() {
    if (fleet_) return DrawFleetKind();
    const bool cluster = layout_.shards > 0;
    for (;;) {
      Kind kind{.act = planned_ ? PickWeighted<ActWeight>(kPlannedActWeights).act
                                : PickWeighted<ActWeight>(kActWeights).act};
      if (kind.act == Act::kRekey && !secret_) continue;
      if (kind.act == Act::kSwitch && (!sentinel_ || layout_.replicas == 0)) continue;
      if (kind.act == Act::kMove && layout_.shards < 2) continue;
      if (nodes_ == 1 && std::ranges::count(kLinkActs, kind.act) > 0) continue;
      const bool of_cluster =
          kind.act == Act::kForget || kind.act == Act::kReaddress || kind.act == Act::kSwap;
      if (of_cluster && !cluster) continue;
      if (kind.act == Act::kShutdown) kind.form = kShutdownForm;
      if (kind.act == Act::kSend) {
        const workloads::OrderForm& order = PickWeighted(workloads::OrderForms());
        using enum workloads::OrderPlace;
        if (order.place == (cluster ? kNoCluster : kCluster)) continue;
        if (!FitsLayout(order.text) && (planned_ || !prng_.OneIn(kUnfitOneIn))) continue;
        if (planned_ && workloads::CostOfOrder(workloads::DrawForm(order.text, prng_, nodes_)) !=
                            cost::kHandOver) {
          continue;
        }
        kind.form = order.text;
      }
      if (kind.act == Act::kSet || kind.act == Act::kSetAll) {
        // Those that cost something meet more.
        for (int draw = 0; draw < 6; ++draw) {
          kind.option = Pick(options_);
          if (workloads::CostOfOption(kind.option->name) != cost::kNothing) break;
        }
      }
      return kind;
    }
  }

  size_t DrawNode() {
    for (const bool anywhere = layout_.shards == 0 || prng_.OneIn(3);;) {
      const auto node = static_cast<NodeNumber>(prng_.Below(nodes_));
      if (anywhere || node >= layout_.nodes() || layout_.ShardOf(node) == 0) return node;
    }
  }

  ScriptStep DrawStep(const Kind& kind, Duration at) {
    const ActRow& row = kActRows[static_cast<size_t>(kind.act)];
    ScriptStep step{.at = at, .act = kind.act, .node = row.numbered ? DrawNode() : 0};
    if (kind.act == Act::kTopple) step.node = 1 + prng_.Below(2);
    step.live = !IsOfFleet(kind.act) && kind.act != Act::kSplit && !prng_.OneIn(kUnfitOneIn);
    if (row.other) step.other = DrawNode();
    if (row.other && step.other == step.node && nodes_ > 1) {
      step.other = (step.node + 1 + prng_.Below(nodes_ - 1)) % nodes_;
    }
    if (kind.act == Act::kBlockExecutor) step.other = prng_.Below(3);
    if (row.lasts) step.lasts = Span(Duration::Millis(1), Duration::Seconds(4));
    if (kind.act == Act::kMove) {
      step.other = prng_.Below(workloads::kScriptTags);
      // Mostly away from where the tag begins; else it may come back.
      const size_t shards = fleet_ ? nodes_ : layout_.shards;
      const size_t further = prng_.OneIn(5) ? 0 : 1 + prng_.Below(shards - 1);
      step.node = (step.other + further) % shards;
    }
    if (!kind.form.empty()) step.words = workloads::DrawForm(kind.form, prng_, nodes_);
    if (kind.option != nullptr) {
      step.words = {std::string(kind.option->name), Pick(workloads::ValuesOf(*kind.option))};
    }
    return step;
  }

  // Makes the step wait for a moment of the work that the step at `cause` sets off.
  void AimAtWorkOf(Duration cause, ScriptStep* step) {
    if (!step->live) return;
    const uint64_t kind = layout_.shards == 0 || tls_ ? 0 : prng_.Below(own_engine_ ? 5 : 3);
    step->at = cause;
    step->at_protocol_step = kind == 1 || kind == 2;
    step->at_marks = kind > 2;
    step->moments = static_cast<size_t>(prng_.Between(1, step->at_protocol_step ? 40
                                                         : step->at_marks       ? 3
                                                                                : 6));
    if (kind > 0) step->node = 0;  // the node whose moment it is
  }

  // The nodes that fail with the step's own: mostly none, else its zone, its shard, the primaries, or all.
  std::vector<size_t> DrawFellows(const ScriptStep& step) {
    const bool ends = step.act == Act::kKill || step.act == Act::kPower || step.act == Act::kTerm;
    uint64_t group = ends && layout_.shards > 0 ? prng_.Below(24) : 4;
    if (ends && step.at_marks && prng_.OneIn(2)) group = 3;
    if (step.moments > 0 && !step.at_marks) group = 4;
    const auto shard = [this](size_t node) {
      return layout_.ShardOf(static_cast<NodeNumber>(node));
    };
    std::vector<size_t> fellows;
    for (size_t node = 0; group < 4 && node < nodes_; ++node) {
      const std::array<bool, 4> is_of = {node % kScriptZones == step.node % kScriptZones,
                                         shard(node) == shard(step.node), node < layout_.shards,
                                         true};
      if (node != step.node && is_of[group]) fellows.push_back(node);
    }
    return fellows;
  }

  // Shortly before or after another step.
  Duration DrawTimeNear(const std::vector<ScriptStep>& steps) {
    const Duration at = Pick(steps).at;
    const Duration apart = Span(Duration::Micros(5), Duration::Millis(300));
    return prng_.OneIn(3) && apart < at ? at - apart : at + apart;
  }

  // Of the kinds that no verb has, or has in that form, and that need no operator.
  void DrawInjectedFaults(std::vector<ScriptStep>& steps) {
    std::vector<FaultKind> kinds;
    for (const workloads::FaultCost& row : workloads::kFaultCosts) {
      const bool needs_operator = (row.costs & (cost::kRuin | cost::kMending)) != 0;
      if (!needs_operator && row.scope != workloads::FaultScope::kStep) kinds.push_back(row.kind);
    }
    for (int64_t count = prng_.Between(1, 3); count > 0; --count) {
      ScriptStep step = DrawStep({.act = Act::kFault}, DrawTimeNear(steps));
      step.fault = Pick(kinds);
      if (prng_.OneIn(3)) AimAtWorkOf(Pick(steps).at, &step);
      steps.push_back(std::move(step));
    }
  }

  // The cluster must recover while this fault lasts. One that never ends is the cheaper, because the run need not wait for it.
  void DrawLongFault(std::vector<ScriptStep>& steps) {
    const bool endless = !fleet_ && !prng_.OneIn(5);
    const Act act = endless ? Pick(std::array{Act::kKill, Act::kKill, Act::kPower, Act::kTerm})
                            : Pick(std::array{Act::kKill, Act::kPause, Act::kIsolate, Act::kSplit});
    ScriptStep step = DrawStep({.act = act}, DrawTimeNear(steps));
    if (!prng_.OneIn(3)) step.node = prng_.Below(layout_.shards);
    if (prng_.OneIn(4)) AimAtWorkOf(Pick(steps).at, &step);
    step.lasts = endless ? kForever : kOutlastsRecovery;
    steps.push_back(std::move(step));
  }

  std::vector<ScriptStep> DrawBursts() {
    std::vector<Kind> kinds(static_cast<size_t>(prng_.Between(2, 5)));
    for (Kind& kind : kinds) kind = DrawKind();
    std::vector<ScriptStep> steps;
    for (int64_t bursts = prng_.Between(1, 3); bursts > 0; --bursts) {
      Duration at = Duration::Millis(prng_.Between(300, scenario_.duration_ns / 1'000'000 - 1000));
      std::optional<Duration> cause;
      for (int64_t count = prng_.Between(2, 4); count > 0; --count) {
        ScriptStep step = DrawStep(Pick(kinds), at);
        if (cause && prng_.OneIn(2)) AimAtWorkOf(*cause, &step);
        cause = step.at;
        const std::vector<size_t> fellows = DrawFellows(step);
        // A group that fails at a fixed time is of fixed nodes.
        step.live &= fellows.empty() || step.at_marks;
        steps.push_back(step);
        for (const size_t fellow : fellows) {
          step.node = fellow;
          if (!prng_.OneIn(4)) step.lasts = Span(Duration::Millis(1), Duration::Seconds(4));
          steps.push_back(step);
        }
        at = at + Span(Duration::Micros(5), Duration::Seconds(1));
      }
    }
    if (!planned_) {
      if (prng_.OneIn(3)) DrawInjectedFaults(steps);
      const bool may_fail_over = layout_.replicas > 0 && layout_.nodes() >= 3;
      if (may_fail_over && prng_.OneIn(fleet_ ? 8 : 2)) DrawLongFault(steps);
    }
    return steps;
  }

  // One pattern or two that overlap, and now and then a step of any kind in between.
  std::vector<ScriptStep> DrawPatterns() {
    PatternContext context{.group = group_,
                           .layout = layout_,
                           .has_witness = scenario_.drill.witness,
                           .node_timeout = Duration::Nanos(scenario_.cluster.node_timeout_ns.low)};
    std::vector<ScriptStep> steps =
        DrawFaultPattern(context, Span(Duration::Millis(200), Duration::Millis(1500)), prng_);
    // The survivors of a forced recovery have other roles than the patterns expect.
    const bool adds_steps = group_ != PatternGroup::kForcedRecovery;
    context.group = PatternGroup::kFailover;
    if (adds_steps && prng_.OneIn(3)) {
      const Duration start = steps.back().at + Span(Duration::Millis(10), context.node_timeout * 4);
      std::ranges::copy(DrawFaultPattern(context, start, prng_), std::back_inserter(steps));
    }
    scenario_.duration_ns = (steps.back().at + context.node_timeout * 3).ns;
    if (adds_steps && prng_.OneIn(3)) steps.push_back(DrawStep(DrawKind(), DrawTimeNear(steps)));
    return steps;
  }

  std::vector<ScriptStep> DrawBlindSteps() {
    const Duration timeout = Duration::Nanos(scenario_.cluster.node_timeout_ns.low);
    std::vector<ScriptStep> steps = DrawBlindSequence(timeout, scenario_.drill.witness, prng_);
    scenario_.duration_ns = (steps.back().at + timeout * 3).ns;
    return steps;
  }

  void DrawSteps() {
    std::vector<ScriptStep> steps = group_ == PatternGroup::kBlind   ? DrawBlindSteps()
                                    : profile_ == Profile::kPatterns ? DrawPatterns()
                                                                     : DrawBursts();
    std::ranges::stable_sort(steps, {}, &ScriptStep::at);
    for (const ScriptStep& step : steps) scenario_.drill.steps.push_back(StepText(step));
  }

  Prng prng_;
  const bool mixed_;
  const bool fleet_;
  const std::string release_;
  const bool own_engine_ =
      release_.empty();  // a loaded one shows no marks, and gets no certificates
  Scenario scenario_;
  Profile profile_ = Profile::kRich;
  PatternGroup group_ = PatternGroup::kFailover;
  ClusterLayout layout_;
  size_t nodes_ = 1;
  bool promised_ = false;
  bool tls_ = false;
  bool secret_ = false;
  bool sentinel_ = false;
  bool endpoints_ = false;
  bool planned_ = false;                     // only steps that IsPlanned accepts
  std::vector<const config::Row*> options_;  // that may be drawn
};

Scenario DrawWithoutDurations(uint64_t seed, std::string_view release) {
  const bool is_exact = DrawsExactRun(seed, release);
  Scenario scenario =
      WithoutKnownFaults(is_exact ? DrawExactRun(seed, MixesReleases(seed) ? MixedReleases() : "")
                                  : ScenarioDrawer(seed, release).Draw());
  VaryClients(&scenario);
  DrawPaths(&scenario);
  if (is_exact) return scenario;
  // Fault patterns are about elections, and their clients write lists.
  if (ProfileOf(seed) != Profile::kPatterns) DrawCompression(&scenario);
  if (ProfileOf(seed) != Profile::kPatterns) DrawTier(&scenario);
  return scenario;
}

}  // namespace

Scenario DrawScenario(uint64_t seed, std::string_view release) {
  Scenario scenario = DrawWithoutDurations(seed, release);
  DrawDurations(sim::PrngFor(seed, "durations"), &scenario);
  return scenario;
}

bool DrawsExactRun(uint64_t seed, std::string_view release) {
  return release.empty() && seed % kExactOneIn == 0;
}

bool MixesReleases(uint64_t seed, std::string_view release) {
  // The rows of the phased and exclusive workloads describe this release.
  const bool may_mix =
      DrawsExactRun(seed) || ProfileOf(seed) <= Profile::kLean ||
      (ProfileOf(seed) == Profile::kPatterns && PatternGroupOf(seed) == PatternGroup::kFailover);
  return release.empty() && may_mix && sim::PrngFor(seed, "releases").Below(100) < kMixedPercent;
}

}  // namespace norn::scenarios
