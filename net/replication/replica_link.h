#pragma once
// The link from a replica to its primary: connects, talks (engine/replication/handshake.h), loads a full copy where there must
// be one, then applies the stream and repeats its bytes for replicas of its own; begins again when it ends.
//
// One fiber of executor 0 for each target; every other call comes from executor 0 too.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/replication/handshake.h"
#include "engine/replication/host.h"
#include "engine/replication/missed_write.h"
#include "engine/replication/primary.h"
#include "engine/replication/replica.h"
#include "engine/replication/throttle.h"
#include "net/peer/login.h"
#include "net/replication/ack_sender.h"
#include "net/replication/batch_applier.h"
#include "net/replication/link_reader.h"
#include "net/replication/primary_connection.h"
#include "net/replication/read_ahead.h"
#include "net/replication/standby.h"
#include "net/replication/stream_parser.h"
#include "net/replication/sync_replication.h"
#include "net/wire/resp_parser.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

// Who is told what happens on the link.
class LinkOwner {
 public:
  virtual ~LinkOwner() = default;
  // The link began or ceased to apply the stream. May park.
  virtual void OnLinkUp(bool up) = 0;
  // The node's history is another one now: its own replicas must ask again. Never parks.
  virtual void OnHistoryChanged() = 0;
  // The data here is no state of the primary's, until the next copy. Never parks.
  virtual void OnDataMissed() = 0;
  // ClusterHooks::OnFullSync and OnResumed. Neither parks.
  virtual void OnFullSync(const LoadedSnapshot& snapshot) = 0;
  virtual void OnResumed(bool new_id) = 0;
  // How the target of FAILOVER answered; empty: it took over.
  virtual void OnFailoverAnswer(std::string_view refusal) = 0;
  // Returns the name under which a source lists this standby; empty if there is none yet. Never parks.
  virtual std::string StandbyId() = 0;
  // An endpoint has said that its shard takes writes. Never parks.
  virtual void OnSourceWrites(std::string_view shard) = 0;
};

class ReplicaLink {
 public:
  ReplicaLink(Node& node, ReplicationHost& host, PrimaryStream& stream, SyncReplication& sync,
              TlsEndpoint& tls, Standby& standby, LinkOwner& owner);

  // Begins. `failover`: asks the target to take over. Requires: not following.
  void Follow(std::string host, int64_t port, bool failover);
  // In a cluster: the node that every later connection must reach, whichever server has its address.
  void Expect(PeerDirectory& directory, std::string id) {
    expected_ = ExpectedNode{.directory = &directory, .id = std::move(id)};
  }
  // Empty: none.
  std::string_view expected_id() const { return expected_ ? std::string_view(expected_->id) : ""; }
  // The member of the last handshake keeps a term history.
  bool primary_has_terms() const { return told_.has_value(); }
  // Where that member's stream ended when this link last resumed. 0 after a full sync, and without a term history.
  StreamOffset resume_target() const { return resume_target_; }
  // The next primary is a server outside the cluster.
  void ExpectNoMember() { expected_.reset(); }
  // `listener` gets each member's answer to REPLCONF UPSTREAM before any of its data is taken. It may park. False: the link ends.
  void SetUpstreamListener(std::function<bool(std::string_view)> listener) {
    on_upstream_ = std::move(listener);
  }
  // While paused, the link stays up and begins no batch of commands. Never parks.
  void SetPaused(bool paused);
  // While true, WAIT at the primary counts no further write for this replica.
  void SetLeaving(bool leaving) { acks_.set_leaving(leaving); }
  // Counts how often a link began to apply the stream.
  uint64_t streams() const { return acks_.streams(); }
  // Ends, with all that has arrived of the stream applied and counted. Parks. Idempotent.
  void Stop();

  // Resets the connection there is, which is then made anew. False: there is none.
  bool Drop();

  // After a write that this node cannot do the link waits for an order, which is this. False: it does not wait.
  bool TryAgain();
  // Cuts the next pause between two attempts short.
  void RetrySoon();

  const LinkStatus& status() const { return status_; }
  // Tells whether the link has applied all that it has read, and waits for more.
  bool awaits_stream() const { return awaits_stream_; }
  // What this link has acknowledged for the in-sync set; -1: nothing.
  StreamOffset safe_offset() const { return acks_.safe_offset(); }
  // Copies and streams of all primaries.
  uint64_t received_bytes() const { return received_bytes_; }
  void ResetReceivedBytes() { received_bytes_ = 0; }
  // Once a second: acknowledges, or tells a primary whose copy is being loaded that we live.
  void Tick();
  // Tells the primary soon after the search indexes can answer again, so that it accepts FAILOVER.
  void ReportRebuilt() { acks_.ReportRebuilt(); }
  // Sends GETCOMMIT (sync_replication.h), if the stream is being applied. Never parks.
  void AskCommit(StreamOffset offset) { acks_.AskCommit(offset); }

