#include "scenarios/tools/explain/check/true_run.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "scenarios/testbed/run/runner.h"
#include "sim/node.h"

namespace norn::scenarios {
namespace {

constexpr std::string_view kOwnIdMark = "I'm ";

// A server whose recordings are copied from the disk at the end of each life.
class CopiedServer final : public Server {
 public:
  CopiedServer(std::unique_ptr<Server> server, sim::Node& machine, TrueRun::Node& node)
      : server_(std::move(server)), machine_(machine), node_(node) {}
  ~CopiedServer() override {
    node_.recordings.clear();
    for (const std::string& path : machine_.sim_disk().FilesIn("flight")) {
      node_.recordings.push_back({.path = path, .bytes = machine_.sim_disk().Contents(path)});
    }
  }

  absl::Status Start() override { return server_->Start(); }
  void Stop(std::function<void()> refused) override { server_->Stop(std::move(refused)); }
  std::string_view release() const override { return server_->release(); }
  const NodeView* view() override { return server_->view(); }
  DataPlace data() override { return server_->data(); }

 private:
  const std::unique_ptr<Server> server_;
  sim::Node& machine_;
  TrueRun::Node& node_;
};

bool ChangesAClock(const Timeline::Fault& fault) {
  constexpr FaultKind kKinds[] = {FaultKind::kClockOffset, FaultKind::kClockStep,
                                  FaultKind::kClockJump, FaultKind::kClockDrift,
                                  FaultKind::kClockFreeze};
  return fault.fate == Timeline::Fault::Fate::kStruck &&
         std::ranges::find(kKinds, fault.planned.kind) != std::end(kKinds);
}

}  // namespace

const Timeline::State& TrueRun::StateOf(size_t node, Timeline::Track track, int64_t at_ns) const {
  static const Timeline::State kNothing;
  const Timeline::State* state = &kNothing;
  for (const Timeline::Span& span : nodes[node].spans) {
    if (span.from_ns > at_ns) break;
    if (span.track == track) state = &span.state;
  }
  return *state;
}

size_t TrueRun::PrimaryOf(size_t node, int64_t at_ns) const {
  const std::string& words = StateOf(node, Timeline::Track::kRole, at_ns).words;
  constexpr std::string_view kFollows = "follows ";
  if (!words.starts_with(kFollows)) return kNoNode;
  const std::string_view name = std::string_view(words).substr(kFollows.size());
  const auto primary = std::ranges::find(nodes, name, &Node::name);
  return primary == nodes.end() ? NodeOfId(name) : static_cast<size_t>(primary - nodes.begin());
}

std::string TrueRun::IdOf(size_t node, int64_t at_ns) const {
  std::string id;
  for (const Line& line : nodes[node].log) {
    if (line.at_ns > at_ns && !id.empty()) break;
    if (!line.text.starts_with("No")) continue;  // "Node configuration loaded", and the like
    const size_t mark = line.text.find(kOwnIdMark);
    if (mark != std::string::npos) id = line.text.substr(mark + kOwnIdMark.size());
  }
  return id;
}

size_t TrueRun::NodeOfId(std::string_view id) const {
  if (id.empty()) return kNoNode;
  const std::string own = std::string(kOwnIdMark).append(id);
  for (size_t node = 0; node < nodes.size(); ++node) {
    for (const Line& line : nodes[node].log) {
      if (line.text.starts_with("No") && line.text.find(own) != std::string::npos) return node;
    }
  }
  return kNoNode;
}

size_t TrueRun::NodeOfId(std::string_view id, int64_t at_ns) const {
  size_t found = kNoNode;
  for (size_t node = 0; node < nodes.size(); ++node) {
    if (IdOf(node, at_ns) != id) continue;
    // A machine that is down may have given its disk away.
    if (found == kNoNode || StateOf(node, Timeline::Track::kLife, at_ns).value != "down")
      found = node;
  }
  return found;
}

int64_t TrueRun::RoleBegan(size_t node, int64_t at_ns) const {
  int64_t from_ns = 0;
  for (const Timeline::Span& span : nodes[node].spans) {
    if (span.track == Timeline::Track::kRole && span.from_ns <= at_ns) from_ns = span.from_ns;
  }
  return from_ns;
}

TrueRun PlayTrueRun(const Scenario& scenario, const ServerFactory& servers, uint64_t seed) {
  CHECK(scenario.cluster.enabled());
  std::map<size_t, TrueRun::Node> nodes;
  const ServerFactory copied = [&](env::Env& env, const ServerOptions& options) {
    auto& machine = static_cast<sim::Node&>(env);
    TrueRun::Node& node = nodes[machine.index().value];
    node.ip = machine.ip();
    return std::make_unique<CopiedServer>(servers(env, options), machine, node);
  };
  Timeline timeline;
  // The timeline has the lines too, but with names in place of ids and addresses.
  std::map<std::string, std::vector<TrueRun::Line>, std::less<>> logs;
  const auto hear = [&logs](std::string_view line) {  // "12.000345 node1 text"
    const size_t name = line.find(' ') + 1;
    const size_t text = line.find(' ', name) + 1;
    std::string digits(line.substr(0, name - 1));
    std::erase(digits, '.');
    const auto at_us = static_cast<int64_t>(
        ParseUint64(digits.substr(std::min(digits.find_first_not_of('0'), digits.size() - 1)))
            .value_or(0));
    // Rounded up, so that a line is never earlier than what it tells of.
    logs[std::string(line.substr(name, text - name - 1))].push_back(
        {(at_us + 1) * 1000, std::string(line.substr(text))});
  };
  RunResult result =
      RunScenario(scenario, copied, {.seed = seed, .log = hear, .timeline = &timeline});
  TrueRun run;
  run.seed = seed;
  // Lost writes of these families are not counted, so a count of 0 proves nothing.
  const auto has = [&](Family family) { return scenario.weights[static_cast<size_t>(family)] > 0; };
  const bool counts_all = !has(Family::kTyped) && !has(Family::kScript) && !has(Family::kPast);
  if (result.passed() && (result.writes_lost > 0 || (counts_all && result.writes_survived > 0)))
    run.writes_lost = static_cast<int64_t>(result.writes_lost);
  run.failed_check = std::move(result.failed_check);
  run.message = std::move(result.message);
  for (size_t lane = 0; lane < timeline.lanes().size(); ++lane) {
    run.nodes.push_back(std::move(nodes[lane]));
    run.nodes.back().name = timeline.lanes()[lane];
    run.nodes.back().log = std::move(logs[timeline.lanes()[lane]]);
  }
  for (const Timeline::Span& span : timeline.spans()) run.nodes[span.lane].spans.push_back(span);

  run.end_ns = timeline.end_ns();
  run.wrong_clocks = std::ranges::any_of(timeline.faults(), ChangesAClock);
  return run;
}

}  // namespace norn::scenarios
