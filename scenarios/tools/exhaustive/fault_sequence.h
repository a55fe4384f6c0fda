#pragma once
// What one run is made of: a shard's configuration and a sequence of faults, and their text on a command line.
//
// Plain data.

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"

namespace norn::scenarios::exhaustive {

enum class Storage : uint8_t { kNone, kSnapshot, kEverySec, kAlways };
inline constexpr auto kStorageNames =
    std::to_array<std::string_view>({"none", "snapshot", "everysec", "always"});

struct ShardConfig {
  std::string layout = "ddw";  // d: a data node, w: a witness. Node 0 is the first primary
  Storage storage = Storage::kAlways;
  bool sync = false;  // target-sync-replicas 1
  uint64_t seed = 1;  // of ids, latencies and timers

  bool keeps_files() const { return storage != Storage::kNone; }
  bool keeps_log() const { return storage >= Storage::kEverySec; }
  // Returns the options that select it.
  std::string Text() const;
};

// scenarios/tools/explore/exhaustive.md describes them.
enum class Fault : uint8_t {
  kKill,
  kPower,
  kReboot,
  kStop,
  kStart,
  kIsolate,
  kHeal,
  kFailover,
  // The rare ones:
  kWipe,
  kRestore,
  kSlowLoad,
  kLose,
  kStall,
  kUnstall,
  kPause,
  kSave,
  kCrashLoop,
  kSlowLoop,
};
inline constexpr auto kFaultNames = std::to_array<std::string_view>(
    {"kill", "power", "reboot", "stop", "start", "isolate", "heal", "failover", "wipe", "restore",
     "slowload", "lose", "stall", "unstall", "pause", "save", "crashloop", "slowloop"});
static_assert(kFaultNames.size() == static_cast<size_t>(Fault::kSlowLoop) + 1);
inline constexpr Fault kFirstRareFault = Fault::kWipe;

// A fault, and the wait until the next: "kill0+700" in milliseconds, or "kill0@3" in protocol steps.
struct FaultStep {
  Fault fault = Fault::kKill;
  size_t node = 0;
  int64_t wait = 0;
  bool counts_steps = false;

  bool is_rare() const { return fault >= kFirstRareFault; }
};

std::string SequenceText(std::span<const FaultStep> steps);
// nullopt: malformed.
std::optional<std::vector<FaultStep>> ParseSequence(std::string_view text);
// Returns one of `possible`, with a wait. Requires: it is not empty.
FaultStep DrawFaultStep(std::span<const FaultStep> possible, Prng& random);

}  // namespace norn::scenarios::exhaustive
