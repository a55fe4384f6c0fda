#pragma once
// LinkMonitor: closes links to other nodes that stay dead after the cluster bus has reached those nodes again.
//
// TCP doubles the pause between retransmissions, so a connection can stay silent for as long again as an outage has lasted. One to an
// address that its node has left stays silent for good. The bus notices both, because it pings and reconnects.
//
// When the bus reaches a node again, each link to that node becomes suspect until it receives something. A suspect link that expects
// input is closed if it stays silent while the node answers several probes over a new connection. A probe passes through every thread
// of the node, so a node that runs a long command does not answer it, and keeps its links.
//
// Nothing runs for a link that is not suspect.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/node/node.h"
#include "net/peer/directory.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

class LinkWatch;

// What the bus knows of the node at the other end of a suspect link.
struct BusNews {
  const PeerNode& node;
  // When the node last answered a ping that had waited for long. Instant::Past(): the bus has only reconnected.
  Instant silence_ended;
};

class LinkMonitor {
 public:
  // All arguments outlive it.
  LinkMonitor(Node& node, TlsEndpoint& tls, PeerDirectory& directory);
  ~LinkMonitor();

  // ---- executor 0; neither parks ----
  // The bus has made a new link to that node.
  void OnBusConnected(const std::string& node);
  // Finds the nodes that the bus has reached again. Call it several times a second.
  void Tick(Instant now);

 private:
  friend class LinkWatch;
  class Watches;

  // How the bus fares with a node to which there has been a link.
  struct Contact {
    Instant interrupted_ping =
        Instant::Never();  // when a ping was sent whose answer ends an interruption
    bool reconnected = false;
    bool was_silent = false;
    bool was_known = false;
  };

  void Update(const PeerNode& node, Contact& contact, Instant now);

  env::Executor& executor_;
  PeerDirectory& directory_;
  std::vector<std::shared_ptr<Watches>> watches_;  // by executor
  std::map<std::string, Contact> contacts_;        // executor 0's, by node id
};

// Registers one link with the monitor, for as long as this lives. Belongs to the executor that constructs it. Nothing here parks.
class LinkWatch {
 public:
  // Neither hook may park, or construct or destroy a watch.
  struct Hooks {
    // Tells whether a working link would receive something within a second, and whether closing it is better than waiting for TCP.
    std::function<bool(const BusNews&)> expects_input;
    std::function<void()> close;
  };

  LinkWatch(LinkMonitor& monitor, std::string node, Hooks hooks);
  ~LinkWatch();
  LinkWatch(const LinkWatch&) = delete;
  LinkWatch& operator=(const LinkWatch&) = delete;

  // The link has received something.
  void NoteInput() { suspect_ = false; }

 private:
  friend class LinkMonitor;

  const std::shared_ptr<LinkMonitor::Watches>
      watches_;  // a link may outlive the monitor when the node ends
  const std::string node_;
  const Hooks hooks_;
  bool suspect_ = false;
  int silent_probes_ = 0;
};

}  // namespace norn::net
