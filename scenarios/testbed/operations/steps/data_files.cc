#include "scenarios/testbed/operations/steps/data_files.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "engine/base/check.h"
#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {
namespace {

constexpr std::string_view kSnapshotPath = "dump.rdb";
constexpr std::string_view kLogFolder = "appendonlydir";
constexpr Duration kRepairWithin = Duration::Seconds(60);

// Returns "" where there is no log.
std::string LastLogFile(const sim::SimDisk& disk) {
  const std::string manifest = fmt::format("{}/appendonly.aof.manifest", kLogFolder);
  if (!disk.Exists(manifest)) return "";
  const std::string text = disk.Contents(manifest);
  const size_t line = text.rfind("file ");
  if (line == std::string::npos || !text.ends_with("type i\n")) return "";
  return fmt::format("{}/{}", kLogFolder, SplitArgs(text.substr(line))[1]);
}

}  // namespace

DataFiles CopyDataFiles(const sim::SimDisk& disk) {
  std::vector<std::string> paths = disk.FilesIn(kLogFolder);
  if (disk.Exists(kSnapshotPath)) paths.emplace_back(kSnapshotPath);
  DataFiles files;
  for (const std::string& path : paths) files.emplace_back(path, disk.Contents(path));
  return files;
}

void PutDataFiles(env::Env& env, const DataFiles& files) {
  env.disk().Remove(kSnapshotPath).IgnoreError();
  for (const std::string& name : env.disk().List(kLogFolder).value_or(Words())) {
    env.disk().Remove(fmt::format("{}/{}", kLogFolder, name)).IgnoreError();
  }
  if (!files.empty()) env.disk().MakeDir(kLogFolder).IgnoreError();
  for (const auto& [path, bytes] : files) CHECK(env.disk().Replace(path, bytes).ok());
  env.disk().SyncDir(kLogFolder).IgnoreError();
  env.disk().SyncDir(".").IgnoreError();
}

void PrepareEmptyDisk(Site& site, size_t node) {
  site.host(node).PrepareWith(
      [users = site.settings().users, text = AclTextOf(site.scenario())](env::Env& env) {
        if (users) CHECK(env.disk().Replace(kAclFile, text).ok());
      });
}

void DamageAndRepairLog(Site& site, size_t node) {
  CHECK(site.host(node).node()->state() == sim::NodeState::kDown);
  sim::SimDisk& disk = site.host(node).disk();
  const std::string path = LastLogFile(disk);
  const std::string bytes = path.empty() || !disk.Exists(path) ? "" : disk.Contents(path);
  // A repair keeps a changed word that can still be read, and says so. It cuts the log at a command that has no beginning.
  const size_t line_end = bytes.find("\r\n*", site.prng().Below(bytes.size() + 1));
  if (line_end == std::string::npos) return;
  const size_t offset = line_end + 2;
  site.Outside([&] { CHECK(disk.FlipBit(path, offset, 7)); });
  const Site::ToolRun run = site.CheckFiles(node, std::string(kLogFolder), true, kRepairWithin);
  if (run.result == FileCheck::Result::kWhole) return;
  site.Abort(CheckId::kCopiesEqual, fmt::format("unrepaired: offset {} of {} on node{}: {}", offset,
                                                path, node, fmt::join(run.told, "; ")));
}

}  // namespace norn::scenarios::workloads
