#include "net/replication/replication.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/errors.h"
#include "engine/command/status_control.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/run/suspended_ack_wait.h"
#include "engine/fiber/spawn.h"
#include "net/replication/ack_wait_call.h"
#include "net/wire/zero.h"

namespace norn::net {
namespace {

constexpr Duration kTick = Duration::Millis(100);

// When the node ends, for what was not sent: how long at most, and how long while no replica takes any of it.
constexpr Duration kFarewell = Duration::Seconds(1);
constexpr Duration kFarewellStuck = Duration::Millis(250);
// A replica cannot be elected during its final save, so another must take its place in the in-sync set. Not at once: when all
// nodes stop together, the set is to stay as it is (P5 of planned_stop.h).
constexpr Duration kLeavesSetAfter = Duration::Seconds(1);
// So much fits into a replica's receive buffer. More may still be in this node's socket, where the kernel discards it if the
// replica sends anything after the process has ended.
constexpr StreamOffset kDeliveredBytesMax = StreamOffset{64} * 1024;

bool MayHaveUndeliveredBytes(PrimaryStream& stream) {
  return std::ranges::any_of(stream.replicas().all(), [&stream](const auto& entry) {
    const Replica& replica = entry.second;
    return replica.state == ReplicaState::kOnline && replica.facts.acknowledges &&
           stream.offset() - replica.acked > kDeliveredBytesMax;
  });
}

// For a failover the stream stays as the replicas have it, without PING and GETACK.
bool IsHeld(const ExecutorState& state) {
  constexpr auto kHolds =
      static_cast<uint8_t>(WriteHold::kFailover) | static_cast<uint8_t>(WriteHold::kSwitchover);
  return (state.write_holds & kHolds) != 0;
}

// An executor with no more clients leaves them their fibers in WAIT, which is faster.
constexpr size_t kClientsWithFibersMax = 16;

}  // namespace

Replication::Replication(Node& node, ReplicationHost& host, TlsEndpoint& tls)
    : node_(node),
      host_(host),
      stream_(static_cast<size_t>(node.state(0).options().repl_backlog_size),
              Prng(node.env().entropy().Next())),
      feeds_(node, host, stream_, sync_),
      waits_(node.env().executor(), stream_),
      sync_(
          node, stream_, [this] { feeds_.WakeStreams(); },
          [this](StreamOffset offset) { link_.AskCommit(offset); }),
      link_(node, host, stream_, sync_, tls, standby_, *this),
      standby_(node, tls, stream_, link_, last_copy_, upstream_),
      max_lag_s_(node.state(0).options().min_replicas_max_lag),
      following_(node.executor_count(), 0),
      role_turn_(node.env().executor()),
      orders_(
          node, stream_, sync_, feeds_, [this] { return role_.is_primary(); },
          [this] { RequestAcks(); }) {
  sync_.SetCommitListener([this] { feeds_.WakeStandbysSoon(); });
  stream_.SetWake([this] { WakeFeedsSoon(); });
  node.replication_host().SetDropHooks(
      {.may_drop = [this] { return !changing_role_ && role_.hooks().MayDropData(); },
       .on_drop =
           [this] {
             OnHistoryChanged();
             stream_.LeaveHistory();
             OnDataMissed();
           }});
}

void Replication::Start() {
  if (!state().options().cluster_enabled) StartWithoutCluster();
  sync_.StartHoldingEvents();
  const config::ReplicaOf& configured = state().options().replicaof;
  const config::ReplicaOf& first = configured.host.empty() ? first_primary_ : configured;
  if (!first.host.empty()) BecomeReplica(first.host, first.port, false);

  next_second_ = Now() + Duration::Seconds(1);
  SpawnFiber(node_.env().executor(), [this] { RunCron(); });
}

void Replication::StartWithoutCluster() {
  last_copy_.Start();
  node_.replication_host().SetTermHooks({.before_swap = [this](const persist::RdbInfo& copy) {
    return standby_.GuardsData() ? standby_.BeforeSwap(copy) : last_copy_.BeforeSwap(copy);
  }});
  if (const absl::Status loaded = upstream_.Load(); !loaded.ok()) {
    state().log.Warning("Going on without the record of a standby: {}", MessageOf(loaded));
  }
  standby_.OnNewPrimary(state().options().replicaof);
}

void Replication::OnLogSynced() { waits_.Check(host_.LogSyncedOffset()); }

void Replication::OnBacklogSize(size_t bytes) { stream_.SetBacklogBytes(bytes); }

// RefreshGates may meet a change of the role, which takes the tokens that CONFIG SET holds.
void Replication::OnMaxLag(int64_t seconds) {
  max_lag_s_ = seconds;
  const size_t good_replicas = stream_.replicas().CountGood(max_lag_s_, Now());
  if (setting_gates_ || good_replicas == gates_.good_replicas) return;
  gates_.good_replicas = good_replicas;
  host_.SetGates(gates_);
}

// All appends of a turn share one wake.
void Replication::WakeFeedsSoon() {
  PostCall(node_.env().executor(), 0, [this] { feeds_.WakeStreams(); });
  role_.OnStreamGrew();
}

// ---- feeds ----

Admission Replication::Admit(ClientId id, const ReplicaFacts& facts, const SyncRequest& request) {
  if (failover_.active()) {
    return {false, "-NOMASTERLINK Can't SYNC while failing over\r\n"};
  }
  const bool is_standby = !facts.standby.empty();
  if (is_standby && (!state().single_server || !state().routes.is_primary || FollowsMember())) {
    return {false, "-NOMASTERLINK A standby needs the primary of a single shard\r\n"};
  }
  if (is_standby && facts.standby == StandbyId()) {
    return {false, "-NOMASTERLINK A shard cannot be its own standby\r\n"};
  }
  const std::string_view refusal = role_.SyncRefusal(request, facts);
  if (!refusal.empty()) return {false, std::string(refusal)};
  Admission admission = feeds_.Admit(id, facts, request);
  PeerDirectory* const peers = role_.hooks().Peers();
  if (admission.admitted && peers != nullptr && !is_standby) feeds_.WatchLink(id, facts, *peers);
  return admission;
}

void Replication::Leave(ClientId id) {
  const bool is_standby = feeds_.IsStandby(id);
  feeds_.Leave(id);
  if (is_standby) return;
  sync_.OnLeave(id);
  throttle_.OnLeave(id);
  role_.OnReplicaLeft();
  stream_.ArmWake();
}

void Replication::OnDataMissed() {
  role_.OnDataMissed();
  sync_.data_id().Renew();
  sync_.OnOtherData();
}

void Replication::OnAck(ClientId id, const Ack& ack) {
  if (Replica* const standby = feeds_.standbys().feeds().Find(id)) {
    standby->leaving = ack.report == ApplyReport::kLeaving;
    standby->rebuilding = ack.rebuilding;
    return feeds_.OnAck(id, ack.applied, ack.on_disk);
  }
  Replica* const replica = stream_.replicas().Find(id);
  if (replica != nullptr) replica->leaving = ack.report == ApplyReport::kLeaving;
  feeds_.OnAck(id, ack.applied, ack.on_disk);
  if (replica != nullptr) {
    replica->rebuilding = ack.rebuilding;
    replica->promotable = ack.report != ApplyReport::kNotPromotable && !replica->leaving;
    replica->in_sync = sync_.WaitsFor(id);
    const Instant now = Now();
    if (replica->state == ReplicaState::kOnline) throttle_.OnAck(id, ack, stream_.offset(), now);
    UpdateThrottle(now);
  }
  sync_.OnAck(id, ack);
  waits_.Check(host_.LogSyncedOffset());
  orders_.OnAck();
}

void Replication::UpdateThrottle(Instant now) {
  const bool applies = state().options().repl_throttling_enabled && role_.is_primary();
  const std::optional<double> limit = applies ? throttle_.Limit(now) : std::nullopt;
  node_.write_throttle().SetLimit(limit);
  if (!limit || now < next_throttle_notice_) return;
  next_throttle_notice_ = now + Duration::Seconds(60);
  state().log.Notice(
      "Slowing writers: the best replica, or the target of a slot migration, cannot keep up "
      "(repl-throttling-enabled).");
}

std::string_view Replication::TakeoverRefusal(const SyncRequest& request,
                                              const ReplicaFacts& facts) {
  if (role_.is_primary()) return "can't be sent to a master.";
  if (state().options().cluster_enabled && keeper_ == nullptr) {
    return "is not allowed in cluster mode.";
  }
  if (request.id != stream_.lineage().id()) return "replid must match my replid.";
  if (finishing_since_) return "refused: this replica is shutting down.";
  if (state().indexes->Rebuilding()) {
    state().log.Warning("Failover request refused: the search indexes are being rebuilt.");
    return "refused: this replica is rebuilding its search indexes.";
  }
  const UpstreamRecord& record = upstream_.record();
  if (!record.at_endpoint && facts.standby.empty()) return {};
  // W4 of net/cluster/switchover.h. Any other shard would leave the source writing.
  if (!standby_.is_active() || record.hands_over || facts.standby.empty() ||
      facts.standby != record.source.shard()) {
    return "refused: only its source promotes a standby, through the standby's endpoint.";
  }
  const bool is_whole = link_.status().error.empty() && !node_.replication_host().data_dropped() &&
                        link_.status().state != LinkState::kTransfer;
  return is_whole && request.at == stream_.offset() ? "" : "refused: the offsets differ.";
}

size_t Replication::CountMembers(StreamOffset offset) {
  return static_cast<size_t>(
      std::ranges::count_if(stream_.replicas().all(), [&](const auto& entry) {
        return entry.second.facts.asked_upstream && entry.second.acked >= offset;
      }));
}

void Replication::AwaitMembers(size_t count, StreamOffset offset, Duration patience) {
  for (const Instant deadline = Now() + patience;
       CountMembers(offset) < count && Now() < deadline;) {
    node_.env().executor().Park(Now() + Duration::Millis(1));
  }
}

std::string Replication::TakeOver(const SyncRequest& request, const ReplicaFacts& facts) {
  state().log.Notice("Failover request received for replid {}.", request.id);
  const size_t members = facts.standby.empty() ? 0 : CountMembers(0);
  // Until the shard has an in-sync set again, a member that lacks the source's last writes could be elected.
  if (members > 0 && TakeoverRefusal(request, facts).empty()) {
    AwaitMembers(members, request.at, Duration::Seconds(1));
  }
  const std::string_view refusal = TakeoverRefusal(request, facts);
  if (!refusal.empty()) return fmt::format("-ERR PSYNC FAILOVER {}\r\n", refusal);
  constexpr std::string_view kWho = "failover request";
  const std::string reply =
      keeper_ != nullptr ? keeper_->Order({.force = true, .who = kWho}) : ChangeRole("", 0, kWho);
  if (reply.starts_with('-')) return reply + "\r\n";
  // Once it is answered, the source stops asking, and a member that has not linked again would follow it if elected.
  AwaitMembers(members, request.at, Duration::Millis(state().options().cluster_node_timeout));
  return {};
}

// ---- roles ----

std::string Replication::ReplicaOf(const ReplicaOfRequest& request) {
  const std::string& host = request.host;
  std::string reply;
  OnFiberAtZero(node_.env().executor(), [&] {
    if (host.empty() && node_.replication_host().data_dropped()) {
      reply = fmt::format("-{}", kDataDropped);
      return;
    }
    // It would exit as the primary, with files that lack the last writes. Valkey: answers nothing during its final save.
    if (host.empty() && finishing_since_ && !role_.is_primary()) {
      reply = "-ERR This replica is shutting down.";
      return;
    }
    const size_t members = host.empty() && standby_.is_active() ? CountMembers(0) : 0;
    reply = keeper_ != nullptr ? keeper_->Order(request) : OrderWithoutCluster(request);
    if (!request.force || !reply.starts_with('+')) return;
    // A member that has not linked again knows nothing of the promotion, and would follow the source if elected.
    if (host.empty()) return AwaitMembers(members, 0, Duration::Seconds(2));
    // FORCE lasts until the next sync, which must not be a later one that the operator does not foresee.
    if (role_.link_up()) link_.Drop();
    link_.RetrySoon();
    reply = "+OK";
  });
  return reply;
}

std::string Replication::OrderWithoutCluster(const ReplicaOfRequest& request) {
  if (failover_.active()) return "-ERR REPLICAOF not allowed while failing over.";
  if (request.host.empty() && !request.force) {
    if (std::string refusal = standby_.PromotionRefusal(); !refusal.empty()) return refusal;
  }
  const config::ReplicaOf wanted{.host = request.host, .port = request.port};
  if (request.force && ParseUpstream(TextOfUpstream(wanted)) != wanted) {
    return "-ERR Invalid master address";
  }
  const auto set_force = [&](UpstreamRecord& record) {
    const bool is_named = !wanted.host.empty();
    if (is_named && (request.force || record.server == wanted))
      record.Retarget(wanted, request.force);
  };
  upstream_.Update(set_force).IgnoreError();  // logged
  if (failover_.active()) return "-ERR REPLICAOF not allowed while failing over.";
  return ChangeRole(request.host, request.port, request.who);
}

std::string Replication::StandbyId() {
  return keeper_ != nullptr ? keeper_->ShardName() : upstream_.record().own_id;
}

void Replication::SetRoleKeeper(RoleKeeper& keeper) {
  keeper_ = &keeper;
  link_.SetUpstreamListener([this](std::string_view text) {  // U1 of net/cluster/upstream.h
    const std::optional<UpstreamRecord> told = UpstreamRecord::Parse(text);
    return told && upstream_.Update([&told](UpstreamRecord& record) { record = *told; }).ok();
  });
}

std::string Replication::FollowOutside(const std::string& host, int64_t port,
                                       std::string_view who) {
  link_.ExpectNoMember();
  return ChangeRole(host, port, who);
}

void Replication::SuspendLink() {
  while (changing_role_) role_turn_.Wait(Instant::Never());
  if (role_.is_primary() || link_suspended_) return;
  changing_role_ = true;
  link_.Stop();
  link_suspended_ = true;
  changing_role_ = false;
  role_turn_.WakeAll();
}

std::string Replication::ChangeRole(const std::string& host, int64_t port, std::string_view who) {
  while (changing_role_) role_turn_.Wait(Instant::Never());
  if (host == role_.primary_host() && (host.empty() || port == role_.primary_port())) {
    if (host.empty()) return "+OK";
    if (std::exchange(link_suspended_, false)) {
      link_.Follow(host, port, false);
      return "+OK";
    }
    if (link_.TryAgain()) {
      state().log.Notice("REPLICAOF {}:{}: reconnecting (user request from '{}')", host, port, who);
      return "+OK";
    }
    state().log.Notice(
        "REPLICAOF would result into synchronization with the primary we are already connected "
        "with. No operation performed.");
    return "+OK Already connected to specified master";
  }
  changing_role_ = true;
  link_suspended_ = false;
  if (host.empty()) {
    BecomePrimary();
    state().log.Notice("PRIMARY MODE enabled ({})",
                       who == kCluster ? "after a cluster failover or reset"
                                       : fmt::format("user request from '{}'", who));
  } else {
    BecomeReplica(host, port, false);
    last_copy_.OnOrder();
    state().log.Notice("REPLICAOF {}:{} enabled (user request from '{}')", host, port, who);
  }
  changing_role_ = false;
  role_turn_.WakeAll();
  return "+OK";
}

void Replication::BecomeReplica(const std::string& host, int64_t port, bool failover) {
  const bool was_primary = role_.is_primary();

  role_.SaveDataAge(Now());
  if (!was_primary) link_.Stop();
  standby_.OnNewPrimary({.host = host, .port = port});
  role_.Follow(host, port);
  if (FollowsMember()) {
    feeds_.DropStandbys();
    feeds_.standbys().ForgetAll();
  }
  RefreshGates();  // writes that ran before are in the stream when it returns
  while (setting_gates_) role_turn_.Wait(Instant::Never());
  if (was_primary) {
    waits_.EndAll();
    // Replicas stay: they may go on from here, if this node can resume at its primary.
    stream_.Demote();
    host_.OnLineageChanged();
  }
  node_.NoteReplicaOf({.host = host, .port = port});
  link_.Follow(host, port, failover);
}

void Replication::BecomePrimary() {
  if (!link_.status().error.empty() && state().log.Wants(env::LogLevel::kWarning)) {
    LogUserData(node_, env::LogLevel::kWarning,
                "Promoted to primary without all data of the old primary: " + link_.status().error);
  }
  link_.Stop();
  standby_.OnNewPrimary({});
  node_.replication_host().AbandonDroppedData();
  role_.Promote(Now());
  sync_.OnPromoted();
  host_.SetJournaling(true);
  // They may resume, and learn the new id by it.
  feeds_.DropAll();
  stream_.replicas().RestartEmptyTime(Now());
  host_.OnLineageChanged();
  RefreshGates();
  while (setting_gates_) role_turn_.Wait(Instant::Never());
  if (!NORN_PLANTED("B50-role")) node_.NoteReplicaOf({});
}

void Replication::OnHistoryChanged() {
  last_copy_.BeforeHistoryChanges();
  standby_.BeforeHistoryChanges();
  feeds_.standbys().DropSamples();
  feeds_.DropAll();
}

void Replication::OnLinkUp(bool up) {
  if (up) last_copy_.OnStreamBegan();
  role_.OnLinkUp(up, Now());
  RefreshGates();
}

// ---- FAILOVER ----

std::string Replication::Failover(const FailoverRequest& request) {
  std::string reply;
  OnFiberAtZero(node_.env().executor(), [&] {
    reply = keeper_ != nullptr ? keeper_->HandOver(request) : BeginFailover(request);
  });
  return reply;
}

std::string Replication::BeginFailover(const FailoverRequest& request) {
  if (request.abort) {
    if (!failover_.active() || failover_.reverts()) return "-ERR No failover in progress.";
    EndFailover("Failover manually aborted", true);
    return "+OK";
  }
  if (failover_.active()) return "-ERR FAILOVER already in progress.";
  if (!role_.is_primary()) return "-ERR FAILOVER is not valid when server is a replica.";
  const std::string_view refusal = failover_.Begin(request, Now());
  if (!refusal.empty()) return std::string(refusal);
  if (request.host.empty()) {
    state().log.Notice("FAILOVER requested to any replica.");
  } else {
    state().log.Notice("FAILOVER requested to {}:{}.", request.host, request.port);
  }
  host_.HoldWrites(true);
  // As a rule nothing takes long. Else the failover's steps wait.
  if (host_.AwaitWrites(Now() + Duration::Millis(10))) RequestAcks();
  return "+OK";
}

void Replication::StepFailover(Instant now) {
  if (!failover_.waits_for_sync() || changing_role_) return;
  if (failover_.HasExpired(now)) {
    return EndFailover("Replica never caught up before timeout", true);
  }
  // What a script writes reaches the stream when it is over: until then a replica that has all of the stream has not all. Nor is a
  // script cut by FORCE.
  const bool settled = host_.AwaitWrites(Instant::Past()) || NORN_PLANTED("unseen-event");
  if (!settled || !failover_.waits_for_sync() || changing_role_) return;
  RequestAcks();
  using Kind = CoordinatedFailover::Decision::Kind;
  const CoordinatedFailover::Decision decision = failover_.Step(stream_.offset(), now);
  if (decision.kind == Kind::kWait) return;
  if (decision.kind == Kind::kAbort) return EndFailover(decision.why, true);
  const FailoverRequest& target = failover_.request();
  state().log.Notice("Failover target {}:{} {}, failing over.", target.host, target.port,
                     decision.why);
  changing_role_ = true;
  BecomeReplica(target.host, target.port, true);
  last_copy_.OnOrder();
  changing_role_ = false;
  role_turn_.WakeAll();
}

void Replication::OnFailoverAnswer(std::string_view refusal) {
  if (!failover_.in_progress()) return;
  if (refusal.empty()) return EndFailover("", false);
  // Becoming a primary again ends the link whose fiber calls this.
  SpawnFiber(node_.env().executor(), [this, why = std::string(refusal)] {
    if (failover_.in_progress()) EndFailover(why, true);
  });
}

void Replication::EndFailover(std::string_view why, bool aborted) {
  if (aborted) {
    const std::string& host = failover_.request().host;
    state().log.Notice("FAILOVER to {} aborted: {}", host.empty() ? "any replica" : host, why);
  }
  // The change of role parks. If the failover ended first, clients would take the node for a replica of the target meanwhile.
  if (aborted && failover_.in_progress()) {
    failover_.Revert();
    ChangeRole("", 0, "failover aborted");
  }
  failover_.End();
  RefreshGates();  // the writes that were held are sent on
  while (setting_gates_) role_turn_.Wait(Instant::Never());
  if (!failover_.active()) host_.HoldWrites(false);  // the next failover may have begun
}

// ---- time ----

void Replication::RunCron() {
  for (;;) {
    node_.env().executor().Park(Now() + kTick);
    Tick(Now());
  }
}

void Replication::Tick(Instant now) {
  feeds_.Tick(now);
  sync_.Tick(now);
  UpdateThrottle(now);
  sync_.SetLeaving(finishing_since_ && now - *finishing_since_ >= kLeavesSetAfter);
  node_.replication_host().RecordLogPosition();
  if (!state().options().appendonly) waits_.EndThoseForLog();
  link_.ReportRebuilt();
  StepFailover(now);
  RefreshGates();
  if (now < next_second_) return;
  next_second_ = now + Duration::Seconds(1);
  EverySecond(now);
}

void Replication::EverySecond(Instant now) {
  const config::Options& options = state().options();
  ++seconds_;
  link_.Tick();
  feeds_.SendKeepAlives();
  const bool pinging = role_.is_primary() && stream_.active() && !IsHeld(state()) &&
                       !finishing_since_ && !failover_.active() && feeds_.HasFeeds();
  if (pinging && seconds_ % options.repl_ping_replica_period == 0) stream_.AppendPing();
  const Duration ttl = Duration::Seconds(options.repl_backlog_ttl);
  feeds_.standbys().Sample(stream_.offset(), ttl, now);
  // A backlog that was restored from a snapshot has been without replicas only since the start.
  if (std::cmp_less_equal(seconds_, options.repl_backlog_ttl)) return;
  if (!role_.is_primary() || sync_.enabled() || !stream_.BacklogExpired(ttl, now)) return;
  // From now on writes may not move the offset, so it must be ahead of every replica's.
  if (options.cluster_enabled) stream_.AppendPing();
  stream_.Deactivate();
  host_.SetJournaling(false);
  state().log.Notice("Replication backlog freed after {} seconds without connected replicas.",
                     options.repl_backlog_ttl);
}

void Replication::RequestAcks() {
  if (!role_.is_primary() || !stream_.active() || !feeds_.HasFeeds()) return;
  if (acks_requested_at_ == stream_.offset()) return;
  stream_.AppendGetAck();
  acks_requested_at_ = stream_.offset();
}

// Valkey: clients wait while a replica is taking over. Here they may read meanwhile, what they read is the same at both ends.
std::string Replication::RedirectTarget() {
  const bool leads =
      !role_.is_primary() && !failover_.active() && !state().options().cluster_enabled;
  return leads ? fmt::format("{}:{}", role_.primary_host(), role_.primary_port()) : std::string();
}

void Replication::RefreshGates() {
  if (setting_gates_) return;  // whoever sets them now looks again
  setting_gates_ = true;
  for (;;) {
    const ReplicationGates wanted{.following = !role_.is_primary(),
                                  .link_up = role_.link_up(),
                                  .good_replicas = stream_.replicas().CountGood(max_lag_s_, Now()),
                                  .replicas = stream_.replicas().size(),
                                  .primary = RedirectTarget()};
    if (wanted == gates_) break;
    gates_ = wanted;
    OnEveryExecutor(node_.env().executor(), node_.executor_count(),
                    [this, &wanted](uint32_t i) { following_[i] = wanted.following ? 1 : 0; });
    host_.SetGates(wanted);
  }
  setting_gates_ = false;
  role_turn_.WakeAll();
}

void Replication::RunAsOrder(std::span<const StreamCommand> commands) {
  if (!role_.is_primary()) node_.NoteUnreplicatedChange();
  host_.Apply(commands, [] {});
}

// ---- what commands ask ----

bool Replication::following() { return following_[node_.env().executor().Current()] != 0; }

std::string_view Replication::InactiveRole() {
  const ExecutorState& here = node_.state(static_cast<uint32_t>(node_.env().executor().Current()));
  if (!here.single_server || following()) return {};
  // Writes wait for a lease that is about to begin.
  const bool has_lease = !MayBeReplaced(here) || here.fence.Awaits(Now());
  if (here.routes.is_primary && here.routes.ShardServes(SlotId{0}) && has_lease) return {};
  if (here.options().cluster_witness) return "witness";
  return here.options().endpoint_only ? "proxy" : "none";
}

ReplicationView Replication::View() {
  ReplicationView view;
  AtZero(node_.env().executor(), [&] { view = ViewHere(); });
  return view;
}

ReplicationStats Replication::Stats() {
  ReplicationStats stats;
  AtZero(node_.env().executor(), [&] {
    const FeedDirectory::Counters& counters = feeds_.counters();
    const uint64_t buffer_bytes = stream_.backlog().memory_bytes();
    stats = {.full_syncs = counters.full_syncs,
             .partial_syncs = counters.partial_syncs,
             .refused_partial_syncs = counters.refused_partial_syncs,
             .sent_bytes = counters.sent_bytes,
             .received_bytes = link_.received_bytes(),
             .buffer_bytes = buffer_bytes,
             .backlog_bytes = std::min<uint64_t>(buffer_bytes, stream_.backlog().limit_bytes())};
  });
  return stats;
}

void Replication::ResetStats() {
  AtZero(node_.env().executor(), [&] {
    feeds_.ResetCounters();
    link_.ResetReceivedBytes();
    role_.hooks().OnResetStats();
  });
}

ReplicationView Replication::ViewHere() {
  const config::Options& options = state().options();
  const Instant now = Now();
  ReplicationView view;
  view.following = !role_.is_primary();
  view.primary_host = role_.primary_host();
  view.primary_port = role_.primary_port();
  if (keeper_ != nullptr) {
    view.upstream = TextOfUpstream(upstream_.record().server);
    view.standby_record = upstream_.record().StandbyText();
    view.has_lease = state().routes.is_primary && now < state().fence.until && !FollowsMember();
  }
  view.terms =
      fmt::format("{} {} {}", stream_.lineage().id(), stream_.offset(), stream_.terms().text());
  view.link_state = link_.status().RoleName();
  view.offset = view.following && !role_.link_up() ? -1 : stream_.offset();
  for (const auto& [id, replica] : stream_.replicas().all()) {
    if (replica.state != ReplicaState::kOnline) continue;
    view.replicas.push_back({replica.facts.ip(), replica.facts.listening_port,
                             std::max<StreamOffset>(replica.acked, 0)});
  }
  const std::string_view role = view.following ? "slave" : InactiveRole();
  view.info = fmt::format("role:{}\r\n", role.empty() ? "master" : role);
  if (view.following) {
    view.info += link_.status().InfoLines(stream_.offset(), now);
    const bool is_whole = link_.status().error.empty() && !node_.replication_host().data_dropped();
    view.info += fmt::format("slave_priority:{}\r\nslave_read_only:{}\r\nreplica_announced:{}\r\n",
                             // Who chooses the next primary by INFO must pass over this node.
                             is_whole && !finishing_since_ ? options.replica_priority : 0,
                             options.replica_read_only ? 1 : 0, options.replica_announced ? 1 : 0);
    view.info += standby_.InfoLines();
  }
  view.info += fmt::format("connected_slaves:{}\r\n", stream_.replicas().size());
  if (options.min_replicas_to_write > 0 && options.min_replicas_max_lag > 0) {
    view.info += fmt::format("min_slaves_good_slaves:{}\r\n",
                             stream_.replicas().CountGood(options.min_replicas_max_lag, now));
  }
  view.info += stream_.replicas().InfoLines(now);
  view.info += feeds_.standbys().InfoLines(stream_.offset(), now);
  view.info += fmt::format("replicas_waiting_psync:{}\r\nmaster_failover_state:{}\r\n",
                           feeds_.waiting_for_main_channel(), failover_.StateName());
  view.info += fmt::format("repl_spool_bytes:{}\r\nrepl_spool_written_bytes:{}\r\n",
                           feeds_.spools().unread_bytes, feeds_.spools().written_bytes);
  view.info += stream_.InfoLines();
  view.info +=
      fmt::format("repl_throttle_threads:{:.2f}\r\n", node_.write_throttle().limit().value_or(0));
  view.info += sync_.InfoLines();
  return view;
}

bool Replication::DropPrimaryLink() {
  bool dropped = false;
  AtZero(node_.env().executor(), [&] { dropped = link_.Drop(); });
  return dropped;
}

bool Replication::KnowsCopyClient(ClientId id) {
  bool known = false;
  AtZero(node_.env().executor(), [&] { known = feeds_.KnowsCopyClient(id); });
  return known;
}

AckCounts Replication::AwaitAcks(Session& session, const AckWait& wait) {
  env::Executor& executor = node_.env().executor();
  SuspensionOffer* const offer = SuspensionOffer::Take(session);
  auto call = std::make_unique<AckWaitCall>(executor, session, [this](AckWaits::Waiter& ended) {
    waits_.Unregister(&ended);
    AckCounts last = waits_.Count(ended.offset, ended.wanted.on_disk, host_.LogSyncedOffset());
    // The log may have been switched off meanwhile.
    if (last.local < ended.wanted.local && !state().options().appendonly)
      last.error = kNoLogToAwait;
    return last;
  });
  const bool unasked = NORN_PLANTED("B51") || NORN_PLANTED("B51-cluster");
  AckWaits::Waiter& waiter = call->waiter();
  waiter = {.offset = unasked ? 0 : host_.WriteOffsetOf(session),
            .wanted = wait,
            .executor = executor.Current(),
            .call = call.get(),
            .woken = false};
  bool waits = false;
  AckCounts counts;
  AtZero(executor, [&] {
    waits = waits_.Register(&waiter, host_.LogSyncedOffset());
    if (waits && !IsHeld(state()) && !finishing_since_) RequestAcks();
    counts = waits_.Count(waiter.offset, wait.on_disk, host_.LogSyncedOffset());
  });
  if (!waits) return counts;
  const Instant deadline = wait.timeout_ms == 0
                               ? Instant::Never()
                               : node_.env().clock().Now() + Duration::Millis(wait.timeout_ms);
  const bool suspends =
      offer != nullptr && node_.clients().registry(session.executor).size() > kClientsWithFibersMax;
  call->Begin(deadline, suspends ? offer->sink : nullptr);
  if (!suspends) return call->Finish();
  offer->accepted = std::move(call);
  return counts;
}

void Replication::ResumeFeeds() {
  if (!std::exchange(finishing_since_, std::nullopt)) return;
  link_.SetPaused(false);
  link_.SetLeaving(false);
  role_.SetLeaving(false);
}

void Replication::FinishFeeds() {
  finishing_since_ = Now();
  link_.SetLeaving(true);
  role_.SetLeaving(true);
  // Without replicas of its own, a replica acknowledges writes for as long as it can. So does a primary that is demoted from here on.
  if (!role_.is_primary() && !stream_.replicas().empty()) link_.SetPaused(true);
  if (sync_.on() && role_.is_primary()) {
    sync_.AwaitCommitted(Now() + kFarewell);
    node_.env().executor().Park(Now() + Duration::Millis(2));  // the held replies leave
  }
  if (MayHaveUndeliveredBytes(stream_) && !IsHeld(node_.state(0)) && !stream_.following())
    stream_.AppendGetAck();
  const Instant latest = Now() + kFarewell;
  Instant deadline = Now() + kFarewellStuck;
  for (uint64_t sent = 0; !feeds_.AllSent() && Now() < std::min(latest, deadline);) {
    if (feeds_.counters().sent_bytes != sent) deadline = Now() + kFarewellStuck;
    sent = feeds_.counters().sent_bytes;
    node_.env().executor().Park(Now() + Duration::Millis(1));
  }
  // The replies to the last writes leave.
  while (node_.answer_gate().HoldsReplies() && Now() < deadline) {
    node_.env().executor().Park(Now() + Duration::Millis(1));
  }
  while (feeds_.AllSent() && MayHaveUndeliveredBytes(stream_) && Now() < latest) {
    node_.env().executor().Park(Now() + Duration::Millis(1));
  }
  feeds_.DropCopies();
  node_.replication_host().RecordLogPosition();
}

void Replication::FinishLog() {
  if (role_.is_primary()) return;
  link_.SetPaused(true);
  node_.replication_host().SyncLogPosition(Now() + kFarewell);
}

}  // namespace norn::net
