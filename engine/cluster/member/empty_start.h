#pragma once
// A primary that starts without its data never replaces the copy of a member that answers.
//
// It keeps its vote, but shows no data, serves nothing and gives no copy. Under norn rules a replica with data then takes over
// (ShowsUnfit of voter.h). It leads again when it has heard a quorum for a moment and no other member of its shard has shown data.
// For a member that is silent it waits old_data_wait(), as a replica with old data does (E3 of election.h).
//
// A snapshot may be hours old, and a log may lack its end, so a primary that starts from either asks too. It waits only for the members'
// first words, and gives way to one that is further in the stream, for old_data_wait() at most. Where the files do not tell their
// term and offset, net/cluster/shard_origin.h chooses them.
//
// Where the shard has an in-sync set, the data id decides instead (S2 of sync_keeper.h).
//
// Pure; executor 0.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/member/member_context.h"

namespace norn::cluster {

// A norn node has run with this file. A cluster that begins from prepared files has no data yet.
bool IsOfEarlierLife(const NodesFile& file);

class EmptyStart {
 public:
  explicit EmptyStart(MemberContext& context) : context_(context) {}

  // This process started as a primary with slots, and the data here is not its shard's.
  void Begin();
  // Likewise, and the data is a snapshot or log that tells its place in the stream.
  void BeginFromSnapshot();
  // Returns true if this node now shows something else than before.
  bool Step(Instant now);
  // An operator lets this node lead, though it shows no data.
  void OnForced();

  // How often, in this life, this node began to lead without data that another member may have.
  uint64_t passed_over() const { return passed_over_; }
  // The term and offset of the files that it started from; nullopt if it started empty, or was forced to lead.
  const std::optional<History>& files() const { return files_; }

 private:
  friend struct StateFields;

  struct Others {
    const ClusterNode* awaited = nullptr;   // has data, or may have
    const ClusterNode* given_up = nullptr;  // likewise, but is silent for too long
  };
  bool MayAsk() const;
  std::vector<const ClusterNode*> Members() const;
  Others Ask(Instant now) const;
  Election::HoldBack StepEmpty(Instant now);
  Election::HoldBack StepFromSnapshot(Instant now);
  void PassOver(const ClusterNode& member, std::string_view why);
  void TellGiveWay(const ClusterNode& member, Instant now);
  void TellWait(const ClusterNode& awaited, Instant now);

  MemberContext& context_;
  std::optional<Instant> listens_since_;  // it has heard a quorum since
  std::optional<Instant> told_at_;
  uint64_t passed_over_ = 0;
  bool has_snapshot_ = false;
  std::optional<History> files_;
};

}  // namespace norn::cluster
