#pragma once
// Reads the files of a backup: returns each key as a RESTORE payload, and verifies the files against the manifest.
//
// Memory use is bounded by the largest value. Every call parks.

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/env/disk.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/persist/rdb_reader.h"
#include "net/backup/tool/manifest.h"

namespace norn::net::backup {

// Receives messages for the operator, line by line.
using Tell = std::function<void(const std::string& line)>;

// The minimum memory that some keys need.
struct NeededMemory {
  NeededMemory operator+(const NeededMemory& other) const {
    return {plain_bytes + other.plain_bytes, incompressible_bytes + other.incompressible_bytes};
  }

  uint64_t plain_bytes = 0;
  uint64_t incompressible_bytes = 0;  // the part that value-compression cannot shrink
};

// What a backup has besides its keys.
struct Definitions {
  std::set<std::string> libraries = {};             // their code
  std::vector<IndexService::Command> indexes = {};  // FT.CREATE and FT.ALIASADD, once for each name
  uint64_t selected_keys = 0;
  uint64_t expired_keys = 0;  // among them
  uint32_t last_db = 0;
  uint64_t largest_payload_bytes = 0;
  std::vector<NeededMemory> bytes_by_slot = {};  // of the selected keys; empty: there are none
  std::set<std::string> skipped_modules = {};
  int64_t created_unix_s = 0;  // the earliest that a file states; 0: none does

  // Returns "2 function libraries and 1 search indexes".
  std::string Describe() const;
};

// `payload` is valid only during the call.
using KeyVisit =
    std::function<absl::Status(const persist::RdbEntry& entry, std::string_view payload)>;

// The keys that a restore wants.
struct KeySelection {
  bool Has(DbIndex db, SlotId slot, std::string_view key) const;
  bool has_all() const { return patterns.empty() && dbs.empty() && slots.count() == kSlotCount; }

  std::vector<std::string> patterns = {};  // a key matches one of them; empty: any
  std::set<uint32_t> dbs = {};             // likewise
  SlotSet slots = SlotSet::All();
  int64_t expired_unix_ms = 0;  // keys that expire up to then need no memory
};

struct ShardRead {
  SlotSet slots;
  KeySelection selection = {};
  KeyVisit visit =
      {};  // gets the keys of `slots` that are selected; with it, no SHA-256 is computed
};

// Reads the whole file, and adds to `found`. Returns the entry's `bytes`, `sha256` and `keys` as found in the file, whatever the
// selection. DataLoss: the file is damaged.
absl::StatusOr<ShardEntry> ReadShardFile(env::Disk& disk, const std::string& path,
                                         const ShardRead& read, Definitions* found);

struct Backup {
  std::string folder;  // empty: the names of its files are paths
  Manifest manifest = {};
  Definitions definitions = {};
  std::string settings = {};  // engine/shared_config/settings_script.h

  std::string PathOf(std::string_view name) const {
    return folder.empty() ? std::string(name) : folder + "/" + std::string(name);
  }
  uint64_t keys() const;
};

// Tells whether the directory has a manifest, or the first file of a backup.
bool LooksLikeBackup(env::Disk& disk, const std::string& folder);

// Errors are those of VerifyBackup.
absl::StatusOr<Manifest> ReadManifest(env::Disk& disk, const std::string& folder);
// DataLoss: some slots are in no file of the backup in `folder`.
absl::Status CheckAllSlots(const Manifest& manifest, const std::string& folder);

// Reads every byte. DataLoss: it is not a backup, or is damaged. Other errors: it could not be read.
absl::StatusOr<Backup> VerifyBackup(env::Disk& disk, const std::string& folder, const Tell& tell,
                                    const KeySelection& selection = {});
// Reads the files of a backup whose entries have only their names and slots, and fills in the rest.
absl::Status SurveyFiles(env::Disk& disk, const KeySelection& selection, Backup* backup);

std::string ShardFileName(size_t index);

}  // namespace norn::net::backup
