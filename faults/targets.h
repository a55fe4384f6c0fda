#pragma once
// What the owner of a simulated world tells the injector about its machines and clients.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "faults/rules.h"
#include "faults/wires.h"
#include "sim/world.h"

namespace norn::faults {

// A machine with a server on it.
struct Machine {
  sim::Node* node = nullptr;
  std::function<bool()> serving;
  std::function<void(const sim::CrashOptions&)> crash;
  std::function<void()> restart;
  size_t zone = 0;  // machines of one zone share what may fail
  // Its part in a cluster, at this moment. Null: it has none.
  std::function<bool()> is_primary = nullptr;
  std::function<std::optional<size_t>()> follows = nullptr;  // which machine, as a replica
  // Tells the process to end in order, and `done` what came of it: true: it has ended; false: it serves on. Null: it cannot be told.
  std::function<void(std::function<void(bool ended)> done)> stop = nullptr;
  // Names its side in a `split` with `other`, such as its release. Null: all are on one side.
  std::function<std::string()> side = nullptr;
};

// A client on a host of its own: who can tell whether a fault mattered.
struct Bystander {
  sim::Node* host = nullptr;
  std::function<uint64_t()> pipelines;  // answered so far
  std::function<uint64_t()> connections_lost;
  std::function<bool()> waiting;  // for an answer
};

// What faults act upon.
struct Targets {
  sim::World* world = nullptr;
  Wires* wires = nullptr;  // shared by injectors that act at the same time; null: its own
  std::vector<Machine> machines;
  std::vector<Bystander> clients;
  bool clients_reach_all = false;  // else they talk to the first machine only
  Duration client_patience;        // after that a client has given up whatever does not answer
  // Changes of roles and links by command; `effect` is called when it took place. False: not now. Null: no such faults.
  std::function<bool(FaultKind, Prng&, std::function<void()> effect)> command;
  // Bounds the memory of a machine's server by command, or no more (nullopt); `effect` is called, if ever, when it had to
  // give something up. False: not now. Null: no such faults.
  std::function<bool(size_t machine, std::optional<int64_t> bytes, std::function<void()> effect)>
      limit_memory = nullptr;
  uint16_t bus_port = 0;  // on which machines talk to each other; 0: they do not
  // Hears of each fault of the plan when it was its turn: whether it found something to act upon, and which machines it was
  // aimed at by number, as far as it was. It looks only. Null: nobody wants to know.
  std::function<void(size_t index, bool fired, const std::vector<size_t>& aimed_at)> told = nullptr;
};

}  // namespace norn::faults
