// Why a shard does not serve, and the commands that end that.

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>
#include "engine/cluster/slots/slot_migration.h"
#include "net/tools/status/problems.h"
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

class OutageFinder {
 public:
  explicit OutageFinder(ClusterStatus& status) : status_(status), layout_(status.layout) {}

  void Run() {
    for (const LayoutShard& shard : status_.shards) status_.serves.push_back(Serves(shard));
    const bool lacks_majority =
        layout_.is_cluster && !status_.shards.empty() && !layout_.HasMajority();
    if (lacks_majority) status_.problems.push_back(NoMajority());
    std::vector<size_t> unexplained;
    for (size_t i = 0; i < status_.shards.size(); ++i) {
      if (status_.serves[i]) continue;
      const LayoutShard& shard = status_.shards[i];
      std::optional<Problem> problem;
      if (node(shard.primary()).up) {
        problem = RefusalOf(shard.primary());
        if (!problem && !lacks_majority) problem = WaitOf(shard);
      } else if (!lacks_majority) {
        problem = WithoutPrimary(shard);
      }
      if (!problem && !lacks_majority) unexplained.push_back(i);
      if (!problem) continue;
      if (layout_.is_cluster) problem->text = fmt::format("Shard {}: {}", i + 1, problem->text);
      status_.problems.push_back(*std::move(problem));
    }
    if (!status_.unassigned.empty()) status_.problems.push_back(Unassigned());
    if (!unexplained.empty()) status_.problems.push_back(Unexplained(unexplained));
  }

  // Within a minute of the FORGET, a survivor admits the node only by a MEET that the survivor has been sent itself.
  void AddForgotten(const NodeReport& forgotten) {
    const LayoutNode* const self = forgotten.view.Self();
    if (self == nullptr) return;
    const std::string& address = forgotten.at.address;
    Problem problem{
        .severity = Problem::Severity::kDegraded,
        .code = "forgotten",
        .text = fmt::format("The cluster has forgotten {}, which takes no writes and has no vote.",
                            address),
        .advice = "If it was replaced, stop it. To let it rejoin:",
        .risk =
            "nothing that the cluster has. A node with files saves writes that only it has aside"};
    const std::string meet =
        fmt::format("CLUSTER MEET {} {} {}",
                    ShellWord(self->host.empty() ? HostOfAddress(address) : self->host),
                    status_.tls ? self->line.tls_port : self->line.tcp_port, self->line.bus_port);
    for (const size_t survivor : NodesUp()) {
      if (!report(survivor).is_forgotten()) problem.commands.push_back(Command(survivor, meet));
    }
    status_.problems.push_back(std::move(problem));
  }

 private:
  const LayoutNode& node(size_t i) const { return layout_.nodes[i]; }
  const NodeReport& report(size_t i) const { return status_.nodes[i].report; }
  const std::string& name(size_t i) const { return status_.nodes[i].name; }

