#pragma once
// Connections for clients that expect faults: nothing that happens to them ends the drill.

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/clients/router.h"
#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {

struct Answer {
  size_t node = 0;
  bool sent = false;                // false: the node has heard nothing
  std::vector<Reply> replies = {};  // one for each command, or none

  bool answered() const { return !replies.empty(); }
  bool ok() const { return answered() && !replies.back().IsError(); }
  // The first error among the replies, or "".
  std::string_view error() const;
  // Of the last reply; "" where there is none.
  std::string text() const { return answered() ? replies.back().text : ""; }
};

// One connection to each node, made when it is needed.
class Caller {
 public:
  Caller(Site& site, Duration timeout) : site_(site), timeout_(timeout) {}

  Answer Ask(size_t node, const Commands& commands);
  Answer Ask(size_t node, std::string_view line) { return Ask(node, Commands{SplitArgs(line)}); }
  // Returns a field of INFO; "": there is none, or no answer.
  std::string Info(size_t node, std::string_view section, std::string_view field);

 private:
  Site& site_;
  const Duration timeout_;
  std::map<size_t, net::RespClient> clients_;
  std::map<size_t, Instant> used_at_;
};

// The cluster client (clients/router.h), by tags and node numbers. A call is one attempt: what it learns is for the next.
class TagClient {
 public:
  TagClient(Site& site, Duration timeout, ConnectionStates fixed = connection::kUser);

  Answer Try(size_t tag, Commands commands, int64_t database = 0);
  // Try for one read. Only a primary answers it, also where replicas serve reads without READONLY.
  Answer ReadAtPrimary(size_t tag, const Words& read, int64_t database = 0);

 private:
  Site& site_;
  Router router_;
  std::map<size_t, uint64_t> moves_seen_;  // by tag: Site::moves_of at the last attempt
  std::optional<size_t> silent_;           // a node that is down, and has let an attempt time out
};

// Takes "ip" or "ip:port".
std::optional<size_t> NodeAtAddress(const Site& site, std::string_view address);

// A line of CLUSTER NODES.
struct ListedNode {
  std::string id;
  std::string address;
  bool myself = false;
  bool primary = false;
  std::string follows;
  std::vector<std::string> slots;  // ranges and open slots, as they are written

  bool Owns(uint16_t slot) const;
  bool HasOpen(uint16_t slot) const;
};
// Returns none where the node does not answer. The node itself comes first.
std::vector<ListedNode> ListNodes(Caller& caller, size_t node);

}  // namespace norn::scenarios::workloads
