#include "net/cluster/action_runner.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "engine/base/check.h"
#include "engine/base/overloaded.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/names/features.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

// An action of the second queue is awaited in its place for this long, as if it took no time.
constexpr Duration kShortEvent = Duration::Millis(10);
constexpr Duration kLastCommit = Duration::Seconds(1);

// The endpoint's clients get shard messages by a feed, and since 0.8.0 also the messages of PUBLISH (engine/pubsub/feeds.h).
void DeliverFromBus(PubSub& pubsub, const cluster::member_action::Deliver& deliver) {
  const bool comes_by_feed = deliver.sharded || deliver.sender_level >= cluster::kProcessIdsLevel;
  pubsub.DeliverFromBus(deliver.sharded ? ChannelKind::kShardChannel : ChannelKind::kChannel,
                        deliver.channel, deliver.message,
                        comes_by_feed ? Hearers::kOfNormalPort : Hearers::kAll);
}

bool AnnouncesFailure(const cluster::MemberAction& queued) {
  const auto* const send = std::get_if<cluster::member_action::Send>(&queued);
  cluster::BusMessage message;
  if (send == nullptr || !cluster::DecodeBusMessage(send->bytes, message).ok()) return false;
  const auto* const body = std::get_if<cluster::NornBody>(&message.body);
  if (body == nullptr) return std::holds_alternative<cluster::Fail>(message.body);
  const std::optional<cluster::NornNews> news = cluster::DecodeNornNews(body->payload);
  return news && std::holds_alternative<cluster::Verdicts>(*news);
}

}  // namespace

namespace action = cluster::member_action;
namespace input = cluster::input;

bool ActionRunner::ChangesPrimary() const {
  const auto follows = [](const auto& next) {
    return std::holds_alternative<action::Follow>(next);
  };
  return turning_ || std::ranges::any_of(actions_, follows) || std::ranges::any_of(turns_, follows);
}

bool ActionRunner::WillDrop(SlotId slot) const {
  const auto drops_it = [slot](const cluster::MemberAction& next) {
    const auto* drop = std::get_if<action::DropSlots>(&next);
    return drop != nullptr && cluster::ToSet(drop->slots).Contains(slot);
  };
  return std::ranges::any_of(actions_, drops_it) || std::ranges::any_of(turns_, drops_it);
}

void ActionRunner::Pump() {
  // A log line waits only for a save of its own event: an earlier one may hang.
  bool saves = false;
  for (cluster::MemberAction& next : context_.member.TakeActions()) {
    const auto* const save = std::get_if<action::Save>(&next);
    saves |= save != nullptr && save->durable;
    if (const auto* log = std::get_if<action::Log>(&next);
        log != nullptr && saving_since_ && !saves) {
      Write(*log);
    } else if (!LeavesAhead(next)) {
      actions_.push_back(std::move(next));
    }
  }
  if (context_.member->next_at() <= context_.Now() + parts_.tick) parts_.timer.WakeAll();
  parts_.routes.PublishFence();
  // A replaced primary redirects reads at once, even while an earlier save is under way.
  if (saving_since_ && context_.state().routes.is_primary &&
      !context_.member->view().self().is_primary())
    parts_.routes.PublishRoutes();
  if (acting_) return parts_.bus.Flush();
  while (!actions_.empty() && DoNow(actions_.front())) actions_.pop_front();
  parts_.bus.Flush();
  parts_.routes.PublishRoutes();
  if (actions_.empty()) return;
  acting_ = true;
  SpawnFiber(context_.node.env().executor(), [this] { RunActions(); });
}

void ActionRunner::CarryOut() {
  Pump();
  while (acting() && !context_.ended)
    parts_.saver.AwaitProgress(context_.Now() + Duration::Millis(1));
  parts_.saver.AwaitSaved(context_.member->file_versions().durable);
  parts_.routes.PublishRoutes();
}

// A2 of member.h.
bool ActionRunner::LeavesAhead(const cluster::MemberAction& next) {
  const auto* send = std::get_if<action::Send>(&next);
  if (!saving_since_ || send == nullptr) return false;
  const Duration patience = context_.member->options().topology.node_timeout / 2;
  const bool alive = send->turn == action::Send::Turn::kSignOfLife;
  if (alive && context_.Now() - *saving_since_ < patience && !links_behind_.contains(send->link)) {
    return DoNow(next);
  }
  NoteBehind(next);
  return false;
}

