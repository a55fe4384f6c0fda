#include "server/local/child.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <vector>

#include "server/env/errno_status.h"
#include "server/local/descriptor.h"

namespace norn::server::local {
namespace {

// By its path, so that `top` shows its name. After an upgrade that path names another release, or nothing.
std::string OwnProgram() {
  constexpr const char* kSelf = "/proc/self/exe";
  std::error_code error;
  const std::filesystem::path path = std::filesystem::read_symlink(kSelf, error);
  return !error && std::filesystem::equivalent(path, kSelf, error) ? path.string() : kSelf;
}

// Without the parent's options and its supervisor.
std::vector<char*> EnvironmentOfChild() {
  std::vector<char*> kept;
  for (char** at = environ; *at != nullptr; ++at) {
    const std::string_view entry = *at;
    const bool is_parents = entry.starts_with("NORN_") || entry.starts_with("NOTIFY_SOCKET=") ||
                            entry.starts_with("UPSTART_JOB=");
    if (!is_parents) kept.push_back(*at);
  }
  kept.push_back(nullptr);
  return kept;
}

}  // namespace

absl::StatusOr<pid_t> StartChild(const std::string& folder, std::string_view config_text,
                                 const std::string& log_path, int inherited_fd) {
  const Descriptor input(::memfd_create("norn.conf", MFD_CLOEXEC));
  if (!input.is_open()) return ErrnoStatus(errno, "memfd_create");
  if (absl::Status s = WriteWhole(input, config_text, "its configuration"); !s.ok()) return s;
  ::lseek(input.fd(), 0, SEEK_SET);
  const Descriptor log(::open(log_path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  if (!log.is_open()) return ErrnoStatus(errno, log_path);
  const std::string program = OwnProgram();
  const char* const argv[] = {"norn-server", "--dir", folder.c_str(), "-", nullptr};
  const std::vector<char*> environment = EnvironmentOfChild();
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid < 0) return ErrnoStatus(errno, "fork");
  if (pid > 0) return pid;
  // Only system calls from here on: other threads may have held locks. SIGTERM stays blocked until the node can take it.
  const bool prepared =
      ::prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && ::getppid() == parent && ::setpgid(0, 0) == 0 &&
      ::fcntl(inherited_fd, F_SETFD, 0) == 0 && ::dup2(input.fd(), STDIN_FILENO) >= 0 &&
      ::dup2(log.fd(), STDOUT_FILENO) >= 0 && ::dup2(log.fd(), STDERR_FILENO) >= 0;
  if (prepared) ::execve(program.c_str(), const_cast<char* const*>(argv), environment.data());
  constexpr int kCannotRun = 127;
  ::_exit(kCannotRun);
}

std::optional<ChildEnd> PollChild(pid_t pid) {
  int status = 0;
  const pid_t ended = ::waitpid(pid, &status, WNOHANG);
  if (ended == 0) return std::nullopt;
  if (ended < 0) return ChildEnd{false, "is gone: " + ErrnoText(errno)};
  if (WIFSIGNALED(status)) {
    return ChildEnd{false, fmt::format("was killed by signal {}", WTERMSIG(status))};
  }
  return ChildEnd{WEXITSTATUS(status) == 0, fmt::format("ended with code {}", WEXITSTATUS(status))};
}

void KillChild(pid_t pid) {
  ::kill(pid, SIGKILL);
  while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) continue;
}

}  // namespace norn::server::local
