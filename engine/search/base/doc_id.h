#pragma once
// A document's number within one index. A new document gets the lowest free one, and keeps it.

#include <cstdint>

namespace norn::search {

using DocId = uint32_t;

}  // namespace norn::search
