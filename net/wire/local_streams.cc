#include "net/wire/local_streams.h"

#include "engine/base/byte_buffer.h"
#include "engine/fiber/wait_queue.h"

namespace norn::net {
namespace {

// One direction of a pair.
struct MemoryPipe {
  explicit MemoryPipe(env::Executor& executor) : readers(executor) {}

  void End() {
    ended = true;
    readers.WakeAll();
  }

  ByteBuffer bytes;
  bool ended = false;
  WaitQueue readers;
};

class MemoryStream final : public env::Stream {
 public:
  MemoryStream(std::shared_ptr<MemoryPipe> in, std::shared_ptr<MemoryPipe> out,
               const env::Stream& origin, std::shared_ptr<RedirectsByCommand> redirects)
      : in_(std::move(in)),
        out_(std::move(out)),
        redirects_(std::move(redirects)),
        peer_(origin.PeerAddress()),
        local_(origin.LocalAddress()) {}
  ~MemoryStream() override { Close(); }

  env::IoResult Read(std::span<char> buf, Instant deadline) override {
    while (in_->bytes.size() == 0 && !in_->ended) {
      if (deadline == Instant::Past() ||
          in_->readers.Wait(deadline) == env::ParkResult::kDeadline) {
        return {env::IoCode::kDeadline};
      }
    }
    if (closed_) return {env::IoCode::kReset};
    if (in_->bytes.size() == 0) return {env::IoCode::kEof};
    const size_t bytes = in_->bytes.view().copy(buf.data(), buf.size());
    in_->bytes.Consume(bytes);
    return {env::IoCode::kOk, bytes};
  }
  env::IoResult Write(std::span<const char> buf, Instant) override {
    if (out_->ended) return {env::IoCode::kReset};
    out_->bytes.Append({buf.data(), buf.size()});
    out_->readers.WakeAll();
    return {env::IoCode::kOk, buf.size()};
  }
  void ShutdownWrite() override { out_->End(); }
  void Close() override {
    closed_ = true;
    in_->End();
    out_->End();
  }
  std::string PeerAddress() const override { return peer_; }
  std::string LocalAddress() const override { return local_; }
  void SetKeepAlive(env::KeepAlive) override {}

  RedirectsByCommand& redirects() { return *redirects_; }

 private:
  const std::shared_ptr<MemoryPipe> in_;
  const std::shared_ptr<MemoryPipe> out_;
  const std::shared_ptr<RedirectsByCommand> redirects_;
  const std::string peer_;
  const std::string local_;
  bool closed_ = false;
};

class UnreadStream final : public env::Stream {
 public:
  UnreadStream(std::string bytes, std::shared_ptr<env::Stream> stream)
      : bytes_(std::move(bytes)), stream_(std::move(stream)) {}

  env::IoResult Read(std::span<char> buf, Instant deadline) override {
    if (bytes_.empty()) return stream_->Read(buf, deadline);
    const size_t bytes = bytes_.copy(buf.data(), buf.size());
    bytes_.erase(0, bytes);
    return {env::IoCode::kOk, bytes};
  }
  env::IoResult Write(std::span<const char> buf, Instant deadline) override {
    return stream_->Write(buf, deadline);
  }
  void ShutdownWrite() override { stream_->ShutdownWrite(); }
  void Close() override { stream_->Close(); }
  std::string PeerAddress() const override { return stream_->PeerAddress(); }
  std::string LocalAddress() const override { return stream_->LocalAddress(); }
  void SetKeepAlive(env::KeepAlive keep_alive) override { stream_->SetKeepAlive(keep_alive); }

 private:
  std::string bytes_;
  const std::shared_ptr<env::Stream> stream_;
};

}  // namespace

std::pair<std::unique_ptr<env::Stream>, std::unique_ptr<env::Stream>> MakeStreamPair(
    env::Executor& executor, const env::Stream& origin,
    const std::shared_ptr<RedirectsByCommand>& redirects) {
  const auto there = std::make_shared<MemoryPipe>(executor);
  const auto back = std::make_shared<MemoryPipe>(executor);
  return {std::make_unique<MemoryStream>(back, there, origin, redirects),
          std::make_unique<MemoryStream>(there, back, origin, redirects)};
}

void PassRedirect(env::Stream& stream, uint64_t command, const cluster::Redirect& redirect) {
  if (auto* const end = dynamic_cast<MemoryStream*>(&stream)) end->redirects()[command] = redirect;
}

std::unique_ptr<env::Stream> Unread(std::string bytes, std::shared_ptr<env::Stream> stream) {
  return std::make_unique<UnreadStream>(std::move(bytes), std::move(stream));
}

}  // namespace norn::net
