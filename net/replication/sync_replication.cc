#include "net/replication/sync_replication.h"

#include "absl/container/inlined_vector.h"
#include "engine/base/status.h"
#include "engine/cluster/vote/election_types.h"
#include "engine/cluster/vote/sync_keeper.h"
#include "engine/config/node_timeout.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace norn::net {
namespace {

// A commit that no read waits for is told with the next write, or by itself after this long. A timer that ends before the kernel's
// next tick would have to be set in hardware for each write.
constexpr Duration kCommitNewsDelay = Duration::Millis(20);
// A reply is held for a node timeout, and at least this long: longer than the removal of the last replica takes.
constexpr Duration kHoldMin = cluster::SyncKeeper::kLastStall * 2;
// A longer gap between two ticks means that this node was busy.
constexpr Duration kOwnPauseMin = Duration::Millis(500);
constexpr Duration kSyncRetry = Duration::Millis(10);
// The fence follows the lag within two ticks.
constexpr Duration kLagMargin = Duration::Millis(200);
// Longer than the removal of a silent replica takes, unless it is the last.
constexpr Duration kStallLogged = Duration::Seconds(1);
// Release waits this long for a spare replica to come close, and holds commits for at most as long.
constexpr Duration kReleaseWaitMax = Duration::Millis(200);
constexpr Duration kReleaseLook = Duration::Millis(1);
constexpr Duration kReleaseLasts = Duration::Seconds(5);

}  // namespace

// Takes the place of the journal's sink on one of several executors. It finds the slots of the effects, posts both to executor 0, and
// stamps the slots (K1 of clean_slots.h).
class SyncReplication::StampingSink final : public EffectSink {
 public:
  StampingSink(SyncReplication& sync, ExecutorState& state)
      : sync_(sync), state_(state), slots_(state.slot_rules) {}

  void Accept(EffectLog& effects) override {
    // A replica has marked its primary's commands before it ran them.
    if (state_.condition.replica) return sync_.node_.journal().sink()->Accept(effects);
    slots_.Clear();
    effects.ForEachRun([this](const EffectLog::Run& run) { slots_.AddEffects(run.bytes); });
    auto* const chunk = new Chunk;
    chunk->run = Arrive;
    chunk->drop = [](env::Task* task) { delete static_cast<Chunk*>(task); };
    chunk->sync = &sync_;
    chunk->effects.Swap(effects);
    chunk->slots.assign(slots_.slots().begin(), slots_.slots().end());
    chunk->all = slots_.all();
    state_.env.executor().Post(0, chunk);
    sync_.gate_.Stamp(slots_);
  }

 private:
  struct Chunk : env::Task {
    SyncReplication* sync = nullptr;
    EffectLog effects;
    absl::InlinedVector<uint16_t, 32> slots;
    bool all = false;
  };

  static void Arrive(env::Task* task) {
    const std::unique_ptr<Chunk> chunk(static_cast<Chunk*>(task));
    SyncReplication& sync = *chunk->sync;
    sync.slots_known_ = true;
    sync.node_.journal().Accept(chunk->effects);
    sync.slots_known_ = false;
    if (!sync.stream_.following()) sync.MarkOwn(chunk->slots, chunk->all);
  }

  SyncReplication& sync_;
  ExecutorState& state_;
  WrittenSlots slots_;
};

