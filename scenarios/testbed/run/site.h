#pragma once
// What an exclusive workload works with: the servers, their machines, time, and the checks. It runs in fibers of one client machine, and
// every function here that waits parks the calling fiber.
//
// The first check that fails ends the workload: the call that noticed it never returns.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"
#include "engine/env/env.h"
#include "engine/node/storage/file_check.h"
#include "faults/injector.h"
#include "scenarios/testbed/checkers/error_judge.h"
#include "scenarios/testbed/clients/connection_profile.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/spec/script_counts.h"

namespace norn::scenarios {
class MessageTap;
class Run;
struct RouterSettings;
}  // namespace norn::scenarios

namespace norn::scenarios::workloads {

// Where the nodes have users: the ACL file that they start with, and the user that drills log in as.
inline constexpr std::string_view kAclFile = "users.acl";
inline constexpr std::string_view kAclText =
    "user default off\n"
    "user admin on >admin-password ~* &* +@all\n"
    "user link on >link-password +psync +sync +replconf +ping +cluster "
    "+ft._part +ft._define +ft._purge +ts._part (+ts._put +asking ~*prom:*)\n";
// Returns that text, with the user that varied writers draw.
std::string AclTextOf(const Scenario& scenario);

// The endpoint of a proxy, where the story does not set `endpoint-port` for all nodes.
inline constexpr std::string_view kProxyPort = "6380";

struct SiteSettings {
  std::vector<ServerHost*> hosts;  // without a cluster, the first is the primary of all others
  ServerOptions options;           // of the first
  ClusterLayout layout;            // no shards: no cluster
  Duration node_timeout;
  int64_t rounds = 0;
  bool users = false;
  bool tls = false;  // all connections of the drill speak it
  faults::FaultPlan plan = {};
};

class Site {
 public:
  // `run` outlives it. Only the checks that its scenario enforces end the workload.
  Site(SiteSettings settings, Run& run, env::Env& env);
  // Requires: all nodes are down.
  ~Site();

  const SiteSettings& settings() const { return settings_; }
  const Scenario& scenario() const { return scenario_; }
  // Without a fleet's neighbours, which have the hosts after these.
  size_t nodes() const { return present_.size(); }
  bool is_cluster() const { return settings_.layout.shards > 0; }
  bool is_single_shard() const { return Option("cluster-single-shard", "no") == "yes"; }
  // It has `endpoint-only`. Such nodes follow those of the layout, or a fleet's machines.
  bool is_proxy(size_t node) const {
    return is_cluster() && node >= settings_.layout.nodes() &&
           node >= static_cast<size_t>(scenario_.fleet.machines);
  }
  // False for a machine of a fleet that the provider does not run. A node that a fault has stopped is present.
  bool is_present(size_t node) const { return present_[node]; }
  void SetPresent(size_t node, bool present) { present_[node] = present; }
  std::vector<size_t> PresentNodes() const;
  // Returns one of those.
  size_t DrawNode();
  // How many key-by-key moves of that hash tag's slot have begun.
  uint64_t& moves_of(size_t tag) { return moves_[tag]; }
  // The cluster-founders of a fleet.
  size_t founders() const { return std::min<size_t>(settings_.layout.nodes(), 3); }
  // No controller releases it.
  bool stays(size_t node) const {
    return !scenario_.fleet.enabled() || node < founders() || is_proxy(node);
  }
  ServerHost& host(size_t node) const { return *settings_.hosts[node]; }
  Run& run() const { return run_; }
  env::Env& env() { return env_; }
  Prng& prng() { return prng_; }
  // Returns the value that the scenario gave the option, else `otherwise`.
  std::string Option(std::string_view name, std::string_view otherwise) const;
  // Returns "ip:port" of the node, as it is now.
  std::string AddressOf(size_t node) const;
  // Returns the settings of a cluster client that logs in, and begins at any present node.
  RouterSettings RouterSettingsWith(Duration timeout, ConnectionStates fixed = connection::kUser);
  // Draws the state of a new client's connections.
  ConnectionProfile DrawProfile(ConnectionStates fixed);
  // Returns a hash tag whose slot that shard has at the start.
  std::string TagOf(size_t shard) const;
  template <typename T>
  T Pick(std::initializer_list<T> among) {
    return among.begin()[prng_.Below(among.size())];
  }

