#include "server/env/socket_ring.h"

#include <liburing.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "server/env/errno_status.h"

namespace norn::server {
namespace {

constexpr unsigned kRingEntries = 512;
constexpr unsigned kReceiveBuffers = 256;
// No power of two, or the first lines of all buffers would compete for a few sets of the cache.
constexpr unsigned kReceiveBufferBytes = 2048 + 64;
constexpr size_t kQueuedBytesMax = 128 * 1024;
constexpr int kLingerSeconds = 30;

// Since Linux 6.15, and newer than liburing 2.3: without it, a thread that sleeps in the ring is shown as waiting for I/O.
constexpr unsigned kFeatureNoIoWait = 1U << 17;
constexpr unsigned kEnterNoIoWait = 1U << 7;

// The high half of user_data; the low half is a slot or an index.
enum class Request : uint8_t { kIgnored, kEpoll, kReceive, kSend, kLinger };

uint64_t RequestTag(Request request, size_t index = 0) {
  return static_cast<uint64_t>(request) << 32 | index;
}

}  // namespace

struct SocketRing::Kernel {
  ~Kernel() {
    if (is_open) io_uring_queue_exit(&ring);
  }

  absl::Status Open() {
    io_uring_params params{};
    // Completions are made only while this thread asks for them, in one batch. The flag also proves Linux 6.1.
    params.flags =
        IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_SUBMIT_ALL;
    if (const int error = -io_uring_queue_init_params(kRingEntries, &ring, &params); error != 0) {
      return ErrnoStatus(error, "io_uring_setup");
    }
    is_open = true;
    io_uring_buf_reg offer{};
    offer.ring_addr = reinterpret_cast<uint64_t>(offered.data());
    offer.ring_entries = kReceiveBuffers;
    if (const int error = -io_uring_register_buf_ring(&ring, &offer, 0); error != 0) {
      return ErrnoStatus(error, "io_uring_register");
    }
    for (unsigned id = 0; id < kReceiveBuffers; ++id) Offer(id);
    enter_flags = IORING_ENTER_GETEVENTS | IORING_ENTER_EXT_ARG |
                  ((params.features & kFeatureNoIoWait) != 0 ? kEnterNoIoWait : 0);
    return absl::OkStatus();
  }

  char* Buffer(unsigned id) { return buffers.get() + size_t{id} * kReceiveBufferBytes; }

  // By hand: in C++, the header of liburing 2.3 puts io_uring_buf_ring::bufs at the wrong offset. The tail lies in the first entry.
  void Offer(unsigned id) {
    io_uring_buf& entry = offered[offered_tail++ % kReceiveBuffers];
    entry.addr = reinterpret_cast<uint64_t>(Buffer(id));
    entry.len = kReceiveBufferBytes;
    entry.bid = static_cast<uint16_t>(id);
    io_uring_smp_store_release(&offered[0].resv, offered_tail);
  }

  // As io_uring_submit_and_wait_timeout, which takes no flags.
  void Enter(Duration wait) {
    ring.sq.sqe_head = ring.sq.sqe_tail;
    io_uring_smp_store_release(ring.sq.ktail, ring.sq.sqe_tail);
    __kernel_timespec timeout{wait.ns / 1000000000, wait.ns % 1000000000};
    io_uring_getevents_arg argument{};
    argument.sigmask_sz = _NSIG / 8;
    argument.ts = wait.ns > 0 ? reinterpret_cast<uint64_t>(&timeout) : 0;
    const int result =
        io_uring_enter2(ring.ring_fd, io_uring_sq_ready(&ring), wait.ns > 0 ? 1 : 0, enter_flags,
                        reinterpret_cast<sigset_t*>(&argument), sizeof(argument));
    const bool passes = result == -ETIME || result == -EINTR || result == -EAGAIN ||
                        result == -EBUSY || result == -ENOMEM;
    CHECK_MSG(result >= 0 || passes, "io_uring_enter: " + ErrnoText(-result));
  }

