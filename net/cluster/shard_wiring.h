#pragma once
// ShardWiring: the decisions between a node's member and its replication. It tells the member where the data stands, records the
// member's terms in the stream, and decides which replicas may sync, when the write fence changes, and when data must be set aside.
//
// A subclass supplies the data, the files and the replication link: Cluster in a server, and a model in the exhaustive check
// (scenarios/tools/exhaustive). A rule that is added here is therefore checked there too. failover.md shows the calls in order.
//
// No I/O; executor 0. Nothing here parks.

#include <cstdint>
#include <string_view>

#include "engine/cluster/member/member.h"
#include "engine/persist/rdb_loader.h"
#include "net/replication/cluster_hooks.h"
#include "net/replication/role_state.h"

namespace norn::net {

class ShardWiring : public ClusterHooks {
 public:
  // Keeps the reference, and becomes the role's hooks.
  explicit ShardWiring(RoleState& role);
  ShardWiring(const ShardWiring&) = delete;
  ShardWiring& operator=(const ShardWiring&) = delete;

  // ---- inputs of the member ----

  // Returns the facts for the member's next input.
  cluster::DataFacts Data();
  // A primary that has restarted compares its files with the first offset that a replica reports on a new bus link. Tells whether the
  // member must therefore get `data` before such a link.
  static bool HasStaleOffset(const cluster::Member& member, const cluster::DataFacts& data);

  // ---- after an input; each requires that the data is loaded ----

  // Records the term that is due, and takes the member's write fence. Returns true if fence() has changed.
  bool UpdateFence();
  const cluster::WriteFence& fence() const { return fence_; }
  // Call it at each step of a primary. `takes_writes`: clients may write now.
  void NoteLeading(bool takes_writes);

  // ---- a full sync that is about to replace the data ----

  TermHistory HistoryOfCopy(const persist::RdbInfo& copy);
  // Tells whether this node may have the last copy of writes that the full sync lacks. `theirs`: HistoryOfCopy.
  bool MustSetAside(const persist::RdbInfo& copy, const TermHistory& theirs);

  // ---- ClusterHooks ----
  bool LeadsShard() final;
  bool MayGiveResume() final;
  bool MayGiveFullSync() final;
  void OnPromoted() final;
  void OnReplicaGap() final;
  void OnFullSync(const LoadedSnapshot& /*snapshot*/) override { StepSoon(); }
  void OnResumed(bool /*new_id*/) override { StepSoon(); }

 protected:
  // What the link knows of the primary that it follows.
  struct PrimaryFacts {
    std::string_view id;     // empty: a server outside the cluster
    bool has_terms = false;  // it told a term history in the last handshake
    StreamOffset resume_target = 0;
  };

  // Null until the node has joined the bus and loaded its data.
  virtual const cluster::Member* started_member() const = 0;
  virtual Instant Now() = 0;
  virtual void StepSoon() = 0;
  // An action to follow another primary is not done yet.
  virtual bool ChangesPrimary() const = 0;

  // ---- the data and the files ----

  // Returns the facts of the dataset, the files and the in-sync set. Data adds those of the stream and the link.
  virtual cluster::DataFacts StorageFacts() = 0;
  virtual bool IsDataDropped() = 0;
  virtual bool KeepsLog() = 0;
  virtual void RequestSave() = 0;
  // The term is about to be appended to the stream's history.
  virtual void BeforeTerm(const cluster::ShardRecovery::Term& term) = 0;
  // Gives the member's commit rule to synchronous replication, which may change the refusal of `fence`.
  virtual void ApplyCommitRule(cluster::WriteFence& fence) = 0;

  // ---- the links ----

  virtual PrimaryFacts Primary() const = 0;
  virtual void RetryLinkSoon() = 0;
  virtual void DisconnectReplicas() = 0;

 private:
  // Appends the entry that is due: of this primary's term, or of a primary that keeps no history.
  void RecordTerms();
  void BeginOwnTerm(const cluster::ShardRecovery::Term& term);
  // Returns the member that the link reaches, or null.
  const cluster::ClusterNode* Source() const;

  RoleState& role_;
  PrimaryStream& stream_;
  cluster::WriteFence fence_;
  uint64_t replica_gaps_ = 0;
  uint64_t source_term_ = 0;
  // This node was forgotten when it began to follow another shard, and still has the data of its own.
  bool follows_as_forgotten_ = false;
};

}  // namespace norn::net
