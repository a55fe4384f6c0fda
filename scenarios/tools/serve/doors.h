#pragma once
// The real side of a served cluster: listening sockets on 127.0.0.1, a node behind each, and the connections that came through them.

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "scenarios/tools/serve/control_session.h"
#include "scenarios/tools/serve/served_cluster.h"

namespace norn::scenarios {

// A descriptor that closes itself.
class Socket {
 public:
  Socket() = default;
  explicit Socket(int number) : number_(number) {}
  Socket(Socket&& other) noexcept;
  Socket& operator=(Socket&& other) noexcept;
  ~Socket();

  int number() const { return number_; }
  explicit operator bool() const { return number_ >= 0; }
  // The peer sees a reset instead of an end.
  void Reset();

 private:
  int number_ = -1;
};

// A port of 127.0.0.1 that is this process's and does not answer yet. 0: any that is free. None: errno says why.
Socket Reserve(uint16_t port);
uint16_t PortOf(const Socket& socket);

class Doors {
 public:
  // `nodes`: the cluster's ports, in its order.
  Doors(ServedCluster& cluster, Orders& orders, std::vector<Socket> nodes, Socket control);

  // Waits for bytes, that long at most, and takes them in.
  void Take(int wait_ms);
  // Hands out what came of it. True: there was something.
  bool Give();

  // An order is not answered yet.
  bool OrderWaits() const;

  // A client has sent something since the last call.
  bool TakeActivity() { return std::exchange(active_, false); }

 private:
  // One connection of a client to a node, or to the control port.
  struct Client {
    Socket socket;
    std::shared_ptr<Line> line;               // of one of them
    std::unique_ptr<ControlSession> session;  // there is one
    bool ended = false;                       // it sends no more
    bool told_end = false;                    // nor does the other side, and it knows
    uint32_t awaited = 0;                     // epoll events
  };
  using Clients = std::map<uint64_t, Client>;

  void Watch(int how, int socket, uint32_t events, uint64_t tag) const;
  void Accept(size_t door);
  void Read(Clients::iterator client);
  void Write(Clients::iterator client);
  void Await(uint64_t tag, Client& client) const;
  void Drop(Clients::iterator client);
  void MatchNodes();

  ServedCluster& cluster_;
  Orders& orders_;
  std::vector<Socket> listeners_;  // the nodes', then the control port's
  std::vector<bool> open_;         // listens
  Socket poll_;
  Clients clients_;
  uint64_t next_tag_;
  bool active_ = false;
};

}  // namespace norn::scenarios
