#include "net/peer/login.h"

#include <fmt/format.h>

#include <array>
#include <utility>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/keyspace/effect_log.h"
#include "net/peer/peer_error.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

absl::Status NoAnswerToLogin() { return absl::UnavailableError("no answer to the login"); }

std::string ShownReply(const Reply& reply) {
  constexpr size_t kShownBytesMax = 128;
  return QuoteWord(std::string_view(reply.text).substr(0, kShownBytesMax));
}

absl::Status Authenticate(const Credentials& credentials, PeerExchange exchange) {
  if (credentials.password.empty()) return absl::OkStatus();
  std::vector<std::string_view> args = {"AUTH", credentials.password};
  if (!credentials.user.empty()) args.insert(args.begin() + 1, credentials.user);
  const std::optional<Reply> reply = exchange(args);
  if (!reply) return NoAnswerToLogin();
  return reply->IsError() ? absl::UnauthenticatedError(reply->text) : absl::OkStatus();
}

absl::Status ProveIdentity(const ExpectedNode& node, PeerExchange exchange) {
  const std::optional<Reply> reply = exchange(std::array<std::string_view, 2>{"CLUSTER", "MYID"});
  if (!reply) return NoAnswerToLogin();
  if (!reply->IsError() && reply->text == node.id) return absl::OkStatus();
  const auto refuses = [&](std::string_view how) {
    return reply->IsError() && reply->text.starts_with(how);
  };
  if (refuses("NOAUTH")) return absl::UnauthenticatedError(reply->text);
  const bool may_not_ask = refuses("NOPERM") || refuses("ERR unknown");
  if (may_not_ask && node.directory->AnswersOnBus(node.id, node.ip)) {
    node.directory->Warn(fmt::format(
        "The server at {} does not tell its node id ({}): relying on the cluster bus, which has "
        "node {} at that address. Allow CLUSTER MYID for primaryuser, and for users of MIGRATE.",
        node.ip, ShownReply(*reply), node.id));
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(fmt::format(
      "the server is not known to be node {}: CLUSTER MYID gives {}", node.id, ShownReply(*reply)));
}

// Unimplemented: the peer has no secret, or is too old for one.
absl::Status ProveSecret(const ExpectedNode& node, LinkKind kind, const NodeKeys& keys,
                         PeerExchange exchange) {
  LoginTerms terms{
      .kind = kind, .from = keys.id, .to = node.id, .from_nonce = node.directory->NewNonce()};
  const std::optional<Reply> challenge = exchange(std::array<std::string_view, 6>{
      "NODEAUTH", "HELLO", NameOf(kind), terms.from, terms.to, terms.from_nonce});
  if (!challenge) return NoAnswerToLogin();
  const std::string& text = challenge->text;
  if (text.starts_with("LOADING")) return absl::UnavailableError("it is still starting");
  if (text.starts_with("NOSECRET") || text.starts_with("NOAUTH") ||
      text.starts_with("ERR unknown")) {
    return absl::UnimplementedError("it has no cluster-secret, or is too old to know one");
  }
  const auto stranger = [&](std::string_view why) {
    return absl::FailedPreconditionError(
        fmt::format("the server is not known to be node {}: {}", node.id, why));
  };
  if (challenge->IsError() || !IsLoginHex(text, kLoginNonceBytes)) {
    return stranger(fmt::format("NODEAUTH gives {}", ShownReply(*challenge)));
  }
  terms.to_nonce = text;
  const std::vector<std::string> offers = OfferProofs(keys, terms);
  std::vector<std::string_view> args = {"NODEAUTH", "PROVE"};
  args.insert(args.end(), offers.begin(), offers.end());
  const std::optional<Reply> answer = exchange(args);
  if (!answer) return NoAnswerToLogin();
  if (answer->IsError()) return absl::UnauthenticatedError(answer->text);
  const std::string_view proof[] = {answer->text};
  if (!FindProvenSecret(keys, terms, LoginSide::kAccepts, proof)) {
    return stranger("it does not know cluster-secret");
  }
  return absl::OkStatus();
}

absl::Status ClaimToBeNode(const ExpectedNode& node, LinkKind kind, const NodeKeys& keys,
                           PeerExchange exchange) {
  const std::optional<Reply> reply = exchange(
      std::array<std::string_view, 5>{"NODEAUTH", "CLAIM", NameOf(kind), keys.id, node.id});
  if (!reply) return NoAnswerToLogin();
  if (!reply->IsError()) return absl::OkStatus();
  if (PeerErrorOfReply(reply->text) != PeerError::kTooOld)
    return absl::UnauthenticatedError(reply->text);
  const std::string message = fmt::format("node {} is too old for {} links", node.id, NameOf(kind));
  return WithPeerError(absl::FailedPreconditionError(message), PeerError::kTooOld);
}

absl::Status LogInAsUser(const Login& login, PeerExchange exchange) {
  const absl::Status status = Authenticate(login.credentials, exchange);
  return status.ok() && login.node ? ProveIdentity(*login.node, exchange) : status;
}

// P3, P4.
absl::Status LogInAsNode(const Login& login, const ExpectedNode& node, LinkKind kind,
                         PeerExchange exchange) {
  const NodeKeys keys = node.directory->Keys();
  if (keys.id.empty()) return absl::UnavailableError("this node is still starting");
  if (!keys.secrets.empty()) {
    absl::Status proven = ProveSecret(node, kind, keys, exchange);
    if (!absl::IsUnimplemented(proven)) return proven;
    if (keys.required) {
      return absl::FailedPreconditionError(
          fmt::format("the server is not known to be node {}: {}", node.id, MessageOf(proven)));
    }
  }
  const absl::Status status = LogInAsUser(login, exchange);
  return status.ok() && GrantsRights(kind) ? ClaimToBeNode(node, kind, keys, exchange) : status;
}

absl::Status AskForCommits(const ExpectedNode& node, PeerExchange exchange) {
  const std::optional<Reply> reply =
      exchange(std::array<std::string_view, 3>{"CLIENT", "DURABILITY", "SYNC"});
  if (!reply) return NoAnswerToLogin();
  if (!reply->IsError()) return absl::OkStatus();
  node.directory->Warn(
      fmt::format("Node {} refuses CLIENT DURABILITY SYNC ({}): keys and slots that move there may "
                  "lose the protection of target-sync-replicas.",
                  node.id, ShownReply(*reply)));
  return absl::OkStatus();
}

absl::Status SelectDatabase(int64_t db, PeerExchange exchange) {
  const std::string number = std::to_string(db);
  const std::optional<Reply> reply = exchange(std::array<std::string_view, 2>{"SELECT", number});
  if (!reply) return NoAnswerToLogin();
  return reply->IsError() ? absl::InvalidArgumentError(reply->text) : absl::OkStatus();
}

}  // namespace

