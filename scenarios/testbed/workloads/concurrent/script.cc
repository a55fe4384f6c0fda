// The workload `script`: the steps happen while clients work. Then everything heals, and all nodes must come to agree.

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/operations/steps/drawn_steps.h"
#include "scenarios/testbed/operations/steps/fleet.h"
#include "scenarios/testbed/operations/steps/membership_steps.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/operations/steps/repairer.h"
#include "scenarios/testbed/operations/steps/script_steps.h"
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/workload_row.h"
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/exact_steps.h"
#include "scenarios/testbed/workloads/concurrent/final_restart.h"
#include "scenarios/testbed/workloads/concurrent/initial_data.h"
#include "scenarios/testbed/workloads/concurrent/script_clients.h"
#include "scenarios/testbed/workloads/concurrent/typed_client.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

// A client needs this long to find a primary that serves.
constexpr Duration kUnexplainedOutageMax = Duration::Millis(1500);
// Options that may stop writes, in ways that the true state or the disruptions show.
constexpr auto kVisibleOptions =
    std::to_array<std::string_view>({"target-sync-replicas", "min-sync-replicas",
                                     "repl-diskless-sync-delay", "cluster-replica-no-failover"});
constexpr Duration kHealWithin = Duration::Seconds(60);
constexpr Duration kWatchPause = Duration::Millis(100);
constexpr Duration kMendPause = Duration::Millis(400);

// Tells whether the true state shows when the cluster is able to serve.
bool ShowsAbility(const Site& site) {
  if (!site.is_cluster()) return false;
  return std::ranges::none_of(site.settings().options, [&site](const auto& option) {
    if (option.first == "maxmemory") return !site.scenario().fleet.enabled();
    return (CostOfOption(option.first) & cost::kOutage) != 0 &&
           std::ranges::count(kVisibleOptions, option.first) == 0;
  });
}

class StepsWorkload {
 public:
  explicit StepsWorkload(Site& site)
      : site_(site), stage_(site), clients_(stage_), steps_(stage_), caller_(site, kOrderTimeout) {
    if (site.scenario().clients.varied) stage_.drawn_keys = &drawn_keys_.emplace(stage_);
  }

  void Play() {
    if (!site_.scenario().fleet.enabled()) {
      Settle();
      PlaySteps();
      if (!CheckInitialDataAfterCrash(stage_)) CheckFinalRestart(stage_, steps_);
      return;
    }
    const std::unique_ptr<Fleet> fleet = MakeFleet(stage_, steps_);
    stage_.fleet = fleet.get();
    fleet->Around([this] { PlaySteps(); });
  }

 private:
  void PlaySteps() {
    const size_t workers = static_cast<size_t>(site_.scenario().clients.count.Draw(site_.prng()));
    // Probes tell which losses have an excuse, and an exact run accepts none.
    const size_t probes = IsExactRun(site_.scenario()) ? 0 : site_.nodes();
    if (WriteInitialData(stage_)) {
      site_.Await(CheckId::kCopiesEqual, kHealWithin, [this] { return Disagreement(); });
      SaveInitialData(stage_);
    }
    std::ranges::fill(stage_.served_at, site_.Now());
    const std::vector<std::string>& watchers = site_.scenario().drill.watchers;
    const size_t first_watcher = 2 + kScriptTags + probes + workers;
    const size_t typed_client = first_watcher + watchers.size();
    site_.Together(typed_client + (site_.scenario().clients.varied ? 1 : 0), [&](size_t i) {
      const bool restores =
          i >= first_watcher && i < typed_client && watchers[i - first_watcher] == "restore";
      if (i > 1 && !restores && HasWatcher(site_, "restore")) AwaitRestoredKeys(stage_);
      if (i == typed_client) return RunTypedClient(stage_, 0);
      if (i >= first_watcher)
        return FindConcurrentWorkload(watchers[i - first_watcher])->concurrent(stage_);
      if (i == 0) return Direct();
      if (i == 1) return WatchOutages();
      if (i < 2 + kScriptTags) return clients_.KeepWriting(i - 2);
      if (i < 2 + kScriptTags + probes) return clients_.Probe(i - 2 - kScriptTags);
      clients_.Work(i - 2 - kScriptTags - probes);
    });
    if (!stage_.CannotHeal()) Conclude();
    ScriptCounts::ByName& excuses = site_.script_counts().excuses;
    for (const auto& [excuse, count] : stage_.writes.reasons())
      excuses[std::string(excuse)] += count;
    if (mended_) ++excuses["mended"];
    if (interrupted_) ++excuses["outage"];
  }

