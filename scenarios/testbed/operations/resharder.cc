#include "scenarios/testbed/operations/resharder.h"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace norn::scenarios {
namespace {

constexpr Duration kTurn = Duration::Millis(20);
constexpr Duration kCallMax = Duration::Seconds(3);
constexpr Duration kAgainMin = Duration::Millis(50);
constexpr Duration kAgainMax = Duration::Millis(600);
constexpr int64_t kKeysAtOnce = 3;
constexpr int64_t kNeighboursMax = 30;
constexpr Duration kPatience = Duration::Millis(400);
constexpr int64_t kLastSlotsMax = 3;
constexpr Duration kDrainMax = Duration::Seconds(3);

}  // namespace

Resharder::Resharder(const Scenario& scenario, sim::World& world, std::vector<ServerHost*> hosts,
                     Observer& observer, std::function<SlotId(Prng&)> draw_slot)
    : scenario_(scenario),
      world_(world),
      hosts_(std::move(hosts)),
      observer_(observer),
      draw_slot_(std::move(draw_slot)),
      prng_(world.PrngOf("resharder")) {
  for (const ServerHost* host : hosts_) {
    wires_.push_back(std::make_unique<Wire>(fmt::format("{}:{}", host->node()->ip(), kServerPort)));
  }
}

bool Resharder::Answers(NodeNumber node) const {
  return hosts_[node]->view() != nullptr &&
         hosts_[node]->node()->state() == sim::NodeState::kRunning;
}

std::optional<net::Reply> Resharder::Ask(NodeNumber node, const Words& words) {
  Wire& wire = *wires_[node];
  if (!wire.Connect(*env_, kCallMax)) return std::nullopt;
  auto replies = wire.Call(*env_, {words}, kCallMax);
  if (!replies || replies->front().IsError()) return std::nullopt;
  return std::move(replies->front());
}

bool Resharder::Order(NodeNumber node, const Words& words) {
  const bool done = Ask(node, words).has_value();
  if (done) ++orders_;
  return done;
}

void Resharder::Run(env::Env& env) {
  env_ = &env;
  for (;;) {
    const Duration rest = Duration::Nanos(DrawKind().Draw(prng_));
    const Instant next = world_.now() + rest;
    while (!busy_ || world_.now() < next) Pause(kTurn, kTurn);
    Begin();
    const int64_t drain = scenario_.cluster.drain_percent;
    if (move_ && !atomic_) {
      MoveByKey();
    } else if (move_ && drain > 0 && prng_.Between(0, 99) < drain) {
      Drain();
    } else if (move_) {
      Migrate();
    }
    move_.reset();
  }
}

void Resharder::Pause(Duration low, Duration high) {
  env_->executor().Park(env_->clock().Now() + Duration::Nanos(prng_.Between(low.ns, high.ns)));
}

// Of the next move; how often there is one of that kind.
const Range& Resharder::DrawKind() {
  const Range& by_key = scenario_.cluster.reshard_every_ns;
  const Range& in_one_piece = scenario_.cluster.migrate_slots_every_ns;
  const bool both = by_key.high > 0 && in_one_piece.high > 0;
  atomic_ = both ? prng_.OneIn(2) : in_one_piece.high > 0;
  return atomic_ ? in_one_piece : by_key;
}

void Resharder::MoveByKey() {
  while (!GoOn()) Pause(kAgainMin, kAgainMax);
  observer_.KeyMoveCloses(move_->slot);
}

void Resharder::Begin() {
  const SlotId slot = draw_slot_(prng_);
  const auto to = static_cast<NodeNumber>(prng_.Below(hosts_.size()));
  const std::optional<NodeNumber> owner = observer_.OwnerOf(slot);
  const std::optional<NodeNumber> leader = observer_.LeaderOf(to);
  if (!owner || !leader || *owner == *leader) return;
  move_ = Move{slot, to};
  moved_.push_back(slot);
  observer_.MoveBegins(slot, !atomic_);
}

// The node moves it, or leaves it where it was: both are well, and so is an operator who changes his mind.
void Resharder::Migrate() {
  const std::optional<NodeNumber> from = observer_.OwnerOf(move_->slot);
  const std::optional<NodeNumber> to = observer_.LeaderOf(move_->to);
  if (!from || !to || *from == *to || !Answers(*from)) return;
  Words words = {"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"};
  const auto wanted = static_cast<uint16_t>(prng_.Between(0, kNeighboursMax));
  uint16_t last = move_->slot.value;
  while (last - move_->slot.value < wanted && last + 1u < kSlotCount &&
         observer_.OwnerOf(SlotId{static_cast<uint16_t>(last + 1)}) == from) {
    ++last;
    moved_.push_back(SlotId{last});
    observer_.MoveBegins(SlotId{last}, false);
  }
  words.insert(words.end(), {std::to_string(move_->slot.value), std::to_string(last), "NODE",
                             observer_.IdOf(*to).str()});
  if (!Order(*from, words)) return;
  const Instant until = world_.now() + Duration::Nanos(prng_.Between(0, kPatience.ns));
  while (world_.now() < until && observer_.OwnerOf(move_->slot) == from) {
    env_->executor().Park(env_->clock().Now() + kTurn);
  }
  if (prng_.OneIn(4) && Answers(*from)) Order(*from, {"CLUSTER", "CANCELSLOTMIGRATIONS", "ALL"});
}

