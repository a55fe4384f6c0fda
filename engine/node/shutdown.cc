#include "engine/node/shutdown.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/partition/script_home.h"

namespace norn {
namespace {

constexpr Duration kTurn = Duration::Millis(10);
// Valkey: ends at once when the link of the last lagging replica breaks. Here it may come back and take the rest.
constexpr Duration kReturnWithin = Duration::Seconds(2);
// What a forced end leaves to short transactions, whose clients then get their replies.
constexpr Duration kForcedPatience = Duration::Millis(100);
// NOW waits for no replica, but FAILOVER beside it asks for one election.
constexpr Duration kHastyFailover = Duration::Seconds(1);
// What commands in flight get however hasty the end is, and what their errors get after that.
constexpr Duration kDrainMin = Duration::Seconds(1);
constexpr Duration kLastReplies = Duration::Millis(250);
constexpr Duration kDrainTurn = Duration::Millis(2);
constexpr Duration kToldAfter = Duration::Seconds(1);
// Beyond what a forced end may take for its replicas: more than a disk that fails is tried for.
constexpr Duration kStuckAfter = Duration::Seconds(5);

// A backup, or one half of a replica that copies over two connections.
bool WantsCopyOnly(const Replica& replica) {
  return replica.facts.snapshot_only || replica.facts.rdb_channel;
}

absl::Status Failed() { return absl::InternalError("Errors trying to SHUTDOWN. Check logs."); }

std::string AddressOf(const Replica& replica) {
  return fmt::format("{}:{}", replica.facts.ip(), replica.facts.listening_port);
}

}  // namespace

ShutdownSequence::ShutdownSequence(ExecutorState& state, Persistence& persistence, Hooks hooks)
    : state_(state),
      persistence_(persistence),
      hooks_(std::move(hooks)),
      outcome_(state.env.executor()) {}

absl::Status ShutdownSequence::Run(const ShutdownRequest& request) {
  if (under_way_) {
    Join(request);
    // Woken only when the node serves on. Where nothing is to be saved the end comes even if the one under way is stuck.
    const Instant stuck_at = request_.nosave ? Now() + StuckAfter() : Instant::Never();
    if (outcome_.Wait(stuck_at) == env::ParkResult::kWoken) return Failed();
    state_.log.Warning("The shutdown under way is stuck. Exit anyway.");
    hooks_.exit();
    return absl::OkStatus();
  }
  under_way_ = true;
  aborted_ = insisted_ = events_cut_ = false;
  request_ = request;
  state_.log.Warning(
      "User requested shutdown...{}",
      request.who.empty() ? "" : fmt::format(" (user request from '{}')", request.who));
  absl::Status prepared = LeaveCluster();
  if (prepared.ok()) prepared = DrainClients();
  if (prepared.ok()) {
    hooks_.hold_writes(true);
    prepared = Prepare();
  }
  if (prepared.ok()) {
    if (drain_ != nullptr) drain_->Close();
    state_.log.Warning("norn is now ready to exit, bye bye...");
    hooks_.exit();
    return prepared;
  }
  if (events_cut_) hooks_.stop_events(false);
  if (cluster_ != nullptr) cluster_->CallOff();
  hooks_.hold_writes(false);
  if (drain_ != nullptr) drain_->CallOff();
  hooks_.resume_feeds();
  under_way_ = false;
  outcome_.WakeAll();
  return prepared;
}

// E3
void ShutdownSequence::Join(const ShutdownRequest& request) {
  const bool was_forced = forced();
  insisted_ |= request.who.empty() && request.force;
  request_.now |= request.now;
  request_.force |= request.force;
  request_.nosave |= request.nosave;
  request_.save &= !request.nosave;
  if (forced() && !was_forced) state_.log.Warning("The shutdown under way is forced now.");
  if (saving_ && request_.nosave) persistence_.CancelSave().IgnoreError();
}

Duration ShutdownSequence::StuckAfter() const {
  const int64_t timeout_s = request_.now ? 0 : state_.options().shutdown_timeout;
  return Duration::Seconds(timeout_s) + kStuckAfter;
}

bool ShutdownSequence::Abort() {
  if (!under_way_) return false;
  aborted_ = true;
  if (saving_) persistence_.CancelSave().IgnoreError();
  state_.log.Notice("Shutdown manually aborted.");
  return true;
}

// E5
absl::Status ShutdownSequence::LeaveCluster() {
  cluster_took_ = Duration();
  if (cluster_ == nullptr) return absl::OkStatus();
  if (request_.safe && !request_.failover && !CheckSafe().ok()) return Failed();
  if (drain_ != nullptr) drain_->StopAccepting();
  const Instant began = Now();
  const Duration timeout = Duration::Seconds(request_.now ? 0 : state_.options().shutdown_timeout);
  const bool hasty = request_.failover && timeout == Duration();
  const Instant until = began + (hasty ? kHastyFailover : timeout);
  // A handover would pause writes until that script ends.
  cluster_->Begin(BusyText().empty() ? until : began, request_.failover);
  const Instant serves_until = hasty ? until : began + timeout / 2;
  deadline_ = until;
  const auto waits = [&] { return hasty ? cluster_->IsNeeded() : ClusterNeedsNode(); };
  for (bool told = false; !aborted_ && Now() < serves_until && waits();) {
    if (CutsScript()) break;
    if (Now() - began >= kToldAfter && !std::exchange(told, true)) {
      state_.log.Notice("Waiting until the cluster can do without this node before shutting down.");
    }
    state_.env.executor().Park(Now() + kTurn);
  }
  deadline_.reset();
  cluster_took_ = std::min(Now() - began, timeout);
  return aborted_ ? Failed() : absl::OkStatus();
}

bool ShutdownSequence::CutsScript() {
  const std::optional<RunningScript> script = state_.scripts->FindRunning();
  return script && forced() && script->took_ms >= kForcedPatience.millis();
}

// E6
absl::Status ShutdownSequence::DrainClients() {
  if (drain_ == nullptr) return absl::OkStatus();
  const Instant began = Now();
  const Duration timeout = Duration::Seconds(state_.options().shutdown_timeout);
  for (bool told = false; !aborted_ && drain_->Poll() > 0;) {
    const bool has_replicas = hooks_.stream() != nullptr && !hooks_.stream()->replicas().empty();
    const Duration share = (has_replicas ? timeout / 2 : timeout) - cluster_took_;
    const bool hasty = request_.now || insisted_ || CutsScript() || !BusyText().empty();
    deadline_ = began + (hasty ? kDrainMin : std::max(kDrainMin, share));
    if (Now() >= *deadline_) {
      state_.log.Warning("Not waiting any longer for the commands of endpoints.");
      break;
    }
    if (Now() - began >= kToldAfter && !std::exchange(told, true)) {
      state_.log.Notice("Waiting for the commands of endpoints before shutting down.");
    }
    state_.env.executor().Park(Now() + kDrainTurn);
  }
  for (const Instant until = Now() + kLastReplies;
       !aborted_ && drain_->PollLast() > 0 && Now() < until;) {
    state_.env.executor().Park(Now() + kDrainTurn);
  }
  deadline_.reset();
  cluster_took_ = std::min(cluster_took_ + (Now() - began), timeout);
  return aborted_ ? Failed() : absl::OkStatus();
}

absl::Status ShutdownSequence::CheckSafe() {
  if (cluster_ == nullptr || !cluster_->OwnsSlots()) return absl::OkStatus();
  state_.log.Warning("The shutdown is to be safe, and this node is a primary with slots. {}",
                     request_.force ? "Exit anyway." : "Can't exit.");
  return request_.force ? absl::OkStatus() : Failed();
}

bool ShutdownSequence::ClusterNeedsNode() {
  return cluster_ != nullptr && !request_.now && !events_cut_ && cluster_->IsNeeded();
}

absl::Status ShutdownSequence::Prepare() {
  if (absl::Status events = AwaitEvents(); !events.ok()) return events;
  PrimaryStream* const stream = hooks_.stream();
  target_ = stream == nullptr ? 0 : stream->offset();
  if (!NORN_PLANTED("stop-early")) Await();
  if (aborted_) return Failed();
  if (request_.safe && request_.failover && !CheckSafe().ok()) return Failed();
  ReportReplicas();
  if (cluster_ != nullptr && request_.failover && !events_cut_) cluster_->OrderValkeyFailover();
  hooks_.finish_feeds();
  if (cluster_ != nullptr) cluster_->End();
  if (events_cut_ && !request_.nosave) {
    state_.log.Warning("No snapshot is saved: it would hold half of what was cut.");
    request_.nosave = true;
    request_.save = false;
  }
  saving_ = true;
  const absl::Status safe = persistence_.BeforeExit(request_);
  saving_ = false;
  if (aborted_) return Failed();
  if (safe.ok()) return safe;
  const bool ends = request_.force || forced();
  state_.log.Warning("Errors trying to shut down the server: {}{}", MessageOf(safe),
                     ends ? ". Exit anyway." : "");
  return ends ? absl::OkStatus() : Failed();
}

// E4
absl::Status ShutdownSequence::AwaitEvents() {
  const Instant began = Now();
  bool told = false;
  while (!hooks_.await_writes(Now() + kTurn)) {
    if (aborted_) return Failed();
    const Duration waited = Now() - began;
    // Whoever sent a signal will kill the process next: better a script than the snapshot.
    const Duration patience = Duration::Seconds(state_.options().shutdown_timeout);
    const bool saves_first = request_.who.empty() && waited >= patience;
    const bool cuts = forced() && waited >= kForcedPatience;
    if ((saves_first || cuts) && !request_.nosave && KillReader()) continue;
    if (cuts) {
      state_.log.Warning("Scripts or transactions that still run are cut by the shutdown.");
      hooks_.stop_events(true);
      events_cut_ = true;
      return absl::OkStatus();
    }
    if (!request_.who.empty() && !forced()) {
      const std::string busy = BusyText();
      if (!busy.empty()) return absl::UnavailableError(busy);
    }
    if (!told && Now() - began >= kToldAfter) {
      told = true;
      state_.log.Warning(
          "Waiting for a script or transaction to end before shutting down. A second signal, or "
          "SHUTDOWN NOSAVE, cuts it.");
    }
  }
  return absl::OkStatus();
}

// A script that has only read can end as by SCRIPT KILL, and what is there is whole.
bool ShutdownSequence::KillReader() {
  const std::optional<RunningScript> running = state_.scripts->FindRunning();
  return running && state_.scripts->KillRunning(running->is_function) == ScriptKill::kKilled;
}

std::string ShutdownSequence::BusyText() {
  const std::optional<RunningScript> running = state_.scripts->FindRunning();
  const int64_t threshold_ms = state_.options().busy_reply_threshold;
  if (!running || threshold_ms <= 0 || running->took_ms < threshold_ms) return {};
  return std::string(
      norn::BusyText(running->is_function ? BusyWith::kFunction : BusyWith::kScript));
}

void ShutdownSequence::Await() {
  const Duration patience = Duration::Seconds(state_.options().shutdown_timeout) - cluster_took_;
  behind_.clear();
  const auto waits = [this] {
    return !request_.now &&
           (ReplicasAreBehind() || persistence_.first_log_pending() || ClusterNeedsNode());
  };
  if (patience <= Duration() || !waits()) return;
  if (!behind_.empty()) {
    state_.log.Notice("Waiting for replicas before shutting down.");
    RequestAcks();
  } else if (persistence_.first_log_pending()) {
    state_.log.Notice("Waiting for the first append only file before shutting down.");
  }
  deadline_ = Now() + patience;
  while (!aborted_ && Now() < *deadline_ && waits()) {
    state_.env.executor().Park(std::min(*deadline_, Now() + kTurn));
  }
  deadline_.reset();
}

// ---- replicas ----

void ShutdownSequence::RequestAcks() {
  PrimaryStream& stream = *hooks_.stream();
  // A failover waits for a replica that stands at the very end of the stream: nothing may come behind that.
  const bool failing_over = (state_.write_holds & static_cast<uint8_t>(WriteHold::kFailover)) != 0;
  if (!failing_over && !stream.following()) stream.AppendGetAck();
  // With that: the final snapshot will stand there, and only who has as much can resume behind it.
  target_ = stream.offset();
}

bool ShutdownSequence::HasAll(ClientId id, const Replica& replica) const {
  if (WantsCopyOnly(replica)) return replica.state == ReplicaState::kSnapshotDone;
  if (!replica.facts.acknowledges) return hooks_.stream()->Unread(id) == 0;
  return replica.acked >= target_;
}

bool ShutdownSequence::ReplicasAreBehind() {
  if (hooks_.stream() == nullptr) return false;
  const Instant now = Now();
  bool copying = false;
  for (const auto& [id, replica] : hooks_.stream()->replicas().all()) {
    const bool has_all = HasAll(ClientId{id}, replica);
    if (WantsCopyOnly(replica)) {
      copying |= !has_all;
    } else if (has_all) {
      behind_.erase(AddressOf(replica));
    } else {
      behind_[AddressOf(replica)] = {replica.facts, now};
    }
  }
  std::erase_if(behind_, [&](const auto& entry) {
    const Lagging& replica = entry.second;
    return now - replica.seen_at > kReturnWithin ||
           (cluster_ != nullptr && !cluster_->Awaits(replica.facts));
  });
  return copying || !behind_.empty();
}

void ShutdownSequence::ReportReplicas() {
  if (hooks_.stream() == nullptr || hooks_.stream()->replicas().empty()) return;
  const auto& replicas = hooks_.stream()->replicas().all();
  size_t in_sync = 0;
  for (const auto& [id, replica] : replicas) {
    if (HasAll(ClientId{id}, replica)) {
      ++in_sync;
      continue;
    }
    state_.log.Notice("Lagging replica {} reported offset {} behind primary, lag={}, state={}.",
                      AddressOf(replica), target_ - std::max<StreamOffset>(replica.acked, 0),
                      (Now() - replica.last_ack).millis() / 1000, ReplicaStateName(replica.state));
  }
  state_.log.Notice("{} of {} replicas are in sync when shutting down.", in_sync, replicas.size());
}

}  // namespace norn
