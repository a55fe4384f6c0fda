#include "engine/exec/admit/few_partitions.h"

#include <algorithm>
#include <string_view>

#include "engine/base/number.h"
#include "engine/exec/partition/partition_set.h"
#include "engine/pubsub/channel_kind.h"

namespace norn {
namespace {

// Without arguments, the command ends all of the client's subscriptions of that kind. That set can
// only shrink while the command waits for its locks.
void AddEndedChannels(const CommandRef& command, ChannelKind kind, const Session& session,
                      const KeyspaceView& view, PartitionSet* partitions) {
  const auto add = [&](std::string_view name) { partitions->AddChannel(kind, name, view); };
  std::ranges::for_each(command.Words().subspan(1), add);
  if (command.word_count > 1 || session.subscriptions == nullptr) return;
  std::ranges::for_each(NamesOf(*session.subscriptions, kind), add);
}

// Prefixes and the tags of an endpoint's clients are known to the whole node
// (engine/pubsub/invalidations.h).
bool TrackingNeedsEveryPartition(const CommandRef& command, const Session& session) {
  const auto is_bcast = [](std::string_view word) { return WordIs(word, "bcast"); };
  return IsEndpointClient(session) ||
         (session.tracking != nullptr && session.tracking->broadcast) ||
         std::ranges::any_of(command.Words(), is_bcast);
}

}  // namespace

std::vector<uint32_t> FewPartitionsOf(const CommandRef& command, const Session& session,
                                      const KeyspaceView& view) {
  const FewPartitions which = command.spec->few_partitions;
  PartitionSet partitions(view.shard_count());
  if (which == FewPartitions::kOfEndedChannels) {
    AddEndedChannels(command, ChannelKind::kChannel, session, view, &partitions);
  } else if (which == FewPartitions::kOfEndedShardChannels) {
    AddEndedChannels(command, ChannelKind::kShardChannel, session, view, &partitions);
  } else if (which == FewPartitions::kOfCountedChannels) {
    for (const std::string_view name : command.Words().subspan(2)) {
      partitions.Add(view.ShardOf(view.MakeKey(name)));
    }
  } else if (which == FewPartitions::kOfSlot) {
    const int64_t slot = ParseInt64(command.words[2]).value_or(-1);
    if (slot >= 0 && slot < kSlotCount) {
      partitions.Add(view.map().ShardOfSlot(SlotId{static_cast<uint16_t>(slot)}));
    }
  } else if (which == FewPartitions::kOfTracking && TrackingNeedsEveryPartition(command, session)) {
    partitions.AddAll();
  }
  if (partitions.empty()) partitions.Add(0);
  return partitions.Ascending();
}

}  // namespace norn
