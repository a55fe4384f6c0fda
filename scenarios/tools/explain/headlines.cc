// What each failover comes to: what happened, and what holds at the end of the logs.

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/rules.h"
#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios {
namespace inference {
namespace {

using Basis = net::status::OutageBegin::Basis;

class Headlines {
 public:
  Headlines(const Incident& incident, const Failover& failover)
      : incident_(incident), one_(failover) {}

  std::string Headline() const {
    if (one_.by_role) {
      return fmt::format(
          "{}{} most likely took over: it was a replica, and is a primary by {}. So is a replica "
          "that was reset; CLUSTER NODES would settle it.",
          one_.failed ? Failed() + ". " : "", winner_, served_);
    }
    if (one_.outcome == Outcome::kTookOver && !one_.has_outage()) return WithoutFailure();
    const std::string replicas =
        one_.replicas.empty() ? "a replica" : NamesText(incident_, one_.replicas);
    if (one_.manual && !one_.is_takeover()) {
      return fmt::format("{} was to take over from {} at a user's request{}.", replicas, old_,
                         one_.outcome == Outcome::kNobody
                             ? ", and did not by " + Clock(one_.until_ns)
                             : ". Whether it did is not known: " + Missing());
    }
    switch (one_.outcome) {
      case Outcome::kTookOver:
        return fmt::format("{}, and {} took over{}{}{}.", Failed(), winner_,
                           one_.requested ? " at a user's request" : "",
                           guessed_ ? ", most likely in its place" : "",
                           one_.end_known ? Length(": its slots had no primary") : Undated());
      case Outcome::kProbably:
        return fmt::format(
            "{}, and {} most likely took over: it got a vote, and the cluster was up again at {}. "
            "Its log would settle "
            "it.",
            Failed(), winner_,

            served_);
      case Outcome::kReturned:
        return fmt::format("{}, and {}came back{}: {}no replica took over{}.", Failed(),
                           one_.failed ? "" : old_ + " ", one_.end_known ? "" : " by " + served_,
                           one_.never_replaced ? "" : "most likely ",
                           one_.end_known ? Length(", and its slots were not served") : "");
      case Outcome::kNobody:
        return fmt::format(
            "{}{}{} did not take over by {}, where {}.", Failed(),
            one_.failed ? ", and " + replicas : " and",
            one_.guessed && one_.declared_ns != kNever ? ", most likely of that shard," : "",
            Clock(one_.until_ns), one_.replicas.size() == 1 ? "its log ends" : "their logs end");
      case Outcome::kNotKnown:
        break;
    }
    return Failed() + ". " + NotKnown();
  }

  // Later lines than those of the failover may change what it came to.
  void SetState(Episode& episode) const {
    const auto set = [&](Episode::State state, const std::string& text) {
      episode.state = state;
      episode.now = Slots() + ": " + text + ".";
    };
    using State = Episode::State;
    if (one_.winner != kNoNode) {
      const Event* const last = incident_.LastUntil(
          kNever, [this](const Event& event) { return event.IsLineOf(one_.winner); },
          one_.served_ns);
      if (last != nullptr && last->Is({Kind::kStopped, Kind::kCrashed})) {
        return set(State::kNotKnown, fmt::format("served from {} on, until {} at {}", served_,
                                                 LifeSentence(*last, winner_), Clock(last->at_ns)));
      }
      return set(
          State::kServed,
          fmt::format("{}served {}{}since {}, by {}",
                      one_.outcome == Outcome::kProbably ? "most likely " : "",
                      one_.has_outage() ? "again " : "",
                      one_.end_known || one_.outcome == Outcome::kProbably ? "" : "at the latest ",
                      served_, winner_));
    }
    for (const auto& [node, listing] : incident_.listed) {
      if (one_.HasReplica(node) && !listing.slots.empty() && listing.answers())
        return set(State::kServed,
                   "served by " + NameOf(incident_, node) + ", as CLUSTER NODES shows");
    }
    if (const Event* const up = UpAgainAfter(incident_, one_)) {
      return set(State::kServed,
                 fmt::format("most likely served again since {}, when {} logged the cluster as up",
                             Clock(up->at_ns), NameOf(incident_, up->node)));
    }
    const bool gone = one_.failed || one_.requested ||
                      std::ranges::count(one_.causes, Claim::kWhyGone, &Evidence::claim) > 0;
    if (one_.outcome == Outcome::kNobody && gone)
      return set(State::kDown,
                 "no primary since " + Clock(std::min(one_.from_ns(), one_.begin.at_ns)));
    if (one_.seen_again_ns == kNever)
      set(State::kNotKnown, "these logs do not say whether there is a primary");
  }

