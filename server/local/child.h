#pragma once
// A node's process. It runs this program, and reads its configuration from standard input, so no password is in a command line, an
// environment or a file.
//
// It gets SIGTERM when the thread that has started it ends, as when the parent is killed. It has a process group of its own, so
// ctrl-C reaches only the parent.

#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace norn::server::local {

// `inherited_fd` stays open in it. Its standard output and error go to the end of `log_path`. Blocks.
absl::StatusOr<pid_t> StartChild(const std::string& folder, std::string_view config_text,
                                 const std::string& log_path, int inherited_fd);

struct ChildEnd {
  bool clean = false;  // with exit code 0
  std::string text;    // such as "was killed by signal 9"
};

// Returns nullopt while it runs.
std::optional<ChildEnd> PollChild(pid_t pid);
// SIGKILL, and waits for its end.
void KillChild(pid_t pid);

}  // namespace norn::server::local
