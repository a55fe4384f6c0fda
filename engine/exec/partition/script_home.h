#pragma once
// ScriptHome: one executor's copy of the node's scripts and function libraries, and the Lua
// interpreter that runs them on that executor.
//
//   S1  A change reaches every executor before the call that made it returns, because a client may
//       load a script on one connection and run it on another.
//   S2  All executors apply changes in the same order. Changes to scripts go through executor 0. A
//       command that changes libraries holds all partition locks, so no function runs meanwhile.
//   S3  All executors have the same scripts. Each executor records its own uses, and reports them
//       to executor 0 whenever a script is added. Only executor 0 chooses the scripts to evict.
//
// script_run.h lists the guarantees that a script has while it runs.

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "engine/command/script_control.h"
#include "engine/env/env.h"
#include "engine/exec/partition/name_cache.h"
#include "engine/script/interpreter.h"

namespace norn {

// The state of a running script or function, for the commands that inspect or kill it. Only the
// executor that runs the script may access this state.
struct ScriptProgress {
  bool is_function = false;
  bool from_primary = false;
  bool wrote = false;
  bool killed = false;
  bool waits = false;  // the script is waiting for a lock
  std::string_view name;
  std::span<const std::string_view> words;
  Instant began;
};

class ScriptHome final : public ScriptControl {
 public:
  // A new ScriptHome acts as the only one of its node. A node with several executors then calls
  // Join.
  explicit ScriptHome(env::Env& env);
  ~ScriptHome() override;
  // Connects the ScriptHomes of all executors. `all` is indexed by executor and includes this
  // object; its elements must outlive every use of this object. Call Join before the first script.
  void Join(std::vector<ScriptHome*> all) { all_ = std::move(all); }

  // A cached script.
  struct Known {
    ScriptPtr script;
    bool declared_keys_only = false;  // proven from the script's text (script_keys.h)
    // True if the script once had to restart under the script lock on this executor (script_run.h).
    bool needs_lock = false;
    bool evictable = false;  // the script came from EVAL, and is evicted when there are too many
    std::list<ScriptSha>::iterator place;  // in by_use_; only on executor 0, and if evictable
    // The time of the last use on this executor, if that use has not been reported yet (S3).
    std::optional<Instant> used_at;
  };
  // Both functions return the cached script, or null if there is none. The pointer is valid until
  // the fiber parks. FindByText also records a use of the script.
  Known* Find(const ScriptSha& sha);
  Known* FindByText(std::string_view body);
  // Returns the script for an EVALSHA and records the use, or returns null if there is none.
  ScriptPtr UseScript(std::string_view sha);
  // Returns the script for an EVAL, and caches it for EVALSHA. Parks if the script is new. Returns
  // InvalidArgument if the script does not compile, as LoadScript does.
  absl::StatusOr<ScriptPtr> FindOrKeep(std::string_view body);

  // Returns true if every function of `library` is proven to access only its declared keys
  // (script_keys.h).
  bool KeepsToKeys(const Library& library) const { return keeps_to_keys_.contains(library.name); }

  Interpreter& interpreter();
  // Applies the option lua-enable-insecure-api. Running scripts keep the setting that they began
  // with.
  void SetInsecureApi(bool on);
  // Sets the option maxmemory-scripts for the next EvictExcess. 0 means no limit.
  void SetEvictableBytesMax(size_t bytes) { evictable_bytes_max_ = bytes; }
  // Evicts the least recently used EVAL scripts on every executor until the limits are met. Parks
  // if there are scripts to evict.
  void EvictExcess();
  // Returns the lookup cache for the names of the commands that scripts call.
  NameCache& names() { return names_; }

  void Enter(ScriptProgress& run) { runs_.push_back(&run); }
  void Leave(ScriptProgress& run) { std::erase(runs_, &run); }

  ScriptStats stats() const;
  void ResetStats() { evicted_ = 0; }

  // ---- ScriptControl ----
  absl::StatusOr<ScriptPtr> LoadScript(std::string_view body) override;
  ScriptPtr FindScript(std::string_view sha) const override;
  void FlushScripts() override;
  const LibrarySet& libraries() const override { return libraries_; }
  absl::StatusOr<LibraryPtr> LoadLibrary(LibrarySet* libraries, std::string_view code,
                                         bool replace) override;
  void PublishLibraries(const LibrarySet& libraries) override;
  absl::StatusOr<LibraryPtr> AddLibrary(std::string_view code, bool replace) override;
  bool RemoveLibrary(std::string_view name) override;
  std::optional<RunningScript> FindRunning() override;
  ScriptKill KillRunning(bool is_function) override;
  // Returns the error that clients receive while a busy script holds all partition locks. Empty if
  // no script does.
  std::string_view busy_text() const { return busy_text_; }
  // Sets busy_text() on every executor, and parks until all have it. `text` must outlive the node.
  void TellBusy(std::string_view text);
  void SetCallsAll(bool on) override;
  bool calls_all() const { return calls_all_; }

 private:
  // Runs change(home) on every executor. All executors see such changes in the same order (S2).
  // Parks, unless the node has only one executor.
  template <typename Change>
  void Everywhere(Change change);
  absl::StatusOr<ScriptPtr> Keep(std::string_view body, bool evictable);
  void Add(const ScriptPtr& script, bool evictable, bool declared_keys_only);
  void RemoveFromEvictable(Known& known);
  void NoteUse(Known& known);
  // A use of a script that an executor reports to executor 0.
  struct Use {
    Instant at;
    ScriptSha sha;
  };
  std::vector<Use> TakeUses();
  void MarkNewest(const ScriptSha& sha);
  void ChangeAndEvict(const ScriptPtr& added, bool evictable);
  std::vector<ScriptSha> ChooseEvictions() const;
  void Evict(const ScriptSha& sha);
  ScriptProgress* LongestRun() const;
  // Describes a running script: the executor that runs it, and when it began.
  struct Seen {
    const ScriptProgress* run = nullptr;
    RunningScript what;
    Instant began;
    uint32_t executor = 0;
  };
  std::optional<Seen> FindLongest();

  // Hashes 64 bits of the digest, which is several times faster than hashing its text.
  struct ShaHash {
    size_t operator()(const ScriptSha& sha) const;
  };

  env::Env& env_;
  std::vector<ScriptHome*> all_;
  absl::flat_hash_map<ScriptSha, Known, ShaHash> scripts_;  // never iterated
  // An index of the scripts that FindByText has found on this executor, because hashing a text is
  // many times cheaper than computing its SHA-1. The keys point into the cached scripts.
  absl::flat_hash_map<std::string_view, ScriptSha> by_text_;  // never iterated
  // Only on executor 0: the evictable scripts, the least recently used first (S3).
  std::list<ScriptSha> by_use_;
  size_t script_bytes_ = 0;
  size_t evictable_bytes_ = 0;
  size_t evictable_bytes_max_ = 0;
  uint64_t evicted_ = 0;
  LibrarySet libraries_;
  // The names of the libraries for which KeepsToKeys returns true.
  std::set<std::string, std::less<>> keeps_to_keys_;
  std::unique_ptr<Interpreter> interpreter_;  // created on first use
  std::vector<ScriptProgress*> runs_;
  std::string_view busy_text_;
  bool calls_all_ = false;
  NameCache names_;
  bool insecure_api_ = false;
  std::vector<ScriptSha> used_;  // the scripts that have a Known::used_at
};

}  // namespace norn
