// One slot that moves back and forth between two shards of two nodes, key by key and in one piece. Each move meets a burst of
// failovers, crashes, late and lost messages and cancels, which begins right behind one of its steps.
//
//   V1  No two primaries would run a write of the same key.
//   V2  The mark of an open slot names a node of the other shard.
//   V3  Every member of an in-sync set may be elected. So it has the mark of an open slot until the operator assigns it, and has heard
//       of a move when the target begins to serve the slot.
//   V4  A counter never goes back, and a deleted key never returns.
//   V5  After healing, all nodes name one owner, none has a mark or a migration, and only the owner's shard has the keys. The operator
//       does no more for that than net/migration/slot_moves.md says.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "engine/exec/admit/redirect.h"
#include "net/migration/slot_migration.h"
#include "scenarios/testbed/tests/two_shard_room_testing.h"

namespace norn::scenarios {
namespace {

class SlotMoveWorld final : public TwoShardRoom {
 public:
  struct Tally {
    uint64_t moved_by_key = 0;
    uint64_t moved_whole = 0;
    uint64_t stayed = 0;
    uint64_t marked_elections = 0;  // primaries that were elected with a mark
    uint64_t writes = 0;
  };

  SlotMoveWorld(uint64_t seed, Tally& tally) : TwoShardRoom(seed), tally_(tally) {}
  ~SlotMoveWorld() override { StopAll(); }

  void Play() {
    Heal();
    for (int move = 0; move < kMoves && broken().empty(); ++move) {
      source_ = *SettledOwner();
      had_mark_ = {};
      arrived_ = false;
      const bool by_key = random_.OneIn(2);
      BeginMove(by_key);
      Burst(by_key ? kStepsByKey : kStepsWhole);
      Heal();
      if (!broken().empty()) return;
      CheckKeys();
      const bool moved = SettledOwner() != source_;
      ++(by_key ? tally_.moved_by_key : moved ? tally_.moved_whole : tally_.stayed);
    }
  }

 private:
  static constexpr int kMoves = 6;
  static constexpr size_t kCounters = 2;
  // How often Progress changes in a move without faults.
  static constexpr uint64_t kStepsByKey = 14;
  static constexpr uint64_t kStepsWhole = 6;

  // A counter, or a key that is written once and deleted during a move.
  struct Item {
    std::string key;
    int64_t least = 0;  // of a counter: its greatest reply
    int64_t most = 0;   // and how often it may have been raised
    bool deleted = false;
  };

  // ---- faults ----

  // Changes with each step of a move at any node.
  uint64_t Progress() {
    uint64_t sum = orders_;
    for (size_t at = 0; at < size(); ++at) {
      if (At(at) != nullptr) sum += MemberAt(at).routes_version();
    }
    return sum;
  }

  void Burst(uint64_t steps_max) {
    for (uint64_t steps = random_.Below(steps_max + 1); steps > 0; --steps) {
      RunUntil(Duration::Millis(20), [this, before = Progress()] { return Progress() != before; });
    }
    for (size_t i = kCounters; i < items_.size(); ++i) Begin([this, i] { Delete(items_[i]); });
    for (uint64_t faults = 1 + random_.Below(4); faults > 0; --faults) {
      RunEvents(random_.Below(20), Duration::Millis(5));
      Fault();
      if (faults > 1 && !random_.OneIn(3)) continue;
      // Long enough for a failover, and at times for the timeouts of a move.
      const int64_t lasts_ms = random_.Between(1, random_.OneIn(8) ? 8000 : 1500);
      const Instant end = world_.now() + Duration::Millis(lasts_ms);
      while (broken().empty() && world_.now() < end) {
        RunFor(Duration::Millis(20));
        if (!moves_ && !IsOnItsWay()) return;
      }
    }
  }

