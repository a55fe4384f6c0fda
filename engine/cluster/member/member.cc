#include "engine/cluster/member/member.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/cover.h"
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

void SetNodeTimeout(Duration timeout, MemberOptions& options) {
  options.topology.node_timeout = options.election.node_timeout = timeout;
}

}  // namespace

Member::Member(const MemberOptions& options, std::optional<NodesFile> file, NodeId fresh_id,
               ClusterShardId fresh_shard, uint64_t boot, Prng random, Instant now, WallTime wall)
    : context_{.options = options,
               .boot = boot,
               .random = random,
               .born = now,
               .wall = wall,
               .last_step = now} {
  const NodeId id = file ? file->Myself().id : fresh_id;
  ClusterShardId shard = file ? file->Myself().shard_id : fresh_shard;
  if (shard.empty()) shard = fresh_shard;
  context_.view = std::make_unique<Topology>(id, shard, options.topology);
  context_.detector = std::make_unique<FailureDetector>(*context_.view);
  ElectionRecord record;
  if (file) record = Boot(*file, now);
  if (ChooseTimeout()) context_.view->SetOptions(context_.options.topology);
  MakeElection(std::move(record), now);
  context_.recovery.Start(file, began_as_primary_);
  context_.DescribeSelf(now);
  context_.Note(Log::Level::kNotice,
                file ? fmt::format("Node configuration loaded, I'm {}", id.view())
                     : fmt::format("No cluster configuration found, I'm {}", id.view()));
  if (file && !context_.self().is_primary()) reactions_.Follow(/*same_shard=*/true);
  context_.Changed(!file);
}

void Member::MakeElection(ElectionRecord record, Instant now) {
  if (context_.election != nullptr && context_.election->holds_writes()) {
    context_.Do(member_action::ResumeWrites{});
  }
  const bool needs_term =
      context_.election == nullptr ? began_as_primary_ : context_.election->needs_term();
  auto election =
      std::make_unique<Election>(*context_.view, *context_.detector, context_.options.election,
                                 std::move(record), context_.boot, context_.random.Fork(), now);
  context_.election = std::move(election);
  context_.election->SetBorn(context_.born);
  if (needs_term) context_.election->BeginNewTerm();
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
      context_.view->Add(node, now);
      peers_.Announce(line.id, {line.client_ipv4, line.client_ipv6, line.client_tcp_port,
                                line.client_tls_port, line.availability_zone});
    }
  }
  if (!mine.slots.empty()) context_.view->SetOwner(mine.slots, mine.id);
  context_.view->RestoreEpochs(NORN_PLANTED("epoch-unread") ? 0 : file.current_epoch,
                               mine.replica_of.empty() ? mine.config_epoch : memory.config_epoch);
  if (!mine.replica_of.empty() && context_.view->Find(mine.replica_of) != nullptr) {
    context_.view->FollowPrimary(mine.replica_of);
  }
  open_slots_.Load(mine.open_slots);
  for (const auto& [to, slots] : slots_.GivenUp()) context_.view->Promise(slots);
  slots_.NoteOpenMoves();
  if (mine.replica_of.empty()) reactions_.DropForeignSlots();
  context_.own_ip = mine.ip.str();
  const bool was_primary = mine.replica_of.empty();

  began_as_primary_ =
      was_primary && context_.view->HoldsKeys(context_.self()) && IsOfEarlierLife(file);
  ElectionRecord record = memory.record;
  record.last_vote_epoch = file.last_vote_epoch;
  if (IsOfEarlierLife(file))
    record.longest_lease = context_.options.election.LeaseOrDefault(record.longest_lease);
  return record;
}

std::vector<MemberAction> Member::TakeActions() { return std::exchange(context_.actions, {}); }

void Member::TakeActions(std::vector<MemberAction>& into) {
  into.clear();
  into.swap(context_.actions);
}

void Member::SetOptions(const MemberOptions& options, Instant now) {
  const Duration in_force = context_.options.topology.node_timeout;
  context_.options = options;
  if (options.short_default == in_force) SetNodeTimeout(in_force, context_.options);
  ChooseTimeout();
  ApplyOptions(now);
}

bool Member::ChooseTimeout() {
  MemberOptions& options = context_.options;
  if (options.short_default == Duration()) return false;
  const Duration before = options.topology.node_timeout;
  const auto allows_short = [&](const ClusterNode* node) {
    // A node that is known only by gossip changes nothing until it has told its level.
    const bool is_unknown = node->told.norn_level == 0 && node->offset_at == Instant::Past();
    return node == &context_.self() || node->told.norn_level > 0 ||
           (is_unknown && before == options.short_default);
  };
  const bool is_short =
      !options.old_bus && std::ranges::all_of(context_.view->in_order(), allows_short);
  SetNodeTimeout(is_short ? options.short_default : options.election.long_default, options);
  return options.topology.node_timeout != before;
}

