#pragma once
// The handlers of whole_rows.h. Each replies an error, or an array of a result and a PartReport (part_codec.h).

namespace norn {
struct CommandContext;
}

namespace norn::handlers {

void SlotsFlush(CommandContext& c);
void SlotsRead(CommandContext& c);

}  // namespace norn::handlers