  void Fault() {
    const size_t any = random_.Below(size());
    const size_t at = random_.OneIn(4) ? any : PrimaryOf(ShardOf(any)).value_or(any);
    const size_t neighbour = (at + 1 + random_.Below(size() - 1)) % size();
    const size_t other =
        random_.OneIn(2) ? neighbour : PrimaryOf(1 - ShardOf(at)).value_or(neighbour);
    const sim::NodeIndex from = MachineAt(at).index();
    const sim::NodeIndex to = MachineAt(other).index();
    if (IsDown(at)) return Boot(at);
    const uint64_t draw = random_.Below(10);
    Tell("fault {} at n{}, with n{}", draw, at, other);
    switch (draw) {
      case 0:
        return Crash(at, sim::UnsyncedFate::kAll);
      case 1:
        return Crash(at, sim::UnsyncedFate::kNone);
      case 2:
        Crash(at, sim::UnsyncedFate::kRandom);
        return Boot(at);
      case 3:
        return Isolate(at);
      case 4:
        return world_.fabric().SetBlocked(from, to, true);
      case 5:
        return world_.fabric().Clog(from, to, Duration::Millis(random_.Between(1, 1000)));
      case 6:
        return static_cast<void>(world_.fabric().ResetAll(from, to));
      case 7:
        return Order(at, {"CLUSTER", "CANCELSLOTMIGRATIONS"});
      default:
        return FailOver(at, /*force=*/draw == 8);
    }
  }

  void Isolate(size_t at) {
    for (size_t other = 0; other < size(); ++other) {
      if (other == at) continue;
      world_.fabric().SetPartitioned(MachineAt(at).index(), MachineAt(other).index(), true);
    }
  }

  void FailOver(size_t primary, bool force) {
    Words order = {"CLUSTER", "FAILOVER"};
    if (force) order.emplace_back("FORCE");
    for (size_t at = 0; at < size(); ++at) {
      if (at != primary && ShardOf(at) == ShardOf(primary)) Order(at, order);
    }
  }

  void Heal() {
    Tell("healing");
    UnblockLinks();
    for (size_t at = 0; at < size(); ++at) {
      if (IsDown(at)) Boot(at);
    }
    healing_ = true;
    const Instant end = world_.now() + Duration::Seconds(30);
    while (broken().empty() && (fibers_ > 0 || !SettledOwner())) {
      if (world_.now() > end) Break("V5: the slot does not settle:{}", Describe());
      RunFor(Duration::Millis(20));
    }
    healing_ = false;
  }

  // ---- the operator ----

  void Begin(std::function<void()> body) {
    ++fibers_;
    SpawnClient([this, body = std::move(body)] {
      body();
      --fibers_;
    });
  }
  void Order(size_t at, const Words& order) {
    Begin([this, at, order] { Call(at, {order}); });
  }

  void BeginMove(bool by_key) {
    Tell("the slot leaves shard {} {}", source_, by_key ? "key by key" : "in one piece");
    for (size_t i = kCounters; i < items_.size(); ++i) {
      items_[i] = {.key = fmt::format("{{s}}{}", ++keys_)};
      Begin([this, i] {
        while (Route({"SET", items_[i].key, "1"}).IsError()) Sleep(kNodeTimeout);
      });
    }
    RunUntil(Duration::Seconds(30), [this] { return fibers_ == 0; });
    for (size_t i = 0; i < kCounters; ++i) Begin([this, i] { Count(items_[i]); });
    moves_ = true;
    dawdles_ = random_.OneIn(2);
    Begin([this, by_key] {
      while (!(by_key ? MoveByKey() : MoveWhole())) Sleep(kNodeTimeout / 4);
      moves_ = false;
    });
  }

