#pragma once
// `norn-sim help`, and the short list of verbs that `norn-sim --help` shows.

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {

inline constexpr std::string_view kScenarioGuide =
    R"(A scenario is a TOML file with a cluster, its clients and a plan of faults.
`norn-sim whatif --report DIR` writes such files for your own deployment.

    name = "primary_cut_off"
    duration = "8s"              # times are text: "1.5s", "20ms", "2m"
    checks = "all"               # norn's guarantees, which allow some outage and loss

    [cluster]
    layout = "a b, b c, c a"     # the zones of each shard's nodes, the primary's first
    seed_config = true           # the cluster exists when the run begins

    [node.options]               # options of a valkey.conf, for all nodes
    cluster-node-timeout = 2000
    repl-diskless-sync-delay = 0

    [network]
    latency = ["200us", "1ms"]   # one way; from [low, high] each seed draws a value

    [clients]
    count = 4
    think_time = "40ms"          # between two commands of a client

    [workload]                   # weights; also counter and transaction
    read = 1
    write = 1

    [[plan]]                     # one for each fault
    at = "1s"
    kind = "isolate"
    target = 0                   # primaries are numbered first, then replicas, then the others
    lasts = "5s"

Play it:  norn-sim run FILE --seeds 1..10 --max-outage 3s --max-lost 0 --report DIR

Other deployments:
  layout = "a b, witness:c"       one highly available shard; add the option cluster-single-shard
  endpoint:ZONE                   in a layout: an endpoint-only node, which the clients use
  nofailover:ZONE                 in a layout: a replica that never takes over by itself
  simulated-clients = "endpoint"  as an option: the clients use each node's endpoint-port
  simulated-server = "valkey"     as an option: the model of Valkey
  simulated-data-size = "2gb"     as an option: restarts and full syncs take time

Common kinds of faults. Each ends after `lasts`, and a node that died starts again:
  kill          the process dies and keeps its files; add operations = 0 to kill it at once
  stop          the process gets SIGTERM
  pause         the process hangs
  block_executor  one thread hangs, the one that `executor` names; the others go on
  host_dead     the machine dies, and nothing answers
  wipe          the machine dies, and returns with an empty disk
  zone          all nodes in the target's zone die; with other = true nothing answers
  isolate       the node is cut off from the other nodes; with other = true from clients too
  split         the nodes are cut into two random groups
  clients_cut   no client reaches the node
  slow_disk     each disk operation takes `latency` longer

`norn-sim help keys` lists every key, kind of fault and check.
)";

class VerbHelp {
 public:
  // Hides all verbs from --help but those for users. Requires: `app` has all its verbs, and outlives this.
  explicit VerbHelp(CLI::App& app)
      : app_(app),
        verbs_(app.get_subcommands([](CLI::App* verb) { return !verb->get_group().empty(); })) {
    constexpr std::string_view kForUsers[] = {"whatif", "run", "explore", "serve", "explain"};
    for (CLI::App* const verb : verbs_)
      verb->group(std::ranges::count(kForUsers, verb->get_name()) > 0 ? "Verbs" : "");
    app.footer(
        "norn-sim help VERB: the options of a verb (as norn-sim VERB --help)\n"
        "norn-sim help scenario: how to write a scenario file\n"
        "norn-sim help all: the other verbs too");
  }

  // False: there is no such topic, which was told.
  bool Print(const std::string& topic) const {
    std::string names;
    for (CLI::App* const verb : verbs_) {
      if (topic == "all" && verb->get_group().empty()) verb->group("Other verbs");
      names += verb->get_name() + ", ";
    }
    const auto named =
        app_.get_subcommands([&topic](CLI::App* verb) { return verb->get_name() == topic; });
    if (topic.empty() || topic == "all") {
      // App::help would tell of `help` only: that is the subcommand that was parsed.
      fmt::print("{}", app_.get_formatter()->make_help(&app_, app_.get_name(),
                                                       CLI::AppFormatMode::Normal));
    } else if (topic == "scenario") {
      fmt::print("{}", kScenarioGuide);
    } else if (topic == "keys") {
      fmt::print("{}", ScenarioHelp());
    } else if (!named.empty()) {
      fmt::print("{}", named[0]->help(app_.get_name()));
    } else {
      fmt::print(
          stderr,
          "norn-sim: help {}: there is no such verb (there are {}and the topics all, keys and "
          "scenario)\n",
          topic, names);
      return false;
    }
    return true;
  }

 private:
  CLI::App& app_;
  const std::vector<CLI::App*> verbs_;
};

}  // namespace norn::scenarios
