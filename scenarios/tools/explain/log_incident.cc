#include "scenarios/tools/explain/log_incident.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "engine/cluster/file/node_line.h"
#include "scenarios/tools/explain/joined_sources.h"
#include "scenarios/tools/explain/log_source.h"
#include "scenarios/tools/explain/node_book.h"
#include "scenarios/tools/explain/own_ids.h"
#include "scenarios/tools/explain/recorded_log.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;

// Lines without a time count from 1970 on.
constexpr int64_t kFirstDayNs = 86'400'000'000'000;

// Returns the lowest epoch of an election in these logs.
uint64_t FirstEpoch(const std::vector<LogSource>& sources) {
  uint64_t first = UINT64_MAX;
  for (const LogSource& source : sources) {
    for (const LogSource::Line& line : source.lines) {
      if (line.meaning && line.meaning->epoch != 0 && line.meaning->kind < Kind::kBeginsTerm)
        first = std::min(first, line.meaning->epoch);
    }
  }
  return first;
}

// Tells whether the lines are of a whole cluster, and not a few that were picked from the list.
bool CoverAllSlots(const std::vector<cluster::NodeLine>& lines) {
  cluster::SlotSet all;
  for (const cluster::NodeLine& line : lines) all |= line.slots;
  return all.count() == kSlotCount;
}

// A primary with `first_epoch` or a later one got it after the logs began, so its replicas are those of a later time.
void AddNodeLines(const std::vector<cluster::NodeLine>& lines, uint64_t first_epoch,
                  Incident& incident, NodeBook& book) {
  std::map<std::string, uint64_t> epochs;
  for (const cluster::NodeLine& line : lines) {
    const size_t node = book.OfId(line.id.view());
    epochs[line.id.str()] = line.config_epoch;
    if (!line.slots.empty()) incident.nodes[node].slots = SlotsText(line.slots.Ranges());
    const uint16_t port = line.tcp_port != 0 ? line.tcp_port : line.tls_port;
    if (line.ip.str().empty() || port == 0) continue;
    Incident::Node& named = incident.nodes[node];
    named.address = std::string(line.ip.str()) + ":" + std::to_string(port);
    book.AddPlace({.node = node, .address = named.address, .since_ns = INT64_MAX});
    // A name of people is better, a process id is worse.
    if (named.sources.empty() || named.unnamed) named.name = named.address;
  }
  for (const cluster::NodeLine& line : lines) {
    if (line.replica_of.empty()) continue;
    const size_t node = book.OfId(line.id.view()), primary = book.OfId(line.replica_of.view());
    const bool later = epochs[line.replica_of.str()] >= first_epoch;
    (later ? incident.nodes[node].later_primary : incident.nodes[node].primary) = primary;
  }
}

