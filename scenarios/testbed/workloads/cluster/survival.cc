// The workload `survival`: norn-server --status against the truth. Nodes get drawn zones and options. Each round takes one loss that the
// status lists, brings it about, and writes to every shard: those that it named must have stopped, and after a loss that it called
// survivable none may have. The status must then say which shards serve. Some losses stay, so that the next round has a weaker cluster.

#include <fmt/format.h>
#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include "net/status/tool/status_text.h"
#include "scenarios/testbed/operations/steps/caller.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/run.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/status_probes.h"

namespace norn::scenarios::workloads {
namespace {

using net::status::ClusterStatus;

class SurvivalDrill {
 public:
  explicit SurvivalDrill(Site& site) : site_(site) {}

  void Run() {
    DrawLayout();
    for (int64_t round = 0; round < site_.settings().rounds; ++round) {
      if (lost_.empty()) AwaitHealthy();
      const ClusterStatus before = Ask();
      const net::status::Loss loss = DrawLoss(before);
      if (loss.nodes.size() + lost_.size() == site_.nodes()) continue;
      Lose(before, loss);
      site_.Sleep(settled_);
      Compare(before, loss);
      if (!loss.is_fatal() && site_.prng().OneIn(2)) continue;
      for (const size_t node : std::exchange(lost_, {})) site_.Start(node);
    }
  }

 private:
  void Set(size_t node, const std::string& option, const std::string& value) {
    site_.host(node).SetOption(option, value);
    Link(site_, node).Call(Words{"CONFIG", "SET", option, value});
  }

  void DrawLayout() {
    const ClusterLayout& layout = site_.settings().layout;
    const bool is_synchronous = site_.Option("target-sync-replicas", "0") != "0";
    const bool has_minimum = layout.replicas > 0 && site_.prng().OneIn(4);
    const bool primaries_together = site_.prng().OneIn(3);
    const auto zones = static_cast<uint64_t>(site_.prng().Between(2, 4));
    for (size_t node = 0; node < site_.nodes(); ++node) {
      const bool is_primary = node < layout.shards;
      Set(node, "availability-zone",
          std::to_string(is_primary && primaries_together ? 0 : site_.prng().Below(zones)));
      if (!is_synchronous && site_.prng().OneIn(8)) Set(node, "cluster-replica-no-failover", "yes");
      if (!has_minimum) continue;
      Set(node, is_synchronous ? "min-sync-replicas" : "min-replicas-to-write", "1");
      Set(node, "min-replicas-max-lag", "2");
      // The status does not count on a replica that comes later from another shard.
      Set(node, "cluster-allow-replica-migration", "no");
    }
    if (layout.replicas == 2 && site_.prng().OneIn(3)) MakeLastNodeWitness(site_);
  }

  ClusterStatus Ask() {
    size_t node = site_.DrawNode();
    while (lost_.contains(node)) node = site_.DrawNode();
    const Instant began = site_.Now();
    ClusterStatus status = AskStatus(site_, node);
    site_.Judge(CheckId::kRepliesTrue,
                site_.Now() - began < Duration::Seconds(3) ? "" : "status: it takes over 3 s");
    return status;
  }

  void AwaitHealthy() {
    site_.Sleep(settled_);
    site_.Await(CheckId::kRepliesTrue, settled_ * 3, [this] {
      const ClusterStatus status = Ask();
      const auto lasts = [](const net::status::Problem& problem) {
        return problem.code == "aside-files" || problem.code == "single-copy";
      };
      return std::ranges::all_of(status.problems, lasts)
                 ? ""
                 : "status: all nodes run, and it says\n" + StatusText(status);
    });
    site_.Sleep(Duration::Seconds(3));  // for the voter table
  }

  // Zones come first in the list, and are the more telling.
  net::status::Loss DrawLoss(const ClusterStatus& status) {
    const auto zones = static_cast<size_t>(
        std::ranges::count(status.losses, net::status::LossKind::kZone, &net::status::Loss::kind));
    if (zones == 0)
      site_.Abort(CheckId::kRepliesTrue, "status: it names no zone\n" + StatusText(status));
    return status.losses[site_.prng().Below(site_.prng().OneIn(3) ? status.losses.size() : zones)];
  }

  // What survives silent hosts must also survive killed processes.
  void Lose(const ClusterStatus& status, const net::status::Loss& loss) {
    const bool host_alive = !loss.is_fatal() && site_.prng().OneIn(3);
    site_.Outside([&] {
      for (const size_t listed : loss.nodes) {
        const size_t node = NodeAtAddress(site_, status.nodes[listed].name).value();
        lost_.insert(node);
        site_.host(node).Crash({.host_alive = host_alive, .unsynced = sim::UnsyncedFate::kAll});
      }
    });
  }

  bool TakesWrite(size_t shard) {
    Caller caller(site_, Duration::Seconds(1));
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (!lost_.contains(node) &&
          caller.Ask(node, Commands{{"INCR", site_.TagOf(shard) + "survival"}}).ok())
        return true;
    }
    return false;
  }

  void Compare(const ClusterStatus& before, const net::status::Loss& loss) {
    const ClusterStatus after = Ask();
    const bool may_stop_others =
        loss.is_fatal() && site_.Option("cluster-require-full-coverage", "yes") == "yes";
    for (size_t shard = 0; shard < before.shards.size(); ++shard) {
      const bool serves = TakesWrite(shard);
      const bool should = std::ranges::count(loss.stopped, shard) == 0;
      const bool is_right = (serves == should || (!serves && may_stop_others)) &&
                            after.serves.at(shard) == serves &&
                            (serves || after.verdict == net::status::Verdict::kDown);
      site_.Judge(CheckId::kRepliesTrue,
                  is_right
                      ? ""
                      : fmt::format("status: without {}, shard {} {}. Before and after:\n{}\n{}",
                                    before.NamesOf(loss.nodes), shard + 1,
                                    serves ? "serves" : "has stopped", StatusText(before),
                                    StatusText(after)));
    }
  }

  Site& site_;
  // Failovers are over by then, lost voters have left the table, and spare replicas have moved.
  const Duration settled_ = site_.settings().node_timeout * 4 + Duration::Seconds(8);
  std::set<size_t> lost_;
};

}  // namespace

void Survival(Site& site) { SurvivalDrill(site).Run(); }

}  // namespace norn::scenarios::workloads
