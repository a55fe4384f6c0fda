#pragma once
// What is learnt of each run beside its checks, whatever plays it: what its nodes are called, and what faults interrupted.

#include <string_view>

#include "scenarios/testbed/checkers/history/node_names.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/trace/interruptions.h"

namespace norn::scenarios {

class RunOnlooker final : public Onlooker {
 public:
  void Sees(sim::World& world, const sim::Node& machine) override {
    names_.Add(machine.name(), machine.ip());
    interruptions_.AddServer(world);
  }
  void Hears(const sim::Node& machine, std::string_view log_line) override {
    // "Node configuration loaded, I'm <id>", "Node hard reset, now I'm <id>"
    constexpr std::string_view kIdFollows = " I'm ";
    const size_t at = log_line.find(kIdFollows);
    if (at != std::string_view::npos) {
      names_.AddId(machine.index().value, log_line.substr(at + kIdFollows.size()));
    }
    interruptions_.Hears(machine.index().value, log_line);
  }
  void Ended(const sim::Node& machine) override { interruptions_.Ended(machine.index().value); }

  const NodeNames& names() const { return names_; }
  const InterruptionCounts& interruptions() const { return interruptions_.counts(); }

 private:
  NodeNames names_;
  Interruptions interruptions_;
};

}  // namespace norn::scenarios
