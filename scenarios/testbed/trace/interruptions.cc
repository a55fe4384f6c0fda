#include "scenarios/testbed/trace/interruptions.h"

#include <algorithm>
#include <array>
#include <utility>

#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {
namespace {

// What a node goes on doing after its answer is under way between two lines of its log, or until its process ends.
struct LoggedOrder {
  std::string_view row;
  std::string_view begins;
  std::array<std::string_view, 3> ends;
};
constexpr std::string_view kNoLine = "\n";
constexpr LoggedOrder kLoggedOrders[] = {
    {"order bgsave",
     "Background saving started",
     {"Background saving terminated", "Background saving cancelled", "Background saving error"}},
    {"order bgrewriteaof",
     "Background append only file rewriting started",
     {"Background AOF rewrite finished", "Background AOF rewrite failed", kNoLine}},
    {"order replicaof",
     "REPLICAOF ",
     {"PRIMARY <-> REPLICA sync: finished", "Successful partial resynchronization",
      "PRIMARY MODE enabled"}},
    {"order cluster-failover",
     "Manual failover user request",
     {"Failover election won", kNoLine, kNoLine}},
    {"order cluster-failover",
     "Forced failover user request",
     {"Failover election won", kNoLine, kNoLine}},
    {"order failover",
     "FAILOVER requested to",
     {"FAILOVER to ", "Successful partial resynchronization",
      "PRIMARY <-> REPLICA sync: finished"}},
    {"order migrateslots", "Slot migration ", {kNoLine, kNoLine, kNoLine}},  // see Hears
    {"order shutdown",
     "User requested shutdown",
     {"Errors trying to shut down", "Shutdown manually", kNoLine}},
};
// What did not end by then was given up without a word.
constexpr int64_t kOrderMaxNs = 15'000'000'000;

bool Says(std::string_view line, std::string_view words) {
  return line.find(words) != std::string_view::npos;
}

}  // namespace

void Interruptions::AddServer(sim::World& world) {
  if (world_ == nullptr) world.fabric().AddTap(*this);
  world_ = &world;
  ++servers_;
}

// ---- messages ----

bool Interruptions::IsServer(const sim::Connection& connection, sim::End end) const {
  return connection.party(end).host.value < servers_;
}

// Null: it is none that counts.
Interruptions::Talk* Interruptions::TalkOf(const sim::Connection& connection) {
  const auto known = talks_.find(connection.id());
  if (known != talks_.end()) return &known->second;
  if (!IsServer(connection, sim::End::kServer)) return nullptr;
  Talk& talk = talks_[connection.id()];
  talk.of_servers = IsServer(connection, sim::End::kClient);
  Way& asking = talk.From(sim::End::kClient);
  Way& answering = talk.From(sim::End::kServer);
  if (connection.party(sim::End::kServer).address.port != kServerPort) {  // the bus
    asking.cutter = std::make_unique<BusCutter>();
    answering.cutter = std::make_unique<BusCutter>();
  } else {
    asking.cutter = std::make_unique<CommandCutter>();
    if (talk.of_servers) answering.cutter = std::make_unique<AnswerCutter>(asking.last_row);
  }
  return &talk;
}

void Interruptions::Sent(const sim::Connection& connection, sim::End end, std::string_view bytes) {
  Talk* const talk = TalkOf(connection);
  if (talk == nullptr) return;
  Way& way = talk->From(end);
  way.sent += bytes.size();
  if (way.cutter == nullptr) return;
  scratch_.clear();
  way.cutter->Feed(bytes, &scratch_);
  for (const CutMessage& message : scratch_) {
    const bool order = kInterruptionRows[message.row].name.starts_with("order ");
    if (order == talk->of_servers) continue;  // a client's PING is no replica's
    way.last_row = message.row;
    if (order) {
      Begin(message.row, connection.party(sim::End::kServer).host.value, connection.id(),
            talk->From(sim::End::kServer).sent);
      continue;
    }
    ++counts_[message.row].seen;
    way.flights.push_back({message.row, message.end});
  }
}

