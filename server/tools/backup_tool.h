#pragma once
// norn-server --backup, --restore, --list and --forget, in place of serving.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/config.h"
#include "net/backup/tool/restore.h"
#include "net/backup/tool/stored/archive_restore.h"
#include "server/tools/tool_login.h"

namespace norn::server {

struct BackupRequest {
  enum class Mode : uint8_t { kBackup, kRestore, kList, kForget };

  Mode mode = Mode::kBackup;
  std::string address = {};
  std::vector<std::string> places = {};  // a directory or a URL; or snapshots to restore
  net::backup::ArchiveMoment moment = {};
  net::backup::RestoreOptions restore = {};
};

// Takes each "FLAG VALUE" and "FLAG=VALUE" from `args`; the last wins. Returns false, and leaves the flag, if it has no value.
bool TakeFlagValue(std::vector<std::string>* args, std::string_view flag, std::string* value);

// Takes the mode with its arguments from the front of `args`, and its flags from anywhere; the others give the login, TLS and S3.
// nullopt: none of these modes is asked for. An error says how to ask.
absl::StatusOr<std::optional<BackupRequest>> TakeBackupRequest(std::vector<std::string>* args);

// Prints progress, and returns the exit code: 0 done, 1 not.
int RunBackupTool(const BackupRequest& request, const config::Config& config,
                  const ToolLogin& login);

}  // namespace norn::server