absl::Status CheckSyncOptions(const config::Options& o) {
  const auto refuse = [](const char* why) { return absl::InvalidArgumentError(why); };
  if (o.cluster_witness && !o.cluster_enabled)
    return refuse("cluster-witness needs cluster-enabled");
  if (o.endpoint_only && !o.cluster_enabled) return refuse("endpoint-only needs cluster-enabled");
  if (o.endpoint_only && o.cluster_witness) {
    return refuse("endpoint-only and cluster-witness exclude each other: a witness votes");
  }
  if (o.target_sync_replicas == 0) {
    if (o.min_sync_replicas > 0) return refuse("min-sync-replicas needs target-sync-replicas");
    if (o.durability_max_lag > 0) return refuse("durability-max-lag needs target-sync-replicas");
    return absl::OkStatus();
  }
  if (!o.cluster_enabled || o.cluster_old_bus) {
    return refuse(
        "target-sync-replicas needs a cluster of norn nodes (cluster-enabled yes), whose voters "
        "agree on the in-sync set");
  }
  if (o.target_sync_replicas > 0 && o.min_sync_replicas > o.target_sync_replicas) {
    return refuse("min-sync-replicas is greater than target-sync-replicas");
  }
  if (o.durability_max_lag > 0 && o.min_sync_replicas == 0) {
    return refuse(
        "durability-max-lag needs min-sync-replicas of 1 or more: otherwise a lagging replica is "
        "removed from the in-sync set, and nothing bounds the loss");
  }
  return absl::OkStatus();
}

SyncReplication::SyncReplication(Node& node, PrimaryStream& stream,
                                 std::function<void()> wake_feeds,
                                 std::function<void(StreamOffset)> ask_commit)
    : node_(node),
      stream_(stream),
      wake_feeds_(std::move(wake_feeds)),
      ask_commit_(std::move(ask_commit)),
      gate_(node.env(), [this] { AskCommit(); }),
      data_id_(node, stream),
      events_(node, gate_),
      slots_(node.state(0).slot_rules),
      written_(node.env().executor()),
      committed_(node.env().executor()) {}

absl::Status SyncReplication::Enable(bool at_start) {
  if (!at_start) data_id_.ExpectSwitch();
  if (enabled_) return absl::OkStatus();
  if (absl::Status loaded = data_id_.Load(at_start); !loaded.ok()) {
    return absl::UnavailableError(fmt::format(
        "Can't use the data id file of synchronous replication: {}", MessageOf(loaded)));
  }
  if (!stream_.active()) stream_.Activate();
  enabled_ = true;
  ticked_at_ = node_.env().clock().Now();
  gate_.Restart(stream_.offset());
  node_.journal().Listen(this);
  env::Executor& executor = node_.env().executor();
  SpawnFiber(executor, [this] { RunOwnSyncs(); });
  SpawnFiber(executor, [this] { RunCommitNews(); });
  for (uint32_t i = 0; node_.executor_count() > 1 && i < node_.executor_count(); ++i) {
    sinks_.push_back(std::make_unique<StampingSink>(*this, node_.state(i)));
  }
  // CONFIG SET holds every token, and SetJournaling would wait for them to install a sink. With these in place it only notes that
  // journaling stays on, so the node never replaces them.
  OnEveryExecutor(executor, node_.executor_count(), [this](uint32_t i) {
    node_.state(i).effect_sink = sinks_.empty() ? node_.journal().sink() : sinks_[i].get();
  });
  const ExecutorState& state = node_.state(0);
  for (Keyspace* keyspace : std::span(state.keyspaces, state.shard_count)) {
    keyspace->set_records_deletions(true);
  }
  node_.replication_host().SetJournaling(true);
  // At the start that waits for Join, so that a start that fails leaves the file as it is.
  if (!self_.empty()) data_id_.Maintain();
  return absl::OkStatus();
}

void SyncReplication::StartHoldingEvents() {
  events_.Start();
  OnEveryExecutor(node_.env().executor(), node_.executor_count(),
                  [this](uint32_t i) { node_.state(i).event_hold = &events_; });
}

// ---- the cluster ----

void SyncReplication::Join(const cluster::NodeId& self, std::function<void()> on_news) {
  self_ = self;
  on_news_ = std::move(on_news);
  if (enabled_) data_id_.Maintain();
}

void SyncReplication::TellNews() const {
  if (on_news_) on_news_();
}

