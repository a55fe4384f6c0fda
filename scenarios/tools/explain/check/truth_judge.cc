#include "scenarios/tools/explain/check/truth_judge.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "scenarios/tools/explain/clocks.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/recorded_incident.h"
#include "scenarios/tools/explain/sentences.h"
#include "scenarios/tools/explain/telling.h"

namespace norn::scenarios {
namespace {

class TruthJudge {
 public:
  using Outcome = Failover::Outcome;
  using Track = Timeline::Track;

  TruthJudge(const TrueRun& run, const Incident& incident, TruthVerdict& verdict)
      : run_(run), incident_(incident), verdict_(verdict) {
    for (const Incident::Node& node : incident.nodes) {
      numbers_.push_back(NumberOf(node));
      owners_.push_back(OwnersOf(node.id));
    }
    for (size_t node = 0; node < run.nodes.size(); ++node) {
      for (const Timeline::Span& span : run.nodes[node].spans) {
        if (span.track != Track::kRole || span.state.value != "primary" ||
            run.StateOf(node, Track::kRole, span.from_ns - 1).value != "replica") {
          continue;
        }
        // It started with a primary's disk.
        if (run.IdOf(node, span.from_ns) != run.IdOf(node, run.RoleBegan(node, span.from_ns - 1)))
          continue;
        promotions_.push_back(
            {node, run.PrimaryOf(node, span.from_ns - 1), span.from_ns, span.state.epoch});
      }
    }
    AddRecaptures();
    std::ranges::stable_sort(promotions_, {}, &Promotion::at_ns);
  }

  void JudgeNodes() {
    for (size_t i = 0; i < incident_.nodes.size(); ++i) {
      const Incident::Node& node = incident_.nodes[i];
      const std::vector<size_t>& owners = owners_[i];
      if (!owners.empty() && std::ranges::find(owners, numbers_[i]) == owners.end()) {
        False("identity", fmt::format("{} is given the id of {}", node.name, NameOf(owners[0])));
      }
      if (std::llabs(node.clock_ahead_ns) > kToleranceNs / 2) {
        False("clock", fmt::format("the clock of {} is corrected by {}", node.name,
                                   SpanText(node.clock_ahead_ns)));
      }
    }
  }

  void Judge(const Failover& said) {
    ++verdict_.told;
    if (said.outcome == Outcome::kProbably || said.outcome == Outcome::kNotKnown) {
      ++verdict_.not_known;
    }
    std::vector<std::string>& false_statements = verdict_.false_statements;
    const size_t before = false_statements.size();
    JudgeOutcome(said);
    if (false_statements.size() == before) return;
    // The text calls a node by its log. Where disks were swapped, it is also true if it is true of that log's machine.
    const size_t by_id = false_statements.size();
    by_machine_ = true;
    JudgeOutcome(said);
    by_machine_ = false;
    false_statements.resize(false_statements.size() == by_id ? before : by_id);
  }

  // Requires: each failover was judged.
  void JudgeOmissions() {
    for (const Promotion& promotion : promotions_) {
      // What a process did in its last second is not recorded.
      const bool survived =
          run_.StateOf(promotion.winner, Track::kLife, promotion.at_ns + kToleranceNs).value ==
              "up" &&
          promotion.at_ns + kToleranceNs < run_.end_ns;
      if (promotion.told || promotion.is_recapture || !survived || DiedUnlogged(promotion))
        continue;
      False("omitted", fmt::format("{} took over at {}, which is not told",
                                   NameOf(promotion.winner), Clock(promotion.at_ns)));
    }
  }

  // Judges what is said of a shard at the end of whole logs.
  void JudgeEnd(const Failover& said) {
    Locate(run_.end_ns);
    const size_t primary = Number(said.primary);
    if (said.outcome == Outcome::kNobody && primary != TrueRun::kNoNode &&
        Serves(primary, run_.end_ns - kToleranceNs)) {
      False("end", said, "it serves at the end");
    }
    if (said.outcome != Outcome::kTookOver && said.outcome != Outcome::kReturned) return;
    const size_t winner = Number(said.winner);
    if (winner == TrueRun::kNoNode || IsGone(winner, run_.end_ns)) return;
    if (run_.StateOf(winner, Track::kRole, run_.end_ns).value != "replica") return;
    False("end", said, NameOf(winner) + " is a replica at the end");
  }

