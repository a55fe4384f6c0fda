#pragma once
// A cluster and a provider in obvious code, for running the planner round after round. A step that a real node would refuse, or that
// would endanger data, fails the test.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/elastic/planner.h"

namespace norn::elastic {

// A node's limits are 1000 bytes and one thread, and its marks half of that.
class Model {
 public:
  struct Node {
    std::string id;
    uint32_t number = 0;
    std::string primary = {};
    SlotSet slots = {};
    Duty duty = Duty::kNone;
    std::string retired_at = {};
    bool manual = false;
    bool outdated = false;
    bool silent = false;
    bool restarted = false;
    bool may_lead = true;
    bool lacks_data = false;
    std::string write_refusal = {};
    std::optional<SlotId> open_slot = {};
    double rise_bytes_per_s = 0;
    std::optional<int64_t> down_since = {};
    int64_t copied_at = 0;
    std::vector<Gift> gifts = {};
    int64_t given_at = 0;
    int64_t votes_from = 0;  // the voter table follows a new role after a moment
  };

  Model() {
    goals = {.least = 1,
             .most = 8,
             .replicas = 1,
             .nodes_least = 1,
             .grow_memory = 0.5,
             .grow_busy = 0.5,
             .shrink_after = Duration::Seconds(20),
             .replace_after = Duration::Seconds(15)};
    Join(0).slots = SlotSet::All();
  }

  Node& Join(uint32_t number) {
    const std::string id = fmt::format("id{:03}", ++joined_);
    return nodes[id] = {.id = id, .number = number};
  }
  std::string ZoneOf(const Node& node) const {
    return zones == 0 ? "" : std::string(1, static_cast<char>('a' + node.number % zones));
  }
  std::string HostOf(const Node& node) const {
    return hosts.empty() ? "" : hosts.substr(node.number % hosts.size(), 1);
  }
  Node& Numbered(uint32_t number) {
    return std::ranges::find_if(nodes, [&](const auto& one) { return one.second.number == number; })
        ->second;
  }
  std::vector<Node*> Primaries() {
    std::vector<Node*> all;
    for (auto& [id, node] : nodes) {
      if (!node.slots.empty()) all.push_back(&node);
    }
    return all;
  }
  std::vector<Node*> ReplicasOf(const Node& primary) {
    std::vector<Node*> all;
    for (auto& [id, node] : nodes) {
      if (node.primary == primary.id) all.push_back(&node);
    }
    return all;
  }
  size_t Count(Duty duty) const {
    return static_cast<size_t>(
        std::ranges::count_if(nodes, [&](const auto& one) { return one.second.duty == duty; }));
  }
  Use UseOf(const Node& node) const {
    Use sum;
    for (const auto& [slot, use] : uses) {
      if (node.slots.Contains(SlotId{slot})) sum = sum + use;
    }
    return sum;
  }
  bool Votes(const Node& node) const { return IsToVote(node) && now >= node.votes_from; }
  size_t CountVoters() const {
    return static_cast<size_t>(std::ranges::count_if(
        nodes, [&](const auto& one) { return Votes(one.second) && !one.second.down_since; }));
  }
  // Replaces all use by this, spread over 128 slots.
  void Spread(Use total) {
    uses.clear();
    for (uint16_t slot = 64; slot < kSlotCount; slot += 128) uses[slot] = total * (1.0 / 128);
  }
  // Returns false, and does nothing, if its shard could not go on without it.
  bool Fail(Node& node) {
    if (node.down_since || IsMoving(node)) return false;
    if (!node.slots.empty()) {
      const std::vector<Node*> replicas = ReplicasOf(node);
      const auto heir =
          std::ranges::find_if(replicas, [&](const Node* one) { return InStep(*one); });
      if (heir == replicas.end()) return false;
      TakeOver(**heir);
    }
    node.down_since = now;
    return true;
  }
  void TakeOver(Node& heir) {
    Node& old = nodes.at(heir.primary);
    for (Node* replica : ReplicasOf(old)) replica->primary = heir.id;
    heir.primary.clear();
    old.primary = heir.id;
    heir.slots = std::exchange(old.slots, {});
  }
  void ChangeController() { timers_ = {}; }

