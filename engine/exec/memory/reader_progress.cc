#include "engine/exec/memory/reader_progress.h"

#include <algorithm>

namespace norn {
namespace {

constexpr Duration kPeerPatience = Duration::Seconds(1);
constexpr int kPatienceDoublingsMax = 4;
constexpr Duration kPatienceLifetime = Duration::Seconds(600);
constexpr uint64_t kProgressBytesMax = uint64_t{256} * 1024;
// The fractions of PeerRoom that the writes queued behind a full sync may fill: kRoomAtStart at
// once, and kRoomByProgress more as the sync advances. The rest is for the writes that arrive while
// the replica loads the data.
constexpr double kRoomAtStart = 0.5;
constexpr double kRoomByProgress = 0.45;

}  // namespace

void ReaderProgress::Update(std::span<const HeldBuffer> held, uint64_t budget_bytes, Instant now) {
  std::erase_if(marks_, [held](const auto& mark) {
    return std::ranges::find(held, mark.first, &HeldBuffer::reader) == held.end();
  });
  const uint64_t progress_bytes = std::min(budget_bytes / 32, kProgressBytesMax);
  for (const HeldBuffer& buffer : held) {
    const Mark current{.taken_bytes = buffer.taken_bytes, .at = now};
    Mark& mark = marks_.try_emplace(buffer.reader, current).first->second;
    if (buffer.taken_bytes - mark.taken_bytes >= progress_bytes) mark = current;
  }
}

bool ReaderProgress::IsStalled(const HeldBuffer& buffer, Instant now) const {
  return now - marks_.at(buffer.reader).at >= kPeerPatience * (int64_t{1} << Doublings(now));
}

void ReaderProgress::NoteDropped(Instant now) {
  doublings_ = std::min(Doublings(now) + 1, kPatienceDoublingsMax);
  dropped_at_ = now;
}

int ReaderProgress::Doublings(Instant now) const {
  return now - dropped_at_ < kPatienceLifetime ? doublings_ : 0;
}

bool HasFilled(const HeldBuffer& buffer, PeerRoom room) {
  if (!buffer.full_sync) return buffer.bytes > room.beyond_bytes;
  const double part = kRoomAtStart + kRoomByProgress * buffer.full_sync->done;
  return static_cast<double>(buffer.full_sync->queued_bytes) >
         part * static_cast<double>(room.backlog_bytes + room.beyond_bytes);
}

}  // namespace norn
