#pragma once
// TermsProbe: a connection to another shard's endpoint that asks where that shard's stream stands. A standby measures its lag with
// one, and a switchover checks its target.
//
// One fiber of executor 0.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/node/node.h"
#include "engine/replication/term_history.h"
#include "net/wire/resp_client.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

// A reply to REPLCONF TERMS.
struct ToldTerms {
  enum class Role : uint8_t {
    kUntold,  // the reply is not from an endpoint, or its primary runs 0.7.0
    kWrites,
    kFollows,
  };

  // `text` is without the reply's type byte. nullopt: it is malformed.
  static std::optional<ToldTerms> Parse(std::string_view text);

  std::string id;  // the replication id
  StreamOffset offset = 0;
  TermHistory history;
  Role role = Role::kUntold;
};

class TermsProbe {
 public:
  // Connects at the first question, and logs in as a replica does.
  TermsProbe(Node& node, TlsEndpoint& tls, config::ReplicaOf address)
      : node_(node), tls_(tls), address_(std::move(address)) {}

  const config::ReplicaOf& address() const { return address_; }
  // Returns the text of the reply. An error reply is an error here too; after any error the next question connects again. Both park.
  absl::StatusOr<std::string> Ask(std::span<const std::string_view> args, Instant deadline);
  // Also fails for a reply whose role is kUntold.
  absl::StatusOr<ToldTerms> AskTerms(Instant deadline);

 private:
  absl::Status Connect(Instant deadline);

  Node& node_;
  TlsEndpoint& tls_;
  config::ReplicaOf address_;
  RespClient client_;
};

}  // namespace norn::net