  // Returns what the headline leaves out.
  std::vector<std::string> Remarks() const {
    std::vector<std::string> remarks;
    if (one_.has_outage() && one_.end_known && incident_.has_times) {
      for (std::string text : {Parts(), Beginning(), StatusDiffers()}) {
        if (!text.empty()) remarks.push_back(std::move(text));
      }
    }
    const bool all_logs = incident_.nodes.size() > 2 &&
                          std::ranges::none_of(incident_.nodes, [](const Incident::Node& node) {
                            return node.sources.empty();
                          });
    if (one_.outcome == Outcome::kNobody && !one_.manual && !incident_.all_nodes && !all_logs)
      remarks.emplace_back("Whether the shard has other replicas is not known from these logs.");
    if (one_.outcome == Outcome::kNotKnown && one_.replicas.empty() && one_.declared_ns != kNever &&
        !has_log_ && incident_.nodes[one_.primary].slots.empty() && one_.seen_again_ns == kNever &&
        std::ranges::count(incident_.Between(one_.declared_ns, one_.declared_ns + kClockNs),
                           Kind::kClusterDown, &Event::kind) == 0) {
      remarks.emplace_back(
          "No node logs the cluster as down with that verdict, so it may have been a replica.");
    }
    return remarks;
  }

 private:
  std::string Clock(int64_t at_ns) const { return ClockText(incident_, at_ns); }

  std::string Slots() const {
    const Event* const serves = incident_.LastUntil(kNever, By(one_.winner, Kind::kServesSlots));
    if (serves != nullptr) return "Slots " + serves->details;
    const bool guessed = guessed_ && !one_.replicas.empty() && one_.outcome != Outcome::kProbably;
    for (const size_t node : {one_.winner, guessed ? kNoNode : one_.primary}) {
      if (node != kNoNode && !incident_.nodes[node].slots.empty())
        return "Slots " + incident_.nodes[node].slots;
    }
    if (named_ && !guessed) return "The slots of " + old_;
    return "The shard of " +
           (one_.winner != kNoNode ? winner_ : NamesText(incident_, one_.replicas));
  }

  // A lost connection alone does not prove a failure.
  std::string Failed() const {
    if (one_.failed && !named_) return "A primary failed (these logs do not name it)";
    // Only an address says which one.
    if (one_.failed && guessed_ && one_.declared_ns == kNever)
      return fmt::format("A primary failed (most likely {})", old_);
    if (one_.failed) return old_ + " failed";
    const bool lost = std::ranges::any_of(incident_.At(one_.lost_ns), &Event::is_loss);
    return fmt::format("{} {} {}", NamesText(incident_, one_.replicas),
                       lost ? "lost the connection with" : "tried to replace", old_);
  }

  // Tells of a takeover where no line says that the primary had failed.
  std::string WithoutFailure() const {
    const std::string from = guessed_ ? ", most likely from " + old_ + "," : " from " + old_;
    const std::string span = SpanText(one_.served_ns - one_.from_ns());
    const bool timed = one_.end_known && incident_.has_times;
    if (one_.manual)
      return fmt::format("{} took over{} at a user's request{}.", winner_, from,
                         timed ? ", in " + span : "");
    if (one_.account != nullptr) {
      return fmt::format("{} took over{} {}: {}.", winner_, from,
                         timed ? "in " + SpanText(one_.served_ns - one_.begin.at_ns) + ", " +
                                     std::string(CountedFrom(one_.begin.basis))
                               : "by " + served_,
                         one_.account->details);
    }
    if (one_.requested) {
      return fmt::format("{} could not reach its primary, and took over{} at a user's request{}.",
                         winner_, from, timed ? " " + span + " later" : "");
    }
    return fmt::format(
        "{} took over{} {} {}. These logs do not say whether that was after a failure or on "
        "request{}.",
        winner_, from, one_.end_known ? "at" : "by", served_,
        one_.end_known || !one_.attempts.empty() ? "" : ", such as a move of all its slots");
  }

  std::string Length(std::string_view lead) const {
    const int64_t span_ns = one_.served_ns - one_.begin.at_ns;
    if (!incident_.has_times) return "";
    if (one_.begin.basis == Basis::kFailure)
      return fmt::format("{} for {}", lead, SpanText(span_ns));
    if (one_.begin.basis == Basis::kLastHeard)
      return fmt::format("{} for {}, {}", lead, SpanText(span_ns), CountedFrom(Basis::kLastHeard));
    if (span_ns >= kClockNs) return fmt::format("{} for at least {}", lead, SpanText(span_ns));
    return fmt::format(" at {}; these logs do not prove how long the outage lasted", served_);
  }

