#include "server/tools/backup_tool.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <filesystem>

#include "engine/base/status.h"
#include "engine/base/words.h"
#include "net/backup/tool/manifest.h"
#include "net/backup/tool/restore.h"
#include "net/backup/tool/stored/archive_list.h"
#include "net/backup/tool/stored/archive_restore.h"
#include "net/backup/tool/take.h"
#include "net/backup/tool/typed_time.h"
#include "net/wire/utc_time.h"
#include "server/process/signals.h"
#include "server/tools/stored_source.h"
#include "server/tools/tool_dialer.h"
#include "server/tools/tool_node.h"

namespace norn::server {
namespace {

using net::backup::ArchiveMoment;
using net::backup::RestoreOptions;

enum class BackupMode : uint8_t { kBackup, kRestore, kList, kForget };

struct BackupRequest {
  BackupMode mode = BackupMode::kBackup;
  std::vector<std::string> places = {};  // a directory or a URL; or snapshots to restore
  ArchiveMoment moment = {};
  RestoreOptions restore = {};
};

// Parses values such as "0-99,200". Returns false if one is malformed, or not below `limit`.
bool ParseNumberRanges(const std::vector<std::string>& values, int64_t limit,
                       std::set<uint32_t>* numbers) {
  for (const std::string& value : values) {
    for (const std::string& range : std::vector<std::string>(absl::StrSplit(value, ','))) {
      const size_t dash = range.find('-');
      const std::optional<int64_t> first = net::ParseDigits(range.substr(0, dash));
      const std::optional<int64_t> last =
          dash == range.npos ? first : net::ParseDigits(range.substr(dash + 1));
      if (!first || !last || *first > *last || *last >= limit) return false;
      for (int64_t number = *first; number <= *last; ++number)
        numbers->insert(static_cast<uint32_t>(number));
    }
  }
  return true;
}

absl::Status ReadKeySelection(const ToolCall& call, net::backup::KeySelection* keys) {
  constexpr int64_t kDatabasesMax = 1 << 20;
  std::set<uint32_t> slots;
  if (!ParseNumberRanges(call.Values("--db"), kDatabasesMax, &keys->dbs))
    return absl::InvalidArgumentError("--db needs numbers of databases, as in 0,2-5");
  if (!ParseNumberRanges(call.Values("--slots"), kSlotCount, &slots))
    return absl::InvalidArgumentError("--slots needs slots up to 16383, as in 0-99,200");
  keys->patterns = call.Values("--match");
  if (std::ranges::count(keys->patterns, "*") > 0) keys->patterns.clear();
  if (!slots.empty()) keys->slots.ClearAll();
  for (const uint32_t slot : slots) keys->slots.Set(SlotId{static_cast<uint16_t>(slot)});
  return absl::OkStatus();
}

int64_t LocalUtcOffsetS(int64_t unix_s) {
  const std::time_t seconds = unix_s;
  std::tm local{};
  localtime_r(&seconds, &local);
  return local.tm_gmtoff;
}

absl::Status ReadRestoreFlags(const ToolCall& call, BackupRequest* request) {
  ArchiveMoment& moment = request->moment;
  moment.at = call.Value("--at", moment.at);
  moment.until = call.Value("--until");
  moment.before_flush = call.Has("--before-flush");
  const bool before = call.Has("--before-restart"), after = call.Has("--after-restart");
  if (before) moment.restart = ArchiveMoment::Restart::kBefore;
  if (after) moment.restart = ArchiveMoment::Restart::kAfter;
  if (before && (after || !moment.is_latest()))
    return absl::InvalidArgumentError(
        "--before-restart does not go with --after-restart, --at or --before-flush");
  RestoreOptions& restore = request->restore;
  restore.shifts_expiry = call.Has("--shift-deadlines");
  restore.with_settings = call.Has("--with-settings");
  const bool keeps = call.Has("--keep-existing"), replaces = call.Has("--replace");
  if (keeps && replaces)
    return absl::InvalidArgumentError("--keep-existing does not go with --replace");
  if (keeps) restore.existing = RestoreOptions::Existing::kKeep;
  if (replaces) restore.existing = RestoreOptions::Existing::kReplace;
  return ReadKeySelection(call, &restore.keys);
}

class BackupTool {
 public:
  BackupTool(const BackupRequest& request, Node& node, const ToolLogin& login)
      : request_(request),
        place_(request.places.front()),
        node_(node),
        env_(node.env()),
        login_(login),
        dialer_(env_, node.config(), login) {}

