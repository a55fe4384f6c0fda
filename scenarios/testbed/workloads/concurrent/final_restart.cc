#include "scenarios/testbed/workloads/concurrent/final_restart.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/words.h"
#include "scenarios/testbed/nodes/durability_options.h"
#include "scenarios/testbed/operations/steps/caller.h"
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/run/run.h"
#include "scenarios/testbed/spec/release_names.h"
#include "scenarios/testbed/workloads/concurrent/dataset.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

// A command that a client has left behind runs within this time after the cluster has healed.
constexpr Duration kLateCommandsEnd = Duration::Millis(300);
constexpr Duration kRestartDownTime = Duration::Millis(50);

bool AllSlotsTakeWrites(const Site& site) {
  if (!site.is_cluster()) return site.host(0).serving();
  size_t slots = 0;
  for (const size_t node : site.PresentNodes()) {
    const NodeView* const view = RunningView(site, node);
    if (view != nullptr && site.host(node).TakesWrites()) slots += view->self().slot_count;
  }
  return slots == kSlotCount;
}

std::optional<Dataset> ReadServedDataset(Site& site) {
  std::optional<Dataset> dataset =
      AllSlotsTakeWrites(site) ? ReadClusterDataset(site) : std::nullopt;
  // That watcher shares this library, and other clients override it on the normal port, which a restart ends.
  if (dataset && HasWatcher(site, "endpoints")) dataset->erase("library lib");
  return dataset;
}

Dataset AwaitSteadyDataset(Site& site) {
  std::optional<Dataset> dataset;
  site.Await(CheckId::kCopiesEqual, kRecoveredWithin, [&] {
    dataset = ReadServedDataset(site);
    site.Sleep(kLateCommandsEnd);
    const bool is_steady = dataset && dataset == ReadServedDataset(site);
    return is_steady ? "" : "restless: the data cannot be read, or changes without a client";
  });
  return *std::move(dataset);
}

std::string DatasetDifference(const Dataset& before, const Dataset& after) {
  const auto [old_entry, new_entry] = std::ranges::mismatch(before, after);
  if (old_entry == before.end() && new_entry == after.end()) return "";
  const bool is_new =
      old_entry == before.end() || (new_entry != after.end() && *new_entry < *old_entry);
  const std::string& name = (is_new ? new_entry : old_entry)->first;
  const auto value = [&name](const Dataset& dataset) {
    return dataset.contains(name) ? "[" + dataset.at(name) + "]" : "nothing";
  };
  return fmt::format("restart: the {} was {} before all nodes stopped, and is {}", name,
                     value(before), value(after));
}

// A node without an AOF, or of an earlier release, loses its data id when it is killed. A synchronous shard then waits for an operator.
bool MayKillAll(const Stage& stage) {
  const Site& site = stage.site;
  if (stage.Awaits(cost::kFiles)) return false;
  if (site.Option("appendonly", "") == "yes")
    return !(stage.promised && site.scenario().HasReleases());
  return site.Option("save", "") == "1 1" && !stage.promised;
}

// Waits until each node says that its save point has covered all changes.
void AwaitSavePoints(Site& site, const std::vector<size_t>& nodes) {
  for (const size_t node : nodes) {
    if (site.is_proxy(node)) continue;
    site.Await(CheckId::kCopiesEqual, kRecoveredWithin, [&] {
      const std::string info = Caller(site, kOrderTimeout).Ask(node, "INFO persistence").text();
      const bool is_saved = InfoField(info, "rdb_changes_since_last_save") == "0" &&
                            InfoField(info, "rdb_bgsave_in_progress") == "0";
      return is_saved ? "" : fmt::format("unsaved: node{} ignores its save point", node);
    });
  }
}

void SendToAll(Site& site, const std::vector<size_t>& nodes, std::string_view line) {
  for (const size_t node : nodes) {
    if (!site.is_proxy(node)) Caller(site, kOrderTimeout).Ask(node, line);
  }
}

