#pragma once
// What the property tests of whole data paths share: a few machines that the test looks into after every event of the simulator, one
// more for clients, and faults that follow each other within a few such events.
//
// Unlike a story, such a test has one subject, no calm, and rules about inner state. NORN_WORLDS=A..B runs other seeds, and
// NORN_WORLD_LOG=1 prints what happens.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node.h"
#include "net/module/simulated_options.h"
#include "scenarios/testbed/clients/wire.h"
#include "sim/world.h"

namespace norn::scenarios {

// `Process`: constructible from (env::Env&, config::Config), with `Node& node()`.
template <typename Process>
class DenseRoom {
 public:
  using Settings = std::vector<std::pair<std::string, std::string>>;
  using Replies = std::vector<net::Reply>;

  DenseRoom(const DenseRoom&) = delete;
  DenseRoom& operator=(const DenseRoom&) = delete;
  virtual ~DenseRoom() = default;

  // The first rule that was broken; empty: none.
  const std::string& broken() const { return broken_; }

 protected:
  DenseRoom(uint64_t seed, size_t machines)
      : random_(seed),
        world_(
            {.seed = seed,
             .fabric = {.link = {.jitter = Duration::Micros(random_.Between(50, 1000))},
                        .partial_write_one_in = 0},
             .log_sink = [this](const sim::Node& node, env::LogLevel,
                                std::string_view line) { Tell("  {}: {}", node.name(), line); }}),
        places_(machines) {
    for (Place& place : places_) {
      const size_t executors = random_.OneIn(3) ? 2 : 1;
      place.machine = world_.AddNode({.executors = {.executors = executors}});
    }
    clients_ = world_.AddNode({.name = "clients"});
    world_.Start(clients_, [](env::Env& env) { env.executor().Park(Instant::Never()); });
    // A reply that leaves too early reaches its client before the write reaches another node.
    const sim::LinkOptions near{.latency = Duration::Micros(1), .jitter = Duration::Micros(1)};
    for (const Place& place : places_) {
      world_.fabric().SetLink(place.machine->index(), clients_->index(), near);
      world_.fabric().SetLink(clients_->index(), place.machine->index(), near);
    }
  }

  // Called after each event of the simulator.
  virtual void CheckRules() = 0;

  template <typename... Args>
  void Tell(fmt::format_string<Args...> format, Args&&... args) {
    if (!logs_) return;
    fmt::print("{:>9} us {}\n", world_.now().ns / 1000,
               fmt::format(format, std::forward<Args>(args)...));
  }
  template <typename... Args>
  void Break(fmt::format_string<Args...> format, Args&&... args) {
    if (!broken_.empty()) return;
    broken_ = fmt::format(format, std::forward<Args>(args)...);
    Tell("BROKEN: {}", broken_);
  }

  // ---- time ----

  // Returns whether `done` held within `span`.
  bool RunUntil(Duration span, const std::function<bool()>& done) {
    const auto ends = [&] {
      CheckRules();
      return !broken_.empty() || done();
    };
    return world_.RunUntil(ends, world_.now() + span);
  }
  void RunFor(Duration span) {
    RunUntil(span, [] { return false; });
  }
  void RunEvents(uint64_t count, Duration span_max) {
    const uint64_t end = world_.events() + count;
    RunUntil(span_max, [&] { return world_.events() >= end; });
  }

  // ---- machines ----

  size_t size() const { return places_.size(); }
  sim::Node& MachineAt(size_t at) { return *places_[at].machine; }
  bool IsDown(size_t at) { return MachineAt(at).state() == sim::NodeState::kDown; }
  // Null until the process has started.
  Process* At(size_t at) {
    const Place& place = places_[at];
    return place.machine->executors().running() ? place.started : nullptr;
  }

