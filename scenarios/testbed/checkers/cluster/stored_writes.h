#pragma once
// The writes that the files of each node must hold, by the simulator's own record. A restart may lose only the others.
//
//   F1  A completed save, or rewrite of the AOF, holds the writes that the node had when it began.
//   F2  An AOF holds the writes that its node has acknowledged, and those that the node has had for 0.5 s without a disruption. They
//       are synced after 2.5 s, and acknowledged writes at once with appendfsync always. A power failure keeps only synced writes.
//   F3  A full sync voids all of that. The AOF counts again when it has been rewritten.
//
// The record is a lower bound: a write that no client or checker has seen at the node is not in it.

#include <cstdint>
#include <vector>

#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

class ServerHost;

// What the options and the disk of a node promise of its AOF.
enum class AofPromise : uint8_t { kNothing, kWritten, kSyncedEverySecond, kSyncedAlways };

AofPromise AofPromiseOf(const ServerHost& host);

class StoredWrites {
 public:
  // Where a write is stored, from the least safe place to the safest.
  enum class Place : uint8_t { kNowhere, kAof, kSyncedAof, kSnapshot };
  using Files = std::vector<Place>;  // by WriteId; may be shorter

  // The references outlive this.
  StoredWrites(size_t nodes, const ClusterHistory& history, const Disruptions& disruptions)
      : history_(history), disruptions_(disruptions), nodes_(nodes) {}

  // Sets the time of the calls that follow.
  void SetTime(Instant now) { now_ = now; }
  // The node has had the write at some time since `asked`.
  void NoteHeld(NodeNumber node, WriteId id, Instant asked);
  // These two are about the snapshot that the node loads at a start: with an AOF, its base.
  void BeginSave(NodeNumber node);
  void CompleteSave(NodeNumber node);
  void BeginFullSync(NodeNumber node);
  // The node's process has ended at that time.
  void NoteEnd(NodeNumber node, Instant at, AofPromise promise, bool lost_power);
  // Returns what a copy of the running node's files must hold.
  Files Backup(NodeNumber node, AofPromise promise) const;
  // An operator replaces the files of a node that is down.
  void Restore(NodeNumber node, Files files);
  // An operator cuts the AOF of a node that is down, at any place behind its base.
  void CutAof(NodeNumber node);

  // Tells whether the files had to hold the write when the node last ended before `at`.
  bool Has(NodeNumber node, WriteId id, Instant at) const;
  // Returns when the node last ended, began a full sync, or had its files replaced; Past(): never.
  Instant LastEnd(NodeNumber node) const;

 private:
  struct Ending {
    Instant at;
    Files files;
  };
  struct Node {
    Files files;
    std::vector<Ending> endings;      // and full syncs
    Instant data_since = {};          // the last of those
    std::vector<Instant> held_since;  // by WriteId, since `data_since`; may be shorter
    std::vector<WriteId> in_save;     // of the save that is under way
    bool has_synced = false;          // in this life
    bool awaits_rewrite = false;      // F3
  };

  Instant HeldSince(NodeNumber node, WriteId id) const;
  Files WithAof(NodeNumber node, Instant at, AofPromise promise) const;
  void Replace(NodeNumber node, Instant at, Files files);

  const ClusterHistory& history_;
  const Disruptions& disruptions_;
  std::vector<Node> nodes_;
  Instant now_ = {};
};

}  // namespace norn::scenarios
