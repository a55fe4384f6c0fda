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
#include "net/backup/tool/stored/archive_list.h"
#include "net/backup/tool/take.h"
#include "net/backup/tool/typed_time.h"
#include "net/wire/utc_time.h"
#include "server/process/signals.h"
#include "server/tools/stored_source.h"
#include "server/tools/tool_dialer.h"
#include "server/tools/tool_node.h"

namespace norn::server {
namespace {

using BackupMode = BackupRequest::Mode;
using net::backup::ArchiveMoment;
using net::backup::RestoreOptions;

constexpr std::string_view kRestoreUsage =
    "usage: norn-server --restore HOST:PORT FOLDER|URL|FILE.rdb... [CONFIG] [options] [--partial]\n"
    "         [--at TIME|MARK] [--before-flush] [--before-restart|--after-restart]\n"
    "         [--owner NAME] [--until HISTORY] [--match PATTERN]... [--db N,...] [--slots "
    "A-B,...]\n"
    "         [--keep-existing|--replace] [--shift-deadlines] [--with-settings] [--dry-run]";

bool TakeFlagValues(std::vector<std::string>* args, std::string_view flag,
                    std::vector<std::string>* values) {
  for (auto at = args->begin(); at != args->end();) {
    if (at->starts_with(std::string(flag) + "=")) {
      values->push_back(at->substr(flag.size() + 1));
      at = args->erase(at);
    } else if (*at != flag) {
      ++at;
    } else if (at + 1 == args->end()) {
      return false;
    } else {
      values->push_back(*(at + 1));
      at = args->erase(at, at + 2);
    }
  }
  return true;
}

// Takes values such as "0-99,200". Returns false if one is malformed, or not below `limit`.
bool TakeFlagNumbers(std::vector<std::string>* args, std::string_view flag, int64_t limit,
                     std::set<uint32_t>* numbers) {
  std::vector<std::string> values;
  if (!TakeFlagValues(args, flag, &values)) return false;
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

bool TakeKeySelection(std::vector<std::string>* args, net::backup::KeySelection* keys) {
  constexpr int64_t kDatabasesMax = 1 << 20;
  std::set<uint32_t> slots;
  if (!TakeFlagValues(args, "--match", &keys->patterns) ||
      !TakeFlagNumbers(args, "--db", kDatabasesMax, &keys->dbs) ||
      !TakeFlagNumbers(args, "--slots", kSlotCount, &slots)) {
    return false;
  }
  if (std::ranges::count(keys->patterns, "*") > 0) keys->patterns.clear();
  if (!slots.empty()) keys->slots.ClearAll();
  for (const uint32_t slot : slots) keys->slots.Set(SlotId{static_cast<uint16_t>(slot)});
  return true;
}

int64_t LocalUtcOffsetS(int64_t unix_s) {
  const std::time_t seconds = unix_s;
  std::tm local{};
  localtime_r(&seconds, &local);
  return local.tm_gmtoff;
}

bool TakeRestoreFlags(std::vector<std::string>* args, BackupRequest* request) {
  ArchiveMoment& moment = request->moment;
  if (!TakeKeySelection(args, &request->restore.keys) || !TakeFlagValue(args, "--at", &moment.at) ||
      !TakeFlagValue(args, "--owner", &moment.owner) ||
      !TakeFlagValue(args, "--until", &moment.until)) {
    return false;
  }
  const bool before = std::erase(*args, "--before-restart") > 0;
  const bool after = std::erase(*args, "--after-restart") > 0;
  if (before) moment.restart = ArchiveMoment::Restart::kBefore;
  if (after) moment.restart = ArchiveMoment::Restart::kAfter;
  request->restore.dry_run = std::erase(*args, "--dry-run") > 0;
  request->moment.before_flush = std::erase(*args, "--before-flush") > 0;
  request->restore.shifts_expiry = std::erase(*args, "--shift-deadlines") > 0;
  request->restore.with_settings = std::erase(*args, "--with-settings") > 0;
  const bool keeps = std::erase(*args, "--keep-existing") > 0;
  const bool replaces = std::erase(*args, "--replace") > 0;
  if (keeps) request->restore.existing = RestoreOptions::Existing::kKeep;
  if (replaces) request->restore.existing = RestoreOptions::Existing::kReplace;
  return !(keeps && replaces) && (!before || (!after && moment.is_latest()));
}

class BackupTool {
 public:
  BackupTool(const BackupRequest& request, Node& node, const ToolLogin& login)
      : request_(request),
        place_(request.places.front()),
        node_(node),
        env_(node.env()),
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
    access_ = {.address = request_.address,
               .credentials = dialer_.SingleLogin(),
               .tls = dialer_.nodes_use_tls(),
               .partial = request_.moment.partial,
               .connect = dialer_.ForLinks().connect};
    return absl::OkStatus();
  }

  absl::Status ListOrForget() {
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
    return absl::FailedPreconditionError(place_ + " is a backup, and no archive: use --check");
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
  ToolDialer dialer_;
  net::backup::Access access_;
  const WallTime started_ = env_.clock().Wall();
};

}  // namespace

bool TakeFlagValue(std::vector<std::string>* args, std::string_view flag, std::string* value) {
  std::vector<std::string> values;
  const bool has_values = TakeFlagValues(args, flag, &values);
  if (!values.empty()) *value = values.back();
  return has_values;
}

absl::StatusOr<std::optional<BackupRequest>> TakeBackupRequest(std::vector<std::string>* args) {
  const std::string mode = args->empty() ? "" : args->front();
  if (mode == "--list" || mode == "--forget") {
    const bool lists = mode == "--list";
    BackupRequest request{.mode = lists ? BackupMode::kList : BackupMode::kForget};
    const bool has_flags = !lists || TakeFlagValue(args, "--owner", &request.moment.owner);
    request.restore.dry_run = !lists && std::erase(*args, "--dry-run") > 0;
    const ptrdiff_t count = lists ? 2 : 3;
    const auto is_flag = [](const std::string& arg) { return arg.starts_with("--"); };
    if (!has_flags || std::ssize(*args) < count ||
        std::any_of(args->begin() + 1, args->begin() + count, is_flag)) {
      return absl::InvalidArgumentError(
          lists ? "usage: norn-server --list FOLDER|URL [CONFIG] [options] [--owner NAME]"
                : "usage: norn-server --forget FOLDER|URL OWNER|HISTORY [CONFIG] [options] "
                  "[--dry-run]");
    }
    request.places = {(*args)[1]};
    if (!lists) request.moment.owner = (*args)[2];
    args->erase(args->begin(), args->begin() + count);
    return std::optional(std::move(request));
  }
  if (mode != "--backup" && mode != "--restore") return std::optional<BackupRequest>();
  const bool restores = mode == "--restore";
  BackupRequest request{.mode = restores ? BackupMode::kRestore : BackupMode::kBackup};
  const bool has_flags = !restores || TakeRestoreFlags(args, &request);
  request.moment.partial = std::erase(*args, "--partial") > 0;
  if (!has_flags || args->size() < 3 || (*args)[1].find(':') == std::string::npos ||
      (*args)[2].empty() || (*args)[2].starts_with("--")) {
    return absl::InvalidArgumentError(std::string(
        restores
            ? kRestoreUsage
            : "usage: norn-server --backup HOST:PORT FOLDER|URL [CONFIG] [options] [--partial]"));
  }
  request.address = (*args)[1];
  auto end = args->begin() + 3;
  while (restores && end != args->end() && end->ends_with(".rdb")) ++end;
  request.places.assign(args->begin() + 2, end);
  args->erase(args->begin(), end);
  return std::optional(std::move(request));
}

int RunBackupTool(const BackupRequest& request, const config::Config& config,
                  const ToolLogin& login) {
  IgnoreNuisanceSignals();
  ::umask(S_IRWXG | S_IRWXO);  // the files have all data
  return RunWithIdleNode(config, [&](Node& node) {
    const absl::Status status = BackupTool(request, node, login).Run();
    if (status.ok()) return 0;
    constexpr std::string_view kNouns[] = {"backup", "restore", "listing", "removal"};
    fmt::print(stderr, "norn-server: the {} failed: {}\n",
               kNouns[static_cast<size_t>(request.mode)], MessageOf(status));
    return 1;
  });
}

}  // namespace norn::server
