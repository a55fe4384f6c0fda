#pragma once
// A held value (keyspace/held_values.h) as the commands that make it again, in pieces.

#include <cstddef>

#include "engine/base/byte_buffer.h"
#include "engine/keyspace/held_values.h"

namespace norn::persist {

// Appends commands that make the value where its key is not, with its deadline. Calls `cut` after about `piece_bytes` each, and only
// between commands: a log puts a checksum line before each piece, and a node runs each as it comes.
void AppendPacedCommands(const Entry& entry, size_t piece_bytes, ByteBuffer& out,
                         HeldValue::Step cut);

}  // namespace norn::persist
