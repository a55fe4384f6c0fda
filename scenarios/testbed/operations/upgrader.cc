#include "scenarios/testbed/operations/upgrader.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

#include "scenarios/testbed/nodes/releases.h"
#include "scenarios/testbed/operations/node_roles.h"

namespace norn::scenarios {
namespace {

constexpr Duration kTick = Duration::Millis(20);
// After an order to fail over. Whoever gave way is next, as soon as all is well again.
constexpr Duration kFailoverPause = Duration::Seconds(1);
constexpr Range kDownNs{10'000'000, 1'000'000'000};

}  // namespace

Upgrader::Upgrader(const UpgradeSection& upgrade, sim::World& world, std::vector<ServerHost*> hosts)
    : upgrade_(upgrade),
      world_(world),
      hosts_(std::move(hosts)),
      prng_(world.PrngOf("upgrade")),
      releases_(hosts_.size(), upgrade.from),
      order_(hosts_.size()),
      goal_(upgrade.to) {
  std::iota(order_.begin(), order_.end(), 0);
  for (size_t i = order_.size(); i > 1; --i) std::swap(order_[i - 1], order_[prng_.Below(i)]);
  if (upgrade_.every_ns.high == 0) {  // it stays mixed, with at least one node of each
    const size_t changed = 1 + prng_.Below(order_.size() - 1);
    for (size_t i = 0; i < changed; ++i) releases_[order_[i]] = upgrade_.to;
  }
  if (prng_.Between(0, 99) < upgrade_.back_percent) {
    back_after_ = prng_.OneIn(2) ? order_.size() : 1 + prng_.Below(order_.size());
  }
  for (size_t i = 0; i < hosts_.size(); ++i) {
    hosts_[i]->SetOption(std::string(kReleaseOption), releases_[i]);
  }
}

void Upgrader::Begin(const Observer& observer, Hands hands) {
  observer_ = &observer;
  hands_ = std::move(hands);
  if (upgrade_.every_ns.high > 0) Tick();
}

void Upgrader::Tick() {
  world_.After(kTick, [this] { Tick(); });
  if (!busy_ || changing_ || world_.now() < next_at_) return;
  TurnBackIfDue();
  const std::optional<NodeNumber> node = Next();
  if (!AllWell()) return;
  through_ = !node;
  if (through_) return;
  const std::optional<NodeNumber> replica = ReplicaOf(*node);
  if (upgrade_.hands_over && observer_->IsPrimary(*node) && replica) {
    next_at_ = world_.now() + kFailoverPause;
    hands_.fail_over(*replica);
    return;
  }
  Change(*node);
}

void Upgrader::TurnBackIfDue() {
  if (changes_ < back_after_) return;
  back_after_ = SIZE_MAX;
  goal_ = upgrade_.from;
  std::set<NodeNumber> stay;
  for (const NodeNumber node : order_) {
    if (!at_goal_.contains(node)) stay.insert(node);
  }
  at_goal_ = std::move(stay);
}

// Replicas first, as long as there are any.
std::optional<NodeNumber> Upgrader::Next() const {
  std::optional<NodeNumber> found;
  for (const NodeNumber node : order_) {
    if (at_goal_.contains(node)) continue;
    if (!upgrade_.hands_over || !observer_->IsPrimary(node)) return node;
    if (!found) found = node;
  }
  return found;
}

std::optional<NodeNumber> Upgrader::ReplicaOf(NodeNumber primary) const {
  for (const NodeNumber node : order_) {
    const NodeView* const view = hosts_[node]->view();
    if (view != nullptr && view->self().primary == observer_->IdOf(primary)) return node;
  }
  return std::nullopt;
}

// "The last is back and linked", for all of them.
bool Upgrader::AllWell() const {
  for (NodeNumber i = 0; i < hosts_.size(); ++i) {
    const NodeView* const view = hosts_[i]->view();
    if (view == nullptr || !view->ok() || view->nodes().size() != hosts_.size()) return false;
    if (AwaitsVote(*hosts_[i], hosts_)) return false;
    if (!IsDataHost(*hosts_[i])) continue;
    if (view->self().is_primary() ? !view->self().owns_slots() : !hosts_[i]->HasCopyFrom(hosts_))
      return false;
  }
  return true;
}

void Upgrader::Change(NodeNumber node) {
  changing_ = true;
  hands_.end(node, [this, node](bool ended) {
    next_at_ = world_.now() + Duration::Nanos(upgrade_.every_ns.Draw(prng_));
    changing_ = false;
    if (!ended) return;
    releases_[node] = goal_;
    at_goal_.insert(node);
    hosts_[node]->SetOption(std::string(kReleaseOption), goal_);
    if (upgrade_.replaces) hosts_[node]->disk().Wipe();
    changing_ = true;
    world_.After(Duration::Nanos(kDownNs.Draw(prng_)), [this, node] {
      changing_ = false;
      ++changes_;
      hands_.start(node);
    });
  });
}

std::string Upgrader::Text() const {
  std::string text = " releases=";
  for (const std::string& release : releases_) text += (text.back() == '=' ? "" : ",") + release;
  return text;
}

}  // namespace norn::scenarios
