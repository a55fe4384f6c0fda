#include "engine/exec/partition/script_home.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "absl/hash/hash.h"
#include "engine/base/check.h"
#include "engine/exec/partition/script_keys.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/visit.h"

namespace norn {
namespace {

// The maximum number of cached scripts that came from EVAL. Scripts from SCRIPT LOAD are never
// evicted.
constexpr size_t kEvictableScriptsMax = 500;
constexpr Duration kLibraryLoadMax = Duration::Millis(500);

// The host under which a library's code runs while it registers its functions. That code may not
// call any command.
class LoadingHost final : public ScriptHost {
 public:
  explicit LoadingHost(env::Env& env) : env_(env), until_(env.clock().Now() + kLibraryLoadMax) {}

  std::string_view Call(std::span<const std::string_view>, Resp) override {
    return "-ERR redis.call can only be called inside a script invocation\r\n";
  }
  std::optional<bool> MayCall(std::span<const std::string_view>) override { return std::nullopt; }
  void Log(ScriptLogLevel, std::string_view) override {}
  void SetPropagation(bool, bool) override {}
  Duration ProcessorTime() override { return env_.clock().Now() - Instant(); }
  Verdict Interrupt() override {
    return env_.clock().Now() < until_ ? Verdict::kContinue : Verdict::kKill;
  }

