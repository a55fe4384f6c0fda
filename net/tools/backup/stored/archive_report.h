#pragma once
// Tells an operator what an archive can restore, and whether it is whole. Nodes may write to it meanwhile. Both park.

#include "absl/status/status.h"
#include "net/store/object_store.h"
#include "net/tools/backup/shard_file.h"

namespace norn::net::backup {

// Prints the histories with their spans and gaps, the last flushes, the marks, and the latest moment.
absl::Status ListArchive(store::ObjectStore& store, const Tell& tell);

// Reads and verifies every object, and that the latest moment and every mark have their chains. Prints each defect. DataLoss: there is
// one, or slots are missing and not `partial`. Other errors: it could not be read.
absl::Status CheckArchive(store::ObjectStore& store, bool partial, const Tell& tell);

}  // namespace norn::net::backup
