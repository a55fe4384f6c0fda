#pragma once
// What other families may know of a document's text without building it.

#include <cstdint>

#include "engine/families/json/document.h"

namespace norn::json {

// Returns the length of the shortest text. The time is that of printing it.
uint64_t PrintedBytesOf(const Document& document);

}  // namespace norn::json
