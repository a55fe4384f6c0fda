#pragma once
// Settings of the machine that make a server slower or smaller than it could be: `--check-system` reports them, a start warns of those
// that take something away from its options.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/config/options.h"

namespace norn::server {

struct SystemFinding {
  std::string name;
  std::string warning;  // empty: as it should be
};

// `root`: where /proc and /sys lie ("": the machine's own).
std::vector<SystemFinding> CheckSystem(const std::string& root = "");

// Lines as `valkey-server --check-system` prints them; false where one is a warning.
bool PrintFindings(const std::vector<SystemFinding>& findings, std::string* out);

// What a start says about options that this machine, or good sense, speaks against.
std::vector<std::string> StartWarnings(const config::Options& options,
                                       const std::string& root = "");

}  // namespace norn::server
