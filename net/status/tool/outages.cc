// Why a shard does not serve, and the steps that end that, the safest first.

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <deque>
#include <iterator>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>
#include "engine/cluster/slots/slot_migration.h"
#include "net/status/tool/problems.h"
#include "net/status/tool/standalone_steps.h"
#include "net/status/tool/status_text.h"
#include "net/wire/address_text.h"

namespace norn::net::status {
namespace {

// Nodes choose their addresses, and the commands are pasted into a shell.
std::string ShellWord(std::string text) {
  const auto is_unsafe = [](char c) {
    return !absl::ascii_isalnum(static_cast<unsigned char>(c)) &&
           std::string_view(".:-_").find(c) == std::string_view::npos;
  };
  std::ranges::replace_if(text, is_unsafe, '_');
  return text;
}

// Returns " (TEXT)", or "" for no text.
std::string InBrackets(const std::string& text) { return text.empty() ? "" : " (" + text + ")"; }

class OutageFinder {
 public:
  // `inference` is null if the nodes were asked.
  explicit OutageFinder(const ClusterStatus& status, const Inference* inference = nullptr)
      : status_(status), layout_(status.layout), inference_(inference) {}

  bool Serves(const LayoutShard& shard) const {
    const size_t primary = shard.primary();
    if (status_.nodes[primary].state >= NodeState::kSilent || RefusalOf(primary)) return false;
    if (!layout_.is_cluster) return true;
    if (!status_.nodes[primary].has_answered()) {
      return node(primary).up && node(primary).eligible &&
             PresentCause(layout_, shard) == StopCause::kNone;
    }
    return report(primary).Text("cluster_state") == "ok" &&
           report(primary).Number("sync_writes_refused") == 0;
  }

  // Requires `serves` of the status.
  std::vector<Problem> Outages() const {
    std::vector<Problem> problems;
    const bool lacks_majority = LacksMajority();
    if (lacks_majority) problems.push_back(NoMajority());
    std::vector<size_t> unexplained;
    for (size_t i = 0; i < status_.shards.size(); ++i) {
      if (status_.serves[i]) continue;
      const LayoutShard& shard = status_.shards[i];
      std::optional<Problem> problem = OutageOf(shard, lacks_majority);
      if (!problem && !lacks_majority) unexplained.push_back(i);
      if (!problem) continue;
      // A shard's number changes when an earlier shard loses its slots, so the slots identify it.
      if (layout_.is_cluster) {
        problem->text = fmt::format("Shard {} ({}): {}", i + 1,
                                    SlotsText(node(shard.primary()).line.slots), problem->text);
      }
      problems.push_back(*std::move(problem));
    }
    if (!status_.unassigned.empty()) problems.push_back(Unassigned());
    if (!unexplained.empty()) problems.push_back(Unexplained(unexplained));
    return problems;
  }

  // Requires a shard whose primary is away, or reports why it does not serve.
  Problem Diagnose(const LayoutShard& shard) const {
    return LacksMajority() ? InferredNoMajority(shard) : OutageOf(shard, false).value();
  }

  // Within a minute of the FORGET, a survivor admits the node only by a MEET that the survivor has been sent itself.
  Problem Forgotten(const NodeReport& forgotten) const {
    Step rejoin{
        .text = "Otherwise let it rejoin.",
        .risk =
            "nothing that the cluster has. A node with files saves aside the writes that only "
            "it has"};
    for (const size_t survivor : NodesUp()) {
      if (!report(survivor).is_forgotten())
        rejoin.commands.push_back(Command(survivor, MeetCommand(forgotten)));
    }
    return {
        .severity = Problem::Severity::kDegraded,
        .code = "forgotten",
        .text = fmt::format("The cluster has forgotten {}, which takes no writes and has no vote.",
                            forgotten.at.address),
        .steps = {{"If it was replaced, stop it."}, rejoin}};
  }

  // When the two primaries hear each other, the one with the older epoch usually gives way. But it may win an election at that moment, so
  // both are saved.
  Problem TwoPrimaries(const RivalPrimaries& rivals) const {
    const std::string& older = rivals.older->at.address;
    const std::string& newer = rivals.newer->at.address;
    const auto at_both = [&](std::string_view words) {
      return std::vector{CommandAt(older, words), CommandAt(newer, words)};
    };
    return {.severity = Problem::Severity::kDegraded,
            .code = kTwoPrimaries,
            .text = fmt::format("Two primaries {} the same slots ({}): {} and {}.",
                                rivals.both_write ? "take writes for" : "claim",
                                SlotsText(rivals.slots), newer, older),
            .steps = {{"Stop the writes at both for an hour, because either may give way.",
                       at_both("CLIENT PAUSE 3600000 WRITE")},
                      {"Save the keys of both, and copy each snapshot out of its directory.",
                       at_both("BGSAVE")},
                      {"Repair the network between them, and introduce them. Send both CLIENT "
                       "UNPAUSE when the "
                       "status no longer reports this.",
                       {CommandAt(newer, MeetCommand(*rivals.older))},
                       "the writes that only one of the two has" +
                           (rivals.is_tie ? "" : ", most likely those of " + older)}}};
  }

