#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/base/words.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/testbed/spec/story_options.h"
#include "scenarios/tools/processes/shell_word.h"
#include "scenarios/tools/serve/serve_command.h"
#include "scenarios/tools/serve/served_cluster.h"

namespace norn::scenarios {
namespace {

constexpr const char* kSweepGroup = "Sweep";

int RefuseToServe(const std::string& why) {
  return suite::ReportServeError(absl::InvalidArgumentError(why));
}

std::set<LayoutRole> SpecialRolesOf(const std::string& layout) {
  std::set<LayoutRole> roles;
  if (layout.empty()) return roles;
  for (const LayoutEntry& node : LayoutEntries(layout, ParseShardZones(layout).size()))
    roles.insert(node.role);
  roles.erase(LayoutRole::kData);
  return roles;
}

// Returns what a client without cluster support uses in that scenario; kCluster if there is nothing.
Offer PlainOfferOf(const Drawn& drawn) {
  const std::string endpoint_port = drawn.Option("endpoint-port");
  if (!endpoint_port.empty() && endpoint_port != "0") return Offer::kEndpoint;
  return WordIs(drawn.Option("cluster-single-shard"), "yes") ? Offer::kShard : Offer::kCluster;
}

}  // namespace

CLI::App* ServeCommand::AddTo(CLI::App& app) {
  CLI::App* serve = app.add_subcommand(
      "serve",
      "serve a simulated cluster on 127.0.0.1; `redis-cli -p CONTROL orders` lists its faults");
  serve->add_option("FILE", file_,
                    "a scenario: its cluster, options, links, and faults, which begin at once");
  serve->add_option("--port", setup_.port,
                    "of the first node, the others follow; 0: free ones (default 7000)");
  serve->add_option("--control", setup_.control,
                    "port for orders (default: 100 after the first node's)");
  serve
      ->add_option(
          "--as", offer_,
          "cluster (default); single: one server; shard: one shard behind a port that follows its "
          "primary (a sweep's default for clients without cluster support); endpoint: each node "
          "also serves the whole "
          "cluster on a second port; sentinel: one shard, and Sentinel's ports")
      ->check(CLI::IsMember(std::vector<std::string>(kOfferNames.begin(), kOfferNames.end())));
  serve->add_option("--zones", zones_, "the nodes lie in so many, a, b ..., and tell them")
      ->check(CLI::Range(1, 26));
  serve->add_option("--shards", shards_, "primaries (default 3)")->check(CLI::Range(1, 100));
  serve->add_option("--replicas", replicas_, "of each (default 1; as shard or sentinel 2)")
      ->check(CLI::Range(0, 5));
  serve->add_option("--node-timeout-ms", timeout_ms_, "cluster-node-timeout (default 500)")
      ->check(CLI::Range(100, 600000));
  serve->add_option("--seed", seed_, "the random seed (default: the file's, or 1)");
  serve->add_option("--set", options_, "an option of the nodes: --set appendonly=yes")
      ->allow_extra_args(false);
  CLI::Option* stepped = serve->add_flag(
      "--stepped", setup_.form.stepped,
      "time moves only on order or while a client waits: the same seed and the same "
      "commands give the same run");
  CLI::Option* real_clock = serve->add_flag(
      "--real-clock", setup_.form.real_clock,
      "stepped time with the real date, which also passes while clients sleep (a sweep's default)");
  serve
      ->add_option("--speed", setup_.speed,
                   "speed of simulated time, relative to real time (default 1)")
      ->check(CLI::Range(0.01, 1000.0))
      ->excludes(stepped)
      ->excludes(real_clock);
  serve->add_flag("--json", setup_.prints_json, "print the ports as one line of JSON");
  serve->add_flag("--parent", setup_.ends_with_parent,
                  "end when the process that started this has ended");
  serve->add_option("--run", program_,
                    "a command line: run it with REDIS_URL, VALKEY_URL, REDIS_HOST, REDIS_PORT, "
                    "NORN_PORT, NORN_PORTS, NORN_SENTINELS and NORN_CONTROL set, and end with it "
                    "and its exit code; with 1 if a trap has not fired");
  AddSweep(*serve);
  return serve;
}

void ServeCommand::AddSweep(CLI::App& serve) {
  verb_ = &serve;
  CLI::Option* const sweep = serve.add_flag("--sweep", sweep_,
                                            "repeat the program of --run with each fault at each "
                                            "of its commands, and report the failures by cause");
  sweep->excludes("--json")->group(kSweepGroup);
  const auto add = [&](const char* name, auto& value, const std::string& doc) {
    return serve.add_option(name, value, doc)
        ->allow_extra_args(false)
        ->needs(sweep)
        ->group(kSweepGroup);
  };
  add("--faults", suite_.filter.faults, "only these, with commas: " + CommandFaultNames())
      ->delimiter(',');
  add("--skip", suite_.filter.skip,
      "no fault at commands that begin like this glob: 'SET fixture:*'");
  add("--sample", suite_.filter.sample,
      "only the first so many commands of each name and key pattern")
      ->check(CLI::Range(1, 1'000'000));
  add("--jobs", suite_.jobs, "runs at a time, on free ports; 0: one for each core (default 1)")
      ->check(CLI::Range(0, 256));
  add("--sweep-timeout", suite_.timeout_s,
      "seconds after which a run has failed (default: 4 times a run without a fault, the fault's "
      "time, and 6; at least 30 until a run has hung)")
      ->check(CLI::Range(0.01, 86'400.0));
  add("--junit", suite_.junit_path, "write the result to this file as JUnit XML");
  add("--details", suite_.details_path,
      "write every cause in full to this file (default: a temporary file, if the summary leaves "
      "something out)");
  add("--accept", suite_.accept_path, "a file of findings for which the sweep does not fail");
  serve.add_flag("--accept-new", suite_.accept_new, "add the new findings to that file")
      ->needs("--accept")
      ->group(kSweepGroup);
  add("--driven", driver_,
      "for the plugins of test runners, in place of --run: their command line that takes a fault")
      ->excludes("--run")
      ->excludes("--jobs");
  serve.add_option("--fault", fault_, "repeat one run of a sweep: 3:drop-reply")->excludes(sweep);
  serve.add_option("--fault-time", fault_time_,
                   "how long a late reply, an outage or a replica's lag lasts (default 1.5s)");
}

absl::StatusOr<suite::ServeSetup> ServeCommand::SetupFor(Offer offer) const {
  suite::ServeSetup setup = setup_;
  setup.form.offer = offer;
  setup.form.stepped |= setup.form.real_clock;
  setup.seed = seed_.value_or(static_cast<uint64_t>(setup.scenario.seed));
  std::string wrong = SettleForm(setup);
  if (wrong.empty()) wrong = SettleOptions(setup);
  if (!wrong.empty()) return absl::InvalidArgumentError(wrong);
  return setup;
}

std::string ServeCommand::SettleForm(suite::ServeSetup& setup) const {
  ClusterSection& cluster = setup.scenario.cluster;
  ServedForm& form = setup.form;
  form.tells_zones = zones_ || !cluster.layout.empty();
  std::optional<int64_t> shards = shards_, replicas = replicas_;
  const bool single = form.offer == Offer::kSingle;
  const std::set<LayoutRole> roles = SpecialRolesOf(cluster.layout);
  const bool keeps_shard_of_file = cluster.shards.high == 1 && !shards && !single &&
                                   (form.offer == Offer::kShard || !roles.empty());
  const bool one_shard = single || form.offer == Offer::kSentinel || form.offer == Offer::kShard;
  if (one_shard && !keeps_shard_of_file) {
    if (shards.value_or(1) != 1) return fmt::format("--as {} has one shard", OfferName(form.offer));
    if (single && replicas.value_or(0) != 0)
      return "--as single has no replicas; --as shard and --as sentinel have";
    shards = 1;
    replicas = replicas.value_or(single ? 0 : 2);
  }
  if (!cluster.enabled() && !shards) return file_ + ": has no [cluster]; --shards makes one";
  if (shards || replicas || zones_) cluster.layout.clear();
  if (!roles.empty() && cluster.layout.empty())
    return file_ + ": --as, --shards, --replicas or --zones would drop the roles of cluster.layout";
  if (roles.contains(LayoutRole::kEndpoint) && form.offer != Offer::kEndpoint)
    return file_ + ": cluster.layout has endpoints, which need --as endpoint";
  if (shards) cluster.shards = {*shards, *shards};
  if (replicas) cluster.replicas = {*replicas, *replicas};
  if (zones_) setup.scenario.node.zones = *zones_;
  if (!fault_time_.empty() &&
      (!ParseDuration(fault_time_, &form.fault_time.ns) || form.fault_time < Duration::Millis(10) ||
       form.fault_time > Duration::Seconds(600))) {
    return "--fault-time takes 10ms to 10m, with its unit: 5s";
  }
  return "";
}

std::string ServeCommand::SettleOptions(suite::ServeSetup& setup) const {
  std::vector<OptionChoice>& chosen = setup.scenario.node.options;
  if (std::ranges::any_of(chosen, [](const auto& one) { return one.name.starts_with("tls-"); }))
    return file_ + ": its nodes speak TLS, which clients from outside cannot do with them";
  constexpr std::string_view kOfOffer[] = {"cluster-enabled", "cluster-single-shard",
                                           "endpoint-port", "sentinel-port"};
  for (const std::string& option : options_) {
    const size_t equals = option.find('=');
    if (equals == std::string::npos) return "--set takes NAME=VALUE: " + option;
    const std::string name = Lower(option.substr(0, equals)), value = option.substr(equals + 1);
    if (const absl::Status status = CheckNodeOption(name, value); !status.ok()) {
      return "--set " + std::string(status.message());
    }
    const bool agrees = name == "cluster-enabled" &&
                        WordIs(value, setup.form.offer == Offer::kSingle ? "no" : "yes");
    if (!agrees && std::ranges::find(kOfOffer, name) != std::end(kOfOffer)) {
      return fmt::format("--set {}: --as single, shard, endpoint or sentinel decides that", name);
    }
    if (IsPlaceOption(name, value))
      return fmt::format("--set {}: the nodes are on 127.0.0.1, and --port says where", name);
    std::erase_if(chosen, [&](const auto& other) { return other.name == name; });
    chosen.push_back({name, {value}});
  }
  return "";
}

suite::SweepTarget ServeCommand::TargetFor(const suite::ServeSetup& setup) const {
  if (suite_.driven) return {setup, driver_, ""};
  const ServedForm& form = setup.form;
  std::string tail;
  if (!Given("--as")) tail += fmt::format(" --as {}", OfferName(form.offer));
  if (!Given("--port") && setup.port == 0) tail += " --port 0";
  for (const CLI::Option* const option : verb_->get_options()) {
    if (option->get_group() == kSweepGroup || option->get_expected_min() == 0) continue;
    const std::string name = option->nonpositional() ? option->get_name() + " " : "";
    for (const std::string& value : option->results()) tail += " " + name + ShellWord(value);
  }
  return {setup, fmt::format("norn-sim serve{} --fault ", form.ClockFlag()), tail};
}

int ServeCommand::Sweep(Offer offer) {
  suite_.driven = Given("--driven");
  if (program_.empty() && !suite_.driven) return RefuseToServe("--sweep requires --run");
  for (const std::string& name : suite_.filter.faults) {
    if (FindCommandFault(name) == nullptr)
      return RefuseToServe("--faults " + name + ": the faults are " + CommandFaultNames());
  }
  const bool chooses_clock = !Given("--stepped") && !Given("--real-clock") && !Given("--speed");
  setup_.form.real_clock |= chooses_clock;
  if (suite_.jobs != 1 && !Given("--port")) setup_.port = 0;
  if (suite_.jobs != 1 && (setup_.port != 0 || setup_.control.value_or(0) != 0)) {
    fmt::print(stderr, "norn-sim serve: runs cannot share a fixed port, so --jobs is 1\n");
    suite_.jobs = 1;
  }
  std::vector<Offer> offers = {offer};
  if (!Given("--as") && offer == Offer::kCluster && shards_.value_or(1) == 1 && !suite_.driven) {
    const uint64_t seed = seed_.value_or(static_cast<uint64_t>(setup_.scenario.seed));
    const Offer plain = file_.empty() ? Offer::kShard : PlainOfferOf(Draw(setup_.scenario, seed));
    if (plain != offer) offers = {plain, offer};
  }
  std::vector<suite::SweepTarget> targets;
  for (const Offer one : offers) {
    const absl::StatusOr<suite::ServeSetup> setup = SetupFor(one);
    if (!setup.ok()) return suite::ReportServeError(setup.status());
    targets.push_back(TargetFor(*setup));
  }
  if (chooses_clock) {
    suite::ServeSetup stepped = targets.back().setup;
    stepped.form.real_clock = false;
    targets.push_back(TargetFor(stepped));
  }
  const auto program = suite_.driven ? suite::DrivingProgram() : suite::CapturedProgram(program_);
  return suite::SweepSuite(*program, targets, suite_);
}

int ServeCommand::Serve(Offer offer) const {
  suite::StopServingOnSignals();
  const absl::StatusOr<suite::ServeSetup> setup = SetupFor(offer);
  if (!setup.ok()) return suite::ReportServeError(setup.status());
  const auto program = program_.empty() ? nullptr : suite::ForegroundProgram(program_);
  suite::RunSetup wanted{.program = program.get()};
  if (!fault_.empty()) {
    const absl::StatusOr<FaultPoint> point = FaultPoint::Parse(fault_);
    if (!point.ok()) return suite::ReportServeError(point.status());
    wanted.fault = *point;
  }
  const absl::StatusOr<suite::ServedRun> run = suite::ServeOnce(*setup, wanted);
  if (!run.ok()) return absl::IsCancelled(run.status()) ? 0 : suite::ReportServeError(run.status());
  if (!run->passed()) {
    if (!run->clock_hint.empty()) fmt::print(stderr, "norn-sim serve: {}\n", run->clock_hint);
    return run->end.code;
  }
  for (const std::string& why : run->idle_traps) fmt::print(stderr, "norn-sim serve: {}\n", why);
  return run->idle_traps.empty() ? 0 : 1;
}

int ServeCommand::Run(const Load& load) {
  std::optional<Scenario> scenario = file_.empty() ? ServedByDefault() : load(file_);
  if (!scenario) return 2;
  setup_.scenario = *std::move(scenario);
  if (timeout_ms_) options_.push_back(fmt::format("{}={}", kNodeTimeoutOption, *timeout_ms_));
  if (!Given("--as") &&
      SpecialRolesOf(setup_.scenario.cluster.layout).contains(LayoutRole::kEndpoint))
    offer_ = OfferName(Offer::kEndpoint);
  const auto offer =
      static_cast<Offer>(std::ranges::find(kOfferNames, offer_) - kOfferNames.begin());
  return sweep_ ? Sweep(offer) : Serve(offer);
}

}  // namespace norn::scenarios