 private:
  // Between what happens and the line that says so.
  static constexpr int64_t kToleranceNs = 1'200'000'000;
  static constexpr int64_t kSampleNs = 50'000'000;
  static constexpr int64_t kLogStepNs = 1'000'000;

  struct Promotion {
    size_t winner;
    size_t primary;
    int64_t at_ns;
    uint64_t epoch;
    bool is_recapture = false;  // no line need tell it
    bool told = false;
  };

  // Returns when the takeover is complete. That of a winner which stands still before it has logged it lasts until it goes on.
  int64_t EndOf(const Promotion& promotion) const {
    const TrueRun::Node& node = run_.nodes[promotion.winner];
    const int64_t won_ns = promotion.at_ns;
    const auto pause = std::ranges::find_if(node.spans, [won_ns](const Timeline::Span& span) {
      return span.track == Track::kLife && span.state.value == "paused" &&
             span.from_ns < won_ns + kSampleNs && span.to_ns > won_ns;
    });
    if (pause == node.spans.end() || LogsVictory(node, won_ns, pause->from_ns)) return won_ns;
    return pause->to_ns;
  }
  static bool LogsVictory(const TrueRun::Node& node, int64_t from_ns, int64_t to_ns) {
    return std::ranges::any_of(node.log, [&](const TrueRun::Line& line) {
      return line.at_ns + kSampleNs >= from_ns && line.at_ns <= to_ns + kSampleNs &&
             line.text.starts_with("Failover election won");
    });
  }

  // A primary that wins a later epoch than its successor takes the slots back, without a change of its role.
  // It may have that epoch already when the last vote for the other one arrives.
  // The same holds for two replicas that took the slots in one epoch.
  void AddRecaptures() {
    const std::vector<Promotion> promotions = promotions_;
    for (const Promotion& first : promotions) {
      if (first.primary == TrueRun::kNoNode) continue;
      AddRecapture(first.primary, first);
      for (const Promotion& tie : promotions) {
        if (tie.winner != first.winner && tie.primary == first.primary && tie.epoch == first.epoch)
          AddRecapture(tie.winner, {first.winner, first.primary, std::max(first.at_ns, tie.at_ns),
                                    first.epoch});
      }
    }
  }
  void AddRecapture(size_t rival, const Promotion& first) {
    for (const Timeline::Span& span : run_.nodes[rival].spans) {
      if (span.track != Track::kRole || span.to_ns <= first.at_ns) continue;
      if (span.state.value != "primary") return;
      const bool renews = run_.StateOf(rival, Track::kRole, span.from_ns - 1).value == "primary";
      if (span.state.epoch <= first.epoch || (span.from_ns < first.at_ns && !renews)) continue;
      return promotions_.push_back(
          {rival, first.winner, std::max(span.from_ns, first.at_ns), span.state.epoch, true});
    }
  }

  void JudgeOutcome(const Failover& said) {
    Locate(World(said.served_ns == Failover::kNever ? said.from_ns() : said.served_ns));
    JudgeLosers(said);
    if (said.outcome == Outcome::kTookOver) JudgeTakeover(said);
    if (said.outcome == Outcome::kReturned) JudgeReturn(said);
    if (said.outcome == Outcome::kNobody) JudgeNoTakeover(said);
  }

