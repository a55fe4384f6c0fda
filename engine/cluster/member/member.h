#pragma once
// One node's whole life in its cluster, without any I/O: what it believes (Topology), who is up (FailureDetector), who leads
// (Election), and between them the conversation: meeting, heartbeats with gossip, the answers. net/cluster/cluster.h carries bytes,
// files and role changes in and out.
//
// The problem. Links come and go in both directions, messages of a dozen kinds arrive from nodes of several versions and from
// strangers, and each may change membership, slots, roles and the file that a restart depends on. What leaves must not run
// ahead of what is on disk.
//
// The design. Everything is an event with a time; what must be done is appended to a list of actions, in order, that the
// carrier takes and performs: a message behind a Save of some version leaves when that version is durable (A1). Each node keeps
// one link of its own to every other (asks on it, reads answers there) and answers on whatever link was asked: so both
// directions of the network prove themselves. One link is enough for two norn nodes (peers.h). A stranger is answered, but believed only after a handshake: a MEET from him, or
// the word of a member about him.
//
//   A1  No action is carried out before all actions ahead of it; Save{durable} is done when the file is synced.
//   A2  But a sign of life may leave ahead of a Save: where a disk is slow, its node is not dead. Not for long, or a disk that hangs
//       for good would keep its shard from a failover. The carrier sends a SignOfLife for a node that computes, too.
//   M1  Gossip, FAIL, PUBLISH, votes count only from members (by name, handshake over), and from one process of each (clone_guard.h).
//   M2  What only norn peers understand goes only to peers that showed a norn level (B68 likewise: extensions, light headers).
//
// Thousands of norn nodes: what does not change is said in full once in a while and at changes, and lightly in between
// (norn_words.h, LightBeat); a suspicion is told to its judges instead of everybody (suspicion_news.h).
//
//   M3  A node in handshake owns nothing, votes nothing, is gossiped about to nobody, and is gone after max(node timeout, 1 s).
//
// Pure; executor 0.

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/member/failover_log.h"
#include "engine/cluster/member/hearing.h"
#include "engine/cluster/member/member_actions.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/cluster/member/own_slots.h"
#include "engine/cluster/member/report.h"
#include "engine/cluster/member/spare_replicas.h"

namespace norn::cluster {

class Member {
 public:
  // `file`: what an earlier life saved; none: a new node with a new name. `boot`: random bits of this life.
  Member(const MemberOptions& options, std::optional<NodesFile> file, NodeId fresh_id,
         ClusterShardId fresh_shard, uint64_t boot, Prng random, Instant now, WallTime wall);
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  // What is to be done since the last call, in order.
  std::vector<MemberAction> TakeActions();
  // Likewise, into memory that is used again.
  void TakeActions(std::vector<MemberAction>& into);
  // Every 100 ms, and at next_at(). `data` is kept for the events up to the next Step.
  void Step(const DataFacts& data, Instant now, WallTime wall);
  // When Step has something to do that cannot wait for the next 100 ms.
  Instant next_at() const;
  void SetOptions(const MemberOptions& options, Instant now);
  // The file of this version is on disk.
  void OnSaved(uint64_t version, Duration took);
  // PauseWrites is done; `data` as it is now.
  void OnWritesHeld(const DataFacts& data, Instant now);

  // ---- links ----
  void OnAccepted(LinkId link, const LinkFacts& facts, Instant now);
  // Of a Connect.
  void OnLinkUp(const NodeId& node, LinkId link, const LinkFacts& facts, Instant now);
  void OnConnectFailed(const NodeId& node, bool refused, Instant now);
  // `is_orderly`: the other end has closed the link, and all that it sent has arrived.
  void OnLinkDown(LinkId link, Instant now, bool is_orderly = false);
  // Some bytes of a message that is not complete yet: a sign of life.
  void OnBytes(LinkId link, Instant now);
  // For carriers of thousands of members, whose memory is in no cache: a message will come on that link. Each stage, 0 to
  // kExpectStages - 1, asks for what the one before it found, so let other work lie between them.
  static constexpr int kExpectStages = 4;
  void ExpectMessage(LinkId link, int stage) const { peers_.Expect(link, stage); }
  // A whole message. The link may be closed by it (actions say so).
  void OnMessage(LinkId link, const BusMessage& message, Instant now, WallTime wall);
  // To every node that can have subscribers (sharded: of the own shard).
  void Publish(bool sharded, std::string_view channel, std::string_view message) {
    speaker_.Publish(sharded, channel, message);
  }

