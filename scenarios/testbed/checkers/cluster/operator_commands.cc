#include "scenarios/testbed/checkers/cluster/operator_commands.h"

#include <algorithm>
#include <optional>

#include "engine/base/number.h"
#include "engine/base/words.h"

namespace norn::scenarios {
namespace {

// A handshake times out after the node timeout, but no sooner than this.
constexpr Duration kHandshakeTimeoutMin = Duration::Seconds(1);

// Requires: CLUSTER, a subcommand, and at least one more argument.
cluster::SlotSet SlotsAssignedBy(const std::vector<std::string>& arguments) {
  cluster::SlotSet slots;
  const auto add = [&](size_t first_at, size_t last_at) {
    const std::optional<uint64_t> first = ParseUint64(arguments[first_at]);
    const std::optional<uint64_t> last = ParseUint64(arguments[last_at]);
    if (!first || !last || *first > *last || *last >= kSlotCount) return;
    slots.SetRange({SlotId{static_cast<uint16_t>(*first)}, SlotId{static_cast<uint16_t>(*last)}});
  };
  if (WordIs(arguments[1], "addslots")) {
    for (size_t i = 2; i < arguments.size(); ++i) add(i, i);
  } else if (WordIs(arguments[1], "addslotsrange")) {
    for (size_t i = 2; i + 1 < arguments.size(); i += 2) add(i, i + 1);
  } else if (WordIs(arguments[1], "setslot") && arguments.size() > 3 &&
             WordIs(arguments[3], "node")) {
    add(2, 2);
  }
  return slots;
}

}  // namespace

OperatorCommands::Id OperatorCommands::Sent(NodeNumber node,
                                            const std::vector<std::string>& arguments) {
  const Id id = ++last_id_;
  if (arguments.size() < 3 || !WordIs(arguments[0], "cluster")) return id;
  if (WordIs(arguments[1], "failover")) {
    commands_[id] = {.kind = WordIs(arguments[2], "takeover") ? Kind::kTakeover : Kind::kForce,
                     .node = node};
  } else if (WordIs(arguments[1], "meet")) {
    commands_[id] = {.kind = Kind::kMeet, .node = node, .ip = arguments[2]};
  } else if (const cluster::SlotSet slots = SlotsAssignedBy(arguments); !slots.empty()) {
    commands_[id] = {.kind = Kind::kAssign, .node = node, .slots = slots};
  }
  return id;
}

void OperatorCommands::Accepted(Id id) {
  const auto found = commands_.find(id);
  if (found == commands_.end()) return;
  Command& command = found->second;
  command.until_ns = seen_.now_ns();
  if (command.kind == Kind::kForce) command.until_ns += kManualFailoverMax.ns;
  const NodeView* const view = seen_.view(command.node);
  if (command.kind == Kind::kMeet && view != nullptr) {
    command.until_ns += std::max(view->node_timeout(), kHandshakeTimeoutMin).ns;
  }
  SettleSlots();
}

void OperatorCommands::Promoted(NodeNumber node) {
  std::erase_if(commands_, [&](const auto& entry) {
    return IsInEffect(entry.second, node, Kind::kTakeover) ||
           IsInEffect(entry.second, node, Kind::kForce);
  });
}

void OperatorCommands::Died(NodeNumber node) {
  for (auto& [id, command] : commands_) {
    if (command.node == node) command.until_ns = std::min(command.until_ns, seen_.now_ns());
  }
}

void OperatorCommands::SettleSlots() {
  std::erase_if(commands_, [this](const auto& entry) {
    const Command& command = entry.second;
    return command.until_ns <= seen_.now_ns() && !HasTwoClaimants(command.slots);
  });
}

std::vector<cluster::NodeId> OperatorCommands::NodesToMeet(NodeNumber node) const {
  std::vector<cluster::NodeId> ids;
  for (const auto& [id, command] : commands_) {
    if (!IsInEffect(command, node, Kind::kMeet)) continue;
    for (NodeNumber other = 0; other < seen_.size(); ++other) {
      if (seen_.host(other).node()->ip() == command.ip) ids.push_back(seen_[other].id);
    }
  }
  return ids;
}

cluster::SlotSet OperatorCommands::AssignedSlots() const {
  cluster::SlotSet slots;
  for (const auto& [id, command] : commands_) slots |= command.slots;
  return slots;
}

bool OperatorCommands::IsInEffect(const Command& command, NodeNumber node, Kind kind) const {
  return command.node == node && command.kind == kind && seen_.now_ns() < command.until_ns;
}

bool OperatorCommands::Allows(NodeNumber node, Kind kind) const {
  return std::ranges::any_of(
      commands_, [&](const auto& entry) { return IsInEffect(entry.second, node, kind); });
}

bool OperatorCommands::HasTwoClaimants(const cluster::SlotSet& slots) const {
  cluster::SlotSet claimed;
  for (NodeNumber node = 0; node < seen_.size(); ++node) {
    if (!seen_.Rules(node)) continue;
    if (claimed.Intersects(seen_[node].slots)) return true;
    claimed |= seen_[node].slots;
    claimed &= slots;
  }
  return false;
}

}  // namespace norn::scenarios
