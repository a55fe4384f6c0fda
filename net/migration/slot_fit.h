#pragma once
// Compressed values grow at a target that does not compress. The source asks for its room with INFO, which every release answers.
// If that room is too small, MEMORY GROUPS tells how much the target may evict.

#include <string>

#include "net/migration/export_link.h"
#include "net/migration/migration_context.h"

namespace norn::net {

// Returns why the target cannot hold the slots' compressed values in plain form, or nothing. Executor 0; parks.
std::string WhySlotsDoNotFit(MigrationContext& context, const cluster::MigrationRow& row,
                             ExportLink& link);

}  // namespace norn::net
