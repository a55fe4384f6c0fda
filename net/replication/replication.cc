#include "net/replication/replication.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "engine/base/plant.h"
#include "engine/command/errors.h"
#include "engine/fiber/spawn.h"
#include "engine/session/watched_wait.h"
#include "engine/shard/indexes/index_service.h"
#include "engine/shard/redirect.h"
#include "engine/shard/suspended_ack_wait.h"
#include "net/wire/zero.h"

namespace norn::net {
namespace {

constexpr Duration kTick = Duration::Millis(100);
constexpr int32_t kVersion8 = 8 << 16;

// When the node ends, for what was not sent: how long at most, and how long while no replica takes any of it.
constexpr Duration kFarewell = Duration::Seconds(1);
constexpr Duration kFarewellStuck = Duration::Millis(250);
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
  return (state.write_holds & static_cast<uint8_t>(WriteHold::kFailover)) != 0;
}

// An executor with no more clients leaves them their fibers in WAIT, which is faster.
constexpr size_t kClientsWithFibersMax = 16;

// A client in WAIT or WAITAOF.
class AckWaitCall final : public SuspendedAckWait {
 public:
  // Unregisters the waiter and returns its counts. Runs on executor 0.
  using Leave = std::function<AckCounts(AckWaits::Waiter&)>;

  AckWaitCall(env::Executor& executor, Session& session, Leave leave)
      : executor_(executor), session_(session), leave_(std::move(leave)) {}

  AckWaits::Waiter& waiter() { return waiter_; }
  // Follows the waiter's registration. `sink` is null unless the command is suspended.
  void Begin(Instant deadline, ReplySink* sink) {
    deadline_ = deadline;
    sink_ = sink;
    session_.blocked = true;
    session_.blocked_call = this;
  }

  bool on_disk() const override { return waiter_.wanted.on_disk; }
  Instant DueAt() const override { return end_ ? Instant::Past() : deadline_; }
  void Unblock(End end) override {
    if (end_) return;
    end_ = end;
    if (fiber_) return executor_.Wake(*fiber_);
    if (sink_ != nullptr) sink_->WakeSuspended();
  }
  AckCounts Finish() override {
    fiber_ = executor_.Self();
    WaitWatched(session_, [this] {
      while (!end_ && executor_.Park(deadline_) == env::ParkResult::kWoken) {
      }
    });
    end_ = end_.value_or(End::kTimeout);
    session_.blocked = false;
    session_.blocked_call = nullptr;
    AckCounts counts;
    // Through a post even at executor 0: a wake that is under way comes before it.
    OnExecutor(executor_, 0, [&] { counts = leave_(waiter_); });
    if (end_ == End::kError) counts.error = kUnblockedByClient;
    if (end_ == End::kRoleChange) {
      counts.error = kUnblockedByRole;
      session_.close_after_reply |= !session_.endpoint.routed;
    }
    return counts;
  }

 private:
  env::Executor& executor_;
  Session& session_;
  const Leave leave_;
  AckWaits::Waiter waiter_;
  Instant deadline_ = Instant::Never();
  ReplySink* sink_ = nullptr;
  std::optional<env::FiberId> fiber_;
  std::optional<End> end_;
};

}  // namespace

Replication::Replication(Node& node, ReplicationHost& host, TlsEndpoint& tls)
    : node_(node),
      host_(host),
      stream_(static_cast<size_t>(node.state(0).options().repl_backlog_size),
              Prng(node.env().entropy().Next())),
      feeds_(node, host, stream_,
             [this](ClientId id, std::span<char> out) {
               return sync_.enabled() ? sync_.PullCommit(id, out) : 0;
             }),
      waits_(node.env().executor(), stream_),
      sync_(
          node, stream_, [this] { feeds_.WakeStreams(); },
          [this](StreamOffset offset) { link_.AskCommit(offset); }),
      link_(node, host, stream_, sync_, tls, *this),
      max_lag_s_(node.state(0).options().min_replicas_max_lag),
      following_(node.executor_count(), 0),
      role_turn_(node.env().executor()),
      acked_(node.env().executor()) {
  stream_.SetWake([this] { WakeFeedsSoon(); });
  node.replication_host().SetDropHooks(
      {.may_drop = [this] { return !changing_role_ && (may_drop_ == nullptr || may_drop_()); },
       .on_drop =
           [this] {
             OnHistoryChanged();
             stream_.LeaveHistory();
             OnDataMissed();
           }});
}

