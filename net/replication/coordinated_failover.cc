#include "net/replication/coordinated_failover.h"

#include <algorithm>

#include "engine/base/check.h"

namespace norn::net {
namespace {

// 100 years. A longer timeout never expires; it could overflow the deadline.
constexpr int64_t kFailoverTimeoutMaxMs = int64_t{100} * 365 * 24 * 3600 * 1000;

bool AllRebuild(const ReplicaTable& replicas) {
  return std::ranges::all_of(replicas.all(),
                             [](const auto& entry) { return entry.second.rebuilding; });
}

}  // namespace

std::string_view CoordinatedFailover::Begin(const FailoverRequest& request, Instant now) {
  CHECK(!active());
  if (replicas_.empty()) return "-ERR FAILOVER requires connected replicas.";
  if (request.force && (request.timeout_ms == 0 || request.host.empty())) {
    return "-ERR FAILOVER with force option requires both a timeout and target HOST and IP.";
  }
  if (!request.host.empty()) {
    const Replica* target = replicas_.FindByAddress(request.host, request.port);
    if (target == nullptr) return "-ERR FAILOVER target HOST and PORT is not a replica.";
    if (target->state != ReplicaState::kOnline) {
      return "-ERR FAILOVER target replica is not online.";
    }
    if (target->rebuilding) return "-ERR FAILOVER target replica is rebuilding its search indexes.";
  } else if (AllRebuild(replicas_)) {
    return "-ERR FAILOVER has no target: all replicas are rebuilding their search indexes.";
  }
  state_ = State::kWaitForSync;
  request_ = request;
  const bool expires = request.timeout_ms > 0 && request.timeout_ms <= kFailoverTimeoutMaxMs;
  deadline_ = expires ? now + Duration::Millis(request.timeout_ms) : Instant::Never();
  return {};
}

CoordinatedFailover::Decision CoordinatedFailover::Step(StreamOffset end, Instant now) {
  CHECK(waits_for_sync());
  CHECK(!HasExpired(now));
  using Kind = Decision::Kind;
  const bool to_any = request_.host.empty();
  const Replica* const target = FindSyncedTarget(end);
  // No replica may connect during a failover, so one that has left never catches up.
  const bool left =
      to_any ? replicas_.empty() : replicas_.FindByAddress(request_.host, request_.port) == nullptr;
  if (left && !request_.force) return {Kind::kAbort, "The replica has disconnected"};
  // A replica may say so only after the command. Writes must not wait for its rebuild.
  if (to_any ? AllRebuild(replicas_) : target != nullptr && target->rebuilding) {
    return {Kind::kAbort, "The replica is rebuilding its search indexes"};
  }
  if (target == nullptr && now < deadline_) return {};
  state_ = State::kInProgress;
  if (target == nullptr) return {Kind::kFollow, "time out exceeded"};
  request_.host = target->facts.ip();
  request_.port = target->facts.listening_port;
  return {Kind::kFollow, "is synced"};
}

void CoordinatedFailover::Revert() {
  CHECK(in_progress());
  state_ = State::kReverting;
}

const Replica* CoordinatedFailover::FindSyncedTarget(StreamOffset end) const {
  if (!request_.host.empty()) {
    const Replica* const named = replicas_.FindByAddress(request_.host, request_.port);
    return named != nullptr && named->acked == end ? named : nullptr;
  }
  // Valkey: it also chooses a replica with replica-priority 0 while there are others.
  const bool has_promotable = std::ranges::any_of(replicas_.all(), [](const auto& entry) {
    return entry.second.promotable && entry.second.state == ReplicaState::kOnline &&
           entry.second.acked >= 0;
  });
  for (const ClientId id : replicas_.CaughtUp(end)) {
    const Replica* const replica = replicas_.Find(id);
    if (!replica->rebuilding && (replica->promotable || !has_promotable)) return replica;
  }
  return nullptr;
}

std::string_view CoordinatedFailover::StateName() const {
  switch (state_) {
    case State::kNone:
      return "no-failover";
    case State::kWaitForSync:
      return "waiting-for-sync";
    case State::kInProgress:
    case State::kReverting:
      break;
  }
  return "failover-in-progress";
}

}  // namespace norn::net
