#pragma once
// The planned end of a node, by SHUTDOWN, SIGTERM or SIGINT. What was acknowledged is there afterwards: at the replicas, one of
// which may take over, and on the disk.
//
//     hold writes --> await what runs --> await replicas, --> sync the log, --> exit
//                           |             shutdown-timeout    save the snapshot
//                           |                   |                      |
//                     ABORT, or a script    ABORT         ABORT, or the disk failed and FORCE was not said
//                     is busy (E4)              |                      |
//                           +-------------------+----------------------+--> release writes; the node serves on
//
//   E1  No client writes after the replicas' target was taken, until the node has ended or serves on.
//   E2  Each request gets an outcome: the end, or an error. After an error the next request starts from the beginning.
//   E3  One that comes while another is under way shares its outcome, and adds its force to it: whatever the first one waits for, a
//       second one by NOSAVE, or by NOW and FORCE, ends the node. A second signal does, too, but leaves replicas their time.
//   E4  A forced end waits neither for scripts and transactions nor for a disk that fails. What it cuts was answered to nobody, and is
//       neither in the log nor at replicas. Any other end waits for transactions, and is refused while a script is busy, unless a
//       signal asked for it: then it waits for that, too, and after shutdown-timeout kills a script that has only read.
//   E5  In a cluster the node first serves on while a replica takes over, or the others need it (cluster_exit.h). After half of
//       shutdown-timeout it holds writes all the same, so that replicas have the other half to catch up.
//   E6  Before writes are held, the commands of endpoints are finished or cancelled, and their replies sent (client_drain.h). That
//       shares the time of E5, or all of shutdown-timeout if there is no replica. It may always take a second, and no more with NOW.
//   E7  Once the wait for replicas is over, no replica may sync. The node could exit before that replica has caught up, and a
//       restarted replica would then take its old data for current, and be elected.
//
// Executor 0.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "engine/command/node_control.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/client_drain.h"
#include "engine/node/cluster_exit.h"
#include "engine/node/storage/persistence.h"
#include "engine/replication/primary.h"

namespace norn {

class ShutdownSequence {
 public:
  struct Hooks {
    // Holds back what begins from now on, or lets it run. Parks for a moment.
    std::function<void(bool)> hold_writes;
    // Parks until what ran when writes were held is over and in the stream, or the deadline has passed. Whether it is.
    std::function<bool(Instant deadline)> await_writes;
    // Scripts and transactions that run go no further, or go on. Parks for a moment.
    std::function<void(bool)> stop_events;
    // The replication stream; null: none yet.
    std::function<PrimaryStream*()> stream;
    // ReplicationControl::FinishFeeds. Parks.
    std::function<void()> finish_feeds;
    // ReplicationControl::ResumeFeeds.
    std::function<void()> resume_feeds;
    // Ends the process.
    std::function<void()> exit;
  };

  ShutdownSequence(ExecutorState& state, Persistence& persistence, Hooks hooks);

  // Both outlive every shutdown.
  void SetCluster(ClusterExit& cluster) { cluster_ = &cluster; }
  void SetDrain(ClientDrain& drain) { drain_ = &drain; }

  // Ok: the process ends when the calling fiber parks. An error: it serves on; Unavailable with its text as a client reads it: a
  // script is busy. Parks.
  absl::Status Run(const ShutdownRequest& request);
  // False: none is under way.
  bool Abort();
  bool under_way() const { return under_way_; }

  // While it waits, for the cluster, for replicas or for the first append only file: until when at most.
  std::optional<Instant> deadline() const { return deadline_; }

 private:
  bool forced() const { return request_.nosave || insisted_ || (request_.now && request_.force); }
  void Join(const ShutdownRequest& request);
  Duration StuckAfter() const;
  // An error: it was aborted, or SAFE forbids it.
  absl::Status LeaveCluster();
  absl::Status CheckSafe();
  bool ClusterNeedsNode();
  // An error: it was aborted.
  absl::Status DrainClients();
  // Tells whether a script has run for so long that a forced end does not wait for it (E4).
  bool CutsScript();
  // An error: it was aborted, the disk failed, or a script is busy.
  absl::Status Prepare();
  absl::Status AwaitEvents();
  bool KillReader();
  // Of a script that keeps a client's request waiting; empty: none.
  std::string BusyText();
  void Await();
  void RequestAcks();
  bool HasAll(ClientId id, const Replica& replica) const;
  bool ReplicasAreBehind();
  void ReportReplicas();
  Instant Now() const { return state_.env.clock().Now(); }

  ExecutorState& state_;
  Persistence& persistence_;
  const Hooks hooks_;
  ClusterExit* cluster_ = nullptr;  // null: this node is in no cluster
  ClientDrain* drain_ = nullptr;    // likewise
  Duration cluster_took_;           // of shutdown-timeout, before writes were held
  ShutdownRequest request_;         // under way, with what joined it
  bool insisted_ = false;           // by a second signal
  bool events_cut_ = false;
  bool under_way_ = false;
  bool aborted_ = false;
  bool saving_ = false;
  WaitQueue outcome_;
  std::optional<Instant> deadline_;
  StreamOffset target_ = 0;  // what every replica should have
  struct Lagging {
    ReplicaFacts facts;
    Instant seen_at;
  };
  std::map<std::string, Lagging> behind_;  // replicas that have less, by address
};

}  // namespace norn
