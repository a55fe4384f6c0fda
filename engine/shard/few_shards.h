#pragma once
// The commands that need every token inside a transaction or script, and only a few by themselves (summary/README.md).

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/session/session.h"
#include "engine/shard/command_ref.h"

namespace norn {

// The first three are answered from the summary, which tells their shards.
enum class FewShards : uint8_t {
  kKeyCount,
  kRandomKey,
  kFigures,
  kAnyOne,
  kOfEndedChannels,
  kOfEndedShardChannels,
  kOfCountedChannels,
  kOfSlot,
  kOfTracking,
};

// Returns nullopt for any other command.
std::optional<FewShards> FindFewShards(const CommandSpec& spec);

// Returns the shards of one that does not use the summary: ascending, and never empty.
std::vector<uint32_t> FewShardsOf(const CommandRef& command, FewShards which,
                                  const Session& session, const KeyspaceView& view);

}  // namespace norn