  // ---- before ----

  void MakeWitness(size_t node) {
    const std::string forget = "CLUSTER FORGET " + stage_.ids[node];
    for (size_t other = 0; other < node; ++other) caller_.Ask(other, forget);
    caller_.Ask(node, "CLUSTER RESET HARD");
    site_.host(node).SetOption("cluster-witness", "yes");
    site_.Terminate(node);
    site_.Start(node);
    stage_.Meet(caller_, 0, node);
    Caller fresh(site_, kOrderTimeout);
    stage_.LearnId(fresh, node);
    stage_.witness = node;
  }

  void Settle() {
    for (size_t node = 0; node < site_.nodes(); ++node) stage_.LearnId(caller_, node);
    const bool has_spare = site_.is_cluster() && site_.settings().layout.replicas > 0;
    if (site_.scenario().drill.witness && has_spare)
      MakeWitness(site_.settings().layout.nodes() - 1);
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (site_.is_proxy(node)) stage_.Meet(caller_, 0, node);
    }
    site_.Await(CheckId::kCopiesEqual, kHealWithin, [this] { return Disagreement(); });
    // Until the voter table and the in-sync sets have all nodes.
    if (site_.is_cluster()) site_.Sleep(Duration::Millis(1500));
  }

  // ---- during ----

  bool Perform(const ScriptStep& step, const std::optional<faults::PlannedFault>& fault) {
    const std::string verb(kActRows[static_cast<size_t>(step.act)].name);
    ++site_.script_counts().steps[verb];
    ++stage_.steps_begun;
    if (!step.at_protocol_step) stage_.only_planned &= IsPlanned(step);
    const bool has_effect = steps_.Perform(step, fault);
    if (!has_effect) ++site_.script_counts().idle_steps[verb];
    return has_effect;
  }

  void PlayStepsAtTheirTimes() {
    const Instant began = site_.Now();
    const std::vector<DrawnStep> steps = AllSteps(site_);
    for (const DrawnStep& drawn : steps) stage_.steps_due.insert(began + drawn.step.at);
    site_.Together(steps.size() + 1, [&](size_t i) {
      if (i == steps.size()) return AwaitCalm(began);
      site_.Sleep(steps[i].step.at - (site_.Now() - began));
      Perform(steps[i].step, steps[i].fault);
    });
  }

  void AwaitCalm(Instant began) {
    site_.Sleep(Duration::Nanos(site_.scenario().duration_ns) - (site_.Now() - began));
    stage_.calm = true;
  }

  void Direct() {
    if (IsExactRun(site_.scenario())) {
      const Instant began = site_.Now();
      PlayExactSteps(stage_,
                     [this](const ScriptStep& step) { return Perform(step, std::nullopt); });
      AwaitCalm(began);
    } else {
      PlayStepsAtTheirTimes();
    }
    if (!stage_.CannotHeal()) {
      if (stage_.fleet != nullptr) stage_.fleet->EndTrouble();
      Heal();
      if (stage_.fleet != nullptr) stage_.fleet->AwaitRest();
    }
    stage_.ended = true;
  }

  void WatchOutages() {
    // An order that is refused costs nothing, but is known for that only with its reply.
    std::vector<Instant> explained_at(kScriptTags, site_.Now());
    const bool shows_ability = ShowsAbility(site_);
    for (; !stage_.ended; site_.Sleep(kWatchPause)) {
      const Instant now = site_.Now();
      if (shows_ability) stage_.observer.availability().LookForClients();
      for (NodeNumber node = 0; site_.is_cluster() && node < site_.nodes(); ++node) {
        if (!site_.is_present(node)) stage_.writes.members().Set(node, {}, now);
      }
      for (size_t tag = 0; tag < kScriptTags; ++tag) {
        if (MayAwaitSlowSync(tag)) explained_at[tag] = now;
        const Instant due = stage_.outages.DueAt([&](size_t node) {
          return stage_.writes.members().Was(static_cast<NodeNumber>(node),
                                             SlotId{stage_.SlotOf(tag)}, now - stage_.recovery);
        });
        explained_at[tag] = std::max(explained_at[tag], std::min(due, now));
        if (now - stage_.served_at[tag] > kUnexplainedOutageMax) {
          (stage_.outages.NeedsOperator() ? mended_ : interrupted_) = true;
        }
        const Duration gap = now - std::max(explained_at[tag], stage_.served_at[tag]);
        site_.Judge(CheckId::kBoundedOutage, gap <= kUnexplainedOutageMax ? "" : Outage(tag));
      }
    }
  }

  // Tells whether the tag's primary needs a replica for min-sync-replicas whose full sync the simulator slows. The wait counts
  // against an allowance of two full syncs for each disruption, so that a loop of syncs is still an outage.
  bool MayAwaitSlowSync(size_t tag) {
    const auto syncs = [&](size_t node) {
      return site_.host(node).delays().syncs() &&
             stage_.writes.members().Is(static_cast<NodeNumber>(node), SlotId{stage_.SlotOf(tag)});
    };
    if (!AwaitsSlowSync(site_) || std::ranges::none_of(site_.PresentNodes(), syncs)) return false;
    const Duration sync_max = Duration::Nanos(site_.scenario().node.full_sync_time_ns.high);
    slow_sync_waits_[tag] = slow_sync_waits_[tag] + kWatchPause;
    return slow_sync_waits_[tag] <= sync_max * 2 * std::ssize(stage_.disruptions);
  }

  std::string Outage(size_t tag) {
    const Instant since = stage_.outages.able_since();
    if (since == Instant::Never()) return "outage: " + Unserved(tag);
    const Duration able = site_.Now() - since;
    return fmt::format("unavailable: each shard has had a quorum and a copy for {} s, and {}",
                       able.seconds(), Unserved(tag));
  }

  std::string Unserved(size_t tag) {
    std::string text =
        fmt::format("tag {} takes no write for {:.3f} s", tag,
                    static_cast<double>((site_.Now() - stage_.served_at[tag]).ns) / 1e9);
    Caller caller(site_, Duration::Millis(100));
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (!stage_.lists.IsMember(tag, node)) continue;
      const Answer answer = caller.Ask(node, Commands{{"RPUSHX", stage_.tags[tag], "-"}});
      text += fmt::format("; node{}: {}", node, answer.answered() ? answer.text() : "no reply");
    }
    return text;
  }

  // ---- after ----

  void Heal() {
    Repairer repairer(stage_);
    const Instant until = site_.Now() + kHealWithin;
    for (Instant since = site_.Now();; site_.Sleep(kMendPause)) {
      steps_.RestartNeededNodes();
      const bool undone = steps_.UndoOptions();
      const auto least = std::ranges::min_element(stage_.served_at);
      const bool served = *least >= since;
      since = site_.Now();
      repairer.Round();
      const bool joined = ContinueMembershipChanges(stage_);
      if (site_.Now() < until && served && AwaitsForce()) continue;
      if (undone && joined && served && stage_.open_moves.empty() && ViewsDiffer().empty()) return;
      if (site_.Now() < until) continue;
      const auto tag = static_cast<size_t>(least - stage_.served_at.begin());
      site_.Abort(served ? CheckId::kOptionsHold : CheckId::kSlotsServed,
                  !served   ? "unhealed: " + Unserved(tag)
                  : !undone ? "option: it cannot be set back"
                  : !joined ? "members: a node cannot join, or cannot be forgotten"
                  : !stage_.open_moves.empty() ? "move: it cannot be finished"
                                               : ViewsDiffer());
    }
  }

  // No client misses a shard whose tags have all moved away, but the final checks need it.
  bool AwaitsForce() {
    return stage_.outages.NeedsOperator() &&
           std::ranges::any_of(site_.PresentNodes(), [this](size_t node) {
             const NodeView* const view = site_.host(node).view();
             return view != nullptr && view->self().owns_slots() && !view->self().history.has_data;
           });
  }

  // The other nodes keep whatever they last heard of such a node.
  bool StaysDown(const std::string& id) const {
    return stage_.fleet == nullptr &&
           std::ranges::any_of(stage_.stopped, [&](size_t node) { return stage_.ids[node] == id; });
  }

  std::string ViewsDiffer() {
    if (!site_.is_cluster()) return "";
    Caller caller(site_, kOrderTimeout);
    std::vector<std::string> first;
    const std::vector<size_t> nodes = site_.PresentNodes();
    for (const size_t node : nodes) {
      std::vector<std::string> view;
      for (const ListedNode& listed : ListNodes(caller, node)) {
        if (listed.slots.empty() && StaysDown(listed.id)) continue;
        view.push_back(fmt::format("{} of {:.8}: {}", listed.id.substr(0, 8), listed.follows,
                                   fmt::join(listed.slots, " ")));
      }
      std::ranges::sort(view);
      if (node == nodes.front()) first = view;
      if (view == first && view.size() == nodes.size()) continue;
      return fmt::format("views: node{} has [{}], node{} has [{}]", nodes.front(),
                         fmt::join(first, "; "), node, fmt::join(view, "; "));
    }
    return "";
  }

  std::string Disagreement() {
    Caller caller(site_, kOrderTimeout);
    for (const size_t node : site_.PresentNodes()) {
      const std::string info = caller.Ask(node, "INFO replication").text();
      const std::string role(InfoField(info, "role"));
      if (!role.empty() && role != "slave") continue;
      const std::optional<size_t> primary = NodeAtAddress(site_, InfoField(info, "master_host"));
      if (!primary || InfoField(info, "master_link_status") != "up") {
        return fmt::format("unlinked: node{} does not replicate: {}", node,
                           site_.host(node).LastWords());
      }
      if (caller.Ask(node, "DEBUG DIGEST").text() != caller.Ask(*primary, "DEBUG DIGEST").text()) {
        return fmt::format("unequal: node{} has other data than node{}", node, *primary);
      }
    }
    return ViewsDiffer();
  }

  void Conclude() {
    Repairer repairer(stage_);
    site_.Await(CheckId::kCopiesEqual, kHealWithin, [&] {
      repairer.Round();
      return Disagreement();
    });
    if (!stage_.user_changes.empty()) {
      site_.Await(CheckId::kCopiesEqual, kHealWithin, [this] { return SharedUserDiffers(stage_); });
    }
    site_.Await(CheckId::kCopiesEqual, kHealWithin, [this] { return SharedConfigDiffers(stage_); });

    for (Disruption& disruption : stage_.disruptions) disruption.repaired = site_.Now();
    stage_.writes.Settle();
    TagClient tag_client(site_, kOrderTimeout);
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      site_.Await(CheckId::kSlotsServed, kHealWithin, [&] {
        if (clients_.Audit(tag_client, tag)) return std::string();
        repairer.Round();
        return "unread: " + Unserved(tag);
      });
    }
    clients_.AuditWorkload();
    if (drawn_keys_) drawn_keys_->CheckAtEnd();
    steps_.CheckAtEnd();
    for (const WorkloadRow* const row : WorkloadsOf(site_.scenario())) {
      if (row->final_check != nullptr) row->final_check(stage_);
    }
  }

  Site& site_;
  Stage stage_;
  ScriptClients clients_;
  ScriptSteps steps_;
  Caller caller_;
  std::optional<DrawnKeys> drawn_keys_;
  // Some tag took no write for long: with the excuse of an operator's absence, and with that of an action.
  bool mended_ = false;
  bool interrupted_ = false;
  std::vector<Duration> slow_sync_waits_ = std::vector<Duration>(kScriptTags);  // in sum, by tag
};

}  // namespace

void Script(Site& site) { StepsWorkload(site).Play(); }

}  // namespace norn::scenarios::workloads
