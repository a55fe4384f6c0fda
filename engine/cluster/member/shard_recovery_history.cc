// The part of ShardRecovery that derives a term history from files, or from the heartbeats of a primary that keeps none.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/member/shard_recovery.h"

namespace norn::cluster {

bool IsOfEarlierLife(const NodesFile& file) {
  const std::optional<NornMemory> memory = ParseNornMemory(file.norn);
  // The only primary of a cluster may keep epoch 0.
  return !file.norn.empty() && memory &&
         (memory->config_epoch > 0 || file.Myself().config_epoch == 0);
}

TermHistory ShardRecovery::HistoryOfFiles(const LoadedFiles& files,
                                          const std::optional<NodesFile>& file, uint64_t origin) {
  if (const std::optional<TermHistory> history = TermHistory::Parse(files.history)) {
    return files.offset ? *history : TermHistory(std::string(history->shard()), history->Origin());
  }
  // A start without files leaves an empty log.
  if (!file || (!files.has_keys && !files.offset && !files.shard)) return {};
  const NornMemory memory = ParseNornMemory(file->norn).value_or(NornMemory());
  if (memory.uncopied && !files.shard) return {};
  const std::string shard = files.shard.value_or(file->Myself().shard_id.str());
  TermHistory history(shard, origin);
  // Another server's offset is of this shard's stream only if that server has written nodes.conf too.
  const bool is_own = files.shard || files.term || file->norn.empty();
  if (files.offset && is_own && !memory.uncopied)
    history.Append(shard, {.term = files.term.value_or(memory.data_reign)});
  return history;
}

TermHistory ShardRecovery::HistoryOfHeartbeats(const ClusterNode& primary, uint64_t origin) {
  TermHistory history(primary.shard.str(), origin);
  history.Append(primary.shard.view(), {.term = primary.history.reign});
  return history;
}

// PSYNC does not tell where the term begins, but an offset that the primary has reported lies in it.
bool ShardRecovery::FollowHeartbeats(const ClusterNode& primary, TermHistory& history) {
  if (history.shard() != primary.shard.view() || history.entries().empty()) {
    history = HistoryOfHeartbeats(primary, history.Origin());
    return true;
  }
  const TermEntry last = history.entries().back();
  if (!primary.history.has_data || (last.term == primary.history.reign && !history.sealed()))
    return false;
  history.Append(primary.shard.view(), {.term = primary.history.reign,
                                        .first_offset = std::max<StreamOffset>(primary.offset, 0)});
  return true;
}

DataPosition ShardRecovery::PositionOf(const TermHistory& history, StreamOffset offset) {
  return {.shard = ClusterShardId::Parse(history.shard()).value_or(ClusterShardId()),
          .term = history.TermAt(offset),
          .offset = history.OffsetAt(offset),
          .known = !history.entries().empty()};
}

}  // namespace norn::cluster
