#pragma once
// Turn: one node's promise to the node that makes the next change. A proposer collects the promises of all nodes that it reaches, at
// least a majority of the votes, and merges their states; only then does it compute its change. This is the first phase of Paxos
// (Lamport, "Paxos Made Simple"), with a lease against duels.
//
//   T1  A node promises a version at most once, and only above all that it has promised or seen. It stores that. So a change wins over
//       every change that began to spread before, also one that was never acknowledged.
//   T2  While a promise holds, no other node gets one. So two changes of one user build on each other.
//   T3  A promise ends early if its holder seems dead or this node restarts. If a later version overtakes it then, this node no longer
//       counts toward the holder's majority, so the lost change is not acknowledged.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "engine/base/time.h"

namespace norn::shared_config {

class Turn {
 public:
  // The highest version that was promised or seen.
  uint64_t clock() const { return clock_; }
  // Empty: no promise holds.
  std::string_view holder(Instant now) const { return now < until_ ? holder_ : std::string_view(); }

  void See(uint64_t version) { clock_ = version > clock_ ? version : clock_; }

  // Returns whether `node` has the promise. Asking again for the same version does no harm.
  bool Promise(std::string_view node, uint64_t version, Instant now, Duration lease) {
    const std::string_view holds = holder(now);
    if (holds == node && version == version_) return true;
    if (version <= clock_ || (!holds.empty() && holds != node)) return false;
    holder_ = node;
    clock_ = version_ = version;
    until_ = now + lease;
    return true;
  }

  // `node` is done with its versions up to this one. Requires: this node has merged what they changed.
  void Finish(std::string_view node, uint64_t version) {
    if (node != holder_ || version < version_) return;
    if (clock_ == version_) kept_.push_back(version_);
    if (kept_.size() > kKeptMax) kept_.pop_front();
    holder_.clear();
    End();
  }
  // Tells whether no later version got its turn here before the change of this one arrived (T3).
  bool Kept(uint64_t version) const {
    return clock_ <= version || std::ranges::find(kept_, version) != kept_.end();
  }
  void End() { until_ = Instant::Past(); }

 private:
  static constexpr size_t kKeptMax = 64;

  std::deque<uint64_t> kept_;  // the latest promises that their holders finished
  uint64_t clock_ = 0;
  std::string holder_;
  uint64_t version_ = 0;
  Instant until_ = Instant::Past();
};

}  // namespace norn::shared_config
