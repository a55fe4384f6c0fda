#include "net/endpoint/push/feed_hub.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/config/node_timeout.h"
#include "engine/fiber/spawn.h"
#include "net/peer/login.h"
#include "net/wire/zero.h"

namespace norn::net::endpoint {
namespace {

constexpr Duration kFeedTick = Duration::Millis(100);
constexpr Duration kFeedPingEvery = Duration::Seconds(1);
constexpr Duration kFeedAnswerMax = Duration::Seconds(1);
constexpr Duration kFeedSureLagMax = Duration::Seconds(2);
constexpr Duration kFeedDoubtEvery = Duration::Seconds(1);
constexpr Duration kFeedBackoffMin = Duration::Millis(20);
constexpr Duration kFeedBackoffMax = Duration::Millis(500);

SlotSet SlotsOfNode(const MapNode* node) {
  SlotSet slots;
  if (node == nullptr) return slots;
  for (const SlotRange range : node->slots) slots.SetRange(range);
  return slots;
}

bool WantsPrefixes(const Wants::Counts& wants) {
  const auto first = wants.lower_bound({WantKind::kPrefix, ""});
  return first != wants.end() && first->first.kind == WantKind::kPrefix;
}

// Invalidations have their own rules (H1 to H3), so their channel does not count.
bool HearsOtherNodes(const Session& session) {
  if (!IsEndpointClient(session) || session.subscriptions == nullptr) return false;
  const Subscriptions& subscriptions = *session.subscriptions;
  return subscriptions.total() > subscriptions.channels.count("__redis__:invalidate");
}

}  // namespace

FeedHub::FeedHub(Hub& hub) : hub_(hub), confirmed_(hub.node().env().executor()) {
  hub.node().pubsub().wants().set_listener([this](const Want& want) {
    for (const auto& [id, peer] : peers_) {
      if (peer.link != nullptr) peer.link->Mark(want);
    }
  });
  hub.node().invalidations().set_relay(
      [this](const Invalidations::Relayed& relayed) { Relay(relayed); });
}

// ---- questions ----

std::vector<FeedHub::Answer> FeedHub::Ask(std::span<const std::string_view> args,
                                          const Among& among) {
  std::vector<Answer> answers;
  OnFiberAtZero(hub_.node().env().executor(), [&] { answers = AskHere(args, among); });
  return answers;
}

void FeedHub::Settle(const Among& among) {
  env::Executor& executor = hub_.node().env().executor();
  // By post also on executor 0: wants and pushes travel so, and must not be overtaken.
  OnExecutor(executor, 0, [] {});
  OnFiberAtZero(executor, [&] {
    AskHere(kFeedPing, among);
    Look();
    if (unconfirmed_ > 0) confirmed_.Wait(Now() + kFeedAnswerMax);
  });
  OnExecutor(executor, 0, [] {});
}

void FeedHub::SettleSubscriber(ClientId client) {
  env::Executor& executor = hub_.node().env().executor();
  OnExecutor(executor, 0, [] {});
  OnFiberAtZero(executor, [&] {
    for (auto& [id, peer] : peers_) {
      const MapNode& node = *map_->Find(id);
      if (peer.link != nullptr || node.health != cluster::Health::kUp || node.norn_level == 0)
        continue;
      peer.is_awaited = true;
      StartLink(node, peer);
    }
    const std::vector<Answer> answers = AskHere(kFeedPing, {});
    for (const auto& [id, peer] : peers_) {
      if (peer.link == nullptr || std::ranges::count(answers, id, &Answer::node) > 0) continue;
      CloseIfPublished(id, *peer.link, Now(), client);
    }
  });
  OnExecutor(executor, 0, [] {});
}

std::vector<FeedHub::Answer> FeedHub::AskHere(std::span<const std::string_view> args,
                                              const Among& among) {
  env::Executor& executor = hub_.node().env().executor();
  if (map_ == nullptr) SpawnFiber(executor, [this] { Run(); });
  if (map_ != hub_.shared_map()) Look();
  // A reply may come after the caller has left.
  struct Round {
    explicit Round(env::Executor& executor) : done(executor) {}
    std::vector<Answer> answers;
    size_t awaited = 0;
    WaitQueue done;
  };
  const auto round = std::make_shared<Round>(executor);
  const Instant now = Now();
  for (const auto& [id, peer] : peers_) {
    if (peer.link == nullptr || peer.link->Lag(now) >= kFeedAnswerMax) continue;
    if (!peer.link->ready() && peer.backoff != Duration() && !peer.is_awaited) continue;
    if (among && !among(id)) continue;
    ++round->awaited;
    peer.link->Send(args, [round, node = id](Reply* reply) {
      if (reply != nullptr && !reply->IsError())
        round->answers.push_back({node, std::move(*reply)});
      if (--round->awaited == 0) round->done.WakeAll();
    });
  }
  if (round->awaited > 0) round->done.Wait(now + kFeedAnswerMax);
  return std::exchange(round->answers, {});
}

void FeedHub::NoteReadsAt(const NodeId& node) {
  PostCall(hub_.node().env().executor(), 0, [this, node] {
    if (map_ == nullptr) return;
    if (map_ != hub_.shared_map()) Look();
    const auto peer = peers_.find(node);
    if (peer == peers_.end()) return;
    peer->second.may_have_readers = true;
    ++peer->second.reader_notes;
  });
}

void FeedHub::Relay(const Invalidations::Relayed& relayed) {
  Invalidations& invalidations = hub_.node().invalidations();
  const auto peer = peers_.find(NodeId::Parse(relayed.node).value_or(NodeId()));
  if (peer == peers_.end() || !peer->second.sure) {
    return invalidations.CloseRedirectsTo(relayed.node);
  }
  const std::string to = std::to_string(relayed.to.value);
  const std::string executor = std::to_string(relayed.executor);
  std::vector<std::string_view> args = {"PUBSUB._RELAY", "TELL", to, executor};
  args.insert(args.end(), relayed.keys.begin(), relayed.keys.end());
  peer->second.link->Send(args, [&invalidations, from = relayed.from](Reply* reply) {
    if (reply != nullptr && reply->text != "1") invalidations.BreakRedirect(from);
  });
}

// ---- subscribers ----

void FeedHub::CloseIfPublished(const NodeId& node, FeedLink& link, Instant since,
                               std::optional<ClientId> client) {
  constexpr std::array<std::string_view, 1> kNoWants = {"PUBSUB._WANT"};
  link.Send(kNoWants, [this, node, since, client](Reply* reply) {
    if (reply == nullptr || reply->IsNull()) return;
    // The reply's time on the way makes the last message seem later, never earlier.
    const Duration quiet = Duration::Micros(ParseInt64(reply->text).value_or(0));
    if (Now() - quiet >= since) CloseSubscribers(node, client);
  });
}

void FeedHub::CloseSubscribers(const NodeId& node, std::optional<ClientId> client) {
  if (!HasSubscribers()) return;
  SpawnFiber(hub_.node().env().executor(), [this, node, client] {
    NodeClients& clients = hub_.node().clients();
    const size_t closed = clients.Kill(
        [&](const ClientInfo& info) {
          const ClientId id = info.session.id;  // the copy has no subscriptions
          return client.value_or(id) == id &&
                 HearsOtherNodes(clients.registry(info.session.executor).Find(id)->session());
        },
        /*self=*/{});
    if (closed == 0) return;
    hub_.state().log.Notice(
        "Closed {} subscribers of the endpoint: they may have missed messages of node {}", closed,
        node.view());
  });
}

bool FeedHub::HasSubscribers() const {
  const Wants::Counts& wants = hub_.node().pubsub().wants().counts();
  return !wants.empty() && wants.begin()->first.kind <= WantKind::kShardChannel;
}

// ---- upkeep ----

void FeedHub::Run() {
  const bool abandoned = false;
  for (;;) {
    Look();
    hub_.AwaitMap(abandoned, Now() + kFeedTick);
  }
}

void FeedHub::LookSoon() {
  if (std::exchange(look_posted_, true)) return;
  PostCall(hub_.node().env().executor(), 0, [this] {
    look_posted_ = false;
    Look();
  });
}

void FeedHub::Look() {
  // A node that appears later may have published before this one knew it.
  const Instant gap_since = map_ == nullptr ? Instant::Never() : Instant::Past();
  Doubt doubt = AdoptMap();
  for (const MapNode& node : map_->nodes()) {
    if (node.id == map_->self()) continue;
    Peer& peer = peers_
                     .try_emplace(node.id, Peer{.link = nullptr,
                                                .doubted_at = Now(),
                                                .gap_since = gap_since,
                                                .tolerated_since = Now()})
                     .first->second;
    Tend(node, peer);
    doubt = std::max(doubt, Judge(node, peer));
  }
  DropCaches(doubt);
}

void FeedHub::DropCaches(Doubt doubt) {
  Invalidations& invalidations = hub_.node().invalidations();
  if (doubt == Doubt::kNone || !invalidations.has_endpoint_clients()) return;
  ++hub_.state().stats.endpoint.cache_drops;
  invalidations.InvalidateAll(/*at_replica=*/doubt == Doubt::kReadersOfReplicas);
}

FeedHub::Doubt FeedHub::AdoptMap() {
  const std::shared_ptr<const ClusterMap> before = std::exchange(map_, hub_.shared_map());
  if (before == nullptr || before == map_) return Doubt::kNone;
  Doubt doubt = Doubt::kNone;
  for (const MapNode& node : before->nodes()) {
    if (!node.primary.empty()) continue;
    const MapNode* const after = map_->Find(node.id);
    const SlotSet lost = SlotsOfNode(&node) - SlotsOfNode(after);
    const auto peer = peers_.find(node.id);
    const bool stops_importing = after != nullptr && !after->primary.empty() && node.holds_data &&
                                 peer != peers_.end() && MayImport(peer->second);
    if ((!lost.empty() || stops_importing) && !ConfirmRelease(node.id, lost)) {
      doubt = Doubt::kAll;  // H1
    }
  }
  for (auto peer = peers_.begin(); peer != peers_.end();) {
    if (map_->Find(peer->first) != nullptr) {
      ++peer;
      continue;
    }
    const MapNode& gone = *before->Find(peer->first);
    const std::shared_ptr<FeedLink>& link = peer->second.link;
    if (link != nullptr && (link->broke() || (link->ready() && !peer->second.sure)))
      CloseSubscribers(gone.id);  // H4
    if (link != nullptr) link->Close(absl::UnavailableError("it has left"));
    doubt = std::max(doubt, Judge(gone, peer->second));
    peer = peers_.erase(peer);
  }
  return doubt;
}

bool FeedHub::ConfirmRelease(const NodeId& owner, const SlotSet& slots) {
  Invalidations& invalidations = hub_.node().invalidations();
  if (!invalidations.has_endpoint_clients()) return false;
  if (owner == map_->self()) {
    ++unconfirmed_;
    SpawnFiber(hub_.node().env().executor(),
               [this, &invalidations, slots] { OnRelease(invalidations.AwaitRelease(slots)); });
    return true;
  }
  const MapNode* const node = map_->Find(owner);
  const auto peer = peers_.find(owner);
  if (node == nullptr || node->health != cluster::Health::kUp || peer == peers_.end() ||
      !peer->second.sure)
    return false;
  ++unconfirmed_;
  peer->second.may_have_readers = true;
  const uint64_t notes = ++peer->second.reader_notes;
  const std::string bytes = slots.ToBytes();
  const std::array<std::string_view, 3> args = {"PUBSUB._RELAY", "RELEASED", bytes};
  peer->second.link->Send(args, [this, notes, &asked = peer->second](Reply* reply) {
    if (reply != nullptr && asked.reader_notes == notes) asked.may_have_readers = false;
    OnRelease(reply != nullptr && !reply->IsError());
  });
  return true;
}

void FeedHub::OnRelease(bool confirmed) {
  if (!confirmed) DropCaches(Doubt::kAll);
  if (--unconfirmed_ == 0) confirmed_.WakeAll();
}

void FeedHub::Tend(const MapNode& node, Peer& peer) {
  const Instant now = Now();
  const int64_t timeout_ms = config::LongNodeTimeout(hub_.state().options()).millis();
  const bool is_ready = peer.link != nullptr && peer.link->ready();
  if (is_ready || node.norn_level == 0 || node.health == cluster::Health::kFailed) {
    peer.tolerated_since = now;
  } else if ((now - peer.tolerated_since - kFeedSureLagMax).millis() > timeout_ms) {
    peer.tolerated_since = now;
    CloseSubscribers(node.id);  // H6
  }
  if (peer.link == nullptr) {
    if (node.norn_level == 0) peer.gap_since = std::min(peer.gap_since, now);  // it may be upgraded
    if (now >= peer.retry_at && node.norn_level != 0) StartLink(node, peer);
    return;
  }
  FeedLink& link = *peer.link;
  // A node that only stalls loses no messages, so its link is kept as long as the cluster would wait for it.
  const Duration silence = std::min(link.Lag(now), now - link.heard_at());
  if ((silence - kFeedSureLagMax).millis() > timeout_ms) {
    link.Close(absl::DeadlineExceededError("it does not answer"));
  }
  TlsEndpoint& tls = hub_.around().tls;
  if (link.uses_tls() != tls.Secures(PeerLinkPurpose(tls))) {
    link.Close(absl::UnavailableError("TLS was switched"));
  }
  if (link.closed()) return EndLink(node, peer);
  if (link.ready()) {
    peer.backoff = Duration();
    peer.gap_since = Instant::Never();
  }
  if (link.idle() && now - peer.pinged_at >= kFeedPingEvery) {
    peer.pinged_at = now;
    link.Ping();
  }
}

void FeedHub::StartLink(const MapNode& node, Peer& peer) {
  peer.link = std::make_shared<FeedLink>(hub_.around(), node.id);
  peer.pinged_at = Now();
  peer.link->Start([this] { LookSoon(); });
  if (peer.gap_since == Instant::Never() || !HasSubscribers()) return;
  CloseIfPublished(node.id, *peer.link, peer.gap_since, /*client=*/std::nullopt);
}

void FeedHub::EndLink(const MapNode& node, Peer& peer) {
  const std::shared_ptr<FeedLink> link = std::exchange(peer.link, nullptr);
  const absl::Status& why = link->why_closed();
  if (link->broke()) CloseSubscribers(node.id);  // H4
  peer.gap_since = link->broke() ? Now() : std::min(peer.gap_since, link->heard_at());
  peer.is_new = peer.is_awaited = false;
  if (peer.backoff == Duration()) {
    ++hub_.state().stats.endpoint.lost_feeds;
    hub_.state().log.Verbose("The feed from node {} has ended: {}", node.id.view(), MessageOf(why));
  }
  if (!absl::IsUnavailable(why) && !absl::IsDeadlineExceeded(why)) {
    hub_.around().directory.Warn(fmt::format(
        "Clients of the endpoint get no shard messages and no notifications from node {}, and "
        "cannot cache its keys: {}",
        node.id.view(), MessageOf(why)));
  }
  // A node that returns should have its feed before it publishes.
  const bool hurries = HasSubscribers() && absl::IsUnavailable(why);
  peer.backoff =
      std::clamp(peer.backoff * 2, kFeedBackoffMin, hurries ? kFeedTick / 2 : kFeedBackoffMax);
  peer.retry_at = Now() + peer.backoff;
}

bool FeedHub::MayImport(const Peer& peer) const {
  return !peer.is_new && WantsPrefixes(hub_.node().pubsub().wants().counts());
}

FeedHub::Doubt FeedHub::Judge(const MapNode& node, Peer& peer) {
  const Instant now = Now();
  const bool sure =
      peer.link != nullptr && peer.link->ready() && peer.link->Lag(now) < kFeedSureLagMax;
  const bool turned = std::exchange(peer.sure, sure) != sure;
  if (turned && !sure) hub_.node().invalidations().CloseRedirectsTo(node.id.str());
  const bool is_replica = !node.primary.empty();
  const MapNode* const leader = is_replica ? map_->Find(node.primary) : &node;
  const bool has_readers = peer.may_have_readers || (leader != nullptr && !leader->slots.empty());
  const bool may_import = MayImport(peer);
  peer.is_new &= !sure;
  const bool may_serve = has_readers && node.health != cluster::Health::kFailed;
  const bool is_due = !sure && may_serve && now - peer.doubted_at >= kFeedDoubtEvery;  // H3
  const bool may_have_missed =
      turned && node.holds_data && (has_readers || is_replica || may_import);  // H2
  if (!may_have_missed && !is_due) return Doubt::kNone;
  peer.doubted_at = now;
  return is_replica && !peer.may_have_readers ? Doubt::kReadersOfReplicas : Doubt::kAll;
}

}  // namespace norn::net::endpoint
