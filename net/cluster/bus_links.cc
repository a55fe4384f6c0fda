#include "net/cluster/bus_links.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/status.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/member/link.h"
#include "engine/cluster/names/features.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/wait_queue.h"
#include "net/wire/accept_loop.h"
#include "net/wire/address_text.h"
#include "net/wire/output.h"

namespace norn::net {
namespace {

using cluster::LinkFacts;
using cluster::LinkId;
using cluster::NodeId;

constexpr size_t kReadBytes = 64 * 1024;
// The member ends the links of nodes that it knows. Nothing else would end one whose host died before it said who it is.
constexpr env::KeepAlive kIncomingKeepAlive{.idle_s = 20};

// One link in so many is renewed at a time, four times in a node timeout.
constexpr size_t kRenewedShare = 10;
// A link keeps a buffer of up to this size for its next messages.
constexpr size_t kQueuedBytesKept = 256;

// Refused nodes beyond this number are not logged.
constexpr size_t kOldNodesLoggedMax = 1000;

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
        input(std::move(made.peer.unread)),
        closing(bus.env_.executor()) {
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
  std::string secret;
  std::string input;                   // that is no whole message yet
  ByteBuffer queued;                   // until Flush
  std::string dialled;                 // the address of an outgoing link
  std::optional<uint16_t> norn_level;  // of the peer, once it has sent a full header
  bool fresh = true;                   // nothing has come yet
  bool ended = false;                  // it passes no more messages
  bool closed = false;                 // by Close
  WaitQueue closing;
};

BusLinks::BusLinks(env::Env& env, TlsEndpoint& tls, BusEvents& events)
    : env_(env),
      events_(events),
      door_(env, tls, settings_,
            [&events](std::string_view address, std::string_view why) {
              events.OnLoginRefused(std::string(address), std::string(why));
            }),
      scratch_(kReadBytes) {}

BusLinks::~BusLinks() = default;

absl::Status BusLinks::Listen(const std::string& address, int backlog) {
  auto listener = env_.network().Listen(address, env::ListenOptions{.backlog = backlog});
  if (listener.ok()) listeners_.push_back(*std::move(listener));
  return listener.status();
}

void BusLinks::StartAccepting() {
  for (const auto& listener : listeners_)
    SpawnFiber(env_.executor(), [this, raw = listener.get()] { AcceptLoop(*raw); });
}

void BusLinks::CloseAll() {
  for (const auto& listener : listeners_) listener->Close();
  door_.CloseAll();
  for (const auto& [id, link] : links_) Close(id);
}

void BusLinks::DropAll() {
  Flush();
  for (const auto& [id, link] : links_) End(*link);
}

void BusLinks::Drop(LinkId id) {
  if (const auto found = links_.find(id); found != links_.end()) End(*found->second);
}

void BusLinks::AcceptLoop(env::Listener& listener) {
  const auto serve = [this](std::unique_ptr<env::Stream> accepted) {
    events_.AwaitRoom();
    SpawnFiber(env_.executor(), [this, stream = std::move(accepted)]() mutable {
      std::optional<BusStream> admitted = door_.Accept(std::move(stream));
      if (!admitted) return;
      admitted->stream->SetKeepAlive(kIncomingKeepAlive);
      Link link(*this, NextId(), *std::move(admitted));
      Serve(link, NodeId(), 0);
    });
  };
  RunAcceptLoop(env_, listener, serve, [this](const absl::Status& why) {
    events_.OnLog(env::LogLevel::kWarning,
                  fmt::format("Error accepting a cluster bus connection: {}", MessageOf(why)));
  });
  std::erase_if(listeners_, [&listener](const auto& own) { return own.get() == &listener; });
}

void BusLinks::Connect(Dial dial) {
  SpawnFiber(env_.executor(), [this, dial = std::move(dial)] {
    auto stream = door_.Connect(dial.address, dial.is_member ? dial.node : NodeId(),
                                env_.clock().Now() + dial.patience);
    if (!stream.ok()) {
      if (absl::IsFailedPrecondition(stream.status())) {
        events_.OnLog(env::LogLevel::kVerbose,
                      fmt::format("Cluster bus: {}", MessageOf(stream.status())));
      }
      return events_.OnAttemptFailed(dial.node, dial.attempt, absl::IsUnavailable(stream.status()));
    }
    Link link(*this, NextId(), *std::move(stream));
    link.dialled = dial.address;
    if (NeedsRenewal(link)) RenewInTime(/*hurries=*/false);
    Serve(link, dial.node, dial.attempt);
  });
}

// ---- reading ----

void BusLinks::Serve(Link& link, const NodeId& dialled, uint64_t attempt) {
  events_.OnOpened({link.id, link.facts, link.proven, link.secret, dialled, attempt});
  // The secrets may have changed during its login.
  if (!settings_.Admits(link.secret)) End(link);
  NoteProvenKey(link.proven, link.secret);
  // The door may have read a whole message.
  if (!link.ended && !link.input.empty() && !PassMessagesOn(link)) End(link);
  while (!link.ended && ReadSome(link)) {
  }
  End(link);
  while (!link.closed) link.closing.Wait(Instant::Never());
  link.output.AwaitEnd();
}

void BusLinks::End(Link& link, bool is_orderly) {
  if (!std::exchange(link.ended, true)) events_.OnEnded(link.id, is_orderly);
}

bool BusLinks::ReadSome(Link& link) {
  // The scratch is shared: no buffer while this fiber is parked.
  env::IoResult read = link.stream->Read({}, Instant::Never());
  if (read.ok()) events_.AwaitRoom();
  if (link.ended) return false;
  if (read.ok()) read = link.stream->Read(scratch_, Instant::Past());
  if (read.code == env::IoCode::kDeadline) return true;
  if (read.code == env::IoCode::kEof) End(link, /*is_orderly=*/true);
  if (!read.ok()) return false;
  link.input.append(scratch_.data(), read.bytes);
  if (link.fresh && link.proven.empty() && link.input.starts_with(cluster::kLoginSignature)) {
    if (link.input.size() < cluster::kLoginFrameBytes) return true;
    if (!TakeLoginFrame(link)) return false;
  }
  const bool goes_on = PassMessagesOn(link);
  // Other links, and signs of life, must not wait for a peer that sends without a break.
  if (read.bytes == scratch_.size()) env_.executor().Yield();
  return goes_on;
}

bool BusLinks::NoteLevel(Link& link, std::string_view bytes) {
  cluster::BusMessage message;
  if (!cluster::DecodeBusMessage(bytes, message).ok() || !message.header) return true;
  const uint16_t level = message.header->norn_level;
  link.norn_level = level;
  // Such a node cannot be taken for Valkey: it would vote by norn's rules, and this one by Valkey's.
  if (level == 0 || level >= cluster::kOldestNornLevel) return true;
  const std::string node = fmt::format("{}:{}", link.facts.peer_ip, message.header->address.port);
  if (old_nodes_logged_.size() < kOldNodesLoggedMax && old_nodes_logged_.insert(node).second) {
    events_.OnLog(env::LogLevel::kWarning,
                  fmt::format("Node {} runs norn 0.6.0 or earlier. Upgrade all nodes to 0.7.0 "
                              "first, or stop all and start them with this release.",
                              node));
  }
  return false;
}

// Leaves in the link's input what is not a whole message yet.
bool BusLinks::PassMessagesOn(Link& link) {
  std::string_view rest = link.input;
  absl::StatusOr<size_t> needed;
  for (;;) {
    needed = cluster::NextBusMessageBytes(rest, kMessageBytesMax);
    if (!needed.ok() || rest.size() < *needed) break;
    if (!link.norn_level && !NoteLevel(link, rest.substr(0, *needed))) return false;
    link.fresh = false;
    rest.remove_prefix(*needed);
  }
  std::string messages;
  if (rest.size() < link.input.size()) {
    messages = std::exchange(link.input, std::string(rest));
    messages.resize(messages.size() - link.input.size());
  }
  events_.OnRead(link.id, std::move(messages), needed.ok() && !link.input.empty());
  if (needed.ok()) return true;
  events_.OnLog(
      env::LogLevel::kWarning,
      fmt::format("Bad message length or signature received from {} on the cluster bus: {}",
                  link.facts.peer_ip, MessageOf(needed.status())));
  return false;
}

// On a link that this node began or accepted without a login.
bool BusLinks::TakeLoginFrame(Link& link) {
  using Step = cluster::LoginFrame::Step;
  link.fresh = false;
  const std::optional<cluster::LoginFrame> frame =
      cluster::DecodeLoginFrame(std::string_view(link.input).substr(0, cluster::kLoginFrameBytes));
  link.input.erase(0, cluster::kLoginFrameBytes);
  if (!frame) return false;
  const std::string peer = AddressText(link.facts.peer_ip, 0);
  if (frame->step == Step::kHello || frame->step == Step::kRequired)
    events_.OnLoginRefused(peer, kOnlyPeerHasSecret);
  if (frame->step == Step::kProtected) events_.OnLoginRefused(peer, kPeerIsProtected);
  if (frame->step != Step::kHello && frame->step != Step::kOffer && frame->step != Step::kPassword)
    return false;
  link.queued.Append(cluster::EncodeLoginFrame({.step = Step::kNoSecret}));
  Write(link);
  return true;
}

// ---- secrets ----

void BusLinks::SetSettings(BusSettings settings) {
  const BusSettings before = std::exchange(settings_, std::move(settings));
  if (before.keys == settings_.keys && before.passwords.current == settings_.passwords.current)
    return;
  for (const auto& [id, link] : links_) {
    if (!settings_.Admits(link->secret)) End(*link);
    // A password that was replaced stays valid until the trials end.
    if (NeedsRenewal(*link)) RenewInTime(/*hurries=*/!settings_.has_secret());
  }
}

void BusLinks::RenewInTime(bool hurries) {
  if (std::exchange(renewing_, true)) return;
  SpawnFiber(env_.executor(), [this, hurries]() mutable {
    std::vector<LinkId> due;
    for (size_t own = 0;;) {
      if (!std::exchange(hurries, false)) {
        env_.executor().Park(env_.clock().Now() +
                             std::max(settings_.node_timeout / 4, cluster::kConnectRetry));
      }
      if (due.empty()) {
        own = 0;
        for (const auto& [id, link] : links_) {
          own += link->dialled.empty() ? 0 : 1;
          if (NeedsRenewal(*link)) due.push_back(id);
        }
        if (due.empty()) break;
      }
      for (size_t n = std::max<size_t>(own / kRenewedShare, 1); n > 0 && !due.empty();) {
        if (Renew(due.back()) || settings_.has_secret()) --n;
        due.pop_back();
      }
    }
    renewing_ = false;
  });
}

// Valkey and 0.7.0 get the login by password only with a restart, and Valkey logs each trial.
bool BusLinks::NeedsRenewal(const Link& link) const {
  const bool is_old = link.norn_level && ClaimedSender{.norn_level = *link.norn_level}.is_old();
  return !link.dialled.empty() && !settings_.IsCurrent(link.secret) &&
         (settings_.has_secret() || !is_old);
}

// Tries whether the next link would have a current secret or key. Returns true if it has broken the link for that reason. Parks.
bool BusLinks::Renew(LinkId id) {
  auto found = links_.find(id);
  if (found == links_.end() || !NeedsRenewal(*found->second)) return false;
  const std::string address = found->second->dialled;
  const absl::StatusOr<BusStream> trial =
      door_.Connect(address, found->second->proven, env_.clock().Now() + settings_.node_timeout);
  if (!trial.ok() || trial->peer.secret.empty() || !settings_.IsCurrent(trial->peer.secret))
    return false;
  NoteProvenKey(trial->peer.id, trial->peer.secret);
  found = links_.find(id);
  if (found == links_.end() || settings_.IsCurrent(found->second->secret)) return false;
  End(*found->second);
  return true;
}

void BusLinks::NoteProvenKey(const NodeId& node, const std::string& secret) {
  if (settings_.has_secret() || node.empty() || !settings_.IsCurrent(secret)) return;
  for (const auto& [id, link] : links_) {
    if (link->proven != node || settings_.IsCurrent(link->secret)) continue;
    link->secret = secret;
    events_.OnRenewed(id, secret);
  }
}

// ---- sending ----

void BusLinks::Send(LinkId id, std::string_view bytes, size_t pending_max) {
  const auto found = links_.find(id);
  if (found == links_.end() || found->second->ended) return;
  pending_max_ = pending_max;
  if (unflushed_.empty()) PostCall(env_.executor(), env_.executor().Current(), [this] { Flush(); });
  if (found->second->queued.empty()) unflushed_.push_back(id);
  found->second->queued.Append(bytes);
}

void BusLinks::Flush() {
  for (const LinkId id : std::exchange(unflushed_, {})) {
    if (const auto found = links_.find(id); found != links_.end()) Write(*found->second);
  }
}

void BusLinks::Write(Link& link) {
  if (link.ended || link.queued.empty()) return;
  const bool sent = link.output.Send(link.queued);
  link.queued.Release(kQueuedBytesKept);
  if (sent && (pending_max_ == 0 || link.output.pending_bytes() <= pending_max_)) return;
  if (sent) {
    events_.OnOverLimit();
    events_.OnLog(
        env::LogLevel::kWarning,
        fmt::format(
            "Cluster bus link to {} closed: {} bytes unsent exceed cluster-link-sendbuf-limit",
            link.facts.peer_ip, link.output.pending_bytes()));
  }
  End(link);
}

void BusLinks::ShowLife(const cluster::SignOfLife& sign) {
  if (!settings_.shows_life || sign.patience <= Duration()) return;
  const std::string bytes = cluster::EncodeBusMessage(
      {.header = {}, .body = cluster::NornBody{cluster::EncodeNornNews(sign)}});
  for (const auto& [id, link] : links_) {
    if (link->ended || link->norn_level.value_or(0) == 0 || link->output.pending_bytes() > 0)
      continue;
    link->queued.Append(bytes);
    Write(*link);
  }
}

void BusLinks::Close(LinkId id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  Write(*found->second);
  found->second->ended = found->second->closed = true;
  found->second->stream->Close();
  found->second->closing.WakeAll();
}

std::map<LinkId, BusLinks::SendBuffer> BusLinks::SendBuffers() const {
  std::map<LinkId, SendBuffer> buffers;
  for (const auto& [id, link] : links_)
    buffers[id] = {link->output.capacity_bytes(), link->output.pending_bytes()};
  return buffers;
}

size_t BusLinks::BufferBytes() const {
  size_t bytes = 0;
  for (const auto& [id, link] : links_) bytes += link->output.capacity_bytes();
  return bytes;
}

}  // namespace norn::net
