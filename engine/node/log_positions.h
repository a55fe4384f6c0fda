#pragma once
// Relates the append-only log to the replication stream. It tells the log at which offset of the stream it stands
// (engine/persist/aof/aof_position.h), and tells WAITAOF up to which offset the log is synced.
//
// A primary's journal feeds the log and the stream in one step, so the log asks once for each write round. A replica runs a batch of
// commands first and moves its stream afterwards, so it notes the position at the end of each batch.
//
// Executor 0. Nothing parks.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "engine/exec/partition/executor_state.h"
#include "engine/node/storage/persistence.h"
#include "engine/persist/aof/aof_position.h"
#include "engine/replication/primary.h"

namespace norn {

class LogPositions {
 public:
  LogPositions(ExecutorState& state, Persistence& persistence)
      : state_(state), persistence_(persistence) {}

  // The stream outlives this. Without one there are no positions.
  void Attach(const PrimaryStream& stream) { stream_ = &stream; }

  // The journal has given the same effects to the log and to the stream. Requires: Attach.
  void OnEffects();
  // A replica's stream has moved behind the batch that it ran. Requires: Attach.
  void OnBatchApplied();
  // The effects of such a batch may not have reached the log yet.
  bool batch_in_flight() const { return batches_in_flight_ > 0; }

  // Both give the log the stream's position. Require: the log holds exactly the stream up to its offset.
  void NoteCurrent() { Note(StreamPosition()); }
  void NoteIfChanged();
  // Until the stream's position changes, the log keeps the one that it was loaded with, or stays without one.
  void KeepLoaded() { noted_position_ = StreamPosition(); }

  // Returns the offset up to which the stream is synced to the log, or -1 if the log is not on.
  StreamOffset SyncedOffset();
  // The data was dropped, so the offsets so far mean nothing.
  void Reset();
  // Likewise, and the stream continues from a full sync.
  void OnFullSync();

 private:
  // Where the log and the stream stood at the same time.
  struct Mark {
    uint64_t log;
    StreamOffset stream;
  };

  persist::AofLog& log() { return persistence_.log(); }
  // nullopt: there is no history to record.
  std::optional<persist::AofPosition> StreamPosition() const;
  void Note(std::optional<persist::AofPosition> position);

  ExecutorState& state_;
  Persistence& persistence_;
  const PrimaryStream* stream_ = nullptr;
  std::deque<Mark> marks_;
  StreamOffset synced_stream_ = 0;
  std::optional<persist::AofPosition> noted_position_;  // the last that the log was given
  size_t batches_in_flight_ = 0;
};

}  // namespace norn