// Parts of one log behind each other, the oldest first, whatever order they were named in.
std::vector<const LogFile*> InOrder(const std::vector<LogFile>& files) {
  std::vector<std::pair<int64_t, const LogFile*>> order;
  for (const LogFile& file : files) {
    std::string_view text = file.text;
    std::optional<LogEntry> first;
    while (!text.empty() && (!first || first->whole_seconds || first->no_time)) {
      const size_t end = std::min(text.find('\n'), text.size());
      first = ParseLogLine(WithoutColours(text.substr(0, end)));
      text.remove_prefix(std::min(end + 1, text.size()));
    }
    order.emplace_back(first ? first->at_ns : 0, &file);
  }
  std::stable_sort(order.begin(), order.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<const LogFile*> sorted;
  for (const auto& [at_ns, file] : order) sorted.push_back(file);
  return sorted;
}

// Tells whether the name of a node is "192.0.2.1:6379", as Valkey 9.1 calls one that has no other.
bool IsAddressName(std::string_view name) {
  const size_t colon = name.rfind(':');
  return colon != name.npos && colon > 0 && colon + 1 < name.size() &&
         name.find_first_not_of("0123456789", colon + 1) == name.npos &&
         name.find(' ') == name.npos;
}

// Tells whether a line is missing that every release writes: a change of the cluster's state between two others, or the attempt to
// connect between a lost connection and the next one.
bool HasGaps(const LogSource& source) {
  // Not an optional: gcc 12 warns that comparing an empty one reads its value.
  constexpr Kind kNoState = Kind::kStarted;
  Kind state = kNoState;
  bool lost = false;
  for (const LogSource::Line& line : source.lines) {
    // A reset changes the state without a line.
    if (line.role == 'M') state = kNoState;
    if (!line.meaning) continue;
    lost &= line.meaning->fact != LogMeaning::Fact::kPrimaryAddress;
    if (line.meaning->fact != LogMeaning::Fact::kEvent) continue;
    const Kind kind = line.meaning->kind;
    lost |= kind == Kind::kLosesPrimary;
    if (kind == Kind::kStarted) state = kNoState;
    const bool changes = line.text.starts_with("Cluster state changed");
    if ((changes && std::exchange(state, kind) == kind) || (lost && kind == Kind::kReachesPrimary))
      return true;
  }
  return false;
}

// Tells whether the log has warnings only, and none of those that only Sentinels and Redis before 7.2 log at that level.
bool MayLackNotices(const LogSource& source) {
  return source.only_warnings.value_or(false) &&
         std::ranges::none_of(source.lines, [](const LogSource::Line& line) {
           if (!line.meaning || line.meaning->fact != LogMeaning::Fact::kEvent) return false;
           constexpr Kind kOnceWarnings[] = {
               Kind::kStarted,       Kind::kClusterUp,       Kind::kFollows,
               Kind::kPlansElection, Kind::kCallsElection,   Kind::kGrantsVote,
               Kind::kWinsElection,  Kind::kAskedToTakeOver, Kind::kSentinel};
           return std::ranges::count(kOnceWarnings, line.meaning->kind) > 0;
         });
}

class Assembly {
 public:
  explicit Assembly(Incident& incident) : incident_(incident), book_(incident) {}

  void AddSources(std::vector<LogSource> sources, const std::vector<cluster::NodeLine>& nodes) {
    // Nodes with logs come first, by name; then those that they speak of.
    std::vector<size_t> owners;
    for (const LogSource& source : sources) owners.push_back(NodeOf(source));
    AddNodeLines(nodes, FirstEpoch(sources), incident_, book_);
    for (size_t i = 0; i < incident_.nodes.size(); ++i) from_nodes_.insert(i);
    for (size_t i = 0; i < sources.size(); ++i) {
      if (sources[i].primary.empty()) continue;
      from_nodes_.erase(owners[i]);
      incident_.nodes[owners[i]].primary = book_.OfId(sources[i].primary);
    }
    for (const LogSource& source : sources) LearnAddresses(source);
    for (size_t i = 0; i < sources.size(); ++i) AddLines(sources[i], owners[i]);
    DropRetoldVotes(incident_);
    book_.MakeNamesUnique();
    incident_.Order();
    DoubtFirstPrimaries();
  }

  void AddListings(const std::vector<cluster::NodeLine>& lines) {
    for (const cluster::NodeLine& line : lines) {
      incident_.listed[book_.OfId(line.id.view())] = {
          .primary =
              line.replica_of.empty() ? Incident::kNoNode : book_.OfId(line.replica_of.view()),
          .slots = SlotsText(line.slots.Ranges()),
          .failed = (line.flags & cluster::node_flag::kFailed) != 0,
          .suspected = (line.flags & cluster::node_flag::kPossiblyFailed) != 0,
          .line = line};
    }
  }

 private:
  // The last line in which a node named its primary.
  struct Naming {
    int64_t at_ns = INT64_MIN;
    int64_t until_ns = INT64_MIN;  // later connections need another such line
  };

  // CLUSTER NODES tells of one moment, mostly after the incident. For a node whose role changes in the logs it tells the last one.
  void DoubtFirstPrimaries() {
    for (const Incident::Event& event : incident_.events) {
      Incident::Node& node = incident_.nodes[event.node];
      const bool moved = event.kind == Kind::kFollows && event.about != node.primary &&
                         event.about != Incident::kNoNode;
      const bool named = event.kind == Kind::kFollows && event.amount == Incident::kAfterSlots;
      if (!from_nodes_.contains(event.node) || (!moved && !named)) continue;
      if (node.primary != Incident::kNoNode) node.later_primary = node.primary;
      node.primary = Incident::kNoNode;
    }
  }

  size_t NodeOf(const LogSource& source) {
    const bool known = !source.id.empty() && book_.Knows(source.id);
    const size_t index = known ? book_.OfId(source.id) : book_.Add(source.name, source.id);
    Incident::Node& node = incident_.nodes[index];
    node.log_begin_ns =
        std::min(node.sources.empty() ? INT64_MAX : node.log_begin_ns, source.log_begin_ns);
    node.sources.insert(node.sources.end(), source.paths.begin(), source.paths.end());
    if (node.address.empty()) node.address = source.address;
    node.only_warnings = MayLackNotices(source);
    if (!known || node.unnamed) {
      node.name = source.name;
      node.unnamed = source.unnamed;
    }
    // Before it names itself, the log may be that of another node.
    const int64_t first_ns = source.lines.empty() ? 0 : source.lines.front().at_ns;
    const int64_t since_ns = source.id_ns != LogSource::kNeverNs ? source.id_ns : first_ns;
    book_.AddPlace({index, source.address, source.name, since_ns});
    if (source.id_ns != LogSource::kNeverNs && source.unnamed) {
      const std::string_view file = LogNameOf(source.paths.front());
      book_.AddPlace(
          {index, source.address, std::string(file.substr(file.rfind('/') + 1)), since_ns});
    }
    return index;
  }

  void Locate(size_t node, const std::string& address, int64_t at_ns) {
    incident_.nodes[node].address = address;
    book_.AddPlace({.node = node, .address = address, .since_ns = at_ns});
  }

  size_t Find(const NamedNode& named) {
    if (named.id.empty()) return Incident::kNoNode;
    const size_t node = book_.OfId(named.id);
    book_.Call(node, named.name);
    return node;
  }

  // Learns addresses from lines about other nodes. A node connects to its new primary as soon as it has named it.
  void LearnAddresses(const LogSource& source) {
    constexpr int64_t kAtOnceNs = 1'100'000'000;
    const LogSource::Line* follows = nullptr;
    int64_t named_ns = INT64_MIN;
    std::string_view old_address;
    for (const LogSource::Line& line : source.lines) {
      if (!line.meaning) continue;
      const LogMeaning& said = *line.meaning;
      for (const NamedNode* named : {&said.about, &said.from}) {
        if (IsAddressName(named->name)) Locate(Find(*named), named->name, line.at_ns);
      }
      if (said.fact == LogMeaning::Fact::kAddressOfOther) {
        Locate(Find(said.about), said.details, line.at_ns);
      } else if (said.fact == LogMeaning::Fact::kEvent && said.kind == Kind::kFollows) {
        // After two names at once, the next connection may be one with either node.
        follows = std::exchange(named_ns, line.at_ns) < line.at_ns - kAtOnceNs ? &line : nullptr;
      } else if (said.fact == LogMeaning::Fact::kEvent && said.kind == Kind::kStarted) {
        follows = nullptr;
        old_address = {};
      } else if (said.fact == LogMeaning::Fact::kPrimaryAddress) {
        // It may try its old primary once more.
        if (std::exchange(old_address, said.details) == said.details || follows == nullptr)
          continue;
        const LogSource::Line& named = *std::exchange(follows, nullptr);
        const size_t primary = Find(named.meaning->about);
        const size_t known = book_.OfAddress(said.details, line.at_ns).node;
        if (line.at_ns - named.at_ns > kAtOnceNs) continue;
        const std::string& address = incident_.nodes[primary].address;
        if (known == primary ||
            (known == Incident::kNoNode && (address.empty() || address.starts_with(':')))) {
          Locate(primary, said.details, line.at_ns);
        }
      }
    }
  }

  void Add(size_t node, int64_t at_ns, Kind kind, std::string line = "") {
    incident_.events.push_back(
        {.at_ns = at_ns, .node = node, .kind = kind, .line = std::move(line)});
  }

  void AddLines(const LogSource& source, size_t node) {
    constexpr int64_t kExitNs =
        1'000'000'000;  // a recording may go on this long after the log's last line
    bool ended = true;
    int64_t end_ns = LogSource::kNeverNs;  // of the line that says how the present process ended
    const auto add_last_sign = [&](int64_t at_ns, bool is_recorded) {
      if (ended || at_ns == LogSource::kNeverNs || end_ns >= at_ns - kExitNs) return;
      incident_.events.push_back({.at_ns = at_ns,
                                  .node = node,
                                  .kind = Kind::kLastSign,
                                  .amount = source.log_begin_ns > at_ns ? Incident::kUnlogged : 0,
                                  .of = is_recorded ? Incident::kEndsRecording : 0});
    };
    for (const LogSource::Line& line : source.lines) {
      const Kind kind = line.meaning ? line.meaning->kind : Kind::kIsPrimary;
      const bool event = line.meaning && line.meaning->fact == LogMeaning::Fact::kEvent;
      if (event && kind == Kind::kStarted) {
        add_last_sign(line.before_ns, line.text.empty());
        end_ns = LogSource::kNeverNs;
      }
      ended = event && (kind == Kind::kStopped || kind == Kind::kCrashed);
      if (ended) end_ns = line.at_ns;
      if (line.role != '?') {
        if (line.role == 'M') follows_.erase(node);
        Add(node, line.at_ns, line.role == 'M' ? Kind::kIsPrimary : Kind::kIsReplica);
      }
      if (line.meaning) AddMeaning(*line.meaning, line, node);
    }
    add_last_sign(source.last_ns, false);
  }

  void AddMeaning(const LogMeaning& said, const LogSource::Line& line, size_t node) {
    if (said.fact == LogMeaning::Fact::kAddressOfOther) return;
    if (said.fact == LogMeaning::Fact::kPrimaryAddress) return AddPrimary(said.details, line, node);
    // A norn node of a cluster logs this too, and the line of its connection may be missing.
    if (said.kind == Kind::kToldToFollow && line.text.ends_with("'the cluster')")) {
      AddPrimary(said.details, line, node);
    }
    Incident::Event event{.at_ns = line.at_ns,
                          .node = node,
                          .kind = said.kind,
                          .about = Find(said.about),
                          .from = Find(said.from),
                          .epoch = said.epoch,
                          .amount = said.amount,
                          .of = said.of,
                          .reason = said.reason,
                          .details = said.details,
                          .line = line.text};
    if (said.said_by_about) std::swap(event.node, event.about);
    // A line before it may be missing, or the election was none ("manual failover can start").
    if (event.kind == Kind::kTakesEpoch && !CompletesVictory(event))
      event.kind = Kind::kWinsElection;
    if (said.kind == Kind::kFollows) {
      event.details = incident_.nodes[event.about].address;
      follows_[node] = event.details;
      namings_[node] = {line.at_ns, INT64_MAX};
    }
    MarkIfUnnamed(event);
    // Valkey has the same line for a snapshot of its own as for one from a primary. That line names the cause.
    if (event.details == Incident::kCannotStart && !incident_.events.empty() &&
        incident_.events.back().node == node && incident_.events.back().Says("RDB format")) {
      event.line = incident_.events.back().line;
      incident_.events.pop_back();
    }
    if (said.kind == Kind::kServesReplica) {
      const NodeBook::Place replica = book_.OfAddress(said.details, line.at_ns);
      if (replica.since_ns <= line.at_ns && replica.node != node) event.about = replica.node;
    }
    if (event.kind == Kind::kTakesEpoch || Repeats(event)) return;
    incident_.events.push_back(std::move(event));
  }

  void AddPrimary(const std::string& address, const LogSource::Line& line, size_t node) {
    namings_[node] = {line.at_ns, INT64_MAX};
    if (std::exchange(follows_[node], address) == address) return;
    const NodeBook::Place primary = book_.OfAddress(address, line.at_ns);
    incident_.events.push_back({.at_ns = line.at_ns,
                                .node = node,
                                .kind = Kind::kFollows,
                                .about = primary.node == node ? Incident::kNoNode : primary.node,
                                .of = primary.since_ns,
                                .details = address,
                                .line = line.text});
  }

  // A replica names its primary before each connection, of which it tells in one or two lines.
  void MarkIfUnnamed(Incident::Event& event) {
    constexpr int64_t kAtOnceNs = 10'000'000;
    Naming& naming = namings_[event.node];
    // It closes the connection with its old primary when it has named a new one.
    const bool loses = event.kind == Kind::kLosesPrimary && naming.at_ns < event.at_ns - kAtOnceNs;
    if (loses || event.kind == Kind::kStarted) naming = {};
    if (!event.is_connection()) return;
    if (event.at_ns > naming.until_ns) event.amount = Incident::kUnnamedPrimary;
    naming.until_ns = std::min(naming.until_ns, event.at_ns + kAtOnceNs);
  }

  // Redis and Valkey say who won in one line, and with which epoch in the next.
  bool CompletesVictory(const Incident::Event& event) {
    if (event.kind != Kind::kTakesEpoch || incident_.events.empty()) return false;
    Incident::Event& before = incident_.events.back();
    if (before.kind != Kind::kWinsElection || before.node != event.node) return false;
    before.epoch = event.epoch;
    return true;
  }

  // A replica without a primary says so once a second, for days.
  bool Repeats(const Incident::Event& event) {
    // A primary that refuses a replica does so in several lines, each time.
    const auto is_of_refusal = [](const Incident::Event& line) {
      return line.Is({Kind::kReachesPrimary, Kind::kNeedsCopy, Kind::kIsRefused});
    };
    if (!is_of_refusal(event) && event.kind < Kind::kOutOfMemory &&
        !event.Is({Kind::kCannotReachPrimary, Kind::kCannotElect, Kind::kDeniesVote}))
      return false;
    constexpr size_t kLinesMax = 8;
    const auto last =
        std::span(incident_.events).last(std::min(incident_.events.size(), kLinesMax));
    for (auto before = last.rbegin(); before != last.rend() && before->node == event.node;
         ++before) {
      if (before->kind == event.kind && before->about == event.about &&
          before->epoch == event.epoch && before->reason == event.reason &&
          before->details == event.details) {
        ++before->times;
        before->until_ns = event.at_ns;
        return true;
      }
      if (before->kind != Kind::kReachesPrimary &&
          !(is_of_refusal(event) && is_of_refusal(*before)))
        break;
    }
    return false;
  }

  Incident& incident_;
  NodeBook book_;
  std::set<size_t> from_nodes_;            // whose first primary only CLUSTER NODES says
  std::map<size_t, std::string> follows_;  // the address of each node's primary
  std::map<size_t, Naming> namings_;       // by node
};

}  // namespace