 private:
  env::Env& env_;
  const Instant until_;
};

}  // namespace

ScriptHome::ScriptHome(env::Env& env) : env_(env), all_{this} {}

ScriptHome::~ScriptHome() = default;

template <typename Change>
void ScriptHome::Everywhere(Change change) {
  if (all_.size() == 1) return change(*this);
  OnExecutorFiber(env_.executor(), 0, [&] {
    VisitEveryExecutor(env_.executor(), all_.size(), [&](uint32_t i) { change(*all_[i]); });
  });
}

Interpreter& ScriptHome::interpreter() {
  if (interpreter_ == nullptr) {
    interpreter_ = std::make_unique<Interpreter>(
        InterpreterOptions{.random_seed = env_.entropy().Next(), .insecure_api = insecure_api_});
  }
  return *interpreter_;
}

void ScriptHome::SetInsecureApi(bool on) {
  if (std::exchange(insecure_api_, on) == on || interpreter_ == nullptr) return;
  interpreter_->SetInsecureApi(on);
}

// ---- scripts ----

size_t ScriptHome::ShaHash::operator()(const ScriptSha& sha) const {
  const auto words = std::bit_cast<std::array<uint64_t, sizeof(ScriptSha) / sizeof(uint64_t)>>(sha);
  return absl::HashOf(words[0], words[1]);
}

ScriptHome::Known* ScriptHome::Find(const ScriptSha& sha) {
  const auto found = scripts_.find(sha);
  return found == scripts_.end() ? nullptr : &found->second;
}

ScriptHome::Known* ScriptHome::FindByText(std::string_view body) {
  const auto indexed = by_text_.find(body);
  Known* const known = Find(indexed != by_text_.end() ? indexed->second : ShaOf(body));
  if (known == nullptr) return nullptr;
  if (indexed == by_text_.end()) {
    if (known->script->body != body) return nullptr;  // two texts can have the same SHA-1
    by_text_.emplace(known->script->body, known->script->sha);
  }
  NoteUse(*known);
  return known;
}

ScriptPtr ScriptHome::UseScript(std::string_view text) {
  const std::optional<ScriptSha> sha = ShaFrom(text);
  Known* const known = sha ? Find(*sha) : nullptr;
  if (known == nullptr) return nullptr;
  NoteUse(*known);
  return known->script;
}

ScriptPtr ScriptHome::FindScript(std::string_view text) const {
  const std::optional<ScriptSha> sha = ShaFrom(text);
  if (!sha) return nullptr;
  const auto found = scripts_.find(*sha);
  return found == scripts_.end() ? nullptr : found->second.script;
}

absl::StatusOr<ScriptPtr> ScriptHome::FindOrKeep(std::string_view body) {
  if (const Known* known = FindByText(body)) return known->script;
  return Keep(body, /*evictable=*/true);
}

absl::StatusOr<ScriptPtr> ScriptHome::LoadScript(std::string_view body) {
  const Known* known = FindByText(body);
  if (known != nullptr && !known->evictable) return known->script;
  return Keep(body, /*evictable=*/false);
}

absl::StatusOr<ScriptPtr> ScriptHome::Keep(std::string_view body, bool evictable) {
  absl::StatusOr<ScriptPtr> script = ParseScript(body);
  if (!script.ok()) return script;
  if (absl::Status status = interpreter().Compile(*script); !status.ok()) return status;
  OnExecutorFiber(env_.executor(), 0, [&] { all_[0]->ChangeAndEvict(*script, evictable); });
  return script;
}

void ScriptHome::Add(const ScriptPtr& script, bool evictable, bool declared_keys_only) {
  const auto [at, is_new] = scripts_.try_emplace(script->sha);
  Known& known = at->second;
  if (is_new) {
    known.script = script;
    known.declared_keys_only = declared_keys_only;
    script_bytes_ += script->body.size();
    known.evictable = evictable;
    if (evictable) evictable_bytes_ += script->body.size();
    if (evictable && this == all_[0]) known.place = by_use_.insert(by_use_.end(), script->sha);
  } else if (known.evictable && !evictable) {
    RemoveFromEvictable(known);
  }
}

void ScriptHome::RemoveFromEvictable(Known& known) {
  CHECK(std::exchange(known.evictable, false));
  evictable_bytes_ -= known.script->body.size();
  if (this == all_[0]) by_use_.erase(known.place);
}

void ScriptHome::NoteUse(Known& known) {
  if (!known.evictable) return;
  if (!known.used_at) used_.push_back(known.script->sha);
  known.used_at = env_.clock().Now();
}

// Returns this executor's uses since the last call.
std::vector<ScriptHome::Use> ScriptHome::TakeUses() {
  std::vector<Use> uses;
  for (const ScriptSha& sha : std::exchange(used_, {})) {
    Known* const known = Find(sha);
    if (known == nullptr || !known->used_at) continue;
    uses.push_back({*known->used_at, sha});
    known->used_at.reset();
  }
  return uses;
}

void ScriptHome::MarkNewest(const ScriptSha& sha) {
  const Known* const known = Find(sha);
  if (known == nullptr || !known->evictable) return;
  by_use_.splice(by_use_.end(), by_use_, known->place);
}

void ScriptHome::EvictExcess() {
  if (evictable_bytes_max_ == 0 || evictable_bytes_ <= evictable_bytes_max_) return;
  OnExecutorFiber(env_.executor(), 0, [&] { all_[0]->ChangeAndEvict(nullptr, false); });
}

// Adds a script on every executor, unless `added` is null. Then orders the scripts by the uses on
// all executors, and evicts the excess on every executor. Parks.
void ScriptHome::ChangeAndEvict(const ScriptPtr& added, bool evictable) {
  CHECK(this == all_[0]);  // S3
  std::vector<std::vector<Use>> reported(all_.size());
  const bool declared_keys_only = added != nullptr && NamesDeclaredKeysOnly(added->body);
  Everywhere([&](ScriptHome& home) {
    if (added != nullptr) home.Add(added, evictable, declared_keys_only);
    reported[static_cast<size_t>(std::ranges::find(all_, &home) - all_.begin())] = home.TakeUses();
  });
  std::vector<Use> uses;
  for (const std::vector<Use>& some : reported) uses.insert(uses.end(), some.begin(), some.end());
  std::ranges::stable_sort(uses, [](const Use& a, const Use& b) { return a.at < b.at; });
  for (const Use& use : uses) MarkNewest(use.sha);
  if (added != nullptr) MarkNewest(added->sha);
  const std::vector<ScriptSha> evictions = ChooseEvictions();
  if (evictions.empty()) return;
  Everywhere([&](ScriptHome& home) {
    for (const ScriptSha& sha : evictions) home.Evict(sha);
  });
}

// Returns the first scripts of by_use_, as many as exceed the limits. The newest script always
// stays, because its EVAL is about to run.
std::vector<ScriptSha> ScriptHome::ChooseEvictions() const {
  std::vector<ScriptSha> evictions;
  size_t bytes = evictable_bytes_;
  for (const ScriptSha& sha : by_use_) {
    const size_t count = by_use_.size() - evictions.size();
    const bool too_large = evictable_bytes_max_ != 0 && bytes > evictable_bytes_max_;
    if (count <= kEvictableScriptsMax && (count == 1 || !too_large)) break;
    evictions.push_back(sha);
    bytes -= scripts_.find(sha)->second.script->body.size();
  }
  return evictions;
}

// Does nothing if a change since the choice has removed the script, or was its SCRIPT LOAD.
void ScriptHome::Evict(const ScriptSha& sha) {
  const auto found = scripts_.find(sha);
  if (found == scripts_.end() || !found->second.evictable) return;
  const std::string_view body = found->second.script->body;
  if (!by_text_.empty()) by_text_.erase(body);
  script_bytes_ -= body.size();
  RemoveFromEvictable(found->second);
  scripts_.erase(found);
  ++evicted_;
}

void ScriptHome::FlushScripts() {
  Everywhere([](ScriptHome& home) {
    home.by_text_.clear();
    home.scripts_.clear();
    home.by_use_.clear();
    home.used_.clear();
    home.script_bytes_ = home.evictable_bytes_ = 0;
    if (home.interpreter_ != nullptr) home.interpreter_->ResetScripts();
  });
}

// ---- libraries ----

absl::StatusOr<LibraryPtr> ScriptHome::LoadLibrary(LibrarySet* libraries, std::string_view code,
                                                   bool replace) {
  LoadingHost host(env_);
  return libraries->Load(interpreter(), code, replace, host);
}

void ScriptHome::PublishLibraries(const LibrarySet& libraries) {
  std::set<std::string, std::less<>> keep_to_keys;
  for (const auto& [name, library] : libraries.libraries()) {
    const bool known = libraries_.Find(name) == library;
    if (known ? KeepsToKeys(*library) : LibraryNamesDeclaredKeysOnly(library->code)) {
      keep_to_keys.insert(name);
    }
  }
  Everywhere([&](ScriptHome& home) {
    home.libraries_ = libraries;
    home.keeps_to_keys_ = keep_to_keys;
    const bool flushed = libraries.libraries().empty();
    if (flushed && home.interpreter_ != nullptr) home.interpreter_->ResetFunctions();
  });
}

absl::StatusOr<LibraryPtr> ScriptHome::AddLibrary(std::string_view code, bool replace) {
  absl::StatusOr<LibraryPtr> loaded = LoadLibrary(&libraries_, code, replace);
  if (!loaded.ok()) return loaded;
  const LibraryPtr& library = *loaded;
  const bool keeps_to_keys = LibraryNamesDeclaredKeysOnly(library->code);
  keeps_to_keys_.erase(library->name);  // libraries_ on this executor already has the new code
  Everywhere([&](ScriptHome& home) {
    CHECK(home.libraries_.Add(library, /*replace=*/true).ok());  // S2
    home.keeps_to_keys_.erase(library->name);
    if (keeps_to_keys) home.keeps_to_keys_.insert(library->name);
  });
  return loaded;
}

bool ScriptHome::RemoveLibrary(std::string_view name) {
  const LibraryPtr library = libraries_.Find(name);
  if (library == nullptr) return false;
  if (libraries_.libraries().size() == 1) {
    PublishLibraries(LibrarySet());
    return true;
  }
  Everywhere([&](ScriptHome& home) {
    home.libraries_.Remove(library->name);
    home.keeps_to_keys_.erase(library->name);
  });
  return true;
}

// ---- runs ----

// Returns the script that has run longest on this executor, or null. Scripts that wait for a lock
// are skipped, because SCRIPT KILL must reach the script that keeps them waiting.
ScriptProgress* ScriptHome::LongestRun() const {
  ScriptProgress* longest = nullptr;
  for (ScriptProgress* run : runs_) {
    if (!run->waits && (longest == nullptr || run->began < longest->began)) longest = run;
  }
  return longest;
}

std::optional<ScriptHome::Seen> ScriptHome::FindLongest() {
  std::vector<std::optional<Seen>> seen(all_.size());
  const auto look = [&](uint32_t executor) {
    const ScriptProgress* run = all_[executor]->LongestRun();
    if (run == nullptr) return;
    RunningScript what{.is_function = run->is_function,
                       .name = std::string(run->name),
                       .command = {run->words.begin(), run->words.end()},
                       .took_ms = (env_.clock().Now() - run->began).millis()};
    seen[executor] = Seen{run, std::move(what), run->began, executor};
  };
  if (all_.size() == 1) {
    look(0);
  } else {
    VisitEveryExecutor(env_.executor(), all_.size(), look);
  }
  std::optional<Seen> longest;
  for (std::optional<Seen>& one : seen) {
    if (one && (!longest || one->began < longest->began)) longest = std::move(one);
  }
  return longest;
}

std::optional<RunningScript> ScriptHome::FindRunning() {
  std::optional<Seen> seen = FindLongest();
  return seen ? std::optional(std::move(seen->what)) : std::nullopt;
}

ScriptKill ScriptHome::KillRunning(bool is_function) {
  const std::optional<Seen> seen = FindLongest();
  if (!seen) return ScriptKill::kNotBusy;
  ScriptKill outcome = ScriptKill::kNotBusy;
  const auto kill = [&] {
    // The script may have ended meanwhile, and another script's ScriptProgress may now have the
    // same address.
    ScriptProgress* run = all_[seen->executor]->LongestRun();
    if (run != seen->run || run->began != seen->began) return;
    if (run->from_primary) {
      outcome = ScriptKill::kFromPrimary;
    } else if (run->wrote) {
      outcome = ScriptKill::kHasWritten;
    } else if (run->is_function != is_function) {
      outcome = ScriptKill::kOtherKind;
    } else {
      run->killed = true;
      outcome = ScriptKill::kKilled;
    }
  };
  if (all_.size() == 1) {
    kill();
  } else {
    OnExecutor(env_.executor(), seen->executor, kill);
  }
  return outcome;
}

void ScriptHome::TellBusy(std::string_view text) {
  Everywhere([text](ScriptHome& home) { home.busy_text_ = text; });
}

void ScriptHome::SetCallsAll(bool on) {
  Everywhere([on](ScriptHome& home) { home.calls_all_ = on; });
}

ScriptStats ScriptHome::stats() const {
  constexpr size_t kBytesEach = sizeof(Known) + sizeof(ScriptSha) + sizeof(Script);
  ScriptStats stats{.scripts = scripts_.size(),
                    .libraries = libraries_.libraries().size(),
                    .functions = libraries_.function_count(),
                    .evicted_scripts = evicted_,
                    .scripts_bytes = script_bytes_ + scripts_.size() * kBytesEach};
  stats.functions_bytes = libraries_.UsedBytes();
  if (interpreter_ != nullptr) {
    const ScriptMemory memory = interpreter_->memory();
    stats.vm_eval_bytes = memory.eval_bytes;
    stats.vm_functions_bytes = memory.functions_bytes;
  }
  return stats;
}

}  // namespace norn
