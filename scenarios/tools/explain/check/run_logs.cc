#include "scenarios/tools/explain/check/run_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/log_lines.h"

namespace norn::scenarios {
namespace {

// Writes the log of one node.
class LogWriter {
 public:
  using Release = LogVariant::Release;
  using Track = Timeline::Track;

  LogWriter(const TrueRun& run, size_t node, Release release)
      : run_(run), node_(node), release_(release) {}

  std::vector<std::string> Lines() {
    const std::vector<TrueRun::Line> added = AddedLines();
    std::vector<TrueRun::Line> all;
    const std::vector<TrueRun::Line>& log = run_.nodes[node_].log;
    std::ranges::merge(added, log, std::back_inserter(all), {}, &TrueRun::Line::at_ns,
                       &TrueRun::Line::at_ns);
    for (const TrueRun::Line& line : all) {
      at_ns_ = line.at_ns;
      if (release_ == Release::kNorn) {
        Write(line.text);
      } else if (release_ == Release::kRunLog) {
        lines_.push_back(fmt::format("{:.6f} {} {}\n", static_cast<double>(at_ns_) / 1e9,
                                     run_.nodes[node_].name, line.text));
      } else {
        Translate(line.text);
      }
    }
    return std::move(lines_);
  }

 private:
  // Returns what a real process logs and a simulated one does not, and what only other servers log.
  std::vector<TrueRun::Line> AddedLines() const {
    std::vector<TrueRun::Line> lines;
    if (release_ == Release::kRunLog) return lines;
    const bool is_norn = release_ == Release::kNorn || release_ == Release::kNorn5;
    bool down = true;
    for (const Timeline::Span& span : run_.nodes[node_].spans) {
      if (span.track == Track::kLife) {
        const bool was_down = std::exchange(down, span.state.value == "down");
        if (was_down && !down) lines.push_back({span.from_ns, "norn is starting"});
      }
      if (span.track != Track::kRole || is_norn) continue;
      const Timeline::State& before = run_.StateOf(node_, Track::kRole, span.from_ns - 1);
      const size_t primary = run_.PrimaryOf(node_, span.from_ns);
      const size_t previous = run_.PrimaryOf(node_, span.from_ns - 1);
      // With its primary's disk, a machine follows its own address until it learns the new one.
      if (primary == TrueRun::kNoNode || primary == previous || primary == node_ ||
          previous == node_ || before.shard < 0 || before.shard != span.state.shard) {
        continue;
      }
      // A disk that moves to another machine changes no role.
      const int64_t since_ns = run_.RoleBegan(node_, span.from_ns - 1);
      if (run_.IdOf(node_, span.from_ns) != run_.IdOf(node_, since_ns) ||
          (previous != TrueRun::kNoNode &&
           run_.IdOf(primary, span.from_ns) == run_.IdOf(previous, since_ns))) {
        continue;
      }
      lines.push_back(
          {span.from_ns, "Configuration change detected. Reconfiguring myself as a replica of " +
                             Named(run_.IdOf(primary, span.from_ns), span.from_ns)});
    }
    if (!is_norn) AddRequests(lines);
    if (release_ == Release::kValkey9) AddRolesOfOthers(lines);
    std::ranges::stable_sort(lines, {}, &TrueRun::Line::at_ns);
    return lines;
  }

  // Adds a request for votes before the first vote of each epoch.
  void AddRequests(std::vector<TrueRun::Line>& lines) const {
    std::map<uint64_t, int64_t> first_votes;
    for (const TrueRun::Node& voter : run_.nodes) {
      for (const TrueRun::Line& line : voter.log) {
        if (!line.text.starts_with("Failover auth granted")) continue;
        const std::optional<LogMeaning> vote = MeaningOf(line.text);
        if (!vote || vote->about.id != run_.IdOf(node_, line.at_ns)) continue;
        int64_t& first_ns = first_votes.try_emplace(vote->epoch, line.at_ns).first->second;
        first_ns = std::min(first_ns, line.at_ns);
      }
    }
    for (const auto& [epoch, at_ns] : first_votes) {
      if (run_.StateOf(node_, Track::kLife, at_ns).value != "up" ||
          run_.StateOf(node_, Track::kRole, at_ns - 1000).value != "replica") {
        continue;
      }
      lines.push_back(
          {at_ns - 1000, fmt::format("Starting a failover election for epoch {}.", epoch)});
    }
  }

