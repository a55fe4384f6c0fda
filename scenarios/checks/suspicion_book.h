#pragma once
// Who suspected whom and when, and whose votes each node counts: a verdict needs the suspicions of a quorum (fail_by_quorum).

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "engine/cluster/names/node_id.h"
#include "engine/cluster/view/topology.h"
#include "scenarios/history/cluster_history.h"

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
  // Tells whether `node` was last noted with that version of the voter table.
  bool HasTable(NodeNumber node, uint64_t table) const;
  void NoteVoters(NodeNumber node, Voters voters, int64_t now_ns);
  // Returns what is wrong with a verdict, or "". Suspicions count from `since_ns` on. Requires: the voters of `by` were noted.
  std::string Judge(NodeNumber by, const cluster::NodeId& of, int64_t since_ns,
                    int64_t now_ns) const;

 private:
  struct Page {
    Voters voters;
    std::optional<Voters> before;  // by the table that it had until `replaced_ns`
    int64_t replaced_ns = 0;
  };

  uint32_t VotesAgainst(const cluster::NodeId& of, const Voters& voters, int64_t since_ns) const;

  std::map<NodeNumber, Page> pages_;
  std::map<std::pair<NodeNumber, cluster::NodeId>, int64_t> suspected_ns_;  // when last: by, of
};

}  // namespace norn::scenarios
