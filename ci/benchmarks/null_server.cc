// The do-nothing server: answers every read from a client with one fixed string, on one thread. It
// parses nothing and stores nothing, so its CPU time is the kernel's cost of a request, and a lower
// limit for a real server with the same event loop. Clients must not pipeline.
//
//   null_server --port PORT --event-loop epoll|io_uring
//
// The server listens on 127.0.0.1, and ignores the other options that the benchmarks give to every
// server. ordinary_servers.py compiles and starts it.

#include <liburing.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>

namespace {

constexpr std::string_view kReply = "$16\r\nvalue:0000000000\r\n";
constexpr unsigned kEventsMax = 1024;

// All reads go to this buffer, since nothing looks at a request.
std::array<char, 4096> discarded;

// Returns the result of a system call, or exits if the call failed.
int Require(int result, const char* call) {
  if (result >= 0) return result;
  std::perror(call);
  std::exit(1);
}

// Returns a result of liburing, or exits if it is a negated error number.
int RequireRing(int result, const char* call) {
  if (result < 0) errno = -result;
  return Require(result, call);
}

int Listen(uint16_t port) {
  const int listener = Require(socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int on = 1;
  Require(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), "SO_REUSEADDR");
  // Accepted sockets inherit TCP_NODELAY.
  Require(setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  Require(bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address), "bind");
  Require(listen(listener, SOMAXCONN), "listen");
  return listener;
}

void AnnounceReady() {
  std::puts("Ready to accept connections");
  std::fflush(stdout);
}

// Makes one recv and one send for each request, and one epoll_wait for all that are ready.
class EpollLoop {
 public:
  explicit EpollLoop(int listener) : listener_(listener) { Watch(listener, EPOLLIN); }

  [[noreturn]] void Run() {
    AnnounceReady();
    std::array<epoll_event, kEventsMax> events;
    for (;;) {
      const int count = epoll_wait(epoll_, events.data(), kEventsMax, -1);
      for (int i = 0; i < count; ++i) Handle(events[i]);
    }
  }

 private:
  void Watch(int fd, uint32_t events) const {
    epoll_event event{.events = events, .data = {.fd = fd}};
    Require(epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event), "epoll_ctl");
  }

  void Handle(const epoll_event& event) const {
    const int fd = event.data.fd;
    if (fd == listener_) {
      Watch(Require(accept4(fd, nullptr, nullptr, SOCK_NONBLOCK), "accept4"),
            EPOLLIN | EPOLLRDHUP | EPOLLET);
    } else if (event.events != EPOLLIN) {
      close(fd);
    } else if (recv(fd, discarded.data(), discarded.size(), 0) > 0) {
      send(fd, kReply.data(), kReply.size(), MSG_NOSIGNAL);
    }
  }

  const int listener_;
  const int epoll_ = Require(epoll_create1(0), "epoll_create1");
};

// Makes one system call for all requests that are ready. Needs Linux 6.1, as norn's loop does.
class RingLoop {
 public:
  explicit RingLoop(int listener) : listener_(listener) {
    const unsigned flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN;
    RequireRing(io_uring_queue_init(kEventsMax, &ring_, flags), "io_uring_queue_init");
    for (io_uring_buf& buffer : buffers_) {
      buffer.addr = reinterpret_cast<uintptr_t>(discarded.data());
      buffer.len = discarded.size();
    }
    io_uring_buf_reg registration{};
    registration.ring_addr = reinterpret_cast<uintptr_t>(buffers_.data());
    registration.ring_entries = kEventsMax;
    RequireRing(io_uring_register_buf_ring(&ring_, &registration, 0), "io_uring_register_buf_ring");
    ProvideBuffers(kEventsMax);
    Accept();
  }

  [[noreturn]] void Run() {
    AnnounceReady();
    std::array<io_uring_cqe*, kEventsMax / 2> completions;  // each adds at most two submissions
    for (;;) {
      io_uring_submit_and_wait(&ring_, 1);
      const unsigned count =
          io_uring_peek_batch_cqe(&ring_, completions.data(), completions.size());
      for (unsigned i = 0; i < count; ++i) Handle(*completions[i]);
      io_uring_cq_advance(&ring_, count);
    }
  }

 private:
  // The user data of a send. Every other operation carries its file descriptor.
  static constexpr uint64_t kSend = UINT64_MAX;

  // All entries of the buffer ring are equal, so moving its tail is enough.
  void ProvideBuffers(int count) {
    io_uring_buf_ring_advance(reinterpret_cast<io_uring_buf_ring*>(buffers_.data()), count);
  }

  void Accept() {
    io_uring_sqe* entry = io_uring_get_sqe(&ring_);
    io_uring_prep_accept(entry, listener_, nullptr, nullptr, 0);
    entry->user_data = listener_;
  }

  void Receive(int fd) {
    io_uring_sqe* entry = io_uring_get_sqe(&ring_);
    io_uring_prep_recv_multishot(entry, fd, nullptr, 0, 0);
    entry->flags = IOSQE_BUFFER_SELECT;
    entry->buf_group = 0;
    entry->user_data = fd;
  }

  void Reply(int fd) {
    io_uring_sqe* entry = io_uring_get_sqe(&ring_);
    io_uring_prep_send(entry, fd, kReply.data(), kReply.size(), MSG_NOSIGNAL);
    entry->flags = IOSQE_CQE_SKIP_SUCCESS;
    entry->user_data = kSend;
  }

  void Handle(const io_uring_cqe& completion) {
    if (completion.user_data == kSend) return;  // the send failed; the receive will fail too
    const int fd = static_cast<int>(completion.user_data);
    if (fd == listener_) {
      Receive(RequireRing(completion.res, "accept"));
      Accept();
      return;
    }
    if (completion.flags & IORING_CQE_F_BUFFER) ProvideBuffers(1);
    if (completion.res > 0) Reply(fd);
    if (completion.flags & IORING_CQE_F_MORE) return;
    if (completion.res > 0 || completion.res == -ENOBUFS) {
      Receive(fd);
    } else {
      close(fd);
    }
  }

  alignas(65536) std::array<io_uring_buf, kEventsMax> buffers_{};  // aligned for any page size
  io_uring ring_{};
  const int listener_;
};

}  // namespace

int main(int argc, char** argv) {
  int port = 0;
  std::string_view loop;
  for (int i = 1; i + 1 < argc; i += 2) {
    const std::string_view name = argv[i];
    if (name == "--port") port = std::atoi(argv[i + 1]);
    if (name == "--event-loop") loop = argv[i + 1];
  }
  if (port <= 0 || port > UINT16_MAX || (loop != "epoll" && loop != "io_uring")) {
    std::fputs("usage: null_server --port PORT --event-loop epoll|io_uring\n", stderr);
    return 2;
  }
  const int listener = Listen(static_cast<uint16_t>(port));
  if (loop == "epoll") EpollLoop(listener).Run();
  RingLoop(listener).Run();
}