void ActionRunner::NoteBehind(const cluster::MemberAction& behind) {
  const auto* send = std::get_if<action::Send>(&behind);
  if (send != nullptr && send->turn == action::Send::Turn::kIntroduces) {
    links_behind_.insert(send->link);
  }
}

void ActionRunner::SaveInTurn(uint64_t version) {
  links_behind_.clear();
  for (const cluster::MemberAction& behind : actions_) NoteBehind(behind);
  const Instant began = context_.Now();
  saving_since_ = began;
  parts_.saver.AwaitSaved(version);
  saving_since_.reset();
  // Receivers obey a FAIL unchecked, and its node may be back by now. If it is not, they find that out themselves.
  if (context_.Now() - began > context_.member->options().topology.node_timeout)
    std::erase_if(actions_, AnnouncesFailure);
}

void ActionRunner::RunActions() {
  while (!actions_.empty() && !context_.ended) {
    const cluster::MemberAction next = std::move(actions_.front());
    actions_.pop_front();
    if (!DoNow(next)) {
      parts_.bus.Flush();
      DoParking(next);
    }
    parts_.routes.PublishFence();
    parts_.routes.PublishRoutes();
  }
  parts_.bus.Flush();
  acting_ = false;
  if (context_.loaded) context_.migrations.imports().OnRoutes();
}

bool ActionRunner::DoNow(const cluster::MemberAction& next) {
  const auto now = Overloaded{
      [this](const action::Send& send) {
        parts_.bus.Send(send.link, send.bytes, BusSendBytesMax(context_.state()));
        return true;
      },
      [this](const action::Close& close) {
        parts_.bus.Close(close.link);
        return true;
      },
      [this](const action::Connect& connect) {
        const Duration patience = context_.member->options().topology.node_timeout;
        const bool is_member = context_.member->view().Find(connect.node) != nullptr;
        parts_.bus.Connect(connect.node, is_member, connect.ip, connect.bus_port, patience);
        return true;
      },
      [this](const action::Log& log) {
        Write(log);
        return true;
      },
      [this](const action::Save& save) {
        parts_.saver.Save(save);
        return !save.durable || parts_.saver.saved_version() >= save.version;
      },
      [this](const action::Deliver& deliver) {
        DeliverFromBus(context_.node.pubsub(), deliver);
        return true;
      },
      []<OneOf<action::Follow, action::BecomePrimary, action::PauseWrites, action::ResumeWrites,
               action::DropSlots, action::DropAllKeys>
             Parking>(const Parking&) { return false; }};
  return std::visit(now, next);
}

void ActionRunner::DoParking(const cluster::MemberAction& next) {
  const auto turn = [&] {
    const auto* const drop = std::get_if<action::DropSlots>(&next);
    const bool may_save =
        drop != nullptr && !parts_.terms.TakenWithoutKeys(cluster::ToSet(drop->slots)).empty();
    const bool short_wait = std::holds_alternative<action::BecomePrimary>(next) ||
                            (turns_.empty() && context_.loaded && !may_save &&
                             context_.node.write_holds().AwaitEvents(context_.Now() + kShortEvent));
    if (turns_.empty() && short_wait && context_.loaded) return DoInTurn(next);
    turns_.push_back(next);
    if (turns_.size() == 1) SpawnFiber(context_.node.env().executor(), [this] { RunTurns(); });
  };
  std::visit(
      Overloaded{
          [this](const action::Save& save) { SaveInTurn(save.version); },
          [this](const action::PauseWrites&) { PauseWrites(); },
          [this](const action::ResumeWrites&) {
            ++pauses_;
            parts_.routes.PublishRoutes();  // who was held back asks where to go
            context_.replication.HoldWrites(false);
            context_.upstream.Resume();
          },
          [&]<OneOf<action::Follow, action::BecomePrimary, action::DropSlots, action::DropAllKeys>
                  Turn>(const Turn&) { turn(); },
          []<OneOf<action::Send, action::Close, action::Connect, action::Log, action::Deliver> Now>(
              const Now&) { CHECK_MSG(false, "DoNow does these"); }},
      next);
}

