#include "scenarios/testbed/trace/message_tap.h"

#include <algorithm>

#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/trace/interruption_rows.h"

namespace norn::scenarios {
namespace {

// Beginnings of kinds.
constexpr auto kPeriodicKinds = std::to_array<std::string_view>(
    {"bus ping", "bus pong", "bus light-beat", "bus lease-", "bus publish", "ping", "replconf",
     "auth", "nodearchive", "nodeusage", "pubsub.", "cluster elastic peer"});
constexpr auto kOperatorKinds = std::to_array<std::string_view>(
    {"cluster setslot", "cluster getkeysinslot", "cluster migrateslots", "cluster failover",
     "cluster meet", "cluster replicate", "cluster forget", "config set", "migrate", "snapshot",
     "restore", "ft.create"});
// Commands whose next words name a step.
constexpr auto kContainerKinds = std::to_array<std::string_view>(
    {"cluster", "cluster syncslots", "cluster elastic", "config", "snapshot"});

template <typename Kinds>
bool BeginsWithAny(std::string_view kind, const Kinds& beginnings) {
  return std::ranges::any_of(beginnings, [kind](auto text) { return kind.starts_with(text); });
}

std::string KindOfCommand(const std::vector<std::string>& words) {
  std::string kind = words[0];
  for (size_t i = 1; i < words.size() && std::ranges::count(kContainerKinds, kind) > 0; ++i) {
    kind += " " + words[i];
  }
  return kind;
}

// Returns the kinds of the CLUSTER commands in a piece of a replication stream.
std::vector<std::string> ReplicatedOrders(std::string_view bytes) {
  constexpr std::string_view kOrder = "\r\n$7\r\nCLUSTER\r\n";
  std::vector<std::string> kinds;
  for (size_t at = bytes.find(kOrder); at != bytes.npos; at = bytes.find(kOrder, at + 1)) {
    const size_t begin = bytes.rfind('*', at);
    const CommandHead head = begin == bytes.npos ? CommandHead() : HeadOf(bytes.substr(begin));
    if (!head.words.empty()) kinds.push_back(KindOfCommand(head.words));
  }
  return kinds;
}

}  // namespace

void MessageTap::Sent(const sim::Connection& connection, sim::End end, std::string_view bytes) {
  const sim::Connection::Party& server = connection.party(sim::End::kServer);
  const size_t sender = connection.party(end).host.value;
  if (server.host.value >= servers_) return;
  if (server.address.port == kBusPort) {
    std::vector<CutMessage> cut;
    streams_[connection.id()].bus[static_cast<size_t>(end)].Feed(bytes, &cut);
    for (const CutMessage& message : cut) {
      const std::string kind(kInterruptionRows[message.row].name);
      if (!BeginsWithAny(kind, kPeriodicKinds)) messages_.push_back({sender, "sends " + kind});
    }
  }
  if (server.address.port != kServerPort) return;
  Stream& stream = streams_[connection.id()];
  if (end == sim::End::kClient) return CutCommands(stream, sender, bytes);
  if (connection.party(sim::End::kClient).host.value < servers_) {
    for (const std::string& kind : ReplicatedOrders(bytes)) {
      messages_.push_back({sender, "replicates " + kind});
    }
  }
  if (stream.unanswered.empty()) return;
  messages_.push_back({sender, "replies to " + std::exchange(stream.unanswered, "")});
}

void MessageTap::CutCommands(Stream& stream, size_t client, std::string_view bytes) {
  stream.unread += bytes;
  // An endpoint's link goes over to frames, and TLS hides the commands.
  while (stream.unread.starts_with('*')) {
    const CommandHead head = HeadOf(stream.unread);
    if (head.bytes == 0) return;
    stream.unread.erase(0, head.bytes);
    if (head.words.empty()) continue;
    const std::string kind = KindOfCommand(head.words);
    const bool of_server = client < servers_;
    if (of_server ? BeginsWithAny(kind, kPeriodicKinds) : !BeginsWithAny(kind, kOperatorKinds)) {
      continue;
    }
    stream.unanswered = kind;
    if (of_server) messages_.push_back({client, "sends " + kind});
  }
  stream.unread.clear();
}

}  // namespace norn::scenarios
