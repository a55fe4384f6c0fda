#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "scenarios/tools/serve/doors.h"
#include "scenarios/tools/serve/program.h"

namespace norn::scenarios::suite {
namespace {

constexpr size_t kOutputBytesKept = 1 << 20;

struct ShellSetup {
  std::vector<std::string> variables = {};  // they replace inherited ones
  std::optional<pid_t> group = {};  // 0: a new one; none: this one, and its input and output
  int input = -1;                   // -1: /dev/null
  int output = -1;
};

absl::Status CannotStart(int error) {
  return absl::UnavailableError(fmt::format("cannot start /bin/sh: {}", std::strerror(error)));
}

absl::Status SpawnShell(std::string line, ShellSetup setup, pid_t* pid) {
  std::string shell = "/bin/sh", flag = "-c";
  char* const argv[] = {shell.data(), flag.data(), line.data(), nullptr};
  std::vector<char*> environment;
  for (std::string& variable : setup.variables) environment.push_back(variable.data());
  for (char** inherited = environ; *inherited != nullptr; ++inherited) {
    const auto replaces = [inherited](std::string_view own) {
      return std::string_view(*inherited).starts_with(own.substr(0, own.find('=') + 1));
    };
    if (std::ranges::none_of(setup.variables, replaces)) environment.push_back(*inherited);
  }
  environment.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawnattr_t attributes;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawnattr_init(&attributes);
  if (setup.group) {
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    ::posix_spawnattr_setpgroup(&attributes, *setup.group);
    for (int file = 0; file <= STDERR_FILENO; ++file) {
      const int from = file == STDIN_FILENO ? setup.input : setup.output;
      from < 0 ? ::posix_spawn_file_actions_addopen(&files, file, "/dev/null", O_RDWR, 0)
               : ::posix_spawn_file_actions_adddup2(&files, from, file);
    }
  }
  const int error =
      ::posix_spawn(pid, shell.c_str(), &files, &attributes, argv, environment.data());
  ::posix_spawn_file_actions_destroy(&files);
  ::posix_spawnattr_destroy(&attributes);
  return error == 0 ? absl::OkStatus() : CannotStart(error);
}

std::optional<int> ExitCodeOf(pid_t pid, int wait_options) {
  CHECK(pid > 0);
  int status = 0;
  if (::waitpid(pid, &status, wait_options) != pid) return std::nullopt;
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

// Appends what can be read without waiting, up to about kOutputBytesKept. False: the file has ended.
bool ReadAvailable(int file, std::string& text) {
  std::array<char, 65536> bytes;
  pollfd readable{.fd = file, .events = POLLIN, .revents = 0};
  const size_t limit = text.size() + kOutputBytesKept;
  while (text.size() < limit && ::poll(&readable, 1, 0) > 0) {
    const ssize_t count = ::read(file, bytes.data(), bytes.size());
    if (count <= 0) return false;
    text.append(bytes.data(), static_cast<size_t>(count));
  }
  return true;
}

class ForegroundShell final : public Program {
 public:
  explicit ForegroundShell(std::string line) : line_(std::move(line)) {}

  absl::Status Start(const Addresses& addresses) override {
    return SpawnShell(line_, {addresses.variables}, &pid_);
  }

  std::optional<ProgramEnd> Poll() override {
    const std::optional<int> code = ExitCodeOf(pid_, WNOHANG);
    return code ? std::optional(ProgramEnd{*code}) : std::nullopt;
  }

  ProgramEnd Stop() override {
    CHECK(pid_ > 0);
    ::kill(pid_, SIGTERM);
    return {ExitCodeOf(pid_, 0).value_or(1)};
  }

 private:
  const std::string line_;
  pid_t pid_ = -1;
};

class CapturedShell final : public Program {
 public:
  explicit CapturedShell(std::string line) : line_(std::move(line)) {}

  // The group's leader is a watchdog. It kills the group when its input ends, as it does even if this process gets SIGKILL.
  absl::Status Start(const Addresses& addresses) override {
    Socket watched, written;
    if (!OpenPipe(watched, watchdog_input_) || !OpenPipe(output_, written))
      return CannotStart(errno);
    ::fcntl(output_.number(), F_SETPIPE_SZ, static_cast<int>(kOutputBytesKept));
    absl::Status status =
        SpawnShell("read line; kill -9 0", {.group = 0, .input = watched.number()}, &group_);
    if (!status.ok()) return status;
    return SpawnShell(
        line_, {.variables = addresses.variables, .group = group_, .output = written.number()},
        &pid_);
  }

  std::optional<ProgramEnd> Poll() override {
    ReadAvailable(output_.number(), text_);
    if (text_.size() > 2 * kOutputBytesKept) text_.erase(0, text_.size() - kOutputBytesKept);
    const std::optional<int> code = ExitCodeOf(pid_, WNOHANG);
    return code ? std::optional(Finish(*code)) : std::nullopt;
  }

  ProgramEnd Stop() override {
    CHECK(pid_ > 0);
    ::kill(pid_, SIGKILL);
    return Finish(ExitCodeOf(pid_, 0).value_or(1));
  }

 private:
  static bool OpenPipe(Socket& reader, Socket& writer) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return false;
    reader = Socket(ends[0]);
    writer = Socket(ends[1]);
    return true;
  }

  ProgramEnd Finish(int code) {
    CHECK(group_ > 1);
    ::kill(-group_, SIGKILL);
    ExitCodeOf(std::exchange(group_, -1), 0);
    pid_ = -1;
    ReadAvailable(output_.number(), text_);
    output_ = Socket();
    watchdog_input_ = Socket();
    return {.code = code, .output = std::exchange(text_, {})};
  }

  const std::string line_;
  pid_t group_ = -1;
  pid_t pid_ = -1;
  Socket watchdog_input_;
  Socket output_;
  std::string text_;
};

class TestRunner final : public Program {
 public:
  absl::Status Start(const Addresses& addresses) override {
    if (!open_) return absl::UnavailableError("--driven: the input has ended, or is malformed");
    fmt::print("{}\n", addresses.json);
    std::fflush(stdout);
    return absl::OkStatus();
  }

  std::optional<ProgramEnd> Poll() override {
    if (!ReadAvailable(STDIN_FILENO, input_) || input_.size() > 8 * kOutputBytesKept) return Stop();
    if (!input_.ends_with('\n')) return std::nullopt;
    std::vector<std::string> words;
    SplitWords(std::exchange(input_, {}), &words);
    words.resize(4);
    const bool timed_out = words[0] == "timeout";
    const auto code = ParseUint64(timed_out ? "1" : words[0]);
    const auto first = ParseUint64(words[1]), last = ParseUint64(words[2]);
    if (!code || *code > UINT8_MAX || !first || !last) return Stop();
    return ProgramEnd{static_cast<int>(*code), timed_out, words[3], {*first, *last}};
  }

  ProgramEnd Stop() override {
    open_ = false;
    return {.code = 1, .output = "the test runner sent no valid result"};
  }

  bool limits_itself() const override { return true; }

 private:
  bool open_ = true;
  std::string input_;
};

}  // namespace

std::unique_ptr<Program> ForegroundProgram(std::string line) {
  return std::make_unique<ForegroundShell>(std::move(line));
}

std::unique_ptr<Program> CapturedProgram(std::string line) {
  return std::make_unique<CapturedShell>(std::move(line));
}

std::unique_ptr<Program> DrivingProgram() { return std::make_unique<TestRunner>(); }

}  // namespace norn::scenarios::suite
