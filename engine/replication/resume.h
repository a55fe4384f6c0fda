#pragma once
// Decides whether a node that starts from its files continues their replication history.
//
// It does if the loaded data is exactly the stream of one replication id up to one offset. A replica then asks for the rest, and its
// primary decides as after any broken link. A primary never appends to the history of an earlier process, whose end it may have lost:
// it takes a new id, and only replicas at exactly that offset resume.
//
// Pure.

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/ids.h"
#include "engine/replication/offset.h"

namespace norn {
namespace persist {
struct AofEnd;
struct RdbInfo;
}  // namespace persist

struct ResumePoint {
  std::string id;
  StreamOffset offset = 0;
  DbIndex db = DbIndex{0};  // that the stream has selected there

  bool operator==(const ResumePoint&) const = default;
};

// `databases`: of this node. FailedPrecondition: replication must not resume, and the message tells an operator why.
absl::StatusOr<ResumePoint> ResumePointOfLog(const persist::AofEnd& end, int64_t databases);
absl::StatusOr<ResumePoint> ResumePointOfSnapshot(const persist::RdbInfo& info, int64_t databases);

}  // namespace norn