  absl::Status Run() {
    if (request_.mode == BackupMode::kList || request_.mode == BackupMode::kForget)
      return ListOrForget();
    if (absl::Status status = MakeAccess(); !status.ok()) return status;
    return request_.mode == BackupMode::kBackup ? BackUp() : Restore();
  }

 private:
  absl::Status MakeAccess() {
    if (absl::Status status = dialer_.Prepare(); !status.ok()) return status;
    access_ = {.address = login_.servers.front().address,
               .credentials = dialer_.SingleLogin(),
               .tls = dialer_.nodes_use_tls(),
               .partial = request_.moment.partial,
               .connect = dialer_.ForLinks().connect};
    return absl::OkStatus();
  }

  absl::Status ListOrForget() {
    const absl::Status is_backup =
        absl::FailedPreconditionError(place_ + " is a backup, and no archive: use --check");
    const std::string manifest = fmt::format("{}/{}", place_, net::backup::kManifestName);
    if (!IsStoredSource(env_, place_) && env_.disk().Open(manifest, env::OpenMode::kRead).ok())
      return is_backup;
    const absl::StatusOr<StoredSource> source = OpenStoredSource(node_, place_);
    if (!source.ok()) return source.status();
    if (source->kind == StoredSource::Kind::kArchive) {
      const net::backup::Tell tell = PrintLine;
      net::backup::ArchiveView view(env_, *source->store, tell);
      return request_.mode == BackupMode::kList
                 ? net::backup::ListArchive(view, request_.moment.owner)
                 : net::backup::ForgetInArchive(view, request_.moment.owner,
                                                request_.restore.dry_run);
    }
    return is_backup;
  }

  absl::Status BackUp() {
    if (place_.find("://") == std::string::npos) {
      if (!node_.config().options.archive_key_file.empty()) {
        PrintLine(
            "Warning: a backup in a directory is not encrypted, in spite of archive-key-file");
      }
      return net::backup::TakeBackup(env_, access_, place_, PrintLine);
    }
    const absl::StatusOr<StoredSource> target = OpenStore(node_, place_);
    if (!target.ok()) return target.status();
    if (target->kind != StoredSource::Kind::kNothing) {
      return absl::FailedPreconditionError(place_ + " is not empty: give each backup its own URL");
    }
    const absl::StatusOr<ScratchDirectory> scratch = ScratchDirectory::Make();
    if (!scratch.ok()) return scratch.status();
    absl::Status status = net::backup::TakeBackup(env_, access_, scratch->path(), PrintLine);
    if (status.ok())
      status = net::backup::UploadBackup(env_, scratch->path(), *target->store, PrintLine);
    if (status.ok()) PrintLine("Uploaded it to " + place_);
    return status;
  }

  absl::Status CheckNoMoment() const {
    const ArchiveMoment& moment = request_.moment;
    if (moment.is_latest() && moment.owner.empty() && moment.until.empty() &&
        moment.restart != ArchiveMoment::Restart::kBefore) {
      return absl::OkStatus();
    }
    return absl::InvalidArgumentError(
        fmt::format("--owner, --until, --before-restart, --at and --before-flush need an archive, "
                    "and {} is none",
                    place_));
  }

  absl::Status Restore() {
    if (!IsStoredSource(env_, place_) || request_.places.size() > 1) {
      if (absl::Status status = CheckNoMoment(); !status.ok()) return status;
      std::error_code unknown;
      if (request_.places.size() == 1 && !std::filesystem::is_regular_file(place_, unknown)) {
        return RestoreFolder(place_);
      }
      return net::backup::RestoreSnapshots(env_, access_, request_.places, PrintLine,
                                           request_.restore);
    }
    const absl::StatusOr<StoredSource> source = OpenStoredSource(node_, place_);
    if (!source.ok()) return source.status();
    const absl::StatusOr<ScratchDirectory> scratch = ScratchDirectory::Make();
    if (!scratch.ok()) return scratch.status();
    if (source->kind == StoredSource::Kind::kArchive) {
      return RestoreArchive(*source->store, scratch->path());
    }
    absl::Status status = CheckNoMoment();
    if (status.ok())
      status = net::backup::DownloadBackup(*source->store, env_, scratch->path(), PrintLine);
    return status.ok() ? RestoreFolder(scratch->path()) : status;
  }

