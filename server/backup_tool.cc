#include "server/backup_tool.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "engine/base/status.h"
#include "net/tools/backup/stored/archive_report.h"
#include "net/tools/backup/take.h"
#include "server/signals.h"
#include "server/stored_source.h"
#include "server/tool_node.h"

namespace norn::server {
namespace {

using BackupMode = BackupRequest::Mode;
using net::backup::RestoreOptions;

constexpr std::string_view kRestoreUsage =
    "usage: norn-server --restore HOST:PORT FOLDER|URL|FILE.rdb... [CONFIG] [options] [--partial]\n"
    "         [--at TIME|MARK] [--before-flush] [--match PATTERN] [--keep-existing|--replace]\n"
    "         [--shift-deadlines] [--with-settings]";

// Returns false if the flag has no value.
bool TakeFlagValue(std::vector<std::string>* args, std::string_view flag, std::string* value) {
  const auto at = std::ranges::find(*args, flag);
  if (at == args->end()) return true;
  if (at + 1 == args->end()) return false;
  *value = *(at + 1);
  args->erase(at, at + 2);
  return true;
}

bool TakeRestoreFlags(std::vector<std::string>* args, BackupRequest* request) {
  if (!TakeFlagValue(args, "--at", &request->moment.at) ||
      !TakeFlagValue(args, "--match", &request->restore.pattern)) {
    return false;
  }
  request->moment.before_flush = std::erase(*args, "--before-flush") > 0;
  request->restore.shifts_expiry = std::erase(*args, "--shift-deadlines") > 0;
  request->restore.with_settings = std::erase(*args, "--with-settings") > 0;
  const bool keeps = std::erase(*args, "--keep-existing") > 0;
  const bool replaces = std::erase(*args, "--replace") > 0;
  if (keeps) request->restore.existing = RestoreOptions::Existing::kKeep;
  if (replaces) request->restore.existing = RestoreOptions::Existing::kReplace;
  return !(keeps && replaces);
}

class BackupTool {
 public:
  BackupTool(const BackupRequest& request, Node& node, net::TlsEndpoint& tls)
      : request_(request),
        place_(request.places.front()),
        node_(node),
        env_(node.env()),
        tls_(tls) {}

  absl::Status Run() {
    if (request_.mode == BackupMode::kList) return List();
    if (absl::Status status = MakeAccess(); !status.ok()) return status;
    return request_.mode == BackupMode::kBackup ? BackUp() : Restore();
  }

 private:
  // With endpoint-tls alone, only the given address speaks TLS, as on the servers.
  absl::Status MakeAccess() {
    config::Options options = node_.config().options;
    const bool nodes_speak_tls = options.tls_cluster || options.tls_replication;
    // A server's configuration file also tells which ports are those of endpoints.
    const auto is_port = [this](int64_t port) {
      return request_.address.ends_with(fmt::format(":{}", port));
    };
    const bool may_be_endpoint = options.endpoint_port == 0 || is_port(options.endpoint_port) ||
                                 is_port(options.endpoint_read_port);
    options.tls_cluster |= options.endpoint_tls && may_be_endpoint;
    if (absl::Status status = tls_.Apply(options); !status.ok()) return status;
    access_ = {.address = request_.address,
               .credentials = net::NodeCredentials(options),
               .tls = nodes_speak_tls,
               .partial = request_.moment.partial,
               .connect = [this](std::string_view address, Instant deadline) {
                 const bool may_be_tls = access_.tls || address == access_.address;
                 return may_be_tls ? tls_.Connect(address, net::PeerLinkPurpose(tls_), deadline)
                                   : env_.network().Connect(address, deadline);
               }};
    if (options.primaryauth.empty()) access_.credentials = {.password = options.requirepass};
    return absl::OkStatus();
  }

  absl::Status List() {
    const absl::StatusOr<StoredSource> source = OpenStoredSource(node_, place_);
    if (!source.ok()) return source.status();
    if (source->kind == StoredSource::Kind::kArchive) {
      return net::backup::ListArchive(*source->store, PrintLine);
    }
    return absl::FailedPreconditionError(place_ + " is a backup, and no archive: use --check");
  }

  absl::Status BackUp() {
    if (place_.find("://") == std::string::npos) {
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
      status = net::backup::UploadBackup(env_.disk(), scratch->path(), *target->store);
    if (status.ok()) PrintLine("Uploaded it to " + place_);
    return status;
  }

  absl::Status CheckNoMoment() const {
    if (request_.moment.at == "latest" && !request_.moment.before_flush) return absl::OkStatus();
    return absl::InvalidArgumentError(
        fmt::format("--at and --before-flush need an archive, and {} is none", place_));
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
      status = net::backup::DownloadBackup(*source->store, env_.disk(), scratch->path());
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

  absl::Status RestoreArchive(net::store::ObjectStore& store, const std::string& scratch) {
    // A wrong address or password should not show only after a long replay.
    if (absl::Status s = net::backup::Primaries(env_, access_).Refresh();
        !s.ok() && !absl::IsUnavailable(s)) {
      return s;
    }
    const auto backup = net::backup::ExtractArchive(
        node_.states(), store, request_.moment, request_.restore.SelectionAt(env_.clock().Wall()),
        scratch, PrintLine);
    if (!backup.ok()) return backup.status();
    // After a disaster, the latest state is often that of a server which has come back empty.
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
  net::TlsEndpoint& tls_;
  net::backup::Access access_;
};

}  // namespace

absl::StatusOr<std::optional<BackupRequest>> TakeBackupRequest(std::vector<std::string>* args) {
  const std::string mode = args->empty() ? "" : args->front();
  if (mode == "--list") {
    if (args->size() < 2 || (*args)[1].starts_with("--")) {
      return absl::InvalidArgumentError("usage: norn-server --list FOLDER|URL [CONFIG] [options]");
    }
    BackupRequest request{.mode = BackupMode::kList, .places = {(*args)[1]}};
    args->erase(args->begin(), args->begin() + 2);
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

int RunBackupTool(const BackupRequest& request, const config::Config& config) {
  IgnoreNuisanceSignals();
  ::umask(S_IRWXG | S_IRWXO);  // the files have all data
  std::unique_ptr<net::TlsEndpoint> tls;
  return RunWithIdleNode(config, [&](Node& node) {
    tls = std::make_unique<net::TlsEndpoint>(node);
    const absl::Status status = BackupTool(request, node, *tls).Run();
    if (status.ok()) return 0;
    constexpr std::string_view kNouns[] = {"backup", "restore", "listing"};
    fmt::print(stderr, "norn-server: the {} failed: {}\n",
               kNouns[static_cast<size_t>(request.mode)], MessageOf(status));
    return 1;
  });
}

}  // namespace norn::server
