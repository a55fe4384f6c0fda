#pragma once
// A replica's open slots (CLUSTER SETSLOT) are its primary's. The stream carries each order; this class covers what came before it.
//
// Valkey lists its open slots in a full copy. A norn primary repeats them in the stream to each replica that links; until then the
// replica keeps those that it has, since it may be elected at any moment, and afterwards it closes the others.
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
  // Both outlive it.
  ToldSlots(cluster::RecordedMember& member, Replication& replication)
      : member_(member), replication_(replication) {}

  // A full copy has replaced the data. If the member has not begun, the next call takes it up.
  void OnCopy(std::string_view slot_states);
  // The primary's CLUSTER SETSLOT is about to run.
  void OnOrder(std::span<const std::string_view> args, Instant now);
  void Tick(Instant now);

 private:
  void TakeUpCopy();
  void NoteStream(Instant now);
  // Spares slots that were given up in one piece: they end by the rules of slot_migration.h.
  void CloseAllBut(const cluster::SlotSet& kept);
  const cluster::ClusterNode* Primary();

  cluster::RecordedMember& member_;
  Replication& replication_;
  std::optional<std::string> copied_;   // slot states that wait for the member
  uint64_t stream_ = 0;                 // Replication::streams_followed
  Instant told_by_ = Instant::Never();  // by then the primary has put all into this stream
  cluster::SlotSet told_;
};

}  // namespace norn::net
