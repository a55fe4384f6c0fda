#pragma once
// Who suspected whom and when, and whose votes each node counts: a verdict needs the suspicions of a quorum (fail_by_quorum).

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "engine/cluster/names/node_id.h"
#include "engine/cluster/view/topology.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

class SuspicionBook {
 public:
  struct Voters {
    cluster::Electorate electorate;
    std::map<NodeNumber, uint32_t> votes;
  };

  void Suspects(NodeNumber by, const cluster::NodeId& of, int64_t now_ns) {
    suspected_ns_[{by, of}] = now_ns;
  }
  // Notes whether the two nodes reach each other now. A report that is sent while they do not may arrive when they do again.
  void NoteLink(NodeNumber one, NodeNumber other, bool up, int64_t now_ns);
  // Tells whether `node` was last noted with that version of the voter table.
  bool HasTable(NodeNumber node, uint64_t table) const;
  void NoteVoters(NodeNumber node, Voters voters, int64_t now_ns);
  // Returns what is wrong with a verdict, or "". Suspicions count from `since_ns` on, or from the beginning of a cut between
  // their voter and `by` that has ended since. Requires: the voters of `by` were noted.
  std::string Judge(NodeNumber by, const cluster::NodeId& of, int64_t since_ns,
                    int64_t now_ns) const;

 private:
  struct Page {
    Voters voters;
    std::optional<Voters> before;  // by the table that it had until `replaced_ns`
    int64_t replaced_ns = 0;
  };

  struct Link {
    bool up = true;
    int64_t last_up_ns = 0;
    std::map<int64_t, int64_t> cuts;  // the beginning of each, by its end
  };

  int64_t SentSinceNs(NodeNumber voter, NodeNumber by, int64_t arrived_since_ns) const;
  uint32_t VotesAgainst(NodeNumber by, const cluster::NodeId& of, const Voters& voters,
                        int64_t since_ns) const;

  std::map<NodeNumber, Page> pages_;
  std::map<std::pair<NodeNumber, NodeNumber>, Link> links_;  // the lower number first
  std::map<std::pair<NodeNumber, cluster::NodeId>, int64_t> suspected_ns_;  // when last: by, of
};

}  // namespace norn::scenarios