  // Requires: IsDown(at). `start` may park.
  void Start(size_t at, Settings settings, std::function<absl::Status(Process&)> start) {
    Tell("n{} starts", at);
    places_[at].process = nullptr;
    places_[at].started = nullptr;
    world_.Start(&MachineAt(at), [this, at, settings, start](env::Env& env) {
      config::Config config;
      CHECK(net::SetSimulatedDefaults(config.options).ok());
      for (const auto& [name, value] : settings) {
        CHECK(net::SetOption(name, value, config.options).ok());
      }
      net::SettleSimulated(env, config.options);
      places_[at].process = std::make_unique<Process>(env, std::move(config));
      const absl::Status status = start(*places_[at].process);
      if (!status.ok()) return Break("n{} does not start: {}", at, status.ToString());
      places_[at].started = places_[at].process.get();
    });
  }
  // kAll kills the process; with any other fate the machine loses power.
  void Crash(size_t at, sim::UnsyncedFate fate) {
    Tell("n{} {}", at, fate == sim::UnsyncedFate::kAll ? "is killed" : "loses power");
    world_.Crash(&MachineAt(at), {.unsynced = fate});
  }
  // Must be called before the members of a derived class end: fibers refer to them.
  void StopAll() {
    for (const auto& machine : world_.nodes()) {
      if (machine->state() != sim::NodeState::kDown) world_.Stop(machine.get());
    }
  }
  void UnblockLinks() {
    for (size_t a = 0; a < size(); ++a) {
      for (size_t b = 0; b < a; ++b) {
        world_.fabric().SetPartitioned(MachineAt(a).index(), MachineAt(b).index(), false);
      }
    }
  }

  static void Spawn(sim::Node& machine, std::function<void()> body) {
    PostCall(machine.executor(), 0,
             [&machine, body = std::move(body)] { SpawnFiber(machine.executor(), body); });
  }

  // Looks past tokens, gates and redirections. Requires: At(at).
  bool Has(size_t at, std::string_view name, uint32_t db_index = 0) {
    ExecutorState& state = At(at)->node().state(0);
    const Key key = state.view().MakeKey(name);
    const Db* const db = state.view().ShardFor(key).FindDb(DbIndex{db_index});
    return db != nullptr && db->FindAny(key);
  }

  // ---- clients ----

  void SpawnClient(std::function<void()> body) { Spawn(*clients_, std::move(body)); }
  // On a client's fiber; waits as long as the connection lasts. Returns the last reply, or an error that begins with LOST.
  net::Reply Call(size_t at, const std::vector<Words>& commands) {
    constexpr Duration kForever = Duration::Seconds(3600);
    Wire wire(fmt::format("{}:{}", MachineAt(at).ip(), net::kSimulatedPort));
    std::optional<Replies> replies;
    if (wire.Connect(*clients_, kForever)) replies = wire.Call(*clients_, commands, kForever);
    net::Reply reply{.type = net::ReplyType::kError, .text = "LOST", .elements = {}};
    if (replies) reply = replies->back();
    Tell("n{} <- {}: {}", at, fmt::join(commands.back(), " "), reply.text);
    return reply;
  }
  void Sleep(Duration span) { clients_->executor().Park(clients_->clock().Now() + span); }

  Prng random_;
  sim::World world_;

 private:
  struct Place {
    sim::Node* machine = nullptr;
    std::unique_ptr<Process> process;
    Process* started = nullptr;
  };

  const bool logs_ = std::getenv("NORN_WORLD_LOG") != nullptr;
  std::vector<Place> places_;
  sim::Node* clients_ = nullptr;
  std::string broken_;
};

// Plays the worlds of the seeds 1 to `count`. Returns what they have counted, by which a test shows that its rules had work;
// nullopt if the environment chose the seeds.
template <typename World>
std::optional<typename World::Tally> PlayWorlds(uint64_t count) {
  uint64_t first = 1;
  uint64_t last = count;
  const char* const chosen = std::getenv("NORN_WORLDS");
  if (chosen != nullptr) {
    const std::string_view range = chosen;
    first = ParseUint64(range.substr(0, range.find('.'))).value_or(first);
    last = ParseUint64(range.substr(range.rfind('.') + 1)).value_or(last);
  }
  typename World::Tally sum;
  for (uint64_t seed = first; seed <= last; ++seed) {
    World world(seed, sum);
    world.Play();
    EXPECT_TRUE(world.broken().empty()) << "NORN_WORLDS=" << seed << ": " << world.broken();
  }
  return chosen == nullptr ? std::optional(sum) : std::nullopt;
}

}  // namespace norn::scenarios
