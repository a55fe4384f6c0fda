#include "engine/cluster/member/member.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/cluster/file/norn_memory.h"

namespace norn::cluster {

using member_action::Log;

namespace {

// Suspicions of one moment travel together.
constexpr Duration kSuspicionDelay = Duration::Millis(5);

NodeEndpoint EndpointOf(const NodeLine& line) {
  return {.ip = line.ip.str(),
          .port = line.tcp_port,
          .tls_port = line.tls_port,
          .bus_port = line.bus_port};
}

}  // namespace

Member::Member(const MemberOptions& options, std::optional<NodesFile> file, NodeId fresh_id,
               ClusterShardId fresh_shard, uint64_t boot, Prng random, Instant now, WallTime wall)
    : ground_{.options = options,
              .boot = boot,
              .random = random,
              .born = now,
              .wall = wall,
              .last_step = now} {
  const NodeId id = file ? file->Myself().id : fresh_id;
  ClusterShardId shard = file ? file->Myself().shard_id : fresh_shard;
  if (shard.empty()) shard = fresh_shard;
  ground_.view = std::make_unique<Topology>(id, shard, options.topology);
  ground_.detector = std::make_unique<FailureDetector>(*ground_.view);
  ElectionRecord record;
  if (file) record = Boot(*file, now);
  MakeElection(std::move(record), now);
  if (began_as_primary_ && !ground_.lineage.now().of_shard) empty_start_.Begin();
  ground_.DescribeSelf(now);
  ground_.Note(Log::Level::kNotice,
               file ? fmt::format("Node configuration loaded, I'm {}", id.view())
                    : fmt::format("No cluster configuration found, I'm {}", id.view()));
  if (file && !ground_.self().is_primary()) reactions_.Follow(ground_.lineage.now().of_shard);
  ground_.Changed(!file);
}

void Member::MakeElection(ElectionRecord record, Instant now) {
  if (ground_.election != nullptr && ground_.election->holds_writes()) {
    ground_.Do(member_action::ResumeWrites{});
  }
  const bool needs_term =
      ground_.election == nullptr ? began_as_primary_ : ground_.election->needs_term();
  auto election =
      std::make_unique<Election>(*ground_.view, *ground_.detector, ground_.options.election,
                                 std::move(record), ground_.boot, ground_.random.Fork(), now);
  if (ground_.election != nullptr && ground_.view->HoldsKeys(ground_.self())) {
    election->Succeed(*ground_.election);
  }
  ground_.election = std::move(election);
  ground_.election->SetBorn(ground_.born);
  if (needs_term) ground_.election->BeginNewTerm();
}

ElectionRecord Member::Boot(const NodesFile& file, Instant now) {
  const NornMemory memory = ParseNornMemory(file.norn).value_or(NornMemory{});
  const NodeLine& mine = file.Myself();
  // Primaries first: a replica's claim must find whom it follows.
  for (const bool primaries : {true, false}) {
    for (const NodeLine& line : file.nodes) {
      if (&line == &mine || line.replica_of.empty() != primaries) continue;
      ClusterNode node{.id = line.id,
                       .shard = line.shard_id,
                       .primary = line.replica_of,
                       .config_epoch = primaries ? line.config_epoch : 0,
                       .slots = line.slots.Ranges(),
                       .endpoint = EndpointOf(line)};
      node.told.hostname = line.hostname;
      node.told.human_name = line.human_nodename;
      node.told.norn_level = memory.norn_nodes.contains(line.id) ? memory.norn_level : 0;
      node.told.no_failover = (line.flags & node_flag::kNoFailover) != 0;
      node.address_lost = (line.flags & node_flag::kNoAddress) != 0;
      // Who had failed then is up until this node sees for itself: its gossip is evidence to others. Valkey: remembers.
      ground_.view->Add(node, now);
      peers_.Announce(line.id, {line.client_ipv4, line.client_ipv6, line.client_tcp_port,
                                line.client_tls_port, line.availability_zone});
    }
  }
  if (!mine.slots.empty()) ground_.view->SetOwner(mine.slots, mine.id);
  ground_.view->RestoreEpochs(NORN_PLANTED("epoch-unread") ? 0 : file.current_epoch,
                              mine.replica_of.empty() ? mine.config_epoch : memory.config_epoch);
  if (!mine.replica_of.empty() && ground_.view->Find(mine.replica_of) != nullptr) {
    ground_.view->FollowPrimary(mine.replica_of);
  }
  open_slots_.Load(mine.open_slots);
  for (const auto& [to, slots] : slots_.GivenUp()) ground_.view->Promise(slots);
  slots_.NoteOpenMoves();
  if (mine.replica_of.empty()) reactions_.DropForeignSlots();
  ground_.own_ip = mine.ip.str();
  const bool was_primary = mine.replica_of.empty();
  ground_.lineage.Load({.reign = was_primary ? memory.record.reign : memory.data_reign,
                        .of_shard = !memory.uncopied});
  began_as_primary_ =
      was_primary && ground_.view->HoldsKeys(ground_.self()) && IsOfEarlierLife(file);
  ElectionRecord record = memory.record;
  record.last_vote_epoch = file.last_vote_epoch;
  return record;
}

void Member::OnDataLoaded(std::string_view shard, std::optional<uint64_t> reign, Instant now) {
  if (reign) ground_.lineage.OnReignLoaded(*reign);
  if (reign && began_as_primary_) empty_start_.BeginFromSnapshot();
  if (ground_.self().is_primary()) return;
  ground_.lineage.OnShardLoaded(shard == ground_.self().shard.view());
  ground_.DescribeSelf(now);
  if (ground_.lineage.now().of_shard) return;
  ground_.Note(
      Log::Level::kNotice,
      "The dataset belongs to another shard: not eligible for election until the first full "
      "synchronization.");
}

ClusterShardId Member::DataShard() const {
  return ground_.lineage.now().of_shard ? ground_.self().shard : ClusterShardId();
}

std::vector<MemberAction> Member::TakeActions() { return std::exchange(ground_.actions, {}); }

void Member::TakeActions(std::vector<MemberAction>& into) {
  into.clear();
  into.swap(ground_.actions);
}

void Member::SetOptions(const MemberOptions& options, Instant now) {
  const bool retimed = options.topology.node_timeout != ground_.options.topology.node_timeout;
  ground_.options = options;
  ground_.view->SetOptions(options.topology);
  // A lease under the old timeout must not outlive promises under the new one: begin anew.
  if (retimed) {
    MakeElection(ground_.election->record(), now);
  } else {
    ground_.election->Adjust(ground_.options.election);
  }
  ground_.DescribeSelf(now);
  ++ground_.routes_version;
  speaker_.TellSoon();
}

// ---- steps ----

void Member::Step(const DataFacts& data, Instant now, WallTime wall) {
  ground_.data = data;
  ground_.wall = wall;
  failover_log_.NotePause(now);
  ground_.last_step = now;
  slots_.NoteOpenMoves();
  if (empty_start_.Step(now)) speaker_.TellSoon();
  ground_.DescribeSelf(now);
  speaker_.NoteClaim();
  reactions_.OnStep();
  handshakes_.Step(now);
  MeetAgain(now);
  handshakes_.ForgetOldNewcomers(now);
  if (speaker_.has_news()) speaker_.TellEveryone(now);
  reactions_.Apply(ground_.detector->Step(now), now);
  peers_.Step(now);
  SelfFacts facts{.history = ground_.OwnHistory(),
                  .data_age = data.data_age,
                  .no_failover = ground_.options.no_failover,
                  .hears_quorum = ground_.self().hears_quorum,
                  .synced = data.synced_since,
                  .saving = ground_.IsSaving(),
                  .save_took = ground_.file.save_took,
                  .sync = data.sync.value_or(SyncFacts()),
                  .rebuilds_indexes = data.rebuilds_indexes};
  facts.sync.ends = stop_.phase() == StopPhase::kEnding;
  failover_log_.Step(facts, now);
  reactions_.Apply(ground_.election->Step(facts, now), now);
  slots_.Step(now);
  stop_.Step(now);
  MigrateReplica(now);
  news_.Step(now);
  reactions_.JudgeState(now);
  // epochs_never_fall: an epoch that was only heard of is not to fall at the next start either.
  if (ground_.view->current_epoch() != ground_.file.epoch) ground_.Changed(false);
}

void Member::MeetAgain(Instant now) {
  for (const NodeId& id : handshakes_.Doubtful(now)) {
    ground_.Note(Log::Level::kNotice,
                 fmt::format("Node {} does not know this node. Sending MEET again.", id.view()));
    speaker_.SendBeat(id, Heartbeat::Kind::kMeet, now);
  }
}

void Member::MigrateReplica(Instant now) {
  const NodeId orphan = spare_replicas_.Step(now);
  if (orphan.empty()) return;
  ground_.Note(Log::Level::kNotice, fmt::format("Migrating to orphaned primary {}", orphan.view()));
  reactions_.Apply(ground_.view->FollowPrimary(orphan), now);
}

Instant Member::next_at() const {
  if (reactions_.hurries()) return ground_.last_step;
  // Writes are held back until the replica has all of them: it looks often (short_pause).
  const bool hurries = news_.waits() || ground_.election->manual_running();
  const Instant soon = hurries ? ground_.last_step + kSuspicionDelay : Instant::Never();
  return std::min(soon, ground_.election->next_at());
}

bool Member::serves() const {
  const ClusterNode& self = ground_.self();
  const bool leads = self.is_primary() && self.owns_slots();
  // An in-sync set that has never reached its minimum commits nothing, so not even reads are answered.
  const SyncKeeper& keeper = ground_.election->keeper();
  if (keeper.serves() && !keeper.rule().commits) return false;
  return ground_.view->state().ok &&
         (!leads || ground_.last_step < ground_.election->Fence().until);
}

void Member::OnWritesHeld(const DataFacts& data, Instant now) {
  if (!ground_.election->paused()) return;
  ground_.data = data;
  ground_.election->OnWritesHeld(now);
  reactions_.OnWritesHeld(now);
}

void Member::OnSaved(uint64_t version, Duration took) {
  ground_.file.save_took = took;
  ground_.file.saved = version;
  slots_.OnSaved(version);
}

// ---- links ----

void Member::OnAccepted(LinkId link, const LinkFacts& facts, Instant now) {
  links_.Add(std::make_unique<Link>(
      Link{.id = link, .since = now, .created_unix_ms = ground_.wall.unix_ms(), .facts = facts}));
}

void Member::OnLinkUp(const NodeId& node, LinkId link, const LinkFacts& facts, Instant now) {
  links_.Add(std::make_unique<Link>(Link{.id = link,
                                         .outgoing = true,
                                         .node = node,
                                         .since = now,
                                         .created_unix_ms = ground_.wall.unix_ms(),
                                         .facts = facts}));
  if (Handshake* const handshake = handshakes_.Find(node)) {
    handshake->connecting = false;
    handshake->link = link;
    const auto kind = handshake->owes_meet ? Heartbeat::Kind::kMeet : Heartbeat::Kind::kPing;
    handshake->owes_meet &= !NORN_PLANTED("B35");
    return speaker_.SendToStranger(link, kind, node);
  }
  if (ground_.view->Find(node) == nullptr) return peers_.Drop(link, now);  // forgotten meanwhile
  peers_.OnLinkUp(peers_.Of(node), link, now);
  stop_.OnLinkUp(node);
  speaker_.SendBeat(node, Heartbeat::Kind::kPing, now);
}

void Member::OnConnectFailed(const NodeId& node, bool refused, Instant now) {
  if (Handshake* const handshake = handshakes_.Find(node)) {
    return handshakes_.RetryLater(*handshake, now);
  }
  if (ground_.view->Find(node) == nullptr) return;
  Peer& peer = peers_.Of(node);
  peers_.OnConnectFailed(peer, now);
  if (refused) reactions_.Apply(ground_.detector->OnRefused(node, now, now - peer.tried_at), now);
}

void Member::OnBytes(LinkId link, Instant now) {
  Link* const found = links_.Find(link);
  if (found == nullptr) return;
  if (const Peer* peer = peers_.At(*found)) ground_.detector->OnData(*peer->facts, now);
}

void Member::OnMessage(LinkId link, const BusMessage& message, Instant now, WallTime wall) {
  ground_.wall = wall;
  hearing_.OnMessage(link, message, now);
}

// ---- orders ----

bool Member::Meet(const NodeEndpoint& endpoint, Instant now, WallTime wall) {
  ground_.wall = wall;
  if (!IpText::Parse(endpoint.ip) || endpoint.ip.empty()) return false;
  if (handshakes_.IsWith(endpoint.ip, endpoint.bus_port)) return false;
  handshakes_.Begin(endpoint, true, now);
  return true;
}

void Member::Seek(const NodeId& id, const NodeEndpoint& endpoint, Instant now) {
  if (id.empty() || !IpText::Parse(endpoint.ip) || endpoint.ip.empty()) return;
  if (!handshakes_.IsWith(endpoint.ip, endpoint.bus_port, id)) {
    handshakes_.Begin(endpoint, false, now, id);
  }
}

void Member::Forget(const NodeId& id, Instant now) {
  forgetting_.RemoveByOrder(id, now);
  for (const auto& [other, node] : ground_.view->nodes()) {
    if (&node != &ground_.self()) speaker_.SendBeat(other, Heartbeat::Kind::kPing, now);
  }
  reactions_.Hurry();
}

void Member::Dismiss(const NodeId& id, Instant now) {
  reactions_.Apply(ground_.election->Dismiss(id, now), now);
}

void Member::Replicate(const NodeId& primary, Instant now) {
  if (ground_.self().primary == primary) return reactions_.ConnectToPrimary(/*same_shard=*/true);
  reactions_.Apply(ground_.view->FollowPrimary(primary), now);
  reactions_.JudgeState(now);
}

void Member::LeaveShard(const ClusterShardId& fresh_shard, Instant now) {
  ground_.view->LeaveShard(fresh_shard);
  ground_.election->OnFollow();
  slots_.Clear();
  ground_.lineage.ForgetReigns();
  ground_.Do(member_action::BecomePrimary{.elected = false});
  ground_.Do(member_action::DropAllKeys{});
  ground_.DescribeSelf(now);
  ground_.Changed(true);
  speaker_.TellEveryone(now);
  reactions_.JudgeState(now);
  ground_.Note(Log::Level::kNotice, "Left the shard: now an empty primary (user request).");
}

void Member::Failover(ManualMode mode, Instant now) {
  if (ground_.election->MayLackWrites(mode)) {
    ground_.Note(Log::Level::kWarning,
                 "Failover by user request to a node that may lack acknowledged writes: those that "
                 "it lacks will be lost.");
  }
  const bool may_lack = !ground_.OwnHistory().has_data || ground_.election->holds_back() ||
                        ground_.election->MayLackWrites(mode);
  if (mode != ManualMode::kNormal && may_lack) empty_start_.OnForced();
  if (ground_.self().is_primary()) {
    const bool overrules = mode == ManualMode::kTakeover && ground_.election->LacksQuorum(now);
    if (overrules) {
      ground_.Note(Log::Level::kWarning, "Leading without a quorum (user request).");
      reactions_.Apply(ground_.election->TakeOver(now), now);
    } else {
      ground_.election->AcceptLoss();
    }
    return reactions_.Hurry();
  }
  ground_.Note(Log::Level::kNotice,
               mode == ManualMode::kTakeover ? "Taking over the primary (user request)."
               : mode == ManualMode::kForce  ? "Forced failover user request accepted."
                                             : "Manual failover user request accepted.");
  reactions_.Apply(ground_.election->StartManual(mode, now), now);
  reactions_.Hurry();
}

void Member::Reset(bool hard, const NodeId& fresh_id, const ClusterShardId& fresh_shard,
                   Instant now) {
  const bool was_replica = !ground_.self().is_primary();
  const NodeId id = hard ? fresh_id : ground_.self().id;
  const uint64_t epoch = hard ? 0 : ground_.view->current_epoch();
  const uint64_t config_epoch = hard ? 0 : ground_.self().config_epoch;
  ElectionRecord record = hard ? ElectionRecord{} : ground_.election->record();
  record.voters = {};
  peers_.Clear();
  handshakes_.Clear();
  forgetting_.Clear();
  slots_.Clear();
  ground_.view = std::make_unique<Topology>(id, fresh_shard, ground_.options.topology);
  ground_.view->RestoreEpochs(epoch, config_epoch);
  ground_.detector = std::make_unique<FailureDetector>(*ground_.view);
  MakeElection(std::move(record), now);
  ground_.lineage.ForgetReigns();
  if (was_replica) {
    ground_.Do(member_action::BecomePrimary{.elected = false});
    ground_.Do(member_action::DropAllKeys{});
  }
  ground_.DescribeSelf(now);
  ground_.Changed(true);
  reactions_.JudgeState(now);
  ground_.Note(Log::Level::kNotice, hard ? fmt::format("Node hard reset, now I'm {}", id.view())
                                         : "Cluster reset (user request).");
}

BusCounters Member::counters() const {
  return {.sent = speaker_.sent().ByName(), .received = hearing_.received().ByName()};
}

}  // namespace norn::cluster
