#pragma once
// Listens to the cluster bus for a timeline: requests for votes, votes and denials of both protocols, verdicts of failure and
// the beginnings of failovers by hand, each as an arrow from the node that said it to the one that heard it, or did not.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/cluster/bus/bus_message.h"
#include "scenarios/testbed/checkers/history/bus_words.h"
#include "scenarios/testbed/checkers/history/timeline.h"
#include "sim/world.h"

namespace norn::scenarios {

class BusTap final : public sim::Tap {
 public:
  // Hosts up to `lanes` are the lanes. All outlive this.
  BusTap(sim::World& world, Timeline& timeline, size_t lanes, NodeNaming name_of);

  void Sent(const sim::Connection& connection, sim::End end, std::string_view bytes) override;
  void Arrived(const sim::Connection& connection, sim::End end, size_t bytes) override;

 private:
  struct Said {
    uint64_t end = 0;  // of the message, in the stream
    size_t arrow = SIZE_MAX;
  };
  // One direction of a connection.
  struct Stream {
    std::string unread;  // the beginning of a message
    uint64_t sent = 0;
    uint64_t arrived = 0;
    bool broken = false;  // not the bus's protocol
    std::deque<Said> on_their_way;
  };

  bool IsBus(const sim::Connection& connection) const;
  void Take(Stream& stream, std::string_view message, const sim::Connection& connection,
            sim::End end, uint64_t end_in_stream);

  sim::World& world_;
  Timeline& timeline_;
  const size_t lanes_;
  const NodeNaming name_of_;
  std::map<std::pair<uint64_t, sim::End>, Stream> streams_;
  cluster::BusMessage scratch_;
};

}  // namespace norn::scenarios