  size_t NumberOf(const Incident::Node& node) const {
    for (size_t number = 0; number < run_.nodes.size(); ++number) {
      const std::string& ip = run_.nodes[number].ip;
      const bool same = node.sources.empty() ? node.id.empty() && node.address == ip + ":6379"
                                             : node.sources[0].starts_with(ip + ".log") ||
                                                   node.sources[0].starts_with(ip + "/");
      if (same) return number;
    }
    return run_.NodeOfId(node.id);
  }
  // A node is its id, which moves to another machine with its disk.
  void Locate(int64_t at_ns) {
    for (size_t node = 0; node < numbers_.size(); ++node) {
      const std::string& id = incident_.nodes[node].id;
      if (owners_[node].size() < 2) continue;
      const auto machine =
          std::ranges::find(run_.nodes, incident_.nodes[node].name, &TrueRun::Node::ip);
      if (by_machine_ && machine != run_.nodes.end()) {
        numbers_[node] = static_cast<size_t>(machine - run_.nodes.begin());
        continue;
      }
      for (const size_t number : owners_[node]) {
        if (run_.IdOf(number, at_ns) == id) numbers_[node] = number;
      }
    }
  }
  std::vector<size_t> OwnersOf(const std::string& id) const {
    std::vector<size_t> owners;
    for (size_t number = 0; number < run_.nodes.size() && !id.empty(); ++number) {
      const auto names_it = [&id](const TrueRun::Line& line) {
        return line.text.ends_with(id) && line.text.find("I'm ") != std::string::npos;
      };
      if (std::ranges::any_of(run_.nodes[number].log, names_it)) owners.push_back(number);
    }
    return owners;
  }
  size_t Number(size_t node) const {
    return node == Incident::kNoNode ? TrueRun::kNoNode : numbers_[node];
  }
  std::string NameOf(size_t number) const {
    return number == TrueRun::kNoNode ? "?" : run_.nodes[number].ip;
  }
  // Logs without a year are in kNoYear, and every run ends on the day on which it begins.
  static int64_t World(int64_t at_ns) {
    constexpr int64_t kDayNs = 86'400'000'000'000;
    return at_ns % kDayNs - TrueRun::kWallNs % kDayNs;
  }
  static std::string Clock(int64_t world_ns) { return TimeOfDayText(TrueRun::kWallNs + world_ns); }

  void False(std::string_view kind, const std::string& text) {
    verdict_.false_statements.push_back(fmt::format("{}: {}", kind, text));
  }
  void False(std::string_view kind, const Failover& said, const std::string& truth) {
    False(kind, fmt::format("the failover of {} at {}: {}", NameOf(Number(said.primary)),
                            Clock(World(said.from_ns())), truth));
  }

  // Tells whether the winner was killed at once, before it had saved and logged its victory.
  bool DiedUnlogged(const Promotion& promotion) const {
    const TrueRun::Node& node = run_.nodes[promotion.winner];
    const auto end = std::ranges::find_if(node.spans, [&promotion](const Timeline::Span& span) {
      return span.track == Track::kLife && span.state.value == "down" &&
             span.from_ns >= promotion.at_ns;
    });
    return end != node.spans.end() && end->from_ns < promotion.at_ns + kToleranceNs &&
           !LogsVictory(node, promotion.at_ns, end->from_ns);
  }
  bool IsGone(size_t node, int64_t at_ns) const {
    return run_.StateOf(node, Track::kLife, at_ns).value != "up";
  }
  // Tells whether it leads a shard, is up for clients, and reaches all other nodes.
  bool Serves(size_t node, int64_t at_ns) const {
    const Timeline::State& reach = run_.StateOf(node, Track::kReach, at_ns);
    return !IsGone(node, at_ns) && run_.StateOf(node, Track::kRole, at_ns).value == "primary" &&
           run_.StateOf(node, Track::kService, at_ns).value == "ok" && reach.epoch == 0;
  }

  // Judges the answers to "Why did it not take over?": each replica that is said to have taken part was one of that shard, and lost the elections that it is
  // said to have lost.
  void JudgeLosers(const Failover& said) {
    for (const Attempt& attempt : said.attempts) {
      for (const Promotion& one : promotions_) {
        if (!attempt.lost || one.winner != Number(attempt.candidate) ||
            one.epoch != attempt.epoch || attempt.epoch == 0 ||
            IsAfterLog(one, attempt.candidate)) {
          continue;
        }
        False("votes", said, fmt::format("{} won epoch {}", NameOf(one.winner), attempt.epoch));
      }
    }
    if (said.outcome == Outcome::kNotKnown || said.outcome == Outcome::kProbably) return;
    const size_t primary = said.guessed ? TrueRun::kNoNode : Number(said.primary);
    if (primary == TrueRun::kNoNode) return;
    for (const size_t replica : said.replicas) {
      const size_t number = Number(replica);
      if (number == TrueRun::kNoNode || replica == said.winner ||
          !TookPart(incident_, said, replica) || WasOfShard(number, primary, said))
        continue;
      False("replica", said, NameOf(number) + " was no replica of that shard");
    }
  }