 private:
  // What a link went through, for the reconnect policy.
  struct Course {
    bool copied = false;
    Instant stream_since = Instant::Never();
    // The target of FAILOVER is a primary already, and was only asked in the wrong way.
    bool had_taken_over = false;
  };
  // The snapshot has a connection of its own in a dual channel sync.
  enum class Channel : uint8_t { kMain, kSnapshot };
  class WatchedSource;

  void Run(uint64_t generation);
  void RunOnce(uint64_t generation, Course* course);
  // Both return null if that failed, or Stop was called meanwhile.
  std::unique_ptr<env::Stream> Connect(Channel channel);
  std::unique_ptr<env::Stream> ConnectBesideLink();
  // Tells whether a connection that has been silent since the bus reached the primary again should be made anew.
  bool ExpectsInput(Channel channel, const BusNews& news);
  void Serve(PrimaryConnection& link, Course* course);
  // What the target of FAILOVER said. False: the link has to begin anew.
  bool JudgeFailover(const Handshake::Action& action, Course* course);
  HandshakeFacts Facts();
  Handshake::Action Talk(PrimaryConnection& link, Handshake handshake);
  // Returns why no data may be taken from the server.
  std::optional<std::string> LogInAs(PrimaryConnection& link, Credentials credentials);
  bool LearnUpstream(PrimaryConnection& link);
  bool LearnTerms(PrimaryConnection& link);
  // Asks a server outside the cluster what Standby must know. Returns the PSYNC to send, or the end of the handshake.
  Handshake::Action AskOutside(PrimaryConnection& link, const Handshake& handshake);
  // False: the primary has begun a term since LearnTerms.
  bool Resume(const std::string& primary_id);
  bool LoadCopy(PrimaryConnection& link, std::string primary_id, StreamOffset offset);
  bool LoadDualChannel(PrimaryConnection& link);
  void GatherStream(PrimaryConnection& link, const bool& gathering);
  bool OpenCopyChannel(PrimaryConnection& copy, std::string* end_offset_line);
  bool LoadFrom(PrimaryConnection& link, const std::string& primary_id, StreamOffset offset,
                int64_t stream_db);
  void ApplyStream(PrimaryConnection& link, Course* course);
  // Adds to the input. After Stop it takes only what has arrived, for `drain_time` in all. Returns false if the link must end. Parks.
  bool ReadStream(LinkReader& reader, Duration* drain_time);
  // Parks while memory is being freed; the primary holds the stream meanwhile. Returns false if the link must end.
  bool AwaitMemory(std::span<const StreamCommand> batch, size_t batch_bytes);
  // Defragments if a command or transaction of `bytes` needs that. The primary has evicted for it. Parks.
  void CompactForInput(size_t bytes);
  void ReleaseLongBuffers(ByteBuffer& input, size_t consumed_bytes);
  // The stream is not what a primary sends: what came before may be wrong, too.
  void LeaveDamagedStream(std::string_view why);
  // The data here is no longer a state of the primary's, and only a full copy makes it one again.
  void LeaveHistory();
  // Returns false if the link must end.
  bool ApplyBatch(std::span<const StreamCommand> batch, std::string_view raw,
                  StreamParser& batches);
  void Miss(const MissedWrite& missed);
  bool Stopped(uint64_t generation) const { return generation != generation_; }
  Instant Now() { return node_.env().clock().Now(); }
  env::Logger& log() { return node_.state(0).log; }
  const config::Options& options() { return node_.state(0).options(); }

  Node& node_;
  ReplicationHost& host_;
  PrimaryStream& stream_;
  SyncReplication& sync_;
  TlsEndpoint& tls_;
  Standby& standby_;
  LinkOwner& owner_;
  LinkStatus status_;
  std::optional<ExpectedNode> expected_;
  std::function<bool(std::string_view)> on_upstream_;
  std::optional<ToldTerms> told_;  // by a member, in the last handshake
  RedisSpans told_spans_;          // in the last handshake
  StreamOffset resume_target_ = 0;
  bool retries_soon_ = false;
  bool paused_ = false;
  bool awaits_stream_ = false;  // the link has applied all that it has read
  uint64_t generation_ = 0;
  uint64_t link_generation_ = 0;  // in which the main link was made
  uint64_t received_bytes_ = 0;
  uint64_t unbudgeted_bytes_ = 0;           // of the stream, since the memory budget was last read
  size_t compacted_for_bytes_ = 0;          // by CompactForInput, for the present command
  bool failover_ = false;                   // the next PSYNC asks the target to take over
  PrimaryConnection* link_ = nullptr;       // the main one, while there is one
  PrimaryConnection* copy_link_ = nullptr;  // the copy's own, in a dual channel sync
  WaitQueue pause_;
  WaitQueue ended_;
  ReconnectPolicy policy_;
  MissedWritePolicy missed_policy_;
  bool waits_for_order_ = false;
  Instant transfer_began_;                         // of the present full sync
  Instant awaits_reply_since_ = Instant::Never();  // in the handshake
  AckSender acks_{node_, host_, stream_, sync_, expected_};
  BatchApplier applier_{node_, host_, stream_, sync_, acks_, status_};
  ReadAhead ahead_{node_, stream_, sync_, acks_, status_};
};

}  // namespace norn::net
