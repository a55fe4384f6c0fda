#pragma once
// The log lines that explain a slow or missing failover: why this replica does not take over, and when this node stood still. An
// ordinary failover is over before any of them is due, and a long outage repeats them once a minute. `norn-sim explain` reads them.
//
// Pure; executor 0. Decides nothing.

#include <cstdint>

#include "engine/base/time.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/vote/election.h"

namespace norn::cluster {

class FailoverLog {
 public:
  explicit FailoverLog(MemberContext& context) : context_(context) {}

  // Logs a long gap since the last step. Called before `last_step` is advanced.
  void NotePause(Instant now);
  // Called before the election's step, with the same facts.
  void Step(const SelfFacts& facts, Instant now);
  // Logs the first denial of each reason in a slow election as a notice, and the others verbosely.
  void OnDenial(const BallotDenial& denial, Instant now);

 private:
  friend struct StateFields;
  // Tells whether this node's primary has been marked failed for longer than a failover takes.
  bool IsOverdue(Instant now) const;

  MemberContext& context_;
  Obstacle obstacle_ = Obstacle::kNone;  // the last one logged
  Instant logged_at_ = Instant::Past();
  uint32_t denials_ = 0;  // a bit for each DenialReason that was a notice since
  bool caught_up_ = false;
};

}  // namespace norn::cluster
