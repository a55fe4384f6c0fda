#include "engine/script/interpreter.h"

#include <new>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "engine/base/check.h"
#include "engine/script/call.h"
#include "engine/script/compiled.h"
#include "engine/script/loading.h"
#include "engine/script/vm.h"

namespace norn {

using script::Compiled;
using script::Registered;
using script::Vm;

// Lua states, each made when it is first needed, and kept by the runs within it when they are reset.
class Interpreter::Impl {
 public:
  struct Scripts {
    explicit Scripts(const InterpreterOptions& options) : vm(Vm::Kind::kEval, options) {}

    Vm vm;
    Compiled<Script, int> functions;
  };
  struct Libraries {
    explicit Libraries(const InterpreterOptions& options) : vm(Vm::Kind::kFunctions, options) {}

    const std::vector<int>& Add(const LibraryPtr& library, const std::vector<Registered>& loaded) {
      std::vector<int> references;
      for (const Registered& registered : loaded) references.push_back(registered.reference);
      return *functions.Add(library, std::move(references), [&](const std::vector<int>& unused) {
        for (const int reference : unused) vm.Drop(reference);
      });
    }

    Vm vm;
    Compiled<Library, std::vector<int>> functions;  // in the order of Library::functions
  };

  explicit Impl(const InterpreterOptions& options) : options_(options) {}

  // Both return null if there is no memory for a state.
  std::shared_ptr<Scripts> scripts() { return Made(scripts_); }
  std::shared_ptr<Libraries> libraries() { return Made(libraries_); }

  // Scripts and libraries are compiled again when they are next needed.
  void CloseBloated(size_t kept_bytes_max) {
    if (scripts_ != nullptr && scripts_->vm.IsBloated(kept_bytes_max)) ResetScripts();
    if (libraries_ != nullptr && libraries_->vm.IsBloated(kept_bytes_max)) ResetLibraries();
  }

  void ResetScripts() { scripts_.reset(); }
  void ResetLibraries() { libraries_.reset(); }
  void SetInsecureApi(bool on) {
    options_.insecure_api = on;
    ResetScripts();
    ResetLibraries();
  }

  ScriptMemory memory() const {
    return {scripts_ == nullptr ? 0 : scripts_->vm.bytes(),
            libraries_ == nullptr ? 0 : libraries_->vm.bytes()};
  }

 private:
  template <typename State>
  std::shared_ptr<State> Made(std::shared_ptr<State>& state) {
    try {
      if (state == nullptr) state = std::make_shared<State>(options_);
    } catch (const std::bad_alloc&) {
      return nullptr;
    }
    return state;
  }

  InterpreterOptions options_;
  std::shared_ptr<Scripts> scripts_;
  std::shared_ptr<Libraries> libraries_;
};

namespace {

absl::Status NoState() { return absl::InvalidArgumentError("not enough memory for Lua"); }

ScriptOutcome FailWith(const absl::Status& status, ReplyWriter& reply) {
  reply.Error(fmt::format("ERR {}", std::string(status.message())));
  return {.error = true};
}

// The registry's number of the compiled script.
absl::StatusOr<int> Reference(Vm& vm, Compiled<Script, int>& functions, const ScriptPtr& script) {
  if (const int* const known = functions.Find(script)) return *known;
  absl::StatusOr<int> function = script::CompileScript(vm, script->body);
  if (function.ok()) functions.Add(script, *function, [&](int unused) { vm.Drop(unused); });
  return function;
}

ScriptOutcome CallIn(Vm& vm, const std::vector<int>& references, const LibrarySet::Found& function,
                     const ScriptInput& input, ScriptHost& host, ReplyWriter& reply) {
  const auto index = function.function - function.library->functions.data();
  const int reference = references[static_cast<size_t>(index)];
  return script::Call(vm, reference, function.function->name, {}, input, host, reply);
}

}  // namespace

Interpreter::Interpreter(const InterpreterOptions& options)
    : impl_(std::make_unique<Impl>(options)) {}

Interpreter::~Interpreter() = default;

absl::Status Interpreter::Compile(const ScriptPtr& script) {
  const auto scripts = impl_->scripts();
  if (scripts == nullptr) return NoState();
  return Reference(scripts->vm, scripts->functions, script).status();
}

ScriptOutcome Interpreter::Run(const ScriptPtr& script, const ScriptInput& input, ScriptHost& host,
                               ReplyWriter& reply) {
  const ScriptPtr held = script;  // the caller's may go while this is parked
  const auto scripts = impl_->scripts();
  if (scripts == nullptr) return FailWith(NoState(), reply);
  const absl::StatusOr<int> function = Reference(scripts->vm, scripts->functions, held);
  if (!function.ok()) return FailWith(function.status(), reply);
  const ScriptOutcome outcome =
      script::Call(scripts->vm, *function, View(held->sha), held->body, input, host, reply);
  impl_->CloseBloated(host.KeptBytesMax());
  return outcome;
}

ScriptOutcome Interpreter::Call(const LibrarySet::Found& function, const ScriptInput& input,
                                ScriptHost& host, ReplyWriter& reply) {
  const LibrarySet::Found held = function;  // as in Run
  CHECK(held.library != nullptr);
  const auto libraries = impl_->libraries();
  if (libraries == nullptr) return FailWith(NoState(), reply);
  const auto call = [&](const std::vector<int>& references) {
    const ScriptOutcome outcome = CallIn(libraries->vm, references, held, input, host, reply);
    impl_->CloseBloated(host.KeptBytesMax());
    return outcome;
  };
  if (const std::vector<int>* const known = libraries->functions.Find(held.library)) {
    return call(*known);
  }
  // Its code ran through when FUNCTION LOAD took it; here only a lack of memory or time can end it.
  absl::StatusOr<std::vector<Registered>> loaded =
      script::LoadLibrary(libraries->vm, held.library->code, host);
  if (loaded.ok() && loaded->size() != held.library->functions.size()) {
    loaded = absl::InternalError("the library registers other functions than before");
  }
  if (!loaded.ok()) return FailWith(loaded.status(), reply);
  return call(libraries->Add(held.library, *loaded));
}

absl::StatusOr<LibraryPtr> Interpreter::Load(std::string_view name, std::string_view code,
                                             ScriptHost& host) {
  const auto libraries = impl_->libraries();
  if (libraries == nullptr) return NoState();
  const absl::StatusOr<std::vector<Registered>> loaded =
      script::LoadLibrary(libraries->vm, code, host);
  if (!loaded.ok()) return loaded.status();
  auto library = std::make_shared<Library>();
  library->name = name;
  library->code = code;
  for (const Registered& registered : *loaded) library->functions.push_back(registered.function);
  libraries->Add(library, *loaded);
  return library;
}

void Interpreter::ResetScripts() { impl_->ResetScripts(); }
void Interpreter::SetInsecureApi(bool on) { impl_->SetInsecureApi(on); }

void Interpreter::ResetFunctions() { impl_->ResetLibraries(); }
ScriptMemory Interpreter::memory() const { return impl_->memory(); }

}  // namespace norn
