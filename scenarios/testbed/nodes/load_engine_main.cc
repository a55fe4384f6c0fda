// Shared objects, for norn-sim.

#include <dlfcn.h>
#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>

#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/nodes/releases.h"
#include "scenarios/testbed/nodes/server_model.h"

namespace norn::scenarios {
namespace {

absl::StatusOr<LoadedEngine> Open(const std::string& path, const std::string& release) {
  std::error_code error;
  if (!std::filesystem::exists(path, error)) {
    return absl::NotFoundError(fmt::format(
        "release {}: {} is missing; ci/releases builds it, and NORN_RELEASES names another folder",
        release, path));
  }
  // Never closed: nodes of it may live as long as the process.
  void* const object = ::dlopen(std::filesystem::absolute(path).c_str(), RTLD_NOW | RTLD_LOCAL);
  if (object == nullptr)
    return absl::FailedPreconditionError(fmt::format("release {}: {}", release, ::dlerror()));
  const auto engine_of = reinterpret_cast<abi::EngineOf>(::dlsym(object, abi::kEngineOf));
  const abi::Engine* const engine = engine_of == nullptr ? nullptr : engine_of(abi::kAbiVersion);
  const auto inspection_of =
      reinterpret_cast<abi::InspectionOf>(::dlsym(object, abi::kInspectionOf));
  const abi::Inspection* const inspection =
      inspection_of == nullptr ? nullptr : inspection_of(abi::kInspectionVersion);
  if (engine != nullptr && inspection != nullptr) return LoadedEngine{engine, inspection};
  return absl::FailedPreconditionError(fmt::format(
      "release {}: {} does not speak version {} of the interface; `ci/releases` builds it anew",
      release, path, abi::kAbiVersion));
}

// Beside the folder of this program: where the package has them, or CMake's presets and ci/releases.
std::string Folder() {
  const char* const given = std::getenv("NORN_RELEASES");
  if (given != nullptr) return given;
  std::error_code error;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", error);
  const auto installed = program.parent_path().parent_path() / "lib/norn/releases";
  return std::filesystem::exists(installed, error)
             ? installed
             : program.parent_path().parent_path() / "releases";
}

absl::StatusOr<LoadedEngine> Load(const std::string& release) {
  static std::map<std::string, LoadedEngine> engines;
  if (const auto known = engines.find(release); known != engines.end()) return known->second;
  if (release.find('/') != std::string::npos) {
    return absl::InvalidArgumentError(
        fmt::format("{:?} is no release; 0.7.0, \"last\" and \"{}\" are", release, kThisRelease));
  }
  const auto engine = Open(fmt::format("{}/{}/norn-engine.so", Folder(), release), release);
  if (!engine.ok()) return engine;
  engines.emplace(release, *engine);
  return engine;
}

}  // namespace

ServerFactory ServersOfAllReleases() {
  return WithModels(ReleasesFactory(NornServerFactory(), Load));
}

absl::Status CheckNodeOption(const std::string& name, const std::string& value) {
  if (IsModelOption(name)) return CheckModelOption(name, value);
  return name == kReleaseOption ? CheckReleases(value, Load) : CheckServerOption(name, value);
}

}  // namespace norn::scenarios