  // One second passes.
  void Round() {
    ++now;
    Advance();
    plan = MakePlan(Look(), timers_);
    weigh_ = plan.weigh;
    const size_t voters = std::min<size_t>(CountVoters(), goals.replicas > 0 ? kVotersMin : 0);
    for (const Step& step : plan.steps) Do(step);
    EXPECT_GE(CountVotersToBe(), voters) << log;
    for (const Plan::Forget& forget : plan.forget) {
      EXPECT_TRUE(nodes.at(forget.node).down_since && nodes.at(forget.node).slots.empty());
      nodes.erase(forget.node);
      Note(forget.text);
    }
    refuses_ = plan.resize && plan.resize->size > size_max;
    if (plan.resize && !refuses_) Resize(*plan.resize);
  }
  void Wait(int64_t seconds) {
    for (const int64_t end = now + seconds; now < end;) Round();
  }
  // Runs until nothing has changed for longer than any timer. Returns false if that does not happen.
  bool Rest() {
    changed_at_ = now;
    for (const int64_t end = now + 900; now < end;) {
      Round();
      if (now - changed_at_ > 35) return true;
    }
    return false;
  }

  Goals goals;
  uint32_t zones = 3;
  std::string hosts;  // one letter for each number, repeated; empty: not known
  bool has_provider = true;
  int64_t arrival = 3;
  uint32_t size = 1;
  uint32_t size_max = UINT32_MAX;  // the provider refuses more
  bool same_size_is_change = true;
  std::set<uint32_t> barren;  // numbers for which no node comes
  std::map<std::string, Node> nodes;
  std::map<uint16_t, Use> uses;  // by slot

  int64_t now = 0;
  Plan plan;
  std::string log;
  uint64_t slots_moved = 0;
  uint32_t returns = 0;  // of a slot with use to a shard that had it since `owners` was cleared
  std::map<uint16_t, std::set<std::string>> owners;

 private:
  bool IsToVote(const Node& node) const {
    const auto primary = nodes.find(node.primary);
    return node.duty == Duty::kWitness || !node.slots.empty() ||
           (primary != nodes.end() && !primary->second.slots.empty());
  }
  size_t CountVotersToBe() const {
    return static_cast<size_t>(std::ranges::count_if(
        nodes, [&](const auto& one) { return IsToVote(one.second) && !one.second.down_since; }));
  }
  // A4 of net/services/elastic/agent.h, for a node that has just lost its role.
  void KeepVoteIfNeeded(Node& node) {
    if (goals.replicas > 0 && CountVotersToBe() < kVotersMin) node.duty = Duty::kWitness;
  }
  bool InStep(const Node& node) const {
    return !node.primary.empty() && !node.down_since && now >= node.copied_at &&
           nodes.contains(node.primary) && !nodes.at(node.primary).down_since;
  }
  bool IsMoving(const Node& node) const {
    return !node.gifts.empty() || std::ranges::any_of(nodes, [&](const auto& one) {
      return std::ranges::count(one.second.gifts, node.id, &Gift::target) > 0;
    });
  }
  void Note(const std::string& text) {
    changed_at_ = now;
    log += fmt::format("{}: {}\n", now, text);
  }

  void Advance() {
    for (auto& [id, node] : nodes) {
      if (!IsToVote(node)) node.votes_from = now + 2;
    }
    for (auto& [id, node] : nodes) {
      if (node.gifts.empty() || now < node.given_at) continue;
      for (const Gift& gift : std::exchange(node.gifts, {})) {
        node.slots -= gift.slots;
        nodes.at(gift.target).slots |= gift.slots;
        slots_moved += gift.slots.count();
        for (const auto& [slot, use] : uses) {
          if (!gift.slots.Contains(SlotId{slot})) continue;
          owners[slot].insert(id);
          returns += owners[slot].contains(gift.target);
        }
      }
      if (node.slots.empty()) KeepVoteIfNeeded(node);
    }
    std::erase_if(arriving_, [&](const auto& one) {
      if (one.first < size && (now < one.second || barren.contains(one.first))) return false;
      if (one.first < size) Join(one.first);
      return true;
    });
  }

  Report ReportOf(const Node& node) const {
    Report report{.primary = node.primary,
                  .slots = node.slots.Ranges(),
                  .duty = node.duty,
                  .retired_at = node.retired_at,
                  .restarted = node.restarted,
                  .manual = node.manual,
                  .in_step = InStep(node),
                  .may_lead = node.may_lead,
                  .lacks_data = node.lacks_data,
                  .moving = IsMoving(node),
                  .open_slot = node.open_slot,
                  .used = UseOf(node),
                  .limit = {1000, 1},
                  .load_known = true,
                  .rise_bytes_per_s = node.rise_bytes_per_s,
                  .largest_keys = {"large"},
                  .busiest_keys = {"busy"}};
    for (const Gift& gift : node.gifts) {
      report.targets.push_back(gift.target);
      report.slots_leaving += gift.slots.count();
    }
    if (!weigh_.contains(node.id)) return report;
    report.weights.emplace();
    for (const auto& [slot, use] : uses) {
      if (!node.slots.Contains(SlotId{slot})) continue;
      report.weights->push_back({SlotId{slot}, static_cast<uint64_t>(use.bytes * 1e3),
                                 static_cast<uint64_t>(use.load * 1e6)});
    }
    return report;
  }

