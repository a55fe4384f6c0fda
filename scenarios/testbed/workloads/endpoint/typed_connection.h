#pragma once
// The connections of a typed client to one port of the nodes. They follow redirects, and tell what may have become of a request.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/reference/reply_comparison.h"

namespace norn::scenarios::workloads {

// One life of a node's process.
struct Process {
  size_t node = 0;
  uint32_t deaths = 0;

  bool Runs(const Site& site) const;
};

struct TypedAnswer : Answer {
  RequestOutcome outcome = RequestOutcome::kNotRun;
  bool may_be_partial = false;  // with kUnknown: a part of a transaction or a script was refused
  // Without a reply: the process that may still run the request.
  std::optional<Process> receiver = std::nullopt;
};

// OutcomeOfRequest for a client that may be redirected, or whose script an operator may kill.
RequestOutcome OutcomeWithRedirects(std::span<const Reply> replies);

class TypedConnection {
 public:
  // Requires that `door` has nodes.
  TypedConnection(Site& site, const Door& door, RouterSettings settings, int64_t database);

  // Sends a pipeline to the owner of the tag, again while its first request does not run. That request has `lead_commands`
  // commands, and the outcome is its outcome. Requires that the other commands change nothing.
  TypedAnswer Ask(size_t tag, const Commands& commands, size_t lead_commands);
  // One attempt at that node. Returns no replies unless all came.
  std::vector<Reply> AskNode(size_t node, const Commands& commands);

 private:
  std::string AddressOf(size_t node) const;
  RouterSettings WithDoor(RouterSettings settings);
  TypedAnswer Attempt(size_t tag, const Commands& commands, size_t lead_commands);

  Site& site_;
  const Door door_;
  const int64_t database_;
  Router router_;
  uint64_t pipelines_ = 0;
  std::map<std::string, Process> peers_;  // of the open connections, by address
};

}  // namespace norn::scenarios::workloads
