#include "net/endpoint/hub.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "engine/config/node_timeout.h"
#include "net/endpoint/link.h"

namespace norn::net::endpoint {
namespace {

// Between two attempts to connect to a node, however many clients wait for it.
constexpr Duration kDialPause = Duration::Millis(50);
// Then an older node is asked again: it may have been upgraded.
constexpr Duration kOlderFor = Duration::Seconds(10);

}  // namespace

Hub::Hub(const Surroundings& around, uint32_t executor)
    : around_(around),
      state_(around.node.state(executor)),
      map_(std::make_shared<ClusterMap>()),
      is_first_(executor == 0),
      map_changed_(state_.env.executor()),
      stop_called_off_(state_.env.executor()) {}

Hub::~Hub() = default;

Duration Hub::timeout() const {
  const config::Options& options = state_.options();
  if (options.endpoint_timeout != 0) return Duration::Millis(options.endpoint_timeout);
  return config::LongNodeTimeout(options) * 2 + Duration::Seconds(5);
}

bool Hub::IsOlder(const NodeId& node) const {
  const auto found = peers_.find(node);
  return found != peers_.end() && state_.env.clock().Now() < found->second.older_until;
}

void Hub::set_stop_phase(StopPhase phase) {
  CHECK(phase == StopPhase::kNone || phase >= stop_phase_);
  stop_phase_ = phase;
  if (!stopping()) stop_called_off_.WakeAll();
}

void Hub::FinishIncomingLinks(bool all_answered) {
  CHECK(stop_phase_ == StopPhase::kClosing);
  for (Outbox* const outbox : incoming_links_) {
    outbox->Finish(FrameType::kStatus, kChecksRightsOfParts | (all_answered ? kHasStopped : 0),
                   OwnStatus().Encode());
  }
}

void Hub::Adopt(std::shared_ptr<const ClusterMap> map, const OwnerStatus& own) {
  outages_.OnMap(*map_, *map);
  map_ = std::move(map);
  own_ = own;
  WatchOwners();
  map_changed_.WakeAll();
  LinkToReplicas();
}

OwnerStatus Hub::OwnStatus() const {
  return {own_.life, own_.follows, state_.options().availability_zone, own_.lacks_link};
}

std::optional<OwnerStatus> Hub::AskStatus(const NodeId& node) {
  if (node == map_->self()) return own_;
  Peer& peer = peers_[node];
  if (state_.env.clock().Now() < peer.older_until) return std::nullopt;
  Connect(node, peer);
  if (!peer.link->up()) return std::nullopt;
  peer.link->outbox().AddFrame(FrameType::kPing, 0);
  return peer.link->status();
}

void Hub::Run() {
  for (;;) {
    state_.env.executor().Park(state_.env.clock().Now() + kLinkTick);
    Tick();
  }
}

void Hub::Tick() {
  for (auto& [id, peer] : peers_) {
    if (peer.link != nullptr) peer.link->Tick(map_->Find(id));
  }
  std::erase_if(peers_, [this](const auto& peer) { return map_->Find(peer.first) == nullptr; });
  std::erase_if(plain_links_, [this](const std::weak_ptr<Link>& weak) {
    const std::shared_ptr<Link> link = weak.lock();
    if (link != nullptr) link->Tick(map_->Find(link->node()));
    return link == nullptr;
  });
  WatchOwners();
  LinkToReplicas();
}

// Commands that fail at once open no link, so only these links can show that an outage is over.
void Hub::WatchOwners() {
  const Instant now = state_.env.clock().Now();
  const config::Options& options = state_.options();
  const bool probes_all = is_first_ && (options.endpoint_only || options.endpoint_port != 0 ||
                                        options.endpoint_read_port != 0);
  for (const MapNode* owner : map_->shards()) {
    if (owner->id == map_->self()) continue;
    const Link* const link = UpLink(owner->id);
    if (link != nullptr && link->answers()) {
      outages_.OnReached(owner->id);
      continue;
    }
    if (owner->health != cluster::Health::kUp) {
      outages_.OnUnreachable(*owner, now);
    } else if (link != nullptr) {
      outages_.OnSilent(owner->id, now);
    }
    const bool probes =
        owner->health == cluster::Health::kFailed
            ? IsGivenUp(owner->id)
            : outages_.SilentSince(owner->id) || (probes_all && !IsOlder(owner->id));
    if (probes) Connect(owner->id, peers_[owner->id]);
  }
}

bool Hub::IsGivenUp(const NodeId& node) const {
  const Instant until = outages_.WaitUntil(*map_, node, timeout());
  return until != Instant::Never() && state_.env.clock().Now() >= until;
}

bool Hub::IsDown(const MapNode& node) const {
  return (node.health == cluster::Health::kFailed || IsGivenUp(node.id)) &&
         UpLink(node.id) == nullptr;
}

void Hub::NoteUnreachable(const NodeId& node) {
  const MapNode* const owner = map_->Find(node);
  if (owner == nullptr || owner->slots.empty()) return;
  outages_.OnUnreachable(*owner, state_.env.clock().Now());
}

// Only its link tells a replica's zone, and whether it has data.
void Hub::LinkToReplicas() {
  if (state_.options().endpoint_read_port == 0) return;
  const Instant now = state_.env.clock().Now();
  for (const MapNode& node : map_->nodes()) {
    if (node.primary.empty() || node.id == map_->self()) continue;
    if (node.health != cluster::Health::kUp) continue;
    Peer& peer = peers_[node.id];
    if (now >= peer.older_until) Connect(node.id, peer);
  }
}

void Hub::Connect(const NodeId& node, Peer& peer) {
  if (peer.link != nullptr && !peer.link->ended()) return;
  const Instant at = std::max(state_.env.clock().Now(), peer.next_dial);
  peer.next_dial = at + kDialPause;
  peer.link = std::make_shared<Link>(*this, node, std::nullopt);
  peer.link->Start(at);
}

std::shared_ptr<Link> Hub::LinkTo(const NodeId& node, const Context& plain) {
  Peer& peer = peers_[node];
  if (state_.env.clock().Now() >= peer.older_until) {
    Connect(node, peer);
    return peer.link;
  }
  const auto link = std::make_shared<Link>(*this, node, plain);
  plain_links_.push_back(link);
  link->Start(Instant::Past());
  return link;
}

void Hub::NoteOlder(const NodeId& node) {
  peers_[node].older_until = state_.env.clock().Now() + kOlderFor;
  outages_.OnReached(node);
}

void Hub::DropLinks() {
  for (auto& [id, peer] : peers_) {
    if (peer.link != nullptr) peer.link->Close();
  }
  for (const std::weak_ptr<Link>& weak : plain_links_) {
    if (const std::shared_ptr<Link> link = weak.lock()) link->Close();
  }
}

const Link* Hub::UpLink(const NodeId& node) const {
  const auto found = peers_.find(node);
  if (found == peers_.end() || found->second.link == nullptr) return nullptr;
  return found->second.link->up() ? found->second.link.get() : nullptr;
}

int Hub::RankAsReader(const MapNode& replica, bool primary_is_away) const {
  const bool is_self = replica.id == map_->self();
  const Link* const link = is_self ? nullptr : UpLink(replica.id);
  if (!is_self && (link == nullptr || replica.health != cluster::Health::kUp)) return 0;
  const OwnerStatus& status = is_self ? own_ : link->status();
  if (status.follows.empty() || (status.lacks_link && !primary_is_away)) return 0;
  if (is_self) return 3;
  return status.zone == state_.options().availability_zone ? 2 : 1;
}

const MapNode& Hub::ReaderOf(const MapNode& primary, uint64_t spread, bool primary_is_away) const {
  primary_is_away |= primary.health != cluster::Health::kUp;
  absl::InlinedVector<const MapNode*, 8> best;
  int best_rank = 1;
  for (const MapNode* replica : map_->ReplicasOf(primary)) {
    const int rank = RankAsReader(*replica, primary_is_away);
    if (rank > best_rank) best.clear();
    best_rank = std::max(best_rank, rank);
    if (rank == best_rank) best.push_back(replica);
  }
  return best.empty() ? primary : *best[spread % best.size()];
}

}  // namespace norn::net::endpoint