void Replication::Start() {
  const config::ReplicaOf& configured = state().options().replicaof;
  const config::ReplicaOf& first = configured.host.empty() ? first_primary_ : configured;
  if (!first.host.empty()) BecomeReplica(first.host, first.port, false);

  next_second_ = Now() + Duration::Seconds(1);
  SpawnFiber(node_.env().executor(), [this] { RunCron(); });
}

void Replication::OnLogSynced() { waits_.Check(host_.LogSyncedOffset()); }

Replication::DataPosition Replication::Position() {
  DataPosition position{
      .synced = synced_, .link_up = link_up_, .offset = stream_.offset(), .age = Duration()};

  const Instant since = LastCurrent();
  position.age = since == Instant::Past() ? std::nullopt : std::optional(Now() - since);
  return position;
}

// Valkey: a link that is up is as old as its last byte, one that is down as the time since it broke. What was no replica's
// before is as old as its end as a primary.
Instant Replication::LastCurrent() {
  if (current_at_ == Instant::Past()) return current_at_;
  if (primary_host_.empty()) return Now();
  const LinkStatus& status = link_.status();
  if (link_up_) return status.last_io;
  return status.was_up ? std::max(status.down_since, current_at_) : current_at_;
}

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
  if (std::exchange(replica_left_, false) && !stream_.following()) listeners_.on_gap();
}

// ---- feeds ----

Admission Replication::Admit(ClientId id, const ReplicaFacts& facts, const SyncRequest& request) {
  if (failover_ != FailoverState::kNone) {
    return {false, "-NOMASTERLINK Can't SYNC while failing over\r\n"};
  }
  if (!primary_host_.empty() && !link_up_) {
    return {false, "-NOMASTERLINK Can't SYNC while not connected with my master\r\n"};
  }
  if (primary_host_.empty() && leads_ && !leads_()) {
    return {false, "-NOMASTERLINK Can't SYNC while leading no shard\r\n"};
  }
  const bool resumes = stream_.Answer(request, facts).kind == SyncAnswer::Kind::kContinue;
  // A primary that may yet give way lets no replica resume: its PINGs would make both seem further along.
  const std::function<bool()>& permission = resumes ? may_resume_ : may_copy_;
  if (permission != nullptr && !permission()) {
    return {false, "-NOMASTERLINK Can't SYNC while this node may lack acknowledged writes\r\n"};
  }
  return feeds_.Admit(id, facts, request);
}

void Replication::Leave(ClientId id) {
  feeds_.Leave(id);
  sync_.OnLeave(id);
  throttle_.OnLeave(id);
  replica_left_ = true;
  stream_.ArmWake();
}

void Replication::OnDataMissed() {
  synced_ = false;
  sync_.data_id().Renew();
  sync_.OnOtherData();
}

void Replication::OnAck(ClientId id, const Ack& ack) {
  feeds_.OnAck(id, ack.applied, ack.on_disk);
  if (Replica* const replica = stream_.replicas().Find(id)) {
    replica->rebuilding = ack.rebuilding;
    const Instant now = Now();
    if (replica->state == ReplicaState::kOnline) throttle_.OnAck(id, ack, stream_.offset(), now);
    UpdateThrottle(now);
  }
  sync_.OnAck(id, ack);
  waits_.Check(host_.LogSyncedOffset());
  acked_.WakeAll();
}

void Replication::UpdateThrottle(Instant now) {
  const bool applies = state().options().repl_throttling_enabled && primary_host_.empty();
  const std::optional<double> limit = applies ? throttle_.Limit(now) : std::nullopt;
  node_.write_throttle().SetLimit(limit);
  if (!limit || now < next_throttle_notice_) return;
  next_throttle_notice_ = now + Duration::Seconds(60);
  state().log.Notice(
      "Slowing writers: the best replica, or the target of a slot migration, cannot keep up "
      "(repl-throttling-enabled).");
}

