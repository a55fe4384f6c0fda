#include "scenarios/drills/script/data_files.h"

#include <fmt/format.h>

#include "engine/base/check.h"
#include "scenarios/drills/link.h"

namespace norn::scenarios::drills {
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

void DamageAndRepairLog(Site& site, size_t node) {
  CHECK(site.host(node).node()->state() == sim::NodeState::kDown);
  sim::SimDisk& disk = site.host(node).disk();
  const std::string path = LastLogFile(disk);
  const size_t bytes = path.empty() || !disk.Exists(path) ? 0 : disk.Contents(path).size();
  if (bytes == 0) return;
  const uint64_t offset = site.prng().Below(bytes);
  site.Outside([&] { CHECK(disk.FlipBit(path, offset, static_cast<int>(offset % 8))); });
  const Site::ToolRun run = site.CheckFiles(node, std::string(kLogFolder), true, kRepairWithin);
  if (run.result == FileCheck::Result::kWhole) return;
  site.Abort(CheckId::kCopiesEqual, fmt::format("unrepaired: offset {} of {} on node{}: {}", offset,
                                                path, node, fmt::join(run.told, "; ")));
}

}  // namespace norn::scenarios::drills
