#include "engine/shard/few_shards.h"

#include <algorithm>
#include <string_view>

#include "engine/base/number.h"
#include "engine/pubsub/channel_kind.h"
#include "engine/shard/state/shard_set.h"

namespace norn {
namespace {

struct FewShardsRow {
  std::string_view command;
  FewShards shards;
};

constexpr FewShardsRow kFewShardsRows[] = {
    {"dbsize", FewShards::kKeyCount},
    {"randomkey", FewShards::kRandomKey},
    {"info", FewShards::kFigures},
    {"unsubscribe", FewShards::kOfEndedChannels},
    {"sunsubscribe", FewShards::kOfEndedShardChannels},
    {"pubsub|numpat", FewShards::kAnyOne},
    {"pubsub|numsub", FewShards::kOfCountedChannels},
    {"pubsub|shardnumsub", FewShards::kOfCountedChannels},
    {"client|tracking", FewShards::kOfTracking},
    {"cluster|countkeysinslot", FewShards::kOfSlot},
    {"cluster|getkeysinslot", FewShards::kOfSlot},
};

// Without arguments the command ends all of the client's subscriptions of that kind. Others can only end some while it waits.
void AddEndedChannels(const CommandRef& command, ChannelKind kind, const Session& session,
                      const KeyspaceView& view, ShardSet* shards) {
  const auto add = [&](std::string_view name) { shards->AddChannel(kind, name, view); };
  std::ranges::for_each(command.Words().subspan(1), add);
  if (command.word_count > 1 || session.subscriptions == nullptr) return;
  std::ranges::for_each(NamesOf(*session.subscriptions, kind), add);
}

// Prefixes and the tags of an endpoint's clients are known to the whole node (engine/pubsub/invalidations.h).
bool TrackingNeedsEveryShard(const CommandRef& command, const Session& session) {
  const auto is_bcast = [](std::string_view word) { return WordIs(word, "bcast"); };
  return IsEndpointClient(session) ||
         (session.tracking != nullptr && session.tracking->broadcast) ||
         std::ranges::any_of(command.Words(), is_bcast);
}

}  // namespace

std::optional<FewShards> FindFewShards(const CommandSpec& spec) {
  const auto* const row = std::ranges::find(kFewShardsRows, spec.full_name, &FewShardsRow::command);
  if (row == std::end(kFewShardsRows)) return std::nullopt;
  return row->shards;
}

std::vector<uint32_t> FewShardsOf(const CommandRef& command, FewShards which,
                                  const Session& session, const KeyspaceView& view) {
  ShardSet shards(view.shard_count());
  if (which == FewShards::kOfEndedChannels) {
    AddEndedChannels(command, ChannelKind::kChannel, session, view, &shards);
  } else if (which == FewShards::kOfEndedShardChannels) {
    AddEndedChannels(command, ChannelKind::kShardChannel, session, view, &shards);
  } else if (which == FewShards::kOfCountedChannels) {
    for (const std::string_view name : command.Words().subspan(2)) {
      shards.Add(view.ShardOf(view.MakeKey(name)));
    }
  } else if (which == FewShards::kOfSlot) {
    const int64_t slot = ParseInt64(command.words[2]).value_or(-1);
    if (slot >= 0 && slot < kSlotCount) {
      shards.Add(view.map().ShardOfSlot(SlotId{static_cast<uint16_t>(slot)}));
    }
  } else if (which == FewShards::kOfTracking && TrackingNeedsEveryShard(command, session)) {
    shards.AddAll();
  }
  if (shards.empty()) shards.Add(0);
  return shards.Ascending();
}

}  // namespace norn
