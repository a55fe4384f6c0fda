#pragma once
// CatchUp: compares this node's state with that of the others in the background, and knows whether this node is current.
//
// It asks a node at once when that joins or comes back, and one node a second in turn.
//
//   U1  After a start, a stall, or a time without a quorum, a node is not current until it has merged the states of enough voters that
//       every majority includes one of them. Those nodes see it up, so they pass later changes on to it (X3 of config_exchange.h).
//   U2  Each executor is told until when the node is current. So a process that was frozen is not current when it wakes.
//   U3  A node that knows no voter is current only if it may be a cluster by itself: it has no seeds, and can hold data.
//
// Runs on executor 0, except for IsCurrent and AwaitCurrent.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/fiber/wait_queue.h"
#include "net/services/shared_config/config_exchange.h"

namespace norn::net {

class CatchUp {
 public:
  // The references must outlive this object. `greet` is called, and may park, when a node is reached for the first time since its
  // start.
  CatchUp(Node& node, ConfigExchange& exchange, ConfigStore& store, PeerDirectory& directory,
          std::function<void(const std::string& node)> greet);

  // Starts the exchanges, unless they are running. Requires that the cluster has started. Never parks.
  void Start();
  // Marks this node as not current: all nodes must be asked again.
  void Lapse();
  bool started() const { return started_; }

  // As in SharedConfigControl.
  bool IsCurrent();
  bool AwaitCurrent(Instant deadline);

 private:
  struct Peer {
    bool up = false;
    bool due = true;
    bool busy = false;
    bool tried = false;      // since the last lapse
    bool confirmed = false;  // likewise
    Instant again_at = Instant::Past();
    Duration pause = {};
    std::string run = {};
  };
  // What an executor was told last.
  struct Gate {
    explicit Gate(env::Executor& executor) : opened(executor) {}
    Instant until = Instant::Past();
    bool without_voters = false;  // it holds only while no node has slots
    WaitQueue opened;
  };

  void Step();
  void FollowView();
  void AskDue();
  void AskPeer(const std::string& node);
  bool HasCaughtUp() const;
  void Tell(bool current);
  Duration Lease() const;
  Instant Now() const { return node_.env().clock().Now(); }

  Node& node_;
  ConfigExchange& exchange_;
  ConfigStore& store_;
  PeerDirectory& directory_;
  const std::function<void(const std::string&)> greet_;
  std::vector<std::unique_ptr<Gate>> gates_;  // by executor
  WaitQueue news_;
  std::map<std::string, Peer> peers_;
  std::string last_in_turn_;
  uint64_t lapses_ = 0;
  bool started_ = false;
  bool hears_quorum_ = false;
  bool caught_up_ = false;
  bool told_without_voters_ = false;
  Instant told_until_ = Instant::Past();
  Instant stepped_at_;
  Instant lapsed_at_;
  Instant next_turn_at_;
};

}  // namespace norn::net