 private:
  const LayoutNode& node(size_t i) const { return layout_.nodes[i]; }
  const NodeReport& report(size_t i) const { return status_.nodes[i].report; }
  const std::string& name(size_t i) const { return status_.nodes[i].name; }

  Step RepairDisks(std::span<const size_t> nodes) const {
    return {fmt::format(
        "Free or repair the disk of {}: a node that cannot save nodes.conf does not vote.",
        status_.NamesOf(nodes))};
  }

  bool LacksMajority() const {
    return layout_.is_cluster && !status_.shards.empty() && !layout_.HasMajority() &&
           (inference_ == nullptr || inference_->has_all_nodes);
  }

  // Returns nullopt if the shard has no cause of its own.
  std::optional<Problem> OutageOf(const LayoutShard& shard, bool lacks_majority) const {
    if (!node(shard.primary()).up)
      return lacks_majority ? std::nullopt : std::optional(WithoutPrimary(shard));
    std::optional<Problem> refusal = RefusalOf(shard.primary());
    return refusal || lacks_majority ? std::move(refusal) : WaitOf(shard);
  }

  std::string CommandAt(const std::string& address, std::string_view words) const {
    return fmt::format("redis-cli{} -h {} -p {} {}", status_.tls ? " --tls" : "",
                       ShellWord(HostOfAddress(address)),
                       ShellWord(address.substr(address.rfind(':') + 1)), words);
  }

  std::string Command(size_t at, std::string_view words) const {
    return inference_ == nullptr ? CommandAt(name(at), words)
                                 : inference_->shell_command(at, words);
  }

  // Requires that the report has the node's own line.
  std::string MeetCommand(const NodeReport& met) const {
    const LayoutNode& self = *met.view.Self();
    return fmt::format("CLUSTER MEET {} {} {}",
                       ShellWord(self.host.empty() ? HostOfAddress(met.at.address) : self.host),
                       status_.tls ? self.line.tls_port : self.line.tcp_port, self.line.bus_port);
  }

  // Appends the commands by which the nodes `at` forget those that are `lost`.
  void AddForgetting(std::span<const size_t> lost, std::span<const size_t> at,
                     std::vector<std::string>& commands) const {
    std::vector<std::string_view> ids;
    for (const size_t one : lost) ids.push_back(node(one).line.id.view());
    std::string addresses;
    for (const size_t one : at)
      addresses += fmt::format(" {}:{}", ShellWord(HostOfAddress(name(one))),
                               ShellWord(name(one).substr(name(one).rfind(':') + 1)));
    if (ids.empty()) return;
    commands.push_back(
        fmt::format("for at in{}; do for id in {}; do redis-cli{} -h ${{at%:*}} -p ${{at##*:}} "
                    "CLUSTER FORGET $id; done; done",
                    addresses, fmt::join(ids, " "), status_.tls ? " --tls" : ""));
  }

  std::string AddSlotsCommand(size_t at, const SlotSet& slots) const {
    std::string ranges = cluster::RangesText(slots);
    std::ranges::replace(ranges, '-', ' ');
    return Command(at, "CLUSTER ADDSLOTSRANGE " + ranges);
  }

  std::vector<size_t> NodesUp() const {
    return status_.NodesWhere([this](size_t i) { return node(i).up; });
  }

  // Returns a primary that can be given slots, if possible one that has some.
  std::optional<size_t> SlotTaker() const {
    const std::vector<size_t> able = status_.NodesWhere([this](size_t i) {
      return node(i).up && node(i).is_primary() && !node(i).witness && !node(i).endpoint_only;
    });
    if (able.empty()) return std::nullopt;
    return std::ranges::min(able, {}, [this](size_t i) { return node(i).line.slots.empty(); });
  }

  // Returns the member that is up and has the most. Only the latest in-sync set counts: a replica that was away may not know of it.
  std::optional<size_t> BestMember(const LayoutShard& shard) const {
    const size_t informed = std::ranges::max(
        shard.members, {}, [this](size_t i) { return report(i).Number("sync_set_version"); });
    const std::string set = report(informed).Text("sync_set");
    const size_t best = std::ranges::max(shard.members, {}, [&](size_t i) {
      const bool is_named = set.find(node(i).line.id.view()) != std::string::npos;
      return std::tuple(node(i).up, node(i).has_data,
                        is_named && report(i).Number("sync_member") == 1, is_named, node(i).term,
                        node(i).offset);
    });
    return node(best).up ? std::optional(best) : std::nullopt;
  }

