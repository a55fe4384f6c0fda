#pragma once
// How much of its shard's data each node has, and had a moment ago, so that a change of primary can be judged by it. A place is a
// history and an offset in it. Histories are ordered by the reigns in which primaries began them, as they were seen here, and not
// by what nodes tell of themselves.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

class DataBook {
 public:
  // What a node had for so long has been told to all that it reaches.
  static constexpr int64_t kToldAfterNs = 300'000'000;

  struct Place {
    uint64_t reign = 0;  // that began the history
    int64_t offset = 0;
    std::string history = {};
    // It has nothing yet that was written in its reign, or nobody knows which that is.
    bool vague = false;
    bool operator==(const Place&) const = default;
    // A primary that starts again begins a second history in its reign, and counts from where its file says.
    bool IsMoreThan(const Place& other) const {
      const bool later = reign > other.reign && !vague && !other.vague;
      return later || (history == other.history && offset > other.offset);
    }
  };

  // A primary with that config epoch has the history's end; the first one began it.
  void Leads(const DataPlace& data, uint64_t epoch) {
    const auto began = reigns_.emplace(data.history, Reign{epoch, data.offset}).first;
    began_by_epoch_.emplace(epoch, began->second.epoch);
  }
  struct Standing {
    uint64_t reign =
        0;  // of its data, by its own word: for data that a log kept without the name of its history
    bool able = false;  // a replica that could be elected
    bool copies =
        false;  // a replica: a history that nobody knows is its primary's, not its own new one
  };
  void See(NodeNumber node, const DataPlace& data, const Standing& standing, int64_t now_ns);
  void Died(NodeNumber node) { nodes_.erase(node); }
  // Something keeps these two apart.
  void Apart(NodeNumber one, NodeNumber other, int64_t now_ns) {
    apart_ns_[std::minmax(one, other)] = now_ns;
  }
  // The last time; -1: never.
  int64_t LastApartNs(NodeNumber one, NodeNumber other) const;

  Place PlaceOf(NodeNumber node) const;
  // Could be elected, and was in reach of `winner`, long enough for everybody to know what it had.
  bool WasKnown(NodeNumber node, NodeNumber winner, int64_t now_ns) const;
  // What it had kToldAfterNs ago. Requires: WasKnown.
  Place KnownPlaceOf(NodeNumber node, int64_t now_ns) const;

 private:
  struct Seen {
    Place place;
    int64_t since_ns = 0;
  };
  struct Node {
    std::deque<Seen> lately;  // the first is the last from before kToldAfterNs ago
    int64_t able_since_ns = INT64_MAX;
  };
  struct Reign {
    uint64_t epoch = 0;
    int64_t offset = 0;  // at which its primary was first seen to lead
  };
  std::map<std::string, Reign, std::less<>> reigns_;  // by history
  // A primary that is elected anew goes on with its history: by each epoch in which it led, the reign that began it.
  std::map<uint64_t, uint64_t> began_by_epoch_;
  std::map<NodeNumber, Node> nodes_;
  std::map<std::pair<NodeNumber, NodeNumber>, int64_t> apart_ns_;  // the last time
};

}  // namespace norn::scenarios
