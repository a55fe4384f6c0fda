#pragma once
// What a disk does to keep a file from the machine's other users. A simulated machine has no users, so this stands beside env::Disk.

#include <span>
#include <string_view>

#include "absl/status/status.h"
#include "engine/env/disk.h"

namespace norn::env {

class FileModes {
 public:
  // As Disk::Replace, but only the file's owner and its group keep their rights. Others can read `data` at no moment.
  virtual absl::Status ReplacePrivately(std::string_view path, std::span<const char> data) = 0;

 protected:
  ~FileModes() = default;
};

// Replaces a file whose new contents have a secret. May park.
inline absl::Status ReplacePrivately(Disk& disk, std::string_view path,
                                     std::span<const char> data) {
  FileModes* const modes = dynamic_cast<FileModes*>(&disk);
  return modes != nullptr ? modes->ReplacePrivately(path, data) : disk.Replace(path, data);
}

}  // namespace norn::env