  // A norn replica that is denied asks again under the same epoch, for as long as it takes.
  bool IsAfterLog(const Promotion& promotion, size_t node) const {
    return std::ranges::none_of(incident_.events, [&](const Incident::Event& event) {
      const int64_t logged_ns = World(event.at_ns) + incident_.nodes[node].clock_ahead_ns;
      return event.node == node && logged_ns + kLogStepNs > promotion.at_ns;
    });
  }

  // Tells whether the node followed the primary, or was in its shard, at some time of the failover.
  bool WasOfShard(size_t node, size_t primary, const Failover& said) const {
    const int64_t to_ns = World(std::min(said.served_ns, said.until_ns));
    for (int64_t at_ns = World(said.from_ns()) - kToleranceNs; at_ns <= to_ns + kSampleNs;
         at_ns += kSampleNs) {
      if (run_.PrimaryOf(node, at_ns) == primary ||
          run_.StateOf(node, Track::kRole, at_ns).shard ==
              run_.StateOf(primary, Track::kRole, at_ns).shard) {
        return true;
      }
    }
    return false;
  }

  void JudgeTakeover(const Failover& said) {
    const size_t winner = Number(said.winner);
    const int64_t served_ns = World(said.served_ns);
    // A winner that keeps its slots a moment later is told once.
    const auto distance_ns = [served_ns](const Promotion& one) {
      return std::llabs(one.at_ns - served_ns) + (one.is_recapture ? kSampleNs : 0);
    };
    Promotion* truth = nullptr;
    for (Promotion& one : promotions_) {
      if (one.winner != winner || one.at_ns > served_ns + kToleranceNs) continue;
      if (truth == nullptr || distance_ns(one) < distance_ns(*truth)) truth = &one;
    }
    if (truth == nullptr || (said.end_known && EndOf(*truth) + kToleranceNs < served_ns)) {
      return False("winner", said,
                   fmt::format("{} did not take over at {}", NameOf(winner), Clock(served_ns)));
    }
    truth->told = true;
    Locate(World(said.from_ns()));  // the old primary, before it failed
    const size_t primary = Number(said.primary);
    if (primary != TrueRun::kNoNode && !said.guessed && !Replaced(*truth, primary, said)) {
      return False("primary", said,
                   fmt::format("{} replaced {}", NameOf(winner), NameOf(truth->primary)));
    }
    if (said.has_outage() && said.end_known) JudgeOutage(said, truth->primary);
  }

  // A replica may take over before it has heard of its predecessor's successor: both were the shard's primary then.
  bool Replaced(const Promotion& promotion, size_t primary, const Failover& said) const {
    if (promotion.primary == primary) return true;
    const Timeline::State& role = run_.StateOf(primary, Track::kRole, promotion.at_ns - 1);
    return role.value == "primary" && World(said.from_ns()) <= promotion.at_ns &&
           role.shard == run_.StateOf(promotion.winner, Track::kRole, promotion.at_ns).shard;
  }

  void JudgeOutage(const Failover& said, size_t primary) {
    if (primary == TrueRun::kNoNode) return;
    using Basis = net::status::OutageBegin::Basis;
    const int64_t from_ns = World(said.begin.at_ns);
    // A primary may serve for a heartbeat after its last message, which the text says.
    const int64_t proved_ns =
        said.begin.basis == Basis::kLastHeard ? World(said.outage_ns()) : from_ns;
    int64_t served_ns = 0;
    for (int64_t at_ns = proved_ns; at_ns < World(said.served_ns); at_ns += kSampleNs) {
      if (Serves(primary, at_ns)) served_ns += kSampleNs;
    }
    if (served_ns > kToleranceNs) {
      False("too long", said, fmt::format("it served for {} of the outage", SpanText(served_ns)));
    }
    int64_t gone_ns = from_ns;
    while (gone_ns > 0 && IsGone(primary, gone_ns - kSampleNs)) gone_ns -= kSampleNs;
    // It may have served between two pauses for less than a sample.
    if (said.begin.basis != Basis::kFirstSign && !Serves(primary, from_ns + kLogStepNs) &&
        gone_ns + kToleranceNs < from_ns) {
      False("too short", said, "the outage began at " + Clock(gone_ns));
    }
  }

