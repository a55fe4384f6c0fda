#pragma once
// Persistence as commands reach it (PersistenceControl), from any executor: it lives at executor 0.

#include <string>

#include "engine/command/persistence_control.h"
#include "engine/env/executor.h"
#include "engine/node/storage/persistence.h"

namespace norn {

class NodeFiles final : public PersistenceControl {
 public:
  // Both outlive it.
  NodeFiles(env::Executor& executor, Persistence& persistence)
      : executor_(executor), persistence_(persistence) {}

  absl::Status Save() override;
  absl::StatusOr<std::string> SaveInBackground(BackgroundSave how) override;
  absl::StatusOr<std::string> CancelSave() override;
  void NoteFlushed() override;
  absl::StatusOr<std::string> RewriteLogInBackground() override;
  int64_t LastSaveUnixS() override;
  absl::Status Reload(bool save) override;
  absl::Status ReloadLog() override;

 private:
  // The fiber parks until `work` has run at executor 0, on a fiber.
  template <typename Result, typename Work>
  Result AtZero(Work work);

  env::Executor& executor_;
  Persistence& persistence_;
};

}  // namespace norn
