// For each replica that did not take over, or not at once: what it did.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/rules.h"
#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios {
namespace inference {
namespace {

class Investigation {
 public:
  Investigation(const Incident& incident, const RoleBook& roles, const Failover& failover)
      : incident_(incident), failover_(failover), roles_(roles) {}

  std::vector<std::string> Answers() {
    std::vector<std::string> all;
    std::vector<size_t> bystanders;
    for (const size_t replica : failover_.replicas) {
      said_.clear();
      const bool won = replica == failover_.winner;
      if (!won && !(failover_.manual && replaced_)) AddWhyNot(replica);
      if (won && failover_.outcome != Outcome::kProbably) AddAttempts(replica);
      if (said_.empty()) continue;
      all.push_back(fmt::format(fmt::runtime(won        ? "Why did {} not take over at once?"
                                             : settled_ ? "Why did {} not take over?"
                                                        : "What did {} do?"),
                                Name(replica)));
      for (const std::string& sentence : said_) all.push_back("- " + sentence);
      if (!won && failover_.primary != kNoNode && !failover_.guessed &&
          !failover_.HasAsked(replica) && !TookPart(incident_, failover_, replica))
        bystanders.push_back(replica);
    }
    if (!bystanders.empty()) {
      all.push_back(fmt::format("No line proves that {} still followed {} then.",
                                NamesText(incident_, bystanders), Name(failover_.primary)));
    }
    return all;
  }

 private:
  template <typename... Args>
  void Say(fmt::format_string<Args...> format, Args&&... args) {
    said_.push_back(fmt::format(format, std::forward<Args>(args)...));
  }
  std::string Name(size_t node) const { return NameOf(incident_, node); }
  std::string Clock(int64_t at_ns) const { return ClockText(incident_, at_ns); }

  void AddWhyNot(size_t replica) {
    if (settled_ && !failover_.HasAsked(replica) && WasAway(replica)) return;
    const Event* plan = nullptr;
    std::set<Reason> reasons;
    for (const Event& event : incident_.Between(failover_.from_ns(), failover_.to_ns())) {
      if (event.node != replica) continue;
      if (event.kind == Kind::kPlansElection && !failover_.HasAsked(replica)) plan = &event;
      if (event.kind == Kind::kCannotElect && RowOf(event.reason).forbids &&
          reasons.insert(event.reason).second &&
          std::ranges::count(failover_.causes, &event, &Evidence::line) == 0)
        Say("It was not allowed to ask for votes{}.", ReasonText(event.reason));
    }
    AddAttempts(replica);
    const std::string winner = Name(failover_.winner);
    if (failover_.outcome == Outcome::kReturned) return Say("{} came back first.", winner);
    if (replaced_ && (failover_.requested || !failover_.failed))
      return Say("{} took over instead.", winner);
    if (replaced_ && plan == nullptr) return Say("{} was faster.", winner);
    if (replaced_) {
      return Say("{} was faster: {} would have asked for votes at {} ({}).", winner, Name(replica),
                 Clock(plan->at_ns + plan->amount * 1'000'000), plan->details);
    }
    const bool explained =
        std::ranges::count(failover_.causes, Claim::kWhyNoTakeover, &Evidence::claim) > 0;
    if (settled_ && said_.empty() && !explained)
      Say("It did not ask for votes, and its log does not say why{}.", ReasonText(Reason::kSilent));
  }

  // Tells whether the replica was not there itself until the end.
  bool WasAway(size_t replica) {
    const int64_t known_ns = std::min(failover_.declared_ns, failover_.to_ns());
    const Event* const last = incident_.LastUntil(known_ns, [replica](const Event& event) {
      return event.IsLineOf(replica) ||
             (event.about == replica && (event.is_verdict() || event.kind == Kind::kSeesAgain));
    });
    if (last == nullptr) return false;
    if (last->node == replica) {
      const bool gone = last->at_ns < failover_.from_ns() &&
                        last->Is({Kind::kStopped, Kind::kCrashed, Kind::kLastSign});
      if (gone)
        Say("Its log has no line after {}: it was down, or that part is missing.",
            Clock(last->at_ns));
      return gone;
    }
    if (!last->is_verdict()) return false;
    const auto later = incident_.Between(last->at_ns + 1, failover_.to_ns());
    const auto back = std::ranges::find_if(later, [replica](const Event& event) {
      return By(replica, Kind::kStarted)(event) || About(replica, Kind::kSeesAgain)(event);
    });
    Say("It had been declared failed itself, by {}{}.", Clock(last->at_ns),
        back == later.end() ? "" : ", and was back at " + Clock(back->at_ns));
    return back == later.end();
  }

