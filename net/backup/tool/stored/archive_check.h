#pragma once

#include <string>

#include "absl/status/status.h"
#include "net/backup/tool/stored/archive_view.h"

namespace norn::net::backup {

// Reads and verifies every object of all owners, or of the one named, and that their latest moments and their marks can be restored.
// Prints each defect. DataLoss: there is one, or slots are missing and not `partial`. Other errors: it could not be read, or a key is
// missing. Parks.
absl::Status CheckArchive(ArchiveView& view, const std::string& owner, bool partial);

}  // namespace norn::net::backup