  absl::Status RestoreFolder(const std::string& folder) {
    if (!request_.moment.partial) {
      const auto manifest = net::backup::ReadManifest(env_.disk(), folder);
      if (!manifest.ok()) return manifest.status();
      if (absl::Status s = net::backup::CheckAllSlots(*manifest, place_); !s.ok()) return s;
    }
    return net::backup::RestoreBackup(env_, access_, folder, PrintLine, request_.restore);
  }

  // Puts a typed time into ISO 8601.
  absl::Status NormalizeTime(std::string* at) const {
    if (*at == "latest" || net::archive::IsMarkLabel(*at) || net::ParseIsoTime(*at))
      return absl::OkStatus();
    const absl::StatusOr<int64_t> unix_ms =
        net::backup::ParseTypedTime(*at, {started_.unix_ms(), LocalUtcOffsetS});
    if (!unix_ms.ok()) {
      return absl::InvalidArgumentError(
          fmt::format("--at {} {}", QuoteWord(*at), MessageOf(unix_ms.status())));
    }
    PrintLine(fmt::format("On this machine, {} is {}", QuoteWord(*at), net::IsoTime(*unix_ms)));
    *at = net::IsoTime(*unix_ms);
    return absl::OkStatus();
  }

  absl::Status RestoreArchive(net::archive::SealedStore& store, const std::string& scratch) {
    net::backup::ExtractRequest extract{.moment = request_.moment,
                                        .selection = request_.restore.SelectionAt(started_),
                                        .with_settings = request_.restore.with_settings,
                                        .folder = scratch,
                                        .check = [this](const net::backup::Backup& outline) {
                                          return net::backup::CheckRestoreTarget(
                                              env_, access_, outline, PrintLine, request_.restore);
                                        }};
    extract.moment.waits = true;
    if (absl::Status status = NormalizeTime(&extract.moment.at); !status.ok()) return status;
    const auto backup = net::backup::ExtractArchive(node_.states(), store, extract, PrintLine);
    if (!backup.ok()) return backup.status();
    // After a mistake, the latest state is often what a flush has left.
    if (backup->keys() == 0 && request_.moment.at == "latest") {
      return absl::FailedPreconditionError(
          "there were no keys at that moment. See --list, and give --at or --before-flush.");
    }
    return net::backup::RestoreVerified(env_, access_, *backup, PrintLine, request_.restore);
  }

  const BackupRequest& request_;
  const std::string& place_;
  Node& node_;
  env::Env& env_;
  const ToolLogin& login_;
  ToolDialer dialer_;
  net::backup::Access access_;
  const WallTime started_ = env_.clock().Wall();
};

// A mode has none of the flags that its row lacks, so all can read the same ones.
absl::StatusOr<int> RunBackupMode(BackupMode mode, const ToolCall& call,
                                  const config::Config& config) {
  BackupRequest request{.mode = mode, .places = call.places};
  request.moment.owner = mode == BackupMode::kForget ? call.places.back() : call.Value("--owner");
  request.moment.partial = call.Has("--partial");
  request.restore.dry_run = call.Has("--dry-run");
  if (absl::Status status = ReadRestoreFlags(call, &request); !status.ok()) return status;
  IgnoreNuisanceSignals();
  ::umask(S_IRWXG | S_IRWXO);  // the files have all data
  return RunWithIdleNode(config, [&](Node& node) {
    const absl::Status status = BackupTool(request, node, call.login).Run();
    if (status.ok()) return 0;
    constexpr std::string_view kNouns[] = {"backup", "restore", "listing", "removal"};
    fmt::print(stderr, "norn-server: the {} failed: {}\n",
               kNouns[static_cast<size_t>(request.mode)], MessageOf(status));
    return 1;
  });
}

}  // namespace

absl::StatusOr<int> RunBackup(const ToolCall& call, const config::Config& config) {
  return RunBackupMode(BackupMode::kBackup, call, config);
}

absl::StatusOr<int> RunRestore(const ToolCall& call, const config::Config& config) {
  return RunBackupMode(BackupMode::kRestore, call, config);
}

absl::StatusOr<int> RunList(const ToolCall& call, const config::Config& config) {
  return RunBackupMode(BackupMode::kList, call, config);
}

absl::StatusOr<int> RunForget(const ToolCall& call, const config::Config& config) {
  return RunBackupMode(BackupMode::kForget, call, config);
}

}  // namespace norn::server
