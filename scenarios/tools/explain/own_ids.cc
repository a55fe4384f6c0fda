#include "scenarios/tools/explain/own_ids.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;

// After a victory the others follow the winner within this time.
constexpr int64_t kSoonNs = 2'000'000'000;

// Voters answer a request within this time.
constexpr int64_t kAtOnceNs = 1'000'000'000;

// The first vote comes within this time, by clocks that agree.
constexpr int64_t kVoteNs = 100'000'000;

struct Clues {
  std::map<uint64_t, std::map<std::string, std::vector<int64_t>>>
      voted_for;  // by epoch and candidate: when
  // By the failed node and the time within its quarter of an hour, which is the same in every zone: those that told.
  std::multimap<std::pair<std::string, int64_t>, std::string> told_of_failure;
  std::map<uint64_t, std::string> winners;  // by epoch, as survivors and CLUSTER NODES say
  std::map<std::string, std::vector<int64_t>>
      followed;  // by the new primary: when others began to follow it
  // By candidate: when voters denied it, and the epoch if they name one.
  std::map<std::string, std::vector<std::pair<int64_t, uint64_t>>> denied;
  std::map<uint64_t, std::vector<int64_t>> asked;  // by epoch: when logs without an id ask in it
  std::map<uint64_t, std::set<const LogSource*>> won;  // by epoch: the logs with a victory in it
  std::set<std::string> mentioned;
  std::set<std::string> taken;
  bool of_one_pair = false;  // no third node appears, so no other shard fails over at the same time
};

bool IsVictory(const LogMeaning& said) {
  return said.kind == Kind::kTakesEpoch || said.kind == Kind::kWinsElection;
}

bool LeadsToElection(Kind kind) {
  constexpr Kind kKinds[] = {Kind::kDeclaresFailed, Kind::kHearsFailed,     Kind::kPlansElection,
                             Kind::kCallsElection,  Kind::kAskedToTakeOver, Kind::kHasAllData};
  return std::ranges::count(kKinds, kind) > 0;
}

Clues CluesOf(const std::vector<LogSource>& sources, const std::vector<cluster::NodeLine>& nodes) {
  Clues clues;
  for (const cluster::NodeLine& node : nodes) {
    if (!node.replica_of.empty()) continue;
    clues.winners[node.config_epoch] = node.id.str();
    clues.mentioned.insert(node.id.str());
  }
  for (const LogSource& source : sources) {
    if (!source.id.empty()) clues.taken.insert(source.id);
    for (const LogSource::Line& line : source.lines) {
      if (!line.meaning) continue;
      const LogMeaning& said = *line.meaning;
      if (said.kind == Kind::kGrantsVote)
        clues.voted_for[said.epoch][said.about.id].push_back(line.at_ns);
      if (IsVictory(said)) clues.won[said.epoch].insert(&source);
      if (said.kind == Kind::kCallsElection && source.id.empty()) {
        clues.asked[said.epoch].push_back(line.at_ns);
      }
      if (said.kind == Kind::kSeesTakeover) clues.winners[said.epoch] = said.about.id;
      if (said.kind == Kind::kDeniesVote && !said.said_by_about) {
        clues.denied[said.about.id].push_back({line.at_ns, said.epoch});
      }
      if (said.kind == Kind::kFollows) clues.followed[said.about.id].push_back(line.at_ns);
      if (!said.from.id.empty() && said.kind == Kind::kHearsFailed)
        clues.told_of_failure.insert(
            {{said.about.id, line.at_ns % Incident::kZoneStepNs}, said.from.id});
      for (const std::string& id : {said.about.id, said.from.id}) {
        if (!id.empty()) clues.mentioned.insert(id);
      }
    }
  }
  clues.of_one_pair = sources.size() <= 2 && clues.mentioned.size() <= 2;
  return clues;
}

// Those that this log names are others.
std::set<std::string> OthersOf(const LogSource& source) {
  std::set<std::string> others;
  for (const LogSource::Line& line : source.lines) {
    if (!line.meaning) continue;
    // Of its own victory a node speaks as the others do.
    if (line.meaning->kind == Kind::kSeesTakeover) continue;
    others.insert(line.meaning->about.id);
    // So it does of its own replicas.
    if (line.meaning->kind != Kind::kSeesReplica) others.insert(line.meaning->from.id);
  }
  return others;
}

bool IsFollowedSoon(const std::string& id, int64_t from_ns, const Clues& clues) {
  const auto followed = clues.followed.find(id);
  return followed != clues.followed.end() &&
         std::ranges::any_of(followed->second, [from_ns](int64_t at_ns) {
           return at_ns >= from_ns && at_ns < from_ns + kSoonNs;
         });
}

