#include "engine/exec/admit/routing.h"

#include <algorithm>

#include "engine/base/number.h"
#include "engine/base/pattern_slot.h"
#include "engine/command/table.h"
#include "engine/exec/admit/simple_keys.h"
#include "engine/families/keys/scan_commands.h"

namespace norn {
namespace {

uint32_t PartitionOfWord(std::string_view word, const KeyspaceView& view) {
  return view.ShardOf(view.MakeKey(word));
}

// Requires keys at simple positions.
std::vector<uint32_t> PartitionsOfSimpleKeys(const CommandRef& command, const KeyspaceView& view) {
  const CommandSpec& spec = *command.spec;
  PartitionSet partitions(view.shard_count());
  const size_t end = KeysEnd(spec, command.word_count);
  for (size_t at = static_cast<size_t>(spec.first_key); at < end && !partitions.full();
       at += static_cast<size_t>(spec.key_step)) {
    partitions.Add(PartitionOfWord(command.words[at], view));
  }
  return partitions.Ascending();
}

std::vector<uint32_t> PartitionsOfChannels(const CommandRef& command, const KeyspaceView& view) {
  PartitionSet partitions(view.shard_count());
  for (const std::string_view channel : command.Words().subspan(1)) {
    partitions.AddChannel(ChannelKind::kChannel, channel, view);
  }
  return partitions.Ascending();
}

}  // namespace

std::vector<uint32_t> PartitionsOf(const CommandRef& command, const KeyspaceView& view) {
  if (MayFollowLinks(*command.spec, view.map())) return EveryPartition(view.shard_count());
  return OwnPartitionsOf(command, view);
}

std::vector<uint32_t> OwnPartitionsOf(const CommandRef& command, const KeyspaceView& view) {
  const CommandSpec& spec = *command.spec;
  if (spec.few_partitions == FewPartitions::kOfPattern && view.map().slots) {
    if (const std::optional<SlotId> slot = SlotOfTaggedPattern(command.words[1]))
      return {view.map().ShardOfSlot(*slot)};
  }
  if (spec.placement == Placement::kAllShards) return EveryPartition(view.shard_count());
  if (spec.placement == Placement::kScan) {
    std::vector<uint32_t> partitions = EveryPartition(view.shard_count());
    partitions.erase(partitions.begin(),
                     partitions.begin() + ScanShard(command.words[1], view.map()));
    return partitions;
  }
  if (spec.placement == Placement::kChannel) return {PartitionOfWord(command.words[1], view)};
  if (spec.placement == Placement::kChannels) return PartitionsOfChannels(command, view);
  // WATCH is the dispatcher's own, and yet touches the partitions of its keys.
  const bool watches = spec.placement == Placement::kDispatcher && spec.first_key > 0;
  const bool has_keys = spec.placement == Placement::kKeys || spec.placement == Placement::kScript;
  if (!has_keys && !watches) return {};
  // What it reaches besides its keys is in their slot, where there are slots.
  const bool reaches = spec.PlacementOf(command.Words()) == Placement::kAllShards;
  if (reaches && !view.map().slots) return EveryPartition(view.shard_count());
  if (spec.simple_keys) return PartitionsOfSimpleKeys(command, view);
  const auto keys = FindKeys(spec, command.Words());
  if (!keys) return EveryPartition(view.shard_count());
  // A malformed command fails, but the runner still visits the partition that it takes for the command's.
  if (keys->empty() && spec.placement == Placement::kKeys) return {command.partition};
  PartitionSet found(view.shard_count());
  for (const KeyPosition& key : *keys) found.Add(PartitionOfWord(command.words[key.word], view));
  return found.Ascending();
}

bool RouteToOnePartition(CommandRef& command, const KeyspaceView& view) {
  const CommandSpec& spec = *command.spec;
  if (spec.placement == Placement::kScan) {
    command.partition = ScanShard(command.words[1], view.map());
    return true;
  }
  if (spec.placement == Placement::kChannel || spec.placement == Placement::kChannels) {
    command.partition = PartitionOfWord(command.words[1], view);
    return spec.placement == Placement::kChannel;
  }
  if (spec.placement != Placement::kKeys) return false;
  if (spec.first_key > 0 && static_cast<uint32_t>(spec.first_key) < command.word_count) {
    const Key key = view.MakeKey(command.words[spec.first_key]);
    command.first_key_hash = key.hash;
    command.first_key_slot = key.slot;
    command.has_first_key_hash = true;
  }
  if (view.shard_count() == 1) {
    command.partition = 0;
    return true;
  }
  if (!spec.simple_keys) {
    const std::vector<uint32_t> partitions = OwnPartitionsOf(command, view);
    if (partitions.size() == 1) command.partition = partitions[0];
    return partitions.size() == 1;
  }
  command.partition = view.ShardOf(command.FirstKey());
  const size_t end = KeysEnd(spec, command.word_count);
  for (size_t at = static_cast<size_t>(spec.first_key + spec.key_step); at < end;
       at += static_cast<size_t>(spec.key_step)) {
    if (PartitionOfWord(command.words[at], view) != command.partition) return false;
  }
  return true;
}

DbIndex DbAfter(const CommandSpec& spec, std::span<const std::string_view> words, DbIndex db,
                int64_t databases) {
  if (!spec.Has(kSelectsDb) || words.size() != 2) return db;
  const std::optional<int64_t> index = ParseInt64(words[1]);
  const bool good = index && *index >= 0 && *index < databases;
  return good ? DbIndex{static_cast<uint32_t>(*index)} : db;
}

}  // namespace norn
