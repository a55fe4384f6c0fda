#pragma once
// A held value (keyspace/held_values.h) as the commands that make it again, in pieces.

#include <cstddef>
#include <cstdint>

#include "engine/base/byte_buffer.h"
#include "engine/keyspace/held_values.h"

namespace norn::persist {

enum class CommandCuts : uint8_t {
  kAnywhere,         // for a file
  kBetweenCommands,  // for a node that runs each piece as it comes
};

// Appends commands that make the value where its key is not, without the deadline. Calls `cut` after about `piece_bytes` each.
void AppendPacedCommands(const Entry& entry, CommandCuts cuts, size_t piece_bytes, ByteBuffer& out,
                         HeldValue::Step cut);

}  // namespace norn::persist
