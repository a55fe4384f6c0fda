#include "server/backup_tool.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cstdio>

#include "engine/base/status.h"
#include "net/tools/backup/restore.h"
#include "net/tools/backup/take.h"
#include "server/signals.h"
#include "server/tool_node.h"

namespace norn::server {
namespace {

absl::Status BackUpOrRestore(const BackupRequest& request, Node& node, net::TlsEndpoint& tls) {
  if (request.restore && !request.partial) {
    const auto manifest = net::backup::ReadManifest(node.env().disk(), request.folder);
    if (!manifest.ok()) return manifest.status();
    absl::Status complete = net::backup::CheckAllSlots(*manifest, request.folder);
    if (!complete.ok()) return complete;
  }
  const config::Options& options = node.config().options;
  if (absl::Status status = tls.Apply(options); !status.ok()) return status;
  const net::TlsEndpoint::Purpose purpose = net::PeerLinkPurpose(tls);
  net::backup::Access access{
      .address = request.address,
      .credentials = net::NodeCredentials(options),
      .tls = tls.Secures(purpose),
      .partial = request.partial,
      .connect = [&tls, purpose](std::string_view address, Instant deadline) {
        return tls.Connect(address, purpose, deadline);
      }};
  if (options.primaryauth.empty()) access.credentials = {.password = options.requirepass};
  const auto run = request.restore ? net::backup::RestoreBackup : net::backup::TakeBackup;
  return run(node.env(), access, request.folder, PrintLine);
}

}  // namespace

absl::StatusOr<std::optional<BackupRequest>> TakeBackupRequest(std::vector<std::string>* args) {
  if (args->empty() || (args->front() != "--backup" && args->front() != "--restore")) {
    return std::optional<BackupRequest>();
  }
  const bool partial = std::erase(*args, "--partial") > 0;
  if (args->size() < 3 || (*args)[1].find(':') == std::string::npos ||
      (*args)[2].starts_with("--")) {
    return absl::InvalidArgumentError(fmt::format(
        "usage: norn-server {} HOST:PORT FOLDER [CONFIG] [options] [--partial]", args->front()));
  }
  BackupRequest request{args->front() == "--restore", (*args)[1], (*args)[2], partial};
  args->erase(args->begin(), args->begin() + 3);
  return std::optional(std::move(request));
}

int RunBackupTool(const BackupRequest& request, const config::Config& config) {
  IgnoreNuisanceSignals();
  ::umask(S_IRWXG | S_IRWXO);  // the files have all data
  std::unique_ptr<net::TlsEndpoint> tls;
  return RunWithIdleNode(config, [&](Node& node) {
    tls = std::make_unique<net::TlsEndpoint>(node);
    const absl::Status status = BackUpOrRestore(request, node, *tls);
    if (status.ok()) return 0;
    fmt::print(stderr, "norn-server: the {} failed: {}\n", request.restore ? "restore" : "backup",
               MessageOf(status));
    return 1;
  });
}

}  // namespace norn::server
