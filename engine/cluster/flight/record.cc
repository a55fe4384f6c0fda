#include "engine/cluster/flight/record.h"

#include <fmt/format.h>

#include <array>
#include <type_traits>
#include <utility>

#include "engine/base/hash.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/bus/bus_wire.h"
#include "engine/cluster/flight/fields.h"

namespace norn::cluster::flight {

// `message` is decoded again from `bytes`.
template <typename Codec>
void Fields(Codec& codec, input::Message& in) {
  auto& [link, bytes, now, wall, message] = in;
  codec(link, bytes, now, wall);
}

namespace {

BusType TypeOfBytes(std::string_view bytes) {
  const auto type = wire::Load<uint16_t>(bytes, wire::kType);
  return BusType{static_cast<uint16_t>(type & ~wire::kLightBit)};
}

bool IsTraffic(BusType type) {
  return type == BusType::kPublish || type == BusType::kPublishShard || type == BusType::kModule;
}

std::string EncodedAlone(const Decision& decision) {
  std::string bytes;
  Writer writer(bytes);
  Decision copy = decision;
  Code(writer, copy);
  return bytes;
}

// Inputs without a time are of the moment before.
void Advance(const MemberInput& input, Clocks& clocks) {
  std::visit(
      [&clocks](const auto& one) {
        if constexpr (requires { one.now; }) clocks.now = one.now;
        if constexpr (requires { one.wall; }) clocks.wall = one.wall;
      },
      input);
}

struct Describer {
  std::string operator()(const Sent& sent) const {
    return fmt::format("send {} ({} bytes, checksum {:08x}) on link {}", NameOf(sent.type),
                       sent.size_bytes, sent.checksum, sent.link.value);
  }
  std::string operator()(const member_action::Save& save) const {
    return fmt::format("save version {}{}", save.version, save.durable ? " before going on" : "");
  }
  std::string operator()(const member_action::Connect& connect) const {
    return fmt::format("connect to {} at {}:{}", connect.node.view(), connect.ip, connect.bus_port);
  }
  std::string operator()(const member_action::Close& close) const {
    return fmt::format("close link {}", close.link.value);
  }
  std::string operator()(const member_action::Follow& follow) const {
    return fmt::format("replicate from {}:{}", follow.ip, follow.port);
  }
  std::string operator()(const member_action::BecomePrimary& become) const {
    return become.elected ? "become primary by election" : "become primary by order";
  }
  std::string operator()(const member_action::PauseWrites&) const { return "pause writes"; }
  std::string operator()(const member_action::ResumeWrites&) const { return "resume writes"; }
  std::string operator()(const member_action::DropSlots& drop) const {
    return fmt::format("delete the keys of {} slots", ToSet(drop.slots).count());
  }
  std::string operator()(const member_action::DropAllKeys&) const { return "delete all keys"; }
  std::string operator()(const member_action::Log& log) const {
    return fmt::format("log \"{}\"", log.line);
  }
};

}  // namespace

std::vector<Decision> DecisionsOf(std::span<const MemberAction> actions) {
  std::vector<Decision> decisions;
  for (const MemberAction& action : actions) {
    std::visit(
        [&decisions](const auto& one) {
          using Action = std::decay_t<decltype(one)>;
          if constexpr (std::is_same_v<Action, member_action::Send>) {
            const BusType type = TypeOfBytes(one.bytes);
            if (IsTraffic(type)) return;
            decisions.emplace_back(Sent{.link = one.link,
                                        .type = type,
                                        .size_bytes = static_cast<uint32_t>(one.bytes.size()),
                                        .checksum = static_cast<uint32_t>(HashBytes(one.bytes, 0)),
                                        .turn = one.turn});
          } else if constexpr (!std::is_same_v<Action, member_action::Deliver>) {
            decisions.emplace_back(one);
          }
        },
        action);
  }
  return decisions;
}

std::string Describe(const MemberInput& input) {
  constexpr std::array<std::string_view, std::variant_size_v<MemberInput>> kNames = {
      "the start of the process",
      "loaded data",
      "the time",
      "changed options",
      "a saved file",
      "held writes",
      "an accepted link",
      "a link that came up",
      "a failed connection",
      "a link that went down",
      "part of a message",
      "a message",
      "traffic",
      "CLUSTER MEET",
      "CLUSTER FORGET",
      "slots with another owner",
      "SETSLOT MIGRATING",
      "SETSLOT IMPORTING",
      "SETSLOT STABLE",
      "slots held until they are saved",
      "slots given away",
      "slots held for a migration",
      "slots given up",
      "slots taken back",
      "slots let go",
      "CLUSTER BUMPEPOCH",
      "a claim by order",
      "a claim above an epoch",
      "CLUSTER SET-CONFIG-EPOCH",
      "an order to tell all",
      "CLUSTER REPLICATE",
      "CLUSTER FAILOVER",
      "CLUSTER RESET",
      "CLUSTER SAVECONFIG",
      "CLUSTER COUNT-FAILURE-REPORTS",
      "a voter that leaves",
      "a step of a shutdown",
      "CLUSTER REPLICATE NO ONE",
      "a member that was seen at another address"};
  static_assert(!kNames.back().empty());  // one for each
  std::string text(kNames[input.index()]);
  const auto* const message = std::get_if<input::Message>(&input);
  if (message != nullptr && message->bytes.size() >= kBusPrefixBytes) {
    text += fmt::format(" ({}, {} bytes, on link {})", NameOf(TypeOfBytes(message->bytes)),
                        message->bytes.size(), message->link.value);
  }
  return text;
}

std::string Describe(const Decision& decision) { return std::visit(Describer(), decision); }

bool AreEqual(const Decision& a, const Decision& b) {
  return a.index() == b.index() && EncodedAlone(a) == EncodedAlone(b);
}

void AppendRecord(MemberInput& input, std::vector<Decision>& decisions, Clocks& clocks,
                  std::string& out) {
  Writer writer(out, clocks);
  Code(writer, input);
  Code(writer, decisions);
  Advance(input, clocks);
}

Reader::Fault TakeRecord(std::string_view& in, Clocks& clocks, Record& record) {
  Reader reader(in, clocks);
  Code(reader, record.input);
  Code(reader, record.decisions);
  in = reader.rest();
  if (reader.ok()) Advance(record.input, clocks);
  return reader.fault();
}

}  // namespace norn::cluster::flight
