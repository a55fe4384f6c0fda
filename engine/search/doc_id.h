#pragma once
// A document's number within one index. Numbers are dense, and those of deleted documents are used again.

#include <cstdint>

namespace norn::search {

using DocId = uint32_t;

}  // namespace norn::search
