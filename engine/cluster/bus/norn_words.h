#pragma once
// What norn nodes tell only each other, as bytes: the messages of elections and leases and news (the body of BusType::kNorn), and facts
// that ride on a heartbeat (PingExtensions::norn).
//
// A later version may append fields to each; readers take what they know of it. Numbers are big-endian.

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

// Requires: one of the messages between norn nodes.
std::string EncodeElectionMessage(const ElectionMessage& message);
// nullopt: malformed, or of a kind that we do not know.
std::optional<ElectionMessage> DecodeElectionMessage(std::string_view payload);

struct HeartbeatFacts {
  History history;
  bool hears_quorum = false;
  LeaseStamp released;  // with message_flag::kPaused
  bool witness = false;
  bool endpoint_only = false;  // never with `witness`
  SentinelFacts sentinel = {};
  DataState data = {};
  bool operator==(const HeartbeatFacts&) const = default;
};
std::string EncodeHeartbeatFacts(const HeartbeatFacts& facts);
std::optional<HeartbeatFacts> DecodeHeartbeatFacts(std::string_view payload);

// ---- between heartbeats ----

// A heartbeat that says only what changes all the time. It goes to a norn node that was told the rest on this link already, and
// has a light header: the link knows who speaks.
struct LightBeat {
  bool is_pong = false;
  bool hears_quorum = false;
  uint64_t current_epoch = 0;
  History history;
  DataState data = {};
  bool operator==(const LightBeat&) const = default;
};
// Whom the sender has come to suspect, and whom no longer.
struct Suspicions {
  std::vector<NodeId> failing;
  std::vector<NodeId> up;
  bool operator==(const Suspicions&) const = default;
};
// FAIL about several nodes.
struct Verdicts {
  std::vector<NodeId> failed;
  bool operator==(const Verdicts&) const = default;
};
// They are the receiver's by an order to the sender, who has not heard it claim them (O2 of slot_orders.h).
struct GivenSlots {
  std::vector<SlotRange> slots;
  bool operator==(const GivenSlots&) const = default;
};
// The sender's shard imports these slots key by key from the receiver's, and the receiver has no data (member/own_slots.h).
struct ImportedSlots {
  std::vector<SlotRange> slots;
  bool operator==(const ImportedSlots&) const = default;
};
// What the sender last heard from the receiver's primary.
struct LastReport {
  NodeId primary;
  History position;
  Duration age;
  bool keeps_files = false;

  bool operator==(const LastReport&) const = default;
};
// The sender runs, but cannot answer while it computes or saves. This only delays a suspicion, and
// never grants or extends a lease.
struct SignOfLife {
  Duration busy_for;
  Duration patience;  // the sender is to be suspected after this time, unless it has answered

  bool operator==(const SignOfLife&) const = default;
};
// Asks whether the process at the other end of the link still runs, or answers that (member/clone_guard.h).
struct ProcessProbe {
  bool is_answer = false;
  uint64_t nonce = 0;

  bool operator==(const ProcessProbe&) const = default;
};
// The receiver is a clone: another process with its id has answered the sender since this one spoke.
struct CloneNotice {
  bool operator==(const CloneNotice&) const = default;
};

using NornNews = std::variant<LightBeat, Suspicions, Verdicts, GivenSlots, LaterClaim, LastReport,
                              SignOfLife, ProcessProbe, CloneNotice, ImportedSlots>;
std::string EncodeNornNews(const NornNews& news);
// nullopt: malformed, or of another kind (an election message).
std::optional<NornNews> DecodeNornNews(std::string_view payload);

}  // namespace norn::cluster
