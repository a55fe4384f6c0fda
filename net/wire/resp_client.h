#pragma once
// The asking side of a connection: commands go out, replies come back in their order. For MIGRATE, for slots that move, for search
// across a cluster, and for the clients of simulated clusters.

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "engine/env/network.h"
#include "net/wire/reply_parser.h"

namespace norn::net {

class RespClient {
 public:
  RespClient() = default;
  explicit RespClient(std::unique_ptr<env::Stream> stream) : stream_(std::move(stream)) {}

  // Until Close, or until Send or Read failed.
  bool connected() const { return stream_ != nullptr; }
  void Close() { stream_ = nullptr; }
  // Gives the connection away. Requires that every reply has been read.
  std::unique_ptr<env::Stream> TakeStream() { return std::move(stream_); }

  // False: the stream or the time ended before all of it was written, and it is unknown what the other side has heard. Parks.
  // Requires connected(), as Read does.
  bool Send(std::string_view bytes, Instant deadline);
  // The next reply; nullopt: none will come. Parks.
  std::optional<Reply> Read(Instant deadline);
  // The same, but asks `next_deadline` before each wait for input, and `is_patient` whether to wait again after such a deadline.
  std::optional<Reply> Read(absl::FunctionRef<Instant()> next_deadline,
                            absl::FunctionRef<bool()> is_patient);
  // Frees the buffer for replies. Requires that every reply has been read.
  void ReleaseBuffer() { parser_ = ReplyParser(); }

  // Since the last Send: whether anything came back, and whether it was the other side that ended the connection.
  bool heard() const { return heard_; }
  bool ended_there() const { return ended_there_; }

 private:
  std::unique_ptr<env::Stream> stream_;
  ReplyParser parser_;
  bool heard_ = false;
  bool ended_there_ = false;
};

}  // namespace norn::net
