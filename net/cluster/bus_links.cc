#include "net/cluster/bus_links.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/status.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/fiber/spawn.h"
#include "net/wire/accept_loop.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

using cluster::LinkFacts;
using cluster::LinkId;
using cluster::NodeId;

constexpr size_t kReadBytes = 64 * 1024;
// A PUBLISH may carry what a client may send.
constexpr size_t kMessageBytesMax = size_t{1} << 30;
// The member ends the links of nodes that it knows. Nothing else would end one whose host died before it said who it is.
constexpr env::KeepAlive kIncomingKeepAlive{.idle_s = 20};

// One link in so many is renewed at a time, four times in a node timeout.
constexpr size_t kRenewedShare = 10;

}  // namespace

// Lives on the stack of the fiber that reads it.
struct BusLinks::Link {
  Link(BusLinks& bus, LinkId id, BusStream made)
      : bus(bus),
        id(id),
        stream(std::move(made.stream)),
        output(bus.env_.executor(), *stream),
        facts{HostOfAddress(stream->PeerAddress()), HostOfAddress(stream->LocalAddress())},
        proven(made.peer.id),
        secret(std::move(made.peer.secret)),
        partial(std::move(made.peer.unread)) {
    bus.links_[id] = this;
  }
  ~Link() { bus.links_.erase(id); }
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  BusLinks& bus;
  const LinkId id;
  std::unique_ptr<env::Stream> stream;
  Output output;
  const LinkFacts facts;
  const NodeId proven;  // empty, as the next: it has not logged in
  const std::string secret;
  std::string partial;  // of a message that is not complete
  std::string dialled;  // the address of an outgoing link
  bool fresh = true;    // nothing has come yet
  bool closed = false;  // by Close
};

BusLinks::BusLinks(env::Env& env, env::Logger& log, TlsEndpoint& tls, ClusterLogins& logins,
                   BusOwner& owner)
    : env_(env),
      log_(log),
      logins_(logins),
      door_(env, tls, logins),
      owner_(owner),
      scratch_(kReadBytes) {}

BusLinks::~BusLinks() = default;

absl::Status BusLinks::Listen(const std::string& address, int backlog) {
  auto listener = env_.network().Listen(address, env::ListenOptions{.backlog = backlog});
  if (!listener.ok()) return listener.status();
  listeners_.push_back(*std::move(listener));
  SpawnFiber(env_.executor(), [this, raw = listeners_.back().get()] { AcceptLoop(raw); });
  return absl::OkStatus();
}

void BusLinks::StopListening() {
  for (const auto& listener : listeners_) listener->Close();
}

void BusLinks::CloseAll() {
  door_.CloseAll();
  for (const auto& [id, link] : links_) {
    link->closed = true;
    link->stream->Close();
  }
}

void BusLinks::DropAll() {
  for (const auto& [id, link] : links_) link->stream->Close();
}

void BusLinks::AcceptLoop(env::Listener* listener) {
  const auto serve = [this](std::unique_ptr<env::Stream> accepted) {
    SpawnFiber(env_.executor(), [this, stream = std::move(accepted)]() mutable {
      std::optional<BusStream> admitted = door_.Accept(std::move(stream));
      if (!admitted) return;
      admitted->stream->SetKeepAlive(kIncomingKeepAlive);
      Link link(*this, NextId(), *std::move(admitted));
      owner_.OnAccepted(link.id, link.facts);
      Serve(link);
    });
  };
  RunAcceptLoop(env_, *listener, serve, [this](const absl::Status& why) {
    log_.Warning("Error accepting a cluster bus connection: {}", MessageOf(why));
  });
  std::erase_if(listeners_, [listener](const auto& own) { return own.get() == listener; });
}

void BusLinks::Connect(const NodeId& node, bool is_member, const std::string& ip, uint16_t port,
                       Duration patience) {
  const Attempt attempt{++last_attempt_, AddressText(ip, port)};
  if (is_member) attempts_[node] = attempt;
  SpawnFiber(env_.executor(), [this, node, is_member, patience, attempt] {
    auto stream =
        door_.Connect(attempt.address, is_member ? node : NodeId(), env_.clock().Now() + patience);
    if (is_member) {
      const auto found = attempts_.find(node);
      if (found == attempts_.end() || found->second.number != attempt.number) return;  // given up
      attempts_.erase(found);
    }
    if (!stream.ok()) {
      if (absl::IsFailedPrecondition(stream.status())) {
        log_.Verbose("Cluster bus: {}", MessageOf(stream.status()));
      }
      return owner_.OnConnectFailed(node, absl::IsUnavailable(stream.status()));
    }
    Link link(*this, NextId(), *std::move(stream));
    link.dialled = attempt.address;
    if (!logins_.IsCurrent(link.secret)) RenewInTime();
    owner_.OnConnected(node, link.id, link.facts);
    Serve(link);
  });
}

