#pragma once

#include <string>

#include "absl/status/status.h"
#include "net/backup/tool/stored/archive_view.h"

namespace norn::net::backup {

// Prints for each owner, or the one named: its histories with their spans, its losses, the keys that it needs, its last flushes, its
// marks and its latest moment. Unreadable objects are an error only if they hide the latest moment of every owner. Parks.
absl::Status ListArchive(ArchiveView& view, const std::string& owner);

}  // namespace norn::net::backup
