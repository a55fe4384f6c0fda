#include "scenarios/testbed/operations/steps/protocol_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/trace/message_tap.h"

namespace norn::scenarios::workloads {
namespace {

// The first and the second of a kind differ: one vote or a quorum, one batch of keys or the rest.
constexpr int kMessagesOfAKindMax = 2;
constexpr size_t kShownLineBytes = 100;

class ProtocolStepFinder {
 public:
  struct Step {
    size_t node = 0;
    std::string what;
  };

  explicit ProtocolStepFinder(Site& site) : site_(site), outputs_(site.nodes()) {
    Look();
    sent_.clear();
  }

  // Returns the step of the last event, if it was one.
  std::optional<Step> Look() {
    std::optional<Step> step;
    std::set<std::pair<size_t, std::string>> kinds;  // a broadcast counts once
    for (MessageTap::Message& message : site_.messages().Take()) {
      kinds.emplace(message.sender, std::move(message.kind));
    }
    for (const auto& kind : kinds) {
      if (++sent_[kind] <= kMessagesOfAKindMax) step = {kind.first, kind.second};
    }
    for (size_t node = 0; node < outputs_.size(); ++node) {
      const ServerHost& host = site_.host(node);
      Outputs& seen = outputs_[node];
      if (const NodeView* const view = host.view()) {
        if (Rose(&seen.saved, view->saved_version())) step = {node, "has saved nodes.conf"};
        if (Rose(&seen.changed, view->file_version())) step = {node, "changes nodes.conf"};
      }
      if (Rose(&seen.lines, host.lines_logged()))
        step = {node, "logs " + Shorten(host.last_line())};
    }
    return step;
  }

 private:
  struct Outputs {
    uint64_t lines = 0;
    uint64_t changed = 0;
    uint64_t saved = 0;
  };

  static bool Rose(uint64_t* seen, uint64_t now) { return std::exchange(*seen, now) < now; }
  static std::string Shorten(const std::string& line) {
    return line.substr(0, std::min(line.find_first_of("\t\n"), kShownLineBytes));
  }

  Site& site_;
  std::vector<Outputs> outputs_;                        // by node
  std::map<std::pair<size_t, std::string>, int> sent_;  // by node and kind
};

}  // namespace

std::optional<size_t> AwaitProtocolStep(Site& site, size_t number, Instant deadline,
                                        const bool& is_over) {
  ProtocolStepFinder finder(site);
  std::optional<size_t> node;
  site.AwaitStep(deadline, [&] {
    if (is_over) return true;
    const std::optional<ProtocolStepFinder::Step> step = finder.Look();
    if (!step) return false;
    site.script_counts().protocol_steps.push_back(fmt::format("node{} {}", step->node, step->what));
    if (--number == 0) node = step->node;
    return node.has_value();
  });
  return node;
}

}  // namespace norn::scenarios::workloads
