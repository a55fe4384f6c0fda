#pragma once
// What a norn node remembers beyond Valkey's file: the value of "norn" among the vars of nodes.conf. Valkey skips names that it
// does not know there.
//
// A later version may add parts; readers take those that they know.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

struct NornMemory {
  ElectionRecord record = {};        // without last_vote_epoch, which has a name of its own
  uint64_t data_reign = 0;           // History::reign of the data here
  bool uncopied = false;             // that is of a shard which this node left (copied_promotions)
  uint64_t config_epoch = 0;         // its own: a replica's line tells its primary's
  std::set<NodeId> norn_nodes = {};  // those that showed a level
  uint16_t norn_level = 1;           // the lowest of these; 0.1.0 does not write it
  // What the other members of this node's shard last reported; since 0.7.0.
  std::map<NodeId, KeptFiles> member_files = {};
  bool operator==(const NornMemory&) const = default;
};
// One word without blanks.
std::string NornMemoryText(const NornMemory& memory);
// nullopt: damaged; a node must not start without its promises (vote_once).
std::optional<NornMemory> ParseNornMemory(std::string_view word);

// Tells whether the file has an in-sync set of its own shard that has not ended.
bool HasLiveSet(const NodesFile& file);

}  // namespace norn::cluster
