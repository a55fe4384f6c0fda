#include "net/replication/primary_connection.h"

#include <optional>
#include <span>

#include "engine/base/byte_buffer.h"
#include "engine/replication/handshake.h"

namespace norn::net {

bool PrimaryConnection::Send(std::string_view bytes) {
  ByteBuffer buffer;
  buffer.Append(bytes);
  return output_.Send(buffer);
}

void PrimaryConnection::Close() {
  stream_->Close();
  output_.AwaitEnd();
}

absl::Status PrimaryConnection::LogIn(const Login& login) {
  const auto exchange = [&](std::span<const std::string_view> args) -> std::optional<Reply> {
    if (!Send(RespCommand({args.begin(), args.end()}))) return std::nullopt;
    std::optional<std::string> line = reader_.ReadLine();
    const bool bulk = line && line->starts_with('$');
    if (bulk) line = reader_.ReadLine();
    if (!line) return std::nullopt;
    Reply reply;
    reply.type = !bulk && line->starts_with('-') ? ReplyType::kError : ReplyType::kSimple;
    reply.text = line->substr(bulk || line->empty() ? 0 : 1);
    return reply;
  };
  return net::LogIn(login, exchange);
}

bool PrimaryConnection::AskForStream(std::string_view copy_client, const std::string& id,
                                     StreamOffset offset) {
  const std::string ask = RespCommand({"REPLCONF", "set-rdb-client-id", std::string(copy_client)});
  if (!Send(ask)) return false;
  const auto reply = reader_.ReadLine();
  if (!reply || reply->starts_with('-')) return false;
  if (!Send(RespCommand({"PSYNC", id, std::to_string(offset + 1)}))) return false;
  for (;;) {
    const auto line = reader_.ReadLine();
    if (!line) return false;
    if (!line->empty()) return line->starts_with("+CONTINUE");
  }
}

}  // namespace norn::net
