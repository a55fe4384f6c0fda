// The dispatcher's way for commands that need every token inside a transaction or script, and only a few by themselves.

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/number.h"
#include "engine/families/keys/scan_commands.h"
#include "engine/pubsub/channel_kind.h"
#include "engine/shard/dispatcher.h"
#include "engine/shard/routing.h"
#include "engine/shard/summary/shard_summary.h"

namespace norn {
namespace {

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

// Never empty.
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

}  // namespace

bool Dispatcher::RunOnFewShards(CommandRef command, Session& session, ReplyWriter& reply) {
  if (state_.summary == nullptr) return false;
  const auto* const row =
      std::ranges::find(kFewShardsRows, command.spec->full_name, &FewShardsRow::command);
  if (row == std::end(kFewShardsRows)) return false;
  const bool counts_keys =
      row->shards == FewShards::kKeyCount || row->shards == FewShards::kRandomKey;
  if (!counts_keys && row->shards != FewShards::kFigures) {
    const std::vector<uint32_t> shards = FewShardsOf(command, row->shards, session, state_.view());
    RunOnShards(command, shards, nullptr, session, reply);
    return true;
  }
  TokenSet tokens(state_.env.executor(), state_.shards);
  if (!RefreshSummary(command, counts_keys, tokens, session, reply)) return true;
  NextStep next;
  next.key_count = state_.summary->KeyCount(session.db);
  next.shard = ShardSummary::kGuardShard;
  if (row->shards == FewShards::kRandomKey && next.key_count > 0) {
    next.shard = state_.summary->RandomShard(session.db, state_.keyspaces[next.shard]->prng());
    tokens.Release();
    if (!TakeTokens(command, {next.shard}, tokens, session, reply)) return true;
  }
  command.shard = next.shard;
  runner_.RestartClock();
  runner_.Run(command, session, reply, nullptr, &next);
  runner_.Settle();
  tokens.Release();
  if (!next.asked) return true;
  // RANDOMKEY found no live key in its shard.
  runner_.set_unmonitored(true);
  RunLongRead(command, session, reply);
  runner_.set_unmonitored(false);
  return true;
}

bool Dispatcher::RefreshSummary(CommandRef& command, bool key_counts_only, TokenSet& tokens,
                                Session& session, ReplyWriter& reply) {
  ShardSummary& summary = *state_.summary;
  const auto scope =
      key_counts_only ? ShardSummary::Scope::kKeyCounts : ShardSummary::Scope::kAllFigures;
  const std::vector<uint32_t> guard = {ShardSummary::kGuardShard};
  if (!TakeTokens(command, guard, tokens, session, reply)) return false;
  // As every command, it evicts first.
  runner_.RestartClock();
  runner_.FitsMemory(*command.spec, guard);
  runner_.Settle();
  if (summary.TryRefresh(state_, scope)) return true;
  // Where keys come and go all the time, only every token gives one moment.
  std::vector<uint32_t> shards = summary.Outdated(scope);
  if (shards.size() > state_.shard_count / 4) shards = EveryShard(state_.shard_count);
  for (;; shards = EveryShard(state_.shard_count)) {
    tokens.Release();
    if (!TakeTokens(command, shards, tokens, session, reply)) return false;
    if (summary.Refresh(state_, scope, shards)) break;
  }
  tokens.Release();
  return TakeTokens(command, guard, tokens, session, reply);
}

// A key that exists during the whole scan is in a shard that the summary counts or has flagged.
void Dispatcher::SkipEmptyShards(DbIndex db, NextStep& next) {
  if (state_.summary == nullptr) return;
  TokenSet guard(state_.env.executor(), state_.shards);
  if (!guard.TryTake(ShardSummary::kGuardShard)) return;
  state_.summary->TryRefresh(state_, ShardSummary::Scope::kKeyCounts);
  const uint32_t shard =
      state_.summary->NextWithKeys(db, next.shard).value_or(state_.shard_count - 1);
  if (shard == next.shard) return;
  next.shard = shard;
  next.position = FirstScanCursorOf(shard);
}

}  // namespace norn
