#pragma once
// TierWorker: the fiber that moves a node's unused values to tier-dir while its memory is nearly
// full. It runs the node's one ColdMover, on the executor that the TierAccount names.

#include <cstdint>

#include "absl/status/status.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/fiber/wait_queue.h"
#include "engine/keyspace/cold_mover.h"

namespace norn {

class TierWorker {
 public:
  // `states` are those of all executors. They and `account` outlive the worker.
  TierWorker(ExecutorState* const* states, TierAccount& account);

  // All three may be called on any executor, and park.
  // Creates the file, unless it exists. An error names the option to change.
  absl::Status Open();
  // Starts the fiber.
  void Start();
  // Makes every value cold that is not locked, for debug-tier-interval. Requires no lock.
  void MoveAll();

  bool is_open() const { return is_open_; }
  // Runs ColdMover::MoveSome when no other fiber does. The pass is over `staged`, or over the node's
  // own dataset if that is null. Requires is_open() and the worker's executor. Parks.
  absl::Status MoveSome(MoverDataset* staged, MoverPass& pass);

 private:
  void Run();
  // Writes one block of the node's own dataset, and returns how long to pause.
  Duration Step();
  // Tells the account and the log how a write has ended.
  void NoteOutcome(const absl::Status& status);
  // Has a snapshot's stalled reader disconnected while writers have long waited for its pages.
  void NotePageWait(bool waits);

  ExecutorState* const* const states_;
  TierAccount& account_;
  ExecutorState& state_;  // of the worker's executor
  ColdMover mover_;
  bool is_open_ = false;
  bool is_moving_ = false;
  WaitQueue mover_queue_;
  MoverPass pass_;
  int fruitless_passes_ = 0;  // in a row
  int failed_writes_ = 0;     // in a row
  int page_shortages_ = 0;    // in a row
  Instant page_wait_began_ = Instant::Never();
  bool blocks_writers_ = false;
};

}  // namespace norn
