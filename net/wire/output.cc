#include "net/wire/output.h"

#include <algorithm>

#include "engine/config/options.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

// A client that reads as fast as it is sent to would keep the executor busy with one long reply.
constexpr size_t kBytesAtOnce = 1024 * 1024;
// A value of that length leaves in one write, with what stands around it.
constexpr size_t kBytesAWrite = kBytesAtOnce + 16 * 1024;

}  // namespace

bool Output::Send(ByteBuffer& replies) {
  const bool borrows = replies.lent() != nullptr && !replies.lent()->empty();
  if (!borrows && !sender_runs_ && !broken_) SendNow(replies);
  if (broken_) {
    replies.Clear();
    return false;
  }
  if (!borrows && replies.empty()) return true;
  Enqueue(replies);
  if (sender_runs_) return true;
  const uint64_t sent_before = sent_bytes_;
  while (borrows && !queue_.empty() && sent_bytes_ - sent_before < kBytesAtOnce) {
    if (!WriteFirst(Instant::Past())) break;
  }
  if (broken_) DropAll();
  if (!queue_.empty()) StartSender();
  return !broken_;
}

// What the transport does not take stays in `replies`.
void Output::SendNow(ByteBuffer& replies) {
  for (size_t sent = 0; !replies.empty() && sent < kBytesAtOnce;) {
    const std::span<const char> part(replies.data(), std::min(replies.size(), kBytesAtOnce));
    const size_t bytes = Count(stream_.Write(part, Instant::Past()));
    if (bytes == 0) return;
    sent += bytes;
    replies.Consume(bytes);
  }
}

size_t Output::Count(const env::IoResult& written) {
  ++writes_;
  broken_ = !written.ok() && written.code != env::IoCode::kDeadline;
  if (!written.ok()) return 0;
  sent_bytes_ += written.bytes;
  return written.bytes;
}

void Output::Enqueue(ByteBuffer& replies) {
  pending_bytes_ += replies.whole_bytes();
  // Not to the first: its bytes may be on their way to the transport.
  const size_t last_bytes = queue_.size() > 1 ? queue_.back().capacity() : 0;
  if (queue_.size() > 1 && queue_.back().Add(replies)) {
    capacity_bytes_ += queue_.back().capacity() - last_bytes;
  } else {
    capacity_bytes_ += queue_.emplace_back(replies).capacity();
  }
  replies.Clear();
  peak_bytes_ = std::max(peak_bytes_, pending_bytes_);
}

// False: nothing has left.
bool Output::WriteFirst(Instant deadline) {
  Outgoing& first = queue_.front();
  Outgoing::Parts parts;
  const size_t bytes = Count(stream_.WriteParts(first.Next(kBytesAWrite, &parts), deadline));
  if (bytes == 0) return false;
  capacity_bytes_ -= first.capacity();
  first.Consume(bytes);
  pending_bytes_ -= bytes;
  if (first.empty()) {
    queue_.pop_front();
  } else {
    capacity_bytes_ += first.capacity();
  }
  return true;
}

void Output::DropAll() {
  queue_.clear();
  pending_bytes_ = capacity_bytes_ = 0;
}

bool Output::Flush(Instant deadline) {
  while (sender_runs_ && !broken_) {
    if (idle_.Wait(deadline) == env::ParkResult::kDeadline) return false;
  }
  return !broken_;
}

void Output::AwaitEnd() {
  while (sender_runs_) idle_.Wait(Instant::Never());
}

void Output::StartSender() {
  sender_runs_ = true;
  SpawnFiber(executor_, [this] { SendAll(); });
}

void Output::SendAll() {
  while (WriteFirst(Instant::Never()) && !queue_.empty()) executor_.Yield();
  DropAll();
  sender_runs_ = false;
  idle_.WakeAll();
}

size_t OutputLimiter::BytesMax(const config::Options& options, config::ClientClass client_class) {
  const size_t hard = options.client_output_buffer_limit[client_class].hard_bytes;
  const auto ceiling = static_cast<size_t>(options.client_output_buffer_ceiling);
  return hard > 0 ? std::min(hard, ceiling) : ceiling;
}

OutputLimiter::Verdict OutputLimiter::Check(size_t pending_bytes, const config::Options& options,
                                            config::ClientClass client_class, Instant now) {
  const config::OutputLimit& limit = options.client_output_buffer_limit[client_class];
  if (pending_bytes >= BytesMax(options, client_class)) return Verdict::kOverLimit;
  const bool soft = limit.soft_bytes > 0 && pending_bytes >= limit.soft_bytes;
  if (!soft) {
    soft_since_ = Instant::Never();
    return Verdict::kFine;
  }
  if (soft_since_ == Instant::Never()) soft_since_ = now;
  const bool too_long = now - soft_since_ > Duration::Seconds(limit.soft_seconds);
  return too_long ? Verdict::kOverLimit : Verdict::kFine;
}

}  // namespace norn::net