  // A member that loads has no position yet, and may have the most.
  std::vector<size_t> Loaders(const LayoutShard& shard) const {
    std::vector<size_t> loaders = shard.members;
    std::erase_if(loaders, [this](size_t i) { return !node(i).up || !node(i).loading; });
    return loaders;
  }

  Problem AwaitsLoad(const LayoutShard& shard, std::string_view what) const {
    return {.code = "loading",
            .text = fmt::format("{}, and files are being loaded by {}.", what,
                                status_.NamesOf(Loaders(shard))),
            .steps = {{"Wait for the load to end."}}};
  }

  // ---- a primary that is up ----

  // Returns a cause that has nothing to do with elections.
  std::optional<Problem> RefusalOf(size_t primary) const {
    const NodeReport& said = report(primary);
    const auto problem = [&](std::string_view code, std::string_view what,
                             std::vector<Step> steps) {
      return Problem{.code = code,
                     .text = fmt::format("The primary {} {}.", name(primary), what),
                     .steps = std::move(steps)};
    };
    const auto too_few = [&](std::string_view option) {
      return problem("too-few-replicas", fmt::format("has fewer replicas than {}", option),
                     {{"Start or add a replica."},
                      {"Or accept fewer copies.",
                       {Command(primary, fmt::format("CONFIG SET {} 0", option))},
                       "later writes, if the primary fails before it has a replica again"}});
    };
    if (node(primary).loading)
      return problem("loading", "loads its files", {{"Wait for the load to end."}});
    if (status_.nodes[primary].state == NodeState::kBusy) {
      return problem(
          "busy", "runs, but is busy with a slow command or a slow disk",
          {{"Wait: its clients' writes do too. It is replaced after 15 s, or after a longer "
            "cluster-node-timeout. SLOWLOG GET there then shows a slow command."}});
    }
    if (status_.nodes[primary].has_answered() && !said.error.empty())
      return problem("busy", "does not answer INFO" + InBrackets(said.error), {BusyStep(primary)});
    if (node(primary).disk_stalled || said.ping.starts_with("MISCONF") ||
        said.Text("aof_last_write_status") == "err") {
      return problem("disk-stalled",
                     "takes no writes, because its disk takes none" +
                         InBrackets(said.ping.starts_with("MISCONF") ? said.ping : ""),
                     DiskSteps(primary));
    }
    if (said.fields.contains("min_slaves_good_slaves") &&
        said.Number("min_slaves_good_slaves") <
            std::max<int64_t>(node(primary).min_replicas_to_write, 1))
      return too_few("min-replicas-to-write");
    if (said.Number("cluster_follows_outside") == 1 && said.Text("master_link_status") == "down" &&
        said.Number("master_sync_in_progress") == 0 && !said.is_standby()) {
      return problem("no-upstream", "takes no writes, and has lost the server that it replicates",
                     StandaloneSteps("that server", primary, true));
    }
    const std::string state = said.Text("sync_state");
    if (state == "too-few-replicas") return too_few("min-sync-replicas");
    if (state == "lagging")
      return problem("lagging",
                     "refuses writes: a replica is behind by more than durability-max-lag",
                     {{"Check that replica's network, disk and load."}});
    if (state == "old-nodes")
      return problem("old-nodes",
                     "serves nothing: a member of the cluster has no synchronous replication",
                     {{"Upgrade or forget that node."},
                      {"Or end synchronous replication.",
                       {Command(primary, "CONFIG SET target-sync-replicas 0")},
                       "later writes, in a failover"}});
    return std::nullopt;
  }

  // Only BUSY proves a script, and its text names the command that ends it.
  Step BusyStep(size_t primary) const {
    const NodeReport& said = report(primary);
    const std::string& error = said.error.starts_with("BUSY") ? said.error : said.ping;
    if (!error.starts_with("BUSY")) {
      return {
          "Ask again in a few seconds. A long script shows as BUSY after busy-reply-threshold, and "
          "SLOWLOG GET there shows a slow command afterwards."};
    }
    return {"End the script. That is refused if the script has written.",
            {Command(primary, error.contains("FUNCTION KILL") ? "FUNCTION KILL" : "SCRIPT KILL")}};
  }

