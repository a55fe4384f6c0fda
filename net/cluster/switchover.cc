#include "net/cluster/switchover.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/one_line.h"
#include "engine/base/status.h"

namespace norn::net {
namespace {

constexpr int64_t kSwitchoverTimeoutMs = 5000;
constexpr int64_t kSwitchoverTimeoutMaxMs = int64_t{24} * 3600 * 1000;
constexpr Duration kSwitchoverPoll = Duration::Millis(1);
// The target answers the link only once it has its lease as a writer.
constexpr Duration kTargetPoll = Duration::Millis(20);
constexpr std::string_view kLeadsNoMore = "a failover of this shard has begun";

}  // namespace

Switchover::Switchover(const Parts& parts, const FailoverRequest& request)
    : parts_(parts),
      target_{.host = request.host, .port = request.port},
      timeout_(Duration::Millis(request.timeout_ms == 0
                                    ? kSwitchoverTimeoutMs
                                    : std::min(request.timeout_ms, kSwitchoverTimeoutMaxMs))),
      deadline_(Now() + timeout_) {
  CHECK(!target_.host.empty());
}

std::string Switchover::Run() {
  const bool follows = parts_.upstream.is_set();
  if (follows && (record().server != target_ || !record().at_endpoint)) {
    return "-ERR FAILOVER is not valid while this shard replicates another server.";
  }
  constexpr std::string_view kMayPromote[] = {"REPLCONF", "SWITCHOVER", "?"};
  TermsProbe probe(parts_.node, parts_.tls, target_);
  const absl::StatusOr<ToldTerms> target = probe.AskTerms(deadline_);
  const absl::Status status =
      target.ok() ? probe.Ask(kMayPromote, deadline_).status() : target.status();
  std::string why;
  if (!status.ok()) {
    why = fmt::format("asking the target failed ({})", OnOneLine(MessageOf(status)));
  } else if (!follows) {
    why = Begin(*target);
  } else if (target->role == ToldTerms::Role::kFollows) {
    if (!record().hands_over)
      return "-ERR This shard is the standby. Send FAILOVER TO to its source.";
    why = RelinkReplicas();  // W3
  }
  if (why.empty()) return Follow();
  parts_.node.state(0).log.Warning("The switchover to {} has stopped: {}.", TextOfUpstream(target_),
                                   why);
  return fmt::format("-ERR The switchover has stopped: {}. {}", why,
                     parts_.upstream.is_set() ? "This shard may take no writes. Repeat the command."
                                              : "This shard remains the source.");
}

std::string Switchover::Begin(const ToldTerms& target) {
  if (!parts_.upstream.Leads()) return std::string(kLeadsNoMore);
  const std::string_view standby = target.history.shard();
  const bool streams = parts_.replication.standbys().FindStreaming(standby) != nullptr;
  if (target.role != ToldTerms::Role::kFollows || !streams ||
      target.id != parts_.replication.stream().lineage().id()) {
    return "the target is not a standby that streams from this shard";
  }
  std::string why = MissingReplica(0);
  // A standby that is far behind catches up while clients still write.
  if (why.empty()) why = AwaitStandby(standby);
  if (!why.empty()) return why;

  parts_.node.state(0).log.Notice("Switchover to {}: holding writes.", TextOfUpstream(target_));
  parts_.node.write_holds().Hold(WriteHold::kSwitchover, true);
  why = HoldAndStore(target.history);
  if (why.empty()) return why;  // Follow ends the hold
  TakeAddressBack();
  parts_.node.write_holds().Hold(WriteHold::kSwitchover, false);
  return why;
}

std::string Switchover::HoldAndStore(const TermHistory& standby) {
  Replication& replication = parts_.replication;
  if (!replication.AwaitWrites(deadline_)) return "a write or a script is still running";
  replication.RequestAcks();
  if (!replication.sync().AwaitCommitted(deadline_)) return "the last writes are not committed";
  std::string why = AwaitStandby(standby.shard());
  // The address ends the in-sync set, after which any replica may be elected.
  if (why.empty()) why = AwaitReplicas();
  if (!why.empty()) return why;
  const absl::Status saved = replication.upstream().Update([&](UpstreamRecord& next) {
    if (!parts_.upstream.Leads()) return;
    next = {.server = target_, .at_endpoint = true, .hands_over = true, .source = standby};
  });
  if (!saved.ok()) return fmt::format("the address could not be saved: {}", MessageOf(saved));
  return record().hands_over ? RelinkReplicas() : std::string(kLeadsNoMore);
}

std::string Switchover::Await(absl::FunctionRef<std::string()> obstacle) {
  for (;;) {
    if (!parts_.upstream.Leads()) return std::string(kLeadsNoMore);
    std::string why = obstacle();
    if (why.empty() || Now() >= deadline_) return why;
    parts_.node.env().executor().Park(Now() + kSwitchoverPoll);
  }
}

std::string Switchover::AwaitStandby(std::string_view standby) {
  parts_.replication.RequestAcks();
  const StreamOffset end = parts_.replication.stream().offset();
  return Await([&] {
    const Replica* const feed = parts_.replication.standbys().FindStreaming(standby);
    if (feed == nullptr || feed->acked < end) return "the standby has not caught up in time";
    if (feed->rebuilding) return "the standby is rebuilding its search indexes";
    return feed->leaving ? "the standby's primary is shutting down" : "";
  });
}

std::string Switchover::MissingReplica(StreamOffset offset) {
  const cluster::Topology& view = parts_.cluster.member()->view();
  for (const cluster::ClusterNode* member : view.MembersOf(view.self().shard)) {
    const auto is_current = [&](const auto& entry) {
      return entry.second.facts.member == member->id.view() && entry.second.acked >= offset;
    };
    if (member == &view.self() ||
        std::ranges::any_of(parts_.replication.stream().replicas().all(), is_current)) {
      continue;
    }
    return fmt::format("replica {} is not linked, is behind, or runs norn 0.7.0",
                       member->id.view());
  }
  return {};
}

std::string Switchover::AwaitReplicas() {
  const StreamOffset end = parts_.replication.stream().offset();
  return Await([&] { return MissingReplica(end); });
}

// A link that was closed by U2 acknowledges nothing more, but its feed may still be listed.
std::string Switchover::RelinkReplicas() {
  parts_.replication.DisconnectMembers();
  std::string why = AwaitReplicas();
  if (!why.empty()) return why;
  parts_.cluster.CarryOut();
  return {};
}

// W2. A node that has stepped down learns the record of its successor.
void Switchover::TakeAddressBack() {
  const auto take_back = [this](UpstreamRecord& next) {
    if (parts_.cluster.member()->view().self().is_primary()) next = {};
  };
  parts_.replication.upstream().Update(take_back).IgnoreError();  // logged
  parts_.cluster.CarryOut();
  if (parts_.upstream.Leads()) parts_.upstream.Lead();
}

std::string Switchover::Follow() {
  Replication& replication = parts_.replication;
  const bool leads = parts_.upstream.Leads() && record().server == target_;
  if (leads && !replication.standby().is_active()) {
    replication.FollowOutside(target_.host, target_.port, "a switchover");
  }
  if (leads && record().hands_over) replication.standby().RequestTakeover();
  parts_.cluster.CarryOut();
  parts_.node.write_holds().Hold(WriteHold::kSwitchover, false);

  deadline_ = Now() + timeout_;
  Instant retry_at = Now();
  const std::string why = Await([&] {
    if (replication.standby().is_active() && replication.role().link_up()) return "";
    if (Now() >= retry_at) {
      replication.RetryLinkSoon();
      retry_at = Now() + kTargetPoll;
    }
    return "the target has not confirmed it in time";
  });
  if (!why.empty()) {
    return fmt::format(
        "-ERR The switchover is unfinished: {}. This shard takes no writes. Repeat the command.",
        why);
  }
  parts_.node.state(0).log.Notice("Switchover to {}: this shard is the standby now.",
                                  TextOfUpstream(target_));
  return "+OK";
}

}  // namespace norn::net
