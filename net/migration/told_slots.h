#pragma once
// Keeps a replica's open slots (CLUSTER SETSLOT) equal to its primary's. The replication stream carries each SETSLOT; this class covers
// those that ran before the replica connected.
//
// Valkey lists its open slots in a full sync. A norn primary repeats them in the stream to each replica that connects; until then the
// replica keeps those that it has, since it may be elected at any moment, and afterwards it closes the others.
//
// Each SETSLOT makes a replica save nodes.conf. So if all connected replicas are norn nodes, one command names a set:
//
//     CLUSTER SETSLOT first MIGRATING|IMPORTING node SLOTS range ...
//     CLUSTER SETSLOT first STABLE SLOTS range ...
//
// Any other replica that reads it later ignores the arguments from SLOTS on. It is told slot by slot, because it has just connected.
//
// Executor 0; never parks. The caller carries out what the member asks for.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/flight/recorded_member.h"
#include "net/replication/replication.h"

namespace norn::net {

// Parses Valkey's aux field cluster-slot-states: "slot<source," or "slot>target," for each. Skips what is neither.
std::vector<cluster::OpenSlot> ParseSlotStates(std::string_view text);

class ToldSlots {
 public:
  // Both arguments must outlive this object.
  ToldSlots(cluster::RecordedMember& member, Replication& replication)
      : member_(member), replication_(replication) {}

  // ---- at a primary; `as_sets`: every connected replica accepts SETSLOT for sets ----
  // The slots that move key by key, to or from this shard.
  cluster::SlotSet OpenByKey() const;
  // Writes the commands that open those slots to the replication stream.
  void TellOpen(bool as_sets);
  // Writes the commands that close these slots, except for those that were given up by a whole-slot move.
  void TellClosed(cluster::SlotSet slots, bool as_sets);

  // ---- at a replica ----
  // Runs the primary's CLUSTER SETSLOT if it is for a set. False: it is not, and nothing has changed.
  bool RunOrderForSet(std::span<const std::string_view> args, Instant now);
  // Call when a full sync has replaced the data. If the member has not started yet, the next call applies the slot states.
  void OnCopy(std::string_view slot_states, Instant now);
  // The stream resumes under a new replication id, so the primary may have restarted. Deferred like OnCopy.
  void OnNewHistory(Instant now);
  // The primary's CLUSTER SETSLOT is about to run.
  void OnOrder(std::span<const std::string_view> args, Instant now);
  void Tick(Instant now);

 private:
  // `other` is empty for STABLE.
  void Tell(const cluster::SlotSet& slots, std::string_view state, std::string_view other,
            bool as_set);
  void NoteTold(SlotId slot, std::string_view state);
  void TakeUpCopy(Instant now);
  void UnbindUnclaimed(const cluster::ClusterNode& primary, Instant now);
  void NoteStream(Instant now);
  // Skips slots that were given up by a whole-slot move: the rules of slot_migration.h close them.
  void CloseAllBut(const cluster::SlotSet& kept);
  const cluster::ClusterNode* Primary();

  cluster::RecordedMember& member_;
  Replication& replication_;
  std::optional<std::string> copied_;   // slot states that wait for the member
  bool new_history_ = false;            // waits for the member too
  uint64_t stream_ = 0;                 // Replication::streams_followed
  Instant told_by_ = Instant::Never();  // by then the primary has sent all its open slots
  cluster::SlotSet told_;
};

}  // namespace norn::net
