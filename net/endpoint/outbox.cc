#include "net/endpoint/outbox.h"

#include <algorithm>
#include <cstring>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/keyspace/effect_log.h"
#include "net/wire/write_all.h"

namespace norn::net::endpoint {
namespace {

constexpr Knob kFrameDataBytes("endpoint-frame-bytes", kFramePayloadBytesMax);
// Beyond this, even short messages wait in their lanes, where they count for their clients.
constexpr size_t kOutboxBytesMax = 256 * 1024;

}  // namespace

size_t Outbox::frame_bytes() { return std::min(kFrameDataBytes.value(), kFramePayloadBytesMax); }

void Outbox::Add(Lane& lane, std::string_view bytes) {
  if (stopped_ || bytes.empty()) return;
  if (Admits(lane, bytes.size())) return AddData(lane.stream, bytes);
  Enlist(lane);
  lane.backlog.Append(bytes);
}

void Outbox::AddCommand(Lane& lane, std::span<const std::string_view> args) {
  constexpr size_t kAroundArgBytes = 16;
  if (stopped_) return;
  size_t bytes = kAroundArgBytes;
  for (const std::string_view arg : args) bytes += arg.size() + kAroundArgBytes;
  if (!Admits(lane, bytes)) {
    Enlist(lane);
    return AppendCommand(&lane.backlog, args);
  }
  BeginData(lane.stream, bytes);
  AppendCommand(&next_, args);
  EndData();
}

void Outbox::AddFrame(FrameType type, uint32_t stream, std::string_view payload) {
  CHECK(payload.size() <= kFramePayloadBytesMax);
  if (stopped_ || plain_) return;
  WriteFrameHeader(type, stream, payload.size(), next_.Reserve(kFrameHeaderBytes));
  next_.Commit(kFrameHeaderBytes);
  next_.Append(payload);
  open_at_ = kNoFrame;
  work_.WakeOne();
}

void Outbox::Close(Lane& lane) {
  if (!lane.backlog.empty()) std::erase(waiting_, &lane);
  lane.backlog.Release();
}

bool Outbox::Admits(const Lane& lane, size_t bytes) const {
  return lane.backlog.empty() && bytes <= frame_bytes() && next_.size() < kOutboxBytesMax;
}

void Outbox::Enlist(Lane& lane) {
  if (lane.backlog.empty()) waiting_.push_back(&lane);
  work_.WakeOne();
}

void Outbox::AddData(uint32_t stream, std::string_view bytes) {
  BeginData(stream, bytes.size());
  next_.Append(bytes);
  EndData();
}

void Outbox::BeginData(uint32_t stream, size_t bytes_max) {
  if (next_.empty()) work_.WakeOne();
  if (plain_) return;
  if (open_at_ != kNoFrame && open_stream_ == stream &&
      next_.size() - open_at_ + bytes_max <= frame_bytes()) {
    return;
  }
  open_at_ = next_.size();
  open_stream_ = stream;
  next_.Reserve(kFrameHeaderBytes);
  next_.Commit(kFrameHeaderBytes);
}

void Outbox::EndData() {
  if (plain_) return;
  WriteFrameHeader(FrameType::kData, open_stream_, next_.size() - open_at_ - kFrameHeaderBytes,
                   next_.data() + open_at_);
}

void Outbox::TakeFromLanes() {
  if (waiting_.empty()) return;
  std::erase_if(waiting_, [this](Lane* lane) {
    const std::string_view part = lane->backlog.view().substr(0, frame_bytes());
    AddData(lane->stream, part);
    lane->backlog.Consume(part.size());
    if (!lane->backlog.empty()) return false;
    lane->backlog.Release();
    return true;
  });
  room_.WakeAll();
}

void Outbox::Run(env::Stream& connection) {
  ByteBuffer leaving;
  while (!stopped_) {
    if (next_.empty() && waiting_.empty()) {
      if (!last_frame_.empty()) {
        if (WriteAll(connection, last_frame_, Instant::Never())) connection.ShutdownWrite();
        while (!stopped_) work_.Wait(Instant::Never());
        return;
      }
      work_.Wait(Instant::Never());
      continue;
    }
    TakeFromLanes();
    leaving.Swap(next_);
    open_at_ = kNoFrame;
    ++turns_;
    if (!WriteAll(connection, leaving.view(), Instant::Never())) return;
    leaving.Release(2 * kOutboxBytesMax);
    if (!waiting_.empty()) executor_.Yield();
  }
}

void Outbox::Finish(FrameType type, uint32_t stream, std::string_view payload) {
  CHECK(!plain_);
  if (!last_frame_.empty()) return;
  last_frame_.resize(kFrameHeaderBytes);
  WriteFrameHeader(type, stream, payload.size(), last_frame_.data());
  last_frame_ += payload;
  work_.WakeOne();
}

void Outbox::Stop() {
  stopped_ = true;
  work_.WakeAll();
  room_.WakeAll();
}

}  // namespace norn::net::endpoint