cluster::SyncFacts SyncReplication::Facts() const {
  // Without `leads` no first set is proposed (D7 of data_id.h).
  cluster::SyncFacts facts{.data_id = data_id_.value(),
                           .leads = !stream_.following() && !data_id_.IsSwitching(),
                           .offset = stream_.offset(),
                           .committed = gate_.committed(),
                           .acks = acks_};
  for (const cluster::SyncAck& ack : acks_) {
    if (!MayJoin(ack)) facts.declined.push_back(ack.member.node);
  }
  std::erase_if(facts.acks, [this](const cluster::SyncAck& ack) { return !MayJoin(ack); });
  return facts;
}

void SyncReplication::SetRule(const cluster::CommitRule& rule, CommitGate::Mode mode) {
  rule_ = rule;
  Advance();
  if (mode == gate_.mode()) return;
  gate_.SetMode(mode);
  on_commit_();
  committed_.WakeAll();
}

bool SyncReplication::AwaitCommitted(Instant deadline) {
  if (!enabled_) return true;
  const StreamOffset end = stream_.offset();
  const uint64_t generation = gate_.generation();
  Advance();
  while (gate_.mode() != CommitGate::Mode::kPasses && gate_.committed() < end) {
    const bool leads = !stream_.following() && gate_.mode() == CommitGate::Mode::kHolds;
    if (!leads || node_.env().clock().Now() >= deadline) return false;
    committed_.Wait(std::min(deadline, node_.env().clock().Now() + kSyncRetry));
    if (gate_.generation() != generation) return false;
  }
  return true;
}

void SyncReplication::Seal() {
  if (!enabled_) return;
  sealed_ = true;
  data_id_.Seal(std::min(gate_.latest(), stream_.offset()));
}

// ---- writes ----

void SyncReplication::OnEffects(DbIndex, std::string_view resp) {
  CheckDivergence();
  if (stream_.following() || slots_known_) return;
  slots_.Clear();
  slots_.AddEffects(resp);
  MarkOwn(slots_.slots(), slots_.all());
  gate_.Stamp(slots_);
}

void SyncReplication::MarkOwn(std::span<const uint16_t> slots, bool all) {
  if (slots.empty() && !all) return;
  gate_.Mark(slots, all, stream_.offset());
  own_end_ = gate_.latest();
  if (rule_.counted.empty() || data_id_.needs_log()) Advance();
}

void SyncReplication::Mark(const StreamCommand& command, StreamOffset end) {
  const size_t known = marked_.slots().size();
  const bool changes_any = marked_.AddCommand(command.spec, command.words, command.only_slot);
  gate_.Mark(marked_.slots().subspan(known), changes_any, end);
}

void SyncReplication::StampMarked() {
  gate_.Stamp(marked_);
  marked_.Clear();
}

// ---- the commit point of a primary ----

// S4 of sync_keeper.h
void SyncReplication::Advance() {
  if (stream_.following() || sealed_ || holds_commits_) return;
  const StreamOffset own = data_id_.needs_log() ? own_synced_ : stream_.offset();
  if (own < stream_.offset()) written_.WakeAll();
  if (!gate_.Commit(rule_.CommitPoint(own, acks_))) return;
  committed_.WakeAll();
  AnswerGetCommits();
  on_commit_();
}

StreamOffset SyncReplication::SafeEnd() const {
  const bool promises = enabled_ && gate_.mode() != CommitGate::Mode::kPasses;
  return promises ? gate_.committed() : stream_.offset();
}

void SyncReplication::RunOwnSyncs() {
  for (;;) {
    const StreamOffset end = stream_.offset();
    const uint64_t generation = gate_.generation();
    if (stream_.following() || !data_id_.needs_log() || own_synced_ >= end) {
      written_.Wait(Instant::Never());
    } else if (!data_id_.AwaitSafe()) {
      node_.env().executor().Park(node_.env().clock().Now() + kSyncRetry);
    } else if (generation == gate_.generation()) {
      own_synced_ = end;
      Advance();
    }
  }
}

