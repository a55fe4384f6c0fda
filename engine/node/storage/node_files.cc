#include "engine/node/storage/node_files.h"

#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn {

template <typename Result, typename Work>
Result NodeFiles::AtZero(Work work) {
  Result result;
  OnExecutorFiber(executor_, 0, [&] { result = work(); });
  return result;
}

absl::Status NodeFiles::Save() {
  return AtZero<absl::Status>([&] { return persistence_.Save(); });
}

absl::StatusOr<std::string> NodeFiles::SaveInBackground(BackgroundSave how) {
  return AtZero<absl::StatusOr<std::string>>([&] { return persistence_.SaveInBackground(how); });
}

absl::StatusOr<std::string> NodeFiles::CancelSave() {
  return AtZero<absl::StatusOr<std::string>>([&] { return persistence_.CancelSave(); });
}

void NodeFiles::NoteFlushed() {
  PostCall(executor_, 0, [this] { persistence_.OnFlushed(); });
}

absl::StatusOr<std::string> NodeFiles::RewriteLogInBackground() {
  return AtZero<absl::StatusOr<std::string>>([&] { return persistence_.RewriteInBackground(); });
}

int64_t NodeFiles::LastSaveUnixS() {
  int64_t unix_s = 0;
  OnExecutor(executor_, 0, [&] { unix_s = persistence_.last_save_unix_s(); });
  return unix_s;
}

absl::Status NodeFiles::Reload(bool save) {
  return AtZero<absl::Status>([&] { return persistence_.Reload(save); });
}

absl::Status NodeFiles::ReloadLog() {
  return AtZero<absl::Status>([&] { return persistence_.ReloadLog(); });
}

}  // namespace norn