  std::string Undated() const {
    const Event* const up = UpAgainAfter(incident_, one_);
    const int64_t by_ns = std::min(up != nullptr ? up->at_ns : kNever, one_.served_ns);
    std::string text = fmt::format(" by {}; when exactly is not known", served_);
    if (!incident_.has_times) return text;
    return fmt::format("{}. {} {} after the first sign of the failure", text,
                       by_ns < one_.served_ns ? "The cluster was up again" : "That is",
                       SpanText(by_ns - one_.from_ns()));
  }

  // Says whose logs would say what these do not.
  std::string Missing() const {
    if (one_.replicas.empty()) return "the logs of its replicas would settle it";
    std::vector<size_t> missing = one_.replicas;
    std::erase_if(missing, [this](size_t node) { return !incident_.nodes[node].sources.empty(); });
    return fmt::format("{} of {} would settle it", missing.empty() ? "later lines" : "the log",
                       NamesText(incident_, missing.empty() ? one_.replicas : missing));
  }

  std::string NotKnown() const {
    const Event* const up = UpAgainAfter(incident_, one_);
    if (up != nullptr && up->at_ns < one_.seen_again_ns) {
      return fmt::format(
          "The cluster was up again {} after the verdict, so a replica most likely "
          "took over. Which one is not known: {}.",
          SpanText(up->at_ns - one_.declared_ns), Missing());
    }
    if (one_.seen_again_ns != kNever) {
      return fmt::format("It was reachable again at {}{} is not known: {}.",
                         Clock(one_.seen_again_ns),
                         one_.lost_slots ? ", without slots. Which node has them, if it had any,"
                                         : ". Whether a replica had taken over",
                         Missing());
    }
    // Also by a replica whose primary no line names.
    const bool asked = std::ranges::any_of(incident_.Since(one_.from_ns()), [](const Event& event) {
      return event.is_vote() || event.kind == Kind::kCallsElection;
    });
    return fmt::format("{}Whether a replica took over is not known: {}.",
                       asked ? "" : "No request for votes is logged. ", Missing());
  }

  std::string Parts() const {
    const auto won = std::ranges::find_if(
        one_.attempts, [](const Attempt& attempt) { return attempt.won && attempt.told; });
    if (won == one_.attempts.end() || won->asked_ns < one_.declared_ns || is_doubted_) return "";
    const int64_t wait_ns = one_.declared_ns - one_.begin.at_ns;
    std::string verdict = SpanText(wait_ns) + " until the verdict, ";
    if (one_.begin.basis == Basis::kFirstSign)
      verdict = wait_ns < kClockNs ? "an unknown time until the verdict, " : "at least " + verdict;
    return fmt::format(
        "It took {}{} until the request that won, and {} until the votes were there.", verdict,
        SpanText(won->asked_ns - one_.declared_ns), SpanText(one_.served_ns - won->asked_ns));
  }

  // Says what may have come before the time from which the outage is counted.
  std::string Beginning() const {
    if (is_doubted_) {
      return fmt::format(
          "The earlier signs do not prove that it was gone: it may have served until {}. "
          "If it did not, the outage lasted {}.",
          Clock(one_.begin.at_ns), SpanText(one_.served_ns - one_.from_ns()));
    }
    if (one_.begin.basis == Basis::kLastHeard) {
      return fmt::format(
          "No line shows the moment of the failure. {} was last heard at {}, and may have "
          "served until its next heartbeat was due.",
          old_, Clock(one_.begin.at_ns));
    }
    const bool begins_with_loss =
        std::ranges::any_of(incident_.At(one_.from_ns()), &Event::is_loss);
    // Redis and Valkey keep their connections open while they write a crash report.
    if (one_.begin.basis == Basis::kFailure) {
      return !begins_with_loss || one_.account != nullptr ||
                     incident_.HasLogAt(one_.primary, one_.from_ns())
                 ? ""
                 : "This counts from the lost connection. If the primary crashed, it may have "
                   "stopped answering a second or two earlier: its log would tell.";
    }
    if (begins_with_loss) return "";
    return "The outage began before this first sign: a node that stands still or is cut off is "
           "suspected only after cluster-node-timeout (15 s by default) without an answer.";
  }

  // One node has fewer signs than the logs of all, so the status may count from another one.
  std::string StatusDiffers() const {
    if (one_.account == nullptr) return "";
    const int64_t status_ns = one_.account->amount * 1'000'000;
    if (std::abs(one_.served_ns - one_.begin.at_ns - status_ns) < kClockNs) return "";
    return fmt::format("--status gives {} for this outage, from what {} alone saw of it.",
                       SpanText(status_ns), NameOf(incident_, one_.account->node));
  }

