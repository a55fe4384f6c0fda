#include "net/peer/peer_pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/effect_log.h"
#include "net/peer/link_monitor.h"
#include "net/peer/login.h"
#include "net/wire/resp_client.h"

namespace norn::net {
namespace {

constexpr Duration kPeerConnectMax = Duration::Seconds(2);
constexpr Duration kPeerIdleMax = Duration::Seconds(10);
// While a reply is awaited, the view is asked this often whether its node still lives.
constexpr Duration kPeerHealthPeriod = Duration::Millis(100);
// An idle connection does not keep the buffer of a longer reply.
constexpr size_t kPeerKeptBytesMax = 16 * 1024;

}  // namespace

// The links of one executor.
class PeerPool::Links {
 public:
  Links(ExecutorState& state, TlsEndpoint& tls, PeerDirectory& directory)
      : state_(state), executor_(state.env.executor()), tls_(tls), directory_(directory) {}

  absl::StatusOr<std::vector<Reply>> Ask(const PeerTarget& target,
                                         std::span<const PeerCommand> commands, Instant deadline) {
    const Terms terms{target.node,
                      tls_.Secures(PeerLinkPurpose(tls_)),
                      NodeCredentials(state_.options()),
                      target.db,
                      target.durable,
                      target.kind};
    if (std::unique_ptr<Link> kept = TakeIdle(terms)) {
      absl::StatusOr<std::vector<Reply>> replies =
          Exchange(*kept, commands, deadline, target.abandoned);
      Keep(std::move(kept));
      // The other side may have closed an idle link.
      if (!absl::IsAborted(replies.status())) return replies;
    }
    for (bool repeated = false;; repeated = true) {
      auto link = std::make_unique<Link>(Link{terms});
      if (absl::Status status = Connect(*link, deadline); !status.ok()) return status;
      absl::StatusOr<std::vector<Reply>> replies =
          Exchange(*link, commands, deadline, target.abandoned);
      const bool repeats = absl::IsAborted(replies.status()) && link->was_dead && !repeated;
      Keep(std::move(link));
      if (!repeats) return replies;
    }
  }

 private:
  // What a link was made with (L1).
  struct Terms {
    bool operator==(const Terms&) const = default;

    std::string node;
    bool tls;
    Credentials credentials;
    uint32_t db;
    bool durable;
    LinkKind kind;
  };
  struct Link {
    Terms terms;
    RespClient client = {};  // closed after a failure
    Instant used_at = {};
    Instant asked_at = Instant::Never();  // of the last request
    bool was_dead = false;                // the monitor has closed it
  };

  Instant Now() { return state_.env.clock().Now(); }

  // Returns the link that was used last, so that spare ones expire; null if none fits.
  std::unique_ptr<Link> TakeIdle(const Terms& terms) {
    const auto kept = std::find_if(idle_.rbegin(), idle_.rend(),
                                   [&](const auto& idle) { return idle->terms == terms; });
    if (kept == idle_.rend()) return nullptr;
    std::unique_ptr<Link> link = std::move(*kept);
    idle_.erase(std::next(kept).base());
    return link;
  }

  // Returns nullopt if the node is unknown, or suspected to have failed. Parks.
  std::optional<PeerNode> FindLiving(const std::string& node) {
    std::optional<PeerNode> peer = directory_.Find(node);
    return peer && peer->up ? peer : std::nullopt;
  }

  absl::Status Connect(Link& link, Instant deadline) {
    const Terms& terms = link.terms;
    const std::optional<PeerNode> peer = FindLiving(terms.node);
    if (!peer) return absl::UnavailableError("is not reachable");
    Login login{.credentials = terms.credentials, .kind = terms.kind, .durable = terms.durable};
    if (terms.db != 0) login.db = terms.db;
    // A request may be slow, so only one that has waited through an outage is given up.
    SilenceHooks hooks{
        .expects_input =
            [&link](const BusNews& news) { return link.asked_at < news.silence_ended; },
        .on_closed = [&link] { link.was_dead = true; }};
    auto client = DialPeer(tls_, directory_, *peer, std::move(login),
                           std::min(deadline, Now() + kPeerConnectMax), std::move(hooks));
    if (client.ok()) {
      link.client = *std::move(client);
      return absl::OkStatus();
    }
    const absl::Status& why = client.status();
    if (absl::IsUnauthenticated(why) || absl::IsInvalidArgument(why))
      return RefusalOfPeer(MessageOf(why));
    return WithPeerError(
        absl::UnavailableError(fmt::format("is not reachable: {}", MessageOf(why))),
        PeerErrorOf(why));
  }

