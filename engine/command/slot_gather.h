#pragma once
// Gathers the answers to one question from all slots of a cluster, while slots move and primaries fail.
//
// Each primary is asked for an explicit set of slots, and says which of them it has finished. The rest is asked again, by the routes
// of that moment. Of a slot that moves key by key, the source answers first and names the target, which is asked next. A key is at the
// target before it leaves the source, so this order misses none. Both may have the same key: the question must count it once.
//
//   G1  A complete result has each of the 16384 slots finished by exactly one answer.
//   G2  A node is invited to a slot only after the slot's owner has named it as the target.

#include <map>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/base/slot_set.h"
#include "engine/base/time.h"
#include "engine/command/peer_links.h"
#include "engine/env/env.h"

namespace norn {

// What one node is asked for in one round.
struct SlotRequest {
  SlotSet slots = {};
  SlotSet invited = {};  // of those: their owner sends keys to this node, as with ASKING
};

// What its answer covers. Slots that it was not asked for are ignored.
struct SlotCoverage {
  // Returns the coverage of an answer that is of no use.
  static SlotCoverage Failed(std::string why) { return {.failure = std::move(why)}; }
  static SlotCoverage Damaged() { return Failed("a node sent a damaged answer"); }

  SlotSet finished = {};
  std::map<SlotId, std::string> targets = {};  // of open slots: the node that has the rest
  std::string failure = {};                    // if set, the other fields are ignored
};

// The part of a gather that differs from command to command. It keeps the results.
class SlotQuestion {
 public:
  // Returns the call that asks `node`. It may run twice.
  virtual PeerLinks::Call CallFor(const std::string& node, const SlotRequest& request) = 0;
  // Takes the reply to such a call. An error ends the gather. May park.
  virtual absl::StatusOr<SlotCoverage> Take(const std::string& node, const SlotRequest& request,
                                            const std::string& reply) = 0;

  // False ends the gather with Cancelled, and stops the calls under way. May park.
  virtual bool IsWanted() { return true; }

  // For statistics: a further round begins; some slots have no owner, or their node gave no answer.
  virtual void OnRepeat() {}
  virtual void OnFailure() {}

 protected:
  ~SlotQuestion() = default;
};

struct GatherLimits {
  Instant deadline;   // of the whole gather, and of each call
  Duration patience;  // no round begins after so long without a finished slot; positive
  // Slots whose node fails are left out at once, and missing slots are no error.
  bool may_be_partial = false;
  const SlotSet* slots = nullptr;  // only these are asked for; null: all
};

// Returns a warning that says which slots are missing, or an empty one. Unavailable: says the same, if the result may not be
// partial. Other errors are those of SlotQuestion::Take. Requires that no token is held. Parks.
absl::StatusOr<std::string> GatherSlots(env::Env& env, OwnerLinks& links, SlotQuestion& question,
                                        const GatherLimits& limits);

}  // namespace norn
