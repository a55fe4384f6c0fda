#pragma once
// A workload drives the nodes of a run: it is a group of clients, or an operator. Run takes each phase through all workloads, in the order
// of their rows (workloads/table.cc), and stops at the first that fails the run.
//
// A workload is made before the nodes start, so its constructor may set their options. All methods are called outside of fibers. A phase
// that has to wait calls Run::RunUntil.

#include <string_view>
#include "scenarios/testbed/run/runner.h"

namespace norn::scenarios {

class Workload {
 public:
  Workload() = default;
  Workload(const Workload&) = delete;
  Workload& operator=(const Workload&) = delete;
  virtual ~Workload() = default;

  // ---- phases ----

  // Prepares what must be there before faults begin.
  virtual void Setup() {}
  virtual void Start() {}
  // The scenario's duration is over. Faults heal after this phase.
  virtual void Stop() {}
  // Waits for the work in progress.
  virtual void Drain() {}
  virtual void Check() {}
  // Adds its counts. Also called after a failure.
  virtual void Report(RunResult& /*result*/) {}

  // ---- events ----

  // Before each event of the world.
  virtual void OnStep() {}
  virtual void OnLogLine(size_t /*node*/, std::string_view /*line*/) {}
  // Run::Kill or Run::Terminate has ended the process.
  virtual void OnNodeStopped(size_t /*node*/, bool /*in_order*/) {}
  // The node never starts again.
  virtual void OnNodeLost(size_t /*node*/) {}
  // The process has exited, or could not start. That fails the run, unless a workload expects it, or buries it and returns true.
  virtual bool ExpectsFailure(size_t /*node*/) const { return false; }
  virtual bool HandleFailure(size_t /*node*/) { return false; }

  // True: the workload starts the nodes and the faults, and calls Run::EndEarly when it is done.
  virtual bool ControlsNodes() const { return false; }
  // How many of its commands may have caused an election.
  virtual uint64_t orders() const { return 0; }
};

}  // namespace norn::scenarios