  Survey Look() const {
    Survey survey{.now = Instant{} + Duration::Seconds(now), .goals = goals};
    if (has_provider) {
      survey.fleet = {.size = size, .version = std::to_string(version_), .refuses = refuses_};
    }
    for (const auto& [id, node] : nodes) {
      const bool witness = node.duty == Duty::kWitness;
      NodeFacts facts{.id = id,
                      .name = fmt::format("n-{}", node.number),
                      .number = node.number,
                      .zone = ZoneOf(node),
                      .host = HostOf(node),
                      .primary = node.primary,
                      .slot_count = node.slots.count(),
                      .votes = Votes(node),
                      .witness = witness,
                      .outdated = node.outdated};
      if (node.down_since) {
        facts.away = Duration::Seconds(now - *node.down_since);
      } else if (!node.outdated && !node.silent) {
        facts.report = ReportOf(node);
        facts.report->write_refusal = node.write_refusal;
      }
      survey.nodes.push_back(std::move(facts));
    }
    return survey;
  }

  void ExpectEmpty(const Node& node) {
    EXPECT_TRUE(node.primary.empty() && node.slots.empty() && ReplicasOf(node).empty() &&
                !IsMoving(node))
        << log;
  }
  size_t CopiesOf(const Node& primary) {
    return static_cast<size_t>(
        std::ranges::count_if(ReplicasOf(primary), [&](const Node* one) { return InStep(*one); }));
  }

  void Give(Node& node, const Step& step) {
    EXPECT_FALSE(IsMoving(node) && node.given_at > now) << log;
    for (const Gift& gift : step.gifts) {
      const Node& target = nodes.at(gift.target);
      EXPECT_TRUE(gift.slots.IsSubsetOf(node.slots) && !gift.slots.empty()) << log;
      EXPECT_TRUE(target.primary.empty() && target.duty == Duty::kNone && !target.down_since)
          << log;
      EXPECT_TRUE(!target.slots.empty() || CopiesOf(target) >= goals.replicas) << log;
      EXPECT_GE(CopiesOf(target), std::min<size_t>(CopiesOf(node), goals.replicas)) << log;
    }
    node.gifts = step.gifts;
    node.given_at = now + 2;
  }

  void Do(const Step& step) {
    Note(step.text);
    Node& node = nodes.at(step.node);
    switch (step.kind) {
      case Step::Kind::kFollow:
        ExpectEmpty(node);
        EXPECT_NE(node.duty, Duty::kRetired) << log;
        EXPECT_TRUE(nodes.at(step.primary).primary.empty()) << log;
        node.duty = Duty::kNone;
        node.primary = step.primary;
        node.copied_at = now + 2;
        return;
      case Step::Kind::kLeave:
        node.primary.clear();
        if (!nodes.contains(step.primary) || nodes.at(step.primary).slots.empty()) return;
        EXPECT_GE(CopiesOf(nodes.at(step.primary)), goals.replicas) << log;
        return KeepVoteIfNeeded(node);
      case Step::Kind::kPromote:
        EXPECT_TRUE(InStep(node) && !IsMoving(nodes.at(node.primary))) << log;
        return TakeOver(node);
      case Step::Kind::kGive:
        return Give(node, step);
      case Step::Kind::kWitness:
      case Step::Kind::kRetire:
        ExpectEmpty(node);
        node.duty = step.kind == Step::Kind::kWitness ? Duty::kWitness : Duty::kRetired;
        node.retired_at = step.version;
        return;
      case Step::Kind::kFree:
        node.duty = Duty::kNone;
        return;
    }
  }

  void Resize(const Plan::Resize& resize) {
    Note(resize.text);
    if (resize.size == size && !same_size_is_change) return;
    for (auto& [id, node] : nodes) {
      if (node.number < resize.size || node.down_since) continue;
      EXPECT_TRUE(node.duty == Duty::kRetired && node.retired_at == std::to_string(version_))
          << log;
      node.down_since = now;
    }
    for (uint32_t number = size; number < resize.size; ++number) arriving_[number] = now + arrival;
    size = resize.size;
    ++version_;
  }

  Timers timers_;
  std::set<std::string> weigh_;
  std::map<uint32_t, int64_t> arriving_;
  uint64_t version_ = 0;
  bool refuses_ = false;
  uint32_t joined_ = 0;
  int64_t changed_at_ = 0;
};

}  // namespace norn::elastic