  // The kernel wants it at the start of a page, and a page of arm64 has up to 64 KiB.
  alignas(65536) std::array<io_uring_buf, kReceiveBuffers> offered{};
  uint16_t offered_tail = 0;
  const std::unique_ptr<char[]> buffers{new char[size_t{kReceiveBuffers} * kReceiveBufferBytes]};
  io_uring ring{};
  unsigned enter_flags = 0;
  bool is_open = false;
};

absl::StatusOr<std::unique_ptr<SocketRing>> SocketRing::Open(int epoll_fd, Owner& owner) {
  auto kernel = std::make_unique<Kernel>();
  if (absl::Status opened = kernel->Open(); !opened.ok()) return opened;
  return std::unique_ptr<SocketRing>(new SocketRing(std::move(kernel), epoll_fd, owner));
}

SocketRing::SocketRing(std::unique_ptr<Kernel> kernel, int epoll_fd, Owner& owner)
    : kernel_(std::move(kernel)), epoll_fd_(epoll_fd), owner_(owner) {
  send_bytes_.reserve(kQueuedBytesMax);
  QueueRequest(RingRequest::kPollEpoll, 0);
}

SocketRing::~SocketRing() {
  for (size_t slot = 0; slot < receivers_.size(); ++slot) {
    if (receivers_[slot].watch != nullptr) Forget(*receivers_[slot].watch);
  }
  if (!sends_.empty()) Flush();
}

absl::Status SocketRing::Probe() {
  struct Silent final : Owner {
    void OnRingNews(FdWatch&) override {}
  } owner;
  std::array<int, 2> pair = {-1, -1};
  const int epoll_fd = epoll_create1(EPOLL_CLOEXEC);
  const absl::Cleanup close_all = [&] {
    for (const int fd : {pair[0], pair[1], epoll_fd}) close(fd);
  };
  if (epoll_fd < 0 ||
      socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair.data()) != 0) {
    return ErrnoStatus(errno, "socketpair");
  }
  FdWatch watch;
  watch.fd = pair[0];
  const auto ring = Open(epoll_fd, owner);
  if (!ring.ok()) return ring.status();
  (*ring)->Enter(watch);
  for (size_t sent = 1; sent <= 2; ++sent) {
    send(pair[1], "x", 1, MSG_NOSIGNAL);
    (*ring)->Flush();
    if (watch.received.size() != sent) return absl::UnimplementedError("no multishot receive");
  }
  // R2: the smallest buffer, with a byte in it, takes a part of the next send.
  const int smallest = 1;
  setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &smallest, sizeof(smallest));
  std::vector<char> bytes(kShortBytesMax);
  auto queued = static_cast<size_t>(send(pair[0], "x", 1, MSG_NOSIGNAL));
  for (; queued < kQueuedBytesMax && (*ring)->QueueSend(watch, bytes); (*ring)->Flush())
    queued += bytes.size();
  size_t arrived = 0;
  for (ssize_t n = 0; (n = recv(pair[1], bytes.data(), bytes.size(), 0)) > 0;)
    arrived += static_cast<size_t>(n);
  const bool adds_up = !watch.unsent.empty() && arrived + watch.unsent.size() == queued;
  watch.write_refused = true;
  return adds_up ? absl::OkStatus() : absl::UnimplementedError("short sends are not reported");
}

// ---- submissions ----

io_uring_sqe* SocketRing::NextEntry(unsigned together) {
  while (io_uring_sq_space_left(&kernel_->ring) < together) {
    SubmitAndWait({});
    TakeCompletions();
  }
  return io_uring_get_sqe(&kernel_->ring);
}