  // Adds what Valkey 9 logs when another node changes its role, if both are up and reach all others.
  void AddRolesOfOthers(std::vector<TrueRun::Line>& lines) const {
    constexpr int64_t kMessageNs = 1'000'000;
    for (size_t other = 0; other < run_.nodes.size(); ++other) {
      for (const Timeline::Span& span : run_.nodes[other].spans) {
        const int64_t at_ns = span.from_ns + kMessageNs;
        if (other == node_ || span.track != Track::kRole || !IsConnected(other, span.from_ns - 1) ||
            !IsConnected(other, at_ns) || !IsConnected(node_, at_ns)) {
          continue;
        }
        const std::string name = Named(run_.IdOf(other, at_ns), at_ns);
        const size_t primary = run_.PrimaryOf(other, span.from_ns);
        const size_t previous = run_.PrimaryOf(other, span.from_ns - 1);
        if (primary != TrueRun::kNoNode && primary != previous && primary != other) {
          lines.push_back({at_ns, fmt::format("Node {} is now a replica of node {} in shard 0",
                                              name, Named(run_.IdOf(primary, at_ns), at_ns))});
        }
        if (primary != TrueRun::kNoNode || previous == TrueRun::kNoNode) continue;
        lines.push_back({at_ns, fmt::format("Reconfiguring node {} as primary for shard 0", name)});
      }
    }
  }

  bool IsConnected(size_t node, int64_t at_ns) const {
    return run_.StateOf(node, Track::kLife, at_ns).value == "up" &&
           run_.StateOf(node, Track::kReach, at_ns).epoch == 0;
  }

  // Returns the id with the name that the release gives it. Valkey 9.1 takes the address.
  std::string Named(const std::string& id, int64_t at_ns) const {
    if (release_ == Release::kRedis4 || id.empty()) return id;
    if (release_ != Release::kValkey9) return id + " ()";
    const size_t node = run_.NodeOfId(id, at_ns);
    return node == TrueRun::kNoNode ? id + " ()"
                                    : fmt::format("{} ({}:6379)", id, run_.nodes[node].ip);
  }

  void Translate(const std::string& text) {
    using Kind = Incident::Kind;
    const std::optional<LogMeaning> said = MeaningOf(text);
    if (!said || said->fact != LogMeaning::Fact::kEvent) return Write(text);
    if (said->kind >= Kind::kBeginsTerm && said->kind <= Kind::kDiscards) return;
    if (said->kind == Kind::kTimesOutage || said->kind == Kind::kHasNoSlots) return;
    if (release_ == Release::kNorn5) return Write(text);
    const std::string about = Named(said->about.id, at_ns_);
    switch (said->kind) {
      case Kind::kStarted:
        return Write("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo");
      case Kind::kWinsElection:

        Write("Failover election won: I'm the new primary.", 'S');
        return Write(fmt::format("configEpoch set to {} after successful failover", said->epoch),
                     'S');
      case Kind::kDeclaresFailed:
        return Write(fmt::format("Marking node {} as failing (quorum reached).", about));
      case Kind::kSeesAgain:
        return Write(fmt::format("Clear FAIL state for node {}: {}", about, SeenAs(*said)));
      case Kind::kGrantsVote:
        return Write(fmt::format("Failover auth granted to {} for epoch {}", about, said->epoch));
      case Kind::kLosesPrimary:
        if (said->details.find("time") != std::string::npos) {
          Write("PRIMARY timeout: no data nor PING received...");
        }
        return Write("Connection with primary lost.");
      case Kind::kCannotReachPrimary:
        return Write("Error condition on socket for SYNC: " + said->details);
      case Kind::kHasCopied:
        return Write("PRIMARY <-> REPLICA sync: Finished with success");
      case Kind::kConfirmed:
      case Kind::kStoodStill:
        return;
      default:
        return Write(text);
    }
  }

  // Returns how other servers describe a node that is reachable again.
  std::string_view SeenAs(const LogMeaning& said) const {
    const size_t node = run_.NodeOfId(said.about.id, at_ns_);
    if (node == TrueRun::kNoNode) return "is reachable again.";
    const Timeline::State& role = run_.StateOf(node, Track::kRole, at_ns_);
    if (role.value == "replica") return "replica is reachable again.";
    bool leads = role.value == "primary";
    for (size_t other = 0; other < run_.nodes.size(); ++other) {
      const Timeline::State& rival = run_.StateOf(other, Track::kRole, at_ns_);
      leads &= other == node || rival.value != "primary" || rival.shard != role.shard ||
               rival.epoch < role.epoch;
    }
    return leads ? "is reachable again and nobody is serving its slots after some time."
                 : "primary without slots is reachable again.";
  }

