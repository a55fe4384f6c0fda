#pragma once
// Writes nodes.conf and the notes of orders beside it (engine/cluster/view/slot_orders.h), and lets fibers wait for that.
//
// A version is one of Member::file_versions(). It is saved once it would outlive the machine, and noted once it would outlive this
// process. Each write takes the member's latest state, so it covers all earlier versions.
//
// A node saves seldom, so a probe finds a disk that could not store a vote before an election does.
//
// Runs on: executor 0.

#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/cluster/view/slot_orders.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/fiber/wait_queue.h"

namespace norn::net {

class NodesFileSaver {
 public:
  // `state` is executor 0's. `on_saved` is called after the member has heard of a save, and before waiting fibers are woken.
  NodesFileSaver(ExecutorState& state, cluster::RecordedMember& member,
                 std::function<void()> on_saved);

  // Spawns the fibers that write. Requires: the member exists.
  void Start();
  // Ends the waits for a version, and all writes after the current one.
  void Stop();

  // Requests a save; one that is not urgent is delayed, to be joined with others. Never parks.
  void Save(const cluster::member_action::Save& save);
  // Requests a note. Never parks.
  void NoteSoon(uint64_t version);

  // Both request the write, and park until it is done or until Stop.
  void AwaitSaved(uint64_t version);
  void AwaitNoted(uint64_t version);
  // Saves the member's latest state; parks for two seconds at most, since the disk may hang.
  void Settle();
  // Parks until the next write, Stop or the deadline.
  void AwaitProgress(Instant deadline) { saved_.Wait(deadline); }

  // 0 until the first save of this process.
  uint64_t saved_version() const { return saved_version_; }
  // Tells whether saves or probes have kept failing, or one of them hangs.
  bool CannotSave();
  // Returns why the first save of this process keeps failing; Ok if it does not.
  absl::Status FirstSaveError();

 private:
  // The saves, or the probes.
  struct Attempts {
    Instant running_since = Instant::Never();
    Instant failing_since = Instant::Never();
    absl::Status error = {};
    bool keeps_failing = false;

    void End(absl::Status result, Instant now);
  };

  void RunSaver();
  void RunProbes();
  void RunNotes();
  Instant Now() { return state_.env.clock().Now(); }

  ExecutorState& state_;
  cluster::RecordedMember& member_;
  const std::function<void()> on_saved_;
  bool ended_ = false;
  uint64_t wanted_version_ = 0;
  uint64_t urgent_version_ = 0;  // a fiber waits for it
  uint64_t saved_version_ = 0;
  uint64_t answered_version_ = 0;  // orders wait until it is noted
  uint64_t noted_version_ = 0;
  Instant noted_at_ = Instant::Past();
  size_t saved_bytes_ = 0;
  Attempts saves_;
  Attempts probes_;
  cluster::OrderNotes notes_;
  WaitQueue saver_;
  WaitQueue noter_;
  WaitQueue saved_;
};

}  // namespace norn::net