  std::vector<Step> DiskSteps(size_t primary) const {
    const NodeReport& said = report(primary);
    std::vector<Step> steps = {{"Free or repair the disk. The node's log names the error."}};
    if (said.Number("rdb_bgsave_in_progress") == 1)
      steps[0].text += " If the node is shutting down, wait for its final snapshot instead.";
    if (said.Text("rdb_last_bgsave_status") == "err" &&
        said.Text("aof_last_write_status") != "err") {
      steps.push_back({"Or go on without snapshots.",
                       {Command(primary, "CONFIG SET stop-writes-on-bgsave-error no")},
                       "all writes since the last snapshot, if the shard's nodes restart"});
    } else if (said.Number("aof_enabled") == 1) {
      steps.push_back({"Or go on without the AOF.",
                       {Command(primary, "CONFIG SET appendonly no")},
                       "all writes since the last snapshot, if the shard's nodes restart"});
    }
    return steps;
  }

  std::optional<Problem> WaitOf(const LayoutShard& shard) const {
    const size_t primary = shard.primary();
    const size_t best = BestMember(shard).value_or(primary);
    if (PresentCause(layout_, shard) == StopCause::kTooFewReplicas &&
        !status_.nodes[primary].has_answered()) {
      return Problem{.code = "too-few-replicas",
                     .text = "Too few replicas are up for writes.",
                     .steps = {{"Start or add a replica."}}};
    }
    const auto waits = [&](std::string_view code, std::string_view what, std::string first,
                           size_t at) {
      return Problem{
          .code = code,
          .text = fmt::format("The primary {} has restarted, and {}.", name(primary), what),
          .steps = {{std::move(first)}, Promotion(kIfStillDown, at, shard)}};
    };
    if (report(primary).Text("sync_state") == "may-lack-writes") {
      if (!Loaders(shard).empty())
        return AwaitsLoad(shard, "No member is known to have every write");
      if (node(best).eligible && best != primary)
        return waits("failover", "gives way", kAwaitElection, best);
      return Problem{.code = "may-lack-writes",
                     .text = "No member can prove that it has every acknowledged write.",
                     .steps = {{"Start every member that still has its data, and ask again."},
                               Promotion(kIfStillDown, best, shard)}};
    }
    const std::string wait = report(primary).Text("cluster_recovery_wait");
    if (wait == "member-ahead")
      return waits("member-ahead", "waits for " + name(best) + ", which has more data",
                   kAwaitElection, best);
    if (wait == "loading-member")
      return waits("awaits-member", "waits for a member that loads", kEndsByItself, primary);
    if (wait == "silent-member")
      return waits("awaits-member", "waits for a silent member", kStartSilentMember, primary);
    return std::nullopt;
  }

  // Returns the step that makes a member the primary. From logs, it gives FORCE only if they prove that this is safe.
  Step Promotion(std::string_view condition, size_t at, const LayoutShard& shard) const {
    std::string risk = fmt::format("the writes that {} lacks", name(at));
    if (inference_ != nullptr && !node(at).has_data) {
      return {fmt::format("Do not promote {} manually before you have counted its keys: it may "
                          "have no copy.",
                          name(at)),
              {Command(at, "DBSIZE")}};
    }
    if (inference_ != nullptr && HasNoFailover(at)) {
      return {fmt::format("{}, let {} ask for votes.", condition, name(at)),
              {Command(at, "CONFIG SET cluster-replica-no-failover no")},
              risk};
    }
    if (inference_ != nullptr && !inference_->proves_promotion) return AskNodes(at);
    const LayoutNode& furthest = node(std::ranges::max(
        shard.members, {}, [this](size_t i) { return std::pair(node(i).term, node(i).offset); }));
    if (furthest.term == node(at).term && furthest.offset > node(at).offset)
      risk += fmt::format(", at least {} bytes of the stream", furthest.offset - node(at).offset);
    return {fmt::format("{}, promote {}.", condition, name(at)),
            {Command(at, "CLUSTER FAILOVER FORCE")},
            node(at).has_data ? risk : "all keys of the shard"};
  }

  Step AskNodes(size_t at) const {
    if (!inference_->lacks_listing) {
      return {
          fmt::format("These logs do not prove that a manual promotion is safe. Run "
                      "norn-server --status with the address of {}: it compares the nodes, and "
                      "gives the command.",
                      name(at))};
    }
    return {
        "These logs do not prove that a manual promotion is safe. Run norn-server --status, or "
        "give explain this output too.",
        {Command(at, "CLUSTER NODES")}};
  }

  bool HasNoFailover(size_t i) const {
    return (node(i).line.flags & cluster::node_flag::kNoFailover) != 0;
  }

  // ---- a primary that is away ----

