// Tells the append-only log where it stands in the replication stream (engine/persist/aof_position.h).
//
// A primary's journal feeds the log and the stream in one step, so the log asks once for each write round. A replica runs a batch of
// commands first and moves its stream afterwards, so it notes the position at the end of each batch.

#include <utility>

#include "engine/fiber/spawn.h"
#include "engine/node/node_replication.h"

namespace norn {

void NodeReplication::StartLogPositions() {
  if (stream_ == nullptr) return;
  log().SetPositionSource([this] {
    if (LogMatchesStream()) NoteLogPosition(StreamPosition());
  });
  const std::optional<persist::AofEnd>& end = log().loaded_end();
  if (!states_[0]->options().cluster_enabled || !end) return;
  if (!end->position || !end->position->term) {
    return states_[0]->log.Notice("The append-only log does not tell its replication offset.");
  }
  const persist::AofPosition& at = *end->position;
  states_[0]->log.Notice("The append-only log ends {} offset {} of replication ID {}, in term {}.",
                         end->exact ? "at" : "after", at.offset, at.replication_id, *at.term);
  stream_->StartAt(at.offset);
}

void NodeReplication::SetDataOrigin(std::function<DataOrigin()> origin) {
  data_origin_ = std::move(origin);
  // Until either moves, the log keeps the position that it was loaded with, or stays without one.
  noted_term_ = data_origin_().reign;
  noted_offset_ = stream_ == nullptr ? 0 : stream_->offset();
}

std::optional<persist::AofPosition> NodeReplication::StreamPosition() const {
  const bool in_cluster = states_[0]->options().cluster_enabled;
  if (stream_ == nullptr || (in_cluster ? !data_origin_ : !stream_->active())) return std::nullopt;
  return persist::AofPosition{.replication_id = stream_->lineage().id(),
                              .offset = stream_->offset(),
                              .db = stream_->stream_db().value_or(DbIndex{0}).value,
                              .term = in_cluster ? data_origin_().reign : std::nullopt};
}

bool NodeReplication::LogMatchesStream() const { return !applying_ && positions_in_flight_ == 0; }

void NodeReplication::NoteLogPosition(std::optional<persist::AofPosition> position) {
  if (!position) return;
  noted_offset_ = position->offset;
  noted_term_ = position->term;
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
  PostCall(executor, 0, [this, position = StreamPosition()]() mutable {
    --positions_in_flight_;
    if (log().needs_position()) NoteLogPosition(std::move(position));
  });
}

// `offset_alone`: also if only bytes that are not logged, such as PING, have moved the stream.
void NodeReplication::RecordLogPosition(bool offset_alone) {
  if (persistence_.loading() || !persistence_.logs_writes()) return;
  std::optional<persist::AofPosition> position = StreamPosition();
  if (position && LogMatchesStream()) {
    const bool moved = offset_alone && position->offset != noted_offset_;
    if (moved || position->term != noted_term_ || log().needs_position()) {
      NoteLogPosition(std::move(position));
    }
  }
  log().AppendPosition();
}

// In a cluster a replica that has one PING more than a complete log would seem to have later writes.
void NodeReplication::TickLogPosition() {
  RecordLogPosition(data_origin_ != nullptr && !gates_.following);
}

void NodeReplication::RecordFinalLogPosition() { RecordLogPosition(!gates_.following); }

}  // namespace norn
