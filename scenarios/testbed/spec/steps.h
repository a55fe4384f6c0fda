#pragma once
// The lists of [drill], each entry a line of text. Steps: "1200ms kill 3 400ms", "2s+3 send 1 CLUSTER FAILOVER". Watchers: "jobs".
// Knobs: "index-scan-keys 2".

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/knob.h"
#include "engine/base/time.h"
#include "faults/rules.h"
#include "sim/link.h"

namespace norn::scenarios {

enum class Act : uint8_t {
  kKill,
  kPower,
  kWipe,
  kTerm,
  kShutdown,
  kPause,
  kIsolate,
  kCut,
  kBlock,
  kSend,
  kSet,
  kSetAll,
  kMove,
  kForget,
  kRestore,
  kRepair,
  kReaddress,
  kSwap,
  kSlowDisk,
  kLag,
  kSplit,
  kRekey,
  kSwitch,
  kBlockExecutor,
  kFault,
  kRemove,
  kJoin,
  kUser,
  kHangDisk,
  kSlowStart,
  kRestoreVolume,
  kCrashLoop,
  kForceRecovery,
  kBlip,
  kFirewall,
  kSuspend,
  kClone,
  kDecay,
  // The rest need a fleet.
  kFill,
  kWork,
  kHeat,
  kProvide,
  kProvider,
  kLose,
  kBlackout,
  kShuffle,
  kTopple,
  kAwait,
  kHold,
};

inline bool IsOfFleet(Act act) { return act >= Act::kFill; }

struct ActRow {
  std::string_view name;
  bool other = false;  // takes a second number
  bool lasts = false;
  size_t words_min = 0;
  size_t words_max = 0;
  std::string_view form;  // for help and messages
  bool numbered = true;   // takes a first number
};

inline constexpr size_t kStepWordsMax = 64;
// Of nodes and moments.
inline constexpr size_t kStepNumberMax = 999;

// By Act.
inline constexpr auto kActRows = std::to_array<ActRow>({
    {"kill", false, true, 0, 0, "kill NODE LASTS|forever"},
    {"power", false, true, 0, 0, "power NODE LASTS|forever"},
    {"wipe", false, true, 0, 0, "wipe NODE LASTS"},
    {"term", false, true, 0, 0, "term NODE LASTS|forever"},
    {"shutdown", false, true, 0, 4, "shutdown NODE LASTS [FLAG...]"},
    {"pause", false, true, 0, 0, "pause NODE LASTS"},
    {"isolate", false, true, 0, 0, "isolate NODE LASTS"},
    {"cut", true, true, 0, 0, "cut NODE NODE LASTS"},
    {"block", true, true, 0, 0, "block FROM TO LASTS"},
    {"send", false, false, 1, kStepWordsMax, "send NODE COMMAND..."},
    {"set", false, true, 2, 2, "set NODE LASTS OPTION VALUE"},
    {"set-all", false, true, 2, 2, "set-all FIRST-NODE LASTS OPTION VALUE"},
    {"move", true, true, 0, 0, "move TO-NODE TAG PAUSE"},
    {"forget", false, false, 0, 0, "forget NODE"},
    {"restore", false, true, 0, 0, "restore NODE AGE"},
    {"repair", false, true, 0, 0, "repair NODE LASTS"},
    {"readdress", false, true, 0, 0, "readdress NODE LASTS"},
    {"swap", true, true, 0, 0, "swap NODE NODE LASTS"},
    {"slow-disk", false, true, 0, 0, "slow-disk NODE LASTS"},
    {"lag", true, true, 0, 0, "lag FROM TO LASTS"},
    {"split", false, true, 0, 0, "split ZONE LASTS"},
    {"rekey", false, true, 0, 0, "rekey FIRST-NODE LASTS"},
    {"switch", false, false, 0, 0, "switch NODE"},
    {"block-executor", true, true, 0, 0, "block-executor NODE EXECUTOR LASTS"},
    {"fault", false, true, 0, 0, "fault KIND NODE LASTS"},
    {"remove", false, false, 0, 0, "remove NODE"},
    {"join", false, false, 0, 0, "join NODE"},
    {"user", false, false, 0, 0, "user NODE"},
    {"hang-disk", false, true, 0, 0, "hang-disk NODE LASTS"},
    {"slow-start", false, true, 0, 0, "slow-start NODE LASTS"},
    {"restore-volume", false, true, 0, 0, "restore-volume NODE AGE"},
    {"crash-loop", false, true, 2, 2, "crash-loop NODE LASTS|forever LOAD PAUSE"},
    {"force-recovery", false, true, 0, 0, "force-recovery PAUSE", false},
    {"blip", false, true, 0, 0, "blip LASTS", false},
    {"firewall", true, true, 2, 3, "firewall FROM TO LASTS VERDICT VERDICT-BACK [bus]"},
    {"suspend", false, true, 0, 0, "suspend NODE LASTS"},
    {"clone", false, true, 0, 0, "clone NODE LASTS"},
    {"decay", false, true, 1, 1, "decay NODE LASTS PERCENT"},
    {"fill", false, true, 1, 1, "fill LASTS BYTES", false},
    {"work", false, true, 1, 1, "work LASTS PERCENT", false},
    {"heat", false, true, 1, 1, "heat TAG LASTS PERCENT"},
    {"provide", false, false, 0, 0, "provide NODES"},
    {"provider", false, true, 1, 1, "provider LASTS late|refuses|slow|away|generous", false},
    {"lose", false, true, 0, 0, "lose NODE LASTS"},
    {"blackout", false, true, 0, 0, "blackout ZONE LASTS"},
    {"shuffle", false, true, 0, 0, "shuffle LASTS", false},
    {"topple", false, true, 1, 1, "topple TIMES LASTS kill|power|term|pause|isolate"},
    {"await", false, true, 1, 8, "await LASTS FIELD=VALUE...", false},
    {"hold", false, true, 1, 8, "hold LASTS FIELD=VALUE...", false},
});

// The length `forever`: the node is not started again.
inline constexpr Duration kForever = Duration::Seconds(86'400);
inline bool MayLastForever(Act act) {
  return act == Act::kKill || act == Act::kPower || act == Act::kTerm || act == Act::kCrashLoop;
}

// A node is in the zone of its number modulo this.
inline constexpr size_t kScriptZones = 3;

// Numbers of nodes, executors, zones and tags count modulo as many as there are.
struct ScriptStep {
  Duration at = {};
  // From then on the step waits until its node has logged a line or changed its nodes.conf so often.
  size_t moments = 0;
  // "2s@3": only the moments count in which a node passes another rare branch (engine/base/cover.h); nodes count from it.
  bool at_marks = false;
  // "2s#3": the moments are the protocol steps of all nodes (protocol_steps.h), until `duration` ends; nodes count as with '@'.
  bool at_protocol_step = false;
  Act act = Act::kKill;
  size_t node = 0;
  size_t other = 0;
  Duration lasts = {};
  std::vector<std::string> words = {};
  faults::FaultKind fault = {};  // of the step `fault`
  // "kill ?2 1s": the node is chosen from the state of the cluster, beginning at `node` (step_targets.h).
  bool live = false;
  bool operator==(const ScriptStep&) const = default;
};

// Returns the verdict that a word of the step `firewall` names; nullopt for `pass`.
std::optional<sim::Verdict> VerdictNamed(std::string_view word);

// InvalidArgument says what is expected.
absl::StatusOr<ScriptStep> ParseStep(std::string_view line);
std::string StepText(const ScriptStep& step);
// All forms, for help.
std::string StepForms();

absl::StatusOr<KnobSettings> ParseKnobs(std::span<const std::string> lines);
std::string KnobNames();

// Parses an entry of the list with that key.
absl::Status CheckDrillLine(std::string_view key, const std::string& line);

}  // namespace norn::scenarios
