#include "scenarios/testbed/trace/bus_tap.h"

#include "engine/cluster/bus/bus_codec.h"
#include "scenarios/testbed/checkers/history/bus_words.h"
#include "scenarios/testbed/nodes/layout.h"

namespace norn::scenarios {
namespace {

constexpr size_t kMessageBytesMax = 64 << 20;
constexpr size_t kTypeAt = 12;

}  // namespace

BusTap::BusTap(sim::World& world, Timeline& timeline, size_t lanes, NodeNaming name_of)
    : world_(world), timeline_(timeline), lanes_(lanes), name_of_(std::move(name_of)) {}

bool BusTap::IsBus(const sim::Connection& connection) const {
  return connection.party(sim::End::kServer).address.port == kBusPort &&
         connection.party(sim::End::kClient).host.value < lanes_ &&
         connection.party(sim::End::kServer).host.value < lanes_;
}

void BusTap::Sent(const sim::Connection& connection, sim::End end, std::string_view bytes) {
  if (timeline_.only_hears() || !IsBus(connection)) return;
  Stream& stream = streams_[{connection.id(), end}];
  stream.sent += bytes.size();
  if (stream.broken) return;
  stream.unread += bytes;
  size_t at = 0;
  for (;;) {
    const std::string_view rest = std::string_view(stream.unread).substr(at);
    if (rest.size() < cluster::kBusPrefixBytes) break;
    const auto needed = cluster::NextBusMessageBytes(rest, kMessageBytesMax);
    if (!needed.ok()) {
      stream.broken = true;
      stream.unread.clear();
      return;
    }
    if (rest.size() < *needed) break;
    at += *needed;
    Take(stream, rest.substr(0, *needed), connection, end,
         stream.sent - (stream.unread.size() - at));
  }
  stream.unread.erase(0, at);
}

void BusTap::Take(Stream& stream, std::string_view message, const sim::Connection& connection,
                  sim::End end, uint64_t end_in_stream) {
  const auto type = static_cast<uint16_t>(static_cast<uint8_t>(message[kTypeAt]) << 8 |
                                          static_cast<uint8_t>(message[kTypeAt + 1]));
  if (!IsTelling(type) || !cluster::DecodeBusMessage(message, scratch_).ok()) return;
  BusWords words = WordsOf(scratch_, name_of_);
  if (words.kind.empty()) return;
  Timeline::Arrow arrow;
  arrow.kind = words.kind;
  arrow.from = connection.party(end).host.value;
  arrow.to = connection.party(sim::Other(end)).host.value;
  arrow.sent_ns = world_.now().ns;
  arrow.words = std::move(words.text);
  stream.on_their_way.push_back({end_in_stream, timeline_.Add(std::move(arrow))});
}

void BusTap::Arrived(const sim::Connection& connection, sim::End end, size_t bytes) {
  if (!IsBus(connection)) return;
  const auto found = streams_.find({connection.id(), end});
  if (found == streams_.end()) return;  // begun before anybody listened
  Stream& stream = found->second;
  stream.arrived += bytes;
  while (!stream.on_their_way.empty() && stream.on_their_way.front().end <= stream.arrived) {
    timeline_.Arrived(stream.on_their_way.front().arrow, world_.now().ns);
    stream.on_their_way.pop_front();
  }
}

}  // namespace norn::scenarios