std::string Replication::TakeOver(const std::string& id) {
  state().log.Notice("Failover request received for replid {}.", id);
  if (primary_host_.empty()) return "-ERR PSYNC FAILOVER can't be sent to a master.\r\n";
  if (state().options().cluster_enabled && keeper_ == nullptr) {
    return "-ERR PSYNC FAILOVER is not allowed in cluster mode.\r\n";
  }
  if (id != stream_.lineage().id()) {
    return "-ERR PSYNC FAILOVER replid must match my replid.\r\n";
  }
  if (state().indexes->Rebuilding()) {
    state().log.Warning("Failover request refused: the search indexes are being rebuilt.");
    return "-ERR PSYNC FAILOVER refused: this replica is rebuilding its search indexes.\r\n";
  }
  const std::string reply = keeper_ != nullptr ? keeper_->Order("", 0, "failover request")
                                               : ChangeRole("", 0, "failover request");
  return reply.starts_with('-') ? reply + "\r\n" : "";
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
  if (finishing_ && !node_.IsShuttingDown()) {
    finishing_ = false;
    link_.SetPaused(false);
  }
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
  const bool pinging = primary_host_.empty() && stream_.active() && !IsHeld(state()) &&
                       !finishing_ && failover_ == FailoverState::kNone &&
                       !stream_.replicas().empty();
  if (pinging && seconds_ % options.repl_ping_replica_period == 0) stream_.AppendPing();
  const Duration ttl = Duration::Seconds(options.repl_backlog_ttl);
  // A backlog that was restored from a snapshot has been without replicas only since the start.
  if (std::cmp_less_equal(seconds_, options.repl_backlog_ttl)) return;
  if (!primary_host_.empty() || sync_.enabled() || !stream_.BacklogExpired(ttl, now)) return;
  // From now on writes may not move the offset, so it must be ahead of every replica's.
  if (options.cluster_enabled) stream_.AppendPing();
  stream_.Deactivate();
  host_.SetJournaling(false);
  state().log.Notice("Replication backlog freed after {} seconds without connected replicas.",
                     options.repl_backlog_ttl);
}

void Replication::RequestAcks() {
  if (!primary_host_.empty() || !stream_.active() || stream_.replicas().empty()) return;
  if (acks_requested_at_ == stream_.offset()) return;
  stream_.AppendGetAck();
  acks_requested_at_ = stream_.offset();
}

// Valkey: clients wait while a replica is taking over. Here they may read meanwhile, what they read is the same at both ends.
std::string Replication::RedirectTarget() {
  const bool leads = !primary_host_.empty() && failover_ != FailoverState::kInProgress &&
                     !state().options().cluster_enabled;
  return leads ? fmt::format("{}:{}", primary_host_, primary_port_) : std::string();
}