void Interruptions::Arrived(const sim::Connection& connection, sim::End end, size_t bytes) {
  const auto talk = talks_.find(connection.id());
  if (talk == talks_.end()) return;
  Way& way = talk->second.From(end);
  way.arrived += bytes;
  while (!way.flights.empty() && way.flights.front().end <= way.arrived) way.flights.pop_front();
  if (talk->second.of_servers || end == sim::End::kClient) return;
  std::erase_if(orders_, [&](const Order& order) {
    return order.connection == connection.id() && way.arrived > order.answer_from;
  });
}

void Interruptions::HitFlights(Way& way, bool torn) {
  for (Flight& flight : way.flights) {
    if (!std::exchange(flight.hit, true)) ++counts_[flight.row].hit;
    if (torn) ++counts_[flight.row].torn;
  }
}

void Interruptions::Held(const sim::Connection& connection, sim::End end) {
  const auto talk = talks_.find(connection.id());
  if (talk == talks_.end()) return;
  HitFlights(talk->second.From(end), false);
  HitOrdersOfBoth(connection);
}

void Interruptions::Torn(const sim::Connection& connection, bool both_live) {
  const auto talk = talks_.find(connection.id());
  if (talk == talks_.end()) return;
  for (Way& way : talk->second.ways) {
    HitFlights(way, both_live);
    if (way.cutter == nullptr || !talk->second.of_servers) continue;
    const size_t row = way.cutter->Unfinished();
    if (row == kInterruptionKinds) continue;
    ++counts_[row].seen;
    ++counts_[row].hit;
    if (both_live) ++counts_[row].torn;
  }
  HitOrdersOfBoth(connection);
  for (Order& order : orders_) {
    if (order.connection == connection.id()) Hit(order);
  }
  std::erase_if(orders_, [&](const Order& order) { return order.connection == connection.id(); });
  // An end that knows nothing of it yet may still write.
  for (Way& way : talk->second.ways) {
    way.cutter.reset();
    way.flights.clear();
  }
}

// ---- orders ----

void Interruptions::Begin(size_t row, size_t server, uint64_t connection, uint64_t answer_from) {
  ++counts_[row].seen;
  orders_.push_back({row, server, connection, answer_from, world_->now().ns});
}

void Interruptions::Hit(Order& order) {
  const bool forgotten = world_->now().ns - order.begun_ns > kOrderMaxNs;
  if (!forgotten && !std::exchange(order.hit, true)) ++counts_[order.row].hit;
}

void Interruptions::HitOrders(size_t server) {
  for (Order& order : orders_) {
    if (order.server == server) Hit(order);
  }
}

// A node that cannot talk to another one; clients come and go.
void Interruptions::HitOrdersOfBoth(const sim::Connection& connection) {
  if (!IsServer(connection, sim::End::kClient)) return;
  HitOrders(connection.party(sim::End::kClient).host.value);
  HitOrders(connection.party(sim::End::kServer).host.value);
}

void Interruptions::Paused(sim::NodeIndex node) { HitOrders(node.value); }

void Interruptions::Ended(size_t server) {
  const size_t shutdown = FindInterruption("order shutdown");
  for (Order& order : orders_) {
    if (order.server == server && order.row != shutdown) Hit(order);
  }
  std::erase_if(orders_, [server](const Order& order) { return order.server == server; });
}

void Interruptions::Hears(size_t server, std::string_view log_line) {
  for (const LoggedOrder& logged : kLoggedOrders) {
    const size_t row = FindInterruption(logged.row);
    // "Slot migration ID: slots 1-5 go to ID" and later "...: success; 123 bytes sent"
    const bool slots = logged.row == "order migrateslots" && log_line.starts_with(logged.begins);
    const bool ends = slots ? Says(log_line, " bytes sent")
                            : std::any_of(logged.ends.begin(), logged.ends.end(),
                                          [&](auto words) { return log_line.starts_with(words); });
    if (ends) {
      const auto order = std::find_if(orders_.begin(), orders_.end(), [&](const Order& one) {
        return one.server == server && one.row == row;
      });
      if (order != orders_.end()) orders_.erase(order);
    }
    const bool begins = slots ? Says(log_line, " go to ") : log_line.starts_with(logged.begins);
    // REPLICAOF says so too where nothing is to be done.
    const bool idle = logged.row == "order replicaof" && !Says(log_line, " enabled");
    if (begins && !idle) Begin(row, server, 0, 0);
  }
}

}  // namespace norn::scenarios
