#include "net/cluster/bus_proxy.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/overloaded.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/view/failure_detector.h"
#include "engine/env/metered_executor.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

using cluster::LinkId;
using cluster::NodeId;

// What an event takes besides its own bytes.
constexpr size_t kBusEventBytes = 256;
// A slow save gets at least the patience that a slow AOF gets (Y5 of shard_recovery.h).
constexpr Duration kSavePatienceMin = Duration::Seconds(3);

Duration SignInterval(const BusSettings& settings) {
  return std::min(settings.node_timeout / 8, cluster::FailureDetector::kSignOfLifeIntervalMax);
}

}  // namespace

BusProxy::BusProxy(env::Env& env, env::Logger& log, TlsEndpoint& tls, BusOwner& owner)
    : env_(env),
      bus_executor_(static_cast<uint32_t>(env::SpareExecutorOf(env.executor()).value_or(0))),
      links_(env, tls, *this),
      room_(env.executor()),
      log_(log),
      owner_(owner) {}

// ---- commands ----

template <typename Call>
void BusProxy::PostToBus(Call call) {
  Flush();  // B1
  PostCall(env_.executor(), bus_executor_, std::move(call));
}

absl::Status BusProxy::Listen(const std::string& address, int backlog) {
  absl::Status status;
  OnExecutor(env_.executor(), bus_executor_, [&] { status = links_.Listen(address, backlog); });
  return status;
}

void BusProxy::CancelListening() {
  PostToBus([this] { links_.CancelListening(); });
}

void BusProxy::Start() {
  NoteStep(env_.clock().Now());
  PostToBus([this] {
    links_.StartAccepting();
    SpawnFiber(env_.executor(), [this] { WatchMember(); });
  });
}

void BusProxy::Stop() {
  stopped_ = true;
  PostToBus([this] { links_.CloseAll(); });
}

void BusProxy::DropAll() {
  PostToBus([this] { links_.DropAll(); });
}

void BusProxy::SetSettings(const BusSettings& settings) {
  if (settings == settings_) return;
  settings_ = settings;
  PostToBus([this, copy = settings]() mutable { links_.SetSettings(std::move(copy)); });
  if (!settings_.passwords.is_required) return;
  for (const auto& [id, link] : open_) {
    if (!PasswordsAdmit(link)) PostToBus([this, dropped = id] { links_.Drop(dropped); });
  }
}

bool BusProxy::PasswordsAdmit(const Opened& link) const {
  if (!settings_.passwords.is_required || !link.claimed) return true;
  return link.attempt == 0 ? settings_.AcceptsWithoutLogin(*link.claimed)
                           : settings_.DialsWithoutLogin(!link.is_meeting, link.claimed->is_old());
}

std::set<NodeId> BusProxy::ProvenNodes(const BusSettings& settings) const {
  std::set<NodeId> incoming;
  for (const auto& [id, link] : open_) {
    if (link.attempt == 0 && !link.proven.empty()) incoming.insert(link.proven);
  }
  std::set<NodeId> proven;
  for (const auto& [id, link] : open_) {
    if (link.attempt != 0 && incoming.contains(link.proven) && settings.IsCurrent(link.secret))
      proven.insert(link.proven);
  }
  return proven;
}

void BusProxy::Connect(const NodeId& node, bool is_member, const std::string& ip, uint16_t port,
                       Duration patience) {
  const std::string address = AddressText(ip, port);
  attempts_[node] = {.number = ++last_attempt_, .address = is_member ? address : ""};
  commands_.emplace_back(BusLinks::Dial{node, is_member, address, patience, last_attempt_});
}

void BusProxy::Send(LinkId link, std::string bytes, size_t pending_max) {
  if (!open_.contains(link)) return;
  traffic_.sent.Add(bytes);
  commands_.emplace_back(SendCommand{link, std::move(bytes), pending_max});
}

void BusProxy::Close(LinkId link) {
  if (Forget(link)) commands_.emplace_back(link);
}

void BusProxy::Flush() {
  if (commands_.empty()) return;
  PostCall(env_.executor(), bus_executor_, [this, commands = std::exchange(commands_, {})] {
    const auto run = Overloaded{
        [this](const SendCommand& send) { links_.Send(send.link, send.bytes, send.pending_max); },
        [this](const BusLinks::Dial& dial) { links_.Connect(dial); },
        [this](LinkId link) { links_.Close(link); }};
    for (const Command& command : commands) std::visit(run, command);
  });
}

