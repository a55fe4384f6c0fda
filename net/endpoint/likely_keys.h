#pragma once
// LikelyKeys: prefetches, together, the keys of the single commands that one read of a link has brought for many streams. Each stream
// runs on a fiber of its own, so their cache misses would otherwise follow each other. A wrong guess costs a hash.
//
// Belongs to one executor. Never parks.

#include <string_view>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"

namespace norn::net::endpoint {

// Returns the second arg of the command with which `data` begins; empty if there is none, or it is not whole.
std::string_view SecondArgOf(std::string_view data);

class LikelyKeys {
 public:
  explicit LikelyKeys(ExecutorState& state) : state_(state) {}

  // `data` is a frame's.
  void Note(std::string_view data);
  // Skips shards whose tokens others hold.
  void Prefetch();

 private:
  ExecutorState& state_;
  std::vector<CommandRef> commands_;  // with nothing but a first key and its shard
};

}  // namespace norn::net::endpoint
