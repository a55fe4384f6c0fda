#include "engine/node/log_positions.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

// Where WAITAOF may find the log synced: no more often than this, in bytes of the log.
constexpr uint64_t kMarkBytes = 256;
constexpr size_t kMarksMax = 100000;

}  // namespace

// The log listens first, so a mark says: what the log has up to here is what the stream has up to there.
void LogPositions::OnEffects() {
  // A replica's offset is ahead of its log: OnBatchApplied marks it.
  if (batch_in_flight()) return;
  const uint64_t log = persistence_.log().appended();
  const bool due = marks_.empty() || log - marks_.back().log >= kMarkBytes;
  if (due && marks_.size() < kMarksMax) marks_.push_back({log, stream_->offset()});
}

void LogPositions::OnBatchApplied() {
  if (!persistence_.logs_writes()) return;
  env::Executor& executor = state_.env.executor();
  if (executor.Count() == 1) {
    if (log().needs_position()) NoteCurrent();
    return;
  }
  // The batch's effects may still be on their way to the journal. This arrives behind them, and before those of the next (J1).
  ++batches_in_flight_;
  PostCall(executor, 0, [this, position = StreamPosition(), offset = stream_->offset()]() mutable {
    --batches_in_flight_;
    // Without room the last mark moves on, which only delays an acknowledgement.
    if (marks_.size() >= kMarksMax) marks_.pop_back();
    marks_.push_back({log().appended(), offset});
    if (log().needs_position()) Note(std::move(position));
  });
}

std::optional<persist::AofPosition> LogPositions::StreamPosition() const {
  const bool in_cluster = state_.options().cluster_enabled;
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

void LogPositions::Note(std::optional<persist::AofPosition> position) {
  if (!position) return;
  noted_position_ = position;
  log().NotePosition(*std::move(position));
}

void LogPositions::NoteIfChanged() {
  CHECK(!batch_in_flight());
  std::optional<persist::AofPosition> position = StreamPosition();
  if (!position || (position == noted_position_ && !log().needs_position())) return;
  // WAITAOF need not wait for the sync of this line.
  if (marks_.size() < kMarksMax) marks_.push_back({log().appended(), position->offset});
  Note(std::move(position));
}

StreamOffset LogPositions::SyncedOffset() {
  persist::AofLog& log = persistence_.log();
  if (stream_ == nullptr || log.state() != persist::AofLog::State::kOn) return -1;
  while (!marks_.empty() && marks_.front().log <= log.synced()) {
    synced_stream_ = std::max(synced_stream_, marks_.front().stream);
    marks_.pop_front();
  }
  // Nothing is on its way to the disk: so is nothing of the stream.
  if (log.synced() == log.appended() && !batch_in_flight()) synced_stream_ = stream_->offset();
  return synced_stream_;
}

void LogPositions::Reset() {
  marks_.clear();
  synced_stream_ = 0;
}

// The log is on again only once its base has the data of the full sync.
void LogPositions::OnFullSync() {
  Reset();
  if (stream_ != nullptr) marks_.push_back({log().appended(), stream_->offset()});
}

}  // namespace norn
