#pragma once
// StateFile: a small file that a node keeps beside nodes.conf, and always reads and writes whole.
//
// The rule for damage. A missing file is no error. A file that cannot be read or decoded stops the start, by the error of Damaged,
// if going on without it could lose data or grant access. If other nodes can supply its contents, or its loss only costs work, the
// node goes on without it.
//
// Runs on a fiber of any executor; Read and Write park.

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "engine/env/disk.h"
#include "engine/persist/file_source.h"

namespace norn::persist {

class StateFile {
 public:
  enum class Access : uint8_t { kUsual, kOwnerOnly };

  // The file is cluster-config-file + `suffix`. `disk` outlives this.
  StateFile(env::Disk& disk, const config::Options& options, std::string_view suffix,
            Access access = Access::kUsual)
      : disk_(disk), path_(options.cluster_config_file + std::string(suffix)), access_(access) {}

  const std::string& path() const { return path_; }

  // Returns nullopt if there is no such file.
  absl::StatusOr<std::optional<std::string>> Read() const;
  // Atomic, and durable once it returns Ok. After an error the file has its old or its new bytes.
  absl::Status Write(std::string_view bytes) const;
  // Returns the error for contents that cannot be decoded. `advice` tells the operator what to do, and may be empty.
  absl::Status Damaged(std::string_view advice = {}) const;

 private:
  env::Disk& disk_;
  const std::string path_;
  const Access access_;
};

inline absl::StatusOr<std::optional<std::string>> StateFile::Read() const {
  absl::StatusOr<std::string> bytes = ReadWhole(disk_, path_);
  if (absl::IsNotFound(bytes.status())) return std::optional<std::string>();
  if (!bytes.ok()) return bytes.status();
  return std::optional(*std::move(bytes));
}

inline absl::Status StateFile::Write(std::string_view bytes) const {
  if (access_ == Access::kOwnerOnly) {
    // Replace keeps the mode of the file that it finds.
    absl::Status made = disk_.Open(path_, env::OpenMode::kCreatePrivate).status();
    if (!made.ok()) return made;
  }
  return disk_.Replace(path_, bytes);
}

inline absl::Status StateFile::Damaged(std::string_view advice) const {
  return absl::InvalidArgumentError(
      fmt::format("{} is damaged{}{}", path_, advice.empty() ? "" : ": ", advice));
}

}  // namespace norn::persist