  // ---- orders (engine/cluster/commands/cluster_commands.h); checked by the caller unless said otherwise ----
  OwnSlots& slots() { return slots_; }
  const OwnSlots& slots() const { return slots_; }
  // False: such a handshake is going on already, or the address is no ip.
  bool Meet(const NodeEndpoint& endpoint, Instant now, WallTime wall);
  // Asks whether that member is at this ip and bus port now. No other node that answers there is taken in.
  void Seek(const NodeId& id, const NodeEndpoint& endpoint, Instant now);
  // Not self, not the own primary, known. Tells the others.
  void Forget(const NodeId& id, Instant now);
  // Before that voter is forgotten, or this node reset: asks the voters to go on without it.
  void Dismiss(const NodeId& id, Instant now);
  // A known primary, not self; this node owns no slots.
  void Replicate(const NodeId& primary, Instant now);
  // CLUSTER REPLICATE NO ONE: becomes an empty primary of a new shard. Requires: a replica.
  void LeaveShard(const ClusterShardId& fresh_shard, Instant now);
  // Requires: a replica with a known primary, a primary that lacks data and then leads with what it has, or, for TAKEOVER, one
  // without a quorum.
  void Failover(ManualMode mode, Instant now);
  // Forgets everybody and everything but, when soft, its name and epochs.
  void Reset(bool hard, const NodeId& fresh_id, const ClusterShardId& fresh_shard, Instant now);
  // A shutdown begins, is about to end, or is called off (planned_stop.h).
  void Stop(StopPhase phase, Instant until, Instant now) { stop_.Enter(phase, until, now); }
  void SaveNow() { context_.Changed(true); }  // SAVECONFIG
  // A PONG to every node, so that they need not wait for the next heartbeat (after BumpEpoch, SETSLOT NODE).
  void TellAll(Instant now) { speaker_.TellEveryone(now); }

  // ---- what others must know ----
  const Topology& view() const { return *context_.view; }
  FailureDetector& detector() { return *context_.detector; }
  const FailureDetector& detector() const { return *context_.detector; }
  bool AnswersOnLink(const NodeId& id) const { return context_.detector->AnswersOnLink(id); }
  const Election& election() const { return *context_.election; }
  const ShardRecovery& recovery() const { return context_.recovery; }
  const ForgottenWatch& forgotten() const { return context_.forgotten; }
  const PlannedStop& stop() const { return stop_; }
  const CloneGuard& clones() const { return clones_; }
  // Tells whether another process than that of `boot` is taken for that member.
  bool KnowsOtherProcess(const NodeId& id, uint64_t boot) const;
  uint64_t boot() const { return context_.boot; }
  const DataFacts& data() const { return context_.data; }
  const MemberOptions& options() const { return context_.options; }
  const FileVersions& file_versions() const { return context_.file; }
  bool IsSaving() const { return context_.IsSaving(); }
  uint64_t routes_version() const { return context_.routes_version; }
  MemberReport report() const { return {context_, links_, handshakes_, peers_, slots_}; }
  BusCounters counters() const;
  // Until when this node may take writes, and until when they wait for that.
  WriteFence Fence() const { return election().Fence(); }
  bool about_to_hold_writes() const { return election().paused() && !context_.writes_held; }
  // As CLUSTER INFO's cluster_state: the slots are covered, and a primary of some has leave to write.
  bool serves() const;

 private:
  friend struct StateFields;
  // Fills the view; what is remembered of elections comes back.
  ElectionRecord Boot(const NodesFile& file, Instant now);
  void MakeElection(ElectionRecord record, Instant now);
  // Puts the default node timeout in force that suits the members. Returns true if it changed.
  bool ChooseTimeout();
  void ApplyOptions(Instant now);
  void StepRecovery(Instant now);
  void DescribeSelf(Instant now);
  void MeetAgain(Instant now);
  void OnNewLink(const NodeId& node, Instant now);
  void MigrateReplica(Instant now);

  // Each stands on those before it.
  MemberContext context_;
  LinkTable<Link> links_;
  OpenSlots open_slots_;
  Handshakes handshakes_{context_, links_};
  Peers peers_{context_, links_, handshakes_};
  Forgetting forgetting_{context_, peers_, open_slots_};
  Speaker speaker_{context_, peers_, handshakes_, forgetting_};
  SuspicionNews news_{context_, peers_, speaker_};
  Reactions reactions_{context_, peers_, speaker_, news_, open_slots_};
  OwnSlots slots_{context_, peers_, speaker_, reactions_, open_slots_};
  FailoverLog failover_log_{context_};
  PlannedStop stop_{context_, peers_, speaker_, reactions_};
  CloneGuard clones_{context_, links_, peers_, speaker_};
  Hearing hearing_{context_, links_,     handshakes_, peers_,        forgetting_, speaker_,
                   news_,    reactions_, slots_,      failover_log_, stop_,       clones_};
  SpareReplicas spare_replicas_{context_};
  bool began_as_primary_ = false;  // by the file that it started from
};

}  // namespace norn::cluster
