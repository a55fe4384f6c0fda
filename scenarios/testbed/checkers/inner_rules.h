#pragma once
// `inner_rules`: what must hold inside the nodes of a cluster at every step. A broken rule shows here before it needs bad luck to lose
// a write.
//
//   unsynced   A node whose data id outlives a power failure acknowledges only what its log has synced.
//   id         A node that starts from a snapshot with its old data id has every write that it acknowledged.
//   tables     Once a majority has accepted a successor of a voter table, no other successor is accepted in a later round.
//
// Two more rules, `index` and `groups`, need the node itself: index_audit.h and group_audit.h of scenarios/testbed/nodes.
//
// Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/cluster/vote/election_types.h"
#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

class InnerRules {
 public:
  explicit InnerRules(size_t nodes) : seen_(nodes) {}

  // Call for each node that serves, between all steps. `life` differs after a restart. Returns the rule that is broken, or "".
  std::string Look(size_t node, uint32_t life, const InnerState& state);

 private:
  using Entries = std::vector<cluster::VoterTable::Entry>;

  // The stream up to `applied` lies before that position of the log.
  struct Logged {
    int64_t applied = 0;
    uint64_t position = 0;
  };
  struct Seen {
    std::optional<uint32_t> life;
    InnerState state;
    std::deque<Logged> unacknowledged;
    int64_t vouched = -1;  // the end of the latest write that was acknowledged under the data id
    uint64_t table_version = 0;
    cluster::ProposalNumber accepted;  // as far as it is saved
  };
  struct Proposal {
    Entries entries;
    std::map<size_t, uint32_t> votes = {};  // by node
  };
  // The proposals to replace one table.
  struct Succession {
    cluster::VoterTable table;
    std::map<cluster::ProposalNumber, Proposal> proposals = {};
    std::optional<cluster::ProposalNumber> chosen = std::nullopt;  // the least
  };

  static std::string LookAtStart(size_t node, const Seen& seen, const InnerState& state);
  static std::string LookAtData(size_t node, Seen& seen, const InnerState& state);
  std::string LookAtVoters(size_t node, Seen& seen, const InnerState& state);
  Succession& SuccessionOf(const cluster::VoterTable& table);
  static std::string Conflict(const Succession& succession);

  std::vector<Seen> seen_;
  std::vector<Succession> successions_;
};

}  // namespace norn::scenarios
