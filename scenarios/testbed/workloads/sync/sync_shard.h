#pragma once
// What the drills of synchronous replication share: the first shard of the cluster, its in-sync set, the links between nodes, and a list
// whose acknowledged elements must never be missing.
//
// The drills cause refusals all the time, so their links let every error pass.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {

// Returns the reply as one line: "OK", "(nil)", "[a b]", "-ERR ...".
std::string FlatReply(const Reply& reply);
// Returns the text with `tag` in place of each '#'.
std::string WithTag(std::string_view text, const std::string& tag);
// The same for command lines that are separated by ';'.
Commands CommandsWithTag(std::string_view lines, const std::string& tag);

class SyncShard {
 public:
  // Node 0 is the primary at first.
  explicit SyncShard(Site& site);

  const std::vector<size_t>& replicas() const { return replicas_; }
  Link Connect(size_t node) { return {site_, node, Link::Errors::kAllPass}; }
  // Sends one command on a connection that is kept.
  Reply Call(size_t node, std::string_view line) { return links_[node].Call(line); }
  std::string Field(size_t node, std::string_view name);
  // Returns the size of the in-sync set that the node knows, with the primary and failed members.
  size_t SetSize(size_t node);
  // Sets an option now, and for the node's later lives.
  void Configure(size_t node, const std::string& option, const std::string& value);
  // Returns hash tags of different slots of the shard.
  std::vector<std::string> Tags(size_t count) const;

  // Waits until the INFO field of replication has the value.
  void AwaitField(size_t node, std::string_view name, std::string_view value);
  // Waits until `primary` serves with a set of so many replicas.
  void AwaitSet(size_t primary, size_t replicas);
  // Makes `node` the primary by CLUSTER FAILOVER.
  void HandOver(size_t node);

  // ---- links; what a blocked link holds arrives when it opens ----
  void Block(size_t from, size_t to, bool blocked = true) { site_.Block(from, to, blocked); }
  void Cut(size_t a, size_t b, bool cut = true);
  void Isolate(size_t node, bool cut = true);
  void Throttle(size_t from, size_t to, uint64_t bytes_per_second);
  // Opens the links between nodes that run.
  void Heal();

  // ---- the list ----
  // Appends an element. Returns whether that was acknowledged `within`.
  bool TryAppend(size_t node, Duration within, size_t padding = 0);
  // Appends an element, which must be acknowledged.
  void Append(size_t node, size_t padding = 0);
  // Reads the list on all nodes that run. Returns whether a primary answered; its answer must have each acknowledged element.
  bool Audit();
  // Heals the links, and audits: first while the nodes that are down stay down, then with all nodes, when a primary must serve.
  void Recover();

 private:
  Site& site_;
  std::vector<size_t> replicas_;
  std::vector<Link> links_;  // by node
  const std::string key_;
  size_t appended_ = 0;
  std::vector<std::string> acknowledged_;
};

}  // namespace norn::scenarios::workloads