void BusProxy::AwaitSent() {
  Flush();
  OnExecutor(env_.executor(), bus_executor_, [this] { links_.Flush(); });
}

void BusProxy::GiveUpOldAddresses(const cluster::Topology& view) {
  std::vector<NodeId> moved;
  for (const auto& [id, attempt] : attempts_) {
    const cluster::ClusterNode* const node = view.Find(id);
    if (attempt.address.empty() || node == nullptr || node->endpoint.ip.empty()) continue;
    if (AddressText(node->endpoint.ip, node->endpoint.bus_port) != attempt.address)
      moved.push_back(id);
  }
  for (const NodeId& id : moved) {
    attempts_.erase(id);
    owner_.OnConnectFailed(id, /*refused=*/false);
  }
}

// ---- events ----

template <typename Handle>
void BusProxy::Deliver(size_t bytes, Handle handle) {
  const auto counted = static_cast<int64_t>(bytes + kBusEventBytes);
  waiting_bytes_.Add(env_.executor(), counted);
  PostCall(env_.executor(), 0, [this, counted, handle = std::move(handle)]() mutable {
    if (!stopped_) handle();
    const uint64_t left = waiting_bytes_.Add(env_.executor(), -counted);
    if (left < kWaitingBytesMax && left + static_cast<uint64_t>(counted) >= kWaitingBytesMax)
      PostToBus([this] { room_.WakeAll(); });
    Flush();
  });
}

// B2
void BusProxy::AwaitRoom() {
  while (waiting_bytes_.Load(env_.executor()) >= kWaitingBytesMax) room_.Wait(Instant::Never());
}

bool BusProxy::EndAttempt(const NodeId& node, uint64_t attempt) {
  const auto found = attempts_.find(node);
  if (found == attempts_.end() || found->second.number != attempt) return false;
  attempts_.erase(found);
  return true;
}

bool BusProxy::Forget(LinkId link) {
  if (open_.erase(link) == 0) return false;
  owner_.OnLinkCount(-1);
  return true;
}

void BusProxy::OnOpened(Opened opened) {
  Deliver(0, [this, opened = std::move(opened)] {
    open_[opened.link] = opened;
    owner_.OnLinkCount(1);
    if (opened.attempt == 0) return owner_.OnAccepted(opened.link, opened.facts);
    const auto attempt = attempts_.find(opened.dialled);
    open_[opened.link].is_meeting = attempt != attempts_.end() && attempt->second.address.empty();
    if (!EndAttempt(opened.dialled, opened.attempt)) return Close(opened.link);
    owner_.OnConnected(opened.dialled, opened.link, opened.facts);
  });
}

void BusProxy::OnRenewed(LinkId link, std::string secret) {
  Deliver(0, [this, link, secret = std::move(secret)] {
    if (const auto found = open_.find(link); found != open_.end()) found->second.secret = secret;
  });
}

void BusProxy::OnAttemptFailed(const NodeId& node, uint64_t attempt, bool refused) {
  Deliver(0, [this, node, attempt, refused] {
    if (EndAttempt(node, attempt)) owner_.OnConnectFailed(node, refused);
  });
}

void BusProxy::OnEnded(LinkId link, bool is_orderly) {
  Deliver(0, [this, link, is_orderly] {
    if (!Forget(link)) return;
    owner_.OnLinkDown(link, is_orderly);
    commands_.emplace_back(link);
  });
}

void BusProxy::OnRead(LinkId link, std::string messages, bool has_more) {
  const size_t bytes = messages.capacity();
  Deliver(bytes, [this, link, messages = std::move(messages), has_more] {
    HandleMessages(link, messages);
    if (has_more && open_.contains(link)) owner_.OnBytes(link);
  });
}