void SyncReplication::OnAck(ClientId id, const Ack& ack) {
  const std::optional<cluster::NodeId> node = cluster::NodeId::Parse(ack.node);
  if (!enabled_ || stream_.replicas().Find(id) == nullptr) return;
  if (!node || ack.safe > stream_.offset()) return OnLeave(id);
  const auto of_node = [&](const cluster::SyncAck& known) { return known.member.node == *node; };
  const auto at = static_cast<size_t>(std::ranges::find_if(acks_, of_node) - acks_.begin());
  // A clone has the member's data id, but what it holds does not survive in the member.
  const bool is_new_feed = at == acks_.size() || feeds_[at].id != id;
  if (is_new_feed && is_other_process_ && is_other_process_(*node, ack.boot)) return;
  if (at == acks_.size()) {
    feeds_.push_back({.id = id});
    acks_.emplace_back();
  }
  // A connection that the replica has given up may linger here.
  if (id.value < feeds_[at].id.value) return;
  if (id.value > feeds_[at].id.value) feeds_[at] = {.id = id};
  const cluster::SyncAck heard{.member = {*node, ack.data_id}, .offset = ack.safe};
  const cluster::SyncAck before = std::exchange(acks_[at], heard);
  Advance();
  if (feeds_[at].told < 0) committed_.WakeAll();
  if (before.member != heard.member || (before.offset < 0 && heard.offset >= 0)) TellNews();
}

void SyncReplication::OnLeave(ClientId id) {
  const auto at = std::ranges::find_if(feeds_, [id](const Feed& feed) { return feed.id == id; });
  if (at == feeds_.end()) return;
  acks_.erase(acks_.begin() + (at - feeds_.begin()));
  feeds_.erase(at);
  TellNews();
}

void SyncReplication::OnGetCommit(ClientId id, StreamOffset offset) {
  const auto feed = std::ranges::find_if(feeds_, [id](const Feed& one) { return one.id == id; });
  if (feed == feeds_.end()) return;
  feed->asked = offset;
  AnswerGetCommits();
}

void SyncReplication::AnswerGetCommits() {
  const auto waits = [this](const Feed& feed) {
    return feed.told < std::min(feed.asked, gate_.committed());
  };
  if (std::ranges::any_of(feeds_, waits)) wake_feeds_();
}

void SyncReplication::OnPromoted() {
  diverged_ = false;
  if (!enabled_) return;
  gate_.CutAt(stream_.offset());
  TellNews();
}

void SyncReplication::RunCommitNews() {
  const auto is_owed = [this](const Feed& feed) { return feed.told < gate_.committed(); };
  for (;;) {
    committed_.Wait(Instant::Never());
    node_.env().executor().Park(node_.env().clock().Now() + kCommitNewsDelay);
    if (std::ranges::any_of(feeds_, is_owed)) wake_feeds_();
  }
}

size_t SyncReplication::PullCommit(ClientId id, std::span<char> out) {
  const auto feed = std::ranges::find_if(feeds_, [id](const Feed& one) { return one.id == id; });
  if (feed == feeds_.end() || feed->told >= gate_.committed()) return 0;
  const Replica* replica = stream_.replicas().Find(id);
  const bool online = replica != nullptr && replica->state == ReplicaState::kOnline;
  if (!online || stream_.Unread(id) > 0) return 0;
  const fmt::format_int offset(gate_.committed());
  const size_t bytes =
      fmt::format_to_n(out.data(), out.size(),
                       "*3\r\n$8\r\nREPLCONF\r\n$6\r\nCOMMIT\r\n${}\r\n{}\r\n", offset.size(),
                       std::string_view(offset.data(), offset.size()))
          .size;
  if (bytes > out.size()) return 0;
  feed->told = gate_.committed();
  return bytes;
}

// ---- a member that leaves by plan ----

bool SyncReplication::MayJoin(const cluster::SyncAck& ack) const {
  return ack.member.data_id != 0 && !released_until_.contains(ack.member.node);
}

bool SyncReplication::WaitsFor(ClientId id) const {
  const auto feed = std::ranges::find(feeds_, id, &Feed::id);
  return feed != feeds_.end() && Counts(acks_[feed - feeds_.begin()].member.node);
}

