#pragma once
// What SCRIPT and FUNCTION ask of the node: its scripts, its libraries of functions, and the scripts that run. Implemented by
// engine/exec; an interface because commands stand below it on the ladder.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/script/library.h"
#include "engine/script/script.h"

namespace norn {

// For INFO and MEMORY STATS. The first four are those of the node, the others the sums over its executors.
struct ScriptStats {
  uint64_t scripts = 0;
  uint64_t libraries = 0;
  uint64_t functions = 0;
  uint64_t evicted_scripts = 0;
  uint64_t scripts_bytes = 0;       // their texts, and what finds them
  uint64_t functions_bytes = 0;     // the same of libraries
  uint64_t vm_eval_bytes = 0;       // what Lua holds for scripts
  uint64_t vm_functions_bytes = 0;  // and for functions
};

// A script or function that runs.
struct RunningScript {
  bool is_function = false;
  std::string name;  // of the function, or the SHA1 of the script
  std::vector<std::string> command;
  int64_t took_ms = 0;
};

enum class ScriptKill : uint8_t { kKilled, kNotBusy, kHasWritten, kFromPrimary, kOtherKind };

class ScriptControl {
 public:
  virtual ~ScriptControl() = default;

  // ---- scripts; every executor knows them when a call returns ----
  // Keeps the script. InvalidArgument: it does not compile; the message is the client's, behind "ERR ". Parks.
  virtual absl::StatusOr<ScriptPtr> LoadScript(std::string_view body) = 0;
  virtual ScriptPtr FindScript(std::string_view sha) const = 0;  // null: there is none
  virtual void FlushScripts() = 0;                               // parks

  // ---- libraries; changes require every token, and park ----
  virtual const LibrarySet& libraries() const = 0;
  // LibrarySet::Load, with an interpreter of this executor. `libraries` may be a copy that is published later.
  virtual absl::StatusOr<LibraryPtr> LoadLibrary(LibrarySet* libraries, std::string_view code,
                                                 bool replace) = 0;
  virtual void PublishLibraries(const LibrarySet& libraries) = 0;
  // Each of these changes one library, and publishes the change.
  virtual absl::StatusOr<LibraryPtr> AddLibrary(std::string_view code, bool replace) {
    LibrarySet changed = libraries();
    absl::StatusOr<LibraryPtr> library = LoadLibrary(&changed, code, replace);
    if (library.ok()) PublishLibraries(changed);
    return library;
  }
  // False: there is none of that name.
  virtual bool RemoveLibrary(std::string_view name) {
    LibrarySet changed = libraries();
    if (!changed.Remove(name)) return false;
    PublishLibraries(changed);
    return true;
  }

  // ---- what runs: the one that has run longest; park ----
  virtual std::optional<RunningScript> FindRunning() = 0;
  virtual ScriptKill KillRunning(bool is_function) = 0;

  // Whether scripts may call commands that are flagged noscript, as DEBUG SLEEP: for tests. Parks.
  virtual void SetCallsAll(bool on) = 0;
};

}  // namespace norn
