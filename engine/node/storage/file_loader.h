#pragma once
// Reads the node's snapshot file or append-only log into a StagedDataset, and reports how far it is. An error about a damaged file
// says how to repair it.
//
// Executor 0.

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "engine/command/persistence_control.h"
#include "engine/node/storage/progress_log.h"
#include "engine/node/storage/staged_dataset.h"
#include "engine/node/storage/storage_context.h"
#include "engine/persist/aof/aof_loader.h"

namespace norn {

class FileLoader {
 public:
  // `on_long_load` is called for each piece beyond loading-process-events-interval-bytes, and must not park.
  FileLoader(const StorageContext& context, ProgressLog& progress,
             std::function<void()> on_long_load)
      : context_(context), progress_(progress), on_long_load_(std::move(on_long_load)) {}

  // Call before each load: its time counts from here.
  void StartTimer();
  Duration Elapsed() const { return context_.Now() - began_; }

  // Returns the snapshot's aux fields, or nullopt if there is no file. Parks.
  absl::StatusOr<std::optional<persist::RdbInfo>> LoadSnapshot(StagedDataset& dataset);
  // The result's manifest is empty if there is no log. The caller holds the log's lock: loading cuts off a torn tail, which may be
  // what another process is writing. Parks.
  absl::Status LoadLog(StagedDataset& dataset, bool takes_old_style,
                       persist::AofLoadResult* result);

  uint64_t loaded_bytes() const { return loaded_bytes_; }
  // Sets the figures of the running or last load.
  void FillStats(PersistenceStats& stats) const;

 private:
  class LogTarget;

  const config::Options& options() const { return context_.options(); }
  void NoteLoaded(const StagedDataset::Loaded& loaded);
  void Progress(uint64_t done_bytes, uint64_t total_bytes);

  const StorageContext& context_;
  ProgressLog& progress_;
  const std::function<void()> on_long_load_;
  Instant began_;
  uint64_t loaded_bytes_ = 0;
  uint64_t total_bytes_ = 0;
  uint64_t last_load_keys_ = 0;
  uint64_t last_load_expired_ = 0;
};

}  // namespace norn
