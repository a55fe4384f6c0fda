#pragma once
// Listens to what servers of a run say to each other, to the orders that they get and to their logs, and counts what faults
// interrupted (rows.h). Looks only.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "scenarios/testbed/trace/cutters.h"
#include "scenarios/testbed/trace/interruption_rows.h"
#include "sim/world.h"

namespace norn::scenarios {

class Interruptions final : public sim::Tap {
 public:
  // Its number is that of its node in the world. They come before any connection.
  void AddServer(sim::World& world);
  void Hears(size_t server, std::string_view log_line);
  // Its process has ended.
  void Ended(size_t server);

  const InterruptionCounts& counts() const { return counts_; }

  void Sent(const sim::Connection& connection, sim::End end, std::string_view bytes) override;
  void Arrived(const sim::Connection& connection, sim::End end, size_t bytes) override;
  void Held(const sim::Connection& connection, sim::End end) override;
  void Torn(const sim::Connection& connection, bool both_live) override;
  void Paused(sim::NodeIndex node) override;

 private:
  // A message on its way.
  struct Flight {
    size_t row = 0;
    uint64_t end = 0;  // in its stream
    bool hit = false;
  };
  // One direction of a connection.
  struct Way {
    std::unique_ptr<Cutter> cutter;  // null: what it says does not count
    uint64_t sent = 0;
    uint64_t arrived = 0;
    size_t last_row = kInterruptionKinds;
    std::deque<Flight> flights;
  };
  struct Talk {
    Way ways[2];              // by the end that writes
    bool of_servers = false;  // else whoever is at the client's end gives orders
    Way& From(sim::End end) { return ways[static_cast<size_t>(end)]; }
  };
  struct Order {
    size_t row = 0;
    size_t server = 0;
    uint64_t connection = 0;   // whose next answer ends it; 0: its log does
    uint64_t answer_from = 0;  // in the stream of answers
    int64_t begun_ns = 0;
    bool hit = false;
  };

  bool IsServer(const sim::Connection& connection, sim::End end) const;
  Talk* TalkOf(const sim::Connection& connection);
  void Begin(size_t row, size_t server, uint64_t connection, uint64_t answer_from);
  void HitFlights(Way& way, bool torn);
  void HitOrders(size_t server);
  void HitOrdersOfBoth(const sim::Connection& connection);
  void Hit(Order& order);

  sim::World* world_ = nullptr;
  size_t servers_ = 0;
  std::map<uint64_t, Talk> talks_;  // by connection
  std::vector<Order> orders_;       // under way
  std::vector<CutMessage> scratch_;
  InterruptionCounts counts_{};
};

}  // namespace norn::scenarios