void Member::ApplyOptions(Instant now) {
  context_.view->SetOptions(context_.options.topology);
  context_.election->SetOptions(context_.options.election, now);
  context_.DescribeSelf(now);
  ++context_.routes_version;
  speaker_.TellSoon();
}

// ---- steps ----

void Member::Step(const DataFacts& data, Instant now, WallTime wall) {
  // Should this primary fail now, the voters know that a replica lacks writes (V4 of voter.h).
  if (data.replica_gaps != context_.data.replica_gaps) speaker_.TellSoon();
  context_.data = data;
  context_.wall = wall;
  failover_log_.NotePause(now);
  context_.last_step = now;
  if (ChooseTimeout()) {
    ApplyOptions(now);
    const Duration timeout = context_.options.topology.node_timeout;
    context_.Note(
        Log::Level::kNotice,
        fmt::format(
            "The default node timeout is now {} ms: {} norn 0.7.0 or later.", timeout.millis(),
            timeout == context_.options.short_default ? "all members run" : "not all members run"));
  }
  slots_.NoteOpenMoves();
  DescribeSelf(now);
  speaker_.NoteClaim();
  reactions_.OnStep();
  handshakes_.Step(now);
  MeetAgain(now);
  handshakes_.ForgetOldNewcomers(now);

  reactions_.Apply(context_.detector->Step(now), now);
  clones_.Step(now);
  for (const NodeId& node : peers_.Step(now)) OnNewLink(node, now);
  StepRecovery(now);
  SelfFacts facts{.history = context_.LeaderHistory(),
                  .obstacle = context_.recovery.obstacle(),
                  .no_failover = context_.options.no_failover,
                  .hears_quorum = context_.self().hears_quorum,
                  .synced = data.synced_since,
                  .saving = context_.IsSaving(),
                  .save_took = context_.file.save_took,
                  .sync = data.sync.value_or(SyncFacts()),
                  .rebuilds_indexes = data.rebuilds_indexes,
                  .stands_empty = context_.recovery.stands_empty()};
  facts.sync.ends = stop_.phase() == StopPhase::kEnding;
  if (data.sync && context_.self().is_primary()) {
    const std::string& zone = context_.options.zone;
    for (const ClusterNode* replica : context_.view->ReplicasOf(context_.self().id)) {
      if (stop_.HasNoticeOf(replica->id)) facts.sync.declined.push_back(replica->id);
      if (!zone.empty() && peers_.AnnouncedBy(replica->id).zone == zone)
        facts.sync.in_own_zone.push_back(replica->id);
    }
  }
  failover_log_.Step(facts, now);
  reactions_.Apply(context_.election->Step(facts, now), now);
  DescribeSelf(now);
  slots_.Step(now);
  stop_.Step(now);
  if (!data.loading) MigrateReplica(now);
  news_.Step(now);
  reactions_.JudgeState(now);
  // epochs_never_fall: an epoch that was only heard of is not to fall at the next start either.
  if (context_.view->current_epoch() != context_.file.epoch) context_.Changed(false);
}

// What other members wait for is told at once.
void Member::DescribeSelf(Instant now) {
  const ClusterNode& self = context_.self();
  const auto shown = [&] {
    return std::tuple(self.told.no_failover, self.data.loading,
                      self.is_primary() && self.history.has_data, self.data.refuses_sync,
                      context_.options.single_shard && self.data.link_broken);
  };
  const auto before = shown();
  context_.DescribeSelf(now);
  if (shown() != before) speaker_.TellSoon();
}

void Member::StepRecovery(Instant now) {
  context_.forgotten.Update(*context_.view, *context_.detector, now);
  context_.recovery.Step(stop_.phase() == StopPhase::kEnding, now);
  if (context_.recovery.ForcesFailover(now)) {
    NORN_COVER("unclean_recovery");
    context_.Note(Log::Level::kWarning,
                  "No member of the in-sync set can prove that it has all writes. This node is the "
                  "furthest, and takes over (sync-unclean-recovery).");
    context_.recovery.OnForced();
    if (context_.self().is_primary()) {
      context_.election->AcceptLoss();
    } else {
      reactions_.Apply(context_.election->StartManual(ManualMode::kForce, now), now);
    }
    context_.election->LimitLossToKnownSet();
    reactions_.Hurry();
  }
  DescribeSelf(now);
  if (context_.self().data.never_led) context_.election->OnNeverLed(context_.self().id, now);
  if (speaker_.has_news()) speaker_.TellEveryone(now);
}

