#pragma once
// Scenario files as norn-sim finds and reads them.

#include <cstdint>
#include <optional>
#include <string>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

std::optional<std::string> ReadFile(const std::string& path);

// The path as it is, or what came with this program under that name: in its package, or in the tree in which it was built.
std::string Installed(const std::string& path);

// kList: releases that it names need not be there. kWork: another process has told what there is to tell.
enum class ScenarioUse : uint8_t { kPlay, kWork, kList };

// The scenario of the file, with options that its nodes take; prints why not, and which options are left out.
std::optional<Scenario> LoadScenario(const std::string& path, ScenarioUse use = ScenarioUse::kPlay);

}  // namespace norn::scenarios