  void Write(std::string text, char role = '?') {
    if (role == '?') {
      // A process is a primary until it has read its configuration.
      const bool follows = run_.StateOf(node_, Track::kLife, at_ns_).value != "starting" &&
                           run_.StateOf(node_, Track::kRole, at_ns_).value == "replica";
      role = follows ? 'S' : 'M';
    }
    const int64_t wall_ns = TrueRun::kWallNs + at_ns_;
    const Calendar date = CalendarOf(wall_ns / 1'000'000'000);
    std::string year = fmt::format("{} ", date.year);
    if (release_ == Release::kRedis4) {
      year.clear();
      constexpr std::pair<std::string_view, std::string_view> kOldTerms[] = {
          {"primary", "master"},
          {"PRIMARY", "MASTER"},
          {"REPLICAOF", "SLAVE OF"},
          {"REPLICA", "SLAVE"}};
      for (const auto& [term, old] : kOldTerms) {
        const size_t at = text.find(term);
        if (at != std::string::npos) text.replace(at, term.size(), old);
      }
    }
    lines_.push_back(fmt::format("7:{} {:02} Nov {}{} * {}\n", role, date.day, year,
                                 TimeOfDayText(wall_ns), text));
  }

  const TrueRun& run_;
  const size_t node_;
  const Release release_;
  int64_t at_ns_ = 0;
  std::vector<std::string> lines_;
};

// Returns the roles at the end of the run. Each shard has one slot here, that of its number.
std::string ClusterNodesAtEnd(const TrueRun& run) {
  std::string text;
  for (size_t node = 0; node < run.nodes.size(); ++node) {
    const Timeline::State& role = run.StateOf(node, Timeline::Track::kRole, run.end_ns);
    const size_t primary = run.PrimaryOf(node, run.end_ns);
    const bool follows = primary != TrueRun::kNoNode;
    const bool up = run.StateOf(node, Timeline::Track::kLife, run.end_ns).value == "up";
    text += fmt::format("{} {}:6379@16379 {}{} {} 0 0 {} connected{}\n", run.IdOf(node, run.end_ns),
                        run.nodes[node].ip, follows ? "slave" : "master", up ? "" : ",fail",
                        follows ? run.IdOf(primary, run.end_ns) : "-", role.epoch,
                        up && role.value == "primary" ? fmt::format(" {}", role.shard) : "");
  }
  return text;
}

}  // namespace

std::string LogVariant::Name() const {
  constexpr std::array<std::string_view, 6> kNames = {"norn",    "redis4", "valkey8",
                                                      "valkey9", "norn5",  "runlog"};
  constexpr std::array<std::string_view, 5> kMissing = {"whole", "some-nodes", "no-beginnings",
                                                        "no-ends", "some-lines"};
  return fmt::format("{}-{}{}", kNames[static_cast<size_t>(release)],
                     kMissing[static_cast<size_t>(missing)], cluster_nodes ? "-cluster-nodes" : "");
}

RunLogs::RunLogs(const TrueRun& run) : cluster_nodes_(ClusterNodesAtEnd(run)) {
  for (const LogVariant::Release release : LogVariant::kReleases) {
    for (size_t node = 0; node < run.nodes.size(); ++node) {
      logs_[release].push_back(
          {run.nodes[node].ip + ".log", LogWriter(run, node, release).Lines()});
    }
  }
}

std::vector<LogFile> RunLogs::Files(const LogVariant& variant, Prng& random) const {
  using Missing = LogVariant::Missing;
  std::vector<LogFile> files;
  for (const auto& [path, lines] : logs_.at(variant.release)) {
    if (lines.empty() || (variant.missing == Missing::kNodes && random.OneIn(2))) continue;
    const size_t from = variant.missing == Missing::kBeginnings ? random.Below(lines.size()) : 0;
    const size_t to =
        variant.missing == Missing::kEnds ? 1 + random.Below(lines.size()) : lines.size();
    std::string text;
    for (size_t i = from; i < to; ++i) {
      if (variant.missing != Missing::kLines || !random.OneIn(4)) text += lines[i];
    }
    if (!text.empty()) files.push_back({path, std::move(text)});
  }
  if (variant.cluster_nodes) files.push_back({"cluster-nodes.txt", cluster_nodes_});
  return files;
}

}  // namespace norn::scenarios
