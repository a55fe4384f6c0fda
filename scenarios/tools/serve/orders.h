#pragma once
// What may be asked of a served cluster while it runs, as words: `kill 7001`, `slow 50ms for 2s`, `wait settled`. One row each in
// orders.cc, which `orders` prints.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "faults/wires.h"
#include "scenarios/tools/serve/command_faults.h"
#include "scenarios/tools/serve/served_cluster.h"

namespace norn::scenarios {

class Orders {
 public:
  using Words = OrderWords;

  explicit Orders(ServedCluster& cluster, double speed = 1);

  OrderPending Give(Words words);
  bool any_given() const { return any_given_; }
  CommandFaults& command_faults() { return command_faults_; }

  // Virtual seconds that pass in one of the caller's.
  double speed() const { return speed_; }

  static std::string Help();
  // Nothing is another after it.
  static bool OnlyReads(std::string_view verb);

 private:
  friend struct OrderRow;
  using Nodes = std::vector<size_t>;
  using Undo = std::function<void()>;
  struct Call {
    Words words;                   // without the verb and what follows
    std::optional<Duration> span;  // `for SPAN`
    Words all;                     // after the verb
  };

  OrderPending Kill(const Call& call);
  OrderPending Restart(const Call& call);
  OrderPending Pause(const Call& call);
  OrderPending Resume(const Call& call);
  OrderPending Partition(const Call& call);
  OrderPending Isolate(const Call& call);
  OrderPending Slow(const Call& call);
  OrderPending FillDisk(const Call& call);
  OrderPending Heal(const Call& call);
  OrderPending FailOver(const Call& call);
  OrderPending TakeOver(const Call& call);
  OrderPending Reshard(const Call& call);
  OrderPending Jump(const Call& call);
  OrderPending Pass(const Call& call);
  OrderPending Speed(const Call& call);
  OrderPending Wait(const Call& call);
  OrderPending SetTrap(const Call& call);
  OrderPending SetFault(const Call& call);
  OrderPending ListCommands(const Call& call);
  OrderPending ListTraps(const Call& call);
  OrderPending ListWrites(const Call& call);
  OrderPending CheckWrites(const Call& call);
  OrderPending Forget(const Call& call);
  OrderPending ListNodes(const Call& call);
  OrderPending Report(const Call& call);
  OrderPending Page(const Call& call);
  OrderPending PrintHelp(const Call& call);

  OrderPending Cut(const Call& call, bool clients);
  // The nodes that words name, in order and each once. None: `error_` says why.
  Nodes NodesOf(const Words& words);
  std::optional<Nodes> NodesOf(std::string_view word) const;
  std::string NamesOf(const Nodes& nodes) const;
  // Ends after the span, if there is one, or with `heal`.
  void Last(const Call& call, Undo undo);
  void Ail(const Call& call, faults::Directions directions, const faults::Ailment& ailment);
  faults::Directions AwayFrom(const Nodes& nodes, bool clients) const;
  // Tells a node a command, as a client on a machine of its own, and answers with what it said.
  OrderPending Tell(size_t node, const Words& command);
  // What was told is answered when it has taken place.
  OrderPending Until(OrderPending told, std::function<bool()> done) const;

  ServedCluster& cluster_;
  OutsideHost desk_;
  faults::Wires wires_;
  CommandFaults command_faults_;
  std::map<uint64_t, Undo> lasting_;
  uint64_t next_lasting_ = 0;
  double speed_;
  bool any_given_ = false;
  std::string error_;
};

}  // namespace norn::scenarios