absl::Status LogIn(const Login& login, PeerExchange exchange) {
  absl::Status status = login.node && login.kind
                            ? LogInAsNode(login, *login.node, *login.kind, exchange)
                            : LogInAsUser(login, exchange);
  if (status.ok() && login.node && login.durable) status = AskForCommits(*login.node, exchange);
  if (status.ok() && login.db) status = SelectDatabase(*login.db, exchange);
  return status;
}

absl::Status LogIn(const Login& login, RespClient& client, Instant deadline) {
  absl::Status status = LogIn(login, [&](std::span<const std::string_view> args) {
    return AskPeer(client, args, deadline);
  });
  if (!status.ok()) client.Close();
  return status;
}

std::optional<Reply> AskPeer(RespClient& client, std::span<const std::string_view> args,
                             Instant deadline) {
  ByteBuffer out;
  AppendCommand(&out, args);
  if (!client.connected() || !client.Send(out.view(), deadline)) return std::nullopt;
  return client.Read(deadline);
}

TlsEndpoint::Purpose PeerLinkPurpose(const TlsEndpoint& tls) {
  using Purpose = TlsEndpoint::Purpose;
  return tls.Secures(Purpose::kReplication) ? Purpose::kReplication : Purpose::kCluster;
}

absl::StatusOr<RespClient> DialPeer(TlsEndpoint& tls, PeerDirectory& directory,
                                    const PeerNode& node, Login login, Instant deadline,
                                    SilenceHooks hooks) {
  if (node.ip.empty()) return absl::UnavailableError("its address is not known");
  const TlsEndpoint::Purpose purpose = PeerLinkPurpose(tls);
  const std::string address =
      AddressText(node.ip, tls.Secures(purpose) ? node.tls_port : node.port);
  const PeerRoute route{.node = node.id, .ip = node.ip, .address = address, .purpose = purpose};
  auto stream = ConnectToPeer(tls, directory, route, std::move(hooks), deadline);
  if (!stream.ok()) {
    return absl::UnavailableError(fmt::format("{}: {}", address, MessageOf(stream.status())));
  }
  RespClient client(*std::move(stream));
  login.node = ExpectedNode{.directory = &directory, .id = node.id, .ip = node.ip};
  const absl::Status status = LogIn(login, client, deadline);
  if (absl::IsFailedPrecondition(status)) {
    directory.Warn(fmt::format("The link to {} is not used: {}", address, MessageOf(status)));
  }
  if (!status.ok()) return status;
  return client;
}

}  // namespace norn::net
