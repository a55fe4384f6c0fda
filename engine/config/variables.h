#pragma once
// What a container gives a server besides files and flags: variables of its environment, and the arguments of an image.
//
//   V1  NORN_MAXMEMORY_POLICY sets maxmemory-policy. NORN_X_FILE names a file with the value of X, unless x-file is an option.
//   V2  A file or a flag wins, and the variable is then not even read: a server that ran before there were variables runs as it did.
//   V3  What Kubernetes and Docker set for a Service or link called norn is passed over, such as NORN_PORT=tcp://10.0.0.1:6379.
//   V4  No message shows the value of a variable, and CONFIG REWRITE does not write it.

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/config/config.h"

namespace norn::config {

struct FileAccess;

using Variables = std::map<std::string, std::string>;

// Returns those of an array of NAME=VALUE that a null pointer ends.
Variables VariablesOf(const char* const* environment);

// Sets the options that are not among `taken`, the names of rows, and says so in config.notices and config.from_variables.
// InvalidArgument: names the variable.
absl::Status ApplyVariables(const Variables& variables, const std::set<std::string_view>& taken,
                            const FileAccess& files, Config& config);

// The name under which norn-server takes its arguments as Valkey's image does.
inline constexpr std::string_view kEntrypointName = "norn-entrypoint";

struct Entry {
  bool serves = true;
  std::vector<std::string> args;  // of the server; or another program, with its name first
};

// Flags, a .conf file, or either after norn-server, valkey-server or redis-server mean the server, which also gets the words of
// VALKEY_EXTRA_FLAGS. All else is another program. InvalidArgument: that variable has an open quote.
absl::StatusOr<Entry> ParseEntry(std::vector<std::string> args, const Variables& variables);

}  // namespace norn::config
