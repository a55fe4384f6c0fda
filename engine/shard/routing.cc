#include "engine/shard/routing.h"

#include <algorithm>

#include "engine/command/table.h"
#include "engine/families/keys/scan_commands.h"

namespace norn {
namespace {

// One past the last word that the simple positions of `spec` cover; negative last_key counts from the end.
size_t KeysEnd(const CommandSpec& spec, size_t words) {
  const int last = spec.last_key >= 0 ? spec.last_key : static_cast<int>(words) + spec.last_key;
  return std::min(static_cast<size_t>(std::max(last, 0)) + 1, words);
}

uint32_t ShardOfWord(std::string_view word, const KeyspaceView& view) {
  return view.ShardOf(view.MakeKey(word));
}

// Requires keys at simple positions.
std::vector<uint32_t> ShardsOfSimpleKeys(const CommandRef& command, const KeyspaceView& view) {
  const CommandSpec& spec = *command.spec;
  ShardSet shards(view.shard_count());
  const size_t end = KeysEnd(spec, command.word_count);
  for (size_t at = static_cast<size_t>(spec.first_key); at < end && !shards.full();
       at += static_cast<size_t>(spec.key_step)) {
    shards.Add(ShardOfWord(command.words[at], view));
  }
  return shards.Ascending();
}

std::vector<uint32_t> ShardsOfChannels(const CommandRef& command, const KeyspaceView& view) {
  ShardSet shards(view.shard_count());
  for (const std::string_view channel : command.Words().subspan(1)) {
    shards.AddChannel(ChannelKind::kChannel, channel, view);
  }
  return shards.Ascending();
}

}  // namespace

std::vector<uint32_t> ShardsOf(const CommandRef& command, const KeyspaceView& view) {
  if (MayFollowLinks(*command.spec, view.map())) return EveryShard(view.shard_count());
  return OwnShardsOf(command, view);
}

std::vector<uint32_t> OwnShardsOf(const CommandRef& command, const KeyspaceView& view) {
  const CommandSpec& spec = *command.spec;
  if (spec.placement == Placement::kAllShards) return EveryShard(view.shard_count());
  if (spec.placement == Placement::kScan) {
    std::vector<uint32_t> shards = EveryShard(view.shard_count());
    shards.erase(shards.begin(), shards.begin() + ScanShard(command.words[1], view.map()));
    return shards;
  }
  if (spec.placement == Placement::kChannel) return {ShardOfWord(command.words[1], view)};
  if (spec.placement == Placement::kChannels) return ShardsOfChannels(command, view);
  // WATCH is the dispatcher's own, and yet touches the shards of its keys.
  const bool watches = spec.placement == Placement::kDispatcher && spec.first_key > 0;
  const bool has_keys = spec.placement == Placement::kKeys || spec.placement == Placement::kScript;
  if (!has_keys && !watches) return {};
  // What it reaches besides its keys is in their slot, where there are slots.
  const bool reaches = spec.PlacementOf(command.Words()) == Placement::kAllShards;
  if (reaches && !view.map().slots) return EveryShard(view.shard_count());
  if (spec.simple_keys) return ShardsOfSimpleKeys(command, view);
  const auto keys = FindKeys(spec, command.Words());
  if (!keys) return EveryShard(view.shard_count());
  // A malformed command fails, but the runner still visits the shard that it takes for the command's.
  if (keys->empty() && spec.placement == Placement::kKeys) return {command.shard};
  ShardSet found(view.shard_count());
  for (const KeyPosition& key : *keys) found.Add(ShardOfWord(command.words[key.word], view));
  return found.Ascending();
}

bool RouteToOneShard(CommandRef& command, const KeyspaceView& view) {
  const CommandSpec& spec = *command.spec;
  if (spec.placement == Placement::kScan) {
    command.shard = ScanShard(command.words[1], view.map());
    return true;
  }
  if (spec.placement == Placement::kChannel || spec.placement == Placement::kChannels) {
    command.shard = ShardOfWord(command.words[1], view);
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
    command.shard = 0;
    return true;
  }
  if (!spec.simple_keys) {
    const std::vector<uint32_t> shards = OwnShardsOf(command, view);
    if (shards.size() == 1) command.shard = shards[0];
    return shards.size() == 1;
  }
  command.shard = view.ShardOf(command.FirstKey());
  const size_t end = KeysEnd(spec, command.word_count);
  for (size_t at = static_cast<size_t>(spec.first_key + spec.key_step); at < end;
       at += static_cast<size_t>(spec.key_step)) {
    if (ShardOfWord(command.words[at], view) != command.shard) return false;
  }
  return true;
}

}  // namespace norn
