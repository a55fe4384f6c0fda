#pragma once
// One end of a connection over a non-blocking socket.

#include "engine/env/quiet_stream.h"
#include "server/env/event_loop.h"
#include "server/env/socket_address.h"

#include <memory>
#include <span>
#include <string>

#include "absl/status/statusor.h"

namespace norn::server {

class SocketStream : public env::QuietStream {
 public:
  // Takes the connected socket `fd` (also when it fails, which closes it). Runs on: `loop`.
  static absl::StatusOr<std::unique_ptr<env::Stream>> Adopt(EventLoop& loop, int fd);

  // The same for a connection that was counted in loop.accepted().
  // `peer`: its address; empty: to be asked for.
  static absl::StatusOr<std::unique_ptr<env::Stream>> AdoptAccepted(EventLoop& loop, int fd,
                                                                    std::string peer);

  // Network::Connect. `source`: the local address; empty: the kernel's choice.
  static absl::StatusOr<std::unique_ptr<env::Stream>> Connect(EventLoop& loop,
                                                              const SocketAddress& address,
                                                              const SocketAddress& source,
                                                              Instant deadline);

  SocketStream(const SocketStream&) = delete;
  SocketStream& operator=(const SocketStream&) = delete;
  ~SocketStream() override;

  env::IoResult Read(std::span<char> buf, Instant deadline) override;
  env::IoResult Write(std::span<const char> buf, Instant deadline) override;
  env::IoResult WriteParts(std::span<const std::span<const char>> parts, Instant deadline) override;
  void ShutdownWrite() override;
  void Close() override;
  std::string PeerAddress() const override;
  std::string LocalAddress() const override;
  void SetKeepAlive(env::KeepAlive keep_alive) override;
  bool PostWhenReadable(env::Task* task) override;
  bool CancelPost() override;
  bool Detach() override;
  void Attach() override;
  void SetWriteThrough() override { writes_through_ = true; }
  int Number() const override { return watch_.closed ? -1 : watch_.fd; }

 private:
  explicit SocketStream(EventLoop& loop) : loop_(&loop) {}
  static absl::StatusOr<std::unique_ptr<env::Stream>> Adopt(EventLoop& loop, int fd, bool accepted);

  // `send` is the system call.
  template <typename Send>
  env::IoResult WriteBy(Send send, Instant deadline);
  env::IoResult ReadReceived(std::span<char> buf);
  bool is_gone() const { return watch_.closed || reset_; }
  env::IoResult Peek(Instant deadline);
  bool AwaitReadable(Instant deadline, env::IoResult* result);
  env::IoResult Fail();
  std::string AddressOf(SocketAddress (*end)(int), SocketAddress (*other)(int)) const;

  EventLoop* loop_;
  EventLoop* accepted_for_ = nullptr;  // which counts it, wherever it has moved since
  FdWatch watch_;
  std::string peer_;          // of one that was accepted
  uint32_t short_reads_ = 0;  // in a row
  bool reset_ = false;
  bool writes_through_ = false;
  bool write_ended_ = false;
};

}  // namespace norn::server
