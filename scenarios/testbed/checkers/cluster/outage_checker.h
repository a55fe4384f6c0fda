#pragma once
// The checker of outages. It has all bounds of time; availability.h reads the true state for it.
//
// For the nodes: an outage ends while the cluster is able to end it (bounded_outage). An undisturbed manual failover holds writes back
// for a moment only (short_pause), and refuses no client (none_refused).
//
// For clients (DueAt): a cluster that has been able to serve for a while takes their writes, whatever faults last. What the nodes believe
// is no excuse for a fault that comes alone, nor once all disruptions are over.
//
// Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>
#include <map>
#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/spec/checks.h"

namespace norn::scenarios {

// Two disruptions may leave only old data, or a handover that times out: each waits 10 s.
inline constexpr Duration kWaitOfSeveral = Duration::Seconds(11);

// One slot at one instant.
struct SlotService {
  bool served = false;  // some node that runs may take writes of it
  bool able =
      false;  // a quorum of voters runs, and its primary, or a replica with data that hears it
  // What the node that can end it has to wait for, but votes.
  enum class Wait : uint8_t {
    kNothing,
    kLaterData,  // a replica: its data is of an earlier reign than the last (election.h, "Old data")
    kComeback,   // the primary itself
    kUnfit,      // a member of the in-sync set: until the primary, which is none, has given way
    kReplicas,   // the primary, which holds its lease: until enough replicas have caught up
  };
  Wait wait = Wait::kNothing;
  size_t node = 0;       // that one
  bool by_hand = false;  // its primary holds writes back for a failover
};

struct ServiceBounds {
  int64_t outage_ns = 0;
  // A primary that came back waits before it takes writes or gives way; a replica that came back connects and catches up.
  int64_t comeback_ns = 3'000'000'000;
  // Old data waits for a later reign's (E3 of election.h).
  int64_t old_data_ns = 10'000'000'000;
  int64_t pause_ns = 100'000'000;
  // A pause is not judged when a fault was felt so short a time before it.
  int64_t aftermath_ns = 5'000'000'000;

  // The rest is for clients.
  Duration recovery = {};  // from the end of a disruption until the nodes are in step again
  bool cluster = true;
  bool synchronous = false;
  bool survives_one = false;  // each shard has a replica to spare, and the rest has a majority
  bool keeps_quorum = false;  // a controller must keep the cluster able to lose any one voter
};

class OutageChecker {
 public:
  // The references outlive this.
  OutageChecker(ServiceBounds bounds, const Disruptions& disruptions, CheckTallies& tallies)
      : bounds_(bounds), disruptions_(disruptions), tallies_(tallies) {}

  const ServiceBounds& bounds() const { return bounds_; }

  // ---- for clients ----

  // Whether the true state lets every shard serve. Call several times a second.
  void NoteAble(bool able, Instant now);
  // Some shard may have to wait for a member with later data. Call after NoteAble.
  void NoteLongWait(Instant now) { long_wait_at_ = now; }
  // The last time at which it did, and since when it has without a break (Never(): it does not).
  Instant able_at() const { return able_at_; }
  Instant able_since() const { return able_since_; }
  // Returns from when on a slot must take writes, if no other disruption begins. `in_shard`: that node may be of the slot's shard.
  Instant DueAt(absl::FunctionRef<bool(size_t node)> in_shard) const;
  // Whether the disruptions may have left the nodes waiting for an operator.
  bool NeedsOperator() const;

  // ---- for the nodes ----

  // Some fault is at work.
  void Trouble(int64_t now_ns) { trouble_ns_ = now_ns; }
  // Of the slots that are watched, always the same ones: the first of each shard's part of the slots (ClusterLayout).
  void Look(const std::vector<SlotService>& slots, int64_t now_ns);
  // What a client was told instead of an answer.
  void Refused(uint32_t by, const std::string& error, int64_t now_ns);
  // When to look again: soon while a slot is not served.
  int64_t next_ns() const { return next_ns_; }

 private:
  struct Slot {
    int64_t out_since_ns = -1;   // not served; -1: it is
    int64_t able_since_ns = -1;  // not served though it could be; -1: it is, or could not
    SlotService::Wait wait = SlotService::Wait::kNothing;  // when it was last looked at
    int64_t pause_since_ns = -1;                           // held back by hand; -1: not
  };
  // The outage that the message of bounded_outage is about.
  struct Overdue {
    size_t index = 0;  // of the slot
    int64_t from_ns = 0;
    std::string cause;
  };
  enum class Among : uint8_t { kItsShard, kAllShards };

  bool IsAlone(const Disruption& disruption, Among among) const;
  Instant EndOfWaitForOperator(const Disruption& disruption) const;
  Instant EndOfOutage(const Disruption& disruption, bool in_shard) const;
  int64_t BoundOf(SlotService::Wait wait) const;
  void NoteOverdue(size_t index, const SlotService& service, int64_t now_ns);
  void TellOverdue(std::string_view end, int64_t now_ns);
  std::string SlotsText(size_t index) const;
  void LookAt(size_t index, const SlotService& service, int64_t now_ns);
  void EndPause(size_t index, int64_t now_ns);

  const ServiceBounds bounds_;
  const Disruptions& disruptions_;
  CheckTallies& tallies_;
  Instant able_at_ = Instant::Past();
  Instant able_since_ = Instant::Never();
  Instant long_wait_at_ = Instant::Past();
  std::map<const Disruption*, Instant> able_after_;  // the first time after the loss of a data id
  std::vector<Slot> slots_;
  std::optional<Overdue> overdue_;  // until it ends
  int64_t trouble_ns_ = INT64_MIN / 2;
  int64_t next_ns_ = 0;
  int64_t latest_wait_ns_ = 0;  // when the wait of any slot last began
};

}  // namespace norn::scenarios
