#pragma once
// How a norn node asks for its shard: as a replica whose primary failed, or as the primary itself after others were promised the
// shard and nobody took it (its reign is then below their ballots, and they would never grant it the lease again), or after it
// started again (election.h).
//
// The problem. K shards fail at once; each must have a primary again after one round of votes, not after K. Two replicas of one
// shard must not split the votes for long, and the one with less data must not win because it was quicker.
//
// The design. A ballot is a number for one shard: votes of different shards do not disturb each other. Numbers are also config
// epochs, so candidates of shards that failed together choose different ones (by the order of their shards). The replica with
// the best history begins at once, the next ones later, in case it cannot; that voters compare histories (voter.h, V4) makes it
// right, the delay makes it quick. The reports of the other replicas may be stale, so a replica ranks itself again when its delay
// ends, and after a lost ballot. Requests are repeated to those who have not voted, since many denials are for a moment only.
// Both sides save before they speak: a ballot has as long as such saves take here, and each that ends without an answer gives the
// next one twice the time.
//
//   C1  a ballot is greater than every epoch and promise seen, and durable (as the current epoch) before it is sent: a node
//       never asks twice with one number for two histories.
//   C2  won means: a majority of the votes for this ballot, this candidate, by one voter table; and its own voter agreed, which a
//       leader of the shard counts on (lease.h, L4). A primary without which there is no majority needs its own voter only (L6).
//   C3  a ballot is not won once a greater one is known to be promised in the shard: its winner would get no lease (V3), and
//       would only change its role twice.
//
// Pure; the view's current epoch is raised.

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

class Candidate {
 public:
  Candidate(Topology& view, const ElectionOptions& options, Prng random)
      : view_(view), options_(options), random_(random) {}

  void SetOptions(const ElectionOptions& options) { options_ = options; }

  // Why this node stands. kReplaceByHand: the primary, paused at `released`, agreed.
  enum class Mission : uint8_t { kNone, kReplaceFailed, kReplaceByHand, kRenew };

  // Sets what the next ballots say for V7 of voter.h.
  void ShowSet(uint64_t data_id, const SyncSet& set, bool accepts_loss) {
    request_.data_id = data_id;
    request_.set = set;
    request_.accepts_loss = accepts_loss;
  }
  // Every 10 to 100 ms, and after a change. `seen`: the greatest ballot known to be promised in this shard.
  ElectionActions Step(Mission mission, const SelfFacts& facts, LeaseStamp released, uint64_t seen,
                       Instant now);
  // True: won. `seen`: as for Step.
  bool OnVote(const BallotVote& vote, uint64_t seen, Instant now);
  void OnDenial(const BallotDenial& denial, Instant now);
  // A ballot is under way: it ends by votes or in time, even if nobody was heard for a moment.
  bool asks() const { return phase_ == Phase::kAsking; }
  // The ballot asked for or won last.
  uint64_t ballot() const { return ballot_; }
  // Another primary claimed the shard, or the mission ended otherwise.
  void Stop();
  // When Step has something to do next.
  Instant next_at() const;

 private:
  friend struct StateFields;
  enum class Phase : uint8_t { kIdle, kWaiting, kAsking };

  Duration Delay(Mission mission, const History& own, ElectionActions& actions);
  uint64_t FailedShardsBefore() const;
  ElectionActions Begin(Mission mission, const SelfFacts& facts, LeaseStamp released, uint64_t seen,
                        Instant now);
  void Ask(ElectionActions& actions, Instant now);
  void Retry(Instant now);
  bool Hopeless() const;

  Topology& view_;
  ElectionOptions options_;
  Prng random_;
  Phase phase_ = Phase::kIdle;
  Mission mission_ = Mission::kNone;
  Instant start_at_;
  Instant asked_at_;
  int timed_out_ = 0;  // ballots of this mission
  Instant repeat_at_;
  uint64_t ballot_ = 0;
  uint64_t seen_ = 0;
  bool outsider_ = false;  // a voter found it outside the in-sync set (V7)
  BallotRequest request_;
  std::set<NodeId> votes_;
  std::set<NodeId> refused_;  // for good, in this ballot
};

}  // namespace norn::cluster
