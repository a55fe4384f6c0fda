#include "net/cluster/bus_door.h"

#include <array>
#include <utility>

#include "engine/base/status.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

constexpr Duration kBusLoginMax = Duration::Seconds(5);      // D1
constexpr size_t kStrangersWaitingMax = 128;                 // D2
constexpr Duration kBusRefusalPause = Duration::Seconds(1);  // D3
constexpr size_t kEndedLoginsMax = 4096;
// A node may connect before its answer to a MEET, or the gossip about it, has made it a member here.
constexpr Duration kMembershipWait = Duration::Millis(500);
constexpr Duration kMembershipPoll = Duration::Millis(20);

constexpr char kPeerLacksPassword[] =
    "it does not log in with a password. If it is norn, give it this node's requirepass or "
    "primaryauth. If it is Valkey or norn 0.7.0, send CLUSTER MEET to this node instead, or set "
    "cluster-secret-required no";
constexpr char kRefusedByProtectedMode[] =
    "protected mode refuses other machines on the bus. Give all nodes a cluster-secret, a "
    "requirepass (with only ACL users: primaryauth), or protected-mode no";

bool HasLogin(const BusSettings& settings, bool with_retired) {
  return !settings.KeysForLogin(with_retired).secrets.empty();
}

}  // namespace

// A place among those that wait for their login (D2).
class BusDoor::Waiting {
 public:
  Waiting(BusDoor& door, env::Stream& stream) : all_(door.waiting_), arrival_(++door.arrivals_) {
    if (all_.size() >= kStrangersWaitingMax + door.settings_.members) {
      all_.begin()->second->Close();
      all_.erase(all_.begin());
    }
    all_[arrival_] = &stream;
  }
  ~Waiting() { all_.erase(arrival_); }
  Waiting(const Waiting&) = delete;
  Waiting& operator=(const Waiting&) = delete;

 private:
  std::map<uint64_t, env::Stream*>& all_;
  const uint64_t arrival_;
};

std::optional<BusStream> BusDoor::Accept(std::unique_ptr<env::Stream> stream) {
  if (tls_.Secures(TlsEndpoint::Purpose::kCluster)) {
    stream = tls_.Accept(std::move(stream), tls::Stream::PeerCheck::kRequired);
    if (stream == nullptr) return std::nullopt;
  }
  const std::string address = stream->PeerAddress();
  const std::string host = HostOfAddress(address);
  if (!HasLogin(settings_, /*with_retired=*/true) && settings_.AdmitsHost(host))
    return BusStream{std::move(stream)};
  const Waiting waiting(*this, *stream);
  const Instant began = env_.clock().Now();
  absl::StatusOr<BusPeer> peer = Admit(*stream, host);
  if (peer.ok()) return BusStream{std::move(stream), *std::move(peer)};
  if (absl::IsUnauthenticated(peer.status()) || absl::IsPermissionDenied(peer.status())) {
    // After both pauses, the peer might have given up its handshake before it learns why.
    const bool has_waited = env_.clock().Now() - began >= kMembershipWait;
    Refuse(*stream, address, peer.status(), has_waited ? Duration() : kBusRefusalPause);
  }
  return std::nullopt;
}

absl::StatusOr<BusPeer> BusDoor::Admit(env::Stream& stream, const std::string& host) {
  const BusLogin login{stream, env_.entropy(), settings_, env_.clock().Now() + kBusLoginMax};
  absl::StatusOr<BusPeer> peer = BusPeer{};
  if (HasLogin(settings_, /*with_retired=*/true)) peer = AcceptBusLogin(login);
  if (!peer.ok() || !peer->secret.empty()) return peer;
  if (settings_.keys.required) {
    return absl::UnauthenticatedError("it does not log in: it has no cluster-secret, or is Valkey");
  }
  if (!AwaitAdmission([&] { return settings_.AdmitsHost(host); }))
    return absl::PermissionDeniedError(kRefusedByProtectedMode);
  if (!settings_.passwords.is_required) return peer;
  const absl::StatusOr<ClaimedSender> sender = ReadClaimedSender(login, peer->unread);
  if (!sender.ok()) return sender.status();
  if (AwaitAdmission([&] { return settings_.AcceptsWithoutLogin(*sender); })) return peer;
  return absl::UnauthenticatedError(kPeerLacksPassword);
}

