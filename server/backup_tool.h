#pragma once
// norn-server --backup and --restore, in place of serving.

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/config.h"

namespace norn::server {

struct BackupRequest {
  bool restore = false;
  std::string address;
  std::string folder;
  bool partial = false;
};

// Takes the first three of `args` where they are --backup or --restore, an address and a folder, and any --partial; the others give the login and TLS.
// nullopt: neither is asked for. An error says how to ask.
absl::StatusOr<std::optional<BackupRequest>> TakeBackupRequest(std::vector<std::string>* args);

// Prints progress, and returns the exit code: 0 done, 1 not.
int RunBackupTool(const BackupRequest& request, const config::Config& config);

}  // namespace norn::server