void BusLinks::GiveUpOldAddresses(const cluster::Topology& view) {
  std::vector<NodeId> moved;
  for (const auto& [id, attempt] : attempts_) {
    const cluster::ClusterNode* const node = view.Find(id);
    if (node == nullptr || node->endpoint.ip.empty()) continue;
    if (AddressText(node->endpoint.ip, node->endpoint.bus_port) != attempt.address)
      moved.push_back(id);
  }
  for (const NodeId& id : moved) {
    attempts_.erase(id);
    owner_.OnConnectFailed(id, /*refused=*/false);
  }
}

void BusLinks::Serve(Link& link) {
  owner_.OnLinkCount(1);
  // The secrets may have changed during its login.
  if (!logins_.Admits(link.secret)) link.stream->Close();
  while (ReadSome(link)) {
  }
  owner_.OnLinkCount(-1);
  const bool tell = !link.closed;
  link.closed = true;
  link.stream->Close();
  if (tell) owner_.OnLinkDown(link.id);
  link.output.AwaitEnd();
}

bool BusLinks::ReadSome(Link& link) {
  // The scratch is shared: no buffer while this fiber is parked.
  if (!link.stream->Read({}, Instant::Never()).ok() || link.closed) return false;
  const env::IoResult read = link.stream->Read(scratch_, Instant::Past());
  if (read.code == env::IoCode::kDeadline) return true;
  if (!read.ok()) return false;
  std::string_view bytes(scratch_.data(), read.bytes);
  if (!link.partial.empty()) {
    link.partial.append(bytes);
    std::string whole = std::move(link.partial);
    std::string_view rest = whole;
    if (!TakeMessages(link, rest)) return false;
    whole.erase(0, whole.size() - rest.size());
    link.partial = std::move(whole);
  } else {
    // What is left over is kept before anything else can use the scratch: nothing parks on the way.
    if (!TakeMessages(link, bytes)) return false;
    link.partial.assign(bytes);
  }
  if (link.partial.empty()) {
    link.partial.shrink_to_fit();
  } else {
    owner_.OnBytes(link.id);
  }
  return !link.closed;
}

// Leaves in `bytes` what is not a whole message yet. False: the link ends.
bool BusLinks::TakeMessages(Link& link, std::string_view& bytes) {
  while (!bytes.empty()) {
    if (link.fresh && link.proven.empty() && bytes.starts_with(cluster::kLoginSignature)) {
      if (bytes.size() < cluster::kLoginFrameBytes) return true;
      if (!TakeLoginFrame(link, bytes.substr(0, cluster::kLoginFrameBytes))) return false;
      bytes.remove_prefix(cluster::kLoginFrameBytes);
      continue;
    }
    const absl::StatusOr<size_t> needed = cluster::NextBusMessageBytes(bytes, kMessageBytesMax);
    if (!needed.ok()) {
      log_.Warning("Bad message length or signature received from {} on the cluster bus: {}",
                   link.facts.peer_ip, MessageOf(needed.status()));
      return false;
    }
    if (bytes.size() < *needed) return true;
    const std::string_view whole = bytes.substr(0, *needed);
    const absl::Status decoded = cluster::DecodeBusMessage(whole, message_);
    bytes.remove_prefix(*needed);
    link.fresh = false;
    if (!decoded.ok()) {
      log_.Debug("Message on the cluster bus from {} ignored: {}", link.facts.peer_ip,
                 MessageOf(decoded));
      continue;
    }
    if (!link.proven.empty() && message_.header && message_.header->sender != link.proven) {
      log_.Verbose("Cluster bus link to {} closed: its node has another id now",
                   link.facts.peer_ip);
      return false;
    }
    traffic_.received.Add(whole);
    owner_.OnMessage(link.id, message_, whole);
    if (link.closed) return false;
  }
  return true;
}

