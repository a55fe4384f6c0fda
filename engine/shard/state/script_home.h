#pragma once
// The scripts and libraries that a node knows, as one executor has them, and the Lua that runs them there.
//
//   S1  A change is with every executor before the call that made it returns: a client may load a script through one connection
//       and run it through another.
//   S2  All executors make the changes in one order. Those of scripts go through executor 0; who changes libraries holds every
//       token, so no function runs meanwhile.
//
// What a script may rely on while it runs is in script_run.h.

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
#include "engine/script/interpreter.h"
#include "engine/shard/state/name_cache.h"

namespace norn {

// A run under way, for those who look at it or end it. Of the executor that it runs on.
struct ScriptProgress {
  bool is_function = false;
  bool from_primary = false;
  bool wrote = false;
  bool killed = false;
  bool waits = false;  // for a token
  std::string_view name;
  std::span<const std::string_view> words;
  Instant began;
};

class ScriptHome final : public ScriptControl {
 public:
  // Alone at first: a node with several executors joins them.
  explicit ScriptHome(env::Env& env);
  ~ScriptHome() override;
  // `all`: by executor, this one among them; they outlive the use of this. Before the first script.
  void Join(std::vector<ScriptHome*> all) { all_ = std::move(all); }

  struct Known {
    ScriptPtr script;
    bool declared_keys_only = false;  // as its text proves (script_keys.h)
    // Learnt here: it had to begin again under the script lock (script_run.h).
    bool needs_lock = false;
    // Of a script that came with EVAL: such ones are forgotten when they are many. The place in by_use_.
    std::optional<std::list<ScriptSha>::iterator> evictable;
  };
  // Null: no such script. Valid until the fiber parks.
  Known* Find(const ScriptSha& sha);
  Known* FindByText(std::string_view body);
  // The script of EVAL, kept for EVALSHA. Parks where it is new. InvalidArgument: as LoadScript.
  absl::StatusOr<ScriptPtr> FindOrKeep(std::string_view body);

  // Whether no function of this library names other keys than its declared ones (script_keys.h).
  bool KeepsToKeys(const Library& library) const { return keeps_to_keys_.contains(library.name); }

  Interpreter& interpreter();
  // lua-enable-insecure-api. Scripts under way go on as they began.
  void SetInsecureApi(bool on);
  // maxmemory-scripts; 0: no limit.
  void SetEvictableBytesMax(size_t bytes);
  // Of commands that scripts call.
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
  // What clients read while a busy script keeps every key from them; empty: none does.
  std::string_view busy_text() const { return busy_text_; }
  // `text` outlives the node. Parks until every executor knows.
  void TellBusy(std::string_view text);
  void SetCallsAll(bool on) override;
  bool calls_all() const { return calls_all_; }

 private:
  // Runs change(home) on every executor, in an order that all share. Parks, unless this is the only one.
  template <typename Change>
  void Everywhere(Change change);
  absl::StatusOr<ScriptPtr> Keep(std::string_view body, bool evictable);
  void Add(const ScriptPtr& script, bool evictable);
  void Forget(const ScriptSha& sha);
  void EvictExcess();
  ScriptProgress* LongestRun() const;
  // Where the run that has lasted longest is, and since when.
  struct Seen {
    const ScriptProgress* run = nullptr;
    RunningScript what;
    Instant began;
    uint32_t executor = 0;
  };
  std::optional<Seen> FindLongest();

  env::Env& env_;
  std::vector<ScriptHome*> all_;
  absl::flat_hash_map<ScriptSha, Known> scripts_;  // never walked
  // The keys lie in the scripts. Hashing a text is many times cheaper than its SHA-1.
  absl::flat_hash_map<std::string_view, ScriptSha> by_text_;  // never walked
  // Scripts of EVAL, the longest unused first. Valkey: by any client's use; here each executor sees its own, and executor 0 decides.
  std::list<ScriptSha> by_use_;
  size_t script_bytes_ = 0;
  size_t evictable_bytes_ = 0;  // of those in by_use_
  size_t evictable_bytes_max_ = 0;
  uint64_t evicted_ = 0;
  LibrarySet libraries_;
  std::set<std::string, std::less<>> keeps_to_keys_;  // names of libraries
  std::unique_ptr<Interpreter> interpreter_;          // since the first script
  std::vector<ScriptProgress*> runs_;
  std::string_view busy_text_;
  bool calls_all_ = false;
  NameCache names_;
  bool insecure_api_ = false;
};

}  // namespace norn