// Adds an element that only the log after a cut has. A slow snapshot is still running when the nodes stop.
void WriteDuringSnapshots(Stage& stage, const std::vector<size_t>& nodes, bool has_log) {
  SendToAll(stage.site, nodes, has_log ? "BGREWRITEAOF" : "BGSAVE");
  TagClient client(stage.site, kOrderTimeout);
  for (int attempt = 0; attempt < 3; ++attempt) {
    if (client.Try(0, {{"RPUSH", stage.tags[0] + "last", "x"}}).ok()) return;
  }
}

// Replaces the files that an interrupted rewrite has left.
void RewriteLogs(Site& site, const std::vector<size_t>& nodes) {
  SendToAll(site, nodes, "BGREWRITEAOF");
  for (const size_t node : nodes) {
    if (site.is_proxy(node)) continue;
    site.Await(CheckId::kCopiesEqual, kRecoveredWithin, [&] {
      const std::string running =
          Caller(site, kOrderTimeout).Info(node, "persistence", "aof_rewrite_in_progress");
      return running == "0" ? "" : fmt::format("unsaved: node{} never ends its rewrite", node);
    });
  }
}

// The manual's step before going back: the earlier release has other defaults for these options.
void WriteDurabilityOptions(Site& site, size_t node) {
  for (const char* const name : {"appendonly", "target-sync-replicas"}) {
    const Answer got = Caller(site, kOrderTimeout).Ask(node, Commands{{"CONFIG", "GET", name}});
    if (got.ok() && got.replies[0].elements.size() == 2)
      site.host(node).SetOption(name, got.replies[0].elements[1].text);
  }
}

void SwitchReleases(Site& site, const std::vector<std::string>& releases) {
  for (const size_t node : site.PresentNodes()) {
    ServerHost& host = site.host(node);
    if (site.is_proxy(node)) continue;
    if (host.release() == kThisRelease && LeavesLogToRelease(host.options()))
      WriteDurabilityOptions(site, node);
    host.SetOption(std::string(kReleaseOption),
                   releases[host.release() == ResolveRelease(releases[0]) ? 1 : 0]);
  }
}

}  // namespace

void CheckFinalRestart(Stage& stage, ScriptSteps& steps) {
  Site& site = stage.site;
  const bool has_files = !site.Option("save", "").empty() || site.Option("appendonly", "") == "yes";
  if (!HasWatcher(site, "restart") || !has_files || stage.CannotHeal() || !stage.stopped.empty())
    return;
  const std::vector<std::string> releases = config::SplitAtBlanks(site.Option(kReleaseOption, ""));
  const std::vector<size_t> nodes = site.PresentNodes();
  const bool mixes = releases.size() == 2;
  const bool has_log = site.Option("appendonly", "") == "yes";
  const bool interrupts = !mixes && site.prng().OneIn(2);
  if (interrupts) WriteDuringSnapshots(stage, nodes, has_log);
  const Dataset before = AwaitSteadyDataset(site);
  site.run().EndOutageMeter();
  const int restarts = mixes || (interrupts && has_log) ? 2 : 1;
  for (int restart = 0; restart < restarts; ++restart) {
    if (mixes) SwitchReleases(site, releases);
    if (!mixes && restart > 0) RewriteLogs(site, nodes);
    const Act act = MayKillAll(stage) && !site.prng().OneIn(3) ? Act::kKill : Act::kTerm;
    if (act == Act::kKill && !has_log) AwaitSavePoints(site, nodes);
    site.Together(nodes.size(), [&](size_t i) {
      steps.Perform({.act = act, .node = nodes[i], .lasts = kRestartDownTime});
    });
    site.Await(CheckId::kCopiesEqual, kRecoveredWithin, [&] {
      const std::optional<Dataset> after = ReadServedDataset(site);
      return after ? DatasetDifference(before, *after)
                   : "unserved: some slot takes no writes after all nodes have restarted";
    });
  }
}

}  // namespace norn::scenarios::workloads
