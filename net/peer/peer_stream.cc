#include "net/peer/peer_stream.h"

#include <optional>
#include <span>
#include <utility>

#include "net/peer/link_monitor.h"

namespace norn::net {
namespace {

class WatchedStream final : public env::Stream {
 public:
  WatchedStream(std::unique_ptr<env::Stream> stream, LinkMonitor& monitor, const PeerRoute& to,
                SilenceHooks hooks)
      : stream_(std::move(stream)),
        ip_(to.ip),
        hooks_(std::move(hooks)),
        watch_(monitor, to.node,
               {.expects_input = [this](const BusNews& news) { return IsOverdue(news); },
                .close = [this] { CloseAsDead(); }}) {}

  env::IoResult Read(std::span<char> buf, Instant deadline) override {
    reads_ = true;
    const env::IoResult result = stream_->Read(buf, deadline);
    // A caller that waits in slices comes back after a deadline.
    reads_ = result.code == env::IoCode::kDeadline;
    if (result.ok()) watch_.NoteInput();
    return result;
  }
  env::IoResult Write(std::span<const char> buf, Instant deadline) override {
    return stream_->Write(buf, deadline);
  }
  env::IoResult WriteParts(std::span<const std::span<const char>> parts,
                           Instant deadline) override {
    return stream_->WriteParts(parts, deadline);
  }
  void ShutdownWrite() override { stream_->ShutdownWrite(); }
  void Close() override { stream_->Close(); }
  std::string PeerAddress() const override { return stream_->PeerAddress(); }
  std::string LocalAddress() const override { return stream_->LocalAddress(); }
  void SetKeepAlive(env::KeepAlive keep_alive) override { stream_->SetKeepAlive(keep_alive); }
  int Number() const override { return stream_->Number(); }

 private:
  bool IsOverdue(const BusNews& news) const {
    return news.node.ip != ip_ || (reads_ && hooks_.expects_input && hooks_.expects_input(news));
  }

  void CloseAsDead() {
    Close();
    if (hooks_.on_closed) hooks_.on_closed();
  }

  const std::unique_ptr<env::Stream> stream_;
  const std::string ip_;
  const SilenceHooks hooks_;
  bool reads_ = false;
  LinkWatch watch_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<env::Stream>> ConnectToPeer(TlsEndpoint& tls,
                                                           PeerDirectory& directory,
                                                           const PeerRoute& to, SilenceHooks hooks,
                                                           Instant deadline) {
  auto stream = tls.Connect(to.address, to.purpose, deadline, [&] {
    const std::optional<PeerNode> node = directory.Find(to.node);
    return !node || node->ip == to.ip;
  });
  if (!stream.ok()) return stream;
  return std::make_unique<WatchedStream>(*std::move(stream), directory.links(), to,
                                         std::move(hooks));
}

}  // namespace norn::net