// Two replicas may ask in one epoch. Votes are the other one's if they come late, or if it wins; a victory is a clue by itself.
bool MayBeItsVotes(const std::string& id, const std::vector<int64_t>& votes_ns,
                   const LogSource::Line& request, const Clues& clues) {
  const int64_t first_ns = std::ranges::min(votes_ns);
  const auto may_be = [first_ns](int64_t at_ns) {
    return std::llabs(first_ns - at_ns) < kAtOnceNs;
  };
  const auto winner = clues.winners.find(request.meaning->epoch);
  if (winner != clues.winners.end() && winner->second == id) return false;
  return std::llabs(first_ns - request.at_ns) < kVoteNs && !IsFollowedSoon(id, first_ns, clues) &&
         std::ranges::count_if(clues.asked.at(request.meaning->epoch), may_be) == 1;
}

// Then an epoch tells whether a victory was that node's, and a coincidence of times does not.
bool IsKnownByEpoch(const std::string& id, const Clues& clues) {
  return std::ranges::any_of(clues.winners, [&id](const auto& one) { return one.second == id; }) ||
         std::ranges::any_of(clues.voted_for,
                             [&id](const auto& one) { return one.second.contains(id); });
}

// Returns the nodes from which others heard that verdict at about that time. A node that returns comes to its own much later.
std::set<std::string> TellersOf(const LogSource::Line& verdict, const Clues& clues) {
  const std::string& failed = verdict.meaning->about.id;
  const int64_t at_ns = verdict.at_ns % Incident::kZoneStepNs;
  std::set<std::string> tellers;
  const auto end = clues.told_of_failure.upper_bound({failed, at_ns + kAtOnceNs});
  for (auto told = clues.told_of_failure.lower_bound({failed, at_ns - kAtOnceNs}); told != end;
       ++told) {
    tellers.insert(told->second);
  }
  return tellers;
}

using Scores = std::map<std::string, size_t>;  // by id

Scores CluesOfRequest(const LogSource::Line& request, const Clues& clues) {
  Scores scores;
  const uint64_t asked = request.meaning->epoch;
  if (const auto votes = clues.voted_for.find(asked); votes != clues.voted_for.end()) {
    for (const auto& [id, times] : votes->second) {
      if (MayBeItsVotes(id, times, request, clues)) scores[id] += 2 * times.size();
    }
    if (scores.size() > 1) return {};
  }
  for (const auto& [id, denials] : clues.denied) {
    const bool at_once = std::ranges::any_of(denials, [&](const auto& denial) {
      const auto [at_ns, epoch] = denial;
      return at_ns >= request.at_ns && at_ns < request.at_ns + kAtOnceNs &&
             (epoch == 0 || epoch == asked);
    });
    if (at_once) ++scores[id];
  }
  return scores;
}

// `request`: the last one before the victory, or null. Two nodes may win one epoch: if one of them took it without votes, or in
// different shards of norn.
Scores CluesOfVictory(const LogSource& source, const LogSource::Line& victory,
                      const LogSource::Line* request, const Clues& clues) {
  const bool asked = request != nullptr && victory.at_ns < request->at_ns + kAtOnceNs;
  const uint64_t epoch =
      victory.meaning->epoch == 0 && asked ? request->meaning->epoch : victory.meaning->epoch;
  const auto won = clues.won.find(epoch);
  const bool shared = epoch != 0 && won != clues.won.end() &&
                      won->second.size() > (won->second.contains(&source) ? 1 : 0);
  if (shared) return {};
  Scores scores;
  if (const auto votes = clues.voted_for.find(epoch); votes != clues.voted_for.end()) {
    for (const auto& [id, times] : votes->second) scores[id] += 2 * times.size();
  }
  const auto winner = clues.winners.find(epoch);
  if (epoch != 0 && winner != clues.winners.end()) scores[winner->second] += 5;
  for (const auto& [id, times] : clues.followed) {
    if (asked && clues.of_one_pair && IsFollowedSoon(id, victory.at_ns, clues) &&
        !IsKnownByEpoch(id, clues)) {
      ++scores[id];
    }
  }
  return scores;
}

Scores ScoresOf(const LogSource& source, const Clues& clues) {
  Scores scores;
  const std::set<std::string> others = OthersOf(source);
  const auto add = [&](const std::string& id, size_t points) {
    if (!others.contains(id) && !clues.taken.contains(id)) scores[id] += points;
  };
  for (const std::string& id : clues.mentioned) add(id, 0);
  // An epoch that a node took without votes may be that of another node too.
  const bool took_over = std::ranges::any_of(source.lines, [](const LogSource::Line& line) {
    return line.meaning && line.meaning->details == "TAKEOVER";
  });
  const LogSource::Line* request = nullptr;
  bool has_cause = false;
  for (const LogSource::Line& line : source.lines) {
    if (!line.meaning) continue;
    const LogMeaning& said = *line.meaning;
    if (said.kind == Kind::kCallsElection) {
      request = &line;
      for (const auto& [id, points] : CluesOfRequest(line, clues)) add(id, points);
    }
    has_cause |= LeadsToElection(said.kind);
    // Otherwise what came before it is cut off, in the logs of its voters maybe too.
    if (IsVictory(said) && !took_over && has_cause) {
      for (const auto& [id, points] : CluesOfVictory(source, line, request, clues)) add(id, points);
    }
    if (said.kind != Kind::kDeclaresFailed) continue;
    for (const std::string& id : TellersOf(line, clues)) add(id, 1);
  }
  return scores;
}

