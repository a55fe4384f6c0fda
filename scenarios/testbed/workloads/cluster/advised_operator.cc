#include "scenarios/testbed/workloads/cluster/advised_operator.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <string_view>

#include "engine/base/check.h"
#include "scenarios/testbed/operations/steps/caller.h"

namespace norn::scenarios::workloads {
namespace {

using net::status::ClusterStatus;
using net::status::Problem;
using net::status::Step;

// Returns the nodes that the step is about: those that it names, else those of its problem. "That member" is one that the table shows
// as silent.
std::vector<size_t> NodesOfStep(const Site& site, const ClusterStatus& status,
                                const Problem& problem, const Step& step) {
  std::string names = NodesNamedIn(site, step.text).empty() ? problem.text : step.text;
  if (step.text.contains("that member") || step.text.contains("every member")) {
    for (const net::status::NodeStatus& node : status.nodes) {
      if (node.state == net::status::NodeState::kSilent) names += " " + node.name;
    }
  }
  return NodesNamedIn(site, names);
}

bool Repair(LastingFaults& faults, const Step& step, const std::vector<size_t>& nodes) {
  const std::string text = absl::AsciiStrToLower(step.text);
  const bool starts = text.starts_with("start ") || text.contains(". start ");
  const bool mends_links = text.contains("repair the network") || text.contains("cluster bus");
  const bool frees_disks = text.contains("free or repair");
  bool has_effect = false;
  for (const size_t node : nodes) {
    if (frees_disks) has_effect |= faults.FreeDisk(node);
    if (mends_links) has_effect |= faults.RepairLinks(node);
    if (starts) has_effect |= faults.Restart(node);
  }
  return has_effect;
}

void SendAdvised(Site& site, LastingFaults& faults, std::string_view address,
                 const Words& command) {
  const size_t node = NodeAtAddress(site, address).value();
  const std::optional<Reply> reply =
      faults.Runs(node) ? Link(site, node, Link::Errors::kAllPass).TryCall(command) : std::nullopt;
  faults.Note(
      fmt::format("{} at {}: {}", Shown(command), address, reply ? reply->text : "no reply"));
}

// for at in ADDRESS...; do for id in ID...; do redis-cli ... CLUSTER FORGET $id; done; done
void RunForgetLoop(Site& site, LastingFaults& faults, const std::string& line) {
  const std::vector<std::string> parts = absl::StrSplit(line, absl::ByString("; do "));
  CHECK(parts.size() == 3);
  CHECK(parts[2].ends_with(" CLUSTER FORGET $id; done; done"));
  const auto items = [](const std::string& part) {
    return SplitArgs(part.substr(part.find(" in ") + 4));
  };
  for (const std::string& address : items(parts[0])) {
    for (const std::string& id : items(parts[1]))
      SendAdvised(site, faults, address, {"CLUSTER", "FORGET", id});
  }
}

}  // namespace

std::vector<size_t> NodesNamedIn(const Site& site, const std::string& text) {
  std::vector<size_t> nodes = site.PresentNodes();
  std::erase_if(nodes, [&](size_t node) { return !text.contains(site.AddressOf(node)); });
  return nodes;
}

bool FollowSafeStep(Site& site, LastingFaults& faults, const ClusterStatus& status) {
  for (const Problem& problem : status.problems) {
    for (const Step& step : problem.steps) {
      if (!step.risk.empty()) continue;
      if (Repair(faults, step, NodesOfStep(site, status, problem, step))) return true;
    }
  }
  return false;
}

const Step* FindForcingStep(const ClusterStatus& status) {
  for (const Problem& problem : status.problems) {
    if (problem.severity != Problem::Severity::kDown) continue;
    const auto step =
        std::ranges::find_if(problem.steps, [](const Step& one) { return !one.commands.empty(); });
    if (step != problem.steps.end()) return &*step;
  }
  return nullptr;
}

void RunCommandsOf(Site& site, LastingFaults& faults, const Step& step) {
  constexpr size_t kFirstArgument = 5;  // after redis-cli -h HOST -p PORT
  for (const std::string& line : step.commands) {
    const Words words = SplitArgs(line);
    if (line == "sleep 1") {
      site.Sleep(Duration::Seconds(1));
    } else if (words[0] == "for") {
      RunForgetLoop(site, faults, line);
    } else {
      CHECK(words[0] == "redis-cli");
      CHECK(words.size() > kFirstArgument);
      SendAdvised(site, faults, words[2], {words.begin() + kFirstArgument, words.end()});
    }
  }
}

}  // namespace norn::scenarios::workloads
