#include "net/replication/last_copy_guard.h"

#include <fmt/format.h>

#include <string>

#include "engine/base/status.h"
#include "engine/config/durability.h"

namespace norn::net {

void LastCopyGuard::Start() {
  // Also where replication cannot resume from the log, as after a power failure.
  const std::optional<persist::AofEnd>& end = node_.replication_host().log().loaded_end();
  if (end && end->position)
    earlier_ = {.id = end->position->replication_id, .offset = end->position->offset};
}

void LastCopyGuard::BeforeHistoryChanges() { earlier_ = Position(); }

void LastCopyGuard::OnStreamBegan() {
  earlier_.reset();
  may_erase_ = false;
}

bool LastCopyGuard::IsIn(const persist::RdbInfo& copy) const {
  const ResumePoint own = Position();
  const std::optional<StreamOffset> shared = own.id == copy.replication_id ? copy.replication_offset
                                             : own.id == copy.previous_id  ? copy.previous_end
                                                                           : std::nullopt;
  return shared &&
         (own.offset <= *shared || EndOfWrites(stream_.backlog(), *shared, own.offset) == *shared);
}

absl::StatusOr<std::string> LastCopyGuard::SetAside() {
  constexpr size_t kTagIdChars = 12;
  const ResumePoint own = Position();
  const bool is_known = own.id.size() == kReplicationIdChars;
  return node_.replication_host().persistence().SetAside(
      is_known ? fmt::format("-{}-{}", own.id.substr(0, kTagIdChars), own.offset) : "");
}

absl::Status LastCopyGuard::BeforeSwap(const persist::RdbInfo& copy) {
  if (may_erase_ || config::IsCache(node_.state(0).options()) || IsIn(copy))
    return absl::OkStatus();
  const absl::StatusOr<std::string> path = SetAside();
  if (!path.ok()) {
    return absl::UnavailableError(
        fmt::format("the primary may lack this replica's writes, and they cannot be saved aside: "
                    "{}. REPLICAOF NO ONE, followed by REPLICAOF, erases them",
                    MessageOf(path.status())));
  }
  may_erase_ = true;
  if (path->empty()) return absl::OkStatus();
  node_.state(0).log.Warning(
      "The primary has returned without this replica's history, and may lack writes. This "
      "replica's keys are saved in {}, which norn never reads.",
      *path);
  return absl::OkStatus();
}

}  // namespace norn::net