void SocketRing::QueueRequest(RingRequest request, uint32_t slot) {
  io_uring_sqe* const entry = NextEntry();
  switch (request) {
    case RingRequest::kReceive:
      io_uring_prep_recv_multishot(entry, receivers_[slot].watch->fd, nullptr, 0, 0);
      entry->flags |= IOSQE_BUFFER_SELECT;
      entry->buf_group = 0;
      entry->user_data = RequestTag(Request::kReceive, slot);
      break;
    case RingRequest::kCancel:
      io_uring_prep_cancel64(entry, RequestTag(Request::kReceive, slot), 0);
      entry->user_data = RequestTag(Request::kIgnored);
      break;
    case RingRequest::kPollEpoll:
      io_uring_prep_poll_multishot(entry, epoll_fd_, POLLIN);
      entry->user_data = RequestTag(Request::kEpoll);
  }
}

void SocketRing::Enter(FdWatch& watch) {
  CHECK(!watch.in_ring());
  if (free_slots_.empty()) {
    free_slots_.push_back(static_cast<uint32_t>(receivers_.size()));
    receivers_.emplace_back();
  }
  watch.ring_slot = free_slots_.back();
  free_slots_.pop_back();
  receivers_[watch.ring_slot] = {.watch = &watch};
  QueueRequest(RingRequest::kReceive, watch.ring_slot);
  if (!requests_.empty()) Harvest();
}

// The receive may end by itself meanwhile. A cancellation that finds none does no harm: it is submitted before the slot's next receive.
void SocketRing::Cancel(uint32_t slot) {
  if (!std::exchange(receivers_[slot].cancelled, true))
    requests_.emplace_back(RingRequest::kCancel, slot);
}

void SocketRing::Leave(FdWatch& watch) {
  if (watch.in_ring()) Cancel(watch.ring_slot);
  Harvest();
  Flush();
}

void SocketRing::Forget(FdWatch& watch) {
  if (watch.in_ring() || watch.has_queued_send) Leave(watch);
  if (watch.in_ring()) {
    receivers_[std::exchange(watch.ring_slot, FdWatch::kNotInRing)].watch = nullptr;
  }
  if (!watch.unsent.empty() && !watch.write_refused && !watch.broken) Linger(watch);
}

// The request keeps the socket open, as the kernel would for bytes that it has taken.
void SocketRing::Linger(FdWatch& watch) {
  const uint32_t id = lingered_++;
  const ByteBuffer& bytes = lingering_[id] = std::move(watch.unsent);
  io_uring_sqe* entry = NextEntry(2);
  io_uring_prep_send(entry, watch.fd, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_WAITALL);
  entry->flags |= IOSQE_IO_LINK;
  entry->user_data = RequestTag(Request::kLinger, id);
  __kernel_timespec limit{kLingerSeconds, 0};
  entry = NextEntry();
  io_uring_prep_link_timeout(entry, &limit, 0);
  entry->user_data = RequestTag(Request::kIgnored);
  Flush();
}

bool SocketRing::QueueSend(FdWatch& watch, std::span<const char> bytes) {
  if (bytes.size() > kShortBytesMax) return false;
  const bool out_of_order = watch.has_queued_send && sends_.back().watch != &watch;
  const bool has_room = send_bytes_.size() + bytes.size() <= kQueuedBytesMax;
  if (out_of_order || !has_room) Flush();
  while (io_uring_sq_space_left(&kernel_->ring) == 0) Flush();
  if (!watch.writable || watch.broken) return false;
  const size_t at = send_bytes_.size();
  send_bytes_.insert(send_bytes_.end(), bytes.begin(), bytes.end());
  if (std::exchange(watch.has_queued_send, true)) {
    last_send_->len = static_cast<uint32_t>(sends_.back().bytes += bytes.size());
    return true;
  }
  last_send_ = NextEntry();
  // MSG_WAITALL makes a short send a failure, which has a completion; MSG_DONTWAIT keeps it from waiting all the same.
  io_uring_prep_send(last_send_, watch.fd, send_bytes_.data() + at, bytes.size(),
                     MSG_NOSIGNAL | MSG_DONTWAIT | MSG_WAITALL);
  last_send_->flags |= IOSQE_CQE_SKIP_SUCCESS;
  last_send_->user_data = RequestTag(Request::kSend, sends_.size());
  sends_.push_back({&watch, at, bytes.size()});
  return true;
}

