#include "engine/replication/resume.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "engine/persist/aof/aof_position.h"
#include "engine/persist/rdb_loader.h"
#include "engine/replication/lineage.h"

namespace norn {
namespace {

constexpr std::string_view kUnreplicatedChanges =
    "the data has changes that replication did not carry, such as writes to a replica";

absl::Status NoResume(std::string_view why) {
  return absl::FailedPreconditionError(std::string(why));
}

absl::StatusOr<ResumePoint> ValidPoint(const std::string& id, StreamOffset offset, int64_t db,
                                       int64_t databases) {
  if (id.size() != kReplicationIdChars || offset < 0) {
    return NoResume("its replication ID or offset is malformed");
  }
  if (db >= databases) {
    return NoResume(fmt::format(
        "the stream had selected database {}, and this node has {} databases", db, databases));
  }
  return ResumePoint{.id = id, .offset = offset, .db = DbIndex{static_cast<uint32_t>(db)}};
}

}  // namespace

absl::StatusOr<ResumePoint> ResumePointOfLog(const persist::AofEnd& end, int64_t databases) {
  if (!end.position) {
    return NoResume(
        "it has no replication offset. The node had no replicas, or another server, an earlier "
        "release, a repair or an editor wrote to it");
  }
  const persist::AofPosition& at = *end.position;
  if (at.replication_id == persist::AofPosition::kNoHistory) {
    return NoResume("the node had no replicas");
  }
  if (at.replication_id == persist::AofPosition::kDiverged) return NoResume(kUnreplicatedChanges);
  if (!end.exact) {
    return NoResume(fmt::format("it has writes behind its last replication offset, {}", at.offset));
  }
  if (!end.intact) {
    return NoResume(
        "its files are not those that its last replication offset was written for. One was "
        "replaced, repaired or edited, or the process died as a rewrite ended");
  }
  return ValidPoint(at.replication_id, at.offset, at.db, databases);
}

absl::StatusOr<ResumePoint> ResumePointOfSnapshot(const persist::RdbInfo& info, int64_t databases) {
  if (info.replication_id.empty() || !info.replication_offset) {
    return NoResume("it has no replication offset");
  }
  if (info.diverged == persist::kDivergedByRepair) return NoResume("it was repaired");
  if (info.diverged == persist::kDivergedByImport) {
    return NoResume("the keys of an unfinished slot import were left out");
  }
  if (!info.diverged.empty()) return NoResume(kUnreplicatedChanges);
  // -1: the stream selects a database before its next write.
  const int64_t db = std::max<int64_t>(info.replication_db.value_or(0), 0);
  return ValidPoint(info.replication_id, *info.replication_offset, db, databases);
}

}  // namespace norn