Incident IncidentFromLogs(const std::vector<LogFile>& files, std::vector<std::string>* unread,
                          OtherSources others) {
  LogSources reading;
  std::vector<cluster::NodeLine> nodes = std::move(others.nodes);
  for (const LogFile* file : InOrder(files)) {
    if (!reading.Read(file->path, file->text)) unread->push_back(file->path);
  }
  std::vector<LogSource> sources = reading.Finish();
  const std::vector<cluster::NodeLine> pasted = reading.TakeNodes();
  std::ranges::copy(pasted, std::back_inserter(nodes));
  ExpandShortIds(sources, nodes);
  ReplaceFormerIds(sources);
  FindOwnIds(sources, nodes);
  JoinSources(sources, std::move(others.sources));
  Incident incident;
  incident.skipped_lines = reading.skipped();
  incident.all_nodes = CoverAllSlots(nodes);
  incident.has_times = std::ranges::any_of(
      sources, [](const LogSource& source) { return source.last_ns > kFirstDayNs; });
  incident.has_dates = !std::ranges::any_of(sources, &LogSource::no_date);
  incident.has_gaps = reading.has_gaps() || std::ranges::any_of(sources, HasGaps);
  if (!sources.empty()) incident.zone_s = sources[0].zone_s;
  Assembly assembly(incident);
  assembly.AddSources(std::move(sources), nodes);
  assembly.AddListings(pasted);
  if (incident.IsOfCluster())
    std::erase_if(incident.events, [](const auto& event) { return event.kind == Kind::kReady; });
  return incident;
}

}  // namespace norn::scenarios
