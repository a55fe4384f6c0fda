#include "scenarios/testbed/operations/steps/crash_loop.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "engine/base/check.h"
#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/operations/steps/data_files.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios::workloads {
namespace {

class CrashLoop {
 public:
  CrashLoop(Stage& stage, const ScriptStep& step)
      : stage_(stage), site_(stage.site), node_(step.node), host_(site_.host(node_)) {
    CHECK(ParseDuration(step.words.at(0), &load_max_.ns));
    CHECK(ParseDuration(step.words.at(1), &pause_max_.ns));
  }

  void Run(Disruption& disruption) {
    if (CopyDataFiles(host_.disk()).empty())
      return stage_.Tell(fmt::format("node{} has no files to load, and stays down", node_));
    size_t deaths = 0;
    for (Wait(DrawPause()); !ended_ && site_.is_present(node_); Wait(DrawPause())) {
      if (!DieInLoad()) break;
      // The disruption began before the first death, so checkers must ask for this cost only at the present time.
      disruption.costs |= cost::kLoadDeath;
      ++deaths;
    }
    stage_.Tell(fmt::format("node{} has died in {} loads", node_, deaths));
  }

  void End() { ended_ = true; }

 private:
  Duration Draw(Duration low, Duration high) {
    return Duration::Micros(site_.prng().Between(low.ns / 1000, high.ns / 1000));
  }

  // Every other restart comes at once.
  Duration DrawPause() { return site_.prng().OneIn(2) ? Duration() : Draw({}, pause_max_); }

  void Wait(Duration span) {
    constexpr Duration kLook = Duration::Millis(10);
    const Instant until = site_.Now() + span;
    while (!ended_ && !host_.serving() && site_.Now() < until)
      site_.Sleep(std::min(kLook, until - site_.Now()));
  }

  // Returns false if the node's options have made it read none of its files.
  bool DieInLoad() {
    host_.delays().SetNextLoadTime(load_max_ + Duration::Seconds(1));
    site_.Outside([this] { host_.Start(); });
    Wait(Draw(load_max_ / 2, load_max_));
    const bool loads = !host_.serving();
    site_.Kill(node_);
    host_.delays().SetNextLoadTime(std::nullopt);
    return loads;
  }

  Stage& stage_;
  Site& site_;
  const size_t node_;
  ServerHost& host_;
  Duration load_max_ = {};
  Duration pause_max_ = {};
  bool ended_ = false;
};

}  // namespace

void DieInEachLoad(Stage& stage, const ScriptStep& step, Disruption& disruption,
                   const std::function<void()>& wait) {
  const sim::Node& machine = *stage.site.host(step.node).node();
  CHECK(machine.state() == sim::NodeState::kDown);
  CrashLoop loop(stage, step);
  stage.site.Together(2, [&](size_t fiber) {
    if (fiber == 0) return loop.Run(disruption);
    wait();
    loop.End();
  });
  CHECK(machine.state() == sim::NodeState::kDown);
}

}  // namespace norn::scenarios::workloads
