#pragma once
// Names the messages that servers send, for a caller that looks for the steps of a protocol: bus messages, commands to other servers
// and the replies to them, and replies to an operator's commands. It leaves out heartbeats, the replication stream, and clients' data.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/testbed/trace/cutters.h"
#include "sim/fabric.h"

namespace norn::scenarios {

class MessageTap final : public sim::Tap {
 public:
  struct Message {
    size_t sender = 0;
    std::string kind;  // "sends bus ballot-vote", "replies to cluster setslot"
  };

  // The first `servers` hosts are servers. It must see each connection from its first byte on.
  explicit MessageTap(size_t servers) : servers_(servers) {}

  // Returns the messages since the last call.
  std::vector<Message> Take() { return std::exchange(messages_, {}); }

  void Sent(const sim::Connection& connection, sim::End end, std::string_view bytes) override;
  void Arrived(const sim::Connection&, sim::End, size_t) override {}

 private:
  struct Stream {
    std::array<BusCutter, 2> bus = {};  // by End
    std::string unread = {};            // of the client's commands
    std::string unanswered = {};        // the kind of its last command, until a reply begins
  };

  void CutCommands(Stream& stream, size_t client, std::string_view bytes);

  const size_t servers_;
  std::map<uint64_t, Stream> streams_;  // by the id of the connection
  std::vector<Message> messages_;
};

}  // namespace norn::scenarios