  // Aborted: the link has ended.
  absl::StatusOr<std::vector<Reply>> Exchange(Link& link, std::span<const PeerCommand> commands,
                                              Instant deadline, const bool* abandoned) {
    if (!Send(link, commands, deadline)) return absl::AbortedError("closed the connection");
    std::vector<Reply> replies;
    replies.reserve(commands.size());
    size_t text_bytes = 0;
    while (replies.size() < commands.size()) {
      absl::StatusOr<Reply> reply = Read(link, deadline, abandoned);
      if (!reply.ok()) return reply.status();
      text_bytes += reply->text.size();
      replies.push_back(*std::move(reply));
    }
    if (text_bytes > kPeerKeptBytesMax) link.client.ReleaseBuffer();
    if (std::ranges::any_of(replies, &Reply::IsError)) link.client.Close();  // L2
    return replies;
  }

  bool Send(Link& link, std::span<const PeerCommand> commands, Instant deadline) {
    link.asked_at = Now();
    ByteBuffer out;
    for (const PeerCommand& command : commands) {
      AppendCommand(&out, std::vector<std::string_view>(command.begin(), command.end()));
    }
    return link.client.Send(out.view(), std::min(deadline, link.asked_at + kPeerIdleMax));
  }

  absl::StatusOr<Reply> Read(Link& link, Instant deadline, const bool* abandoned) {
    bool patient = true;
    std::optional<Reply> reply = link.client.Read(
        [&] { return std::min(deadline, Now() + kPeerHealthPeriod); },
        [&] {
          const bool wanted = abandoned == nullptr || !*abandoned;
          return patient = wanted && Now() < deadline && FindLiving(link.terms.node);
        });
    if (reply) return *std::move(reply);
    link.client.Close();  // L2
    if (link.client.ended_there()) return absl::AbortedError("closed the connection");
    return absl::UnavailableError(patient ? "sent a malformed reply" : "did not answer in time");
  }

  void Keep(std::unique_ptr<Link> link) {
    if (!link->client.connected()) return;
    link->used_at = Now();
    idle_.push_back(std::move(link));
    if (std::exchange(closing_, true)) return;
    SpawnFiber(executor_, [this] {
      while (!idle_.empty()) {
        executor_.Park(idle_.front()->used_at + kPeerIdleMax);
        const Instant now = Now();
        std::erase_if(idle_, [&](const auto& idle) { return idle->used_at + kPeerIdleMax <= now; });
      }
      closing_ = false;
    });
  }

  ExecutorState& state_;
  env::Executor& executor_;
  TlsEndpoint& tls_;
  PeerDirectory& directory_;
  std::vector<std::unique_ptr<Link>> idle_;  // oldest first
  bool closing_ = false;                     // a fiber closes them in time
};

PeerPool::PeerPool(Node& node, TlsEndpoint& tls, PeerDirectory& directory)
    : executor_(node.env().executor()), directory_(directory) {
  for (uint32_t i = 0; i < node.executor_count(); ++i) {
    links_.push_back(std::make_unique<Links>(node.state(i), tls, directory));
  }
}

PeerPool::~PeerPool() = default;

absl::StatusOr<std::vector<Reply>> PeerPool::Ask(const PeerTarget& target,
                                                 std::span<const PeerCommand> commands,
                                                 Instant deadline) {
  CHECK(!commands.empty());
  return links_[executor_.Current()]->Ask(target, commands, deadline);
}

}  // namespace norn::net