// As before the nodes of a shard are taken out of service: most of its slots go in one piece, the last few key by key.
void Resharder::Drain() {
  const std::optional<NodeNumber> from = observer_.OwnerOf(move_->slot);
  const std::optional<NodeNumber> to = observer_.LeaderOf(move_->to);
  if (!from || !to || *from == *to || !Answers(*from)) return;
  std::vector<SlotId> slots;
  for (const cluster::SlotRange& range : hosts_[*from]->view()->self().slots) {
    for (uint32_t slot = range.first.value; slot <= range.last.value; ++slot) {
      slots.push_back(SlotId{static_cast<uint16_t>(slot)});
    }
  }
  const auto left = static_cast<size_t>(prng_.Between(0, kLastSlotsMax));
  if (slots.size() <= left) return;
  const std::vector<SlotId> last(slots.end() - static_cast<ptrdiff_t>(left), slots.end());
  slots.resize(slots.size() - left);
  for (const SlotId slot : slots) observer_.MoveBegins(slot, false);
  Words words = {"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"};
  for (size_t begin = 0, end = 0; begin < slots.size(); begin = end) {
    for (end = begin + 1; end < slots.size() && slots[end].value == slots[end - 1].value + 1;
         ++end) {
    }
    words.push_back(std::to_string(slots[begin].value));
    words.push_back(std::to_string(slots[end - 1].value));
  }
  words.insert(words.end(), {"NODE", observer_.IdOf(*to).str()});
  Order(*from, words);
  const Instant until = world_.now() + kDrainMax;
  while (busy_ && world_.now() < until && observer_.OwnerOf(slots[0]) == from) Pause(kTurn, kTurn);
  for (const SlotId slot : last) {
    if (!busy_) return;
    move_->slot = slot;
    moved_.push_back(slot);
    observer_.MoveBegins(slot, true);
    MoveByKey();
  }
}

Words Resharder::SetSlot(std::string state, NodeNumber node) const {
  return {"CLUSTER", "SETSLOT", std::to_string(move_->slot.value), std::move(state),
          observer_.IdOf(node).str()};
}

bool Resharder::GoOn() {
  const std::optional<NodeNumber> from = observer_.OwnerOf(move_->slot);
  const std::optional<NodeNumber> to = observer_.LeaderOf(move_->to);
  if (!from || !to || !Answers(*from) || !Answers(*to)) return false;
  if (*from == *to) return CloseEverywhere(*to);
  observer_.KeyMoveOpens({.slot = move_->slot, .source = *from, .target = *to});
  if (!Order(*to, SetSlot("IMPORTING", *from))) return false;
  if (!Order(*from, SetSlot("MIGRATING", *to))) return false;
  if (!MoveKeys(*from, *to)) return false;
  if (!Order(*to, SetSlot("NODE", *to))) return false;
  Order(*from, SetSlot("NODE", *to));
  return CloseEverywhere(*to);
}

bool Resharder::MoveKeys(NodeNumber from, NodeNumber to) {
  for (;;) {
    const auto keys = Ask(from, {"CLUSTER", "GETKEYSINSLOT", std::to_string(move_->slot.value),
                                 std::to_string(kKeysAtOnce)});
    if (!keys) return false;
    if (keys->elements.empty()) return true;
    Words words = {"MIGRATE",
                   hosts_[to]->node()->ip(),
                   std::to_string(kServerPort),
                   "",
                   "0",
                   std::to_string(kCallMax.millis() / 2),
                   "REPLACE",
                   "KEYS"};
    for (const net::Reply& key : keys->elements) words.push_back(key.text);
    if (!Order(from, words)) return false;
  }
}

bool Resharder::IsOpenAt(NodeNumber node) const {
  const NodeView& view = *hosts_[node]->view();
  return view.migrating().contains(move_->slot) || view.importing().contains(move_->slot);
}

// Whoever else led a side before, and still has the slot open.
bool Resharder::CloseEverywhere(NodeNumber owner) {
  for (NodeNumber i = 0; i < hosts_.size(); ++i) {
    if (((gone_ >> i) & 1) != 0) continue;
    if (!Answers(i)) return false;
    if (!hosts_[i]->view()->self().is_primary() || !IsOpenAt(i)) continue;
    if (!Order(i, SetSlot("NODE", owner)) || !Answers(i)) return false;
    if (!IsOpenAt(i)) continue;
    if (!Order(i, {"CLUSTER", "SETSLOT", std::to_string(move_->slot.value), "STABLE"}))
      return false;
  }
  return observer_.OwnerOf(move_->slot) == observer_.LeaderOf(move_->to);
}

}  // namespace norn::scenarios
