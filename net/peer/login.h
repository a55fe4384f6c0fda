#pragma once
// How every link to another server's client port begins:
//
//   with cluster-secret   NODEAUTH HELLO, NODEAUTH PROVE,            [CLIENT DURABILITY SYNC], [SELECT]
//   without               [AUTH], [CLUSTER MYID], [NODEAUTH CLAIM],  [CLIENT DURABILITY SYNC], [SELECT]
//
//   P1  Each step is answered before the next is sent, and all before any data. So no data reaches another server or database than
//       the one that is meant.
//   P2  A link to a node of the cluster proves that node's id. If the user may not ask for it, the cluster bus must reach that node
//       at the same host, and the log warns.
//   P3  A link that has a `kind` is this node's own. It proves the secret both ways (engine/session/peer_proof.h), and sends no
//       password. It goes the second way only if this node has no secret, or requires none and the peer has none.
//   P4  After the login of a kind that GrantsRights, PeerOf holds for the session at the other end.
//
// Runs on a fiber of any executor; parks.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/base/time.h"
#include "engine/config/options.h"
#include "net/peer/directory.h"
#include "net/peer/peer_stream.h"
#include "net/wire/resp_client.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

struct Credentials {
  bool operator==(const Credentials&) const = default;

  std::string user = {};      // empty: the default user
  std::string password = {};  // empty: no AUTH
};

// Returns those with which nodes log in to each other.
inline Credentials NodeCredentials(const config::Options& options) {
  return {.user = options.primaryuser, .password = options.primaryauth};
}

struct ExpectedNode {
  PeerDirectory* directory = nullptr;
  std::string id = {};
  std::string ip = {};  // where the bus must have it (P2)
};

struct Login {
  Credentials credentials = {};
  std::optional<ExpectedNode> node = {};  // nullopt: the server need not be of this cluster
  // nullopt: the link acts for a client, and gets only the rights of `credentials`. Ignored without `node`.
  std::optional<LinkKind> kind = {};
  // Replies are to wait for the node's in-sync set. If it has none, the link works and the log warns. Ignored without `node`.
  bool durable = false;
  std::optional<int64_t> db = {};
};

// Sends a command and returns its reply; nullopt: none will come.
using PeerExchange = absl::FunctionRef<std::optional<Reply>(std::span<const std::string_view>)>;

// Unavailable: the server did not answer. FailedPrecondition: it is not known to be the expected node, or it is PeerError::kTooOld.
// Unauthenticated: it refused
// the credentials or the secret; InvalidArgument: it refused the database; the message of both is its reply.
absl::Status LogIn(const Login& login, PeerExchange exchange);
// The same over a connected client, which is closed after an error.
absl::Status LogIn(const Login& login, RespClient& client, Instant deadline);

// Sends one command and reads its reply. Returns nullopt if none will come.
std::optional<Reply> AskPeer(RespClient& client, std::span<const std::string_view> args,
                             Instant deadline);

// Links that a node opens to others on its own speak TLS if tls-cluster or tls-replication is set. Valkey: replication goes by
// tls-replication alone and MIGRATE by tls-cluster, and so they do here, since operators name their ports.
TlsEndpoint::Purpose PeerLinkPurpose(const TlsEndpoint& tls);

// Connects to the node by that rule, and logs in. `login.node` is set here. Errors are those of LogIn; Unavailable also says why there
// is no connection. The link follows the bus, as ConnectToPeer says.
absl::StatusOr<RespClient> DialPeer(TlsEndpoint& tls, PeerDirectory& directory,
                                    const PeerNode& node, Login login, Instant deadline,
                                    SilenceHooks hooks = {});

}  // namespace norn::net