  // Since 0.6.0, a norn cluster compares the data of a shard's members before one leads. Older nodes and Valkey do not.
  bool IsRestartSafe(const LayoutShard& shard) const {
    if (!layout_.electorate.norn_rules) return false;
    if (inference_ != nullptr) return inference_->restarts_safely(shard.primary());
    return !status_.votes_estimated && std::ranges::none_of(shard.members, [this](size_t i) {
      return status_.nodes[i].has_answered() && !report(i).has_votes;
    });
  }

  // Returns the step that saves the replicas which a restart of the nodes `away` can empty; nullopt if there are none.
  std::optional<Step> BackupStep(std::span<const size_t> away) const {
    std::vector<size_t> copies;
    Step save;
    for (const LayoutShard& shard : status_.shards) {
      if (std::ranges::count(away, shard.primary()) == 0 || IsRestartSafe(shard)) continue;
      if (const std::optional<size_t> best = BestMember(shard)) {
        copies.push_back(*best);
        save.commands.push_back(Command(*best, "BGSAVE"));
      } else {
        copies.insert(copies.end(), shard.members.begin() + 1, shard.members.end());
      }
    }
    if (copies.empty()) return std::nullopt;
    save.text =
        fmt::format("Copy the data directory of {}.{}", status_.NamesOf(copies),
                    save.commands.empty() ? "" : " Then save a snapshot, and copy that too.");
    return save;
  }

  // If a primary and its replica are both away, either may have the only copy of some writes. Adds the safe order to the sentence `start`.
  std::string WithOrderOfStarts(std::span<const size_t> away, const std::string& start) const {
    const auto is_away = [away](size_t i) { return std::ranges::count(away, i) != 0; };
    std::vector<size_t> primaries;
    std::vector<size_t> replicas;
    for (const LayoutShard& shard : status_.shards) {
      if (!is_away(shard.primary())) continue;
      const size_t before = replicas.size();
      std::copy_if(shard.members.begin() + 1, shard.members.end(), std::back_inserter(replicas),
                   is_away);
      if (replicas.size() != before) primaries.push_back(shard.primary());
    }
    if (primaries.empty()) return start;
    return fmt::format(
        "Copy the data directory of {0} first, because an elected replica replaces that data, "
        "and may lack writes. {2} Begin with {1}, and resume a process that still runs. Start {0} "
        "right after that: a restarted primary soon goes on without the data of a silent replica.",
        status_.NamesOf(primaries), status_.NamesOf(replicas), start);
  }

  // Returns the steps that bring the nodes `away` back.
  std::vector<Step> RestartSteps(std::span<const size_t> away) const {
    const std::string names = status_.NamesOf(away);
    const auto all_are = [&](NodeState state) {
      return std::ranges::all_of(away, [&](size_t i) { return status_.nodes[i].state == state; });
    };
    if (std::ranges::all_of(away, [this](size_t i) { return status_.CannotSave(i); }))
      return {RepairDisks(away)};
    if (all_are(NodeState::kCutOff))
      return {{fmt::format("Repair the network to {}, or wait after a start.", names)}};
    const std::string how = all_are(NodeState::kReplaced)
                                ? "on its old directory: without nodes.conf, a node gets a new id"
                                : "again, or repair the network";
    const std::optional<Step> save = BackupStep(away);
    if (!save) return {{WithOrderOfStarts(away, fmt::format("Start {} {}.", names, how))}};
    return {*save, {fmt::format("Then start {} {}.", names, how), {}, kRestartRisk}};
  }

  // Returns a sentence on how recent a replica's data is.
  std::string CopyOf(size_t replica) const {
    const int64_t down_s = report(replica).Number("master_link_down_since_seconds");
    const auto keys = report(replica).Keys();
    return fmt::format("{} has {} keys{}.", name(replica), keys ? std::to_string(*keys) : "its",
                       down_s > 0 ? fmt::format(", and no write of the last {} s", down_s) : "");
  }

  std::vector<Step> StandaloneSteps(const std::string& primary, size_t replica,
                                    bool may_run) const {
    return StepsWithoutElection(primary, status_.nodes[replica], may_run,
                                [&](std::string_view words) { return Command(replica, words); });
  }

  // Returns what the tool and the cluster have seen of a primary that is away.
  std::string AbsenceOf(size_t primary) const {
    const NodeState state = status_.nodes[primary].state;
    if (status_.CannotSave(primary)) return "cannot save nodes.conf";
    if (state == NodeState::kCutOff) return "is cut off from the other nodes";
    if (state == NodeState::kReplaced) return "has lost its address to a node with another id";
    return "does not answer" + InBrackets(report(primary).ShortError());
  }