void Replication::RefreshGates() {
  if (setting_gates_) return;  // whoever sets them now looks again
  setting_gates_ = true;
  for (;;) {
    const ReplicationGates wanted{.following = !primary_host_.empty(),
                                  .link_up = link_up_,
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

// ---- orders for replicas ----

void Replication::RunAsOrder(std::span<const StreamCommand> commands) {
  if (!primary_host_.empty()) node_.NoteUnreplicatedChange();
  host_.Apply(commands);
}

void Replication::AppendOrder(std::span<const std::string_view> words) {
  ByteBuffer order;
  AppendCommand(&order, words);
  stream_.Append(stream_.stream_db().value_or(DbIndex{0}), order.view());
}

std::set<uint64_t> Replication::OnlineReplicas() const {
  std::set<uint64_t> online;
  for (const auto& [id, replica] : stream_.replicas().all()) {
    if (replica.state == ReplicaState::kOnline) online.insert(id);
  }
  return online;
}

Replication::Told Replication::TellReplicas(std::span<const std::string_view> words,
                                            Duration timeout) {
  const Instant deadline = timeout == Duration() ? Instant::Never() : Now() + timeout;
  for (;;) {
    const std::set<uint64_t> online = OnlineReplicas();
    const Told told = TellOnline(words, timeout);
    if (told == Told::kAllLeft && sync_.enabled()) return Told::kTooLate;
    if (!primary_host_.empty() || Missed(told)) return told;
    if (!sync_.AwaitCommitted(deadline)) return Told::kTooLate;
    // A member that linked meanwhile may have acknowledged a full copy, which holds no orders.
    if (!sync_.enabled() || std::ranges::includes(online, OnlineReplicas())) return told;
    if (Now() >= deadline) return Told::kTooLate;
  }
}

Replication::Told Replication::TellOnline(std::span<const std::string_view> words,
                                          Duration timeout) {
  // Redis and Valkey 7 would refuse it.
  std::set<uint64_t> told = OnlineReplicas();
  if (!primary_host_.empty()) return Told::kNobodyThere;
  const auto present = [this](uint64_t id) { return stream_.replicas().Find(ClientId{id}); };
  // A controller moves slots while a zone is down. A replica that has failed would make each move pause writes, and then fail.
  const config::Options& options = state().options();
  if (options.elastic_shards.on()) {
    const Duration silence =
        std::max(Duration::Millis(options.cluster_node_timeout), Duration::Seconds(2));
    std::erase_if(told, [&](uint64_t id) { return Now() - present(id)->last_ack > silence; });
  }
  const size_t online = told.size();
  std::erase_if(told, [&](uint64_t id) { return present(id)->facts.version < kVersion8; });
  // Who is away hears it when it resumes.
  if (!told.empty() || online == 0) AppendOrder(words);
  if (told.empty()) return Told::kNobodyThere;
  const StreamOffset end = stream_.offset();
  RequestAcks();
  const Instant deadline = timeout == Duration() ? Instant::Never() : Now() + timeout;
  while (true) {
    // Who has left cannot answer. Who stays has it, and with it the better history when the shard elects.
    std::erase_if(told, [&](uint64_t id) { return present(id) == nullptr; });
    const bool all =
        std::ranges::all_of(told, [&](uint64_t id) { return present(id)->acked >= end; });
    if (all) return told.empty() ? Told::kAllLeft : Told::kAll;
    const bool late = acked_.Wait(std::min(deadline, Now() + kTick)) == env::ParkResult::kDeadline;
    if (!primary_host_.empty()) return Told::kTooLate;
    if (late && Now() >= deadline) break;
  }
  for (const uint64_t id : told) {
    const Replica* replica = present(id);
    if (replica == nullptr || replica->acked >= end) continue;
    state().log.Warning("Replica {} did not acknowledge within {} ms: it is at offset {} of {}",
                        feeds_.Describe(ClientId{id}), timeout.millis(), replica->acked, end);
  }
  return Told::kTooLate;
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
    if (on_reset_stats_ != nullptr) on_reset_stats_();
  });
}

ReplicationView Replication::ViewHere() {
  const config::Options& options = state().options();
  const Instant now = Now();
  ReplicationView view;
  view.following = !primary_host_.empty();
  view.primary_host = primary_host_;
  view.primary_port = primary_port_;
  if (keeper_ != nullptr) view.upstream = keeper_->UpstreamText();
  view.origin = fmt::format("{} {}", stream_.terms().Origin(), stream_.terms().OriginStart());
  view.terms = fmt::format("{} {}", stream_.lineage().id(), stream_.terms().text());
  view.link_state = link_.status().RoleName();
  view.offset = view.following && !link_up_ ? -1 : stream_.offset();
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
                             is_whole ? options.replica_priority : 0,
                             options.replica_read_only ? 1 : 0, options.replica_announced ? 1 : 0);
  }
  view.info += fmt::format("connected_slaves:{}\r\n", stream_.replicas().size());
  if (options.min_replicas_to_write > 0 && options.min_replicas_max_lag > 0) {
    view.info += fmt::format("min_slaves_good_slaves:{}\r\n",
                             stream_.replicas().CountGood(options.min_replicas_max_lag, now));
  }
  view.info += stream_.replicas().InfoLines(now);
  view.info += fmt::format("replicas_waiting_psync:{}\r\nmaster_failover_state:{}\r\n",
                           feeds_.waiting_for_main_channel(), FailoverName());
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
    if (waits && !IsHeld(state()) && !finishing_) RequestAcks();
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

void Replication::FinishFeeds() {
  finishing_ = true;
  // Without replicas of its own, a replica acknowledges writes for as long as it can.
  if (!stream_.replicas().empty()) link_.SetPaused(true);
  if (sync_.on() && primary_host_.empty()) {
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
  if (primary_host_.empty()) return;
  link_.SetPaused(true);
  node_.replication_host().SyncLogPosition(Now() + kFarewell);
}

}  // namespace norn::net