bool BusDoor::AwaitAdmission(absl::FunctionRef<bool()> admits) {
  const Instant until = env_.clock().Now() + kMembershipWait;
  while (!admits()) {
    if (env_.clock().Now() >= until) return false;
    env_.executor().Park(env_.clock().Now() + kMembershipPoll);
  }
  return true;
}

void BusDoor::Refuse(env::Stream& stream, const std::string& address, const absl::Status& why,
                     Duration pause) {
  using Step = cluster::LoginFrame::Step;
  constexpr int kReadsMax = 64;
  on_refused_(address, MessageOf(why));
  // Unread bytes would turn the close into a reset, and the peer would lose the frame.
  std::array<char, 1024> dropped;
  const Instant until = env_.clock().Now() + pause;
  env::IoResult read;
  for (int i = 0; i < kReadsMax && read.ok(); ++i) read = stream.Read(dropped, until);
  const std::string frame = cluster::EncodeLoginFrame(
      {.step = absl::IsPermissionDenied(why) ? Step::kProtected : Step::kRequired});
  stream.Write(frame, Instant::Past());
}

absl::StatusOr<BusStream> BusDoor::ConnectWithoutLogin(const std::string& address,
                                                       Instant deadline) {
  auto stream = tls_.Connect(address, TlsEndpoint::Purpose::kCluster, deadline);
  if (!stream.ok()) return stream.status();
  return BusStream{*std::move(stream)};
}

absl::StatusOr<BusStream> BusDoor::Connect(const std::string& address, cluster::NodeId expected,
                                           Instant deadline) {
  absl::StatusOr<BusStream> made = ConnectWithoutLogin(address, deadline);
  const bool ended_before = ended_login_.erase(address) > 0;
  const bool is_member = !expected.empty();
  if (!made.ok() || !HasLogin(settings_, /*with_retired=*/is_member)) return made;
  absl::StatusOr<BusPeer> peer =
      LogInOnBus({*made->stream, env_.entropy(), settings_, deadline}, expected);
  const bool is_old = absl::IsAborted(peer.status());
  const bool may_skip_login = settings_.DialsWithoutLogin(is_member, is_old);
  if (peer.ok() && (may_skip_login || !peer->secret.empty())) {
    made->peer = *std::move(peer);
    return made;
  }
  made->stream->Close();
  absl::Status status = peer.status();
  if (may_skip_login && (is_old || absl::IsUnauthenticated(status)))
    return ConnectWithoutLogin(address, deadline);
  if (status.ok()) {
    status = absl::UnauthenticatedError(
        settings_.has_secret() ? "it has no cluster-secret"
                               : "it has no password. Give it this node's requirepass or "
                                 "primaryauth, or set cluster-secret-required no");
  } else if (is_old) {
    if (ended_login_.size() >= kEndedLoginsMax) ended_login_.clear();
    ended_login_.insert(address);
    // A process that dies does so once, and the refusal of the next connection must not wait.
    if (!ended_before) return status;
    status = absl::UnauthenticatedError(
        "it ends the link at the login, as Valkey does, and norn 0.7.0 without a cluster-secret. "
        "To admit it, set cluster-secret-required no");
  }
  if (absl::IsUnauthenticated(status)) {
    on_refused_(address, MessageOf(status));
    Pause();
  }
  return status;
}

void BusDoor::Pause() {
  const Instant until = env_.clock().Now() + kBusRefusalPause;
  while (env_.clock().Now() < until) env_.executor().Park(until);
}

void BusDoor::CloseAll() {
  for (const auto& [arrival, stream] : waiting_) stream->Close();
}

}  // namespace norn::net
