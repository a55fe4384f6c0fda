// ShardRecovery: where a term history comes from, and what the node reports by it.

#include <algorithm>
#include <optional>
#include <string>
#include "engine/base/plant.h"
#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/member/member_context.h"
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

bool ShardRecovery::IsRecorded(const TermHistory& history) const {
  return term_ && history.shard() == term_->shard.view() && !history.sealed() &&
         !history.entries().empty() && history.entries().back().id == term_->entry.id;
}

void ShardRecovery::NoteRole() {
  const ClusterNode& self = context_.self();
  const Election& election = *context_.election;
  const uint64_t won = election.record().reign;
  if (!self.is_primary()) return term_.reset();
  const bool waits =
      election.needs_term() || election.holds_back() || election.unfit() || !context_.data.position;
  if (!waits && (!term_ || term_->entry.term != won || term_->shard != self.shard)) {
    const uint64_t id = Prng(context_.boot + ++terms_begun_).Below(TermHistory::kIdMax) + 1;
    term_ = {
        .shard = self.shard,
        .entry = {
            .term = won, .id = id, .unclean = forced_ || !caught_up_ || overrides_age_}};  // Y6
    recovering_primary_ = forced_ = overrides_age_ = false;
    caught_up_ = true;
  }
  // The caller appends the entry only after this input.
  if (term_)
    context_.data.position = {
        .shard = term_->shard, .term = term_->entry.term, .offset = context_.data.offset};
}

History ShardRecovery::Position() const {
  const DataFacts& data = context_.data;
  if (data.loading) return {};
  const ClusterNode& self = context_.self();
  const DataPosition& position = data.position ? *data.position : stored_;
  return {.has_data = position.shard == self.shard && (data.has_data || self.is_primary()),
          .reign = position.term,
          .offset = position.offset};
}

DataState ShardRecovery::State() const {
  constexpr Duration kStallReported = Duration::Seconds(1);
  const DataFacts& data = context_.data;
  const Election& election = *context_.election;
  const History position = Position();
  const bool is_primary = context_.self().is_primary();
  const bool may_stand = is_primary
                             ? !election.unfit()
                             : !context_.options.no_failover && !election.denied_as_outsider();
  const uint64_t won = election.record().reign;
  return {
      .has_data = position.has_data,
      .loading = data.loading,
      .eligible = position.has_data && may_stand && (!election.known_set().live() || InSet()),
      .never_led = terms_begun_ == 0 && !election.has_asked_for_lease(),
      .keeps_files = data.keeps_files,
      .disk_stalled = data.disk_stalled_for >=
                      (data.loading ? context_.options.election.old_data_wait() : kStallReported),
      .won_term = is_primary && won > position.reign ? won : 0};
}

void ShardRecovery::NoteStored() {
  const std::optional<DataPosition>& position = context_.data.position;
  if (!position || !context_.data.files_are_current || !context_.data.has_data) return;
  if (position->shard == stored_.shard && position->term == stored_.term) return;
  stored_ = {.shard = position->shard, .term = position->term};
  context_.Changed(false);
}

}  // namespace norn::cluster
