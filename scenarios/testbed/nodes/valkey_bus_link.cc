#include "scenarios/testbed/nodes/valkey_bus_link.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace norn::scenarios {
namespace {

class ValkeyBusLink final : public env::Stream {
 public:
  ValkeyBusLink(std::unique_ptr<env::Stream> stream, env::Env& env, ValkeyPings pings)
      : stream_(std::move(stream)), env_(env), pings_(pings), peer_(stream_->PeerAddress()) {}

  env::IoResult Read(std::span<char> buf, Instant deadline) override {
    while (repeated_.empty()) {
      const Instant until = std::min(deadline, repeat_at_);
      if (!end_) {
        const env::IoResult read = stream_->Read(buf, until);
        if (read.ok()) {
          Scan({buf.data(), read.bytes});
          return read;
        }
        if (read.code != env::IoCode::kDeadline) end_ = read;
      } else if (Now() < ping_at_) {
        AwaitPeer(std::min(until, ping_at_));
      } else {
        return *end_;
      }
      if (Now() >= repeat_at_) {
        repeat_at_ = Instant::Never();
        if (partial_.empty()) repeated_ = pong_;
      } else if (Now() >= deadline) {
        return {.code = env::IoCode::kDeadline};
      }
    }
    const size_t bytes = repeated_.copy(buf.data(), buf.size());
    repeated_.erase(0, bytes);
    return {.bytes = bytes};
  }

  env::IoResult Write(std::span<const char> buf, Instant deadline) override {
    const env::IoResult written = stream_->Write(buf, deadline);
    if (written.ok() || written.code == env::IoCode::kDeadline || Now() >= ping_at_) return written;
    return {.bytes = buf.size()};
  }

  void Close() override {
    StopHiding();
    stream_->Close();
  }

  void ShutdownWrite() override { stream_->ShutdownWrite(); }
  std::string PeerAddress() const override { return peer_; }
  std::string LocalAddress() const override { return stream_->LocalAddress(); }
  void SetKeepAlive(env::KeepAlive keep_alive) override { stream_->SetKeepAlive(keep_alive); }

 private:
  static constexpr Duration kReconnectEvery = Duration::Millis(100);
  // A message begins with "RCmb", its length (4 bytes), a version (2), a port (2) and its type (2).
  static constexpr size_t kLengthAt = 4;
  static constexpr size_t kTypeAt = 12;
  static constexpr size_t kPrefixBytes = 14;
  static constexpr size_t kPongType = 1;

  Instant Now() const { return env_.clock().Now(); }

  size_t NumberAt(size_t at, size_t bytes) const {
    size_t number = 0;
    for (size_t i = at; i < at + bytes; ++i)
      number = number << 8 | static_cast<uint8_t>(partial_[i]);
    return number;
  }

  // Keeps the last whole pong.
  void Scan(std::string_view bytes) {
    if (!readable_) return;
    partial_ += bytes;
    while (partial_.size() >= kPrefixBytes) {
      const size_t length = NumberAt(kLengthAt, 4);
      readable_ = partial_.starts_with("RCmb") && length >= kPrefixBytes;
      if (!readable_ || partial_.size() < length) return;
      if (NumberAt(kTypeAt, 2) == kPongType) {
        pong_.assign(partial_, 0, length);
        ping_at_ = Now() + pings_.ping_after;
        if (pings_.news_every < pings_.ping_after)
          repeat_at_ = Now() + (pings_.ping_after - pings_.news_every);
      }
      partial_.erase(0, length);
    }
  }

  // Makes one attempt to connect. Parks.
  void AwaitPeer(Instant until) {
    env_.executor().Park(std::min(until, Now() + kReconnectEvery));
    if (Now() >= until) return;
    const auto probe = env_.network().Connect(peer_, until);
    if (!probe.ok()) return;
    (*probe)->Close();
    StopHiding();
  }

  void StopHiding() {
    ping_at_ = Instant::Past();
    repeat_at_ = Instant::Never();
  }

  const std::unique_ptr<env::Stream> stream_;
  env::Env& env_;
  const ValkeyPings pings_;
  const std::string peer_;
  bool readable_ = true;
  std::string partial_;  // the start of a message that has not arrived completely
  std::string pong_;
  std::string repeated_;  // what the engine has not read of the repeated pong
  Instant repeat_at_ = Instant::Never();
  Instant ping_at_ = Instant::Past();
  std::optional<env::IoResult> end_;  // how the connection has ended
};

}  // namespace

ValkeyPings ValkeyPings::Of(size_t nodes, Duration ping_after) {
  // A node gets a ping and a pong each second. Each tells of a tenth of the nodes, and of at least three, in whole seconds.
  const size_t told_per_second = 2 * std::max<size_t>(3, nodes / 10);
  const Duration news_every = std::max(
      Duration::Seconds(1), Duration::Millis(static_cast<int64_t>(1000 * nodes / told_per_second)));
  // A live peer must answer before its pong would be repeated. Whole seconds hardly delay a ping that is due sooner than that allows.
  const Duration longest = ping_after * 2 / 5;
  return {ping_after, longest < Duration::Seconds(1) ? ping_after : std::min(news_every, longest)};
}

std::unique_ptr<env::Stream> AsValkeyBusLink(std::unique_ptr<env::Stream> stream, env::Env& env,
                                             ValkeyPings pings) {
  return std::make_unique<ValkeyBusLink>(std::move(stream), env, pings);
}

}  // namespace norn::scenarios