  // Each of these returns false if it must be repeated.
  bool MoveWhole() {
    const std::optional<size_t> source = PrimaryOf(source_);
    const std::optional<size_t> target = PrimaryOf(1 - source_);
    if (!source || !target) return false;
    const std::string slot = std::to_string(slot_.value);
    Call(*source,
         {{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", names_[*target].str()}});
    return true;
  }

  bool MoveByKey() {
    const std::optional<size_t> source = PrimaryOf(source_);
    const std::optional<size_t> target = PrimaryOf(1 - source_);
    if (!source || !target) return false;
    const std::string slot = std::to_string(slot_.value);
    const auto set = [&](size_t at, const std::string& state, size_t other) {
      const net::Reply reply = Call(at, {{"CLUSTER", "SETSLOT", slot, state, names_[other].str()}});
      ++orders_;
      return !reply.IsError();
    };
    if (!assigns_) {
      if (!set(*target, "IMPORTING", *source) || !set(*source, "MIGRATING", *target)) return false;
      is_open_ = true;
      if (!MoveKeys(*source, *target)) return false;
      // Nodes that were away return to an open slot.
      while (dawdles_ && !(healing_ && AreShardsWhole())) Sleep(kNodeTimeout / 4);
    }
    is_open_ = false;
    assigns_ = true;
    if (!set(*target, "NODE", *target) || !set(*source, "NODE", *target)) return false;
    assigns_ = false;
    return true;
  }

  bool MoveKeys(size_t source, size_t target) {
    for (;; ++orders_) {
      const net::Reply keys =
          Call(source, {{"CLUSTER", "GETKEYSINSLOT", std::to_string(slot_.value), "2"}});
      if (keys.IsError() || keys.elements.empty()) return !keys.IsError();
      Words migrate = {"MIGRATE",
                       MachineAt(target).ip(),
                       std::to_string(net::kSimulatedPort),
                       "",
                       "0",
                       "300",
                       "REPLACE",
                       "KEYS"};
      for (const net::Reply& key : keys.elements) migrate.push_back(key.text);
      if (Call(source, {migrate}).IsError()) return false;
    }
  }

  // ---- clients ----

  // Begins at any node, and follows redirections.
  net::Reply Route(const Words& command) {
    net::Reply reply = Call(random_.Below(size()), {command});
    for (int hops = 0; hops < 3; ++hops) {
      const bool asks = reply.text.starts_with("ASK ");
      if (!asks && !reply.text.starts_with("MOVED ")) break;
      size_t at = 0;
      while (reply.text.find(MachineAt(at).ip() + ":") == std::string::npos) ++at;
      reply = asks ? Call(at, {{"ASKING"}, command}) : Call(at, {command});
    }
    return reply;
  }

  // Short at first, like the steps of a move, and then longer, like failovers.
  void Think(int round) { Sleep(Duration::Micros(random_.Between(0, 2000 << std::min(round, 8)))); }

  // V4
  void Raise(Item& counter) {
    ++counter.most;
    const net::Reply reply = Route({"INCR", counter.key});
    if (reply.IsError()) return;
    ++tally_.writes;
    const int64_t value = ParseInt64(reply.text).value_or(0);
    if (value <= counter.least || value > counter.most) {
      Break("V4: {} is raised to {} after {}", counter.key, value, counter.least);
    }
    counter.least = value;
  }
  void Count(Item& counter) {
    for (int round = 0; !healing_; Think(round++)) Raise(counter);
  }
  void Delete(Item& item) {
    for (int round = 2; !healing_ || !item.deleted; ++round) {
      Think(round);
      const net::Reply reply = Route({"DEL", item.key});
      if (item.deleted && reply.text == "1") Break("V4: {} has returned", item.key);
      item.deleted |= !reply.IsError();
    }
  }

  // ---- rules ----

  bool WouldWrite(size_t at, const std::string& key) {
    const cluster::SlotRoutes& routes = At(at)->node().state(0).routes;
    const bool has = Has(at, key);
    SlotQuery query;
    query.slot = slot_;
    query.write = true;
    query.census = {.missing = has ? 0u : 1u, .existing = has ? 1u : 0u};
    return !routes.held.Contains(slot_) &&
           JudgeSlot(routes, query, {}).answer == SlotAnswer::kServe;
  }

  // V1
  void CheckWriters(size_t one, size_t other) {
    for (const Item& item : items_) {
      if (WouldWrite(one, item.key) && WouldWrite(other, item.key)) {
        Break("V1: n{} and n{} both serve {}", one, other, item.key);
      }
    }
  }

  // V2, V3. `arrives`: the target begins to serve the slot.
  void CheckMarks(size_t at, bool arrives) {
    const cluster::OwnSlots& slots = MemberAt(at).slots();
    for (const cluster::OpenSlots::Others* marks : {&slots.migrating(), &slots.importing()}) {
      if (!marks->empty() && ShardNamed(marks->at(slot_)) != 1 - ShardOf(at)) {
        Break("V2: the mark of n{} names {}", at, marks->at(slot_).view());
      }
    }
    const bool of_source = ShardOf(at) == source_;
    const bool marked = !(of_source ? slots.migrating() : slots.importing()).empty();
    had_mark_[at] |= marked;
    if (is_open_ && !marked && IsMember(at))
      Break("V3: member n{} lacks the mark of the open slot", at);
    if (arrives && of_source && !had_mark_[at] && IsMember(at)) {
      Break("V3: member n{} has not heard of the move", at);
    }
  }

  void CountElection(size_t at) {
    const bool primary = MemberAt(at).view().self().is_primary();
    if (std::exchange(were_primary_[at], primary) || !primary) return;
    tally_.marked_elections += MemberAt(at).slots().OpenLines().empty() ? 0 : 1;
  }

  void CheckRules() override {
    std::optional<size_t> writer;
    for (size_t at = 0; at < size(); ++at) {
      if (At(at) == nullptr) continue;
      const cluster::SlotRoutes& routes = At(at)->node().state(0).routes;
      if (!routes.is_primary || !routes.ShardServes(slot_) || !MayWrite(at)) continue;
      if (writer) CheckWriters(*writer, at);
      writer = at;
    }
    const bool arrives = writer && ShardOf(*writer) != source_ && !std::exchange(arrived_, true);
    for (size_t at = 0; at < size(); ++at) {
      if (At(at) == nullptr) continue;
      CheckMarks(at, arrives);
      CountElection(at);
    }
  }

  // A node that is down may have a mark.
  bool IsOnItsWay() {
    for (size_t at = 0; at < size(); ++at) {
      if (At(at) == nullptr || !MemberAt(at).slots().OpenLines().empty()) return true;
      if (At(at)->cluster()->migrations().Busy(cluster::SlotSet::OfRange({slot_, slot_})))
        return true;
    }
    return false;
  }

  // V5: the shard that all nodes name, once nothing is left of a move and both shards are whole.
  std::optional<size_t> SettledOwner() {
    if (IsOnItsWay() || !AreShardsWhole()) return std::nullopt;
    std::optional<cluster::NodeId> owner;
    for (size_t at = 0; at < size(); ++at) {
      const cluster::ClusterNode* const named = MemberAt(at).view().OwnerOf(slot_);
      if (named == nullptr || named->id != owner.value_or(named->id)) return std::nullopt;
      owner = named->id;
      const auto is_here = [&](const Item& item) { return Has(at, item.key); };
      if (ShardOf(at) != ShardNamed(*owner) && std::ranges::any_of(items_, is_here))
        return std::nullopt;
    }
    return ShardNamed(*owner);
  }

  std::string Describe() {
    std::string text;
    for (size_t at = 0; at < size(); ++at) {
      if (At(at) == nullptr) continue;
      const auto is_here = [&](const Item& item) { return Has(at, item.key); };
      text += fmt::format("\nn{} has {} keys, and\n{}", at, std::ranges::count_if(items_, is_here),
                          MachineAt(at).sim_disk().Contents("nodes.conf"));
    }
    return text;
  }

  // V4
  void CheckKeys() {
    for (size_t i = 0; i < kCounters; ++i) {
      Begin([this, &counter = items_[i]] {
        for (const int64_t before = counter.least; counter.least == before; Think(4))
          Raise(counter);
      });
    }
    Heal();
    for (size_t at = 0; at < size() && broken().empty(); ++at) {
      for (const Item& item : items_) {
        if (item.deleted && Has(at, item.key)) Break("V4: n{} has the deleted {}", at, item.key);
      }
    }
  }

  Tally& tally_;
  std::array<Item, kCounters + 3> items_ = {
      {{.key = "{s}a"}, {.key = "{s}b"}}};  // the counters first
  uint64_t keys_ = 0;
  size_t source_ = 0;  // a shard
  std::array<bool, 4> were_primary_ = {};
  std::array<bool, 4> had_mark_ = {};  // in this move
  bool arrived_ = false;               // the target has served the slot
  bool is_open_ = false;               // at both ends, and not assigned yet
  bool dawdles_ = false;               // the operator assigns it only after healing
  bool moves_ = false;                 // the operator is not done
  bool assigns_ = false;               // no key is left at the source
  uint64_t orders_ = 0;                // that were answered
  int fibers_ = 0;                     // of the operator and clients
  bool healing_ = false;
};

TEST(SlotMoveProperty, OneShardServesTheSlotAndHasItsKeys) {
  const auto tally = PlayWorlds<SlotMoveWorld>(14);
  if (!tally) return;
  EXPECT_GT(tally->moved_by_key, 0u);
  EXPECT_GT(tally->moved_whole, 0u);
  EXPECT_GT(tally->stayed, 0u);
  EXPECT_GT(tally->marked_elections, 0u);
  EXPECT_GT(tally->writes, 0u);
}

}  // namespace
}  // namespace norn::scenarios
