#include "net/cluster/bus_door.h"

#include <array>
#include <utility>

#include "engine/base/status.h"

namespace norn::net {
namespace {

constexpr Duration kBusLoginMax = Duration::Seconds(5);      // D1
constexpr size_t kStrangersWaitingMax = 128;                 // D2
constexpr Duration kBusRefusalPause = Duration::Seconds(1);  // D3
constexpr size_t kEndedLoginsMax = 4096;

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
  if (!settings_.has_secret()) return BusStream{std::move(stream)};
  const Waiting waiting(*this, *stream);
  const std::string address = stream->PeerAddress();
  absl::StatusOr<BusPeer> peer =
      AcceptBusLogin({*stream, env_.entropy(), settings_.keys, env_.clock().Now() + kBusLoginMax},
                     settings_.standing);
  if (peer.ok()) return BusStream{std::move(stream), *std::move(peer)};
  if (absl::IsUnauthenticated(peer.status())) Refuse(*stream, address, MessageOf(peer.status()));
  return std::nullopt;
}

void BusDoor::Refuse(env::Stream& stream, const std::string& address, std::string_view why) {
  constexpr int kReadsMax = 64;
  on_refused_(address, why);
  // Unread bytes would turn the close into a reset, and the peer would lose the frame.
  std::array<char, 1024> dropped;
  const Instant until = env_.clock().Now() + kBusRefusalPause;
  env::IoResult read;
  for (int i = 0; i < kReadsMax && read.ok(); ++i) read = stream.Read(dropped, until);
  const std::string frame =
      cluster::EncodeLoginFrame({.step = cluster::LoginFrame::Step::kRequired});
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
  if (!made.ok() || !settings_.has_secret()) return made;
  const BusLogin login{*made->stream, env_.entropy(), settings_.keys, deadline};
  absl::StatusOr<BusPeer> peer = LogInOnBus(login, expected);
  if (peer.ok()) {
    made->peer = *std::move(peer);
    return made;
  }
  made->stream->Close();
  absl::Status status = peer.status();
  if (absl::IsAborted(status)) {
    if (!login.keys.required) return ConnectWithoutLogin(address, deadline);
    if (ended_login_.size() >= kEndedLoginsMax) ended_login_.clear();
    ended_login_.insert(address);
    // A process that dies does so once, and the refusal of the next connection must not wait.
    if (!ended_before) return status;
    status = absl::UnauthenticatedError("it ends the link at the login, as Valkey does");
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
