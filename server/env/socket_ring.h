#pragma once
// Reads and writes of one loop's busiest sockets through io_uring: one system call submits the replies of a turn, sleeps, and brings the
// next requests. With epoll each request costs two calls of its own.
//
// Only sockets that exchange many short messages are here. All others stay with epoll, whose descriptor the ring watches: a long value
// is better read straight into its place, and a short connection would not earn the switch.
//
//   epoll ── Enter ──► multishot receive ── much is unread, the stream ends, Leave ──► epoll
//
//   R1  While a socket is in the ring nobody else reads from it, and all that was received is in FdWatch::received.
//   R2  A queued send is tried once, at the next submission, and never waits. What found no room is in FdWatch::unsent afterwards.
//   R3  Nothing that names a descriptor is still queued when it is closed: its number may be another's at once.
//
// Belongs to the thread that opened it.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/time.h"
#include "server/env/fd_watch.h"

struct io_uring_cqe;
struct io_uring_sqe;

namespace norn::server {

class SocketRing {
 public:
  class Owner {
   public:
    // Reports that the watch has received bytes, has left the ring, has unsent bytes or is broken. Must not call the ring.
    virtual void OnRingNews(FdWatch& watch) = 0;

   protected:
    ~Owner() = default;
  };

  // Longer writes are not worth their copy, and a socket with more unread than twice this leaves the ring.
  static constexpr size_t kShortBytesMax = 4096;

  // Tries all that is relied on with a pair of sockets. An error says what the kernel or the sandbox lacks.
  static absl::Status Probe();
  static absl::StatusOr<std::unique_ptr<SocketRing>> Open(int epoll_fd, Owner& owner);
  // Sends what is queued. The watches in it are left to be closed.
  ~SocketRing();
  SocketRing(const SocketRing&) = delete;
  SocketRing& operator=(const SocketRing&) = delete;

  // Tells whether the loop has to wait here, instead of in epoll.
  bool in_use() const {
    return receivers_.size() > free_slots_.size() || !sends_.empty() || !lingering_.empty();
  }

  // Begins to receive for the watch, which must live until Forget.
  void Enter(FdWatch& watch);
  // Ends that; the watch is out of the ring afterwards, or soon. Submits.
  void Leave(FdWatch& watch);
  // Prepares the closing of its descriptor (R3). Unsent bytes follow in the background, unless the writer was told that it is full.
  void Forget(FdWatch& watch);

  // Copies `bytes` to be sent at the next submission. Returns false if they are too many, or the socket has turned out to be full.
  bool QueueSend(FdWatch& watch, std::span<const char> bytes);

  // Submits what is queued, and sleeps until something completes or `wait` is over. Harvest must follow.
  void SubmitAndWait(Duration wait);
  // Hands all completions to the watches.
  void Harvest();
  void Flush() {
    SubmitAndWait({});
    Harvest();
  }

  // Whether epoll may have events. The ring sets it, and the loop clears it when it has taken them all.
  bool epoll_ready() const { return epoll_ready_; }
  void set_epoll_ready(bool ready) { epoll_ready_ = ready; }

 private:
  struct Kernel;
  struct Receiver {
    FdWatch* watch = nullptr;  // null: forgotten, or the slot is free
    bool cancelled = false;
  };
  struct Send {
    FdWatch* watch;
    size_t at;  // in send_bytes_
    size_t bytes;
  };
  // Work that a completion asks for, and that needs room in the submission queue.
  enum class RingRequest : uint8_t { kReceive, kCancel, kPollEpoll };

  SocketRing(std::unique_ptr<Kernel> kernel, int epoll_fd, Owner& owner);

  io_uring_sqe* NextEntry(unsigned together = 1);
  void QueueRequest(RingRequest request, uint32_t slot);
  void Cancel(uint32_t slot);
  void Linger(FdWatch& watch);
  void TakeCompletions();
  void OnCompletion(const io_uring_cqe& done);
  void OnReceived(uint32_t slot, const io_uring_cqe& done);
  void OnSendFailed(const Send& send, int result);

  const std::unique_ptr<Kernel> kernel_;
  const int epoll_fd_;
  Owner& owner_;
  bool epoll_ready_ = true;
  std::vector<Receiver> receivers_;
  std::vector<uint32_t> free_slots_;
  std::vector<std::pair<RingRequest, uint32_t>> requests_;
  std::vector<Send> sends_;  // queued
  io_uring_sqe* last_send_ = nullptr;
  std::vector<char> send_bytes_;
  std::map<uint32_t, ByteBuffer> lingering_;
  uint32_t lingered_ = 0;
};

}  // namespace norn::server