  std::string Command(size_t at, std::string_view words) const {
    return fmt::format("redis-cli{} -h {} -p {} {}", status_.tls ? " --tls" : "",
                       ShellWord(HostOfAddress(name(at))),
                       ShellWord(name(at).substr(name(at).rfind(':') + 1)), words);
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
            .advice = "Wait for the load to end."};
  }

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

  // ---- a primary that is up ----

  // Returns a cause that has nothing to do with elections.
  std::optional<Problem> RefusalOf(size_t primary) const {
    const NodeReport& said = report(primary);
    const auto problem = [&](std::string_view code, std::string_view what, std::string advice) {
      return Problem{.code = code,
                     .text = fmt::format("The primary {} {}.", name(primary), what),
                     .advice = std::move(advice)};
    };
    const auto with = [&](Problem base, std::string_view command, std::string risk) {
      base.commands = {Command(primary, command)};
      base.risk = std::move(risk);
      return base;
    };
    if (node(primary).loading)
      return problem("loading", "loads its files", "Wait for the load to end.");
    if (status_.nodes[primary].state == NodeState::kBusy) {
      return problem(
          "busy", "runs, but is busy with a slow command or a slow disk",
          "Wait: its clients' writes do too. It is replaced after 15 s, or after a longer "
          "cluster-node-timeout. SLOWLOG GET there then shows a slow command.");
    }
    if (status_.nodes[primary].has_answered() && !said.error.empty()) {
      return with(
          problem("busy", "is busy with a long command or script", "If it is a script, end it:"),
          "SCRIPT KILL", "nothing; it is refused if the script has written");
    }
    if (node(primary).disk_stalled || said.ping.starts_with("MISCONF") ||
        said.Text("aof_last_write_status") == "err") {
      Problem disk = problem("disk-stalled", "takes no writes, because its disk takes none",
                             "Free or repair the disk.");
      if (said.Number("rdb_bgsave_in_progress") == 1)
        disk.advice += " If the node is shutting down, wait for its final snapshot instead.";
      if (said.Text("rdb_last_bgsave_status") != "err" ||
          said.Text("aof_last_write_status") == "err")
        return disk;
      disk.advice += " Or go on without snapshots:";
      return with(disk, "CONFIG SET stop-writes-on-bgsave-error no",
                  "all writes since the last snapshot, if the shard's nodes restart");
    }
    if (said.fields.contains("min_slaves_good_slaves") &&
        said.Number("min_slaves_good_slaves") <
            std::max<int64_t>(node(primary).min_replicas_to_write, 1)) {
      return with(problem("too-few-replicas", "has fewer replicas than min-replicas-to-write",
                          kFewerCopies),
                  "CONFIG SET min-replicas-to-write 0", kSingleCopyRisk);
    }
    if (said.Number("cluster_follows_outside") == 1 && said.Text("master_link_status") == "down" &&
        said.Number("master_sync_in_progress") == 0) {
      return with(
          problem("no-upstream", "takes no writes, and has lost the server that it replicates",
                  "Start that server. If it is lost for good:"),
          "REPLICAOF NO ONE", "the writes that have not arrived from there");
    }
    const std::string state = said.Text("sync_state");
    if (state == "too-few-replicas") {
      return with(
          problem("too-few-replicas", "has fewer replicas than min-sync-replicas", kFewerCopies),
          "CONFIG SET min-sync-replicas 0", kSingleCopyRisk);
    }
    if (state == "lagging")
      return problem("lagging",
                     "refuses writes: a replica is behind by more than durability-max-lag",
                     "Check that replica's network, disk and load.");
    if (state == "old-nodes")
      return problem("old-nodes",
                     "serves nothing: a member of the cluster has no synchronous replication",
                     "Upgrade or forget that node.");
    return std::nullopt;
  }

  std::optional<Problem> WaitOf(const LayoutShard& shard) const {
    const size_t primary = shard.primary();
    const size_t best = BestMember(shard).value_or(primary);
    if (PresentCause(layout_, shard) == StopCause::kTooFewReplicas &&
        !status_.nodes[primary].has_answered()) {
      return Problem{.code = "too-few-replicas",
                     .text = "Too few replicas are up for writes.",
                     .advice = "Start or add a replica."};
    }
    if (report(primary).Text("sync_state") == "may-lack-writes") {
      if (!Loaders(shard).empty())
        return AwaitsLoad(shard, "No member is known to have every write");
      if (node(best).eligible && best != primary)
        return Forced("failover",
                      fmt::format("The primary {} has restarted, and gives way.", name(primary)),
                      kIfNoElection, best, shard);
      return Forced("may-lack-writes", "No member can prove that it has every acknowledged write.",
                    "Start every member that still has its data. If the shard then still waits:",
                    best, shard);
    }
    const std::string wait = report(primary).Text("cluster_recovery_wait");
    const auto waits = [&](std::string_view what) {
      return fmt::format("The primary {} has restarted, and waits for {}.", name(primary), what);
    };
    if (wait == "member-ahead")
      return Forced("member-ahead", waits(name(best) + ", which has more data"), kIfNoElection,
                    best, shard);
    if (wait == "loading-member")
      return Forced("awaits-member", waits("a member that loads"), kEndsByItself, primary, shard);
    if (wait == "silent-member")
      return Forced("awaits-member", waits("a silent member"),
                    "Start that member, or the shard soon goes on without its data. To go on now:",
                    primary, shard);
    return std::nullopt;
  }

  Problem Forced(std::string_view code, std::string text, std::string advice, size_t at,
                 const LayoutShard& shard) const {
    std::string risk = fmt::format("the writes that {} lacks", name(at));
    const LayoutNode& furthest = node(std::ranges::max(
        shard.members, {}, [this](size_t i) { return std::pair(node(i).term, node(i).offset); }));
    if (furthest.term == node(at).term && furthest.offset > node(at).offset)
      risk += fmt::format(", at least {} bytes of the stream", furthest.offset - node(at).offset);
    if (!node(at).has_data) risk = "all keys of the shard";
    return {.code = code,
            .text = std::move(text),
            .advice = std::move(advice),
            .commands = {Command(at, "CLUSTER FAILOVER FORCE")},
            .risk = risk};
  }

  // ---- a primary that is away ----

  // Returns what has happened to the primary, and how to bring it back.
  std::pair<std::string_view, std::string> AbsenceOf(size_t primary) const {
    const NodeState state = status_.nodes[primary].state;
    if (state == NodeState::kCutOff)
      return {"is cut off from the other nodes",
              "Repair the network, or wait if it has just started. Otherwise:"};
    if (state == NodeState::kReplaced ||
        (node(primary).line.flags & cluster::node_flag::kNoAddress) != 0)
      return {"has lost its address to a node with another id",
              "A node that starts without its nodes.conf gets a new id. Start the primary on its "
              "old directory. If that is lost:"};
    return {"does not answer", "Start the primary. If it is lost for good:"};
  }

  Problem WithoutPrimary(const LayoutShard& shard) const {
    const size_t primary = shard.primary();
    const auto [absence, restore] = AbsenceOf(primary);
    const std::string away = fmt::format("The primary {} {}", name(primary), absence);
    const std::optional<size_t> best = BestMember(shard);
    if (!layout_.is_cluster) {
      if (!best) return {.code = "no-primary", .text = away + "."};
      return {.code = "no-primary",
              .text = away + ", and only a cluster elects another.",
              .advice = restore,
              .commands = {Command(*best, "REPLICAOF NO ONE")},
              .risk = fmt::format("the writes that {} lacks", name(*best))};
    }
    if (!status_.nodes[primary].suspected) {
      return {.code = "unnoticed",
              .text = away + ", and the cluster has not noticed that.",
              .advice = kAskAgain};
    }
    if (!best) return WithoutMembers(shard, away);
    const auto forced = [&](std::string_view code, std::string_view why,
                            const std::string& advice) {
      return Forced(code, fmt::format("{}, and {} {}.", away, name(*best), why), advice, *best,
                    shard);
    };
    const std::string wait = report(*best).Text("cluster_recovery_wait");
    if (!Loaders(shard).empty()) return AwaitsLoad(shard, away);
    if (wait == "shutdown") {
      return {.code = "shutting-down",
              .text = fmt::format("{}, and {} is shutting down.", away, name(*best)),
              .advice = "Bring the primary back, or ask again when the replica has exited."};
    }
    if (!node(*best).has_data)
      return forced("no-copy", "has no copy of its data",
                    wait.ends_with("-member") ? kEndsByItself : restore);
    if (wait == "primary")
      return forced("awaits-primary", "has restarted since, so that its files may be older",
                    restore);
    if (wait == "data-too-old")
      return forced("data-too-old", "has missed more than cluster-replica-validity-factor allows",
                    restore);
    if (wait.ends_with("-member"))
      return forced("awaits-member", "waits for another member to report its data", kEndsByItself);
    if (std::ranges::any_of(shard.members,
                            [this](size_t i) { return node(i).up && node(i).eligible; }))
      return forced("failover", "has not replaced it yet", kIfNoElection);
    if (!report(*best).Text("sync_set").empty() &&
        (node(*best).line.flags & cluster::node_flag::kNoFailover) == 0) {
      return forced("may-lack-writes", "is not in the in-sync set", restore);
    }
    return forced("no-failover", "has cluster-replica-no-failover", restore);
  }

  Problem WithoutMembers(const LayoutShard& shard, const std::string& away) const {
    Problem problem{.code = "no-copy",
                    .text = away + ", and no other member is up.",
                    .advice = "Bring one of its nodes back."};
    const std::optional<size_t> taker = SlotTaker();
    if (!taker || !AreGone(shard.members)) return problem;
    problem.advice += " If all their disks are lost:";
    AddForgetting(shard.members, NodesUp(), problem.commands);
    problem.commands.push_back(AddSlotsCommand(*taker, node(shard.primary()).line.slots));
    problem.risk =
        "all keys of the shard. --restore with --keep-existing brings back those of a backup";
    return problem;
  }

  // ---- the whole cluster ----

  // Tells whether neither the tool nor the cluster hears any of them.
  bool AreGone(std::span<const size_t> some) const {
    return std::ranges::all_of(some, [this](size_t i) {
      return status_.nodes[i].state >= NodeState::kSilent && status_.nodes[i].suspected;
    });
  }

  Problem NoMajority() const {
    const std::vector<size_t> lost =
        status_.NodesWhere([this](size_t i) { return !node(i).up && node(i).votes > 0; });
    const bool all_serve = std::ranges::count(status_.serves, false) == 0;
    Problem problem{.severity = all_serve ? Problem::Severity::kDegraded : Problem::Severity::kDown,
                    .code = "no-majority",
                    .text = fmt::format("No majority: the nodes that are up have {} of {} votes, "
                                        "and an election needs {}. The other {} are with {}.",
                                        layout_.ReachableVotes(), layout_.electorate.size,
                                        layout_.electorate.quorum(),
                                        layout_.electorate.size - layout_.ReachableVotes(),
                                        lost.empty() ? "forgotten nodes" : status_.NamesOf(lost)),
                    .advice = "Start those nodes, or repair the network to them."};
    if (!AreGone(lost)) return problem;
    if (!lost.empty())
      problem.advice =
          "Start those nodes, or repair the network to them. Even after CLUSTER FAILOVER TAKEOVER "
          "they have their votes, until every other node gets CLUSTER FORGET of them.";
    if (!all_serve) AdviseTakeover(lost, problem);
    return problem;
  }

  void AdviseTakeover(std::span<const size_t> lost, Problem& problem) const {
    std::vector<size_t> leaders;
    std::vector<size_t> emptied;  // shards
    for (size_t i = 0; i < status_.shards.size(); ++i) {
      const LayoutShard& shard = status_.shards[i];
      if (!Loaders(shard).empty()) {
        problem.advice += " Ask again when the other nodes have loaded their files.";
        return;
      }
      const std::optional<size_t> best = BestMember(shard);
      if (!best || !node(*best).has_data) emptied.push_back(i);
      if (!best) continue;
      const size_t primary = shard.primary();
      if (!node(primary).up) leaders.push_back(*best);
      // A primary that has restarted may have less than a replica. Valkey's primaries take no such order.
      const std::string wait = report(primary).Text("cluster_recovery_wait");
      const bool has_restarted = !node(primary).eligible || (!wait.empty() && wait != "none");
      if (node(primary).up && layout_.electorate.norn_rules)
        leaders.push_back(has_restarted ? *best : primary);
    }
    if (emptied.size() == status_.shards.size()) {
      problem.advice +=
          " No data is left: if they are lost for good, create a new cluster from a backup.";
      return;
    }
    problem.advice += " If they are lost, make sure that no client reaches them, and then:";
    for (const size_t leader : leaders)
      problem.commands.push_back(Command(leader, "CLUSTER FAILOVER TAKEOVER"));
    // A replica cannot forget its primary before it follows the new one.
    problem.commands.emplace_back("sleep 1");
    AddForgetting(lost, NodesUp(), problem.commands);
    problem.risk =
        "the writes that only the lost nodes have. While those nodes run and reach none of these, "
        "a "
        "shard can have two primaries, and the writes of the old one are lost";
    if (emptied.empty()) return;
    problem.risk =
        fmt::format("all keys of {}, and {}. Ask again afterwards, for the slots without an owner",
                    ClusterStatus::ShardNames(emptied), problem.risk);
  }

  Problem Unassigned() const {
    Problem problem{
        .code = "unassigned-slots",
        .text = fmt::format("{} slots have no owner.", status_.unassigned.count()),
        .advice = "If the cluster is being created or this node has yet to join it, wait."};
    if (layout_.nodes.size() == 1 && status_.shards.empty()) {
      problem.advice +=
          " It knows no other node. If it was a member and has lost its directory, give it no "
          "slots: ask another member for the status, and then send this node CLUSTER MEET and "
          "CLUSTER REPLICATE.";
    } else if (const std::optional<size_t> taker = SlotTaker()) {
      problem.advice += " If their shard is lost:";
      problem.commands = {AddSlotsCommand(*taker, status_.unassigned)};
      problem.risk = "the keys of these slots, which begin empty";
    }
    return problem;
  }

  Problem Unexplained(std::span<const size_t> shards) const {
    const std::string names = ClusterStatus::ShardNames(shards);
    const bool is_uncovered =
        !status_.unassigned.empty() ||
        report(status_.shards[shards[0]].primary()).Number("cluster_slots_fail") > 0;
    if (is_uncovered) {
      return {.code = "full-coverage",
              .text = fmt::format("With cluster-require-full-coverage yes, that also stops {}.",
                                  names)};
    }
    return {
        .code = "no-lease",
        .text = fmt::format("The primary of {} is up, but no majority has confirmed it.", names),
        .advice =
            "That ends within seconds after a start or a partition. Otherwise check its links on "
            "the cluster bus."};
  }

  static constexpr const char* kFewerCopies = "Start or add a replica. Or accept fewer copies:";
  static constexpr const char* kSingleCopyRisk =
      "later writes, if the primary fails before it has a replica again";
  static constexpr const char* kIfNoElection = "An election takes a few seconds. If none follows:";
  static constexpr const char* kEndsByItself = "That ends by itself. To end it now:";
  static constexpr const char* kAskAgain =
      "Ask again after cluster-node-timeout. If nothing changes, check the network from here to "
      "that node.";

  ClusterStatus& status_;
  const Layout& layout_;
};

}  // namespace

void FindOutages(ClusterStatus& status) { OutageFinder(status).Run(); }

void FindForgotten(const std::deque<NodeReport>& reports, ClusterStatus& status) {
  std::set<std::string> seen;  // a node can be asked twice, under two addresses
  for (const NodeReport& report : reports) {
    if (report.is_forgotten() && !report.is_endpoint && seen.insert(report.Text("run_id")).second)
      OutageFinder(status).AddForgotten(report);
  }
}

}  // namespace norn::net::status
