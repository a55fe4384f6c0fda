#pragma once
// Everything that changes a Member, as values: what it is told is a list that can be stored and told again.
//
// Each input is a call of member.h by the same name. RecordedMember is the only way from a carrier to them, so that a call without a
// row here does not compile. To add one: a struct, its place at the end of MemberInput, its Give and its Fields (inputs.cc); the
// compiler asks for each.
//
// No keys, no values: of PUBLISH and module messages it is told how many there were, and how long (Traffic).

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>

#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/member/member.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/cluster/view/slot_orders.h"

namespace norn::cluster {

// ---- by time, data, disk ----

namespace input {
// A life: the constructor's arguments.
struct Begin {
  MemberOptions options = {};
  std::optional<NodesFile> file = {};
  NodeId fresh_id = {};
  ClusterShardId fresh_shard = {};
  uint64_t boot = 0;
  uint64_t seed = 0;  // of its Prng
  Instant now = {};
  WallTime wall = {};
};
// Only recordings before 0.6.0 have it.
struct DataLoaded {
  std::string_view shard = {};
  std::optional<uint64_t> reign = {};
  Instant now = {};
};
struct Step {
  DataFacts data = {};
  Instant now = {};
  WallTime wall = {};
};
struct Options {
  MemberOptions options = {};
  Instant now = {};
};
struct Saved {
  uint64_t version = 0;
  Duration took = {};
};
struct WritesHeld {
  DataFacts data = {};
  Instant now = {};
};

// ---- by links ----

struct Accepted {
  LinkId link = {};
  LinkFacts facts = {};
  Instant now = {};
};
struct LinkUp {
  NodeId node = {};
  LinkId link = {};
  LinkFacts facts = {};
  Instant now = {};
};
struct ConnectFailed {
  NodeId node = {};
  bool refused = false;
  Instant now = {};
};
struct LinkDown {
  LinkId link = {};
  Instant now = {};
  bool is_orderly = true;  // earlier recordings lack it, and their voters took any end for that
};
struct Bytes {
  LinkId link = {};
  Instant now = {};
};
struct Message {
  LinkId link = {};
  std::string_view bytes = {};  // as they came
  Instant now = {};
  WallTime wall = {};
  const BusMessage* message = nullptr;  // the same, where the caller has it; not stored
};
// So many messages of one kind, without what they carry, the last of them at `now`.
struct Traffic {
  // Of a header, what counts of it here. Messages with a light one have none.
  struct Speaker {
    NodeId sender = {};
    uint64_t current_epoch = 0;
    uint64_t config_epoch = 0;
    NodeFlags flags = 0;
    uint8_t message_flags = 0;
    bool operator==(const Speaker&) const = default;
  };
  LinkId link = {};  // {0}: said by this node (Member::Publish)
  BusType type = BusType::kPublish;
  std::optional<Speaker> speaker = {};
  uint64_t count = 0;
  uint64_t bytes = 0;
  Instant now = {};
  WallTime wall = {};
};

// ---- by orders: CLUSTER, and slots that are handed over ----

struct Meet {
  NodeEndpoint endpoint = {};
  Instant now = {};
  WallTime wall = {};
};
struct Forget {
  NodeId id = {};
  Instant now = {};
};
struct SetOwner {
  SlotSet slots = {};
  NodeId owner = {};
  Instant now = {};
};
struct SetMigrating {
  SlotId slot = {};
  NodeId to = {};
  AnswerWhen answer = AnswerWhen::kSaved;
};
struct SetImporting {
  SlotId slot = {};
  NodeId from = {};
  AnswerWhen answer = AnswerWhen::kSaved;
};
struct SetStable {
  SlotId slot = {};
  AnswerWhen answer = AnswerWhen::kSaved;
};
struct HoldUntilSaved {
  SlotSet slots = {};
};
struct AwaitClaim {
  SlotId slot = {};
  Instant now = {};
};
struct Hold {
  SlotSet slots = {};
};
struct GiveUp {
  SlotSet slots = {};
  NodeId to = {};
  Instant now = {};
};
struct TakeBack {
  SlotSet slots = {};
  uint64_t above_epoch = 0;
  Instant now = {};
};
struct LetGo {
  SlotSet slots = {};
};
struct BumpEpoch {};
struct ClaimByHand {};
struct ClaimAbove {
  uint64_t epoch = 0;
};
struct SetConfigEpoch {
  uint64_t epoch = 0;
};
struct TellAll {
  Instant now = {};
};
struct Replicate {
  NodeId primary = {};
  Instant now = {};
};
struct Failover {
  ManualMode mode = ManualMode::kNormal;
  Instant now = {};
};
struct Reset {
  bool hard = false;
  NodeId fresh_id = {};
  ClusterShardId fresh_shard = {};
  Instant now = {};
};
struct SaveNow {};
// CLUSTER COUNT-FAILURE-REPORTS: to count them is to forget old ones.
struct CountReports {
  NodeId id = {};
  Instant now = {};
};
struct Dismiss {
  NodeId id = {};
  Instant now = {};
};
struct Stop {
  StopPhase phase = StopPhase::kNone;
  Instant until = {};
  Instant now = {};
};
struct LeaveShard {
  ClusterShardId fresh_shard = {};
  Instant now = {};
};
struct Seek {
  NodeId id = {};
  NodeEndpoint endpoint = {};
  Instant now = {};
};
}  // namespace input

// Stored by index: append, and never take one out.
using MemberInput =
    std::variant<input::Begin, input::DataLoaded, input::Step, input::Options, input::Saved,
                 input::WritesHeld, input::Accepted, input::LinkUp, input::ConnectFailed,
                 input::LinkDown, input::Bytes, input::Message, input::Traffic, input::Meet,
                 input::Forget, input::SetOwner, input::SetMigrating, input::SetImporting,
                 input::SetStable, input::HoldUntilSaved, input::AwaitClaim, input::Hold,
                 input::GiveUp, input::TakeBack, input::LetGo, input::BumpEpoch, input::ClaimByHand,
                 input::ClaimAbove, input::SetConfigEpoch, input::TellAll, input::Replicate,
                 input::Failover, input::Reset, input::SaveNow, input::CountReports, input::Dismiss,
                 input::Stop, input::LeaveShard, input::Seek>;

std::unique_ptr<Member> Start(const input::Begin& in);

// Completes facts that have no position, as those of recordings before 0.6.0: the term is that of the primary's heartbeats.
DataFacts WithPosition(const Member& member, DataFacts data);
void Give(Member& member, const input::DataLoaded& in);
void Give(Member& member, const input::Step& in);
void Give(Member& member, const input::Options& in);
void Give(Member& member, const input::Saved& in);
void Give(Member& member, const input::WritesHeld& in);
void Give(Member& member, const input::Accepted& in);
void Give(Member& member, const input::LinkUp& in);
void Give(Member& member, const input::ConnectFailed& in);
void Give(Member& member, const input::LinkDown& in);
void Give(Member& member, const input::Bytes& in);
// What is not a message of the bus, as this release reads it, is not heard.
void Give(Member& member, const input::Message& in);
void Give(Member& member, const input::Traffic& in);
bool Give(Member& member, const input::Meet& in);
void Give(Member& member, const input::Forget& in);
void Give(Member& member, const input::SetOwner& in);
void Give(Member& member, const input::SetMigrating& in);
void Give(Member& member, const input::SetImporting& in);
void Give(Member& member, const input::SetStable& in);
void Give(Member& member, const input::HoldUntilSaved& in);
void Give(Member& member, const input::AwaitClaim& in);
void Give(Member& member, const input::Hold& in);
void Give(Member& member, const input::GiveUp& in);
void Give(Member& member, const input::TakeBack& in);
void Give(Member& member, const input::LetGo& in);
bool Give(Member& member, const input::BumpEpoch& in);
void Give(Member& member, const input::ClaimByHand& in);
void Give(Member& member, const input::ClaimAbove& in);
bool Give(Member& member, const input::SetConfigEpoch& in);
void Give(Member& member, const input::TellAll& in);
void Give(Member& member, const input::Replicate& in);
void Give(Member& member, const input::Failover& in);
void Give(Member& member, const input::Reset& in);
void Give(Member& member, const input::SaveNow& in);
uint32_t Give(Member& member, const input::CountReports& in);
void Give(Member& member, const input::Dismiss& in);
void Give(Member& member, const input::Stop& in);
void Give(Member& member, const input::LeaveShard& in);
void Give(Member& member, const input::Seek& in);

// After each input: else it would depend on questions, of which there is no record, when the member counts its voters and its lease.
void BringUpToDate(const Member& member);

}  // namespace norn::cluster