  const Incident& incident_;
  const Failover& one_;
  const bool named_ = one_.primary != kNoNode || !one_.address.empty();
  const bool guessed_ = named_ && one_.guessed;
  const bool has_log_ = one_.primary != kNoNode && !incident_.nodes[one_.primary].sources.empty();
  // The outage is counted from a later time than that of its first sign.
  const bool is_doubted_ = one_.begin.basis == Basis::kFirstSign &&
                           one_.begin.at_ns > one_.from_ns();
  const std::string old_ = OldPrimaryText(incident_, one_, "its primary");
  const std::string winner_ = NameOf(incident_, one_.winner);
  const std::string served_ = one_.served_ns == kNever ? "" : Clock(one_.served_ns);
};

// Tells whether a failure without a known takeover may have lost writes, or may yet. Only logs of all nodes show every takeover.
bool MayHideLoss(const Incident& incident, const Failover& failover) {
  // Only its own lines from before the failure show whether a primary that came back had restarted.
  const auto is_own = [&failover](const Event& event) { return event.IsLineOf(failover.primary); };
  if (failover.outcome == Outcome::kReturned)
    return !incident.LastUntil(failover.from_ns(), is_own);
  const auto lacks_log = [](const Incident::Node& node) {
    return node.sources.empty() || node.only_warnings || node.sources[0].ends_with(".rec");
  };
  const auto ends_it = [](const Event& event) {
    return event.is_connection() || event.Is({Kind::kClusterUp, Kind::kSeesAgain});
  };
  return failover.winner == kNoNode && !failover.manual &&
         (std::ranges::any_of(incident.nodes, lacks_log) ||
          std::ranges::none_of(incident.Since(failover.from_ns()), ends_it));
}

}  // namespace
}  // namespace inference

std::string HeadlineOf(const Incident& incident, const Failover& failover) {
  return inference::Headlines(incident, failover).Headline();
}

void AddDataAndCauses(const Incident& incident, const Failover& failover, Episode& episode) {
  const std::string winner = NameOf(incident, failover.winner);
  if (failover.is_takeover()) {
    episode.data =
        failover.data
            ? failover.data->text
            : fmt::format("With what data {} took over is not known: {} its log would tell.",
                          winner,
                          incident.nodes[failover.winner].sources.empty() ? "only" : "more of");
  }
  if (failover.lost_data()) {
    const std::string old = OldPrimaryText(incident, failover, "the old primary");
    const bool replaced = incident.LastUntil(
        Failover::kNever, inference::By(failover.primary, Incident::Kind::kHasCopied),
        failover.served_ns);
    episode.state = Episode::State::kDataLost;
    episode.now = fmt::format(
        "{} took over at {}, most likely with {}.", winner, ClockText(incident, failover.served_ns),
        failover.data->claim == Claim::kNoData ? "none of the data of its shard" : "old data");
    episode.steps.push_back(
        {fmt::format(
             fmt::runtime(replaced
                              ? "{} has copied that data since. Secure older snapshots and "
                                "backups. Count the keys that are left:"
                              : "Do not start {} before its data folder is copied: it would follow "
                                "{} and replace its data. Count the keys that are left:"),
             old, winner),
         CommandFor(incident, failover.winner, "DBSIZE")});
  }
  const Claim claim = failover.data ? failover.data->claim : Claim::kMayLackWrites;
  episode.data_unknown = failover.is_takeover() ? claim == Claim::kMayLackWrites
                                                : inference::MayHideLoss(incident, failover);
  if (claim == Claim::kLacksWrites) {
    episode.state = Episode::State::kDataLost;
    episode.now = fmt::format("{} took over at {}, without the last writes of its shard.", winner,
                              ClockText(incident, failover.served_ns));
  }
  for (const Evidence& cause : failover.causes) {
    episode.causes.push_back(cause.text);
    if (!cause.remedy.text.empty()) episode.steps.push_back(cause.remedy);
  }
}

Episode EpisodeOf(const Incident& incident, const RoleBook& roles, const Failover& failover,
                  bool last) {
  const inference::Headlines headlines(incident, failover);
  Episode episode{
      .at_ns = failover.from_ns(), .headline = headlines.Headline(), .failover = &failover};
  if (last) headlines.SetState(episode);
  if (episode.state != Episode::State::kServed && (last || failover.manual))
    episode.steps = AdviceOf(incident, failover);
  AddDataAndCauses(incident, failover, episode);
  episode.details = headlines.Remarks();
  for (std::string& line : AnswersOf(incident, roles, failover))
    episode.details.push_back(std::move(line));
  return episode;
}

}  // namespace norn::scenarios
