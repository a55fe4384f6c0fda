#include "server/process/system_check.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <fstream>
#include <string_view>

#include "server/env/stack_memory.h"
#include "server/process/process.h"

namespace norn::server {
namespace {

constexpr uint64_t kMaxmemoryDoubtful = 1 << 20;
constexpr int kOvercommitNever = 2;

template <typename Value>
std::optional<Value> ReadValue(const std::string& path) {
  Value value;
  if (std::ifstream(path) >> value) return value;
  return std::nullopt;  // another kernel, or a container that hides it
}

std::optional<int64_t> AcceptQueueMax(const std::string& root) {
  return ReadValue<int64_t>(root + "/proc/sys/net/core/somaxconn");
}

std::string ClockWarning(const std::string& root) {
  const auto source = ReadValue<std::string>(
      root + "/sys/devices/system/clocksource/clocksource0/current_clocksource");
  constexpr std::string_view kSlow[] = {"hpet", "acpi_pm", "jiffies", "refined-jiffies", "xen"};
  if (!source || std::ranges::find(kSlow, *source) == std::end(kSlow)) return {};
  return fmt::format(
      "the clock source '{}' needs a system call for each reading. Where the processor has a "
      "steady "
      "one: echo tsc > /sys/devices/system/clocksource/clocksource0/current_clocksource",
      *source);
}

std::string OvercommitWarning(const std::string& root) {
  if (ReadValue<int>(root + "/proc/sys/vm/overcommit_memory") != kOvercommitNever) return {};
  return "vm.overcommit_memory is 2: the stacks of clients count in full, though they hardly use "
         "them, and connections may be refused. Set it to 0 or 1";
}

std::string BacklogWarning(const std::string& root, int64_t backlog) {
  const std::optional<int64_t> most = AcceptQueueMax(root);
  if (!most || *most >= backlog) return {};
  return fmt::format(
      "The TCP backlog setting of {} cannot be enforced because /proc/sys/net/core/somaxconn is "
      "set "
      "to the lower value of {}.",
      backlog, *most);
}

std::string FilesWarning(int64_t maxclients) {
  rlimit files{};
  const uint64_t wanted = static_cast<uint64_t>(maxclients) + kReservedFiles;
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_max >= wanted) return {};
  return fmt::format("'ulimit -Hn' is {}: room for {} clients instead of {}", files.rlim_max,
                     files.rlim_max - std::min<uint64_t>(files.rlim_max, kReservedFiles),
                     maxclients);
}

std::string StacksWarning(const config::Options& options) {
  const StackRoom room =
      RoomForStacks(ReadStackLimits(static_cast<size_t>(options.fiber_stack_size)));
  if (room.clients >= static_cast<uint64_t>(options.maxclients)) return {};
  return fmt::format("{} has room for the stacks of {} clients instead of {}", room.limit,
                     room.clients, options.maxclients);
}

}  // namespace

std::vector<SystemFinding> CheckSystem(const std::string& root) {
  const config::Options defaults;
  return {{"slow-clocksource", ClockWarning(root)},
          {"overcommit", OvercommitWarning(root)},
          {"somaxconn", BacklogWarning(root, defaults.tcp_backlog)},
          {"open-files", FilesWarning(defaults.maxclients)},
          {"stacks", StacksWarning(defaults)}};
}

bool PrintFindings(const std::vector<SystemFinding>& findings, std::string* out) {
  bool fine = true;
  for (const SystemFinding& finding : findings) {
    *out += fmt::format("[{}]...", finding.name);
    *out += finding.warning.empty() ? "OK\n" : fmt::format("WARNING:\n{}\n\n", finding.warning);
    fine &= finding.warning.empty();
  }
  return fine;
}

std::vector<std::string> StartWarnings(const config::Options& options, const std::string& root) {
  std::vector<std::string> lines;
  if (options.maxmemory > 0 && options.maxmemory < kMaxmemoryDoubtful) {
    lines.push_back(fmt::format(
        "WARNING: You specified a maxmemory value that is less than 1MB (current value is "
        "{} bytes). Are you sure this is what you really want?",
        options.maxmemory));
  }
  if (((options.shutdown_on_sigterm | options.shutdown_on_sigint) & config::kShutdownFailover) !=
      0) {
    lines.push_back(
        "shutdown-on-sigterm and shutdown-on-sigint: 'failover' has no effect. A replica takes "
        "over "
        "within half a second of the end; CLUSTER FAILOVER before it loses no time at all.");
  }
  const std::string backlog = BacklogWarning(root, options.tcp_backlog);
  if (!backlog.empty()) lines.push_back("WARNING: " + backlog);
  return lines;
}

}  // namespace norn::server
