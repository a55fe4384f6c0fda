// Takes the replication position from the files at the start, and tells the append-only log where it stands in the replication stream
// (engine/persist/aof/aof_position.h).
//
// A primary's journal feeds the log and the stream in one step, so the log asks once for each write round. A replica runs a batch of
// commands first and moves its stream afterwards, so it notes the position at the end of each batch.

#include <algorithm>
#include <utility>

#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node_replication.h"

namespace norn {

absl::StatusOr<ResumePoint> NodeReplication::LoadedResumePoint() {
  const int64_t databases = states_[0]->options().databases;
  if (loaded_snapshot_) return ResumePointOfSnapshot(*loaded_snapshot_, databases);
  if (log().loaded_end()) return ResumePointOfLog(*log().loaded_end(), databases);
  return absl::FailedPreconditionError("the server has run without it since");
}

void NodeReplication::RestoreHistory() {
  if (stream_ == nullptr) return;
  // A replica expires no key and takes no write, also before its link is set up.
  gates_.following = starts_as_replica_ || !states_[0]->options().replicaof.host.empty();
  if (!found_data()) return;
  const std::string_view source = loaded_snapshot_ ? "snapshot" : "append-only log";
  const absl::StatusOr<ResumePoint> point = LoadedResumePoint();
  if (!point.ok()) {
    if (loaded_snapshot_) {
      const persist::RdbInfo& info = *loaded_snapshot_;
      stream_->StartAt(std::max<StreamOffset>(
          info.replication_offset.value_or(info.terms_offset.value_or(0)), 0));
    }
    return states_[0]->log.Notice(
        "Replication cannot resume from the {}: {}. {}", source, MessageOf(point.status()),
        gates_.following ? "This replica needs a full sync." : "Any replica needs a full sync.");
  }
  if (gates_.following) {
    stream_->RestoreAsReplica(*point);
  } else {
    stream_->RestoreAsPrimary(*point);
  }
  states_[0]->log.Notice("Replication can resume from the {}, at offset {} of replication ID {}.",
                         source, point->offset, point->id);
  SetJournaling(true);  // the first key that expires belongs to the stream
}

void NodeReplication::StartLogPositions() {
  if (stream_ == nullptr) return;
  log().SetPositionSource([this] {
    if (!LogMatchesStream()) return true;
    NoteLogPosition(StreamPosition());
    return false;
  });
  if (term_hooks_.of_files) RestoreTerms();
  const std::optional<persist::AofEnd>& end = log().loaded_end();
  if (!states_[0]->options().cluster_enabled || !end) return;
  if (!end->position || !end->position->term) {
    return states_[0]->log.Notice("The append-only log does not tell its replication offset.");
  }
  const persist::AofPosition& at = *end->position;
  states_[0]->log.Notice("The append-only log ends {} offset {} of replication ID {}, in term {}.",
                         end->exact ? "at" : "after", at.offset, at.replication_id, *at.term);
}

LoadedFiles NodeReplication::DescribeLoadedFiles() {
  LoadedFiles files{.has_keys = persistence_.found_keys()};
  if (loaded_snapshot_) {
    const persist::RdbInfo& info = *loaded_snapshot_;
    files.offset = info.replication_offset ? info.replication_offset : info.terms_offset;
    if (info.diverged == persist::kDivergedByRepair || files.offset < 0) files.offset.reset();
    files.history = info.terms;
    files.shard = info.cluster_shard;
    files.term = info.cluster_reign;
  } else if (const auto& end = log().loaded_end(); end && end->position && end->position->term) {
    files.offset = end->position->offset;
    files.history = end->position->terms;
    files.term = end->position->term;
  }
  return files;
}

void NodeReplication::RestoreTerms() {
  const LoadedFiles files = DescribeLoadedFiles();
  if (files.offset && !stream_->active()) stream_->StartAt(*files.offset);
  TermHistory terms = term_hooks_.of_files(files);
  if (!gates_.following) terms.Seal(files.offset.value_or(stream_->offset()));
  stream_->SetTerms(std::move(terms));
  // Until the position changes, the log keeps the one that it was loaded with, or stays without one.
  noted_position_ = StreamPosition();
}

std::optional<persist::AofPosition> NodeReplication::StreamPosition() const {
  const bool in_cluster = states_[0]->options().cluster_enabled;
  if (stream_ == nullptr || (!in_cluster && !stream_->active())) return std::nullopt;
  ResumePoint point = stream_->resume_point();
  if (stream_->diverged()) point.id = persist::AofPosition::kDiverged;
  if (!stream_->active()) point.id = persist::AofPosition::kNoHistory;
  persist::AofPosition position{
      .replication_id = std::move(point.id), .offset = point.offset, .db = point.db.value};
  if (in_cluster) {
    position.term = stream_->terms().TermAt(point.offset);
    position.terms = stream_->terms().text();
  }
  return position;
}

bool NodeReplication::LogMatchesStream() const { return !applying() && positions_in_flight_ == 0; }

void NodeReplication::NoteLogPosition(std::optional<persist::AofPosition> position) {
  if (!position) return;
  noted_position_ = position;
  log().NotePosition(*std::move(position));
}

void NodeReplication::OnStreamApplied() {
  if (!persistence_.logs_writes()) return;
  env::Executor& executor = states_[0]->env.executor();
  if (executor.Count() == 1) {
    if (log().needs_position()) NoteLogPosition(StreamPosition());
    return;
  }
  // The batch's effects may still be on their way to the journal. This arrives behind them, and before those of the next (J1).
  ++positions_in_flight_;
  PostCall(executor, 0, [this, position = StreamPosition(), offset = stream_->offset()]() mutable {
    --positions_in_flight_;
    // Without room the last mark moves on, which only delays an acknowledgement.
    if (marks_.size() >= kMarksMax) marks_.pop_back();
    marks_.push_back({log().appended(), offset});
    if (log().needs_position()) NoteLogPosition(std::move(position));
  });
}

void NodeReplication::RecordLogPosition() {
  if (persistence_.loading() || !persistence_.logs_writes()) return;
  std::optional<persist::AofPosition> position = StreamPosition();
  if (position && LogMatchesStream() && (position != noted_position_ || log().needs_position())) {
    // WAITAOF need not wait for the sync of this line.
    if (marks_.size() < kMarksMax) marks_.push_back({log().appended(), position->offset});
    NoteLogPosition(std::move(position));
  }
  log().AppendPosition();
}

void NodeReplication::SyncLogPosition(Instant deadline) {
  if (persistence_.loading() || !persistence_.logs_writes() || !log().ok()) return;
  env::Env& env = states_[0]->env;
  while (!LogMatchesStream() && env.clock().Now() < deadline) {
    env.executor().Park(env.clock().Now() + Duration::Millis(1));
  }
  RecordLogPosition();
  SyncLog(deadline);
}

}  // namespace norn
