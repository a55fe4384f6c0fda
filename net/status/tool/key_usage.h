#pragma once
// The key groups and the largest prefixes of a status: their sums over the primaries, and their tables and bars. Pure.

#include <string>
#include "net/status/tool/cluster_status.h"
#include "net/status/tool/status_text.h"

namespace norn::net::status {

// Sets `key_groups`, `prefixes` and `prefixes_are_late`. Requires `shards`.
void SumKeyUsage(ClusterStatus& status);

// Returns a row of titles and a row for each group or prefix. Without a group or prefix, the table is empty.
TextTable KeyGroupTable(const ClusterStatus& status);
TextTable KeyPrefixTable(const ClusterStatus& status);

// Returns the sections of the page with a bar for each group and prefix; empty if there are none.
std::string KeyUsageHtml(const ClusterStatus& status);

}  // namespace norn::net::status