void SocketRing::SubmitAndWait(Duration wait) { kernel_->Enter(wait); }

// ---- completions ----

void SocketRing::Harvest() {
  TakeCompletions();
  for (size_t i = 0; i < requests_.size(); ++i) {  // NOLINT(modernize-loop-convert): it may grow
    QueueRequest(requests_[i].first, requests_[i].second);
  }
  requests_.clear();
}

void SocketRing::TakeCompletions() {
  io_uring* const ring = &kernel_->ring;
  for (;;) {
    unsigned head = 0;
    unsigned count = 0;
    io_uring_cqe* done = nullptr;
    io_uring_for_each_cqe(ring, head, done) {
      OnCompletion(*done);
      ++count;
    }
    io_uring_cq_advance(ring, count);
    // Only then has every queued send been tried, and every failure been seen.
    if (io_uring_sq_ready(ring) == 0 && !io_uring_cq_has_overflow(ring)) break;
    kernel_->Enter({});
  }
  for (const Send& send : sends_) send.watch->has_queued_send = false;
  sends_.clear();
  send_bytes_.clear();
}

void SocketRing::OnCompletion(const io_uring_cqe& done) {
  const auto index = static_cast<uint32_t>(done.user_data);
  switch (static_cast<Request>(done.user_data >> 32)) {
    case Request::kIgnored:
      return;
    case Request::kEpoll:
      epoll_ready_ = true;
      if ((done.flags & IORING_CQE_F_MORE) == 0) requests_.emplace_back(RingRequest::kPollEpoll, 0);
      return;
    case Request::kReceive:
      return OnReceived(index, done);
    case Request::kSend:
      return OnSendFailed(sends_[index], done.res);
    case Request::kLinger:
      lingering_.erase(index);
  }
}

void SocketRing::OnReceived(uint32_t slot, const io_uring_cqe& done) {
  Receiver& receiver = receivers_[slot];
  FdWatch* const watch = receiver.watch;
  if ((done.flags & IORING_CQE_F_BUFFER) != 0) {
    const unsigned id = done.flags >> IORING_CQE_BUFFER_SHIFT;
    if (watch != nullptr && done.res > 0) {
      watch->received.Append({kernel_->Buffer(id), static_cast<size_t>(done.res)});
    }
    kernel_->Offer(id);
  }
  const bool has_much = watch != nullptr && watch->received.size() > 2 * kShortBytesMax;
  const bool was_interrupted = done.res > 0 || done.res == -ENOBUFS;
  if ((done.flags & IORING_CQE_F_MORE) != 0) {
    if (has_much) Cancel(slot);
  } else if (was_interrupted && !receiver.cancelled && !has_much) {
    requests_.emplace_back(RingRequest::kReceive, slot);
  } else {
    receiver.watch = nullptr;
    free_slots_.push_back(slot);
    if (watch == nullptr) return;
    watch->ring_slot = FdWatch::kNotInRing;
    watch->broken |= done.res < 0 && !was_interrupted && done.res != -ECANCELED;
  }
  if (watch != nullptr) owner_.OnRingNews(*watch);
}

void SocketRing::OnSendFailed(const Send& send, int result) {
  const size_t sent = result > 0 ? static_cast<size_t>(result) : 0;
  if (sent == send.bytes) return;
  FdWatch& watch = *send.watch;
  if (result >= 0 || result == -EAGAIN || result == -EINTR) {
    watch.unsent.Append({send_bytes_.data() + send.at + sent, send.bytes - sent});
    watch.writable = false;
    watch.watches_write = true;
  } else {
    watch.broken = true;
  }
  owner_.OnRingNews(watch);
}

}  // namespace norn::server