  // Returns the code and the reason for which the best member does not replace its primary.
  std::pair<std::string_view, std::string> ReasonOf(size_t best, const LayoutShard& shard) const {
    const std::string wait = report(best).Text("cluster_recovery_wait");
    if (!node(best).has_data)
      return {"no-copy", inference_ == nullptr ? "has no copy of its data" : "may have no copy"};
    if (status_.CannotSave(best)) return {"cannot-save", "cannot save nodes.conf"};
    if (wait == "primary")
      return {"awaits-primary", "has restarted since, so that its files may be older"};
    if (wait == "data-too-old")
      return {"data-too-old", "has missed more than cluster-replica-validity-factor allows"};
    if (wait.ends_with("-member"))
      return {"awaits-member", "waits for another member to report its data"};
    if (std::ranges::any_of(shard.members,
                            [this](size_t i) { return node(i).up && node(i).eligible; }))
      return {"failover", "has not replaced it yet. If that lasts, the replica's log says why"};
    if (HasNoFailover(best)) return {"no-failover", "has cluster-replica-no-failover yes"};
    if (!report(best).Text("sync_set").empty())
      return {"may-lack-writes", "is not in the in-sync set"};
    return {"unknown", "does not replace it. The cause is unknown" + StatesOf(best)};
  }

  Problem WithoutPrimary(const LayoutShard& shard) const {
    const size_t primary = shard.primary();
    const std::string away = fmt::format("The primary {} {}", name(primary), AbsenceOf(primary));
    const std::optional<size_t> best = BestMember(shard);
    if (!layout_.is_cluster) {
      if (!best) return {.code = "no-primary", .text = away + "."};
      if (!Loaders(shard).empty()) return AwaitsLoad(shard, away + ", and must not be started yet");
      const bool has_ended = report(primary).error.find("refused") != std::string::npos;
      const std::string_view election =
          CopiesShardMember(report(*best))
              ? ". It is a member of a shard, whose failover this copy does not follow. "
              : ", and only a cluster elects another. ";
      return {.code = "no-primary",
              .text = fmt::format("{}{}{}", away, election, CopyOf(*best)),
              .steps = StandaloneSteps(name(primary), *best, !has_ended)};
    }
    if (!status_.nodes[primary].suspected) {
      return {.code = "unnoticed",
              .text = away + ", and the cluster has not noticed that.",
              .steps = {{"Ask again after cluster-node-timeout. If nothing changes, check the "
                         "network from here to that node."}}};
    }
    if (!best) return WithoutMembers(shard, away);
    if (!Loaders(shard).empty()) return AwaitsLoad(shard, away);
    const std::string wait = report(*best).Text("cluster_recovery_wait");
    if (wait == "shutdown") {
      return {.code = "shutting-down",
              .text = fmt::format("{}, and {} is shutting down.", away, name(*best)),
              .steps = {{"Bring the primary back, or ask again when the replica has exited."}}};
    }
    const auto [code, reason] = ReasonOf(*best, shard);
    std::vector<Step> steps = RestartSteps({&primary, 1});
    // In Valkey a restart can lose all keys, and the promotion of a replica with data only the last writes.
    const Step promotion = Promotion("If the primary cannot return with its data", *best, shard);
    if (!steps.back().risk.empty() && !promotion.risk.empty() && node(*best).has_data) {
      steps.back().text = fmt::format(
          "Instead, start {} again, but only if its files have all writes.", name(primary));
      steps.insert(steps.end() - 1, promotion);
    } else {
      steps.push_back(promotion);
    }
    if (wait.ends_with("-member"))
      steps.insert(steps.begin(), {wait == "silent-member" ? kStartSilentMember : kEndsByItself});
    if (code == "cannot-save") steps.insert(steps.begin(), RepairDisks({&*best, 1}));
    if (code == "failover" && inference_ == nullptr) steps.insert(steps.begin(), {kAwaitElection});
    return {.code = code,
            .text = fmt::format("{}, and {} {}.", away, name(*best), reason),
            .steps = std::move(steps)};
  }

  Problem WithoutMembers(const LayoutShard& shard, const std::string& away) const {
    Problem problem{.code = "no-copy",
                    .text = away + ", and no other member is up.",
                    .steps = RestartSteps(shard.members)};
    const std::optional<size_t> taker = SlotTaker();
    if (!taker || !AreGone(shard.members)) return problem;
    Step& give = problem.steps.emplace_back(
        Step{.text = "If all their disks are lost, give the slots to another shard.",
             .risk = "all keys of the shard. --restore with --keep-existing brings back those of a "
                     "backup"});
    AddForgetting(shard.members, NodesUp(), give.commands);
    give.commands.push_back(AddSlotsCommand(*taker, node(shard.primary()).line.slots));
    return problem;
  }

