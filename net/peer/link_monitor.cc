#include "net/peer/link_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/fiber/spawn.h"
#include "net/peer/login.h"

namespace norn::net {
namespace {

// TCP recovers from a shorter interruption before the probes would end.
constexpr Duration kLatePing = Duration::Seconds(1);
// Endpoints ping, and replicas acknowledge, once a second. The probes span more than that.
constexpr Duration kProbePause = Duration::Millis(250);
constexpr int kSilentProbesMax = 6;
constexpr Duration kProbeTimeout = Duration::Seconds(2);
// No client has this id, so every thread of the node looks for it.
constexpr std::string_view kProbeCommand[] = {"CLIENT", "LIST", "ID", "9223372036854775807"};

}  // namespace

// The watches of one executor.
class LinkMonitor::Watches {
 public:
  Watches(ExecutorState& state, TlsEndpoint& tls, PeerDirectory& directory)
      : state_(state), tls_(tls), directory_(directory) {}

  void Add(LinkWatch* watch) { peers_[watch->node_].watches.push_back(watch); }

  void Remove(LinkWatch* watch) {
    const auto found = peers_.find(watch->node_);
    CHECK(found != peers_.end());
    std::erase(found->second.watches, watch);
    if (found->second.watches.empty() && !found->second.checking) peers_.erase(found);
  }

  void OnReached(const std::string& id, bool was_silent) {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return;
    Peer& peer = found->second;
    if (was_silent) peer.silence_ended = Now();
    for (LinkWatch* const watch : peer.watches) {
      if (!std::exchange(watch->suspect_, true)) watch->silent_probes_ = 0;
    }
    if (std::exchange(peer.checking, true)) return;
    try {
      SpawnFiber(state_.env.executor(), [this, id, &peer] { CheckSuspects(id, peer); });
    } catch (const std::bad_alloc&) {
      peer.checking = false;  // the links keep their own timeouts
    }
  }

 private:
  struct Peer {
    std::vector<LinkWatch*> watches;
    Instant silence_ended = Instant::Past();
    bool checking = false;  // a fiber runs CheckSuspects
  };

  Instant Now() { return state_.env.clock().Now(); }

  // Runs until no link to the node is suspect. Parks.
  void CheckSuspects(const std::string& id, Peer& peer) {
    RespClient probe;
    while (std::ranges::any_of(peer.watches, &LinkWatch::suspect_)) {
      const std::optional<PeerNode> node = directory_.Find(id);
      if (!node) break;
      const BusNews news{.node = *node, .silence_ended = peer.silence_ended};
      if (FindSilent(peer, news).empty()) {
        probe.Close();
      } else if (Probe(*node, probe) && CloseDead(peer, news)) {
        directory_.Warn(fmt::format(
            "Closed a link to node {} that stayed silent after the node was reachable again.", id));
      }
      const Instant until = Now() + kProbePause;
      while (Now() < until) state_.env.executor().Park(until);
    }
    probe.Close();
    peer.checking = false;
    if (peer.watches.empty()) peers_.erase(id);
  }

  // Returns the suspect links that expect input. The count of the other links begins anew.
  static std::vector<LinkWatch*> FindSilent(Peer& peer, const BusNews& news) {
    std::vector<LinkWatch*> silent;
    for (LinkWatch* const watch : peer.watches) {
      if (watch->suspect_ && watch->hooks_.expects_input(news)) {
        silent.push_back(watch);
      } else {
        watch->silent_probes_ = 0;
      }
    }
    return silent;
  }

  // Counts an answered probe against each silent link. Returns true if it has closed one.
  static bool CloseDead(Peer& peer, const BusNews& news) {
    bool closed = false;
    for (LinkWatch* const watch : FindSilent(peer, news)) {
      if (++watch->silent_probes_ < kSilentProbesMax) continue;
      watch->suspect_ = false;
      watch->hooks_.close();
      closed = true;
    }
    return closed;
  }

  // Tells whether the node answers on another connection. If the user may not send the command, the refusal counts as an answer.
  bool Probe(const PeerNode& node, RespClient& probe) {
    if (NORN_PLANTED("busy-loses-link")) return true;
    if (node.busy || node.asked_at <= Now() - kLatePing) return false;
    const Instant deadline = Now() + kProbeTimeout;
    if (!probe.connected()) {
      const Login login{.credentials = NodeCredentials(state_.options()), .kind = LinkKind::kQuery};
      absl::StatusOr<RespClient> dialed = DialPeer(tls_, directory_, node, login, deadline);
      if (!dialed.ok()) return false;
      probe = *std::move(dialed);
    }
    const std::optional<Reply> reply = AskPeer(probe, kProbeCommand, deadline);
    return reply && !(reply->IsError() && reply->text.starts_with("BUSY"));
  }

  ExecutorState& state_;
  TlsEndpoint& tls_;
  PeerDirectory& directory_;
  std::map<std::string, Peer> peers_;  // by node id
};

LinkMonitor::LinkMonitor(Node& node, TlsEndpoint& tls, PeerDirectory& directory)
    : executor_(node.env().executor()), directory_(directory) {
  for (uint32_t i = 0; i < node.executor_count(); ++i)
    watches_.push_back(std::make_shared<Watches>(node.state(i), tls, directory));
}

LinkMonitor::~LinkMonitor() = default;

void LinkMonitor::OnBusConnected(const std::string& node) {
  const auto found = contacts_.find(node);
  if (found != contacts_.end()) found->second.reconnected = true;
}

void LinkMonitor::Tick(Instant now) {
  CHECK(executor_.Current() == 0);
  for (auto entry = contacts_.begin(); entry != contacts_.end();) {
    const std::optional<PeerNode> node = directory_.Find(entry->first);
    if (node) Update(*node, entry->second, now);
    const bool is_forgotten = !node && entry->second.was_known;
    entry = is_forgotten ? contacts_.erase(entry) : std::next(entry);
  }
}

void LinkMonitor::Update(const PeerNode& node, Contact& contact, Instant now) {
  contact.was_known = true;
  if (node.busy) return;
  const bool is_late = node.asked_at <= now - kLatePing;
  contact.was_silent |= is_late;
  if (!contact.reconnected && !contact.was_silent) return;
  // The interruption ends with the answer to the ping that waits now.
  if (is_late || contact.interrupted_ping == Instant::Never())
    contact.interrupted_ping = node.asked_at;
  if (node.asked_at != Instant::Never() && node.asked_at == contact.interrupted_ping) return;
  const bool was_silent = std::exchange(contact, {.was_known = true}).was_silent;
  if (NORN_PLANTED("links-ignore-bus")) return;
  for (uint32_t i = 0; i < watches_.size(); ++i) {
    PostCall(executor_, i,
             [this, i, id = node.id, was_silent] { watches_[i]->OnReached(id, was_silent); });
  }
}

LinkWatch::LinkWatch(LinkMonitor& monitor, std::string node, Hooks hooks)
    : watches_(monitor.watches_[monitor.executor_.Current()]),
      node_(std::move(node)),
      hooks_(std::move(hooks)) {
  watches_->Add(this);
  PostCall(monitor.executor_, 0, [&monitor, id = node_] { monitor.contacts_.try_emplace(id); });
}

LinkWatch::~LinkWatch() { watches_->Remove(this); }

}  // namespace norn::net
