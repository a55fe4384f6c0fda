#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "engine/base/check.h"
#include "scenarios/tools/serve/doors.h"

namespace norn::scenarios {
namespace {

constexpr int kBacklog = 511;
constexpr size_t kReadBytes = 64 * 1024;
constexpr int kEventsMax = 256;

sockaddr_in Loopback(uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

void Set(int socket, int level, int option) {
  const int on = 1;
  ::setsockopt(socket, level, option, &on, sizeof on);
}

}  // namespace

Socket::Socket(Socket&& other) noexcept : number_(std::exchange(other.number_, -1)) {}

Socket& Socket::operator=(Socket&& other) noexcept {
  std::swap(number_, other.number_);
  return *this;
}

Socket::~Socket() {
  if (number_ >= 0) ::close(number_);
}

void Socket::Reset() {
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(number_, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  ::close(std::exchange(number_, -1));
}

uint16_t PortOf(const Socket& socket) {
  sockaddr_in address{};
  socklen_t bytes = sizeof address;
  ::getsockname(socket.number(), reinterpret_cast<sockaddr*>(&address), &bytes);
  return ntohs(address.sin_port);
}

Socket Reserve(uint16_t port) {
  Socket socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket) return socket;
  Set(socket.number(), SOL_SOCKET, SO_REUSEADDR);
  const sockaddr_in address = Loopback(port);
  if (::bind(socket.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    return {};
  }
  // Two may bind to a port and none listen: only listening shows that it is taken.
  if (::listen(socket.number(), kBacklog) != 0) return {};
  if (port != 0) return socket;
  // A port that was asked for by number stays this socket's while it does not listen.
  const uint16_t chosen = PortOf(socket);
  socket = Socket();
  socket = Reserve(chosen);
  if (!socket && errno == EADDRINUSE) return Reserve(0);  // another process was faster
  return socket;
}

Doors::Doors(ServedCluster& cluster, Orders& orders, std::vector<Socket> nodes, Socket control)
    : cluster_(cluster),
      orders_(orders),
      listeners_(std::move(nodes)),
      poll_(::epoll_create1(EPOLL_CLOEXEC)) {
  CHECK(listeners_.size() == cluster_.form().PortCount(cluster_.size()));
  listeners_.push_back(std::move(control));
  open_.assign(listeners_.size(), true);
  next_tag_ = listeners_.size();
  for (size_t i = 0; i < listeners_.size(); ++i) {
    Watch(EPOLL_CTL_ADD, listeners_[i].number(), EPOLLIN, i);
  }
}

void Doors::Watch(int how, int socket, uint32_t events, uint64_t tag) const {
  epoll_event event{.events = events, .data = {.u64 = tag}};
  CHECK(::epoll_ctl(poll_.number(), how, socket, &event) == 0);
}

// A port whose node is down refuses connections. In stepped time it resets them instead: an attempt that is not seen moves no time.
void Doors::MatchNodes() {
  for (size_t i = 0; i + 1 < listeners_.size() && !cluster_.form().stepped; ++i) {
    const bool open = !cluster_.Refuses(cluster_.NodeAt(i));
    if (open == open_[i]) continue;
    const int socket = listeners_[i].number();
    if (open) {
      if (::listen(socket, kBacklog) != 0) continue;
      Watch(EPOLL_CTL_ADD, socket, EPOLLIN, i);
    } else {
      Watch(EPOLL_CTL_DEL, socket, 0, i);
      ::shutdown(socket, SHUT_RDWR);
    }
    open_[i] = open;
  }
}

void Doors::Take(int wait_ms) {
  std::array<epoll_event, kEventsMax> events;
  const int count = ::epoll_wait(poll_.number(), events.data(), kEventsMax, wait_ms);
  for (int i = 0; i < count; ++i) {
    const epoll_event event = events[static_cast<size_t>(i)];
    if (event.data.u64 < listeners_.size()) {
      Accept(event.data.u64);
      continue;
    }
    const auto client = clients_.find(event.data.u64);
    if (client == clients_.end()) continue;
    if ((event.events & EPOLLERR) != 0) {
      Drop(client);
    } else if ((event.events & (EPOLLIN | EPOLLHUP)) != 0) {
      Read(client);
    } else {
      Write(client);
    }
  }
}

void Doors::Accept(size_t door) {
  for (;;) {
    Socket socket(
        ::accept4(listeners_[door].number(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket) return;
    Set(socket.number(), IPPROTO_TCP, TCP_NODELAY);
    const uint64_t tag = next_tag_++;
    Client client;
    client.socket = std::move(socket);
    if (door + 1 < listeners_.size()) {
      client.line = cluster_.Connect(door, tag);
    } else {
      client.session = std::make_unique<ControlSession>(orders_);
    }
    client.awaited = EPOLLIN;
    Watch(EPOLL_CTL_ADD, client.socket.number(), EPOLLIN, tag);
    clients_.emplace(tag, std::move(client));
    active_ = true;
  }
}

void Doors::Read(Clients::iterator at) {
  Client& client = at->second;
  std::array<char, kReadBytes> bytes;
  while (!client.ended && (client.line == nullptr || client.line->TakesMore())) {
    const ssize_t count = ::recv(client.socket.number(), bytes.data(), bytes.size(), 0);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EAGAIN) break;
    if (count < 0) return Drop(at);
    active_ = true;
    const std::string_view read(bytes.data(), static_cast<size_t>(count));
    if (client.session != nullptr) {
      if (count == 0) return Drop(at);
      client.session->Take(read);
    } else if (count > 0) {
      cluster_.relay().Send(*client.line, read);
    } else if (client.told_end) {
      return Drop(at);
    } else {
      client.ended = true;
      cluster_.relay().ShutNear(*client.line);
    }
  }
  Await(at->first, client);
}

void Doors::Write(Clients::iterator at) {
  Client& client = at->second;
  Tunnel::Far far = client.line != nullptr ? client.line->far() : Tunnel::Far::kOpen;
  // With the real clock, the seed no longer fixes whether a crash resets or closes. A client must get the same error in each run.
  if (far == Tunnel::Far::kReset && cluster_.form().real_clock) far = Tunnel::Far::kShut;
  // Likewise, the last reply and the end arrive together.
  const int flags = MSG_NOSIGNAL | (far == Tunnel::Far::kShut ? MSG_MORE : 0);
  for (;;) {
    const std::string_view left =
        client.line != nullptr ? client.line->received() : client.session->output();
    if (left.empty()) break;
    const ssize_t count = ::send(client.socket.number(), left.data(), left.size(), flags);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EAGAIN) return Await(at->first, client);
    if (count < 0) return Drop(at);
    if (client.line != nullptr) {
      cluster_.relay().Take(*client.line, static_cast<size_t>(count));
    } else {
      client.session->output().erase(0, static_cast<size_t>(count));
    }
  }
  if (client.session != nullptr) {
    if (client.session->over()) return Drop(at);
  } else if (far == Tunnel::Far::kReset) {
    client.socket.Reset();
    return Drop(at);
  } else if (far == Tunnel::Far::kShut) {
    if (client.ended) return Drop(at);
    if (!std::exchange(client.told_end, true)) ::shutdown(client.socket.number(), SHUT_WR);
  }
  Await(at->first, client);
}

void Doors::Await(uint64_t tag, Client& client) const {
  const bool takes = client.line == nullptr || client.line->TakesMore();
  const bool left =
      client.line != nullptr ? !client.line->received().empty() : !client.session->output().empty();
  const uint32_t wanted = (takes && !client.ended ? EPOLLIN : 0u) | (left ? EPOLLOUT : 0u);
  if (wanted == client.awaited) return;
  client.awaited = wanted;
  Watch(EPOLL_CTL_MOD, client.socket.number(), wanted, tag);
}

void Doors::Drop(Clients::iterator at) {
  if (at->second.line != nullptr) cluster_.relay().Close(*at->second.line);
  clients_.erase(at);
}

bool Doors::OrderWaits() const {
  return std::ranges::any_of(clients_, [](const auto& client) {
    return client.second.session != nullptr && client.second.session->waits();
  });
}

bool Doors::Give() {
  MatchNodes();
  const auto news = cluster_.relay().News();
  for (const uint64_t tag : news) {
    const auto client = clients_.find(tag);
    if (client != clients_.end()) Write(client);
  }
  bool answered = !news.empty();
  for (auto client = clients_.begin(); client != clients_.end();) {
    const auto next = std::next(client);
    if (client->second.session != nullptr) {
      client->second.session->Look();
      if (!client->second.session->output().empty() || client->second.session->over()) {
        answered = true;
        Write(client);
      }
    }
    client = next;
  }
  return answered;
}

}  // namespace norn::scenarios
