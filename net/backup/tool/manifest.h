#pragma once
// The manifest of a backup. It is written last, so a directory without one is not a backup.
//
//   norn-backup 1
//   taken 1798534800000 by 0.4.0
//   file shard-0.rdb bytes 5120 sha256 9f86... keys 100 slots 0-8191,9000 importing none
//   end 2c26...                                the SHA-256 of the lines before, each ended by LF
//
// `slots` are those that the shard owned; no two files have one in common. `importing` are slots of another file that were moving here
// key by key. Other keys in a file are left over from moves, and are not restored.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/slot_set.h"

namespace norn::net::backup {

inline constexpr std::string_view kManifestName = "backup.manifest";
inline constexpr uint64_t kManifestBytesMax = uint64_t{16} * 1024 * 1024;
inline constexpr std::string_view kSettingsName = "backup.settings";
inline constexpr uint64_t kSettingsBytesMax = uint64_t{128} * 1024 * 1024;

struct ShardEntry {
  bool operator==(const ShardEntry&) const = default;

  std::string name = {};  // in the backup's directory; no path
  uint64_t bytes = 0;
  std::string sha256 = {};
  uint64_t keys = 0;  // of `slots` and `importing`
  SlotSet slots = {};
  SlotSet importing = {};
};

struct Manifest {
  bool operator==(const Manifest&) const = default;

  // Accepts CR LF and a byte order mark too. Unimplemented: a newer format. DataLoss: anything else, with the line's number.
  static absl::StatusOr<Manifest> Parse(std::string_view text);
  std::string Format() const;

  uint64_t taken_unix_ms = 0;
  std::string version = {};  // of the program that took it
  std::vector<ShardEntry> shards = {};
};

// The shared users and options have a file with a checksum of its own. The manifest does not name it, so that 0.4.0 can restore the rest.
std::string SettingsFile(std::string_view script);
// Returns the script; nullopt: the file is damaged.
std::optional<std::string> ParseSettingsFile(std::string_view text);

}  // namespace norn::net::backup
