#include "server/container.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/base/number.h"

namespace norn::server {
namespace {

using Fields = std::vector<std::string>;

Fields FieldsOf(const std::string& text, char separator) {
  Fields fields;
  std::istringstream in(text);
  for (std::string field; std::getline(in, field, separator);) fields.push_back(field);
  return fields;
}

// None where the file cannot be read.
Fields LinesOfFile(const std::string& path) {
  Fields lines;
  std::ifstream in(path);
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

}  // namespace

CgroupLimits ReadCgroupLimits(const std::string& root) {
  CgroupLimits limits;
  for (const std::string& folder : GroupFolders(root, "")) {
    const std::string cpu = folder + "/cpu.max";
    LowerTo(CpusOfQuota(NumberInFile(cpu, 0), NumberInFile(cpu, 1)), limits.cpus);
    LowerTo(NumberInFile(folder + "/memory.max"), limits.memory_bytes);
  }
  for (const std::string& folder : GroupFolders(root, "cpu")) {
    LowerTo(CpusOfQuota(NumberInFile(folder + "/cpu.cfs_quota_us"),
                        NumberInFile(folder + "/cpu.cfs_period_us")),
            limits.cpus);
  }
  for (const std::string& folder : GroupFolders(root, "memory")) {
    LowerTo(NumberInFile(folder + "/memory.limit_in_bytes"), limits.memory_bytes);
    // It tells of the groups above, which a container cannot see.
    constexpr std::string_view kInherited = "hierarchical_memory_limit ";
    for (const std::string& line : LinesOfFile(folder + "/memory.stat")) {
      if (!line.starts_with(kInherited)) continue;
      LowerTo(ParseUint64(line.substr(kInherited.size())), limits.memory_bytes);
    }
  }
  return limits;
}

size_t UsableCpus() {
  const uint64_t quota = ReadCgroupLimits("").cpus.value_or(UINT64_MAX);
  return std::max<size_t>(std::min<uint64_t>(CpusOfAffinity(), quota), 1);
}

uint64_t UsableMemoryBytes() {
  static const uint64_t bytes = std::min(static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                                             static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)),
                                         ReadCgroupLimits("").memory_bytes.value_or(UINT64_MAX));
  return bytes;
}

}  // namespace norn::server
