#pragma once
// Libraries of functions (FUNCTION LOAD), as data: what FUNCTION LIST, DUMP and the dispatch of FCALL need to know. The compiled
// functions live in each Interpreter, which loads a library when it first calls into it.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/script/script.h"

namespace norn {

class Interpreter;
class ScriptHost;

struct LibraryFunction {
  std::string name;
  std::optional<std::string> description;
  ScriptFlags flags;
};

// Immutable, so that all executors may share one.
struct Library {
  std::string name;
  std::string code;                        // as it was loaded, with its shebang line
  std::vector<LibraryFunction> functions;  // in the order of registration; at least one
};
using LibraryPtr = std::shared_ptr<const Library>;

// The libraries of a node: names of libraries are unique, and names of functions across all of them. A copy costs a few pointers a
// library: change a copy and publish it, and nobody sees half of a change (FUNCTION RESTORE).
class LibrarySet {
 public:
  // FUNCTION LOAD: runs the code once in `interpreter`, to learn its functions, and adds the library; `replace`: in place of the one
  // of its name. Of `host` only Log and Interrupt are called; kKill ends the load with "FUNCTION LOAD timeout".
  // InvalidArgument: nothing has changed; the message is the client's, without "ERR ".
  absl::StatusOr<LibraryPtr> Load(Interpreter& interpreter, std::string_view code, bool replace,
                                  ScriptHost& host);

  // Adds a library that some LibrarySet loaded. The errors are those of Load.
  absl::Status Add(LibraryPtr library, bool replace);

  // FUNCTION DELETE. False: there is none of that name.
  bool Remove(std::string_view name);

  // By name; null: there is none.
  LibraryPtr Find(std::string_view name) const;

  struct Found {
    LibraryPtr library;                         // null: there is no such function
    const LibraryFunction* function = nullptr;  // lives as long as `library`
  };
  // In any case, as FCALL takes it.
  Found FindFunction(std::string_view name) const;

  // In the order of names.
  const std::map<std::string, LibraryPtr, std::less<>>& libraries() const { return libraries_; }
  size_t function_count() const { return functions_.size(); }
  size_t UsedBytes() const { return used_bytes_; }

 private:
  std::map<std::string, LibraryPtr, std::less<>> libraries_;
  struct AnyCase {
    bool operator()(std::string_view a, std::string_view b) const;
  };
  std::map<std::string_view, Found, AnyCase> functions_;  // the names lie in the libraries
  size_t used_bytes_ = 0;
};

}  // namespace norn
