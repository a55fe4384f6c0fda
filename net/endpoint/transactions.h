#pragma once
// MULTI, WATCH and EXEC at an endpoint. Their state is in the session and its Client.
//
// A transaction is queued at the endpoint, and goes to its node in one piece at EXEC. So it can be repeated like one command. A watch
// lives at the node that took WATCH; if that node cannot run the EXEC, the client is told that a key has changed.
//
// While a slot moves key by key, a watch at the target says nothing about the other keys of the transaction. So they are watched too, by
// way of the source, before EXEC follows. If the keys are on both nodes, the null reply waits until they are on one: the client's next
// attempt would fail like this one.

#include <span>
#include <string_view>

#include "net/client/command_keys.h"
#include "net/endpoint/pipeline.h"

namespace norn::net::endpoint {

// What the commands of a transaction need.
struct QueueFacts {
  void Add(const CommandSpec& spec, std::span<const std::string_view> args,
           const ExecutorState& state);

  KeySlots slots;
  bool needs_data = false;
  // The commands that set needs_data only ask about one node, as LATENCY LATEST does. The endpoint's node can answer those too.
  bool may_run_here = true;
  bool only_reads = true;
  bool bound_to_connection = false;
};

// These three run and answer the current command, between Pipeline::BeginAlone and EndAlone. They park.
void QueueForExec(Pipeline& pipeline);
void RunWatch(Pipeline& pipeline, SlotId slot);
void RunExec(Pipeline& pipeline);

// Discards the client's queue, and its watches on all nodes.
void EndTransaction(Pipeline& pipeline);

}  // namespace norn::net::endpoint
