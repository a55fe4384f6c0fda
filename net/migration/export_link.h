#pragma once
// The connection of a slot migration's source to its target, or to the target's successor. Connects and logs in on demand, and
// counts the offset of the data.
//
// One fiber of executor 0. Every call that sends parks.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "net/migration/migration_context.h"
#include "net/wire/resp_client.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

class ExportLink {
 public:
  using Words = std::span<const std::string_view>;

  // All arguments outlive this.
  ExportLink(MigrationContext& context, TlsEndpoint& tls, cluster::SlotExport& machine)
      : context_(context), tls_(tls), machine_(machine) {}

  // Returns nullopt if `node` is null or has not replied; it may still have run the command.
  std::optional<Reply> Request(const cluster::ClusterNode* node, Words words, Duration timeout);
  std::optional<Reply> RequestTarget(Words words, Duration timeout);
  // Aborts the migration and returns true if the reply is missing or an error.
  bool AbortIfFailed(const std::optional<Reply>& reply);
  void Close() { client_.Close(); }

  // ---- these abort the migration and return false unless the target accepts the message ----

  // Sends whole commands, of which `in_parts_bytes` have been sent before.
  bool SendData(std::string_view message, size_t in_parts_bytes = 0);
  // Sends `message` and `more` as one message, which neither side then copies at once.
  bool SendInParts(ByteBuffer& message, std::string_view more);
  bool SendKeepAlive();

  // The bytes that the target has run.
  uint64_t sent_bytes() const { return sent_bytes_; }
  // The same, with the parts of a message that is under way.
  uint64_t taken_bytes() const { return taken_bytes_; }
  // Why a login was last refused; empty if none was.
  const std::string& login_error() const { return login_error_; }

 private:
  bool Connect(const cluster::ClusterNode& node);

  MigrationContext& context_;
  TlsEndpoint& tls_;
  cluster::SlotExport& machine_;
  RespClient client_;
  cluster::NodeId connected_to_;
  std::string login_error_;
  uint64_t sent_bytes_ = 0;
  uint64_t taken_bytes_ = 0;
};

}  // namespace norn::net