// Returns the id of the only node at the host that the log is named after, or "".
std::string IdOfHost(const LogSource& source, const std::vector<LogSource>& sources,
                     const std::vector<cluster::NodeLine>& nodes) {
  std::set<std::string> ids;
  for (const cluster::NodeLine& node : nodes) {
    if (node.ip.str() == source.name) ids.insert(node.id.str());
  }
  if (ids.size() != 1 || std::ranges::count(sources, source.name, &LogSource::name) > 1) return "";
  const std::string& id = *ids.begin();
  const bool taken = std::ranges::count(sources, id, &LogSource::id) > 0;
  return taken || OthersOf(source).contains(id) ? "" : id;
}

// Returns the id that has over three times the points of any other; "": several may be it.
std::string BestOf(const Scores& scores) {
  for (const auto& best : scores) {
    const auto is_rival = [&best](const auto& other) {
      return &other != &best && 3 * other.second >= best.second;
    };
    if (best.second > 0 && std::ranges::none_of(scores, is_rival)) return best.first;
  }
  return "";
}

// Shorter beginnings fit other ids by chance.
constexpr size_t kIdPrefixMin = 4;

template <typename Visit>
void ForEachId(std::vector<LogSource>& sources, Visit visit) {
  for (LogSource& source : sources) {
    visit(source.id);
    for (LogSource::Line& line : source.lines) {
      if (!line.meaning) continue;
      visit(line.meaning->about.id);
      visit(line.meaning->from.id);
    }
  }
}

}  // namespace

void FindOwnIds(std::vector<LogSource>& sources, const std::vector<cluster::NodeLine>& nodes) {
  for (LogSource& source : sources) {
    for (const cluster::NodeLine& node : nodes) {
      const std::string address = fmt::format("{}:{}", node.ip.str(), node.tcp_port);
      if (source.id.empty() && source.address == address) source.id = node.id.str();
    }
  }
  for (LogSource& source : sources) {
    if (source.id.empty()) source.id = IdOfHost(source, sources, nodes);
  }
  for (bool found = true; found;) {
    found = false;
    Clues clues = CluesOf(sources, nodes);

    for (LogSource& source : sources) {
      if (!source.id.empty()) continue;
      source.id = BestOf(ScoresOf(source, clues));
      if (source.id.empty()) continue;
      found = true;
      clues.taken.insert(source.id);
    }
  }
}

void ReplaceFormerIds(std::vector<LogSource>& sources) {
  std::map<std::string, const LogSource*> resets;  // by the former id
  for (const LogSource& source : sources) {
    if (!source.former_id.empty()) resets[source.former_id] = &source;
  }
  for (LogSource& source : sources) {
    for (LogSource::Line& line : source.lines) {
      if (!line.meaning) continue;
      for (std::string* id : {&line.meaning->about.id, &line.meaning->from.id}) {
        const auto reset = resets.find(*id);
        if (reset != resets.end() && line.at_ns <= reset->second->id_ns) *id = reset->second->id;
      }
    }
  }
}

std::string PaddedId(std::string_view word) {
  std::string id;
  for (const unsigned char c : word) {
    if (c < 0x80 && std::isalnum(c) != 0) id += static_cast<char>(std::tolower(c));
  }
  if (id.empty() || id.size() >= cluster::kNodeIdChars) return std::string(word);
  return fmt::format("{:z<{}}", id, cluster::kNodeIdChars);
}

void ExpandShortIds(std::vector<LogSource>& sources, const std::vector<cluster::NodeLine>& nodes) {
  std::set<std::string> whole;
  for (const cluster::NodeLine& node : nodes) whole.insert(node.id.str());
  for (LogSource& source : sources) {
    // A heading above its lines, as "S1".
    if (source.id.empty() && whole.contains(PaddedId(source.name))) {
      source.id = PaddedId(source.name);
    }
  }
  ForEachId(sources, [&whole](const std::string& id) {
    if (id.size() == cluster::kNodeIdChars) whole.insert(id);
  });
  ForEachId(sources, [&whole](std::string& id) {
    if (id.empty() || id.size() >= cluster::kNodeIdChars) return;
    if (whole.contains(PaddedId(id))) {
      id = PaddedId(id);
      return;
    }
    const auto first = whole.lower_bound(id);
    if (id.size() < kIdPrefixMin || first == whole.end() || !first->starts_with(id)) return;
    const auto second = std::next(first);
    if (second == whole.end() || !second->starts_with(id)) id = *first;
  });
}

}  // namespace norn::scenarios
