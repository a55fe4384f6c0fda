#pragma once
// The engines that nodes of a story may run. The option `release` of a node names one, or several with blanks between them: then
// each life of its process takes one of these. "this" is the engine of this program, which runs where nothing is said.
// "last" is the engine of the last release.

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "scenarios/testbed/nodes/loaded_engine.h"
#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

// Finds the engine of a release, and keeps it. NotFound: what to do to have it.
using EngineLoader = std::function<absl::StatusOr<LoadedEngine>(const std::string& release)>;

// Runs `own` for this release. Without a loader there is no other.
ServerFactory ReleasesFactory(ServerFactory own, EngineLoader load);

// Whether `value` names releases that are there.
absl::Status CheckReleases(const std::string& value, const EngineLoader& load);

}  // namespace norn::scenarios
