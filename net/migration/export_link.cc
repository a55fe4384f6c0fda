#include "net/migration/export_link.h"

#include <fmt/format.h>

#include <utility>

#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "net/peer/login.h"

namespace norn::net {
namespace {

constexpr Knob kPartBytes("move-part-bytes", 256 * 1024);
constexpr Duration kLoginMax = Duration::Seconds(2);
// A move ends if its first connection fails, and TCP sends a lost SYN again only after a second. No client waits for it yet.
constexpr Duration kFirstLoginMax = Duration::Seconds(5);
constexpr Duration kDataReplyMax = Duration::Seconds(5);

}  // namespace

bool ExportLink::Connect(const cluster::ClusterNode& node) {
  if (client_.connected() && connected_to_ == node.id) return true;
  client_.Close();
  const cluster::NodeId id = node.id;
  const std::optional<PeerNode> peer = context_.peers.Find(id.view());
  if (!peer) return false;
  Login login{.credentials = NodeCredentials(context_.options()),
              .kind = LinkKind::kSlots,
              .durable = context_.options().target_sync_replicas != 0};
  if (NORN_PLANTED("migration-user")) login.credentials.user.clear();
  const Instant deadline = context_.Now() + (connected_to_.empty() ? kFirstLoginMax : kLoginMax);
  auto client = DialPeer(tls_, context_.peers, *peer, std::move(login), deadline);
  if (client.ok()) {
    client_ = *std::move(client);
    connected_to_ = id;
    return true;
  }
  if (absl::IsUnavailable(client.status())) return false;
  login_error_ = MessageOf(client.status());
  if (absl::IsUnauthenticated(client.status())) {
    login_error_ =
        fmt::format("the target refuses AUTH: {} (primaryuser, primaryauth)", login_error_);
  }
  context_.peers.Warn(fmt::format("Slot migration {}: {}", machine_.row().name, login_error_));
  return false;
}

std::optional<Reply> ExportLink::Request(const cluster::ClusterNode* node, Words words,
                                         Duration timeout) {
  if (node == nullptr || !Connect(*node)) return std::nullopt;
  return AskPeer(client_, words, context_.Now() + timeout);
}

std::optional<Reply> ExportLink::RequestTarget(Words words, Duration timeout) {
  return Request(context_.view().Find(machine_.row().target), words, timeout);
}

bool ExportLink::AbortIfFailed(const std::optional<Reply>& reply) {
  if (reply && !reply->IsError()) return false;
  machine_.Abort(reply ? fmt::format("the target stopped: {}", reply->text)
                       : "the connection to the target broke",
                 false);
  return true;
}

bool ExportLink::SendInParts(ByteBuffer& message, std::string_view more) {
  const cluster::MigrationRow& row = machine_.row();
  const std::string total = fmt::format("{}", message.size() + more.size());
  size_t in_parts_bytes = 0;
  while (more.size() > kPartBytes.value()) {
    message.Append(more.substr(0, kPartBytes.value()));
    more.remove_prefix(kPartBytes.value());
    const std::string position = fmt::format("{}", in_parts_bytes);
    const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "PART",        row.name,
                                      position,  total,       message.view()};
    if (AbortIfFailed(RequestTarget(words, kDataReplyMax))) return false;
    in_parts_bytes += message.size();
    taken_bytes_ += message.size();
    message.Clear();
  }
  message.Append(more);
  return SendData(message.view(), in_parts_bytes);
}

bool ExportLink::SendData(std::string_view message, size_t in_parts_bytes) {
  if (message.empty()) return true;
  const cluster::MigrationRow& row = machine_.row();
  const std::string offset = fmt::format("{}", sent_bytes_);
  const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "DATA", row.name, offset, message};
  const auto reply = RequestTarget(words, kDataReplyMax);
  if (AbortIfFailed(reply)) return false;
  sent_bytes_ += in_parts_bytes + message.size();
  taken_bytes_ += message.size();
  context_.totals.sent_bytes += in_parts_bytes + message.size();
  machine_.row().acked_unix_s = context_.UnixSeconds();
  return true;
}

bool ExportLink::SendKeepAlive() {
  const std::string offset = fmt::format("{}", sent_bytes_);
  const std::string_view words[] = {"CLUSTER",           "SYNCSLOTS", "DATA",
                                    machine_.row().name, offset,      ""};
  return !AbortIfFailed(RequestTarget(words, kDataReplyMax));
}

}  // namespace norn::net