// On a link that this node began or accepted without a login. False: the link ends.
bool BusLinks::TakeLoginFrame(Link& link, std::string_view bytes) {
  using Step = cluster::LoginFrame::Step;
  link.fresh = false;
  const std::optional<cluster::LoginFrame> frame = cluster::DecodeLoginFrame(bytes);
  if (!frame) return false;
  if (frame->step == Step::kHello || frame->step == Step::kRequired) {
    logins_.NoteRefused(AddressText(link.facts.peer_ip, 0), kOnlyPeerHasSecret);
  }
  if (frame->step != Step::kHello && frame->step != Step::kOffer) return false;
  Send(link.id, cluster::EncodeLoginFrame({.step = Step::kNoSecret}), 0);
  return true;
}

void BusLinks::OnSecrets() {
  for (const auto& [id, link] : links_) {
    if (!logins_.Admits(link->secret)) link->stream->Close();
  }
  if (CountLinksToRenew() > 0) RenewInTime();
}

size_t BusLinks::CountLinksToRenew() const {
  return static_cast<size_t>(std::ranges::count_if(
      links_, [this](const auto& entry) { return !logins_.IsCurrent(entry.second->secret); }));
}

void BusLinks::RenewInTime() {
  if (std::exchange(renewing_, true)) return;
  SpawnFiber(env_.executor(), [this] {
    std::vector<LinkId> due;
    for (size_t own = 0;;) {
      env_.executor().Park(env_.clock().Now() +
                           std::max(logins_.node_timeout() / 4, cluster::kConnectRetry));
      if (due.empty()) {
        own = 0;
        for (const auto& [id, link] : links_) {
          own += link->dialled.empty() ? 0 : 1;
          if (!link->dialled.empty() && !logins_.IsCurrent(link->secret)) due.push_back(id);
        }
        if (due.empty()) break;
      }
      for (size_t n = std::max<size_t>(own / kRenewedShare, 1); n > 0 && !due.empty(); --n) {
        Renew(due.back());
        due.pop_back();
      }
    }
    renewing_ = false;
  });
}

// Breaks the link if a trial shows that the next one will have the current secret. Parks.
void BusLinks::Renew(LinkId id) {
  auto found = links_.find(id);
  if (found == links_.end() || logins_.IsCurrent(found->second->secret)) return;
  const std::string address = found->second->dialled;
  const absl::StatusOr<BusStream> trial =
      door_.Connect(address, found->second->proven, env_.clock().Now() + logins_.node_timeout());
  found = links_.find(id);
  if (found == links_.end() || !trial.ok() || trial->peer.secret.empty()) return;
  if (logins_.IsCurrent(trial->peer.secret)) found->second->stream->Close();
}

void BusLinks::Send(LinkId id, std::string_view bytes, size_t pending_max) {
  const auto found = links_.find(id);
  if (found == links_.end() || found->second->closed) return;
  Link& link = *found->second;
  traffic_.sent.Add(bytes);
  outgoing_.Append(bytes);
  const bool sent = link.output.Send(outgoing_);
  outgoing_.Clear();
  if (sent && (pending_max == 0 || link.output.pending_bytes() <= pending_max)) return;
  if (sent) {
    ++dropped_by_limit_;
    log_.Warning("Cluster bus link to {} closed: {} bytes unsent exceed cluster-link-sendbuf-limit",
                 link.facts.peer_ip, link.output.pending_bytes());
  }
  link.stream->Close();  // the reading fiber tells the owner
}

void BusLinks::Close(LinkId id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  found->second->closed = true;
  found->second->stream->Close();
}

size_t BusLinks::PendingBytes(LinkId id) const {
  const auto found = links_.find(id);
  return found == links_.end() ? 0 : found->second->output.pending_bytes();
}

size_t BusLinks::BufferBytes(LinkId id) const {
  const auto found = links_.find(id);
  return found == links_.end() ? 0 : found->second->output.capacity_bytes();
}

ClusterLinks BusLinks::Totals() const {
  ClusterLinks totals{.count = links_.size(), .buffer_bytes = 0};
  for (const auto& [id, link] : links_) totals.buffer_bytes += link->output.capacity_bytes();
  return totals;
}

}  // namespace norn::net
