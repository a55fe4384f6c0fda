#include "net/endpoint/feed_relay.h"

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/one_line.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/handshake.h"
#include "net/peer/login.h"

namespace norn::net::endpoint {
namespace {

constexpr Duration kRelayDialTimeout = Duration::Seconds(2);
// How soon a relay notices Y2.
constexpr Duration kRelayPoll = Duration::Millis(100);
// A close with unread input resets the connection, so the standby gets this long to read the last bytes and close first.
constexpr Duration kRelayLinger = Duration::Seconds(1);
constexpr size_t kStreamPieceBytes = size_t{64} * 1024;
constexpr size_t kAckPieceBytes = 1024;

std::vector<std::string> OptionsOfStandby(const ReplicaFacts& facts) {
  std::vector<std::string> args = {"REPLCONF",
                                   "standby",
                                   facts.standby,
                                   "ip-address",
                                   facts.ip(),
                                   "listening-port",
                                   std::to_string(facts.listening_port),
                                   "version",
                                   fmt::format("{}.{}.{}", facts.version >> 16,
                                               facts.version >> 8 & 0xff, facts.version & 0xff)};
  if (facts.capa_psync2) args.insert(args.end(), {"capa", "psync2"});
  if (facts.capa_redis_spans) args.insert(args.end(), {"capa", std::string(kRedisSpansCapability)});
  return args;
}

std::string PsyncOfStandby(const SyncRequest& request) {
  const PsyncMode mode = request.failover      ? PsyncMode::kFailover
                         : request.resume_only ? PsyncMode::kResumeOnly
                                               : PsyncMode::kAny;
  return PsyncCommand(request.id, request.at, mode);
}

// Both fibers own it: a node that ends destroys them in any order.
class FeedRelay : public std::enable_shared_from_this<FeedRelay> {
 public:
  FeedRelay(Hub& hub, Session& session, env::Stream& standby, NodeId primary)
      : hub_(hub), session_(session), standby_(standby), primary_id_(primary) {}

  void Run() {
    const absl::Status opened = Open();
    SpawnFiber(env().executor(), [self = shared_from_this()] { self->CopyAcks(); });
    if (opened.ok()) {
      CopyStream();
    } else {
      Write(standby_, fmt::format("-NOMASTERLINK The endpoint cannot relay to the primary: {}\r\n",
                                  OnOneLine(MessageOf(opened))));
    }
    is_admitted_ = false;
    if (primary_ != nullptr) primary_->Close();
    standby_.ShutdownWrite();
    ends_at_ = env().clock().Now() + kRelayLinger;
    while (copies_acks_) acks_ended_.Wait(Instant::Never());
  }

 private:
  env::Env& env() const { return hub_.state().env; }
  Instant NextPoll() const { return env().clock().Now() + kRelayPoll; }

  // Y2
  bool GoesOn() const {
    const MapNode* const owner = hub_.map().OwnerOf(SlotId{0});
    const bool is_primary = owner != nullptr && owner->id == primary_id_;
    return is_primary && !hub_.stopping() && copies_acks_ && env().clock().Now() < ends_at_;
  }

  absl::Status Open() {
    const SyncRequest request = *std::exchange(session_.replica->request, std::nullopt);
    const Surroundings& around = hub_.around();
    const std::optional<PeerNode> node = around.directory.Find(primary_id_.view());
    if (!node) return absl::UnavailableError("the shard has none");
    const Instant deadline = env().clock().Now() + kRelayDialTimeout;
    const Login login{.credentials = NodeCredentials(hub_.state().options()),
                      .kind = LinkKind::kEndpoint};
    absl::StatusOr<RespClient> client =
        DialPeer(around.tls, around.directory, *node, login, deadline);
    if (!client.ok()) return client.status();
    const bool is_sent =
        client->Send(RespCommand(OptionsOfStandby(session_.replica->facts)), deadline);
    const std::optional<Reply> reply = is_sent ? client->Read(deadline) : std::nullopt;
    if (reply && reply->text.starts_with("ERR Unrecognized REPLCONF option")) {
      return absl::UnimplementedError("it runs norn 0.7.0, which serves no standby");
    }
    if (!reply || !reply->text.starts_with("OK") ||
        !client->Send(PsyncOfStandby(request), deadline)) {
      return absl::UnavailableError(reply ? reply->text : "it does not answer");
    }
    primary_ = client->TakeStream();
    return absl::OkStatus();
  }

  // Returns no bytes at the end of the stream or the relay.
  std::string_view Read(env::Stream& from, std::span<char> buffer) const {
    while (GoesOn()) {
      const env::IoResult result = from.Read(buffer, NextPoll());
      if (result.ok()) return {buffer.data(), result.bytes};
      if (result.code != env::IoCode::kDeadline) break;
    }
    return {};
  }

  bool Write(env::Stream& to, std::string_view bytes) const {
    while (!bytes.empty()) {
      const env::IoResult result = to.Write({bytes.data(), bytes.size()}, NextPoll());
      if (result.ok()) {
        bytes.remove_prefix(result.bytes);
      } else if (result.code != env::IoCode::kDeadline || !GoesOn()) {
        return false;
      }
    }
    return true;
  }

  void CopyStream() {
    std::vector<char> buffer(kStreamPieceBytes);
    for (bool is_refused = false;;) {
      const std::string_view bytes = Read(*primary_, buffer);
      // Line feeds keep the link alive until the answer to PSYNC.
      if (const size_t answer = bytes.find_first_not_of('\n');
          !is_admitted_ && !is_refused && answer != std::string_view::npos) {
        is_admitted_ = bytes[answer] == '+';
        is_refused = !is_admitted_;
      }
      if (bytes.empty() || !Write(standby_, bytes)) return;
      session_.net_output_bytes += bytes.size();
      hub_.state().stats.net_output_bytes += bytes.size();
      if (is_refused && bytes.ends_with('\n')) return;
      if (bytes.size() == buffer.size()) env().executor().Yield();
    }
  }

  void CopyAcks() {
    std::vector<char> buffer(kAckPieceBytes);
    for (;;) {
      const std::string_view bytes = Read(standby_, buffer);
      if (bytes.empty()) break;
      session_.net_input_bytes += bytes.size();
      session_.last_interaction = env().clock().Now();
      if (is_admitted_ && !Write(*primary_, bytes)) break;  // Y1
      if (bytes.size() == buffer.size()) env().executor().Yield();
    }
    copies_acks_ = false;
    acks_ended_.WakeAll();
  }

  Hub& hub_;
  Session& session_;
  env::Stream& standby_;
  const NodeId primary_id_;
  std::unique_ptr<env::Stream> primary_;
  bool is_admitted_ = false;
  bool copies_acks_ = true;
  Instant ends_at_ = Instant::Never();
  WaitQueue acks_ended_{env().executor()};
};

}  // namespace

bool PreparesRelay(const CommandSpec& spec, std::span<const std::string_view> args) {
  if (spec.name == "replconf") return args.size() < 2 || !WordIs(args[1], "terms");
  return spec.name == "psync";
}

bool RelayFeed(Hub& hub, Session& session, env::Stream& standby) {
  CHECK(session.replica != nullptr && session.replica->request.has_value());
  const MapNode* const owner = hub.map().OwnerOf(SlotId{0});
  if (owner != nullptr && owner->id == hub.map().self()) return false;
  session.client_class = ClientClass::kReplica;
  std::make_shared<FeedRelay>(hub, session, standby, owner == nullptr ? NodeId() : owner->id)
      ->Run();
  return true;
}

}  // namespace norn::net::endpoint
