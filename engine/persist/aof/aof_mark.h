#pragma once
// A mark names a place in one append-only log. Kept outside the log, it tells at a later start whether the files still reach that
// place: an older copy, a log that lost its tail and the log of another node do not.
//
// It holds the size of each file up to the place, and a checksum of the last 4 KB of each. The lines of blocks (aof_block.h) are left
// out of the checksum, because a load that cuts a torn tail may rewrite the line of a block that begins before the place.

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/env/disk.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/aof/aof_manifest.h"

namespace norn::persist {

struct AofMark {
  AofPlace place;
  uint64_t checksum = 0;

  // One word, always of the same length.
  std::string Format() const;
  static std::optional<AofMark> Parse(std::string_view word);
};

// Makes marks. It reads the files before the place's only when they are others than at the last call. One fiber at a time.
class AofMarker {
 public:
  explicit AofMarker(env::Disk& disk) : disk_(disk) {}

  // OutOfRange: the log does not reach the place. Other errors are the disk's. Parks.
  absl::StatusOr<AofMark> MarkAt(const AofNames& names, const AofManifest& manifest,
                                 AofPlace place);
  // Tells whether the log still has the marked bytes. Parks.
  bool Reaches(const AofNames& names, const AofManifest& manifest, const AofMark& mark);
  // Closes the file of the last place, whose space a rewrite cannot free while it is open.
  void Close();

 private:
  absl::Status Open(std::vector<std::string> paths);

  env::Disk& disk_;
  std::vector<std::string> paths_;   // of the log, up to the file of the last place
  uint64_t earlier_checksum_ = 0;    // of all but the last
  std::unique_ptr<env::File> file_;  // the last
};

}  // namespace norn::persist
