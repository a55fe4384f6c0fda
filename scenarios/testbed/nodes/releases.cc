#include "scenarios/testbed/nodes/releases.h"

#include <memory>
#include <utility>
#include <vector>

#include "engine/config/words.h"
#include "scenarios/testbed/nodes/loaded_server.h"
#include "scenarios/testbed/spec/release_names.h"

namespace norn::scenarios {
namespace {

absl::StatusOr<LoadedEngine> Find(const std::string& release, const EngineLoader& load) {
  if (load) return load(std::string(ResolveRelease(release)));
  return absl::NotFoundError("no other release can be loaded here");
}

class Unstartable final : public Server {
 public:
  explicit Unstartable(absl::Status why) : why_(std::move(why)) {}
  absl::Status Start() override { return why_; }

 private:
  const absl::Status why_;
};

}  // namespace

ServerFactory ReleasesFactory(ServerFactory own, EngineLoader load) {
  return [own = std::move(own), load = std::move(load)](
             env::Env& env, const ServerOptions& options) -> std::unique_ptr<Server> {
    ServerOptions others;
    std::string releases;  // of several the last, as with all options
    for (const auto& option : options) {
      if (option.first == kReleaseOption) {
        releases = option.second;
      } else {
        others.push_back(option);
      }
    }
    const std::vector<std::string> names = config::SplitAtBlanks(releases);
    if (names.empty()) return own(env, others);
    const std::string name =
        names.size() == 1 ? names[0] : names[env.entropy().Next() % names.size()];
    if (name == kThisRelease) return own(env, others);
    const auto engine = Find(name, load);
    if (!engine.ok()) return std::make_unique<Unstartable>(engine.status());
    return std::make_unique<LoadedServer>(*engine, env, others);
  };
}

absl::Status CheckReleases(const std::string& value, const EngineLoader& load) {
  const std::vector<std::string> names = config::SplitAtBlanks(value);
  if (names.empty()) return absl::InvalidArgumentError("release: names none");
  for (const std::string& name : names) {
    if (name == kThisRelease) continue;
    if (const auto engine = Find(name, load); !engine.ok()) return engine.status();
  }
  return absl::OkStatus();
}

}  // namespace norn::scenarios
