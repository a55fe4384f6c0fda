#include "server/tools/file_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "engine/base/status.h"
#include "engine/node/storage/file_check.h"
#include "engine/node/storage/file_kind.h"
#include "net/backup/tool/manifest.h"
#include "net/backup/tool/shard_file.h"
#include "net/backup/tool/stored/archive_check.h"
#include "net/backup/tool/stored/bucket_backup.h"
#include "server/process/signals.h"
#include "server/tools/stored_source.h"
#include "server/tools/tool_node.h"

namespace norn::server {
namespace {

struct FileCheckRequest {
  std::string path;
  bool repair = false;
  bool partial = false;    // a backup may lack slots
  std::string owner = {};  // only that one of an archive
};

FileCheck::Result CheckBackup(env::Disk& disk, const std::string& folder,
                              const FileCheckRequest& request) {
  const auto backup = net::backup::VerifyBackup(disk, folder, PrintLine);
  if (backup.ok()) {
    const absl::Status complete = net::backup::CheckAllSlots(backup->manifest, request.path);
    if (!complete.ok() && !request.partial) {
      PrintLine(std::string(MessageOf(complete)));
      return FileCheck::Result::kDamaged;
    }
    PrintLine(fmt::format("{}: a {} backup: {} keys of {} shards, as of Unix time {}", request.path,
                          complete.ok() ? "whole" : "partial", backup->keys(),
                          backup->manifest.shards.size(), backup->manifest.taken_unix_ms / 1000));
    return FileCheck::Result::kWhole;
  }
  PrintLine(std::string(MessageOf(backup.status())));
  if (request.repair)
    PrintLine("A backup is not repaired as a whole; each of its snapshots can be.");
  return absl::IsDataLoss(backup.status()) ? FileCheck::Result::kDamaged
                                           : FileCheck::Result::kFailed;
}

FileCheck::Result ResultOfError(const absl::Status& status) {
  PrintLine(std::string(MessageOf(status)));
  return absl::IsDataLoss(status) ? FileCheck::Result::kDamaged : FileCheck::Result::kFailed;
}

FileCheck::Result CheckStored(Node& node, const FileCheckRequest& request) {
  if (request.repair) {
    return ResultOfError(absl::InvalidArgumentError("Archives and buckets cannot be repaired."));
  }
  const absl::StatusOr<StoredSource> source = OpenStoredSource(node, request.path);
  if (!source.ok()) return ResultOfError(source.status());
  if (source->kind == StoredSource::Kind::kBackup) {
    const absl::StatusOr<ScratchDirectory> scratch = ScratchDirectory::Make();
    if (!scratch.ok()) return ResultOfError(scratch.status());
    const absl::Status status =
        net::backup::DownloadBackup(*source->store, node.env(), scratch->path(), PrintLine);
    if (!status.ok()) return ResultOfError(status);
    return CheckBackup(node.env().disk(), scratch->path(), request);
  }
  const net::backup::Tell tell = PrintLine;
  net::backup::ArchiveView view(node.env(), *source->store, tell);
  const absl::Status status = net::backup::CheckArchive(view, request.owner, request.partial);
  return status.ok() ? FileCheck::Result::kWhole : ResultOfError(status);
}

bool BeginsAsData(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::string head(kFileHeadBytes, '\0');
  file.read(head.data(), kFileHeadBytes);
  head.resize(static_cast<size_t>(file.gcount()));
  return HasDataFormat(path.filename().string(), head);
}

// Returns true if the manifest's directory has a file from which a repair could rebuild the manifest.
bool HasLogFiles(const std::filesystem::path& manifest) {
  std::error_code unknown;
  const std::filesystem::directory_iterator files(
      std::filesystem::absolute(manifest, unknown).parent_path(), unknown);
  return std::any_of(begin(files), end(files), [&](const std::filesystem::directory_entry& file) {
    const std::filesystem::path name = file.path().filename();
    if (name == manifest.stem()) return BeginsAsData(file.path());
    return name.string().starts_with(manifest.stem().string() + ".") &&
           (name.extension() == ".aof" || name.extension() == ".rdb");
  });
}

// Returns false if `path`, or the snapshot in that directory, has a format that a repair refuses.
bool MayBeRepaired(std::filesystem::path path, const config::Options& options) {
  std::error_code unknown;
  if (std::filesystem::is_directory(path, unknown)) path /= options.dbfilename;
  const std::string name = path.filename().string();
  if (!std::ifstream(path)) return true;
  if (name.ends_with(".manifest")) return HasLogFiles(path);
  const std::string manifest = ManifestNameOf(name);
  return BeginsAsData(path) ||
         (!manifest.empty() && std::filesystem::exists(path.parent_path() / manifest, unknown));
}

int RunFileCheck(const ToolCall& call, const config::Config& config, bool repair) {
  FileCheckRequest request{call.places.front(), repair, call.Has("--partial"),
                           call.Value("--owner")};
  // A manifest stands for its backup.
  if (const std::filesystem::path path = request.path;
      path.filename() == net::backup::kManifestName) {
    request.path = path.has_parent_path() ? path.parent_path().string() : ".";
  }
  IgnoreNuisanceSignals();
  return RunWithIdleNode(config, [&](Node& node) {
    if (net::backup::LooksLikeBackup(node.env().disk(), request.path)) {
      return static_cast<int>(CheckBackup(node.env().disk(), request.path, request));
    }
    if (IsStoredSource(node.env(), request.path))
      return static_cast<int>(CheckStored(node, request));
    const FileCheck::Result result =
        FileCheck(node.states(), PrintLine).Run(request.path, request.repair);
    if (result == FileCheck::Result::kDamaged && !request.repair &&
        MayBeRepaired(request.path, config.options)) {
      PrintLine("To repair it, with no server running on it: norn-server --repair " + request.path);
    }
    return static_cast<int>(result);
  });
}

}  // namespace

absl::StatusOr<int> RunCheck(const ToolCall& call, const config::Config& config) {
  return RunFileCheck(call, config, /*repair=*/false);
}

absl::StatusOr<int> RunRepair(const ToolCall& call, const config::Config& config) {
  return RunFileCheck(call, config, /*repair=*/true);
}

}  // namespace norn::server