  void JudgeReturn(const Failover& said) {
    const size_t primary = Number(said.primary);
    if (primary == TrueRun::kNoNode) return;
    const int64_t served_ns = World(said.served_ns);
    if (run_.StateOf(primary, Track::kRole, served_ns).value != "primary") {
      return False("return", said, "it was no primary at " + Clock(served_ns));
    }
    for (const Promotion& one : promotions_) {
      if (!said.never_replaced || one.primary != primary || one.at_ns < World(said.from_ns()) ||
          one.at_ns > served_ns || DiedUnlogged(one) ||
          one.epoch < run_.StateOf(primary, Track::kRole, one.at_ns).epoch) {
        continue;
      }
      return False("return", said, NameOf(one.winner) + " took over at " + Clock(one.at_ns));
    }
    if (said.end_known) JudgeOutage(said, primary);
  }

  void JudgeNoTakeover(const Failover& said) {
    for (const size_t replica : said.replicas) {
      for (const Promotion& one : promotions_) {
        if (one.winner != Number(replica) || one.at_ns < World(said.from_ns()) ||
            EndOf(one) + kToleranceNs > World(said.until_ns) || DiedUnlogged(one)) {
          continue;
        }
        return False("no takeover", said, NameOf(one.winner) + " took over at " + Clock(one.at_ns));
      }
    }
  }

