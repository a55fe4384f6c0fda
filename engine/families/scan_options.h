#pragma once
// The options of SCAN, for a node's own scan and for that of an endpoint.

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

#include "engine/base/glob.h"
#include "engine/session/reply.h"
#include "engine/types/named_object.h"

namespace norn {

// Which of the visited entries are wanted.
struct ScanFilter {
  // Ignores the entry's deadline.
  bool Names(const Entry& entry) const {
    if (type && !type->Has(entry)) return false;
    return pattern == "*" || GlobMatch(pattern, entry.key());
  }

  std::optional<TypeFilter> type;
  std::string_view pattern = "*";
};

struct ScanOptions {
  ScanFilter filter;
  size_t count = 10;
};

// `args` begin with the name and the cursor. Returns nullopt after an error reply.
std::optional<ScanOptions> ReadScanOptions(std::span<const std::string_view> args,
                                           ReplyWriter& reply);

}  // namespace norn
