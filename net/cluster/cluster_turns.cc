// Actions of the cluster that change this node's role or its keys. They wait until what runs here is over, and that may be a script of
// minutes: meanwhile the node goes on telling others that it lives, renews its lease, and votes.

#include <utility>
#include <variant>

#include "engine/base/check.h"
#include "engine/base/overloaded.h"
#include "engine/fiber/spawn.h"
#include "net/cluster/cluster.h"

namespace norn::net {

namespace action = cluster::member_action;
namespace input = cluster::input;

// So long such an action is waited for in its place, as if it took no time.
constexpr Duration kShortEvent = Duration::Millis(10);
constexpr Duration kLastCommit = Duration::Seconds(1);

void Cluster::DoParking(const cluster::MemberAction& next) {
  const auto turn = [&] {
    const bool short_wait =
        std::holds_alternative<action::BecomePrimary>(next) ||
        (turns_.empty() && node_.write_holds().AwaitEvents(Now() + kShortEvent));
    if (turns_.empty() && short_wait) return DoInTurn(next);
    turns_.push_back(next);
    if (turns_.size() == 1) SpawnFiber(node_.env().executor(), [this] { RunTurns(); });
  };
  std::visit(
      Overloaded{
          [this](const action::Save& save) { SaveInTurn(save.version); },
          [this](const action::PauseWrites&) { PauseWrites(); },
          [this](const action::ResumeWrites&) {
            ++pauses_;
            PublishRoutes();  // who was held back asks where to go
            replication_.HoldWrites(false);
            upstream_.Resume();
          },
          [&]<OneOf<action::Follow, action::BecomePrimary, action::DropSlots, action::DropAllKeys>
                  Turn>(const Turn&) { turn(); },
          []<OneOf<action::Send, action::Close, action::Connect, action::Log, action::Deliver> Now>(
              const Now&) { CHECK_MSG(false, "DoNow does these"); }},
      next);
}

void Cluster::RunTurns() {
  while (!turns_.empty() && !ended_) {
    node_.write_holds().AwaitEvents(Instant::Never());
    DoInTurn(turns_.front());
    turns_.pop_front();
    PublishFence();
    PublishRoutes();
  }
}

// A script may take longer than its node may be silent.
void Cluster::PauseWrites() {
  TellOpenSlots();  // the successor may have linked a moment ago
  replication_.HoldWrites(true);
  upstream_.Pause();
  const uint64_t pause = ++pauses_;
  const bool commits = replication_.sync().enabled();
  if (!commits && replication_.AwaitWrites(Now() + kShortEvent)) return TellWritesHeld();
  SpawnFiber(node_.env().executor(), [this, pause] {
    replication_.AwaitWrites(Instant::Never());
    // Replies that are still held leave before the successor drops its link.
    replication_.sync().AwaitCommitted(Now() + kLastCommit);
    if (pause != pauses_ || ended_) return;
    TellWritesHeld();
    Pump();
  });
}

void Cluster::TellWritesHeld() {
  member_.Do(input::WritesHeld{.data = Data(), .now = Now()});
  for (cluster::MemberAction& more : member_.TakeActions()) actions_.push_back(std::move(more));
}

void Cluster::DoInTurn(const cluster::MemberAction& next) {
  std::visit(
      Overloaded{[this](const action::Follow& follow) { Follow(follow); },
                 [this](const action::BecomePrimary&) { upstream_.Lead(); },
                 [this](const action::DropSlots& drop) {
                   DropSlots(cluster::ToSet(drop.slots), Spare::kImports);
                 },
                 [this](const action::DropAllKeys&) { DropAllKeys(); },
                 []<OneOf<action::Send, action::Close, action::Connect, action::Log,
                          action::Deliver, action::Save, action::PauseWrites, action::ResumeWrites>
                        Other>(const Other&) { CHECK_MSG(false, "these have no turn"); }},
      next);
}

void Cluster::Follow(const action::Follow& follow) {
  const bool tls = options().tls_replication;
  turning_ = true;
  open_slots_told_at_ = -1;
  // S6 of sync_keeper.h: another shard's data will replace this node's.
  if (!follow.same_shard) replication_.sync().data_id().Discard();
  replication_.ExpectPrimary(peers_, member_->view().self().primary.str());
  replication_.FollowOfShard(follow.ip, tls ? follow.tls_port : follow.port);
  if (!follow.same_shard) replication_.sync().data_id().Renew();
  turning_ = false;
}

void Cluster::FollowAtOtherPort() {
  if (follows_by_tls_ == options().tls_replication) return;
  follows_by_tls_ = options().tls_replication;
  const cluster::ClusterNode& self = member_->view().self();
  const cluster::ClusterNode* primary =
      self.is_primary() ? nullptr : member_->view().Find(self.primary);
  if (primary == nullptr || primary->endpoint.ip.empty()) return;
  actions_.push_back(action::Follow{.ip = primary->endpoint.ip,
                                    .port = primary->endpoint.port,
                                    .tls_port = primary->endpoint.tls_port,
                                    .same_shard = true});
  Pump();
}

}  // namespace norn::net