  // ---- time ----
  Instant Now() { return env_.clock().Now(); }
  void Sleep(Duration span);
  // Runs `body(0)` to `body(count - 1)` side by side, each in its own fiber, and waits for all.
  void Together(size_t count, const std::function<void(size_t)>& body);
  // Calls `obstacle` again and again until it returns "". If it still names one after `within`, `check` fails.
  void Await(CheckId check, Duration within, const std::function<std::string()>& obstacle);
  // Waits for the first step of the world after which `has_come` holds. It is called between steps. False: not before `deadline`.
  bool AwaitStep(Instant deadline, const std::function<bool()>& has_come);
  // Sees what the servers send. Requires: a step of the scenario waits for a protocol step.
  MessageTap& messages() { return *messages_; }
  // Call between all steps.
  void Look();

  // ---- machines ----
  // Runs `call` between two steps of the world, as its hooks require.
  void Outside(const std::function<void()>& call);
  sim::World& world() { return world_; }
  // The machine that the drill runs on.
  sim::Node& own_machine() { return *world_.nodes()[settings_.hosts.size()]; }
  // Kills the process; what it wrote to its disk stays.
  void Kill(size_t node);
  // Cuts the power; only what was synced stays.
  void CutPower(size_t node);
  // Sends SIGTERM. Returns whether the process ended; false: it refused. One that does neither fails `connection`.
  bool Terminate(size_t node);
  // Starts a node that is down, and waits until it serves.
  void Start(size_t node);
  // Starts a server of this release on a new machine, which is none of the nodes, and waits until it serves.
  ServerHost& StartSpareServer(const ServerOptions& options);
  // Starts a server on a new machine, with the options of that node and a copy of its disk.
  ServerHost& StartClone(size_t node);
  // Writes a file on a node that runs.
  void WriteFile(size_t node, const std::string& path, const std::string& text);
  struct ToolRun {
    std::optional<FileCheck::Result> result = std::nullopt;  // nullopt: it had not ended
    std::vector<std::string> told = {};
  };
  // Runs `norn-server --check` or `--repair` on a node that is down. Its power fails when the tool has ended, or after `within`.
  ToolRun CheckFiles(size_t node, const std::string& path, bool repair, Duration within);
  // Blocks or opens the link in that direction.
  void Block(size_t from, size_t to, bool blocked);
  // Changes the link in that direction. Returns its options until then.
  sim::LinkOptions ChangeLink(size_t from, size_t to,
                              const std::function<void(sim::LinkOptions&)>& change);
  void SetDiskFull(size_t node, bool full);
  // While set, it is no failure of the run if the node's process exits or does not start.
  void SetMayFail(size_t node, bool may_fail);
  bool may_fail(size_t node) const { return may_fail_.contains(node); }

  // ---- verdicts ----
  // The tallies of the run, which ends after the event in which an enforced one fails.
  CheckTallies& checks() { return checks_; }
  // Says whether `node` has a cause to reply errors with this code from now on.
  void SetCause(size_t node, std::string_view code, bool is_there) {
    errors_.SetCause(node, code, is_there);
  }
  void JudgeError(size_t node, std::string_view error);
  // Counts one examination, which failed unless `wrong` is empty.
  void Judge(CheckId check, const std::string& wrong);
  // Fails a check after which the drill cannot go on.
  [[noreturn]] void Abort(CheckId check, const std::string& why);
  ScriptCounts& script_counts() { return script_counts_; }
  faults::FaultCounts& fault_counts() { return fault_counts_; }
  void CountCommand() { ++commands_; }
  uint64_t commands() const { return commands_; }
  // The drill has stopped at a failure.
  bool stopped() const { return stopped_; }

 private:
  struct StepWaiter {
    const std::function<bool()>& has_come;
    env::FiberId fiber;
    bool came = false;
  };

  void StopIfFailed(CheckId check);
  [[noreturn]] void Stop();

  const SiteSettings settings_;
  Run& run_;
  const Scenario& scenario_;
  sim::World& world_;
  env::Env& env_;
  CheckTallies& checks_;
  ErrorJudge errors_;
  Prng prng_;
  std::vector<bool> present_;
  std::map<size_t, uint64_t> moves_;
  std::set<size_t> may_fail_;
  uint64_t commands_ = 0;  // answered
  ScriptCounts script_counts_;
  faults::FaultCounts fault_counts_ = {};

  std::vector<StepWaiter*> step_waiters_;
  std::unique_ptr<MessageTap> messages_;
  std::optional<ServerFactory> clone_factory_;  // that of the nodes, without its onlooker
  std::vector<std::unique_ptr<ServerHost>> spare_hosts_;
  bool stopped_ = false;
};

}  // namespace norn::scenarios::workloads
