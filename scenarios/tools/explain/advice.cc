#include "scenarios/tools/explain/advice.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>

#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios {
namespace {

using Event = Incident::Event;
using Kind = Incident::Kind;
using Outcome = Failover::Outcome;

class Adviser {
 public:
  Adviser(const Incident& incident, const Failover& failover)
      : incident_(incident), failover_(failover) {}

  std::vector<std::string> Advise() {
    // Slots that are served need nothing, and what is not known is for the logs that are missing.
    const bool refused = Has(Reason::kOldSlots) && !IsSolved();
    if (refused) AddOldSlots();
    if (failover_.outcome != Outcome::kNobody || failover_.replicas.empty()) return advice_;
    if (failover_.manual && !refused) return advice_;
    AddOldPrimary();
    if (!refused) AddPromotion();
    return advice_;
  }

 private:
  bool IsSolved() const {
    return failover_.outcome == Outcome::kTookOver || failover_.outcome == Outcome::kReturned ||
           failover_.outcome == Outcome::kProbably;
  }

  bool Has(Reason reason) const {
    return std::ranges::any_of(incident_.events, [&](const Event& event) {
      const size_t replica = event.kind == Kind::kDeniesVote ? event.about : event.node;
      return event.reason == reason && event.at_ns >= failover_.from_ns() &&
             std::ranges::find(failover_.replicas, replica) != failover_.replicas.end();
    });
  }

  // "redis-cli -h 192.0.2.1 -p 6379 CLUSTER NODES"
  std::string Command(size_t node, std::string_view command) const {
    const std::string& address = incident_.nodes[node].address;
    const size_t colon = address.rfind(':');
    if (address.empty() || colon == std::string::npos) {
      return fmt::format(
          "redis-cli -h HOST -p PORT {} (with the address of {}, which these logs do not say)",
          command, incident_.nodes[node].name);
    }
    const std::string host = address.substr(0, colon);
    return fmt::format("redis-cli {}-p {} {}", host.empty() ? "" : "-h " + host + " ",
                       address.substr(colon + 1), command);
  }

  // The process has ended and did not start again: it says so itself, or its port refuses connections.
  bool IsGone(size_t primary) const {
    if (primary == Incident::kNoNode) return false;
    bool gone = false;
    for (const Event& event : incident_.events) {
      if (event.node == primary) {
        gone = event.kind == Kind::kStopped || event.kind == Kind::kCrashed;
      } else if (event.kind == Kind::kCannotReachPrimary && event.at_ns >= failover_.from_ns() &&
                 event.details.find("refused") != std::string::npos &&
                 std::ranges::find(failover_.replicas, event.node) != failover_.replicas.end()) {
        gone = true;
      } else if (event.kind == Kind::kSeesAgain && event.about == primary) {
        gone = false;
      }
    }
    return gone;
  }

  void AddOldPrimary() {
    const size_t primary = failover_.primary;
    if (primary == Incident::kNoNode) return;
    const Incident::Node& node = incident_.nodes[primary];
    advice_.push_back(fmt::format(
        "Start {}{} again, if it is still down. Condition: it has its data on disk (an append-only "
        "file or a recent snapshot). Price: its replicas copy what it loads, so if it starts "
        "empty, their data is deleted too. Save theirs first: {}",
        node.name,
        node.address.empty() || node.address == node.name ? "" : " (" + node.address + ")",
        Command(failover_.replicas.front(), "BGSAVE") + ", and copy the file."));
  }

  void AddOldSlots() {
    const size_t replica = failover_.replicas.front();
    std::string slot = "the slot";
    for (const Event& event : incident_.events) {
      if (event.reason == Reason::kOldSlots && !event.details.empty() &&
          event.details.find_first_not_of("0123456789") == std::string::npos) {
        slot = "slot " + event.details;
      }
    }
    advice_.push_back(fmt::format("First find out which node owns {} (it changes nothing): {}",
                                  slot, Command(replica, "CLUSTER NODES")));
    advice_.push_back(
        fmt::format("If it is the failed primary, there is no new one, and {} holds the only copy "
                    "of the data: never send it "
                    "CLUSTER REPLICATE or CLUSTER RESET. CLUSTER FAILOVER TAKEOVER on it then ends "
                    "the outage, once the old "
                    "primary is down for good; these logs do not prove that. Price: the writes "
                    "that it had not received, and if the old "
                    "primary still lives, both take writes, and those of one are lost.",
                    incident_.nodes[replica].name));
    advice_.push_back(
        "From Valkey 7.2.10, 8.0.5 and 8.1.2 on the voters tell the replica, and its next attempt "
        "wins.");
  }

  // The replica with the data, by a command that needs less than an election.
  void AddPromotion() {
    const size_t replica = failover_.replicas.front();
    const std::string& name = incident_.nodes[replica].name;
    const bool too_old = Has(Reason::kDataTooOld);
    const bool no_votes = Has(Reason::kNoMajority) || Has(Reason::kExpired);
    if (!too_old && !no_votes) return;
    const bool proved = failover_.replicas.size() == 1 && incident_.all_nodes &&
                        IsGone(failover_.primary) && !Has(Reason::kNoData);
    if (!proved) return AddQuestion();
    advice_.push_back(fmt::format(
        "If {} cannot be started again: {}. Price: the writes that {} had not received{}.",
        incident_.nodes[failover_.primary].name,
        Command(replica, too_old ? "CLUSTER FAILOVER FORCE" : "CLUSTER FAILOVER TAKEOVER"), name,
        too_old
            ? ""
            : "; there is no vote, so the old primary must stay down until it can see the others"));
  }

  void AddQuestion() {
    advice_.push_back(fmt::format(
        "Promoting a replica manually can lose writes, and these logs do not prove that it is "
        "safe. Find out the present state first (it changes nothing): {}. Then run explain "
        "again with that output beside the logs.",
        Command(failover_.replicas.front(), "CLUSTER NODES")));
  }

  const Incident& incident_;
  const Failover& failover_;
  std::vector<std::string> advice_;
};

}  // namespace

std::vector<std::string> AdviceOf(const Incident& incident, const Failover& failover) {
  return Adviser(incident, failover).Advise();
}

}  // namespace norn::scenarios
