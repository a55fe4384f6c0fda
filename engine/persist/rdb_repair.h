#pragma once
// Finds how much of a damaged snapshot can be read, and makes a whole one of it: every key before the first that is damaged.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "engine/env/disk.h"
#include "engine/persist/rdb_reader.h"

namespace norn::persist {

struct RdbSurvey {
  std::string damage;          // what is wrong; empty: the snapshot is whole
  uint64_t good_bytes = 0;     // from the begin, whole keys
  uint64_t size = 0;           // of the file
  uint64_t keys = 0;           // in these bytes
  uint64_t keys_stated = 0;    // that the snapshot says it has, up to there; 0: it does not say
  bool only_checksum = false;  // all can be read, and some byte has changed
  bool has_replication_id = false;
};

// Returns whether `status`, with which reading the snapshot in `file` failed, means damage. Every failure does if the file's checksum is
// wrong: a flipped bit can make an unknown type, opcode or database. Parks.
bool IsRdbDamage(const absl::Status& status, env::File& file);

// Unimplemented, FailedPrecondition: the snapshot has what this build does not know, or more than `databases`, and may be whole.
// Others: the disk's. Parks.
absl::StatusOr<RdbSurvey> SurveyRdb(env::Disk& disk, const std::string& path,
                                    const RdbReadOptions& options, uint32_t databases);

// Makes the file at `path` a snapshot of its first survey.good_bytes bytes. The rest is kept in a file beside it, whose path is returned.
// Replication does not resume from the result. Parks.
absl::StatusOr<std::string> RepairRdb(env::Disk& disk, const std::string& path,
                                      const RdbSurvey& survey);

}  // namespace norn::persist
