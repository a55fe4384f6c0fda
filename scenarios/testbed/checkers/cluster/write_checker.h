#pragma once
// The checker of writes, for every scenario with list-append clients (history/cluster_history.h).
//
// A write that was acknowledged, or that a primary has shown, is in every later read of a primary. A refused write is in none, none is
// there twice, a transaction is there whole or not at all, and the acknowledged writes of a pipeline keep their order.
//
// With synchronous replication only an operator can lose a write. Otherwise a loss needs a takeover (takeover_tracker.h) at which
//
//   W1  the former primary had failed, or an operator forced the change;
//   W2  the new primary never had the write, or restarted from files that did not have to hold it (stored_writes.h);
//       "never" is no excuse for a replica that followed undisturbed for a second after the write, nor for one without any copy.
//
// An operator's order lifts W1, but not W2. Whether another member should have won is for best_promotions and best_recovers to say.
//
// Whatever these allow, a write that a primary and its replica both had survives the failure of one node (W3). With Valkey's
// voters that excludes a primary which is back before its failover.
//
// Pure: it is told the true state, and reports into the tallies.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/checkers/cluster/allowances.h"
#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/cluster/stored_writes.h"
#include "scenarios/testbed/checkers/cluster/takeover.h"
#include "scenarios/testbed/checkers/cluster/write_order.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/spec/checks.h"

namespace norn::scenarios {

// Tells whether that disruption is a fault of one node that no other has come near, from `recovery` before it until `until`. Manual
// failovers, slot moves and an orderly stop of the same node do not count.
bool IsOnlyFault(const Disruptions& disruptions, size_t index, Duration recovery,
                 Instant until = Instant::Never());

class WriteChecker {
 public:
  struct Settings {
    size_t nodes = 0;
    bool synchronous = false;      // replies wait for the in-sync set
    Duration recovery;             // from the end of a disruption until the nodes are in step again
    bool restarts_keep = false;    // a primary that restarts and leads on must have all its writes
    bool reads_await_log = false;  // appendfsync always
  };

  // The references outlive this.
  WriteChecker(const Settings& settings, const ClusterHistory& history,
               const Disruptions& disruptions, CheckTallies& tallies);

  // ---- the true state ----

  SlotMembers& members() { return members_; }
  StoredWrites& stored() { return stored_; }
  // A node whose disk may be damaged has loaded a snapshot or an AOF.
  void NoteLoad(Instant at) { loaded_at_ = at; }
  // The node had these writes at that time.
  void NoteHeld(NodeNumber node, std::span<const WriteId> writes, Instant at);
  // A primary and its replica both have the write, and the last disruption is a fault that has not struck yet.
  void NoteReplicated(WriteId id);
  // The replica has followed that primary from `from` until `now`, and nothing has disturbed either.
  void NoteFollowing(NodeNumber replica, NodeNumber primary, Instant from, Instant now);
  // The caller keeps the result up to date until it has ended.
  Takeover& Add(Takeover takeover) { return takeovers_.emplace_back(std::move(takeover)); }
  // All nodes agree on the primaries, so no read is stale from now on.
  void Settle() { settled_ = true; }

  // ---- checking ----

  // Checks the reads that were added to the history since the last call.
  void CheckNewReads();
  // Checks the whole history against the terms of the primaries (write_order.h). Call once, at the end.
  // The history of a slot ends where one of `exempting` first applies to its shard.
  WriteFate CheckTerms(const Reigns& terms, Costs exempting = cost::kNothing);
  // Returns why that read of a primary need not show the write, or "". For keys that are no lists.
  std::string_view WhyMissing(WriteId id, const ListRead& read);

  // Tells whether a disk of the key's shard has changed bytes of some file, and such files have been loaded after `written`. Values
  // from before that load may then be wrong, but a write may be missing only for a reason.
  bool MayBeCorrupt(KeyNumber key, Instant written = Instant::Past()) const {
    const SlotId slot = history_.keys[key].slot;
    return written <= loaded_at_ &&
           allowances_.StartForSlot(cost::kCorrupt, slot, Instant{0}) < loaded_at_;
  }
  const Allowances& allowances() const { return allowances_; }
  const Settings& settings() const { return settings_; }
  const ClusterHistory& history() const { return history_; }
  // How many missing writes each reason of costs.md has explained.
  const std::map<std::string_view, uint64_t>& reasons() const { return reasons_; }

