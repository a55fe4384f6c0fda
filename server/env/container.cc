#include "server/env/container.h"

#include <sched.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <mutex>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/text.h"

namespace norn::server {
namespace {

using Fields = std::vector<std::string>;

Fields FieldsOf(const std::string& text, char separator) {
  const std::vector<std::string_view> pieces = SplitTerminated(text, separator);
  return Fields(pieces.begin(), pieces.end());
}

// Counts the files that this thread could not open for lack of resources.
thread_local uint64_t unreadable_files = 0;

// None where the file cannot be read.
Fields LinesOfFile(const std::string& path) {
  Fields lines;
  std::ifstream in(path);
  if (!in && (errno == EMFILE || errno == ENFILE || errno == ENOMEM)) ++unreadable_files;
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

bool ListHas(const std::string& list, std::string_view name) {
  const Fields names = FieldsOf(list, ',');
  return std::find(names.begin(), names.end(), name) != names.end();
}

// mountinfo writes a blank, tab, newline or backslash as three octal digits behind a backslash.
std::string MountPath(const std::string& field) {
  std::string path;
  for (size_t i = 0; i < field.size(); ++i) {
    if (field[i] != '\\' || i + 3 >= field.size()) {
      path += field[i];
      continue;
    }
    path += static_cast<char>((field[i + 1] - '0') * 64 + (field[i + 2] - '0') * 8 +
                              (field[i + 3] - '0'));
    i += 3;
  }
  return path == "/" ? "" : path;
}

// The process's group in the v1 hierarchy of `controller`, or in v2 if that is empty. The top one is "".
std::optional<std::string> OwnGroup(const std::string& root, std::string_view controller) {
  for (const std::string& line : LinesOfFile(root + "/proc/self/cgroup")) {
    const Fields fields = FieldsOf(line, ':');  // ID:CONTROLLERS:PATH, and a path may have colons
    if (fields.size() < 3) continue;
    if (controller.empty() ? !fields[1].empty() : !ListHas(fields[1], controller)) continue;
    const std::string group = line.substr(fields[0].size() + fields[1].size() + 2);
    return group == "/" ? "" : group;
  }
  return std::nullopt;
}

// The folders of that group and of those above it, as far as they are mounted: a container sees only its own part of the tree.
Fields GroupFolders(const std::string& root, std::string_view controller) {
  const std::optional<std::string> group = OwnGroup(root, controller);
  // A group outside of the process's cgroup namespace begins with "/..", and no mount shows it.
  if (!group || (*group + "/").starts_with("/../")) return {};
  Fields folders;
  for (const std::string& line : LinesOfFile(root + "/proc/self/mountinfo")) {
    // ID PARENT DEVICE TOP MOUNT_POINT OPTIONS [TAG ...] - TYPE SOURCE CONTROLLERS
    const Fields fields = FieldsOf(line, ' ');
    const auto dash = std::find(fields.begin(), fields.end(), "-");
    if (dash - fields.begin() < 6 || fields.end() - dash < 4) continue;
    const bool fits = controller.empty() ? dash[1] == "cgroup2"
                                         : dash[1] == "cgroup" && ListHas(dash[3], controller);
    const std::string top = MountPath(fields[3]);
    if (!fits || !(*group + "/").starts_with(top + "/")) continue;
    const std::string mount_point = root + MountPath(fields[4]);
    for (std::string below = group->substr(top.size());; below.resize(below.rfind('/'))) {
      folders.push_back(mount_point + below);
      if (below.empty()) break;
    }
  }
  return folders;
}

// A field of the file's first line. nullopt also for "max" and -1, which mean no limit.
std::optional<uint64_t> NumberInFile(const std::string& path, size_t field = 0) {
  const Fields lines = LinesOfFile(path);
  const Fields fields = lines.empty() ? Fields() : FieldsOf(lines[0], ' ');
  const std::optional<uint64_t> number = field < fields.size() && !fields[field].starts_with('-')
                                             ? ParseUint64(fields[field])
                                             : std::nullopt;
  return number == 0u ? std::nullopt : number;
}

std::optional<uint64_t> CpusOfQuota(std::optional<uint64_t> quota, std::optional<uint64_t> period) {
  if (!quota || !period) return std::nullopt;
  return (*quota - 1) / *period + 1;
}

void LowerTo(std::optional<uint64_t> found, std::optional<uint64_t>& limit) {
  if (found && (!limit || *found < *limit)) limit = found;
}

size_t CpusOfAffinity() {
  // The kernel refuses a mask that is shorter than its own, and one cpu_set_t ends at 1,024 CPUs.
  std::vector<cpu_set_t> mask(16);
  const size_t bytes = mask.size() * sizeof(cpu_set_t);
  if (::sched_getaffinity(0, bytes, mask.data()) != 0) return std::thread::hardware_concurrency();
  return static_cast<size_t>(CPU_COUNT_S(bytes, mask.data()));
}

// The value of a line of memory.stat.
std::optional<uint64_t> StatOf(const Fields& lines, const std::string& name) {
  for (const std::string& line : lines) {
    if (line.starts_with(name + ' ')) return ParseUint64(line.substr(name.size() + 1));
  }
  return std::nullopt;
}

struct MemoryGroups {
  Fields v1;
  Fields v2;
};

MemoryGroups MemoryGroupsOf(const std::string& root) {
  return {.v1 = GroupFolders(root, "memory"), .v2 = GroupFolders(root, "")};
}

// Tells whether the kernel can swap when the group reaches its limit of `bytes`.
bool MaySwap(const std::string& directory, uint64_t bytes) {
  struct sysinfo machine = {};
  return (::sysinfo(&machine) != 0 || machine.totalswap != 0) &&
         LinesOfFile(directory + "/memory.swap.max") != Fields{"0"} &&
         LinesOfFile(directory + "/memory.swappiness") != Fields{"0"} &&
         NumberInFile(directory + "/memory.memsw.limit_in_bytes") != bytes;
}

CgroupLimits ReadMemoryLimit(const MemoryGroups& groups) {
  CgroupLimits limits;
  const auto lower = [&limits](const std::string& directory, std::optional<uint64_t> bytes) {
    if (!bytes || *bytes >= limits.memory_bytes.value_or(UINT64_MAX)) return;
    limits.memory_bytes = bytes;
    limits.memory_directory = directory;
  };
  const auto lower_both = [&](const std::string& directory, std::optional<uint64_t> bytes) {
    lower(directory, bytes);
    if (bytes && !MaySwap(directory, *bytes)) LowerTo(bytes, limits.kill_bytes);
  };
  for (const std::string& directory : groups.v2) {
    lower_both(directory, NumberInFile(directory + "/memory.max"));
    lower(directory, NumberInFile(directory + "/memory.high"));
  }
  limits.charges_sockets = limits.memory_bytes.has_value();
  for (const std::string& directory : groups.v1) {
    lower_both(directory, NumberInFile(directory + "/memory.limit_in_bytes"));
  }
  if (groups.v1.empty()) return limits;
  // It tells of the groups above, which a container cannot see.
  const std::string& own = groups.v1.front();
  lower_both(own, StatOf(LinesOfFile(own + "/memory.stat"), "hierarchical_memory_limit"));
  return limits;
}

// Returns an upper bound for the kernel's memory behind this process's pages and descriptors.
uint64_t OwnKernelBytesMax(uint64_t limit_bytes) {
  constexpr uint64_t kBytesPerDescriptor = 4096;
  constexpr std::string_view kDescriptors = "FDSize:\t";
  uint64_t descriptors = 0;
  for (const std::string& line : LinesOfFile("/proc/self/status")) {
    if (line.starts_with(kDescriptors))
      descriptors = ParseUint64(line.substr(kDescriptors.size())).value_or(0);
  }
  return limit_bytes / 256 + descriptors * kBytesPerDescriptor;
}

struct UsableMemory {
  const MemoryGroups groups = MemoryGroupsOf("");
  std::mutex mutex;
  uint64_t bytes = 0;
  uint64_t kill_bytes = 0;
  std::string directory;  // empty: no group has a limit below the machine's memory
};

// Never destroyed: threads may use it while the process exits.
UsableMemory& OwnUsableMemory() {
  static auto* const memory = new UsableMemory;
  return *memory;
}

}  // namespace

CgroupLimits ReadCgroupLimits(const std::string& root) {
  CgroupLimits limits = ReadMemoryLimit(MemoryGroupsOf(root));
  for (const std::string& folder : GroupFolders(root, "")) {
    const std::string cpu = folder + "/cpu.max";
    LowerTo(CpusOfQuota(NumberInFile(cpu, 0), NumberInFile(cpu, 1)), limits.cpus);
  }
  for (const std::string& folder : GroupFolders(root, "cpu")) {
    LowerTo(CpusOfQuota(NumberInFile(folder + "/cpu.cfs_quota_us"),
                        NumberInFile(folder + "/cpu.cfs_period_us")),
            limits.cpus);
  }
  return limits;
}

size_t UsableCpus() {
  const uint64_t quota = ReadCgroupLimits("").cpus.value_or(UINT64_MAX);
  return std::max<size_t>(std::min<uint64_t>(CpusOfAffinity(), quota), 1);
}

uint64_t UsableMemoryBytes() {
  UsableMemory& memory = OwnUsableMemory();
  if (const std::lock_guard lock(memory.mutex); memory.bytes != 0) return memory.bytes;
  return ReadUsableMemory().bytes;
}

env::Allocator::Limit ReadUsableMemory() {
  UsableMemory& memory = OwnUsableMemory();
  const uint64_t machine_bytes = static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                                 static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  const uint64_t failures_before = unreadable_files;
  const CgroupLimits limits = ReadMemoryLimit(memory.groups);
  const std::lock_guard lock(memory.mutex);
  // A process that has run out of descriptors has not lost its limit.
  if (memory.bytes == 0 || unreadable_files == failures_before) {
    memory.bytes = std::min(machine_bytes, limits.memory_bytes.value_or(UINT64_MAX));
    memory.directory = memory.bytes < machine_bytes ? limits.memory_directory : "";
    memory.kill_bytes = limits.kill_bytes < machine_bytes ? limits.kill_bytes.value_or(0) : 0;
  }
  return {.bytes = memory.bytes, .kill_bytes = memory.kill_bytes};
}

env::Allocator::KernelMemory ReadKernelMemoryOf(const std::string& directory) {
  // cgroup v1 does not charge socket buffers to the limit.
  if (const auto bytes = NumberInFile(directory + "/memory.kmem.usage_in_bytes")) {
    return {.other_bytes = *bytes};
  }
  const Fields lines = LinesOfFile(directory + "/memory.stat");
  env::Allocator::KernelMemory memory{.socket_bytes = StatOf(lines, "sock").value_or(0)};
  for (const char* name : {"kernel_stack", "pagetables", "slab_unreclaimable", "shmem"}) {
    memory.other_bytes += StatOf(lines, name).value_or(0);
  }
  return memory;
}

env::Allocator::KernelMemory ReadOwnKernelMemory() {
  UsableMemory& memory = OwnUsableMemory();
  const std::lock_guard lock(memory.mutex);
  if (memory.directory.empty()) return {};
  // The group that sets the limit may hold other containers too.
  if (memory.groups.v1.empty()) return ReadKernelMemoryOf(memory.groups.v2.front());
  // The figure of cgroup v1 includes caches that the kernel can reclaim.
  return {.other_bytes = std::min(ReadKernelMemoryOf(memory.groups.v1.front()).other_bytes,
                                  OwnKernelBytesMax(memory.bytes))};
}

}  // namespace norn::server
