#include "net/migration/move_durability.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "engine/fiber/spawn.h"
#include "net/peer/login.h"

namespace norn::net {
namespace {

constexpr std::string_view kPersistDurable = "DURABLE";
constexpr std::string_view kPersistSaving = "SAVING";
constexpr std::string_view kPersistBlocked = "BLOCKED";
constexpr std::string_view kPersistFailed = "IOERR ";
constexpr std::string_view kScopeAll = "ALL";
constexpr std::string_view kScopeImports = "IMPORTS";

// A reply waits this long for the save, which paces the requests.
constexpr Duration kPersistReplyWait = Duration::Millis(20);
constexpr Duration kPersistTimeout = Duration::Seconds(5);
// For replicas, and where the caller has little time.
constexpr Duration kPersistShortTimeout = Duration::Seconds(1);
constexpr Duration kReplicaCatchUpMax = Duration::Millis(500);
constexpr Duration kReceiverWaitMax = Duration::Seconds(60);
// After this long without an open slot, a reshard is considered finished.
constexpr Duration kMoveQuiet = Duration::Seconds(1);
constexpr Duration kConfirmRetry = Duration::Seconds(5);
constexpr Duration kLeaveRequestLasts = Duration::Seconds(5);

}  // namespace

// ---- the asking side ----

PersistRequest::PersistRequest(MigrationContext& context, TlsEndpoint& tls,
                               const cluster::NodeId& primary, std::string scope, Instant since)
    : context_(context),
      tls_(tls),
      scope_(std::move(scope)),
      since_(since),
      primary_{.id = primary} {
  for (const cluster::ClusterNode* node : context.view().ReplicasOf(primary)) {
    if (node != &context.view().self()) replicas_.push_back({.id = node->id});
  }
}

absl::StatusOr<bool> PersistRequest::Poll(Duration timeout) {
  blocked_ = false;
  if (!primary_.done) {
    if (absl::Status asked = Ask(primary_, timeout); !asked.ok()) return asked;
  }
  for (Peer& replica : replicas_) {
    if (replica.done) continue;
    const absl::Status asked = Ask(replica, std::min(timeout, kPersistShortTimeout));
    if (absl::IsDataLoss(asked)) return asked;
    replica.done |= !asked.ok();
  }
  return primary_.done && std::ranges::all_of(replicas_, &Peer::done);
}

absl::Status PersistRequest::Connect(Peer& peer, Instant deadline) {
  const std::optional<PeerNode> node = context_.peers.Find(peer.id.view());
  if (node && !node->norn) return absl::UnimplementedError("it is not a norn node");
  if (!node || (!node->up && &peer != &primary_)) return absl::UnavailableError("it has failed");
  if (peer.client.connected()) return absl::OkStatus();
  const Login login{.credentials = NodeCredentials(context_.options()), .kind = LinkKind::kSlots};
  auto client = DialPeer(tls_, context_.peers, *node, login, deadline);
  if (absl::IsUnauthenticated(client.status())) {
    return absl::UnimplementedError(client.status().message());
  }
  if (!client.ok()) return client.status();
  peer.client = *std::move(client);
  return absl::OkStatus();
}

absl::Status PersistRequest::Ask(Peer& peer, Duration timeout) {
  const Instant deadline = context_.Now() + timeout;
  if (absl::Status connected = Connect(peer, deadline); !connected.ok()) return connected;
  const Int64Text offset(offset_.value_or(0));
  const Int64Text age_ms(since_ == Instant::Never() ? 0 : (context_.Now() - since_).millis());
  const std::string_view args[] = {"CLUSTER", "SYNCSLOTS",   "PERSIST",
                                   scope_,    offset.view(), age_ms.view()};
  const std::optional<Reply> reply = AskPeer(peer.client, args, deadline);
  if (!reply) return absl::UnavailableError("it does not answer");
  const std::string& text = reply->text;
  if (text.starts_with(kPersistFailed)) {
    return absl::DataLossError(
        fmt::format("node {} {}", peer.id.view(), text.substr(kPersistFailed.size())));
  }
  for (const std::string_view lasting : {"ERR syntax", "ERR unknown", "NOPERM", "NOAUTH"}) {
    if (text.starts_with(lasting)) return absl::UnimplementedError(text);
  }
  const std::vector<std::string> fields = absl::StrSplit(text, ' ');
  const auto replied_offset = fields.size() == 2 ? ParseInt64(fields[1]) : std::nullopt;
  if (reply->IsError() || !replied_offset) return absl::UnavailableError(text);
  if (!offset_) offset_ = *replied_offset;
  peer.done = fields[0] == kPersistDurable;
  blocked_ |= fields[0] == kPersistBlocked;
  return absl::OkStatus();
}

// ---- the answering side ----

MoveDurability::MoveDurability(MigrationContext& context, TlsEndpoint& tls)
    : context_(context), tls_(tls) {
  persistence().SetSnapshotGuard(
      [this](const std::function<bool()>& cancelled) { return GuardSnapshot(cancelled); });
}

// PERSIST scope offset age-ms
void MoveDurability::OnPersist(const cluster::ClusterCall& call, bool importing) {
  const std::optional<int64_t> offset = ParseInt64(call.words[4]);
  const std::optional<int64_t> age_ms = ParseInt64(call.words[5]);
  if (!offset || !age_ms) return call.reply.Error(kSyntaxError);
  const bool primary = context_.view().self().is_primary();
  const Instant catch_up_by = context_.Now() + kReplicaCatchUpMax;
  while (!primary && persistence().keeps_files()) {
    const Replication::DataPosition position = context_.replication.Position();
    if (!position.link_up) return call.reply.Error("ERR this replica has no link to its primary");
    if (position.offset >= *offset) break;
    if (context_.Now() >= catch_up_by) return call.reply.Error("ERR this replica lags behind");
    context_.node.env().executor().Park(context_.Now() + Duration::Millis(1));
  }
  const Duration uptime = context_.Now() - context_.node.start_instant();
  if (primary && persistence().restarts_from_snapshot() && uptime.millis() < *age_ms) {
    return call.reply.Error(fmt::format("{}has restarted since keys moved there", kPersistFailed));
  }
  const bool open = importing || !context_.member()->slots().importing().empty();
  const auto scope = WordIs(call.words[3], "imports") && !open
                         ? Persistence::DurableScope::kRequested
                         : Persistence::DurableScope::kAll;
  const absl::StatusOr<bool> durable =
      persistence().PollDurable(call.session.id, scope, context_.Now() + kPersistReplyWait);
  if (!durable.ok()) {
    return call.reply.Error(
        fmt::format("{}cannot save: {}", kPersistFailed, MessageOf(durable.status())));
  }
  if (!*durable) awaited_until_ = context_.Now() + kPersistShortTimeout;
  const std::string_view state = *durable    ? kPersistDurable
                                 : guarding_ ? kPersistBlocked
                                             : kPersistSaving;
  call.reply.Simple(fmt::format("{} {}", state, context_.replication.stream().offset()));
}

// V3. The source's own timeout bounds the wait.
void MoveDurability::OnSyncLog(const cluster::ClusterCall& call) {
  persistence().RequestSave();
  context_.node.replication_host().SyncLog(Instant::Never());
  call.reply.Ok();
}

// V5. With synchronous replication the keys were committed before their replies.
void MoveDurability::OnSyncReplicas(const cluster::ClusterCall& call) {
  constexpr Duration kWaitMax = Duration::Millis(200);
  constexpr Duration kGivenUpFor = Duration::Seconds(3);
  Replication& replication = context_.replication;
  if (!replication.sync().enabled() && !replication.OnlineReplicas().empty() &&
      context_.Now() >= awaits_replicas_from_) {
    context_.node.journal().Settle();
    const std::string_view ping[] = {"PING"};
    if (replication.TellReplicas(ping, kWaitMax) == Replication::Told::kTooLate) {
      awaits_replicas_from_ = context_.Now() + kGivenUpFor;
    }
    if (!context_.MayWrite()) return call.reply.Error(kTargetMayBeReplaced);
  }
  call.reply.Ok();
}

// V2. In a reshard most slots fall into the pause between two saves, and do not wait.
bool MoveDurability::SaveBeforeSetSlot(const cluster::ClusterCall& call) {
  constexpr Duration kSetSlotWaitMax = Duration::Seconds(2);
  const SlotId slot{static_cast<uint16_t>(ParseUint64(call.words[2]).value_or(0))};
  const bool takes = WordIs(call.words[3], "node") &&
                     call.words[4] == context_.view().self().id.view() &&
                     context_.member()->slots().importing().contains(slot);
  if (!takes || !persistence().keeps_files() || !persistence().can_persist_now()) return true;
  const absl::StatusOr<bool> durable = persistence().PollDurable(
      call.session.id, Persistence::DurableScope::kAll, context_.Now() + kSetSlotWaitMax);
  if (durable.ok()) return true;
  call.reply.Error(
      fmt::format("ERR Can't save the keys of this slot: {}", MessageOf(durable.status())));
  return false;
}

void MoveDurability::OnRoutes() {
  NoteReceivers();
  const size_t importing = context_.member()->slots().importing().size();
  if (importing < std::exchange(importing_slots_, importing)) {
    persistence().RequestSave();  // V2
  }
  const cluster::Topology& view = context_.view();
  const bool same_shard = std::exchange(shard_, view.self().shard) == view.self().shard;
  // A replica's role may be known before its shard, and older nodes never tell their shard.
  const size_t members =
      std::max(view.MembersOf(shard_).size(), view.ReplicasOf(view.self().id).size() + 1);
  const bool shrunk = members < std::exchange(shard_members_, members);
  if (same_shard && shrunk && view.PrimaryOfShard(shard_) != nullptr) {
    persistence().RequestSave();  // V4
  }
}

void MoveDurability::Tick() {
  OnRoutes();  // not every change of membership changes the routes
  if (receivers_.empty() || confirming_ || context_.Now() < confirm_at_) return;
  confirming_ = true;
  SpawnFiber(context_.node.env().executor(), [this] {
    ConfirmFinishedMoves();
    confirming_ = false;
  });
}

// ---- the source's snapshot (V2) ----

void MoveDurability::NoteReceivers() {
  if (!persistence().restarts_from_snapshot()) return receivers_.clear();
  const Instant now = context_.Now();
  for (const auto& [slot, to] : context_.member()->slots().migrating()) {
    receivers_.try_emplace(to, Receiver{.since = now, .last_open = now}).first->second.last_open =
        now;
  }
}

// So that the next save, which may be the last before an exit, has no node to ask.
void MoveDurability::ConfirmFinishedMoves() {
  for (const auto& [id, receiver] : std::map(receivers_)) {
    if (context_.Now() - receiver.last_open < kMoveQuiet) continue;
    if (!Confirm(id, [this] { return context_.ended; }).ok()) {
      confirm_at_ = context_.Now() + kConfirmRetry;
    }
  }
}

bool MoveDurability::GuardSnapshot(const std::function<bool()>& cancelled) {
  if (receivers_.empty()) return true;
  guarding_ = true;
  bool confirmed = true;
  for (const auto& [id, receiver] : std::map(receivers_)) {
    const Instant began = context_.Now();
    const absl::Status status = Confirm(id, cancelled);
    if (cancelled()) break;
    const auto current = receivers_.find(id);
    if (status.ok() || current == receivers_.end()) continue;
    // One file for each outage: later snapshots have none of those keys.
    if (!std::exchange(current->second.kept_aside, true)) {
      confirmed = false;
      context_.log().Warning("Keys that moved to node {} may not be on its disk: {}", id.view(),
                             MessageOf(status));
    }
    NoteReceivers();
    if (const auto left = receivers_.find(id); left != receivers_.end()) {
      left->second.since = began;
      if (left->second.last_open < began) receivers_.erase(left);
    }
  }
  guarding_ = false;
  return confirmed;
}

absl::Status MoveDurability::Confirm(const cluster::NodeId& receiver,
                                     const std::function<bool()>& cancelled) {
  const auto known = receivers_.find(receiver);
  if (known == receivers_.end()) return absl::OkStatus();
  const Instant began = context_.Now();
  const cluster::Topology& view = context_.view();
  const cluster::ClusterNode* leader = view.Find(view.LeaderOfShardOf(receiver));
  if (leader != nullptr && !leader->is_primary()) leader = view.Find(leader->primary);
  if (leader != nullptr && leader != &view.self()) {
    if (leader->health == cluster::Health::kFailed) return absl::UnavailableError("it has failed");
    PersistRequest request(context_, tls_, leader->id, std::string(kScopeImports),
                           known->second.since);
    if (absl::Status status = AwaitReceiver(request, cancelled); !status.ok()) return status;
  }
  NoteReceivers();
  const auto confirmed = receivers_.find(receiver);
  if (confirmed == receivers_.end()) return absl::OkStatus();
  confirmed->second.since = began;
  confirmed->second.kept_aside = false;
  if (confirmed->second.last_open < began) receivers_.erase(confirmed);
  return absl::OkStatus();
}

absl::Status MoveDurability::AwaitReceiver(PersistRequest& request,
                                           const std::function<bool()>& cancelled) {
  const Instant began = context_.Now();
  while (!cancelled()) {
    const bool exits = context_.node.IsShuttingDown();
    if (context_.Now() - began > (exits ? kPersistTimeout : kReceiverWaitMax)) {
      return absl::DeadlineExceededError("its save takes too long");
    }
    const absl::StatusOr<bool> durable =
        request.Poll(exits ? kPersistShortTimeout : kPersistTimeout);
    if (absl::IsUnimplemented(durable.status())) {
      context_.peers.Warn(fmt::format(
          "Node {} cannot be asked to save the keys that moved there ({}): send it SAVE",
          request.primary().view(), MessageOf(durable.status())));
      return absl::OkStatus();
    }
    if (!durable.ok() || *durable) return durable.status();
    // Keys have moved in a circle, and each node's finished snapshot waits for the next one's.
    if (guarding_ && request.blocked() && context_.Now() < awaited_until_) return absl::OkStatus();
  }
  return absl::CancelledError("cancelled");
}

// ---- leaving a shard (V4) ----

std::string MoveDurability::WhyNotLeave() {
  const cluster::NodeId primary = context_.view().self().primary;
  const cluster::ClusterNode* const node = context_.view().Find(primary);
  if (!persistence().keeps_files() || node == nullptr || !node->owns_slots()) return {};
  if (!leave_ || leave_->primary() != primary || context_.Now() > leave_expires_) {
    leave_.emplace(context_, tls_, primary, std::string(kScopeAll));
  }
  // The controller retries a refused step, and the request continues meanwhile.
  const Instant until = context_.Now() + kPersistShortTimeout;
  absl::StatusOr<bool> durable = false;
  while (durable.ok() && !*durable && context_.Now() < until) {
    durable = leave_->Poll(kPersistShortTimeout);
  }
  leave_expires_ = context_.Now() + kLeaveRequestLasts;
  if (durable.ok() && !*durable) return "the other members of its shard are still saving";
  leave_.reset();
  if (!durable.ok() && !absl::IsUnimplemented(durable.status())) {
    return fmt::format("its shard has not saved: {}", MessageOf(durable.status()));
  }
  return context_.view().self().primary == primary ? "" : "it follows another primary";
}

}  // namespace norn::net
