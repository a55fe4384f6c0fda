#include "scenarios/testbed/nodes/slow_full_sync.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace norn::scenarios {
namespace {

// The replies of a replica's handshake are shorter than this.
constexpr size_t kHandshakeBytesMax = 512;
// While a phase lasts, the replica gets one byte this often.
constexpr Duration kByteEvery = Duration::Seconds(1);
// A stream that has reached its end does not park, so a local Close is polled for.
constexpr Duration kCloseLook = Duration::Millis(10);

class SlowFullSync final : public env::Stream {
 public:
  SlowFullSync(std::unique_ptr<env::Stream> stream, env::Env& env,
               std::function<Duration(SyncPhase)> span)
      : stream_(std::move(stream)), env_(env), span_(std::move(span)) {}

  env::IoResult Read(std::span<char> buf, Instant deadline) override {
    if (Now() < held_until_) {
      if (const env::IoResult waited = AwaitNextByte(deadline); !waited.ok()) return waited;
      if (buf.empty()) return {};
      next_byte_at_ = std::min(Now() + kByteEvery, held_until_);
      if (awaited_ == Awaited::kHeader) return ExchangeLineFeeds(buf);
      buf = buf.first(1);
    }
    env::IoResult read;
    if (held_.empty()) {
      read = stream_->Read(buf, deadline);
    } else {
      read.bytes = held_.copy(buf.data(), buf.size());
      held_.erase(0, read.bytes);
    }
    if (read.ok()) read.bytes = Scan({buf.data(), read.bytes});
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
  // The line after which the next phase begins.
  enum class Awaited : uint8_t { kAnnouncement, kHeader, kNothing };

  Instant Now() { return env_.clock().Now(); }

  // Returns how many of the bytes the replica gets now. Holds the others back.
  size_t Scan(std::string_view bytes) {
    for (size_t i = 0; i < bytes.size() && awaited_ != Awaited::kNothing; ++i) {
      // A primary sends empty lines until its snapshot begins.
      if (bytes[i] == '\n' && (seen_.empty() || seen_.ends_with('\n'))) continue;
      seen_ += bytes[i];
      if (seen_.size() >= kHandshakeBytesMax) {
        awaited_ = Awaited::kNothing;
      } else if (bytes[i] == '\n' && BeginPhase()) {
        held_.insert(0, bytes.substr(i + 1));
        return i + 1;
      }
    }
    return bytes.size();
  }

  // Returns false if the line that has just ended begins no phase.
  bool BeginPhase() {
    const bool announced = awaited_ == Awaited::kAnnouncement;
    if (announced) {
      is_dual_channel_ = seen_.find("$ENDOFF:") != std::string::npos;
      if (!is_dual_channel_ && seen_.find("+FULLRESYNC ") == std::string::npos) return false;
    }
    awaited_ = announced ? Awaited::kHeader : Awaited::kNothing;
    seen_.clear();
    next_byte_at_ = Now();
    held_until_ = next_byte_at_ + span_(announced ? SyncPhase::kSnapshot : SyncPhase::kTransfer);
    return true;
  }

  env::IoResult ExchangeLineFeeds(std::span<char> buf) {
    if (!is_dual_channel_) stream_->Write(std::string_view("\n"), Instant::Past());
    buf[0] = '\n';
    return {.bytes = 1};
  }

  // Goes on reading, so that the end of the connection ends the sync. But a primary closes a dual channel after the snapshot.
  env::IoResult AwaitNextByte(Instant deadline) {
    std::array<char, 4096> part;
    const Instant until = std::min(deadline, next_byte_at_);
    while (Now() < next_byte_at_) {
      const env::IoResult read = stream_->Read(part, until);
      if (read.ok()) {
        held_.append(part.data(), read.bytes);
      } else if (read.code == env::IoCode::kEof && is_dual_channel_) {
        if (Now() >= deadline) return {.code = env::IoCode::kDeadline};
        env_.executor().Park(std::min(until, Now() + kCloseLook));
      } else if (read.code != env::IoCode::kDeadline || deadline < next_byte_at_) {
        return read;
      }
    }
    return {};
  }

  const std::unique_ptr<env::Stream> stream_;
  env::Env& env_;
  const std::function<Duration(SyncPhase)> span_;
  Awaited awaited_ = Awaited::kAnnouncement;
  bool is_dual_channel_ = false;
  std::string seen_;  // since the last phase began
  std::string held_;
  Instant held_until_ = Instant::Past();
  Instant next_byte_at_ = Instant::Past();
};

}  // namespace

std::unique_ptr<env::Stream> WithSlowFullSync(std::unique_ptr<env::Stream> stream, env::Env& env,
                                              std::function<Duration(SyncPhase)> span) {
  return std::make_unique<SlowFullSync>(std::move(stream), env, std::move(span));
}

}  // namespace norn::scenarios
