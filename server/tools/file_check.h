#pragma once
// norn-server --check PATH and --repair PATH, in place of serving.

#include <optional>
#include <string>
#include <vector>

#include "engine/config/config.h"

namespace norn::server {

struct FileCheckRequest {
  std::string path;
  bool repair = false;
  bool partial = false;    // --partial: a backup may lack slots
  std::string owner = {};  // --owner: only that one of an archive
};

// Takes the first two of `args` where they are --check or --repair and a path; the others say how a server would be started there.
std::optional<FileCheckRequest> TakeFileCheck(std::vector<std::string>* args);

// Prints what it finds; the exit code: 0 whole or repaired, 1 damaged, 2 unable to say.
int RunFileCheck(const FileCheckRequest& request, const config::Config& config);

}  // namespace norn::server
