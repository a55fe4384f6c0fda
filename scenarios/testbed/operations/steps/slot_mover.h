#pragma once
// Moves a tag's slot key by key, as redis-cli does, and goes on with a move that was broken off.

#include <cstddef>
#include <string_view>
#include <vector>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// To the shard of node `to`, with a pause after the first keys. The first refusal breaks it off, and it stays in Stage::open_moves.
// False: no move began.
bool BeginMove(Stage& stage, size_t tag, size_t to, Duration pause);
// One more attempt at a move that is open.
void ContinueMove(Stage& stage, size_t tag, Duration pause = {});
// Returns the slots that `node` moves key by key to the node with that id.
std::vector<SlotId> SlotsMovingTo(Stage& stage, size_t node, std::string_view id);

}  // namespace norn::scenarios::workloads
