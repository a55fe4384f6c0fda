#pragma once
// The failovers of an incident, and those that should have been: which primary was gone, what its replicas did about it, who voted how.
// Logs are incomplete: what no line proves is not known, and said to be.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "net/status/model/outage.h"
#include "scenarios/tools/explain/evidence.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

// A replica's request for votes, one epoch of it. Votes are indexes of Incident::events.
struct Attempt {
  size_t candidate = 0;
  uint64_t epoch = 0;         // 0: not known
  uint64_t config_epoch = 0;  // of the shard, which tells shards apart; 0: not known
  int64_t asked_ns = 0;
  bool told = false;  // by the candidate; otherwise `asked_ns` is when the first voter answered
  std::vector<size_t> granted = {};
  std::vector<size_t> denied = {};
  bool won = false;
  bool lost = false;  // by the candidate's own log; two may win in a row
};

// Its evidence points into the incident.
struct Failover {
  static constexpr int64_t kNever = INT64_MAX;

  enum class Outcome : uint8_t {
    kNotKnown,
    kTookOver,  // `winner` did
    kProbably,  // `winner` did, unless the lines have another cause
    kReturned,  // the old primary serves its slots again
    kNobody,    // no replica that is known did until `until_ns`
  };

  size_t primary = Incident::kNoNode;  // the old one; kNoNode: not known
  std::string address = {};            // of the old one, as its replicas log it; "": not known
  bool guessed = false;                // it may have been another node than `primary`
  bool requested = false;              // a user asked a replica to take over
  bool manual = false;                 // and its primary was not known to be gone then
  bool by_role = false;  // only the role of the winner's later lines shows that it took over
  bool failed = false;   // a line proves that it failed; a lost connection does not
  int64_t alive_ns = INT64_MIN;    // the last sign that it was there
  int64_t lost_ns = kNever;        // the first sign that it was gone
  bool begin_known = false;        // that sign is the beginning itself
  int64_t declared_ns = kNever;    // a majority says that it has failed
  int64_t doubted_ns = INT64_MIN;  // until then it may have served in spite of these signs
  int64_t served_ns = kNever;      // its slots have a primary again
  bool end_known = false;          // at that time; otherwise by then
  Outcome outcome = Outcome::kNotKnown;
  size_t winner = Incident::kNoNode;  // of kReturned: the old primary
  bool never_replaced = false;        // of kReturned; otherwise a replica may have led in between
  int64_t until_ns = kNever;
  int64_t closed_ns = kNever;         // later events belong to another failover
  int64_t seen_again_ns = kNever;     // the others reached the old primary again
  bool lost_slots = false;            // and it had no slots then
  std::vector<size_t> replicas = {};  // that followed it then, as far as known
  std::vector<size_t> unsure = {};    // of these, those that may have had another primary by then
  std::vector<Attempt> attempts = {};
  std::optional<Evidence> data = {};  // with which the winner took over; nullopt: not known
  std::vector<Evidence> causes = {};
  std::vector<Evidence> evidence = {};  // all that the above is concluded from
  // The beginning of the outage, by the definition that the status uses.
  net::status::OutageBegin begin = {};
  const Incident::Event* account = nullptr;  // the kTimesOutage that the status shows, if logged

  // Tells whether the lines show an outage. A takeover alone may have been a handover.
  bool has_outage() const { return !manual && failed; }
  bool is_takeover() const {
    return outcome == Outcome::kTookOver || outcome == Outcome::kProbably;
  }
  bool lost_data() const {
    return data && (data->claim == Claim::kNoData || data->claim == Claim::kOldData);
  }
  bool HasReplica(size_t node) const { return std::ranges::count(replicas, node) > 0; }
  bool HasAsked(size_t node) const {
    return std::ranges::count(attempts, node, &Attempt::candidate) > 0;
  }
  int64_t from_ns() const { return std::min(lost_ns, declared_ns); }
  // Returns since when the lines of the failure prove that its slots had no primary. `begin` may be earlier.
  int64_t outage_ns() const { return std::max(from_ns(), doubted_ns); }
  // Returns until when lines tell of it. Without a winner that is the present.
  int64_t to_ns() const {
    if (outcome == Outcome::kNotKnown) return std::min(seen_again_ns, closed_ns);
    return manual ? std::min(served_ns, closed_ns) : served_ns;
  }
};

// For counting what rules decide.
struct RuleUse {
  std::string_view left_out = {};
  std::set<std::string_view> held = {};  // the rules that found something
};

// In the order of their times.
std::vector<Failover> FindFailovers(const Incident& incident, RuleUse* use = nullptr);

// Returns what is known of the data of a replica outside a cluster, which that line makes a primary.
Failover PromotionAt(const Incident& incident, const RoleBook& roles, const Incident::Event& told);

// Returns the line in which a node that logged the cluster as down with the verdict logs it as up again, or null.
const Incident::Event* UpAgainAfter(const Incident& incident, const Failover& failover);

// Tells whether a line shows that the replica missed the primary or tried to replace it. Otherwise it is only known to have followed
// that primary at an earlier time.
bool TookPart(const Incident& incident, const Failover& failover, size_t replica);

// Returns of each shard the last one that has begun by that time: what has become of its slots.
std::vector<const Failover*> LastOfShards(const Incident& incident,
                                          const std::vector<Failover>& failovers,
                                          int64_t at_ns = Failover::kNever);

}  // namespace norn::scenarios
