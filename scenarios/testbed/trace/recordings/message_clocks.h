#pragma once
// Messages that two recorded nodes both know of: one sent it, the other received the same bytes. Each bounds how far the receiver's
// clock can be ahead of the sender's, and both ways together tell how long a message takes.

#include <absl/container/flat_hash_map.h>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "engine/cluster/names/node_id.h"

namespace norn::scenarios {

struct MessageWay {
  size_t from = 0;
  size_t to = 0;
  auto operator<=>(const MessageWay&) const = default;
};
// The least time that a message took that way, by the two clocks; below 0: the sender's is ahead.
using MessageTimes = std::map<MessageWay, int64_t>;

class MessageClocks {
 public:
  struct Message {
    cluster::NodeId from;
    cluster::NodeId to;
    std::string_view bytes;
  };
  // `node`: the number of the node whose recording tells it.
  void Sent(size_t node, const Message& message, int64_t at_ns) {
    Note(sent_, node, message, at_ns);
  }
  void Received(size_t node, const Message& message, int64_t at_ns) {
    Note(received_, node, message, at_ns);
  }
  MessageTimes Times() const;

 private:
  struct Sighting {
    size_t node = 0;
    int64_t at_ns = 0;
    bool repeated = false;  // which of several it was cannot be told
  };
  using Sightings = absl::flat_hash_map<uint64_t, Sighting>;
  static void Note(Sightings& sightings, size_t node, const Message& message, int64_t at_ns);

  Sightings sent_;
  Sightings received_;
};

}  // namespace norn::scenarios
