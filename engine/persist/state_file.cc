#include "engine/persist/state_file.h"

#include <fmt/format.h>

#include <utility>

#include "engine/persist/file_source.h"

namespace norn::persist {

absl::StatusOr<std::optional<std::string>> StateFile::Read() const {
  absl::StatusOr<std::string> bytes = ReadWhole(disk_, path_);
  if (absl::IsNotFound(bytes.status())) return std::optional<std::string>();
  if (!bytes.ok()) return bytes.status();
  return std::optional(*std::move(bytes));
}

absl::Status StateFile::Write(std::string_view bytes) const {
  if (access_ == Access::kOwnerOnly) {
    // Replace keeps the mode of the file that it finds.
    absl::Status made = disk_.Open(path_, env::OpenMode::kCreatePrivate).status();
    if (!made.ok()) return made;
  }
  return disk_.Replace(path_, bytes);
}

absl::Status StateFile::Damaged(std::string_view advice) const {
  return absl::InvalidArgumentError(
      fmt::format("{} is damaged{}{}", path_, advice.empty() ? "" : ": ", advice));
}

}  // namespace norn::persist