void BusProxy::HandleMessages(LinkId link, std::string_view messages) {
  while (!messages.empty()) {
    const auto found = open_.find(link);
    if (found == open_.end()) return;
    Opened& opened = found->second;
    const absl::StatusOr<size_t> size =
        cluster::NextBusMessageBytes(messages, BusLinks::kMessageBytesMax);
    CHECK(size.ok() && *size <= messages.size());
    const std::string_view whole = messages.substr(0, *size);
    messages.remove_prefix(*size);
    if (const absl::Status decoded = cluster::DecodeBusMessage(whole, message_); !decoded.ok()) {
      log_.Debug("Message on the cluster bus from {} ignored: {}", opened.facts.peer_ip,
                 MessageOf(decoded));
      continue;
    }
    if (!opened.proven.empty() && message_.header && message_.header->sender != opened.proven) {
      log_.Verbose("Cluster bus link to {} closed: its node has another id now",
                   opened.facts.peer_ip);
      Close(link);
      return owner_.OnLinkDown(link, /*is_orderly=*/false);
    }
    if (opened.proven.empty() && message_.header)
      opened.claimed = ClaimedSender{message_.header->sender, message_.header->norn_level};
    if (!PasswordsAdmit(opened)) {
      Close(link);
      return owner_.OnLinkDown(link, /*is_orderly=*/false);
    }
    traffic_.received.Add(whole);
    owner_.OnMessage(link, message_, whole);
  }
}

void BusProxy::OnLoginRefused(std::string address, std::string why) {
  Deliver(0, [this, address = std::move(address), why = std::move(why)] {
    owner_.OnLoginRefused(address, why);
  });
}

void BusProxy::OnOverLimit() {
  Deliver(0, [this] { ++dropped_by_limit_; });
}

void BusProxy::OnLog(env::LogLevel level, std::string line) {
  Deliver(0, [this, level, line = std::move(line)] {
    if (log_.Wants(level)) env_.Log(level, line);
  });
}

// ---- signs of life ----

void BusProxy::NoteStep(Instant next) {
  step_due_ns_.Store(env_.executor(), static_cast<uint64_t>(next.ns));
}

// B3
void BusProxy::WatchMember() {
  env::Executor& executor = env_.executor();
  for (;;) {
    executor.Park(env_.clock().Now() + SignInterval(links_.settings()));
    buffer_bytes_.Store(executor, links_.BufferBytes());
    const Instant step_due{static_cast<int64_t>(step_due_ns_.Load(executor))};
    const Duration busy_for = env_.clock().Now() - step_due;
    if (busy_for < SignInterval(links_.settings())) continue;
    Duration patience = cluster::BusyTimeMax(links_.settings().node_timeout) - busy_for;
    if (NORN_PLANTED("busy-for-good")) patience = patience + busy_for;
    links_.ShowLife({.busy_for = busy_for, .patience = patience});
  }
}

// A disk that hangs for good must not keep its shard from a failover (A2 of member.h).
void BusProxy::NoteSaving(Duration span, Instant now) {
  const Duration interval = SignInterval(settings_);
  if (span < interval || now < shown_saving_at_ + interval / 2) return;
  shown_saving_at_ = now;
  const Duration timeout = settings_.node_timeout;
  const Duration patience = std::max(timeout / 2, kSavePatienceMin) + timeout - span;
  PostToBus([this, span, patience] { links_.ShowLife({.busy_for = span, .patience = patience}); });
}

// ---- figures ----

void BusProxy::RefreshSendBuffers() {
  std::map<LinkId, BusLinks::SendBuffer> buffers;
  OnExecutor(env_.executor(), bus_executor_, [&] { buffers = links_.SendBuffers(); });
  send_buffers_ = std::move(buffers);
}

BusLinks::SendBuffer BusProxy::SendBufferOf(LinkId link) const {
  const auto found = send_buffers_.find(link);
  return found == send_buffers_.end() ? BusLinks::SendBuffer() : found->second;
}

ClusterLinks BusProxy::Totals() {
  return {.count = open_.size(), .buffer_bytes = buffer_bytes_.Load(env_.executor())};
}

size_t BusProxy::CountLinksToRenew() const {
  // A peer dials one link at a time, so its earlier ones are dead, although this node may not have seen them end.
  std::map<NodeId, LinkId> latest_accepted;
  for (const auto& [link, opened] : open_) {
    if (opened.attempt != 0 || opened.proven.empty()) continue;
    latest_accepted[opened.proven] = std::max(latest_accepted[opened.proven], link);
  }
  return static_cast<size_t>(std::ranges::count_if(open_, [&](const auto& entry) {
    const Opened& opened = entry.second;
    const bool is_replaced = opened.attempt == 0 && opened.link < latest_accepted[opened.proven];
    return !is_replaced && !settings_.IsCurrent(opened.secret);
  }));
}

void BusProxy::ResetStats() {
  dropped_by_limit_ = 0;
  traffic_ = {};
}

}  // namespace norn::net