  void AddAttempts(size_t replica) {
    const std::vector<Attempt>& attempts = failover_.attempts;
    for (auto at = attempts.begin(); at != attempts.end(); ++at) {
      if (at->candidate != replica || at->won) continue;
      const auto next = std::ranges::find(at + 1, attempts.end(), replica, &Attempt::candidate);
      const std::string votes = VotesOf(*at);
      Say("It asked for votes {} {}{}{}{}{}.", at->told ? "at" : "by", Clock(at->asked_ns),
          at->epoch == 0 ? "" : fmt::format(", epoch {}", at->epoch),
          at->lost ? ", and did not win" : "", votes.empty() ? "" : ": ", votes);
      AddEnd(*at, next != attempts.end() ? next->asked_ns : failover_.closed_ns);
    }
  }

  // Without the voters' logs, the candidate's own says how the attempt ended.
  void AddEnd(const Attempt& attempt, int64_t until_ns) {
    const Event *count = nullptr, *end = nullptr;
    std::set<size_t> rivals;
    for (const Event& event : incident_.Between(attempt.asked_ns - kNewsNs, until_ns)) {
      const bool asks = event.kind == Kind::kCallsElection;
      if (asks && event.epoch == attempt.epoch && !event.line.empty()) rivals.insert(event.node);
      if (event.node != attempt.candidate || event.at_ns < attempt.asked_ns) continue;
      if (asks && event.epoch > attempt.epoch) break;
      if (event.kind == Kind::kCountsVotes) count = &event;
      const bool ends = event.reason == Reason::kHopeless || event.reason == Reason::kOvertaken ||
                        event.reason == Reason::kExpired;
      // The end of the attempt before it may have the same time.
      if (ends && end == nullptr && (event.epoch == 0 || event.epoch >= attempt.epoch))
        end = &event;
    }
    rivals.erase(attempt.candidate);
    if (count)
      Say("The last count was {} of the {} votes that it needed.", count->amount, count->of);
    if (!rivals.empty()) {
      Say("{} asked in the same epoch, and a primary has one vote in each epoch.",
          NamesText(incident_, {rivals.begin(), rivals.end()}));
    }
    if (end) Say("It gave up that attempt at {}{}.", Clock(end->at_ns), ReasonText(end->reason));
  }

  // Names each voter once, by its last answer: a norn voter may deny a vote, and grant it later in the same epoch.
  std::string VotesOf(const Attempt& attempt) const {
    std::map<size_t, std::string> answers;  // by voter
    for (const size_t vote : attempt.denied)
      answers[incident_.events[vote].node] =
          " denied it" + ReasonText(incident_.events[vote].reason);
    for (const size_t vote : attempt.granted) {
      const Event& event = incident_.events[vote];
      answers[event.node] =
          event.at_ns > attempt.asked_ns + kNewsNs ? " voted late" : " voted for it";
    }
    // Where a replica won at once, the majority was there.
    const bool asks_why = attempt.lost && failover_.served_ns - kNewsNs > attempt.asked_ns;
    for (size_t node = 0; node < incident_.nodes.size() && asks_why; ++node) {
      if (node != failover_.primary && node != attempt.candidate &&
          roles_.RoleOf(node, attempt.asked_ns) == Role::kPrimary)
        answers.try_emplace(node, roles_.FirstLineOf(node) <= attempt.asked_ns
                                      ? " logged no answer"
                                      : " left no log of that time");
    }
    std::map<std::string, std::vector<size_t>, std::greater<>> voters;  // by answer
    for (const auto& [node, answer] : answers) voters[answer].push_back(node);
    std::string text;
    for (const auto& [answer, nodes] : voters)
      text += (text.empty() ? "" : "; ") + NamesText(incident_, nodes) + answer;
    return text;
  }

  const Incident& incident_;
  const Failover& failover_;
  const RoleBook& roles_;
  const bool replaced_ = failover_.outcome == Outcome::kTookOver;
  // It is known that the other replicas did not take over.
  const bool settled_ =
      failover_.outcome != Outcome::kNotKnown && failover_.outcome != Outcome::kProbably;
  std::vector<std::string> said_;  // of the replica at hand
};

}  // namespace
}  // namespace inference

std::vector<std::string> AnswersOf(const Incident& incident, const RoleBook& roles,
                                   const Failover& failover) {
  return inference::Investigation(incident, roles, failover).Answers();
}

}  // namespace norn::scenarios