void Member::MeetAgain(Instant now) {
  for (const NodeId& id : handshakes_.Doubtful(now)) {
    context_.Note(Log::Level::kNotice,
                  fmt::format("Node {} does not know this node. Sending MEET again.", id.view()));
    speaker_.SendBeat(id, Heartbeat::Kind::kMeet, now);
  }
}

void Member::MigrateReplica(Instant now) {
  const NodeId orphan = spare_replicas_.Step(now);
  if (orphan.empty()) return;
  context_.Note(Log::Level::kNotice,
                fmt::format("Migrating to orphaned primary {}", orphan.view()));
  reactions_.Apply(context_.view->FollowPrimary(orphan), now);
}

Instant Member::next_at() const {
  if (reactions_.hurries()) return context_.last_step;
  // Writes are held back until the replica has all of them: it looks often (short_pause).
  const bool hurries = news_.waits() || context_.election->manual_running();
  const Instant soon = hurries ? context_.last_step + kSuspicionDelay : Instant::Never();
  return std::min(soon, context_.election->next_at());
}

bool Member::serves() const {
  const ClusterNode& self = context_.self();
  const bool leads = self.is_primary() && self.owns_slots();
  // An in-sync set that has never reached its minimum commits nothing, so not even reads are answered.
  const SyncKeeper& keeper = context_.election->keeper();
  if (keeper.serves() && !keeper.rule().commits) return false;
  return context_.view->health().state().ok &&
         (!leads || context_.last_step < context_.election->Fence().until);
}

void Member::OnWritesHeld(const DataFacts& data, Instant now) {
  if (!context_.election->paused()) return;
  context_.data = data;
  context_.election->OnWritesHeld(now);
  reactions_.OnWritesHeld(now);
}

void Member::OnSaved(uint64_t version, Duration took) {
  context_.file.save_took = took;
  context_.file.saved = version;
  slots_.OnSaved(version);
}

// ---- links ----

void Member::OnAccepted(LinkId link, const LinkFacts& facts, Instant now) {
  links_.Add(std::make_unique<Link>(
      Link{.id = link, .since = now, .created_unix_ms = context_.wall.unix_ms(), .facts = facts}));
}

void Member::OnLinkUp(const NodeId& node, LinkId link, const LinkFacts& facts, Instant now) {
  links_.Add(std::make_unique<Link>(Link{.id = link,
                                         .outgoing = true,
                                         .node = node,
                                         .since = now,
                                         .created_unix_ms = context_.wall.unix_ms(),
                                         .facts = facts}));
  if (Handshake* const handshake = handshakes_.Find(node)) {
    handshake->connecting = false;
    handshake->link = link;
    const auto kind = handshake->owes_meet ? Heartbeat::Kind::kMeet : Heartbeat::Kind::kPing;
    handshake->owes_meet &= !NORN_PLANTED("B35");
    return speaker_.SendToStranger(link, kind, node);
  }
  if (context_.view->Find(node) == nullptr) return peers_.Drop(link, now);  // forgotten meanwhile
  peers_.OnLinkUp(peers_.Of(node), link, now);
  OnNewLink(node, now);
}

void Member::OnNewLink(const NodeId& node, Instant now) {
  stop_.OnLinkUp(node);
  context_.election->OnPeerBack(now);
  speaker_.SendBeat(node, Heartbeat::Kind::kPing, now);
}

void Member::OnConnectFailed(const NodeId& node, bool refused, Instant now) {
  if (Handshake* const handshake = handshakes_.Find(node)) {
    return handshakes_.RetryLater(*handshake, now);
  }
  if (context_.view->Find(node) == nullptr) return;
  Peer& peer = peers_.Of(node);
  peers_.OnConnectFailed(peer, now);
  if (refused) reactions_.Apply(context_.detector->OnRefused(node, now, now - peer.tried_at), now);
}

void Member::OnLinkDown(LinkId link, Instant now, bool is_orderly) {
  peers_.OnLinkDown(link, now, is_orderly);
  clones_.Step(now);
}

bool Member::KnowsOtherProcess(const NodeId& id, uint64_t boot) const {
  const Peer* const peer = peers_.Find(id);
  return peer != nullptr && peer->boot != 0 && boot != 0 && peer->boot != boot;
}