void ActionRunner::RunTurns() {
  while (!context_.loaded && !context_.ended) parts_.timer.Wait(Instant::Never());
  while (!turns_.empty() && !context_.ended) {
    context_.node.write_holds().AwaitEvents(Instant::Never());
    DoInTurn(turns_.front());
    turns_.pop_front();
    parts_.routes.PublishFence();
    parts_.routes.PublishRoutes();
  }
}

// A script may take longer than its node may be silent.
void ActionRunner::PauseWrites() {
  parts_.slot_orders.TellOpenSlots();  // the successor may have linked a moment ago
  context_.replication.HoldWrites(true);
  context_.upstream.Pause();
  const uint64_t pause = ++pauses_;
  const bool commits = context_.replication.sync().enabled();
  if (!commits && context_.replication.AwaitWrites(context_.Now() + kShortEvent))
    return TellWritesHeld();
  SpawnFiber(context_.node.env().executor(), [this, pause] {
    context_.replication.AwaitWrites(Instant::Never());
    // Replies that are still held leave before the successor drops its link.
    context_.replication.sync().AwaitCommitted(context_.Now() + kLastCommit);
    if (pause != pauses_ || context_.ended) return;
    TellWritesHeld();
    Pump();
  });
}

void ActionRunner::TellWritesHeld() {
  context_.member.Do(input::WritesHeld{.data = context_.wiring.Data(), .now = context_.Now()});
  for (cluster::MemberAction& more : context_.member.TakeActions())
    actions_.push_back(std::move(more));
}

void ActionRunner::DoInTurn(const cluster::MemberAction& next) {
  std::visit(
      Overloaded{[this](const action::Follow& follow) { Follow(follow); },
                 [this](const action::BecomePrimary&) { context_.upstream.Lead(); },
                 [this](const action::DropSlots& drop) {
                   const cluster::SlotSet slots = cluster::ToSet(drop.slots);
                   if (parts_.terms.SetAsideIfTaken(slots))
                     parts_.dropper.DropSlots(slots, SlotDropper::Spare::kImports);
                 },
                 [this](const action::DropAllKeys&) { parts_.dropper.DropAllKeys(); },
                 []<OneOf<action::Send, action::Close, action::Connect, action::Log,
                          action::Deliver, action::Save, action::PauseWrites, action::ResumeWrites>
                        Other>(const Other&) { CHECK_MSG(false, "these have no turn"); }},
      next);
}

void ActionRunner::Follow(const action::Follow& follow) {
  const bool tls = context_.options().tls_replication;
  turning_ = true;
  parts_.slot_orders.OnFollow();
  context_.migrations.OnFollow();
  // S6 of sync_keeper.h: another shard's data will replace this node's.
  if (!follow.same_shard) context_.replication.sync().data_id().Discard();
  context_.replication.ExpectPrimary(parts_.peers, context_.member->view().self().primary.str());
  context_.replication.FollowOfShard(follow.ip, tls ? follow.tls_port : follow.port);
  if (!follow.same_shard) context_.replication.sync().data_id().Renew();
  turning_ = false;
}

void ActionRunner::FollowAtOtherPort() {
  if (follows_by_tls_ == context_.options().tls_replication) return;
  follows_by_tls_ = context_.options().tls_replication;
  const cluster::ClusterNode& self = context_.member->view().self();
  const cluster::ClusterNode* primary =
      self.is_primary() ? nullptr : context_.member->view().Find(self.primary);
  if (primary == nullptr || primary->endpoint.ip.empty()) return;
  actions_.push_back(action::Follow{.ip = primary->endpoint.ip,
                                    .port = primary->endpoint.port,
                                    .tls_port = primary->endpoint.tls_port,
                                    .same_shard = true});
  Pump();
}

void ActionRunner::Write(const action::Log& log) {
  env::Logger& to = context_.state().log;
  switch (log.level) {
    case action::Log::Level::kDebug:
      return to.Debug("{}", log.line);
    case action::Log::Level::kVerbose:
      return to.Verbose("{}", log.line);
    case action::Log::Level::kNotice:
      return to.Notice("{}", log.line);
    case action::Log::Level::kWarning:
      return to.Warning("{}", log.line);
  }
}

}  // namespace norn::net
