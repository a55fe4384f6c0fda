#pragma once
// Forms a cluster, serves it on real ports while a program runs, and tells what happened.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/tools/serve/fault_points.h"
#include "scenarios/tools/serve/program.h"
#include "scenarios/tools/serve/served_form.h"

namespace norn::scenarios::suite {

struct ServeSetup {
  Scenario scenario;
  ServedForm form;
  uint64_t seed = 1;
  double speed = 1;
  uint16_t port = 7000;  // the first; 0: free ones
  std::optional<uint16_t> control;
  bool prints_json = false;
  bool ends_with_parent = false;
};

struct RunSetup {
  Program* program = nullptr;  // null: it serves until it is told to end
  std::optional<FaultPoint> fault = {};
  std::optional<Duration> limit = {};                 // of real time
  std::optional<Duration> cluster_client_limit = {};  // replaces it once a client has sent CLUSTER
  // NORN_PORT names a node's own port also where REDIS_URL does not. That shows which one the program reads.
  bool separates_ports = false;
};

struct ServedRun {
  ProgramEnd end;
  Duration took;  // by the program, in real time
  std::vector<SentCommand> commands;
  std::vector<std::string> idle_traps;  // Relay::TrapFailures
  std::string clock_hint;               // ServedCluster::ClockHint
  bool connected = false;               // a client has sent a request
  bool asked_for_slots = false;         // as cluster clients do
  // An order was given, or with separate ports, the first request came to a node's own.
  bool uses_simulator = false;
  bool replies_await_replicas = false;
  bool fault_began = false;
  bool fault_waits = false;  // it, or its second part

  bool passed() const { return end.code == 0 && !end.timed_out; }
};

// From now on SIGTERM and SIGINT end ServeOnce.
void StopServingOnSignals();

// InvalidArgument: a bad port or node timeout. Unavailable: the cluster or the program did not start. Cancelled: it was told to end.
absl::StatusOr<ServedRun> ServeOnce(const ServeSetup& setup, const RunSetup& run);

// Prints the error, and returns its exit code: 2 for InvalidArgument, else 1.
int ReportServeError(const absl::Status& status);

}  // namespace norn::scenarios::suite