  // ---- the whole cluster ----

  // Tells whether neither the tool nor the cluster hears any of the nodes. Logs do not prove that.
  bool AreGone(std::span<const size_t> some) const {
    return inference_ == nullptr && std::ranges::all_of(some, [this](size_t i) {
             return status_.nodes[i].state >= NodeState::kSilent && status_.nodes[i].suspected;
           });
  }

  Problem NoMajority() const {
    const std::vector<size_t> lost = status_.NodesWhere(
        [this](size_t i) { return !node(i).up && node(i).votes > 0 && !status_.CannotSave(i); });
    const std::vector<size_t> unsaved =
        status_.NodesWhere([this](size_t i) { return node(i).votes > 0 && status_.CannotSave(i); });
    std::vector<size_t> missing = lost;
    missing.insert(missing.end(), unsaved.begin(), unsaved.end());
    const cluster::Electorate& electorate = layout_.electorate;
    const bool all_serve = inference_ == nullptr && std::ranges::count(status_.serves, false) == 0;
    Problem problem{
        .severity = all_serve ? Problem::Severity::kDegraded : Problem::Severity::kDown,
        .code = "no-majority",
        .text = fmt::format(
            "No majority: the nodes that {} have {}{} of {} votes, and an election needs {}. "
            "The other {} are with {}.{}",
            unsaved.empty() ? "are up" : "are up and can save",
            status_.votes_estimated ? "an estimated " : "", layout_.ReachableVotes(),
            electorate.size, electorate.quorum(), electorate.size - layout_.ReachableVotes(),
            missing.empty() ? "forgotten nodes" : status_.NamesOf(missing),
            electorate.norn_rules ? "" : " In Valkey and Redis, only primaries vote.")};
    if (!lost.empty()) problem.steps = RestartSteps(lost);
    if (!unsaved.empty()) problem.steps.insert(problem.steps.begin(), RepairDisks(unsaved));
    if (!unsaved.empty() || !AreGone(lost)) return problem;
    if (!all_serve) {
      problem.steps.push_back(Takeover(lost));
    } else if (!lost.empty()) {
      Step& forget = problem.steps.emplace_back(
          Step{.text = "If they are lost for good, take their votes away with CLUSTER FORGET.",
               .risk = kLostNodesRisk});
      AddForgetting(lost, NodesUp(), forget.commands);
    }
    return problem;
  }

  Problem InferredNoMajority(const LayoutShard& shard) const {
    Problem problem = NoMajority();
    const std::optional<size_t> best = BestMember(shard);
    if (inference_->proves_promotion && best && node(*best).has_data) {
      problem.steps.push_back({fmt::format("If they are lost for good, make sure that no client "
                                           "reaches them, and let {} take over.",
                                           name(*best)),
                               {Command(*best, "CLUSTER FAILOVER TAKEOVER")},
                               kLostNodesRisk});
    } else if (!NodesUp().empty()) {
      problem.steps.push_back(AskNodes(best.value_or(NodesUp()[0])));
    }
    return problem;
  }

  Step Takeover(std::span<const size_t> lost) const {
    Step step{
        .text = "If they are lost for good, make sure that no client reaches them, and take over.",
        .risk = kLostNodesRisk};
    std::vector<size_t> emptied;  // shards
    for (size_t i = 0; i < status_.shards.size(); ++i) {
      const LayoutShard& shard = status_.shards[i];
      if (!Loaders(shard).empty())
        return {"Ask again when the other nodes have loaded their files."};
      const std::optional<size_t> best = BestMember(shard);
      if (!best || !node(*best).has_data) emptied.push_back(i);
      const size_t primary = shard.primary();
      // A primary that has restarted may have less than a replica. Valkey's primaries take no such order.
      if (!best || (node(primary).up && !layout_.electorate.norn_rules)) continue;
      const std::string wait = report(primary).Text("cluster_recovery_wait");
      const bool leads =
          node(primary).up && node(primary).eligible && (wait.empty() || wait == "none");
      step.commands.push_back(Command(leads ? primary : *best, "CLUSTER FAILOVER TAKEOVER"));
    }
    if (emptied.size() == status_.shards.size())
      return {"If they are lost for good, no data is left: create a new cluster from a backup."};
    // A replica cannot forget its primary before it follows the new one.
    step.commands.emplace_back("sleep 1");
    AddForgetting(lost, NodesUp(), step.commands);
    if (emptied.empty()) return step;
    step.risk =
        fmt::format("all keys of {}, and {}. Ask again afterwards, for the slots without an owner",
                    ClusterStatus::ShardNames(emptied), step.risk);
    return step;
  }