bool SyncReplication::Counts(const cluster::NodeId& node) const {
  return std::ranges::count(rule_.counted, node, &cluster::SyncMember::node) > 0;
}

// Tells whether enough other replicas have reached `offset` for the set to keep its size, or at least its minimum.
bool SyncReplication::CanReplace(const cluster::NodeId& node, StreamOffset offset) const {
  int64_t others = 0;
  int64_t caught_up = 0;
  for (const cluster::SyncAck& ack : acks_) {
    if (ack.member.node == node || !MayJoin(ack)) continue;
    ++others;
    caught_up += ack.offset >= offset ? 1 : 0;
  }
  const int64_t minimum = node_.state(0).options().min_sync_replicas;
  return caught_up >= std::max({std::min(others, std::ssize(rule_.counted)), minimum, int64_t{1}});
}

void SyncReplication::Release(cluster::NodeId node) {
  const auto now = [this] { return node_.env().clock().Now(); };
  const auto await = [&](Instant deadline, const auto& holds) {
    while (!holds() && now() < deadline) node_.env().executor().Park(now() + kReleaseLook);
    return holds();
  };
  const auto exclude = [&] {
    released_until_[node] = now() + kReleaseLasts;
    TellNews();
  };
  if (!Counts(node)) return exclude();
  const StreamOffset begun_at = stream_.offset();
  const bool is_close = await(now() + kReleaseWaitMax, [&] { return CanReplace(node, begun_at); });
  if (!is_close || holds_commits_) return;
  // S5 of sync_keeper.h admits a spare at once only if it has all that is committed, and under load it never has unless that stands still.
  holds_commits_ = true;
  const Instant deadline = now() + kReleaseWaitMax;
  if (await(deadline, [&] { return CanReplace(node, stream_.offset()); })) {
    exclude();
    await(deadline, [&] { return !Counts(node); });
  }
  holds_commits_ = false;
  Advance();
}

// ---- a replica ----

void SyncReplication::Sign(Ack& ack, StreamOffset safe_offset) const {
  if (!on() || sealed_ || self_.empty()) return;
  ack.node = self_.str();
  ack.boot = boot_;
  const bool is_eligible = node_.state(0).options().sync_eligible && !diverged_ && !leaving_;
  ack.data_id = is_eligible ? data_id_.value() : 0;
  ack.safe = safe_offset;
}

void SyncReplication::OnCommit(StreamOffset offset) {
  if (enabled_ && gate_.Commit(std::min(offset, stream_.offset()))) AskCommit();
}

// Keeps at most one question open. If that is lost, the COMMIT comes after kCommitNewsDelay.
void SyncReplication::AskCommit() {
  if (!stream_.following() || gate_.waiting() == 0 || asked_ > gate_.committed()) return;
  asked_ = gate_.latest();
  ask_commit_(asked_);
}

// S6 of sync_keeper.h. A restart needs no record of this: the new id is in no set, and diverged files do not resume.
void SyncReplication::CheckDivergence() {
  if (std::exchange(divergences_, stream_.divergences()) == stream_.divergences()) return;
  const bool discarded = enabled_ && data_id_.value() == 0;
  if (!stream_.following() || !stream_.diverged() || discarded) return;
  if (!std::exchange(diverged_, true)) data_id_.Renew();
}

void SyncReplication::NoteUnownedKeysDropped() {
  CheckDivergence();
  node_.NoteUnreplicatedChange();
  divergences_ = stream_.divergences();
}

void SyncReplication::OnOtherData() {
  diverged_ = false;
  if (!enabled_) return;
  // A full sync from a diverged node marks the stream next, although the data equals that node's.
  PostCall(node_.env().executor(), 0, [this] { divergences_ = stream_.divergences(); });
  if (on() && std::exchange(own_end_, -1) > gate_.committed()) {
    node_.state(0).log.Warning(
        "Uncommitted writes are replaced by the new primary's data: those after offset {} up to {} "
        "may be lost. Only clients that do not wait for commits were told that they succeeded.",
        gate_.committed(), gate_.latest());
  }
  gate_.Restart(stream_.offset());
  own_synced_ = asked_ = -1;
  feeds_.clear();
  acks_.clear();
  lag_.clear();
}