void Member::OnBytes(LinkId link, Instant now) {
  Link* const found = links_.Find(link);
  // A part of a sign of life must not count for more than the whole.
  if (found == nullptr || found->is_held || context_.detector->IsBusy(found->node, now)) return;
  if (const Peer* peer = peers_.At(*found)) context_.detector->OnData(*peer->facts, now);
}

void Member::OnMessage(LinkId link, const BusMessage& message, Instant now, WallTime wall) {
  context_.wall = wall;
  hearing_.OnMessage(link, message, now);
}

// ---- orders ----

bool Member::Meet(const NodeEndpoint& endpoint, Instant now, WallTime wall) {
  context_.wall = wall;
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
  // In full heartbeats, which arrive before the next request for the lease (L4 of lease.h).
  speaker_.TellSoon();
  speaker_.TellEveryone(now);
  reactions_.Hurry();
}

void Member::Dismiss(const NodeId& id, Instant now) {
  reactions_.Apply(context_.election->Dismiss(id, now), now);
}

void Member::Replicate(const NodeId& primary, Instant now) {
  if (context_.self().primary == primary) return reactions_.ConnectToPrimary(/*same_shard=*/true);
  reactions_.Apply(context_.view->FollowPrimary(primary), now);
  // A node that has not told its shard id is in a shard named like itself. A takeover under that name would found another shard, so
  // the id must not wait for the next full heartbeat.
  if (context_.self().shard.view() == primary.view()) {
    speaker_.SendBeat(primary, Heartbeat::Kind::kPing, now);
  }
  reactions_.JudgeState(now);
}

void Member::LeaveShard(const ClusterShardId& fresh_shard, Instant now) {
  context_.view->LeaveShard(fresh_shard);
  context_.election->OnFollow();
  slots_.Clear();

  context_.Do(member_action::BecomePrimary{.elected = false});
  context_.Do(member_action::DropAllKeys{});
  context_.DescribeSelf(now);
  context_.Changed(true);
  speaker_.TellEveryone(now);
  reactions_.JudgeState(now);
  context_.Note(Log::Level::kNotice, "Left the shard: now an empty primary (user request).");
}

void Member::Failover(ManualMode mode, Instant now) {
  if (context_.election->MayLackWrites(mode)) {
    context_.Note(
        Log::Level::kWarning,
        "Failover by user request to a node that may lack acknowledged writes: those that "
        "it lacks will be lost.");
  }
  if (mode != ManualMode::kNormal) context_.recovery.OnForced();
  if (context_.self().is_primary()) {
    const bool overrules = mode == ManualMode::kTakeover && context_.election->LacksQuorum(now);
    if (overrules) {
      context_.Note(Log::Level::kWarning, "Leading without a quorum (user request).");
      reactions_.Apply(context_.election->TakeOver(now), now);
    } else {
      if (context_.election->unfit()) context_.election->AcceptLoss();
    }
    return reactions_.Hurry();
  }
  context_.Note(Log::Level::kNotice,
                mode == ManualMode::kTakeover ? "Taking over the primary (user request)."
                : mode == ManualMode::kForce  ? "Forced failover user request accepted."
                                              : "Manual failover user request accepted.");
  reactions_.Apply(context_.election->StartManual(mode, now), now);
  reactions_.Hurry();
}

void Member::Reset(bool hard, const NodeId& fresh_id, const ClusterShardId& fresh_shard,
                   Instant now) {
  const bool was_replica = !context_.self().is_primary();
  const NodeId id = hard ? fresh_id : context_.self().id;
  const uint64_t epoch = hard ? 0 : context_.view->current_epoch();
  const uint64_t config_epoch = hard ? 0 : context_.self().config_epoch;
  ElectionRecord record = hard ? ElectionRecord{} : context_.election->record();
  record.voters = {};
  peers_.Clear();
  handshakes_.Clear();
  forgetting_.Clear();
  slots_.Clear();
  context_.view = std::make_unique<Topology>(id, fresh_shard, context_.options.topology);
  context_.view->RestoreEpochs(epoch, config_epoch);
  context_.detector = std::make_unique<FailureDetector>(*context_.view);
  MakeElection(std::move(record), now);

  if (was_replica) {
    context_.Do(member_action::BecomePrimary{.elected = false});
    context_.Do(member_action::DropAllKeys{});
  }
  context_.DescribeSelf(now);
  context_.Changed(true);
  reactions_.JudgeState(now);
  context_.Note(Log::Level::kNotice, hard ? fmt::format("Node hard reset, now I'm {}", id.view())
                                          : "Cluster reset (user request).");
}

BusCounters Member::counters() const {
  return {.sent = speaker_.sent().ByName(), .received = hearing_.received().ByName()};
}

}  // namespace norn::cluster
