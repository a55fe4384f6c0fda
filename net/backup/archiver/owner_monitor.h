#pragma once
// OwnerMonitor: keeps the notes of this node's histories up to date, finds out whose they are (net/backup/archive/owners.h), and warns if the
// archive has other owners. It never stops the archiving.
//
// A single server that keeps files also names its last history in a file beside them. Its next process thereby keeps the owner, also if
// the files do not tell their replication id.
//
// Executor 0.

#include <cstddef>
#include <set>
#include <string>

#include "net/backup/archiver/mark_coordinator.h"
#include "net/backup/archiver/shard_tracker.h"
#include "net/backup/archiver/store_worker.h"

namespace norn::net::archive {

class OwnerMonitor {
 public:
  struct Finding {
    std::string owner = {};  // empty: it is not known yet
    size_t other_owners = 0;
    bool is_newcomer = false;
  };

  // All arguments outlive it. `cluster` may be null.
  OwnerMonitor(ShardTracker& tracker, MarkCoordinator& coordinator, ClusterView* cluster)
      : tracker_(tracker),
        coordinator_(coordinator),
        cluster_(cluster),
        worker_(tracker.node().env()) {}

  // Returns the history that the file names, or "". Parks.
  std::string ReadPreviousHistory();
  void Start();
  // Notes that the node shuts down, and waits for the store until the deadline at most.
  void NoteStop(Instant deadline);

  const Finding& finding() const { return finding_; }

 private:
  void Run();
  void RunFileWriter();
  void Add(LiveHistory& history, const Note& note);
  void JoinCluster(LiveHistory& history);
  absl::Status Survey(LiveHistory& history);
  bool IsClusterFormed() const;
  void Report(Finding finding);
  std::string FilePath() const;

  ShardTracker& tracker_;
  MarkCoordinator& coordinator_;
  ClusterView* const cluster_;
  StoreWorker worker_;
  std::set<Note> pending_;
  std::string history_;  // to which the next four apply
  std::string leader_;   // the replication id of the owner of slot 0
  Instant changed_at_;   // when it began, or got another note about its cluster
  Instant survey_at_;
  Instant ask_leader_at_;
  Finding finding_;
};

}  // namespace norn::net::archive