// ---- time ----

void SyncReplication::Tick(Instant now) {
  CheckDivergence();
  if (!enabled_) return;
  std::erase_if(released_until_, [now](const auto& entry) { return entry.second <= now; });
  if (!std::exchange(logged_diverged_, diverged_) && diverged_) {
    node_.state(0).log.Warning(
        "This replica has changes that are not from its primary. It stays out of the in-sync set "
        "until it has had a full sync: restart it to get one.");
  }
  Advance();
  if (now - ticked_at_ > kOwnPauseMin && gate_.latest() > gate_.committed()) NoteBusyNode(now);
  const Duration hold = std::max(kHoldMin, config::LongNodeTimeout(node_.state(0).options()));
  gate_.Expire(now < busy_node_at_ + hold ? cluster::BusyTimeMax(hold) : hold);
  while (!lag_.empty() && lag_.front().end <= gate_.committed()) lag_.pop_front();
  const StreamOffset sampled = lag_.empty() ? gate_.committed() : lag_.back().end;
  const bool promised = gate_.mode() != CommitGate::Mode::kPasses;
  if (!promised) lag_.clear();
  if (promised && gate_.latest() > sampled) lag_.push_back({gate_.latest(), ticked_at_});
  ticked_at_ = now;
  LogStall();
}

void SyncReplication::LogStall() {
  const bool leads = !stream_.following();
  // Not for inherited data alone, which is uncommitted at each start.
  const bool waits = leads && own_end_ > gate_.committed();
  const Stall stall = leads && lagging()               ? Stall::kRefuses
                      : waits && Lag() >= kStallLogged ? Stall::kWaits
                                                       : Stall::kNone;
  if (std::exchange(logged_stall_, stall) == stall || !leads) return;
  env::Logger& log = node_.state(0).log;
  if (stall == Stall::kNone) {
    log.Notice("Writes are committed again, up to offset {}.", gate_.committed());
    return;
  }
  log.Warning("Writes are not committed after offset {}, up to {}, for {} ms: {}.{}",
              gate_.committed(), gate_.latest(), Lag().millis(), StallCause(),
              stall == Stall::kRefuses ? " New ones are refused (durability-max-lag)." : "");
}

std::string SyncReplication::StallCause() const {
  std::vector<std::string_view> behind;
  for (const cluster::SyncMember& member : rule_.counted) {
    const cluster::SyncAck* ack = FindAck(acks_, member);
    if (ack == nullptr || ack->offset <= gate_.committed()) behind.push_back(member.node.view());
  }
  if (!behind.empty()) {
    return fmt::format("no acknowledgement from {}, and no in-sync set without it is agreed",
                       fmt::join(behind, ", "));
  }
  return rule_.commits ? "this node's log is not synced"
                       : "no in-sync set with enough replicas is agreed";
}

Duration SyncReplication::Lag() const {
  for (const LagSample& sample : lag_) {
    if (sample.end > gate_.committed()) return node_.env().clock().Now() - sample.since;
  }
  return {};
}

bool SyncReplication::lagging() const {
  const int64_t max_lag_s = node_.state(0).options().durability_max_lag;
  return max_lag_s > 0 && Lag() + kLagMargin >= Duration::Seconds(max_lag_s);
}

std::string SyncReplication::InfoLines() const {
  // A set outlives the option until the voters have ended it.
  if (!on() && (!enabled_ || gate_.mode() == CommitGate::Mode::kPasses)) return "";
  return fmt::format(
      "{}sync_committed_offset:{}\r\nsync_lag_milliseconds:{}\r\nsync_clients_waiting:{}\r\n"
      "sync_uncommitted_errors:{}\r\n",
      info_source_ ? info_source_() : "", gate_.committed(), Lag().millis(), gate_.waiting(),
      gate_.failed());
}

}  // namespace norn::net
