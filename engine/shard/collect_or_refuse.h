#pragma once
// How a client's command gets its tokens: it waits for their holders, but not for a busy script.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/shard/gates.h"
#include "engine/shard/runner.h"
#include "engine/shard/state/token_set.h"

namespace norn {

// Collects the tokens of `shards`. If a holder is busy, it holds none of them, calls `before_refusal`, refuses the command with
// `prefix` and the BUSY error, and returns false. Parks.
template <typename Call = void (*)()>
bool CollectOrRefuse(
    TokenSet& tokens, const std::vector<uint32_t>& shards, Runner& runner, const CommandSpec* spec,
    ReplyWriter& reply, Call before_refusal = [] {}, std::string_view prefix = {}) {
  const BusyWith busy = tokens.TryCollect(shards);
  if (busy == BusyWith::kNothing) return true;
  before_refusal();
  runner.Refuse(spec, std::string(prefix).append(BusyText(busy)), reply);
  return false;
}

}  // namespace norn
