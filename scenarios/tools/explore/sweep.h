#pragma once
// The scenarios of `norn-sim explore --sweep`. An operation is played once without faults, which lists its protocol steps. The same
// seed is then played once for each step and fault, and the fault strikes the node that has just taken the step.
//
// Pure: explore_main.cc plays them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// What an operation needs beside its shards and replicas.
enum class SweepSetup : uint8_t {
  kPlain,
  kEmptyShards,  // a shard that gives all its slots away stays a shard
  kSentinel,     // one shard as a single server, whose last replica is a witness
  kBackups,
  kRestore,
  kSharedConfig,  // a client changes users, options, libraries and scripts
  kEndpoints,
  kProxy,  // a node with `endpoint-only`, whose clients keep sessions
  kSecret,
  kRegions,  // two shards, which the exclusive workload of the operation's name forms and strikes
  kController,
  kControllerWithoutProvider,  // the last replica becomes the witness
};

struct SweepOperation {
  std::string_view name;
  std::string_view summary;
  int64_t shards = 0;
  int64_t replicas = 0;
  SweepSetup setup = SweepSetup::kPlain;
  // Protocol steps count in this span of the scenario's time, and clients work until its end.
  int64_t from_ms = 0;
  int64_t until_ms = 0;
  std::array<std::string_view, 4> steps = {};  // of the drill `script`
};

struct SweepVariant {
  enum class Persistence : uint8_t { kNone, kSnapshots, kLog, kSyncedLog };

  std::string_view name;
  bool sync = false;
  Persistence persistence = Persistence::kNone;
  bool endpoints = false;
  std::string_view watcher = {};  // at the endpoints, beside those of all such variants
};

struct SweepFault {
  std::string_view name;
  std::string_view step;  // without its time
};

std::span<const SweepOperation> SweepOperations();
std::span<const SweepVariant> SweepVariants();
std::span<const SweepFault> SweepFaults();

// One scenario. It points into the tables above.
struct SweepRun {
  const SweepOperation* operation = nullptr;
  const SweepVariant* variant = nullptr;
  uint64_t seed = 1;
  const SweepFault* fault = nullptr;  // null: the run without faults
  size_t step = 0;                    // the protocol step that `fault` follows, from 1 on

  // `release`: the value of the nodes' option of that name, or "".
  Scenario ToScenario(std::string_view release = "") const;
  bool operator==(const SweepRun&) const = default;
};

// A run without faults, and how many of its runs with faults are wanted.
struct SweepCase {
  SweepRun clean;
  size_t runs_max = SIZE_MAX;
};

// The protocol steps of a case's run without faults.
struct SweepTrace {
  SweepCase of;
  std::vector<std::string> steps;
};

// Empty lists of names choose all.
struct SweepChoice {
  std::vector<std::string> operations = {};
  std::vector<std::string> variants = {};
  std::vector<std::string> faults = {};
  size_t step = 0;    // 0: every one
  size_t sample = 0;  // runs with faults for each seed; 0: all

  // A sample takes the operations in turn, each with a variant that the seed draws.
  std::vector<SweepCase> Cases(uint64_t seed) const;
  // `steps`: how many protocol steps the case's run without faults had. A sample takes the faults in turn, each at a drawn step.
  std::vector<SweepRun> RunsOf(const SweepCase& one, size_t steps) const;
  // Returns the runs with faults, the operations in turn. Unless variants, a step or a sample are chosen, a step that several variants
  // of an operation have gets each fault in one of them, and the first step of each kind comes before the second of any.
  std::vector<SweepRun> Runs(std::span<const SweepTrace> traces) const;
};

}  // namespace norn::scenarios