  Problem Unassigned() const {
    Problem problem{
        .code = "unassigned-slots",
        .text = fmt::format("{} slots have no owner.", status_.unassigned.count()),
        .steps = {{"If the cluster is being created or this node has yet to join it, wait."}}};
    if (layout_.nodes.size() == 1 && status_.shards.empty()) {
      problem.steps.push_back(
          {"The node knows no other node. If it was a member and has lost its directory, give it "
           "no slots: ask another member for the status, and then send this node CLUSTER MEET and "
           "CLUSTER REPLICATE."});
    } else if (const std::optional<size_t> taker = SlotTaker()) {
      problem.steps.push_back({"If their shard is lost, give them to another shard.",
                               {AddSlotsCommand(*taker, status_.unassigned)},
                               "the keys of these slots, which begin empty"});
    }
    return problem;
  }

  // Returns the fields in which a node reports why it does not serve, in brackets.
  std::string StatesOf(size_t i) const {
    std::vector<std::string> states;
    for (const std::string_view field :
         {"cluster_state", "cluster_recovery_wait", "sync_state", "master_link_error"}) {
      if (report(i).fields.contains(field))
        states.push_back(fmt::format("{}:{}", field, report(i).Text(field)));
    }
    return InBrackets(fmt::format("{}", fmt::join(states, ", ")));
  }

  Problem Unexplained(std::span<const size_t> shards) const {
    const std::string names = ClusterStatus::ShardNames(shards);
    const size_t primary = status_.shards[shards[0]].primary();
    const NodeReport& said = report(primary);
    if (!status_.unassigned.empty() || said.Number("cluster_slots_fail") > 0) {
      return {.code = "full-coverage",
              .text = fmt::format("With cluster-require-full-coverage yes, that also stops {}.",
                                  names)};
    }
    const bool lacks_lease = said.Text("cluster_lease_milliseconds") == "0" ||
                             said.Text("cluster_recovery_wait") == "quorum" ||
                             said.Text("sync_state") == "no-quorum";
    return {.code = lacks_lease ? "no-lease" : "unknown",
            .text = fmt::format("The primary of {} is up, but {}{}.", names,
                                lacks_lease ? "no majority has confirmed it"
                                            : "takes no writes. The cause is unknown",
                                StatesOf(primary)),
            .steps = {{"After a start or a partition, wait a few seconds."},
                      {fmt::format("Otherwise read the log of {}, and repair its links on the "
                                   "cluster bus. If it is cut off for good, stop it: a replica "
                                   "that reaches the majority takes over.",
                                   name(primary))}}};
  }

  static constexpr const char* kAwaitElection =
      "Wait a few seconds for the election, and ask again.";
  static constexpr const char* kEndsByItself = "Wait: that ends by itself.";
  static constexpr const char* kStartSilentMember =
      "Start that member, or the shard soon goes on without its data.";
  static constexpr const char* kIfStillDown = "If the shard must not wait longer";
  static constexpr const char* kLostNodesRisk =
      "the writes that only the lost nodes have. While those nodes run and reach none of these, a "
      "shard can have two primaries, and the writes of the old one are lost";

  const ClusterStatus& status_;
  const Layout& layout_;
  const Inference* const inference_;
};

}  // namespace

void FindOutages(const std::deque<NodeReport>& reports, ClusterStatus& status) {
  const OutageFinder finder(status);
  for (const LayoutShard& shard : status.shards) status.serves.push_back(finder.Serves(shard));
  status.problems = finder.Outages();
  for (const RivalPrimaries& rivals : FindRivalPrimaries(reports)) {
    status.problems.push_back(finder.TwoPrimaries(rivals));
    const auto is_rival = [&rivals](const cluster::NodeId& id) {
      return id == rivals.older->at.id || id == rivals.newer->at.id;
    };
    for (NodeStatus& node : status.nodes) node.is_rival |= is_rival(node.report.at.id);
    // Neither primary has replaced the other.
    std::erase_if(status.failovers,
                  [&](const Failover& one) { return is_rival(one.from) && is_rival(one.to); });
  }
  std::set<std::string> seen;  // a node can be asked twice, under two addresses
  for (const NodeReport& report : reports) {
    if (report.is_forgotten() && !report.is_endpoint && report.view.Self() != nullptr &&
        seen.insert(report.Text("run_id")).second)
      status.problems.push_back(finder.Forgotten(report));
  }
}

Problem DiagnoseShard(const ClusterStatus& status, const LayoutShard& shard,
                      const Inference& inference) {
  return OutageFinder(status, &inference).Diagnose(shard);
}

}  // namespace norn::net::status
