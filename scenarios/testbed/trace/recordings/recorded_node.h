#pragma once
// What a recorded node did and went through, as lists with times: when it lived, when it stood still, which nodes it did not hear, what
// it was ordered. For those that look for the causes of an incident.
//
// Times are unix nanoseconds on the node's own clock.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "engine/cluster/names/sync_set.h"
#include "engine/cluster/vote/manual_failover.h"
#include "scenarios/testbed/trace/recordings/message_clocks.h"
#include "scenarios/testbed/trace/recordings/replay.h"

namespace norn::scenarios {

struct RecordedNode {
  struct Span {
    int64_t from_ns = 0;
    int64_t to_ns = 0;
    bool Overlaps(const Span& other) const {
      return from_ns < other.to_ns && other.from_ns < to_ns;
    }
  };
  // The cluster in this node's view, from then on.
  struct View {
    struct Peer {
      cluster::NodeId primary = {};  // empty: it is one
      std::vector<cluster::SlotRange> slots = {};
      bool witness = false;
      bool operator==(const Peer&) const = default;
    };
    int64_t at_ns = 0;
    std::map<cluster::NodeId, Peer> nodes;
  };
  struct Failover {
    int64_t at_ns = 0;
    cluster::ManualMode mode{};
  };
  // Of replication, as replica or primary.
  struct Offset {
    int64_t at_ns = 0;
    StreamOffset offset = 0;
  };

  std::string name = {};
  cluster::NodeId id = {};
  Duration node_timeout = {};
  std::vector<Span> lives = {};   // of its processes, as far as they are recorded
  std::vector<Span> pauses = {};  // it stood still, in the middle of a life
  // Nothing came from that node for half a node timeout or longer, while this one was up.
  std::map<cluster::NodeId, std::vector<Span>> silences = {};
  std::vector<Failover> failovers = {};  // CLUSTER FAILOVER
  std::vector<Offset> offsets = {};
  std::vector<View> views = {};
  std::vector<Span> serving = {};                                 // it took writes as a primary
  std::map<cluster::NodeId, std::vector<int64_t>> refusals = {};  // that node's port was closed
  // Its last configuration.
  cluster::SyncOptions sync = {};
  bool single_shard = false;
  bool keeps_files = true;
  bool keeps_log = true;
};

class RecordedNodeReader final : public ReplayListener {
 public:
  // `number`: of the node in `clocks`, which outlives this. `next`: null, or hears all of it too.
  RecordedNodeReader(std::string name, size_t number, MessageClocks& clocks, ReplayListener* next)
      : number_(number), clocks_(clocks), next_(next) {
    node_.name = std::move(name);
  }

  void Heard(const cluster::Member& member, const cluster::MemberInput& input,
             std::span<const cluster::MemberAction> actions, WallTime wall) override;
  void Began(const cluster::Member& member, bool new_life, WallTime wall) override;
  // Once all was heard.
  RecordedNode Take();

 private:
  void Receive(const cluster::Member& member, cluster::LinkId link, std::string_view bytes);
  void EndLife();
  void EndSilence(const cluster::NodeId& peer, int64_t since_ns);
  void Look(const cluster::Member& member);
  const cluster::NodeId& NodeAt(const cluster::Member& member, cluster::LinkId link);

  const size_t number_;
  MessageClocks& clocks_;
  ReplayListener* const next_;
  RecordedNode node_;
  int64_t at_ns_ = 0;
  bool serves_ = false;
  uint64_t routes_version_ = UINT64_MAX;
  std::map<cluster::LinkId, cluster::NodeId> links_;
  std::map<cluster::NodeId, int64_t> heard_ns_;
};

}  // namespace norn::scenarios