 private:
  struct WriteState {
    WriteId twin = 0;                     // the other write of its transaction, to the same key
    WriteId follows = 0;                  // the one before it in its pipeline
    size_t read = 0;                      // the number of the last read that had it, from 1
    size_t place = 0;                     // in that read
    Instant shown_at = Instant::Never();  // first, by a primary
    NodeNumber shown_by = kUnknownNode;
    Instant lost_at = Instant::Never();       // a read lacked it for a valid reason
    std::vector<Instant> held_at = {};        // by node: the last time; may be shorter
    std::optional<size_t> replicated_before;  // the index of a disruption
  };

  struct Following {
    NodeNumber primary = 0;
    Instant from;
    Instant until;
  };

  void CatchUp();
  WriteState& StateOf(WriteId id) { return states_[id - 1]; }
  const WriteState& StateOf(WriteId id) const { return states_[id - 1]; }
  bool IsInRead(WriteId id) const { return StateOf(id).read == reads_checked_; }
  std::string CheckElements(const ListRead& read);
  std::string CheckSequence(const ListRead& read) const;
  std::string CheckPresence(const ListRead& read, WriteId id);

  Instant SentAt(WriteId id) const { return Instant{history_.Write(id).invoke_ns}; }
  Instant KnownAt(WriteId id) const;
  Instant HeldAt(WriteId id, NodeNumber node) const;
  SlotId SlotOf(WriteId id) const { return history_.keys[history_.Write(id).key].slot; }
  bool AtMember(WriteId id, Costs costs, Instant since) const;
  bool Allows(Costs any, WriteId id) const {
    return allowances_.ForSlot(any, SlotOf(id), SentAt(id));
  }
  bool IsSynchronous(WriteId id) const;
  Instant DueAtReplica(const Takeover& takeover, WriteId id) const;
  bool KeptCopyOf(NodeNumber replica, NodeNumber primary, int64_t from_ns, int64_t to_ns) const;
  bool AnotherKeeps(const Takeover& takeover, WriteId id) const;
  bool MayBeStale(WriteId id, const ListRead& read) const;
  bool MayBeStaleAt(NodeNumber node, WriteId id, Instant since) const;
  Instant HeldByAllAt(WriteId id) const;
  bool IsRuined(WriteId id) const;
  bool WasOverruled(WriteId id) const;
  bool MustSurvive(WriteId id) const;
  bool WasRolledBackUnseen(const Takeover& takeover, WriteId id) const;
  // These return why the write may be missing, or "".
  std::string_view WhyLost(WriteId id) const;
  std::string_view WhyDeleted(WriteId id) const;
  std::string_view WhyLostAt(const Takeover& takeover, WriteId id) const;
  std::string_view WhyLacking(const Takeover& takeover, WriteId id) const;
  bool PrimaryFailed(const Takeover& takeover, WriteId id, bool forced) const;
  bool Keeps(NodeNumber node, WriteId id, Instant at) const;

  const Settings settings_;
  const ClusterHistory& history_;
  const Disruptions& disruptions_;
  CheckTallies& tallies_;
  SlotMembers members_;
  StoredWrites stored_{settings_.nodes, history_, disruptions_};
  Instant loaded_at_ = Instant::Past();
  Allowances allowances_{disruptions_, members_, settings_.recovery};
  std::vector<std::vector<Following>> following_{settings_.nodes};  // by replica
  std::deque<Takeover> takeovers_;
  std::vector<WriteState> states_;
  std::vector<std::vector<WriteId>> writes_of_;  // by key
  size_t pairs_read_ = 0;
  size_t pipelined_read_ = 0;
  size_t reads_checked_ = 0;
  std::map<std::string_view, uint64_t> reasons_;
  bool settled_ = false;
};

}  // namespace norn::scenarios
