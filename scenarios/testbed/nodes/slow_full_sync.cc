#include "scenarios/testbed/nodes/slow_full_sync.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace norn::scenarios {
namespace {

// The replies of a replica's handshake are shorter than this.
constexpr size_t kHandshakeBytesMax = 512;
constexpr Duration kLineFeedEvery = Duration::Seconds(1);

class SlowFullSync final : public env::Stream {
 public:
  SlowFullSync(std::unique_ptr<env::Stream> stream, env::Clock& clock,
               std::function<Duration()> span)
      : stream_(std::move(stream)), clock_(clock), span_(std::move(span)) {}

  env::IoResult Read(std::span<char> buf, Instant deadline) override {
    if (clock_.Now() < held_until_) {
      if (const env::IoResult waited = AwaitLineFeed(deadline); !waited.ok()) return waited;
      if (buf.empty()) return {};
      line_feed_at_ = std::min(clock_.Now() + kLineFeedEvery, held_until_);
      stream_->Write(std::string_view("\n"), Instant::Past());
      buf[0] = '\n';
      return {.bytes = 1};
    }
    if (!held_.empty()) {
      const size_t bytes = held_.copy(buf.data(), buf.size());
      held_.erase(0, bytes);
      return {.bytes = bytes};
    }
    env::IoResult read = stream_->Read(buf, deadline);
    if (read.ok() && scans_) read.bytes -= Scan({buf.data(), read.bytes});
    return read;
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
  // Returns how many of the last bytes it has held back.
  size_t Scan(std::string_view bytes) {
    for (size_t i = 0; i < bytes.size() && scans_; ++i) {
      // A primary sends empty lines until its snapshot begins.
      if (bytes[i] != '\n' || !handshake_.ends_with('\n')) handshake_ += bytes[i];
      scans_ = handshake_.size() < kHandshakeBytesMax;
      if (bytes[i] != '\n' || !AnnouncesFullSync()) continue;
      scans_ = false;
      line_feed_at_ = clock_.Now();
      held_until_ = line_feed_at_ + span_();
      held_ = bytes.substr(i + 1);
    }
    return held_.size();
  }

  bool AnnouncesFullSync() const {
    return handshake_.find("+FULLRESYNC ") != std::string::npos ||
           handshake_.find("$ENDOFF:") != std::string::npos;
  }

  // Goes on reading, so that the end of the connection is noticed.
  env::IoResult AwaitLineFeed(Instant deadline) {
    std::array<char, 4096> part;
    while (clock_.Now() < line_feed_at_) {
      const env::IoResult read = stream_->Read(part, std::min(deadline, line_feed_at_));
      if (read.ok()) {
        held_.append(part.data(), read.bytes);
      } else if (read.code != env::IoCode::kDeadline || deadline < line_feed_at_) {
        return read;
      }
    }
    return {};
  }

  const std::unique_ptr<env::Stream> stream_;
  env::Clock& clock_;
  const std::function<Duration()> span_;
  bool scans_ = true;
  std::string handshake_;
  std::string held_;
  Instant held_until_ = Instant::Past();
  Instant line_feed_at_ = Instant::Past();
};

}  // namespace

std::unique_ptr<env::Stream> WithSlowFullSync(std::unique_ptr<env::Stream> stream,
                                              env::Clock& clock, std::function<Duration()> span) {
  return std::make_unique<SlowFullSync>(std::move(stream), clock, std::move(span));
}

}  // namespace norn::scenarios
