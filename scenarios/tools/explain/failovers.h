#pragma once
// The failovers of an incident, and those that should have been: which primary was gone, what its replicas did about it, who voted how.
// Logs are incomplete: what no line proves is not known, and said to be.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// A replica's request for votes, one epoch of it. Votes are indexes of Incident::events.
struct Attempt {
  size_t candidate = 0;
  uint64_t epoch = 0;         // 0: not known
  uint64_t config_epoch = 0;  // of the shard, which tells shards apart; 0: not known
  int64_t asked_ns = 0;
  bool told =
      false;  // by the candidate itself; otherwise `asked_ns` is when the first voter answered
  std::vector<size_t> granted = {};
  std::vector<size_t> denied = {};
  bool won = false;
  bool lost =
      false;  // as the candidate's own log proves; another winner does not, for two may win in a row
};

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
  bool guessed = false;    // `primary` is the only one that is known to have failed then
  bool requested = false;  // a user asked a replica to take over
  bool manual = false;     // and its primary was not known to be gone then
  bool by_role = false;    // only the role of the winner's later lines shows that it took over
  bool failed = false;     // a line proves that it failed; a lost connection does not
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

  // Tells whether the lines show an outage. A takeover alone may have been a handover.
  bool has_outage() const { return !manual && failed; }
  int64_t from_ns() const { return lost_ns < declared_ns ? lost_ns : declared_ns; }
  // Returns since when its slots had no primary, at the latest.
  int64_t outage_ns() const { return from_ns() < doubted_ns ? doubted_ns : from_ns(); }
};

// In the order of their times.
std::vector<Failover> FindFailovers(const Incident& incident);

// Returns the line in which a node that logged the cluster as down with the verdict logs it as up again, or null.
const Incident::Event* UpAgainAfter(const Incident& incident, const Failover& failover);

// Tells whether a line shows that the replica missed the primary or tried to replace it. Otherwise it is only known to have followed
// that primary at an earlier time.
bool TookPart(const Incident& incident, const Failover& failover, size_t replica);

// Of each shard the last one: what has become of its slots.
std::vector<Failover> LastOfShards(const Incident& incident,
                                   const std::vector<Failover>& failovers);

}  // namespace norn::scenarios