  const TrueRun& run_;
  const Incident& incident_;
  TruthVerdict& verdict_;
  std::vector<size_t> numbers_;              // of the run's nodes, by the incident's
  std::vector<std::vector<size_t>> owners_;  // the machines that had each node's id
  std::vector<Promotion> promotions_;
  bool by_machine_ = false;
};

// Returns all that is said of the failovers.
std::string Signature(const std::vector<Failover>& failovers) {
  std::string text;
  for (const Failover& one : failovers) {
    text += fmt::format("{} {} {} {} {} {} {} {} {} {} {} {} {} {} [{}] [{}] {}",
                        static_cast<int>(one.outcome), one.primary, one.winner, one.guessed,
                        one.manual, one.failed, one.never_replaced, one.begin_known, one.end_known,
                        one.lost_ns, one.begin.at_ns, one.served_ns, one.until_ns,
                        one.seen_again_ns, fmt::join(one.replicas, " "),
                        fmt::join(std::set(one.unsure.begin(), one.unsure.end()), " "),
                        one.data ? one.data->text : "");
    text += one.lost_data() ? " lost data" : "";
    for (const Attempt& attempt : one.attempts) text += attempt.lost ? " lost" : " asked";
    for (const Evidence& cause : one.causes) text += cause.text;
  }
  return text;
}

void JudgeIncident(const TrueRun& run, const Incident& incident, bool whole, TruthVerdict& verdict,
                   RuleCounts* rules) {
  JudgeFailovers(run, incident, FindFailovers(incident), whole, verdict);
  const auto is_false = [&](const std::vector<Failover>& failovers) {
    TruthVerdict other;
    JudgeFailovers(run, incident, failovers, whole, other);
    return other.false_statements.size() > verdict.false_statements.size();
  };
  if (rules != nullptr) CountRules(incident, is_false, *rules);
}

TruthVerdict JudgeLogs(const TrueRun& run, const RunLogs& logs, const LogVariant& variant,
                       Prng& random, RuleCounts* rules) {
  TruthVerdict verdict{.variant = variant.Name(), .files = logs.Files(variant, random)};
  std::vector<std::string> unread;
  Incident incident = IncidentFromLogs(verdict.files, &unread);
  AlignClocks(incident);
  const bool whole = variant.missing == LogVariant::Missing::kNothing;
  if (variant.release < LogVariant::Release::kNorn5)
    JudgeIncident(run, incident, whole, verdict, rules);
  // What is missing may hide a loss, but must not make one up. Single lines may be missing without a trace, as that of a load.
  const WriteLoss said = Telling(incident, {}).loss();
  if (whole || (said == WriteLoss::kLost && variant.missing != LogVariant::Missing::kLines))
    JudgeLoss(run, said, verdict);
  return verdict;
}

TruthVerdict JudgeRecorded(const TrueRun& run, bool whole, Prng& random, RuleCounts* rules) {
  TruthVerdict verdict{.variant = whole ? "recordings-whole" : "recordings-some-nodes"};
  RecordedIncident recorded;
  for (const TrueRun::Node& node : run.nodes) {
    if (!whole && random.OneIn(2)) continue;
    std::vector<RecordedFile> files = node.recordings;
    for (RecordedFile& file : files) file.path = node.ip + "/" + file.path;
    recorded.Add(node.ip, files);
    for (const RecordedFile& file : files) verdict.files.push_back({file.path, file.bytes});
  }
  const Incident incident = recorded.Finish({}, nullptr);
  // A crash or a lost disk takes recordings with it, so no set of them has to tell each promotion.
  JudgeIncident(run, incident, false, verdict, rules);
  if (whole && !incident.events.empty()) JudgeLoss(run, Telling(incident, {}).loss(), verdict);
  return verdict;
}

}  // namespace

void CountRules(const Incident& incident,
                const std::function<bool(const std::vector<Failover>&)>& is_false,
                RuleCounts& counts) {
  RuleUse all;
  const std::string answer = Signature(FindFailovers(incident, &all));
  for (const std::string_view rule : all.held) {
    RuleUse use{.left_out = rule};
    const std::vector<Failover> without = FindFailovers(incident, &use);
    ++counts[rule].holds;
    if (Signature(without) == answer) continue;
    ++counts[rule].decides;
    counts[rule].prevents += is_false && is_false(without) ? 1 : 0;
  }
}

void JudgeLoss(const TrueRun& run, WriteLoss said, TruthVerdict& verdict) {
  if (run.writes_lost < 0) return;
  verdict.loss = said;
  verdict.wrong_loss = said == (run.writes_lost > 0 ? WriteLoss::kNone : WriteLoss::kLost);
  if (!verdict.wrong_loss) return;
  verdict.false_statements.push_back(
      fmt::format("data: {} acknowledged writes were lost", run.writes_lost));
}

void JudgeFailovers(const TrueRun& run, const Incident& incident,
                    const std::vector<Failover>& failovers, bool whole, TruthVerdict& verdict) {
  TruthJudge judge(run, incident, verdict);
  judge.JudgeNodes();
  for (const Failover& failover : failovers) judge.Judge(failover);
  if (!whole) return;
  judge.JudgeOmissions();
  for (const Failover* last : LastOfShards(incident, failovers)) judge.JudgeEnd(*last);
}

std::vector<TruthVerdict> JudgeExplanations(const TrueRun& run, const RunLogs& logs, uint64_t seed,
                                            uint32_t cut, RuleCounts* rules) {
  using Missing = LogVariant::Missing;
  Prng random(seed + (uint64_t{cut} << 32));
  std::vector<TruthVerdict> verdicts;
  for (const LogVariant::Release release : LogVariant::kReleases) {
    for (const Missing missing : {Missing::kNothing, Missing::kNodes, Missing::kBeginnings,
                                  Missing::kEnds, Missing::kLines}) {
      if (missing == Missing::kNothing ? cut > 0 : release >= LogVariant::Release::kNorn5) continue;
      const LogVariant variant{release, missing, random.OneIn(2)};
      verdicts.push_back(JudgeLogs(run, logs, variant, random, rules));
    }
  }
  if (run.wrong_clocks || cut > 0) return verdicts;
  for (const bool whole : {true, false})
    verdicts.push_back(JudgeRecorded(run, whole, random, rules));
  return verdicts;
}

}  // namespace norn::scenarios
