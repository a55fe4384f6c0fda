#pragma once

#include <string>

#include "absl/status/status.h"
#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

// Servers of norn-sim: the engine of this program, and those that ci/releases built, or an environment variable NORN_RELEASES
// says where they are.
ServerFactory ServersOfAllReleases();
// Whether such a server takes it.
absl::Status CheckNodeOption(const std::string& name, const std::string& value);

}  // namespace norn::scenarios
